//! The `stale-reply-acted-on` detector: reports a Raft peer that acts on an RPC reply although its term or role has
//! changed since it sent the request.
//!
//! This is an error even if nothing broke, because the protocol forbids the action itself. A vote is valid only in its
//! own term, and it is luck whether counting it in another leads to two leaders.
//!
//! No threshold is needed: the events that send the request and use the reply both carry the peer's current term. Roles
//! are recorded by separate events. If those are not ordered with the use, the finding is unconfirmed.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind, ReplyUsed, RpcReply, RpcReturn};
use peerscope_trace::model::{Dense, Event, EventId, PeerId, SourceId};
use rustc_hash::FxHashSet;

use super::inferred_uses::InferredUses;
use crate::describe;
use crate::describe::Words;
use crate::detect::chains::section;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::{inferred_roles, message_replies, protocol};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::raft::exchanges::{REPLICATION, is_consensus, is_named};
use crate::facts::sync::sockets::is_over_connection;
use crate::facts::{Facts, Rpc};
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};
use crate::kinds::GapKind;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "stale-reply-acted-on",
    summary: "a peer acts on a reply although its term or role has changed since the request",
    explain: Explain {
        what_it_is: "\
A peer sends a request, changes its term or role while it waits, and still acts on the reply, for example by counting \
the vote or updating matchIndex. A candidate that has already won and counts another vote of the same term is not \
reported.",
        why_it_matters: "\
The reply refers to an outdated state. If votes for term 1 are counted in term 2, the peer can become a second leader \
of term 2, which leads to lost or conflicting log entries.",
        example: "\
Three peers, a slow network:
  peer 0, term 1: candidate, sends RequestVote to 1 and 2, releases its lock
  peers 1 and 2: grant their votes for term 1; the replies are slow
  peer 0: peer 1 requests a vote for term 2; peer 0 moves to term 2 as follower and votes for peer 1
  peer 0, term 2: the replies arrive, peer 0 counts them and becomes leader of term 2",
        how_to_fix: "\
Save the term of the request. After receiving the reply and reacquiring the lock, drop the reply unless currentTerm \
and the role are unchanged (implied by section 5.1). Checking the role alone is not enough: the peer may be a candidate again in \
a later term.",
        trace: include_str!("examples/stale_reply_acted_on.txt"),
    },
    needs: &[Need::Order, Need::Rpcs, Need::Roles, Need::Holds],
    judges_by: &[
        Kind::Role,
        Kind::TermChange,
        Kind::Vote,
        Kind::RpcSend,
        Kind::RpcRecv,
        Kind::RpcReply,
        Kind::RpcReturn,
        Kind::ReplyUsed,
        Kind::MsgRecv,
    ],
    thresholds: &[],
    idle: |facts| {
        let kinds = [Kind::RpcSend, Kind::RpcReturn, Kind::ReplyUsed, Kind::MsgSend, Kind::MsgRecv];
        if !gaps::written(facts, &kinds) {
            return Some("no request is sent");
        }
        is_without_raft(facts).then_some("no peer records a term")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    if is_without_raft(facts) {
        return Outcome::new(Vec::new(), missing_parts(facts));
    }
    let past = Past { facts };
    let mut outcome = Outcome::new(Vec::new(), missing_parts(facts));
    let (mut unknown, mut unasked, mut without_verdict) = (Vec::new(), Vec::new(), uncounted_votes(facts));
    let mut inferred = InferredUses::new(facts);
    for rpc in facts.rpcs().all().filter(|rpc| !rpc.ambiguous) {
        let Some(send) = rpc.send else {
            unasked.extend(rpc.used.iter().filter_map(|used| facts.trace().event(*used).peer()));
            continue;
        };
        for &used in rpc.used {
            match past.evaluate(&rpc, send, used) {
                stale if inferred.is_doubtful(&rpc, used, stale.is_some()) => {}
                Some(Stale::Unknown(peer)) => unknown.push(peer),
                Some(Stale::WithoutVerdict(peer)) => without_verdict.push(peer),
                Some(stale @ Stale::Role { .. }) => {
                    outcome.findings.push(inferred_roles::weaken(facts, report(&past, &rpc, send, used, &stale)));
                }
                Some(stale) => outcome.findings.push(report(&past, &rpc, send, used, &stale)),
                None => {}
            }
        }
    }
    outcome.gaps.extend(
        gaps::of_peers(facts, unknown, |one| {
            format!(
                "{} a request or the use of its reply without a readable term",
                if one { "records" } else { "record" }
            )
        })
        .map(|gap| gap.about(GapKind::Unreadable("term"))),
    );
    outcome.gaps.extend(gaps::of_peers(facts, unasked, |one| {
        format!("{} on replies whose requests are not in the trace", if one { "acts" } else { "act" })
    }));
    outcome.gaps.extend(inferred.gap());
    outcome.gaps.extend(uses_unseen(facts));
    outcome.gaps.extend(uses_unnamed(facts));
    let by_message = message_replies::evaluate(facts);
    outcome.findings.extend(by_message.findings);
    outcome.gaps.extend(answers_by_message(facts, by_message.unknown));
    without_verdict.extend(by_message.without_verdict);
    let gap = gaps::of_peers(facts, without_verdict, |one| {
        format!("{} replies that do not show whether a vote was granted", if one { "receives" } else { "receive" })
    });
    outcome
        .gaps
        .extend(gap.map(|gap| gap.ask_to_record("record `granted` in the reply, or name its field as in Figure 2")));
    outcome.gaps.extend(gaps::unpaired_rpcs(facts));
    outcome
        .gaps
        .extend(gaps::peerless(facts, &[Kind::RpcSend, Kind::ReplyUsed]).filter(|_| !only_clients_lack_a_peer(facts)));
    outcome
}

