//! Shared code for the detectors that report a Raft cluster which stops making progress.
//!
//! A stall is measured in *rounds*, which are completed round trips of a request and its reply. This module counts
//! rounds without progress, decides how severe a stall is, and builds the witness text and coverage gaps of these
//! detectors.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Kind, TestEnd};
use peerscope_trace::model::{EventId, PeerId, PeerScope};

use crate::describe::Words;
use crate::detect::gaps;
use crate::facts::Facts;
use crate::facts::raft::rounds::{Reply, Request, Round, Sender, number};
use crate::finding::{Finding, Gap, Nature, Object};
use crate::kinds::GapKind;

/// The events from which rounds are built, and the state that they are compared with.
pub(crate) const KINDS: &[Kind] = &[
    Kind::RpcSend,
    Kind::RpcReply,
    Kind::RpcReturn,
    Kind::MsgSend,
    Kind::MsgRecv,
    Kind::Role,
    Kind::Vote,
    Kind::LogAppend,
    Kind::Commit,
    Kind::Apply,
    Kind::Snapshot,
];

/// A burst of rounds can outrun a background task, so a stall must also last this long. Time alone proves nothing.
const GRACE_NS: u64 = 1_000_000_000;

/// Rounds without progress. Overlapping requests count once: the sender could not react to a reply between them.
#[derive(Clone, Copy)]
pub(crate) struct Streak<'r> {
    pub(crate) first: &'r Round,
    pub(crate) last: &'r Round,
    pub(crate) rounds: u64,
}

impl<'r> Streak<'r> {
    /// Counts `rounds`, which are ordered by their return.
    pub(crate) fn of(rounds: impl IntoIterator<Item = &'r Round>) -> Option<Self> {
        let mut rounds = rounds.into_iter();
        let first = rounds.next()?;
        Some(rounds.fold(Streak { first, last: first, rounds: 1 }, |streak, last| {
            if last.sent > streak.last.returned { Streak { first, last, rounds: streak.rounds + 1 } } else { streak }
        }))
    }

    /// Whether the streak has `least` rounds and lost events cannot hide its end.
    pub(crate) fn reaches(&self, facts: &Facts<'_>, least: u64) -> bool {
        self.rounds >= least && is_complete(facts, self.first.sent) && is_complete(facts, self.first.replied)
    }

    /// Whether the streak is more than a burst: it outlasts the grace period, or takes up a fifth of a short run and is
    /// still open when the test fails.
    pub(crate) fn persists(&self, facts: &Facts<'_>, recovered: bool) -> bool {
        let [length, run] = [self.first.sent, EventId(0)].map(|from| elapsed(facts, from, self.last.returned));
        let is_large_part = length >= run / 5;
        outlasts_grace(facts, self.first.sent, self.last.returned)
            || !recovered && is_large_part && test_failed(facts, self.last.sent)
    }
}

/// The nanoseconds between two events, in simulated time where there is one.
pub(crate) fn elapsed(facts: &Facts<'_>, from: EventId, to: EventId) -> u64 {
    let [from, to] = [from, to].map(|event| facts.trace().event(event));
    let (from, to) = from.sim().zip(to.sim()).unwrap_or((from.ts(), to.ts()));
    to.saturating_sub(from)
}

pub(crate) fn outlasts_grace(facts: &Facts<'_>, from: EventId, to: EventId) -> bool {
    elapsed(facts, from, to) >= GRACE_NS
}

/// Whether the file of `event` lost nothing after it.
pub(crate) fn is_complete(facts: &Facts<'_>, event: EventId) -> bool {
    !facts.losses().may_hide(facts.trace().event(event), EventId(u32::MAX))
}

/// The `test.end` of the test that `event` belongs to.
pub(crate) fn test_end(facts: &Facts<'_>, event: EventId) -> Option<EventId> {
    facts.rounds().test_ends.get(&facts.trace().event(event).test()).copied()
}

fn verdict<'t>(facts: &Facts<'t>, event: EventId) -> Option<&'t str> {
    facts.trace().event(test_end(facts, event)?).typed::<TestEnd<'t>>()?.verdict
}

pub(crate) fn test_failed(facts: &Facts<'_>, event: EventId) -> bool {
    verdict(facts, event) == Some("fail")
}

/// A stall is a violation unless the run recovered from it or its test ended without failing.
pub(crate) fn nature(facts: &Facts<'_>, event: EventId, recovered: bool) -> Nature {
    let passed = test_end(facts, event).is_some() && !test_failed(facts, event);
    if recovered || passed { Nature::Habit } else { Nature::Violation }
}

