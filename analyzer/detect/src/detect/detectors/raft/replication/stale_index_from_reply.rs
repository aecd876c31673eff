//! The `stale-index-from-reply` detector: reports a Raft leader that sets a follower's `matchIndex` higher than the
//! follower has acknowledged, or decreases it.
//!
//! A reply acknowledges only what its request covered: the entries up to `prev_index` + `count`, or up to the end of a
//! snapshot. The usual bugs are to use the current length of the leader's log, or to let a late reply overwrite a newer
//! one.

use peerscope_format::value::{Id, Term};
use peerscope_format::vocabulary::{Body, Kind, MsgRecv, Progress, RpcReply, RpcReturn, RpcSend};
use peerscope_trace::model::{Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::message_replies::outlives_its_term;
use crate::detect::detectors::raft::protocol;
use crate::detect::gaps;
use crate::facts::raft::exchanges::{REPLICATION, is_named};
use crate::facts::raft::steps::{Section, last_of_section};
use crate::facts::{Facts, Mark, Rpc};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "stale-index-from-reply",
    summary: "a leader sets matchIndex higher than the follower acknowledged, or decreases it",
    explain: Explain {
        what_it_is: "\
On an AppendEntries reply, the leader sets matchIndex higher than any reply has acknowledged, usually by using its \
current log length instead of the request's. Or it decreases matchIndex because an older reply arrives late.",
        why_it_matters: "\
If matchIndex is too high, the leader commits entries that no majority stores, and they can be lost. If it decreases, \
the leader resends entries and commits late.",
        example: "  leader: sends entries up to 7, and waits
  leader: a client's command becomes entry 8
  the reply arrives: success; leader: match_index[2] = log.last_index(), which is 8",
        how_to_fix: "\
Use the values that were sent in the request: matchIndex = max(matchIndex, prevLogIndex + entries.len()) (Figure 2, \
State and Leaders). After InstallSnapshot, use lastIncludedIndex. After each election, set matchIndex to 0.",
        trace: include_str!("examples/stale_index_from_reply.txt"),
    },
    needs: &[Need::Order, Need::Rpcs],
    judges_by: &[Kind::Progress, Kind::RpcReturn, Kind::MsgRecv],
    thresholds: &[],
    idle: |facts| {
        let mut with_match = facts.trace().events_with_field(&[Kind::Progress], "match");
        with_match.next().is_none().then_some("no leader records matchIndex (`progress`)")
    },
    run,
};

/// What a leader of one term knows of one follower.
#[derive(Clone, Copy, Default)]
struct Account {
    since: EventId,
    term: Option<Term>,
    matched: Option<Mark>,
    /// The highest index that a reply has acknowledged.
    confirmed: Option<Mark>,
    /// Whether a reply arrived whose acknowledged index is not recorded.
    is_open: bool,
}

/// What leaders know of their followers.
#[derive(Default)]
struct Accounts {
    by_pair: FxHashMap<(PeerId, u64, PeerId), Account>,
    /// By leader: the term of the last reply that could be from any follower, or `None` if that is unknown too.
    unattributed: FxHashMap<PeerId, Option<Term>>,
    renewed: FxHashMap<PeerId, EventId>,
}

impl Accounts {
    fn answered(
        &mut self,
        event: Event<'_>,
        term: Option<Term>,
        (leader, follower): (PeerId, Option<PeerId>),
        confirmed: Option<u64>,
    ) {
        match follower.filter(|_| term.is_some()) {
            Some(follower) => self.of(event, term, leader, follower).answered(event, confirmed),
            None => _ = self.unattributed.insert(leader, term),
        }
    }

