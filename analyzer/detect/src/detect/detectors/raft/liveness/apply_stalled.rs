//! The `apply-stalled` detector: reports a Raft peer that keeps taking part in replication but never applies entries
//! that it has committed.
//!
//! A state machine may be slow, so entries that are applied late are not reported.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, PeerId, PeerScope};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::stalls::{self, Streak};
use crate::facts::raft::rounds::Round;
use crate::facts::{Advanced, Facts, Mark};
use crate::finding::{Class, Finding, Object, Outcome};

const ROUNDS: Threshold = Threshold {
    name: "apply-stalled.rounds",
    what: "how many round trips may pass before a committed entry is applied",
    default: 10,
    reason: "an applier that is woken or polls runs within a heartbeat or two",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "apply-stalled",
    summary: "a running peer never applies entries that it has committed",
    explain: Explain {
        what_it_is: "\
The commitIndex of a peer is above its lastApplied. The peer completes many more round trips, but applies nothing \
until the trace ends.",
        why_it_matters: "\
Clients and testers see only applied entries. Raft has reached agreement, but the service never learns of it.",
        example: "  self.commit_index = args.leader_commit.min(last_new);
  // missing: self.apply_ready.notify_one();",
        how_to_fix: "\
While commitIndex > lastApplied, increment lastApplied and apply log[lastApplied] (Figure 2, All Servers). Wake the \
applier wherever commitIndex changes, and check that it is not blocked and has not exited.",
        trace: include_str!("examples/apply_stalled.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances],
    judges_by: stalls::KINDS,
    thresholds: &[ROUNDS],
    idle: |facts| {
        stalls::no_appends(facts).or((!facts.coverage().writes(Kind::Commit)).then_some("no commit is recorded"))
    },
    run,
};

/// A peer whose commit index is ahead of `lastApplied` at the end of the trace.
struct Backlog<'r> {
    applied: u64,
    committed: u64,
    /// The first commit that is not fully applied.
    commit: Mark,
    /// The later of that commit and the last apply.
    since: EventId,
    streak: Option<Streak<'r>>,
}

fn backlog<'r>(facts: &Facts<'_>, peer: PeerId) -> Option<Backlog<'r>> {
    let (commits, last) = (facts.rounds().commits(peer), facts.rounds().applied(peer));
    let (applied, committed) = (last.map_or(0, |mark| mark.index), commits.last()?);
    let life = |mark: &Mark| facts.trace().event(mark.event).incarnation();
    let commit =
        *commits.iter().rev().take_while(|mark| mark.index > applied && life(mark) == life(committed)).last()?;
    let since = last.map_or(commit.event, |mark| mark.event.max(commit.event));
    let backlog = Backlog { applied, committed: committed.index, commit, since, streak: None };
    stalls::is_complete(facts, since).then_some(backlog)
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut backlogs: BTreeMap<_, _> =
        trace.peers().ids().filter_map(|peer| Some((peer, backlog(facts, peer)?))).collect();
    for leader in &facts.rounds().leaders {
        for (link, peer) in leader.links.iter().flat_map(|link| [(link, leader.peer), (link, link.to)]) {
            let Some(backlog) = backlogs.get_mut(&peer) else { continue };
            let later = &link.rounds[link.rounds.partition_point(|round| round.returned < backlog.since)..];
            // A restart resets the commit index.
            let life = trace.event(backlog.since).incarnation();
            let is_alive = |round: &&Round| {
                let own = trace.event(if peer == link.to { round.replied } else { round.sent });
                own.peer() == Some(peer) && own.incarnation() == life && own.id() > backlog.since
            };
            let streak = Streak::of(later.iter().filter(is_alive));
            let streak = streak.filter(|it| it.reaches(facts, thresholds.value(&ROUNDS)) && it.persists(facts, false));
            backlog.streak = streak.or(backlog.streak);
        }
    }
    backlogs.retain(|_, backlog| backlog.streak.is_some());
    let mut applied: FxHashMap<PeerScope, BTreeSet<u64>> = FxHashMap::default();
    if !backlogs.is_empty() {
        for advance in facts.steps().of(Advanced::Apply) {
            applied.entry(trace.peers().scope(advance.peer)).or_default().insert(advance.to.index);
        }
    }
    let (mut findings, mut unknown) = (Vec::new(), Vec::new());
    for (peer, backlog) in backlogs {
        match applied.get(&trace.peers().scope(peer)) {
            Some(applied) if would_be_recorded(facts, peer, &backlog, applied) => {
                findings.extend(report(facts, peer, &backlog))
            }
            _ => unknown.push(peer),
        }
    }
    let mut gaps = stalls::append_gaps(facts);
    gaps.extend(stalls::unrecorded(facts, unknown, "`apply` for the last committed entries"));
    Outcome::new(findings, gaps)
}