/// Whether `rpc` asks for a vote, and neither side records if its reply grants it.
fn lacks_verdict(facts: &Facts<'_>, rpc: &Rpc<'_>) -> bool {
    is_named(rpc.method, &["vote"]) && answers(facts, rpc).all(|(_, granted)| granted.is_none())
}

/// The candidates whose replies have no verdict, in a program that records the use of other replies only. A recorder that
/// derives uses from the peer's state needs the verdict to see that a vote was counted.
fn uncounted_votes(facts: &Facts<'_>) -> Vec<PeerId> {
    let votes = || facts.rpcs().delivered().filter(|rpc| is_named(rpc.method, &["vote"]));
    // Without any use, `uses_unseen` has the gap.
    if !facts.coverage().writes(Kind::ReplyUsed) || votes().any(|rpc| !rpc.used.is_empty()) {
        return Vec::new();
    }
    votes().filter(|rpc| rpc.outcome == Some("ok") && lacks_verdict(facts, rpc)).filter_map(|rpc| rpc.caller).collect()
}

/// Whether all calls were recorded only because of their protocol, in a program that has no terms.
fn is_without_raft(facts: &Facts<'_>) -> bool {
    let mut sends = facts.trace().events_of(&[Kind::RpcSend, Kind::MsgSend]).peekable();
    !facts.trace().has_terms() && sends.peek().is_some() && sends.all(is_over_connection)
}

/// Whether peers record their own requests, and all others carry no term and so cannot become stale.
fn only_clients_lack_a_peer(facts: &Facts<'_>) -> bool {
    let trace = facts.trace();
    let mut peerless = trace.events_of(&[Kind::RpcSend, Kind::ReplyUsed]).filter(|event| event.peer().is_none());
    trace.peers().ids().any(|peer| facts.coverage().peer(peer).writes(Kind::RpcSend))
        && peerless.all(|event| matches!(event.body(), Body::RpcSend(body) if body.msg_term.or(event.term()).is_none()))
}