    /// What a leader knows of a follower at `event`. It starts empty in each term. After a restart or a change of
    /// configuration, `matchIndex` starts over, but earlier acknowledgments still count.
    fn of(&mut self, event: Event<'_>, term: Option<Term>, leader: PeerId, follower: PeerId) -> &mut Account {
        let renewed = [leader, follower].iter().filter_map(|peer| self.renewed.get(peer)).max();
        let account = self.by_pair.entry((leader, event.incarnation(), follower)).or_default();
        if account.term != term {
            *account = Account { since: event.id(), term, ..Account::default() };
        } else if renewed.is_some_and(|renewed| account.since < *renewed) {
            *account = Account { since: event.id(), matched: None, ..*account };
        }
        account.is_open |= self.unattributed.get(&leader).is_some_and(|open| open.is_none() || *open == term);
        account
    }
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut outcome = Outcome::new(Vec::new(), protocol::gaps(facts, &[Kind::Progress]));
    if !gaps::written(facts, &[Kind::Progress]) {
        return outcome;
    }
    let mut accounts = Accounts::default();
    let mut unsure = Vec::new();
    let mut latest = FxHashMap::default();
    for event in trace.events_of(&[Kind::Progress, Kind::RpcReturn, Kind::MsgRecv, Kind::Config, Kind::PeerStart]) {
        let Some(leader) = event.peer() else { continue };
        let term = event.term().or_else(|| facts.roles().stated_at(leader, event.incarnation(), event.id())?.term);
        match event.body() {
            Body::Progress(body) => {
                let Some(follower) = body.of.and_then(|id| trace.peer_of(event, id)).filter(|of| *of != leader) else {
                    continue;
                };
                let key = (leader, event.incarnation(), follower);
                let earlier =
                    body.matched.and_then(|index| latest.insert(key, Mark { index: index.0, event: event.id() }));
                if let Some(found) =
                    accounts.of(event, term, leader, follower).evaluate(facts, event, body, &mut unsure)
                {
                    let mut finding = report(facts, [leader, follower], found);
                    if let Some(earlier) = earlier.filter(|it| found.is_left_over_from(*it)) {
                        if is_reset_before_use(facts, event, follower) {
                            continue;
                        }
                        blame_election(facts, &mut finding, found, earlier);
                    }
                    if !found.falls && is_harmless(facts, [leader, follower], found.matched) {
                        finding.nature = Nature::Habit;
                    }
                    outcome.findings.push(finding);
                }
            }
            Body::RpcReturn(body) => {
                if let Some((follower, confirmed)) = by_rpc(facts, event, body) {
                    accounts.answered(event, term, (leader, follower), confirmed);
                }
            }
            Body::MsgRecv(body) => {
                if let Some((follower, confirmed)) = by_message(event, body) {
                    accounts.answered(event, term, (leader, follower), confirmed);
                }
            }
            // A restart or a change of configuration resets `matchIndex`.
            _ => _ = accounts.renewed.insert(leader, event.id()),
        }
    }
    outcome.gaps.extend(gaps::of_peers(facts, unsure, |one| {
        let keeps = if one { "updates" } else { "update" };
        format!("{keeps} matchIndex for followers whose replies or acknowledged indexes are not recorded")
    }));
    outcome
}

/// Whether an index that no reply has acknowledged does no harm.
fn is_harmless(facts: &Facts<'_>, [leader, follower]: [PeerId; 2], matched: Mark) -> bool {
    let entry = |peer| facts.logs().at(peer, matched.event)?.slot(matched.index).entry();
    let is_committed = |peer| matched.index <= facts.rounds().commit_at(peer, matched.event);
    // Some programs acknowledge entries in a request of their own.
    let has_arrived = entry(follower).is_some_and(|copy| {
        let is_same = entry(leader).map_or_else(|| is_committed(leader), |own| !own.differs(&copy));
        is_same && !facts.precedes(matched.event, copy.event)
    });
    // The leader commits no such entry by counting, but it may stop sending it.
    let term = facts.trace().event(matched.event).term();
    let is_old = is_committed(leader) || entry(leader).is_some_and(|own| own.term.is_some() && own.term < term);
    has_arrived || is_committed(follower) || is_old && facts.failures().is_empty()
}