/// The earliest of `replies` (at most one per peer) that form a quorum with the sender, in order of arrival. `None` if
/// there is no quorum, the sender needs no reply, or the membership at `at` is unknown.
pub(crate) fn quorum<'r>(
    facts: &Facts<'_>,
    sender: &Sender,
    at: EventId,
    replies: impl Iterator<Item = &'r Round>,
) -> Option<Vec<&'r Round>> {
    let sets = voters(facts, sender.peer, at)?;
    let mut replies: Vec<_> = replies.collect();
    replies.sort_by_key(|round| round.returned);
    let mut needed = Vec::new();
    for set in sets {
        let count = set.len() / 2 + 1 - usize::from(set.contains(&sender.peer));
        let members: Vec<_> = replies.iter().copied().filter(|round| set.binary_search(&round.to).is_ok()).collect();
        needed.extend_from_slice(members.get(..count)?);
    }
    needed.sort_by_key(|round| round.returned);
    needed.dedup_by_key(|round| round.returned);
    (!needed.is_empty()).then_some(needed)
}

/// The sets of voters in the view of `peer`.
pub(crate) fn voters<'f>(facts: &'f Facts<'_>, peer: PeerId, at: EventId) -> Option<&'f [Vec<PeerId>]> {
    let configs = facts.configs();
    Some(configs.get(configs.at(peer, at).or_else(|| configs.only(facts.trace(), peer))?).sets())
}

/// The term of the entry at `index` in the log of `peer`.
pub(crate) fn entry_term(facts: &Facts<'_>, peer: PeerId, at: EventId, index: u64) -> Option<Term> {
    facts.logs().at(peer, at)?.slot(index).entry()?.term
}

/// Whether `peer` has `index` as a log entry, rather than from a snapshot that it may have installed without recording
/// it. Without recorded logs, this is assumed only in a failed test.
pub(crate) fn came_by_log(facts: &Facts<'_>, peer: PeerId, at: EventId, index: u64) -> bool {
    facts.logs().at(peer, at).is_some_and(|log| log.slot(index).entry().is_some())
        || facts.logs().is_empty() && test_failed(facts, at)
}

/// The elections between one leader of a cluster and the next, ordered by term.
pub(crate) struct Leaderless<'r> {
    pub(crate) candidates: Vec<&'r Sender>,
    /// Whether a leader was elected afterwards.
    pub(crate) recovered: bool,
}

/// All runs of terms without a leader.
pub(crate) fn leaderless<'f>(facts: &'f Facts<'_>) -> Vec<Leaderless<'f>> {
    let scope = |peer| facts.trace().peers().scope(peer);
    let claimed = facts.roles().claims().iter().map(|claim| (scope(claim.peer), claim.term));
    let mut led: Vec<_> = claimed.chain(facts.rounds().leaders.iter().map(|it| (scope(it.peer), it.term))).collect();
    led.sort();
    let mut runs: BTreeMap<(PeerScope, usize), Vec<&Sender>> = BTreeMap::new();
    for candidate in facts.rounds().candidates.iter().filter(|candidate| is_complete(facts, candidate.first)) {
        if let Err(next) = led.binary_search(&(scope(candidate.peer), candidate.term)) {
            runs.entry((scope(candidate.peer), next)).or_default().push(candidate);
        }
    }
    let recovered = |(scope, next): (PeerScope, usize)| led.get(next).is_some_and(|led| led.0 == scope);
    runs.into_iter().map(|(key, candidates)| Leaderless { candidates, recovered: recovered(key) }).collect()
}