/// Why a reply is stale when it is used.
enum Stale {
    /// The peer has restarted since the request.
    Life,
    /// The term has changed.
    Term { asked: Term, now: Term },
    /// The peer has stepped down within the term. `sure` is whether that certainly happened before the use.
    Role { asked: String, now: String, sure: bool },
    /// The trace does not say which term it was.
    Unknown(PeerId),
    /// The trace does not say whether it was a late vote, or a refusal that announced a higher term.
    WithoutVerdict(PeerId),
}

/// Compares a peer's state when it sent a request with its state when it used the reply.
struct Past<'f, 't> {
    facts: &'f Facts<'t>,
}

impl Past<'_, '_> {
    fn evaluate(&self, rpc: &Rpc<'_>, send: EventId, used: EventId) -> Option<Stale> {
        let trace = self.facts.trace();
        let (asked, now) = (trace.event(send), trace.event(used));
        let peer = now.peer().filter(|peer| asked.peer() == Some(*peer))?;
        let stale = self.staleness(peer, asked, now)?;
        // A follower's own requests, such as a forwarded command, are not tied to a term.
        let role = self.facts.roles().stated_at(peer, asked.incarnation(), send);
        let is_forwarded =
            role.is_some_and(|role| is_passive(&role.role) && role.term == asked.term()) && !is_consensus(rpc.method);
        if is_forwarded || message_replies::outlives_its_term(rpc.method) {
            return None;
        }
        if self.is_news(rpc, send, used) {
            // The voter may have granted the vote, and reached its term before it recorded the reply.
            let has_term = |event: &EventId| trace.event(*event).field::<u64>("msg_term").is_some();
            let is_empty = lacks_verdict(self.facts, rpc) && !rpc.replies.iter().chain(&rpc.return_).any(has_term);
            return is_empty.then_some(Stale::WithoutVerdict(peer));
        }
        Some(stale)
    }

    fn staleness(&self, peer: PeerId, asked: Event<'_>, now: Event<'_>) -> Option<Stale> {
        let (trace, send, used) = (self.facts.trace(), asked.id(), now.id());
        if asked.incarnation() != now.incarnation() {
            return (asked.incarnation() < now.incarnation()).then_some(Stale::Life);
        }
        match (asked.term(), now.term()) {
            (Some(then), Some(term)) if then != term => Some(Stale::Term { asked: then, now: term }),
            (Some(_), Some(_)) => {
                let then = self.facts.roles().stated_at(peer, asked.incarnation(), send)?;
                let role = self.facts.roles().stated_at(peer, now.incarnation(), used)?;
                // Lost events may hide a change of role.
                let may_hide = |begin, until| self.facts.losses().may_hide_own(trace.event(begin), until);
                if may_hide(then.begin, send) || may_hide(role.begin, used) {
                    return None;
                }
                let void = stands(&then.role) && is_passive(&role.role);
                let order = self.facts.order();
                let is_sure = || order.before(then.begin, send) && order.before(role.begin, used);
                void.then(|| Stale::Role { asked: then.role.to_string(), now: role.role.to_string(), sure: is_sure() })
            }
            _ => Some(Stale::Unknown(peer)),
        }
    }

    /// Whether the reply is used only to learn of a higher term, which a rejection is meant for. That holds if the peer
    /// had not reached the term before the reply arrived. If it had, the use is still harmless once it has stepped
    /// down.
    fn is_news(&self, rpc: &Rpc<'_>, send: EventId, used: EventId) -> bool {
        let trace = self.facts.trace();
        let (asked, view) = (trace.event(send).term(), trace.event(used));
        let Some(now) = view.term() else { return false };
        answers(self.facts, rpc).any(|(term, yes)| {
            let Some(term) = term.filter(|term| *term >= now && Some(*term) > asked && yes != Some(true)) else {
                return false;
            };
            let role = view.peer().and_then(|peer| self.facts.roles().stated_at(peer, view.incarnation(), used));
            role.is_none_or(|role| is_passive(&role.role)) || !self.has_reached(rpc, send, term)
        })
    }