/// A new leader may reset each follower's index in that follower's own task. That is soon enough if it commits nothing first.
fn is_reset_before_use(facts: &Facts<'_>, shown: Event<'_>, follower: PeerId) -> bool {
    let trace = facts.trace();
    let later =
        trace.events_of(&[Kind::Progress, Kind::Commit]).filter(|it| it.id() > shown.id() && it.peer() == shown.peer());
    let next = later
        .take_while(|it| it.term() == shown.term())
        .map_while(|it| it.typed::<Progress<'_>>())
        .find_map(|body| body.matched.filter(|_| body.of.and_then(|id| trace.peer_of(shown, id)) == Some(follower)));
    next.is_some_and(|index| index.0 == 0)
}

/// A wrong index.
#[derive(Clone, Copy)]
struct Found {
    matched: Mark,
    /// The index that the follower had acknowledged, or the leader's previous `matchIndex`.
    known: Mark,
    falls: bool,
    /// Whether `known` is the leader's election.
    is_since_election: bool,
}

impl Found {
    /// Whether the index has not changed since `earlier`, although the leader was elected again in between.
    fn is_left_over_from(&self, earlier: Mark) -> bool {
        self.is_since_election && earlier.index == self.matched.index && earlier.event < self.known.event
    }
}

impl Account {
    fn answered(&mut self, event: Event<'_>, confirmed: Option<u64>) {
        match confirmed {
            Some(index) => self.confirmed = self.confirmed.max(Some(Mark { index, event: event.id() })),
            None => self.is_open = true,
        }
    }

    fn evaluate(
        &mut self,
        facts: &Facts<'_>,
        event: Event<'_>,
        body: Progress<'_>,
        unsure: &mut Vec<PeerId>,
    ) -> Option<Found> {
        let matched = Mark { index: body.matched?.0, event: event.id() };
        let before = self.matched.replace(matched);
        if let Some(known) = before.filter(|before| matched.index < before.index && matched.index > 0) {
            return facts.precedes(known.event, matched.event).then_some(Found {
                matched,
                known,
                falls: true,
                is_since_election: false,
            });
        }
        let rises = before.is_none_or(|before| before.index < matched.index);
        if !rises || matched.index <= self.confirmed.map_or(0, |known| known.index) {
            return None;
        }
        // Acknowledgments from before the trace are unknown. If there is none in this term, the bound is 0 as of the
        // election.
        let elected = || facts.roles().leading_at(event).map(|role| Mark { index: 0, event: role.begin });
        let known = self.confirmed.or_else(elected);
        match event.peer().map(|peer| (peer, is_followed(facts, peer, self.term))) {
            Some((_, true)) if !self.is_open && known.is_some() => {
                Some(Found { matched, known: known?, falls: false, is_since_election: self.confirmed.is_none() })
            }
            peer => {
                unsure.extend(peer.map(|(peer, _)| peer));
                None
            }
        }
    }
}

/// Whether the trace has every reply that the peer received in this term.
fn is_followed(facts: &Facts<'_>, peer: PeerId, term: Option<Term>) -> bool {
    let covered = facts.coverage().peer(peer);
    let has_answers = covered.writes(Kind::RpcReturn) || covered.writes(Kind::MsgRecv);
    has_answers && facts.accounts().since(peer).is_some_and(|since| Some(since) <= term)
}

/// The follower that a successful reply comes from and the index that it acknowledges, as far as they are recorded.
/// Returns `None` if the reply acknowledges nothing.
fn by_rpc(facts: &Facts<'_>, event: Event<'_>, body: RpcReturn<'_>) -> Option<(Option<PeerId>, Option<u64>)> {
    let trace = facts.trace();
    let Some(rpc) = body.rpc.and_then(|id| trace.tables().rpcs.get((), id)) else { return Some((None, None)) };
    if !matches!(body.outcome, None | Some("ok")) {
        return None;
    }
    let rpc = facts.rpcs().get(rpc);
    // Any reply to a duplicated request may be the one that arrived.
    let refuses =
        |reply: &EventId| trace.event(*reply).typed::<RpcReply<'_>>().is_some_and(|body| body.success == Some(false));
    let recorded =
        body.success.or_else(|| (!rpc.replies.is_empty() && rpc.replies.iter().all(refuses)).then_some(false));
    let is_answered = recorded != Some(false) && body.granted.is_none();
    // A reply to a request of an earlier term acknowledges nothing in this one.
    let asked = rpc.send.and_then(|send| trace.event(send).term());
    let is_old = asked.zip(event.term()).is_some_and(|(asked, now)| asked < now) && !outlives_its_term(rpc.method);
    (is_answered && !is_old).then(|| (rpc.callee, body.index.map(|index| index.0).or_else(|| sent(facts, &rpc))))
}

/// The last index that a request covers.
fn sent(facts: &Facts<'_>, rpc: &Rpc<'_>) -> Option<u64> {
    let body: RpcSend<'_> = facts.trace().event(rpc.send.filter(|_| !rpc.ambiguous)?).typed()?;
    match (body.prev_index, body.count) {
        (Some(before), Some(count)) => before.0.checked_add(count),
        // A snapshot may carry the entries that follow it.
        (_, count) => body.last_index?.0.checked_add(count.unwrap_or(0)),
    }
}

fn by_message(event: Event<'_>, body: MsgRecv<'_>) -> Option<(Option<PeerId>, Option<u64>)> {
    let is_request = body.prev_index.is_some() || body.leader_commit.is_some() || body.last_index.is_some();
    let follower = body.from.and_then(|id| event.trace().peer_of(event, id));
    let is_old = body.msg_term.zip(event.term()).is_some_and(|(answered, now)| answered < now)
        && !outlives_its_term(body.method);
    if is_request || is_old || body.granted.is_some() || body.success == Some(false) {
        return None;
    }
    // A message that is recorded only by its digest may be anything, including an acknowledgment.
    if body.success.is_none() && event.field::<Id<'_>>("digest").is_some() {
        return Some((follower, body.index.map(|index| index.0)));
    }
    // Only some messages are replies to AppendEntries. They have a `success` flag, an index or a replication method.
    (body.success.is_some() || body.index.is_some() || is_named(body.method, &REPLICATION))
        .then_some((follower, body.index.map(|index| index.0)))
}