/// Adds the request and the reply of `round` as witnesses, with their values.
pub(crate) fn witness(facts: &Facts<'_>, finding: &mut Finding, round: &Round) {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let field = |name| number(trace.event(round.sent), name);
    let (method, values) = match round.request {
        Request::Vote => ("RequestVote", vec![("lastLogIndex", round.last.get()), ("lastLogTerm", field("last_term"))]),
        Request::Snapshot => ("InstallSnapshot", vec![("lastIncludedIndex", round.last.get())]),
        Request::Heartbeat => ("Heartbeat", Vec::new()),
        Request::Append => {
            let prev = [("prevLogIndex", round.prev.get()), ("prevLogTerm", field("prev_term"))];
            (
                "AppendEntries",
                [prev, [("entries", field("count")), ("leaderCommit", round.leader_commit.get())]].concat(),
            )
        }
    };
    let term = |event| number(trace.event(event), "msg_term").or(trace.event(event).term().map(|term| term.0));
    let values = [("term", term(round.sent))].into_iter().chain(values);
    let values: Vec<_> = values.filter_map(|(name, value)| Some(format!("{name}={}", value?))).collect();
    let (from, to) = (words.actor(round.sent), words.peer(round.to));
    finding.witness(round.sent, format!("{from} sends {method}({}) to {to}", values.join(", ")));
    let log = facts.logs().at(round.to, round.replied).and_then(|log| log.end());
    let log = log.map(|(index, term)| format!("; its log ends at index {index} (term {term})")).unwrap_or_default();
    let flag = if round.request == Request::Vote { "voteGranted" } else { "success" };
    let reply = match (round.reply, term(round.replied)) {
        (Reply::Accepted, _) if matches!(round.request, Request::Vote | Request::Append) => format!(" {flag}=true"),
        (Reply::Rejected, _) => format!(" {flag}=false{log}"),
        (Reply::HigherTerm, Some(term)) => format!(" with term={term}"),
        _ => String::new(),
    };
    finding.witness(round.replied, format!("{to} replies{reply}"));
    finding.peers.extend(trace.event(round.sent).peer().into_iter().chain([round.to]));
    finding.term = term(round.sent).map(Term);
    finding.order_witnesses();
}

/// Makes earlier safety violations in the cluster of `leader` causes of a stall that lasts until `at`.
pub(crate) fn causes(facts: &Facts<'_>, leader: &Sender, at: EventId) -> Vec<(Object, EventId)> {
    let scope = facts.trace().peers().scope(leader.peer);
    vec![(Object::History(scope), at), (Object::Election(scope, leader.term), at)]
}

pub(crate) fn no_appends(facts: &Facts<'_>) -> Option<&'static str> {
    facts.rounds().leaders.is_empty().then_some("no AppendEntries request is recorded")
}

pub(crate) fn no_votes(facts: &Facts<'_>) -> Option<&'static str> {
    facts.rounds().candidates.is_empty().then_some("no RequestVote request is recorded")
}

/// A gap for peers whose events do not include `what`.
pub(crate) fn unrecorded(facts: &Facts<'_>, peers: Vec<PeerId>, what: &str) -> Option<Gap> {
    gaps::of_peers(facts, peers, |one| format!("{} not record {what}", if one { "does" } else { "do" }))
}

/// Leaves out the peers whose messages have no ids. No field would complete their round trips, and they have a gap of
/// their own.
fn with_ids(facts: &Facts<'_>, peers: &[PeerId]) -> Vec<PeerId> {
    let has_own_gap =
        |peer: &PeerId| facts.receivers_without_ids().contains(peer) && facts.coverage().peer(*peer).has_terms;
    peers.iter().copied().filter(|peer| !has_own_gap(peer)).collect()
}

/// The gaps of a detector that counts replication rounds.
pub(crate) fn append_gaps(facts: &Facts<'_>) -> Vec<Gap> {
    let gap =
        unrecorded(facts, with_ids(facts, &facts.rounds().incomplete_appends), "AppendEntries round trips in full");
    let advice = "record `prev_index` and `count` in the request, `success` in the reply, and the reply's arrival; \
        with a lab adapter, name the message fields as in Figure 2";
    gaps::missing_parts(facts)
        .into_iter()
        .chain(gap.map(|gap| gap.about(GapKind::MessageFields).advise(advice)))
        .collect()
}

/// The gaps of a detector that counts election rounds.
pub(crate) fn vote_gaps(facts: &Facts<'_>) -> Vec<Gap> {
    let gap = unrecorded(facts, with_ids(facts, &facts.rounds().incomplete_votes), "RequestVote round trips in full");
    let advice = "record `granted` in the reply, and the reply's arrival; \
        with a lab adapter, name the message fields as in Figure 2";
    gaps::missing_parts(facts)
        .into_iter()
        .chain(gap.map(|gap| gap.about(GapKind::MessageFields).advise(advice)))
        .collect()
}

/// A gap for the senders whose quorum is unknown.
pub(crate) fn membership_gap(facts: &Facts<'_>, senders: &[Sender]) -> Option<Gap> {
    let unknown = senders.iter().filter(|sender| voters(facts, sender.peer, sender.first).is_none());
    let gap = unrecorded(facts, unknown.map(|sender| sender.peer).collect(), "the cluster's members")?;
    Some(gap.ask_to_record("record `members` in `peer.start`"))
}
