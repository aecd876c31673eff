//! The `conflicting-entry-kept` detector: reports a Raft follower that accepts an AppendEntries request, although its
//! log still differs from the leader's at an index that the request covers.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::describe::raft::{name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::{protocol, stalls};
use crate::facts::raft::rounds::message::{Arguments, Results};
use crate::facts::raft::rounds::{Link, Request, Round, Sender};
use crate::facts::raft::steps::{Section, following, last_input, last_of_section, replay};
use crate::facts::{Entry, Facts, Log};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "conflicting-entry-kept",
    summary: "a follower accepts AppendEntries but keeps an entry that conflicts with the leader's log",
    explain: Explain {
        what_it_is: "\
A follower replies success=true, or commits or applies entries for a request, although its entry at prevLogIndex, or \
at the index of one of the new entries, has another term than the leader's.",
        why_it_matters: "\
The leader now assumes that the two logs match up to the end of the request. It counts the follower towards a \
majority, and the follower commits and applies its own entry in place of the leader's.",
        example: "  peer 1 has entry 2 of term 1; the leader sends entry 2 of term 2
  peer 1 skips it because its log is long enough, and replies success=true",
        how_to_fix: "\
Reject the request unless the entry at prevLogIndex has prevLogTerm, also for a heartbeat. If an existing entry \
conflicts with a new one, delete it and all that follow it, then append (Figure 2, AppendEntries, steps 2 to 4).",
        trace: include_str!("examples/conflicting_entry_kept.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances, Need::Roles],
    judges_by: stalls::KINDS,
    thresholds: &[],
    idle: |facts| stalls::no_appends(facts).or_else(|| facts.logs().is_empty().then_some("no peer appends an entry")),
    run,
};

/// Bounds the cost of requests that carry the whole log. A conflict usually starts near `prevLogIndex`.
const MAX_COMPARED: usize = 1024;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let links = facts.rounds().leaders.iter().flat_map(|leader| leader.links.iter().map(move |link| (leader, link)));
    let unanswered = unanswered(facts);
    let findings = links.filter_map(|(leader, link)| {
        let mut calls = unanswered.get(&(leader.peer, leader.term, link.to)).into_iter().flatten();
        let found = [first_conflict(facts, leader, link), calls.find_map(|call| conflict_in_use(facts, link, call))];
        found.into_iter().flatten().min_by_key(|finding| finding.key_event)
    });
    let findings = findings.collect();
    let mut gaps = protocol::log_gaps(facts, &[]);
    gaps.extend(stalls::append_gaps(facts).into_iter().filter(|gap| !gaps.contains(gap)).collect::<Vec<_>>());
    Outcome::new(findings, gaps)
}

fn first_conflict(facts: &Facts<'_>, leader: &Sender, link: &Link) -> Option<Finding> {
    let (trace, logs, mut unchecked) = (facts.trace(), facts.logs(), 0);
    let mut appends = link.rounds.iter().enumerate().filter(|(_, round)| round.request == Request::Append);
    appends.find_map(|(position, round)| {
        let (prev, last) = (round.prev.get()?, round.acknowledged().filter(|last| *last >= unchecked)?);
        // A deposed leader may send a request that it built from another log.
        let sent = trace.event(round.sent);
        facts.roles().leading_at(sent).filter(|_| sent.term() == Some(leader.term))?;
        let (ours, theirs) = (logs.at(leader.peer, round.sent)?, logs.at(link.to, round.replied)?);
        let indexes = prev.max(unchecked).max(theirs.known().start)..=last;
        unchecked = last.saturating_add(1);
        let (ours, kept) = conflict(&ours, &theirs, indexes)?;
        // An event loop may record its changes just after the reply, and a later leader may overwrite them just before it.
        let next = link.rounds[position..].iter().find(|next| next.sent > round.returned);
        let later = logs.at(link.to, next.map_or(EventId(trace.len() as u32 - 1), |next| next.replied))?;
        let is_kept = kept.event < round.sent && later.slot(kept.index).entry() == Some(kept);
        let received = last_input(facts, round.replied).filter(|input| input.id() > round.sent);
        // A follower need not compare what it has committed. A conflict there is an earlier violation.
        let commit = facts.rounds().commit_at(link.to, received.map_or(round.sent, Event::id));
        let is_uncommitted = kept.index > commit && !facts.unread_advances().contains(&link.to);
        (is_kept && is_uncommitted && stalls::is_complete(facts, kept.event))
            .then(|| report(facts, round, received, &ours, &kept))
    })
}

