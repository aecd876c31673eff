//! Decides whether the trace shows that a failure depends on a finding.
//!
//! [`super::path`] ranks findings by how well they fit a failure, which is a guess: real runs have errors that do no
//! harm. A report calls a finding a cause only if the failure is tied to it by something recorded: the same event, a
//! chain of waits, or the entry, term or response that the failed check was about.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, TaskId};

use super::failure::Failure;
use super::hang::{LONG_NS, elapsed};
use super::path::Suspect;
use super::stall::{Stall, Step};
use crate::course::{self, Symptom};
use crate::finding::Object;

/// Whether `suspect` is a wrong result of `start`, and the test has just waited in vain for a command at such an index.
pub(super) fn awaits_wrong_index(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> bool {
    // The tester waits 2 s for a command.
    const MAX_WAIT_NS: u64 = 2 * LONG_NS + LONG_NS / 10;
    let is_awaited = |it: Event<'_>| {
        it.task() == failure.event.task() && it.id() < failure.event.id() && elapsed(it, failure.event) <= MAX_WAIT_NS
    };
    failure.symptom == Symptom::NoAgreement
        && course::wrong_index(suspect.event).is_some()
        && course::wrong_indexes(failure.facts.trace()).any(is_awaited)
}

/// Whether `failure` depends on `suspect`, which is on its path.
pub(super) fn holds(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> bool {
    let (finding, event) = (suspect.finding, suspect.event);
    if finding.affects.iter().any(|object| owner(failure, *object).is_some_and(|task| is_awaited(failure, task))) {
        return true;
    }
    let witnesses = || finding.witnesses.iter().map(|witness| failure.facts.trace().event(witness.event));
    // The test may have made its call from another task.
    let is_seen =
        |it: Event<'_>| it.kind() == Some(Kind::OpReturn) && failure.facts.precedes(it.id(), failure.event.id());
    let response = if failure.symptom == Symptom::WrongValue { failure.latest(1, is_seen) } else { Vec::new() };
    let is_own_check = |it: Event<'_>| match failure.symptom {
        Symptom::WrongValue => response.iter().any(|last| last.id() == it.id()),
        _ => it.kind() == Some(Kind::Invariant) && it.task() == failure.event.task(),
    };
    if witnesses().any(|it| it.id() == failure.event.id() || is_own_check(it)) {
        return true;
    }
    // The `checked()` guard fails a test because of a finding, and quotes that.
    if failure.message.ends_with(&finding.title) {
        return true;
    }
    if course::wrong_state(event).is_some() {
        // The failed check itself got this result.
        return event.task() == failure.event.task();
    }
    if awaits_wrong_index(failure, suspect) {
        return true;
    }
    let objects = || finding.affects.iter().copied().chain(finding.affected_by.iter().map(|(object, _)| *object));
    let is_named = |number: u64| failure.names_index(number);
    match failure.symptom {
        Symptom::NoAgreement | Symptom::Hang if concerns_stalled_entry(failure, suspect) => true,
        Symptom::NoAgreement if is_wrong_write(event) => stalls_replication(failure, suspect),
        // The run cannot end while these tasks are blocked.
        Symptom::Hang => suspect.is_error() && suspect.blocks() && witnesses().all(|it| it.ts() <= failure.event.ts()),
        // Go's race detector both reports the race and fails the test.
        Symptom::Race => true,
        Symptom::Divergence | Symptom::ApplyOrder => {
            // The finding may be about an earlier step, such as the snapshot that made this apply skip entries.
            let is_failed_apply =
                |it: Event<'_>| it.kind() == Some(Kind::Apply) && it.field("index").is_some_and(is_named);
            let is_earlier_step = event.kind() == Some(Kind::Snapshot) || is_wrong_write(event);
            (is_failed_apply(event) || is_earlier_step && witnesses().next_back().is_some_and(is_failed_apply))
                && failure.peer().is_none_or(|peer| event.peer() == Some(peer) || finding.peers.contains(&peer))
        }
        Symptom::WrongLeader => {
            let named = course::number_after(failure.message, &["term"]);
            event.kind() == Some(Kind::Role)
                && objects().any(|object| matches!(object, Object::Election(_, term) if Some(term.0) == named))
        }
        Symptom::WrongValue if suspect.restates_wrong_value() => {
            // A tester's check of the whole history is the same check as the detector's.
            failure.message.contains("linearizable")
                || response.first().is_some_and(|last| objects().any(|object| object == Object::Answer(last.id())))
        }
        _ => failure.message.is_empty() && suspect.family == "races",
    }
}

/// Whether a detector has traced its finding back to `event`, with which the Go runtime records a wrong value.
fn is_wrong_write(event: Event<'_>) -> bool {
    event.kind() == Some(Kind::Log) && event.topic() == Some("state")
}

/// Whether the finding shows that the current leader gets no entries to a follower which the test waits for.
fn stalls_replication(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> bool {
    let is_shown = |stall: &Stall| {
        suspect.finding.affected_by.iter().any(|(object, at)| {
            let is_current = failure.facts.trace().event(*at).term().is_some_and(|term| term.0 == stall.term);
            is_current && matches!(object, Object::Progress(peer) if stall.peers.contains(peer))
        })
    };
    suspect.family == "raft/liveness" && failure.stalls.iter().filter(|it| it.step == Step::Replication).any(is_shown)
}

/// Whether the finding is about the very entry that the test waits for, on a peer where that is stuck.
fn concerns_stalled_entry(failure: &Failure<'_, '_>, suspect: &Suspect<'_>) -> bool {
    let is_there = |stall: &Stall| suspect.event.peer().is_some_and(|peer| stall.peers.contains(&peer));
    let is_about = |stall: &Stall| stall.step != Step::Election && suspect.extent.overlaps((stall.index, stall.index));
    // A later term may have replaced the entry.
    let is_current = |stall: &Stall| suspect.event.term().is_some_and(|term| term.0 >= stall.term);
    failure.stalls.iter().any(|stall| is_there(stall) && is_about(stall) && is_current(stall))
}

/// The task that `object` is, or that still holds it at the failure.
pub(super) fn owner(failure: &Failure<'_, '_>, object: Object) -> Option<TaskId> {
    match object {
        Object::Task(task) => Some(task),
        Object::Hold(acquire) => {
            let hold = failure.facts.holds().began_at(acquire).filter(|hold| hold.covers(failure.event.id()));
            hold.and_then(|_| failure.facts.trace().event(acquire).task())
        }
        _ => None,
    }
}

/// Whether the test waits for `task`, or a peer does whose next step the test waits for.
fn is_awaited(failure: &Failure<'_, '_>, task: TaskId) -> bool {
    let is_stalled =
        |peer| failure.stalls.iter().any(|stall| stall.peers.contains(&peer) || stall.leader == Some(peer));
    failure.obstructions.tasks.get(&task).is_some_and(|waiters| waiters.iter().any(|it| it.is_none_or(is_stalled)))
}
