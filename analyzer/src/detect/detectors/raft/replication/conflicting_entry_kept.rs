//! A follower accepts AppendEntries, although its log differs from the leader's at an index that the request covers.

use peerscope_format::vocabulary::Kind;

use crate::describe::Words;
use crate::describe::raft::{name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::{protocol, stalls};
use crate::detect::finding::{Class, Finding, Nature, Object, Outcome};
use crate::facts::raft::rounds::{Link, Request, Round, Sender};
use crate::facts::raft::steps::last_input;
use crate::facts::{Entry, Facts};
use crate::model::{Event, EventId};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "conflicting-entry-kept",
    summary: "a follower accepts AppendEntries but keeps an entry that conflicts with the leader's log",
    explain: Explain {
        what_it_is: "\
A follower replies success=true, although its entry at prevLogIndex, or at the index of one of the new entries, has \
another term than the leader's.",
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
    let findings = links.filter_map(|(leader, link)| first_conflict(facts, leader, link)).collect();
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
        let mut pairs = indexes.take(MAX_COMPARED).filter_map(|at| ours.slot(at).entry().zip(theirs.slot(at).entry()));
        let (ours, kept) = pairs.find(|(ours, kept)| ours.term.zip(kept.term).is_some_and(|(a, b)| a != b))?;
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

fn report(facts: &Facts<'_>, round: &Round, received: Option<Event<'_>>, ours: &Entry, kept: &Entry) -> Finding {
    let words = Words(facts.trace());
    let (position, fix) = match round.prev.get() == Some(ours.index) {
        true => (
            "that follows",
            "reply false unless the entry at prevLogIndex has prevLogTerm, also for a heartbeat (Figure 2, \
             AppendEntries, step 2)",
        ),
        false => (
            "with",
            "if an existing entry has another term than a new one, delete it and all that follow it, then append the \
             new entries (Figure 2, AppendEntries, steps 3 and 4)",
        ),
    };
    let (leader, follower) = (words.peer(ours.peer), words.peer(kept.peer));
    let title =
        format!("{follower} accepts a request {position} {} from {leader}, but keeps {}", name(ours), name(kept));
    // The handler may commit the wrong entry before it replies, which is a consequence.
    let deed = received.filter(|input| input.src().is_some()).map_or(round.replied, |input| input.id());
    let mut finding = Finding::new(Class::Happened, Nature::Violation, deed, title, fix);
    if deed != round.replied {
        finding.witness(deed, format!("{follower} receives the request"));
    }
    finding.witness(kept.event, writing(words, kept));
    finding.witness(ours.event, writing(words, ours));
    stalls::witness(facts, &mut finding, round);
    if round.prev.get() != Some(ours.index) || has_effect(facts, round) {
        finding.acts = vec![Object::History(facts.trace().peers().scope(kept.peer))];
    }
    finding
}

/// Whether the follower may have committed or stored something for the request, or the leader may have counted the reply.
fn has_effect(facts: &Facts<'_>, round: &Round) -> bool {
    let trace = facts.trace();
    let is_empty = round.last.get() <= round.prev.get() && round.leader_commit.get() == Some(0);
    let mut next = std::iter::successors(trace.next_in_line(round.returned), |event| trace.next_in_line(*event))
        .take(MAX_COMPARED);
    !is_empty
        || !trace.source(trace.event(round.returned).source()).is_go()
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
        expect(DETECTOR.name, &["error", "with entry 2 of term 2", "keeps entry 2 of term 1", "delete it"], |run| {
            diverge(run);
            run.append(3, 1, 1, true);
        });
    }

    #[test]
    fn a_heartbeat_is_not_checked() {
        expect(DETECTOR.name, &["error", "that follows entry 2 of term 2", "also for a heartbeat"], |run| {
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