/// The first of these indexes at which the two logs have entries of different terms.
fn conflict(ours: &Log<'_>, theirs: &Log<'_>, indexes: impl Iterator<Item = u64>) -> Option<(Entry, Entry)> {
    let mut pairs = indexes.take(MAX_COMPARED).filter_map(|at| ours.slot(at).entry().zip(theirs.slot(at).entry()));
    pairs.find(|(ours, kept)| ours.term.zip(kept.term).is_some_and(|(a, b)| a != b))
}

/// An AppendEntries call that arrived, but whose reply the leader did not get while the test ran.
struct Call {
    sent: EventId,
    received: EventId,
    reply: Option<EventId>,
    prev: u64,
    /// The last index that the request covers.
    last: u64,
}

/// The calls without a round trip, by leader, term and follower.
fn unanswered(facts: &Facts<'_>) -> FxHashMap<(PeerId, Term, PeerId), Vec<Call>> {
    let (trace, mut calls) = (facts.trace(), FxHashMap::<_, Vec<_>>::default());
    let mut add = |(from, to), sent, received, reply| {
        let send = trace.event(sent);
        let arguments = Arguments::default().with(send).with(trace.event(received));
        let term = send.term().filter(|own| arguments.term.is_none_or(|term| term == *own));
        if facts.roles().leading_at(send).is_none() {
            return;
        }
        if let (Some(term), Some(prev), Some(count)) = (term, arguments.prev, arguments.count) {
            let call = Call { sent, received, reply, prev, last: prev.saturating_add(count) };
            calls.entry((from, term, to)).or_default().push(call);
        }
    };
    for rpc in facts.rpcs().all().filter(|rpc| !rpc.ambiguous) {
        let (Some(sent), &[received], Some(peers)) = (rpc.send, rpc.recvs, rpc.caller.zip(rpc.callee)) else {
            continue;
        };
        let is_in_time = |event| stalls::test_end(facts, event).is_none_or(|end| event < end);
        if rpc.outcome == Some("ok") && rpc.return_.is_some_and(is_in_time) || !is_in_time(received) {
            continue;
        }
        add(peers, sent, received, rpc.replies.first().copied());
    }
    // A node records the replies to one-way requests, but not their arrival.
    let has_round_trips = facts.rounds().leaders.iter().flat_map(|it| &it.links).any(|link| !link.rounds.is_empty());
    if !has_round_trips {
        replay(facts, |step| {
            let input = step.handles(Request::Append).filter(|input| input.rpc.is_none());
            if let Some((input, sent)) = input.and_then(|input| Some((input, input.sent?))) {
                add((sent.peer, step.peer), sent.event, input.event, Some(step.end()));
            }
        });
    }
    calls
}