fn report(facts: &Facts<'_>, [leader, follower]: [PeerId; 2], found: Found) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let Found { matched, known, falls, .. } = found;
    let (who, of) = (words.peer(leader), words.peer(follower));
    let noting = |mark: Mark| format!("{who} sets matchIndex[{of}]={}", mark.index);
    let (nature, title, before) = if falls {
        let title = format!("{who} decreases matchIndex[{of}] to {} from {}", matched.index, known.index);
        (Nature::Habit, title, noting(known))
    } else {
        let confirmed = if known.index == 0 { "nothing".to_owned() } else { known.index.to_string() };
        let title =
            format!("{who} sets matchIndex[{of}]={}, but that follower has acknowledged {confirmed}", matched.index);
        let before = match known.index {
            0 => format!("{who} becomes leader; {of} has acknowledged nothing yet"),
            index => format!("{of} has acknowledged entries up to {index}"),
        };
        (Nature::Violation, title, before)
    };
    let election = found.is_since_election.then(|| last_of_section(facts, known.event, &[Kind::Progress]));
    let own_end = facts.logs().at(leader, matched.event).and_then(|log| log.end());
    let fix = if matches!(election, Some(Section::Closed(last)) if last >= matched.event) {
        "after each election, set matchIndex to 0; only nextIndex starts at the end of the log (Figure 2, State)"
    } else if !falls && own_end.is_some_and(|(end, _)| end == matched.index) {
        "this is the end of the leader's own log: take matchIndex from the request that the follower has acknowledged"
    } else {
        ""
    };
    let mut finding = Finding::new(Class::Happened, nature, matched.event, title, fix);
    finding.witness(known.event, before);
    finding.witness(matched.event, noting(matched));
    finding.peers = vec![leader, follower];
    finding.term = trace.event(matched.event).term();
    if !falls {
        finding.affects = vec![Object::History(trace.peers().scope(leader))];
    }
    finding
}