/// Whether applying the backlog would have left an event: many programs record none for no-op and configuration
/// entries. `applied` has the indexes that any peer of the cluster applied.
fn would_be_recorded(facts: &Facts<'_>, peer: PeerId, backlog: &Backlog<'_>, applied: &BTreeSet<u64>) -> bool {
    let failed = stalls::test_failed(facts, backlog.since);
    let is_instrumented =
        facts.coverage().peer(peer).writes(Kind::Apply) || failed && facts.trace().sources().len() == 1;
    let by_others = applied.range(backlog.applied + 1..=backlog.committed).next().is_some();
    let skips_none = applied.last().is_some_and(|last| *last <= applied.len() as u64);
    let pending = backlog.committed - backlog.applied;
    let signs = [failed, skips_none, pending > 2].into_iter().filter(|sign| *sign).count();
    let is_probably_command = by_others || signs >= 2;
    let is_declared = facts.trace().source(facts.trace().event(backlog.since).source()).has_declared_state();
    let is_command = is_probably_command || is_declared && continues_its_term(facts, peer, backlog);
    is_instrumented
        && is_command
        && stalls::came_by_log(
            facts,
            peer,
            backlog.streak.map_or(backlog.since, |it| it.last.returned),
            backlog.committed,
        )
        && !facts.unread_advances().contains(&peer)
}

/// Whether the last committed entry has the term of the one before it. A leader's no-op does not.
fn continues_its_term(facts: &Facts<'_>, peer: PeerId, backlog: &Backlog<'_>) -> bool {
    let term = |index| facts.logs().at(peer, backlog.commit.event)?.slot(index).entry()?.term;
    term(backlog.committed).is_some_and(|last| term(backlog.committed - 1) == Some(last))
}

fn report(facts: &Facts<'_>, peer: PeerId, backlog: &Backlog<'_>) -> Option<Finding> {
    let Backlog { applied, committed, commit, streak, .. } = *backlog;
    let (name, streak, last) = (Words(facts.trace()).peer(peer), streak?, facts.rounds().applied(peer));
    // A peer can store a snapshot without applying it, so its `lastApplied` may be lower.
    let is_snapshot = last.is_some_and(|mark| facts.trace().event(mark.event).kind() == Some(Kind::Snapshot));
    let state = if is_snapshot { format!("its snapshot index is {applied}") } else { format!("lastApplied={applied}") };
    let title = format!(
        "{name} never applies index {}: {state} and commitIndex={committed} after {} more round trips",
        applied + 1,
        streak.rounds
    );
    let key_event = last.map_or(commit.event, |mark| mark.event);
    let mut finding = Finding::new(Class::Happened, stalls::nature(facts, key_event, false), key_event, title, "");
    finding.indexes = vec![applied + 1, committed];
    finding.witness(commit.event, format!("{name} sets commitIndex={}", commit.index));
    finding.affected_by = vec![(Object::Progress(peer), backlog.since)];
    if let Some(last) = last {
        let step = if is_snapshot { "has snapshot index " } else { "reaches lastApplied=" };
        finding.witness(last.event, format!("{name} {step}{applied}"));
        finding.affected_by.extend(facts.trace().event(last.event).task().map(|task| (Object::Task(task), last.event)));
    }
    stalls::witness(facts, &mut finding, streak.last);
    finding.peers = vec![peer];
    Some(finding)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::script::{Script, expect};

    fn apply_one_of_two(run: &mut Script) {
        run.elect(0, 1..=2);
        run.store(1, 1..=2);
        run.append(1, 0, 2, true);
        run.commit(0, 2);
        run.emit(0, "apply", json!({"index": 1}));
    }

    #[test]
    fn the_last_entry_is_never_applied() {
        expect(DETECTOR.name, &["error", "peer 0 never applies index 2"], |run| {
            apply_one_of_two(run);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn a_stored_snapshot_is_not_called_applied() {
        expect(DETECTOR.name, &["error", "peer 1 never applies index 2: its snapshot index is 1"], |run| {
            apply_one_of_two(run);
            run.emit(0, "apply", json!({"index": 2}));
            run.emit(1, "snapshot", json!({"last_index": 1, "last_term": 1, "how": "installed"}));
            run.store(1, 2..=2);
            run.commit(1, 2);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn another_peer_applies_the_entry() {
        expect(DETECTOR.name, &["error"], |run| {
            run.verdict = None;
            apply_one_of_two(run);
            run.emit(1, "apply", json!({"index": 2}));
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn the_last_entry_may_be_a_no_op() {
        expect(DETECTOR.name, &[], |run| {
            run.verdict = None;
            apply_one_of_two(run);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn a_declared_state_shows_that_the_last_command_is_never_applied() {
        expect(DETECTOR.name, &["error", "peer 0 never applies index 2"], |run| {
            run.verdict = None;
            run.has_declared_state = true;
            apply_one_of_two(run);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn a_slow_state_machine_is_fine() {
        expect(DETECTOR.name, &[], |run| {
            apply_one_of_two(run);
            run.append(10, 2, 0, true);
            run.emit(0, "apply", json!({"index": 2}));
        });
    }

    #[test]
    fn a_killed_peer_stops_applying() {
        expect(DETECTOR.name, &[], |run| {
            apply_one_of_two(run);
            run.emit(0, "peer.stop", json!({"how": "killed"}));
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn applies_need_not_be_recorded() {
        expect(DETECTOR.name, &[], |run| {
            run.elect(0, 1..=2);
            run.commit(0, 2);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn a_snapshot_may_be_installed_without_an_event() {
        expect(DETECTOR.name, &[], |run| {
            run.elect(0, 1..=2);
            run.commit(0, 2);
            run.emit(0, "apply", json!({"index": 2}));
            run.commit(1, 2);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn a_test_may_fail_during_a_burst() {
        expect(DETECTOR.name, &[], |run| {
            apply_one_of_two(run);
            run.interval = 0;
            run.append(20, 2, 0, true);
        });
    }
}