    /// Whether the peer was in `term` when the answer came.
    fn has_reached(&self, rpc: &Rpc<'_>, send: EventId, term: Term) -> bool {
        let trace = self.facts.trace();
        let Some(back) = rpc.return_ else { return false };
        if let Some(known) = trace.event(back).term() {
            return known >= term;
        }
        let Some(peer) = trace.event(send).peer() else { return false };
        let mut changes = self.facts.changes().between(peer, send, back).iter();
        changes.any(|change| trace.event(*change).term() >= Some(term) && self.facts.order().before(*change, back))
    }
}

fn stands(role: &str) -> bool {
    matches!(role, "candidate" | "precandidate" | "leader")
}

fn is_passive(role: &str) -> bool {
    matches!(role, "follower" | "learner")
}

/// The term of the reply, and whether it grants the request. Either side may have recorded these. If several handlers
/// replied, all replies are returned, because it is unknown which one arrived.
fn answers(facts: &Facts<'_>, rpc: &Rpc<'_>) -> impl Iterator<Item = (Option<Term>, Option<bool>)> {
    let trace = facts.trace();
    let back = rpc.return_.and_then(|back| trace.event(back).typed::<RpcReturn<'_>>()).unwrap_or_default();
    let (term, yes) = (back.msg_term, back.granted.or(back.success));
    let given = rpc.replies.iter().map(|reply| trace.event(*reply)).map(|reply| {
        let body = reply.typed::<RpcReply<'_>>().unwrap_or_default();
        // Without `msg_term`, the reply has the current term of its sender.
        (body.msg_term.or(reply.term()), body.granted.or(body.success))
    });
    let is_lost = rpc.replies.is_empty().then_some((None, None));
    given.chain(is_lost).map(move |(given, granted)| (term.or(given), yes.or(granted)))
}

fn report(past: &Past<'_, '_>, rpc: &Rpc<'_>, send: EventId, used: EventId, stale: &Stale) -> Finding {
    let facts = past.facts;
    let trace = facts.trace();
    let words = Words(trace);
    let (peer, reply) = (words.actor(used), words.reply(facts, rpc.id));
    let title = match stale {
        Stale::Life => format!("{peer} acts on {reply}, requested before its restart"),
        Stale::Term { asked, now } => {
            format!("{peer} acts in term {now} on {reply}, requested in term {asked}")
        }
        Stale::Role { asked, now, sure } => {
            let perhaps = if *sure { "" } else { "possibly " };
            format!("{peer} {perhaps}acts as {now} on {reply}, requested as {asked}")
        }
        Stale::Unknown(_) | Stale::WithoutVerdict(_) => format!("{peer} acts on {reply}"),
    };
    let fix = match stale {
        Stale::Term { .. } => "keep the term of the request, and drop its reply unless currentTerm still equals it",
        _ => "",
    };
    let class = if matches!(stale, Stale::Role { sure: false, .. }) { Class::Suspected } else { Class::Happened };
    let mut finding = Finding::new(class, Nature::Violation, used, title, fix);
    let in_term = |event: EventId| describe::in_term(trace.event(event).term());
    finding.witness(send, format!("{peer} sends a request{} and waits for {reply}", in_term(send)));
    if let Some(&answer) = rpc.replies.first() {
        finding.witness(answer, format!("{} replies{}", words.actor(answer), in_term(answer)));
    }
    if let Some(peer) = trace.event(used).peer() {
        let asked = trace.event(send).term();
        let moved = |event: &&EventId| trace.event(**event).term() > asked || matches!(stale, Stale::Role { .. });
        for change in past.facts.changes().between(peer, send, used).iter().filter(moved).take(MOST_CHANGES) {
            finding.witness(*change, describe::raft::change_text(trace, *change));
        }
        finding.peers.push(peer);
    }
    let purpose = match trace.event(used).body() {
        Body::ReplyUsed(body) => body.purpose.map_or_else(String::new, |purpose| format!(" ({purpose})")),
        _ => String::new(),
    };
    finding.witness(used, format!("{peer} acts on the reply{}{purpose}", in_term(used)));
    finding.order_witnesses();
    finding.term = trace.event(used).term();
    finding.affects = section(facts, used).into_iter().chain([Object::Rpc(rpc.id)]).collect();
    // A stale rejection only makes the leader resend entries.
    if is_named(rpc.method, &REPLICATION) && answers(facts, rpc).all(|(_, success)| success == Some(false)) {
        finding.nature = Nature::Habit;
    }
    finding
}

/// The maximum number of changes shown between the request and the use of its reply.
const MOST_CHANGES: usize = 3;

/// A coverage gap for peers that receive replies in a program that never records `reply.used`. If a peer records no
/// `rpc.return`, a reply that was sent counts as received.
///
/// This is decided per trace file, not per peer. Once a program records `reply.used` at all, a reply without it was
/// ignored. A peer may rightly use none, for example if it lost every election or all its votes came late.
fn uses_unseen(facts: &Facts<'_>) -> Option<Gap> {
    let trace = facts.trace();
    let uses = trace.events_of(&[Kind::ReplyUsed]);
    let instrumented: FxHashSet<SourceId> = uses.map(|event| event.source()).collect();
    if !instrumented.is_empty() && protocol::is_state_derived(facts) {
        return None;
    }
    let mut answered = vec![false; trace.peers().len()];
    for rpc in facts.rpcs().all() {
        let caller = rpc.send.or(rpc.return_).and_then(|event| trace.event(event).peer()).or(rpc.caller);
        let Some(caller) = caller else { continue };
        let got = match rpc.return_ {
            Some(_) => matches!(rpc.outcome, None | Some("ok")),
            None => !rpc.replies.is_empty() && !facts.coverage().peer(caller).writes(Kind::RpcReturn),
        };
        let source = rpc.return_.or(rpc.send).map(|event| trace.event(event).source());
        answered[caller.index()] |= got && !source.is_some_and(|source| instrumented.contains(&source));
    }
    let blind = |peer: &PeerId| answered[peer.index()];
    let gap = gaps::of_peers(facts, trace.peers().ids().filter(blind).collect(), |one| {
        format!("{} replies and {}", if one { "receives" } else { "receive" }, gaps::never(facts, one, "`reply.used`"))
    })?;
    Some(gaps::advise_to_write(facts, gap, "add reply_used! where a reply is acted on").about(GapKind::ReplyUses))
}

/// Uses that name neither a request nor a message.
fn uses_unnamed(facts: &Facts<'_>) -> Option<Gap> {
    let trace = facts.trace();
    if !facts.coverage().writes(Kind::ReplyUsed) {
        return None;
    }
    let unnamed =
        |event: &Event<'_>| event.typed::<ReplyUsed<'_>>().is_some_and(|body| body.rpc.is_none() && body.msg.is_none());
    let uses = trace.events_of(&[Kind::ReplyUsed]).filter(unnamed);
    let peers: Vec<_> = uses.map(|event| event.peer()).collect();
    let mut named: Vec<_> = peers.iter().flatten().copied().collect();
    named.sort();
    named.dedup();
    let count = peers.len();
    let name = if count == 1 { "names" } else { "name" };
    let by = if named.is_empty() { String::new() } else { format!(" of {}", Words(trace).peers(&named)) };
    let gap = Gap::of(named, format!("{count} `reply.used`{by} {name} no RPC")).about(GapKind::ReplyUses);
    (count > 0).then(|| gap.advise("write reply_used!(peer, rpc, ...)"))
}

/// Coverage gaps for replies that are one-way messages: some have no recorded term, or a peer with a role or term
/// receives messages but never records `reply.used`.
fn answers_by_message(facts: &Facts<'_>, termless: Vec<PeerId>) -> Vec<Gap> {
    // As in `uses_unseen`, this is decided per program, not per peer.
    let uses = facts.trace().events_with_field(&[Kind::ReplyUsed], "msg");
    let files: FxHashSet<_> = uses.map(|event| event.source()).collect();
    let recording = protocol::living_in(facts, &files);
    let all_record = !files.is_empty() && protocol::is_state_derived(facts);
    let unused = facts.trace().peers().ids().filter(|peer| {
        let records_uses = all_record || recording[peer.index()];
        facts.coverage().peer(*peer).writes(Kind::MsgRecv) && !records_uses && !gaps::is_silent(facts, *peer)
    });
    let termless = gaps::of_peers(facts, termless, |one| {
        format!("{} on messages whose term is not recorded", if one { "acts" } else { "act" })
    });
    let unused = gaps::of_peers(facts, unused.collect(), |one| {
        format!("{} messages and {}", if one { "receives" } else { "receive" }, gaps::never(facts, one, "`reply.used`"))
    });
    let advice = "call `received!` in the task that acts on the message";
    let unused = if protocol::is_state_declared(facts) { unused.map(|gap| gap.advise(advice)) } else { unused };
    termless.into_iter().chain(unused.map(|gap| gap.about(GapKind::ReplyUses))).collect()
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 0 asks for a vote of term 1 and gets it.
    const ASKED: &str = r#"
        {"ts":10,"peer":0,"task":1,"term":1,"kind":"role","role":"candidate","src":"raft.rs:20"}
        {"ts":20,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":"a","method":"RequestVote","to":1,"src":"raft.rs:52"}
        {"ts":30,"peer":1,"task":2,"term":1,"kind":"rpc.recv","rpc":"a","method":"RequestVote","from":0}
        {"ts":31,"peer":1,"task":2,"term":1,"kind":"vote","for":0}
        {"ts":32,"peer":1,"task":2,"term":1,"kind":"rpc.reply","rpc":"a","to":0,"granted":true,"src":"raft.rs:75"}
    "#;

    #[test]
    fn checking_the_role_alone_is_not_enough() {
        check_ended(&format!(
            r#"{ASKED}
            {{"ts":40,"peer":0,"task":3,"term":2,"kind":"role","role":"follower","src":"raft.rs:81"}}
            {{"ts":45,"peer":0,"task":4,"term":3,"kind":"role","role":"candidate","src":"raft.rs:20"}}
            {{"ts":50,"peer":0,"task":1,"term":3,"kind":"rpc.return","rpc":"a","from":1}}
            {{"ts":51,"peer":0,"task":1,"term":3,"kind":"reply.used","rpc":"a","src":"raft.rs:60"}}

            error stale-reply-acted-on: peer 0 acts in term 3 on the RequestVote reply from peer 1, requested in term 1
              raft.rs:52 peer 0 sends a request in term 1 and waits for the RequestVote reply from peer 1
              raft.rs:75 peer 1 replies in term 1
              raft.rs:81 peer 0 becomes follower in term 2
              raft.rs:20 peer 0 becomes candidate in term 3
              raft.rs:60 peer 0 acts on the reply in term 3
            "#
        ));
    }

    #[test]
    fn an_ignored_reply_is_harmless() {
        check_ended(&format!(
            r#"{ASKED}
            {{"ts":40,"peer":0,"task":3,"term":2,"kind":"role","role":"follower"}}
            {{"ts":50,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":"a","from":1}}
            {{"ts":60,"peer":0,"task":5,"term":2,"kind":"rpc.send","rpc":"b","method":"AppendEntries","to":1}}
            {{"ts":61,"peer":0,"task":5,"term":2,"kind":"rpc.return","rpc":"b","from":1}}
            {{"ts":62,"peer":0,"task":5,"term":2,"kind":"reply.used","rpc":"b"}}

            clean stale-reply-acted-on
            "#
        ));
    }

    #[test]
    fn a_use_without_a_term_cannot_be_checked() {
        check_ended(
            r#"
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":"a","method":"RequestVote","to":1}
            {"ts":50,"peer":0,"task":1,"kind":"rpc.return","rpc":"a","from":1}
            {"ts":51,"peer":0,"task":1,"term":4,"kind":"reply.used","rpc":"a"}

            gap stale-reply-acted-on: peer 0 records a request or the use of its reply without a readable term (0)
            "#,
        );
    }

    #[test]
    fn a_candidate_that_gave_up_counts_no_votes() {
        check_ended(&format!(
            r#"{ASKED}
            {{"ts":39,"peer":0,"task":3,"term":1,"kind":"lock.acquire","lock":"raft","seq":1}}
            {{"ts":40,"peer":0,"task":3,"term":1,"kind":"role","role":"follower","src":"raft.rs:81"}}
            {{"ts":41,"peer":0,"task":3,"term":1,"kind":"lock.release","lock":"raft","seq":1}}
            {{"ts":50,"peer":0,"task":1,"term":1,"kind":"rpc.return","rpc":"a","from":1}}
            {{"ts":50,"peer":0,"task":1,"term":1,"kind":"lock.acquire","lock":"raft","seq":2}}
            {{"ts":51,"peer":0,"task":1,"term":1,"kind":"reply.used","rpc":"a","src":"raft.rs:60"}}

            error stale-reply-acted-on: peer 0 acts as follower on the RequestVote reply from peer 1, requested as candidate
              raft.rs:52 peer 0 sends a request in term 1 and waits for the RequestVote reply from peer 1
              raft.rs:75 peer 1 replies in term 1
              raft.rs:81 peer 0 becomes follower in term 1
              raft.rs:60 peer 0 acts on the reply in term 1
            "#
        ));
    }

    #[test]
    fn a_winner_may_count_one_vote_more() {
        check_ended(&format!(
            r#"{ASKED}
            {{"ts":40,"peer":0,"task":3,"term":1,"kind":"role","role":"leader"}}
            {{"ts":50,"peer":0,"task":1,"term":1,"kind":"rpc.return","rpc":"a","from":1}}
            {{"ts":51,"peer":0,"task":1,"term":1,"kind":"reply.used","rpc":"a"}}

            clean stale-reply-acted-on
            "#
        ));
    }

    #[test]
    fn a_rejection_with_a_newer_term_may_be_used() {
        check_ended(
            r#"
            {"ts":20,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":"a","method":"RequestVote","to":1}
            {"ts":50,"peer":0,"task":1,"term":1,"kind":"rpc.return","rpc":"a","from":1,"msg_term":4,"granted":false}
            {"ts":51,"peer":0,"task":1,"term":4,"kind":"role","role":"follower"}
            {"ts":52,"peer":0,"task":1,"term":4,"kind":"reply.used","rpc":"a","purpose":"step down"}

            clean stale-reply-acted-on
            "#,
        );
    }

    #[test]
    fn a_peer_that_records_no_uses_cannot_be_checked() {
        check(&format!(
            r#"{ASKED}
            {{"ts":50,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":"a","from":1}}

            gap stale-reply-acted-on: the trace is truncated; later events are unknown
            gap stale-reply-acted-on: peer 0 receives replies and never records `reply.used` (0)
            "#
        ));
    }

    #[test]
    fn requests_of_clients_are_not_a_gap() {
        let gap = "gap stale-reply-acted-on: 1 event (`rpc.send`, `reply.used`) names no peer";
        for (term, verdict) in [("", "clean stale-reply-acted-on"), (r#","msg_term":1"#, gap)] {
            check_ended(&format!(
                r#"
                {{"ts":20,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":"a","to":1}}
                {{"ts":60,"task":7,"kind":"rpc.send","rpc":"b","to":0{term}}}

                {verdict}
                "#
            ));
        }
    }
}