/// The line that first shows an index which was never reset is not the one to change.
fn blame_election(facts: &Facts<'_>, finding: &mut Finding, found: Found, earlier: Mark) {
    let words = Words(facts.trace());
    let leader = words.peer(finding.peers[0]);
    let value = format!("matchIndex[{}]={}", words.peer(finding.peers[1]), earlier.index);
    finding.key_event = found.known.event;
    finding.title = format!("{leader} becomes leader, and keeps {value} from an earlier term");
    finding.fix.clear();
    finding.witnesses.pop();
    finding.witness(earlier.event, format!("{leader} sets {value}"));
    finding.witness(found.matched.event, format!("{leader} still has {value}"));
    finding.order_witnesses();
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 0 sends entries 5 to 7 to peer 1, receives `answer`, and sets `matchIndex` to each of `indexes` in turn.
    fn notes(indexes: &[u32], answer: &str, verdict: &str) {
        let note = |index| {
            format!(
                "{{\"ts\":9,\"peer\":0,\"term\":2,\"kind\":\"progress\",\"of\":1,\"match\":{index},\"src\":\"raft.rs:60\"}}\n"
            )
        };
        check_ended(&format!(
            r#"
            {{"ts":0,"peer":0,"term":1,"kind":"role","role":"follower"}}
            {{"ts":1,"peer":0,"term":2,"kind":"rpc.send","rpc":1,"method":"AppendEntries","to":1,"prev_index":4,"count":3}}
            {{"ts":5,"peer":0,"term":2,"kind":"rpc.return","rpc":1,"from":1,{answer},"src":"raft.rs:55"}}
            {}

            {verdict}
            "#,
            indexes.iter().map(note).collect::<String>()
        ));
    }

    #[test]
    fn the_leader_uses_the_current_length_of_its_log() {
        notes(
            &[8],
            r#""success":true"#,
            "error stale-index-from-reply: peer 0 sets matchIndex[peer 1]=8, but that follower has acknowledged 7
               raft.rs:55 peer 1 has acknowledged entries up to 7
               raft.rs:60 peer 0 sets matchIndex[peer 1]=8",
        );
    }

    #[test]
    fn an_index_that_is_not_reset_is_blamed_on_the_election() {
        notes(
            &[7],
            r#""success":true"#,
            r#"{"ts":10,"peer":0,"term":4,"kind":"role","role":"leader","src":"raft.rs:30"}
            {"ts":11,"peer":0,"term":4,"kind":"progress","of":1,"match":7,"src":"raft.rs:70"}
            error stale-index-from-reply: peer 0 becomes leader, and keeps matchIndex[peer 1]=7 from an earlier term
              raft.rs:60 peer 0 sets matchIndex[peer 1]=7
              raft.rs:30 peer 0 becomes leader; peer 1 has acknowledged nothing yet
              raft.rs:70 peer 0 still has matchIndex[peer 1]=7"#,
        );
    }

    #[test]
    fn an_index_may_be_reset_after_the_election() {
        notes(
            &[7],
            r#""success":true"#,
            r#"{"ts":10,"peer":0,"term":4,"kind":"role","role":"leader"}
            {"ts":11,"peer":0,"term":4,"kind":"progress","of":1,"match":7}
            {"ts":12,"peer":0,"term":4,"kind":"progress","of":1,"match":0}
            clean stale-index-from-reply"#,
        );
    }

    #[test]
    fn an_index_that_cannot_commit_anything_is_a_warning() {
        notes(
            &[],
            r#""success":true"#,
            r#"{"ts":10,"peer":0,"term":2,"kind":"log.append","first":8,"entries":[{"term":1}]}
            {"ts":11,"peer":0,"term":2,"kind":"progress","of":1,"match":8,"src":"raft.rs:70"}
            warning stale-index-from-reply: peer 0 sets matchIndex[peer 1]=8, but that follower has acknowledged 7
              raft.rs:55 peer 1 has acknowledged entries up to 7
              raft.rs:70 peer 0 sets matchIndex[peer 1]=8"#,
        );
    }

    #[test]
    fn a_snapshot_can_carry_entries() {
        notes(
            &[],
            r#""success":true"#,
            r#"{"ts":10,"peer":0,"term":2,"kind":"rpc.send","rpc":2,"method":"InstallSnapshot","to":1,"last_index":7,"count":2}
            {"ts":11,"peer":0,"term":2,"kind":"rpc.return","rpc":2,"from":1}
            {"ts":12,"peer":0,"term":2,"kind":"progress","of":1,"match":9}
            clean stale-index-from-reply"#,
        );
    }

    #[test]
    fn an_older_answer_overwrites_a_newer_one() {
        notes(
            &[7, 5],
            r#""success":true"#,
            "warning stale-index-from-reply: peer 0 decreases matchIndex[peer 1] to 5 from 7
               raft.rs:60 peer 0 sets matchIndex[peer 1]=7
               raft.rs:60 peer 0 sets matchIndex[peer 1]=5",
        );
    }

    #[test]
    fn a_reply_acknowledges_the_entries_of_its_request() {
        notes(&[0, 7, 7], r#""success":true"#, "clean stale-index-from-reply");
        notes(&[9], r#""success":true,"index":9"#, "clean stale-index-from-reply");
        notes(&[0], r#""success":false"#, "clean stale-index-from-reply");
    }

    #[test]
    fn acknowledgments_survive_a_restart() {
        check_ended(
            r#"
            {"ts":1,"peer":1,"term":2,"kind":"role","role":"follower"}
            {"ts":1,"peer":0,"term":2,"kind":"msg.recv","msg":1,"from":1,"msg_term":2,"success":true,"index":9}
            {"ts":2,"peer":1,"inc":1,"term":2,"kind":"peer.start","how":"restarted"}
            {"ts":3,"peer":0,"term":2,"kind":"msg.recv","msg":2,"from":1,"msg_term":2,"success":true,"index":8}
            {"ts":4,"peer":0,"term":2,"kind":"progress","of":1,"match":9}

            clean stale-index-from-reply
            "#,
        );
    }

    #[test]
    fn a_reply_that_does_not_record_what_it_acknowledges() {
        check(
            r#"
            {"ts":1,"peer":0,"term":2,"kind":"rpc.send","rpc":1,"method":"AppendEntries","to":1}
            {"ts":5,"peer":0,"term":2,"kind":"rpc.return","rpc":1,"from":1,"success":true}
            {"ts":6,"peer":0,"term":2,"kind":"progress","of":1,"match":4}

            gap stale-index-from-reply: the trace is truncated; later events are unknown
            gap stale-index-from-reply: peer 0 updates matchIndex for followers whose replies or acknowledged indexes are not recorded (0)
            "#,
        );
    }
}