/// A conflict that the handler goes on to commit or apply. A tester may end the process as soon as it sees that entry.
fn conflict_in_use(facts: &Facts<'_>, link: &Link, call: &Call) -> Option<Finding> {
    let (trace, logs) = (facts.trace(), facts.logs());
    let is_boundary = |event: &Event<'_>| {
        matches!(event.kind(), Some(Kind::RpcRecv | Kind::RpcReply)) || Some(event.id()) == call.reply
    };
    let handler = following(facts, call.received).take_while(|event| !is_boundary(event));
    let used = handler.filter(|it| matches!(it.kind(), Some(Kind::Commit | Kind::Apply)) && it.peer() == Some(link.to));
    let used = used.last().filter(|used| facts.stops().before(*used).is_none())?;
    let end = match call.reply {
        Some(reply) => Some(reply).filter(|_| Results::default().with(trace.event(reply)).accepted == Some(true))?,
        None if used.kind() == Some(Kind::Apply) => used.id(),
        // A handler may set its commit index before it replaces the entries.
        None => match last_of_section(facts, used.id(), &[Kind::LogAppend, Kind::LogTruncate]) {
            Section::Closed(last) => last,
            _ => return None,
        },
    };
    let (ours, theirs) = (logs.at(trace.event(call.sent).peer()?, call.sent)?, logs.at(link.to, end)?);
    let (commit, index) = (facts.rounds().commit_at(link.to, call.received), used.field::<u64>("index")?);
    let (_, wrong) = conflict(&ours, &theirs, commit.checked_add(1)?..=index.min(call.last))?;
    let (ours, kept) = conflict(&ours, &theirs, call.prev.max(commit + 1)..=call.last)?;
    let applied_term = used.field::<u64>("entry_term").map(Term);
    let is_replaced = applied_term.is_some() && applied_term != theirs.slot(index).entry()?.term;
    // `invalid-step` reports a commit without a reply after a mismatch at prevLogIndex.
    let is_reported = call.reply.is_none() && used.kind() == Some(Kind::Commit) && kept.index == call.prev;
    // An event loop may record its changes just after the reply.
    let next = link.rounds[link.rounds.partition_point(|round| round.returned < end)..].iter().find(|it| it.sent > end);
    let later = logs.at(link.to, next.map_or(EventId(trace.len() as u32 - 1), |next| next.replied))?;
    // A rewritten handler records them before its reply. Without round trips, the later log may be from after a restart.
    let is_final = link.rounds.is_empty() && call.reply.is_some() && trace.source(used.source()).is_rewritten();
    let stays = is_final || later.slot(kept.index).entry() == Some(kept);
    let is_kept = kept.event < call.sent && stays && !is_replaced;
    if !is_kept || is_reported || facts.unread_advances().contains(&link.to) || !stalls::is_complete(facts, kept.event)
    {
        return None;
    }
    let (leader, follower) = (Words(trace).peer(ours.peer), Words(trace).peer(link.to));
    // A handler that has not replied may still reject the request.
    let action = if call.reply.is_some() { "accepts" } else { "acts on" };
    let mut finding = describe(facts, call.received, action, Some(call.prev), &ours, &kept);
    let request = format!("AppendEntries(prevLogIndex={}, entries={})", call.prev, call.last - call.prev);
    finding.witness(call.sent, format!("{leader} sends {request} to {follower}"));
    finding.witness(call.received, format!("{follower} receives the request"));
    let verb = if used.kind() == Some(Kind::Apply) { "applies" } else { "commits" };
    finding.witness(used.id(), format!("{follower} {verb} up to index {index}, which includes {}", name(&wrong)));
    if let Some(reply) = call.reply {
        finding.witness(reply, format!("{follower} replies success=true"));
    }
    finding.order_witnesses();
    (finding.peers, finding.term) = (vec![ours.peer, link.to], trace.event(call.sent).term());
    finding.affects = vec![Object::History(trace.peers().scope(link.to))];
    Some(finding)
}

/// The finding at `event`, with the two entries as witnesses.
fn describe(facts: &Facts<'_>, event: EventId, action: &str, prev: Option<u64>, ours: &Entry, kept: &Entry) -> Finding {
    let words = Words(facts.trace());
    let position = if prev == Some(ours.index) { "that follows" } else { "with" };
    let (leader, follower) = (words.peer(ours.peer), words.peer(kept.peer));
    let title =
        format!("{follower} {action} a request {position} {} from {leader}, but keeps {}", name(ours), name(kept));
    let mut finding = Finding::new(Class::Happened, Nature::Violation, event, title, "");
    finding.indexes = vec![ours.index];
    finding.witness(kept.event, writing(words, kept));
    finding.witness(ours.event, writing(words, ours));
    finding
}

fn report(facts: &Facts<'_>, round: &Round, received: Option<Event<'_>>, ours: &Entry, kept: &Entry) -> Finding {
    // The handler may commit the wrong entry before it replies, which is a consequence.
    let key_event = received.filter(|input| input.src().is_some()).map_or(round.replied, |input| input.id());
    let mut finding = describe(facts, key_event, "accepts", round.prev.get(), ours, kept);
    if key_event != round.replied {
        finding.witness(key_event, format!("{} receives the request", Words(facts.trace()).peer(kept.peer)));
    }
    stalls::witness(facts, &mut finding, round);
    if round.prev.get() != Some(ours.index) || has_effect(facts, round) {
        finding.affects = vec![Object::History(facts.trace().peers().scope(kept.peer))];
    }
    finding
}

