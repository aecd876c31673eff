//! Removes findings (reported bugs) from a Go run that the programmer cannot act on.
//!
//! These are warnings about the course's test harness, Raft findings on a peer that the test has already killed or
//! after the test has assigned a peer's state, and waits for a task that panicked, or for a lock that it or a failed
//! test still held. Left in the report, they would distract from the real bug.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, Source};
use rustc_hash::FxHashSet;

use super::{Family, Raised, TASK_PANICKED};
use crate::course;
use crate::facts::{Facts, WaitOn};
use crate::finding::{Object, Severity, TEST_FAILED};

/// Drops findings about the course's code, a killed peer's cleanup, and what a crashed process left behind.
pub(super) fn remove(facts: &Facts<'_>, raised: &mut Vec<Raised>, family: Family) {
    let trace = facts.trace();
    if raised.is_empty() || !trace.sources().iter().any(Source::is_rewritten) {
        return;
    }
    let crashed: FxHashSet<_> = facts.panics().iter().map(|panic| panic.task).collect();
    let is_abandoned = |(object, _): &(Object, EventId)| match *object {
        Object::Task(task) => crashed.contains(&task),
        Object::Hold(acquire) => {
            trace.event(acquire).task().is_some_and(|task| crashed.contains(&task))
                && facts.holds().began_at(acquire).is_some_and(|hold| hold.is_open())
        }
        _ => false,
    };
    // `t.Fatal` skips the test's own `Unlock`. A lock that the program has taken and kept may be why the test failed.
    let failed: FxHashSet<_> = facts.failures().iter().filter_map(|it| trace.event(it.event).task()).collect();
    let is_held_by_failed_test = |object: &Object| {
        let Object::Hold(acquire) = *object else { return false };
        let has_ended = |task| failed.contains(&task) && trace.lifetime(task).end.is_some();
        trace.event(acquire).task().is_some_and(has_ended)
            && trace.event(acquire).src().is_some_and(|src| src.contains("_test.go:"))
            && facts.holds().began_at(acquire).is_some_and(|hold| hold.is_open())
    };
    let waits = waits_for_failed_helpers(facts);
    let is_lab = course::is_lab(trace);
    let is_course = |event| is_lab && trace.event(event).src().is_some_and(course::is_tester_file);
    // A state that the test has made up follows from no step of Raft. The runtime has recorded a gap there.
    let assignments: Vec<_> = trace.events_with_field(&[Kind::Log], "assigned_by_test").collect();
    raised.retain(|Raised { detector, finding }| {
        let event = trace.event(finding.key_event);
        if *detector == TEST_FAILED || !trace.source(event.source()).is_rewritten() {
            return true;
        }
        if *detector == TASK_PANICKED {
            // The tester reports some failed checks with log.Fatal.
            return !(event.field::<u64>("status").is_some() && is_course(finding.key_event));
        }
        if family(detector).starts_with("raft") {
            let is_killed = facts.stops().before(event).is_some_and(|stop| stop.by_force);
            let last = finding.witnesses.iter().map(|it| it.event).fold(event.id(), EventId::max);
            let is_made_up = assignments.iter().any(|it| it.test() == event.test() && it.id() <= last);
            return !is_killed && !is_made_up;
        }
        if finding.witnesses.iter().any(|witness| waits.contains(&witness.event)) {
            return false;
        }
        let mut placed = finding.witnesses.iter().map(|it| it.event).filter(|it| trace.event(*it).src().is_some());
        let holds_course_lock =
            finding.affects.iter().any(|it| matches!(it, Object::Hold(acquire) if is_course(*acquire)));
        let is_about_course = holds_course_lock || is_course(finding.key_event) && placed.all(is_course);
        // An error in the course's code is kept: it is a hang or a race in which the user's code takes part.
        let is_noise = is_about_course && finding.severity() != Severity::Error;
        let mut objects = finding.affects.iter().chain(finding.affected_by.iter().map(|(object, _)| object));
        !is_noise && !finding.affected_by.iter().any(is_abandoned) && !objects.any(is_held_by_failed_test)
    });
}

/// Returns the waits in which tasks are left after a goroutine of their test has failed an assertion and ended. That
/// goroutine has skipped the rest of its work, and the test that waits for it has too. Such a wait shows no second bug.
fn waits_for_failed_helpers(facts: &Facts<'_>) -> FxHashSet<EventId> {
    let trace = facts.trace();
    let aborted = facts.failures().iter().filter(|failure| failure.is_before_abort(trace));
    let assertions = aborted.map(|failure| trace.event(failure.event));
    let ended = assertions.filter(|it| it.task().is_some_and(|it| trace.lifetime(it).end.is_some()));
    let tests: FxHashSet<_> = ended.map(|assertion| assertion.test()).collect();
    let tasks = trace.tasks().ids().filter(|_| !tests.is_empty());
    let waits = tasks.filter_map(|task| Some(facts.wait_graph().chain(task).first()?.wait));
    let signals = waits.filter(|wait| matches!(wait.on, WaitOn::Group(_) | WaitOn::Channel { .. }));
    signals.map(|wait| wait.begin).filter(|begin| tests.contains(&trace.event(*begin).test())).collect()
}