/// Whether the follower may have committed or stored something for the request, or the leader may have counted the
/// reply.
fn has_effect(facts: &Facts<'_>, round: &Round) -> bool {
    let trace = facts.trace();
    let is_empty = round.last.get() <= round.prev.get() && round.leader_commit.get() == Some(0);
    let mut next = std::iter::successors(trace.next_in_line(round.returned), |event| trace.next_in_line(*event))
        .take(MAX_COMPARED);
    !is_empty
        || !trace.source(trace.event(round.returned).source()).is_rewritten()
        || next.any(|event| matches!(trace.event(event).kind(), Some(Kind::Progress | Kind::Commit)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::script::{Script, expect};

    /// Peer 1 has entries 1 and 2 of term 1. Peer 0 leads term 2, and its entry 2 is of that term.
    fn diverge(run: &mut Script) {
        run.elect(0, 1..=1);
        run.store(1, 1..=2);
        run.elect(0, 2..=2);
    }

    #[test]
    fn the_log_is_not_truncated() {
        expect(DETECTOR.name, &["error", "with entry 2 of term 2", "keeps entry 2 of term 1", "no fix"], |run| {
            diverge(run);
            run.append(3, 1, 1, true);
        });
    }

    #[test]
    fn a_heartbeat_is_not_checked() {
        expect(DETECTOR.name, &["error", "that follows entry 2 of term 2", "no fix"], |run| {
            diverge(run);
            run.append(1, 2, 0, true);
        });
    }

    #[test]
    fn a_conflict_may_be_rejected_or_lie_beyond_the_request() {
        expect(DETECTOR.name, &[], |run| {
            diverge(run);
            run.append(1, 2, 0, false);
            run.append(1, 1, 0, true);
        });
    }

    #[test]
    fn the_overwrite_may_be_recorded_after_the_reply() {
        expect(DETECTOR.name, &[], |run| {
            diverge(run);
            run.append(1, 1, 1, true);
            run.store(1, 2..=2);
            run.append(1, 2, 0, true);
        });
    }

    /// Peer 1 handles a request that follows entry `prev`; nothing returns to the leader.
    fn handle(run: &mut Script, prev: u64, steps: &[(&str, serde_json::Value)]) {
        run.emit(
            0,
            "rpc.send",
            json!({"rpc": 99, "method": "AppendEntries", "to": 1, "prev_index": prev, "count": 2 - prev}),
        );
        run.emit(1, "rpc.recv", json!({"rpc": 99}));
        steps.iter().for_each(|(kind, fields)| run.emit(1, kind, fields.clone()));
    }

    #[test]
    fn the_conflict_is_applied_or_committed_and_no_reply_arrives() {
        expect(DETECTOR.name, &["error", "acts on a request that follows entry 2 of term 2"], |run| {
            diverge(run);
            handle(run, 2, &[("apply", json!({"index": 2, "entry_term": 1}))]);
        });
        expect(DETECTOR.name, &["error", "accepts a request with entry 2 of term 2"], |run| {
            diverge(run);
            handle(run, 1, &[("commit", json!({"index": 2})), ("rpc.reply", json!({"rpc": 99, "success": true}))]);
        });
    }

    #[test]
    fn an_unfinished_handler_may_yet_reject_or_overwrite() {
        let applied = ("apply", json!({"index": 2, "entry_term": 2}));
        for step in [("commit", json!({"index": 2})), ("apply", json!({"index": 1})), applied] {
            expect(DETECTOR.name, &[], |run| {
                diverge(run);
                handle(run, 1, std::slice::from_ref(&step));
            });
        }
    }

    #[test]
    fn a_committed_entry_need_not_be_compared() {
        expect(DETECTOR.name, &[], |run| {
            diverge(run);
            run.commit(1, 2);
            run.append(1, 1, 1, true);
        });
    }

    #[test]
    fn a_deposed_leader_may_send_an_old_request() {
        expect(DETECTOR.name, &[], |run| {
            diverge(run);
            run.emit(0, "role", json!({"role": "follower"}));
            run.append(1, 1, 1, true);
        });
    }

    #[test]
    fn lost_events_may_hide_the_overwrite() {
        expect(DETECTOR.name, &[], |run| {
            diverge(run);
            run.emit(1, "lost", json!({"events": 1}));
            run.append(1, 1, 1, true);
        });
    }
}
