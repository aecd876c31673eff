//! Finds the signs of a limit of time in code that records no events, such as a dependency.

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;

use crate::clocks;

/// The name that Go's recorder gives to a goroutine whose start it has not seen.
pub(super) const ADOPTED_GOROUTINE: &str = "goroutine of uninstrumented code";

/// Whether the `delays` may have caused a `failure` through a watchdog in uninstrumented code.
///
/// A watchdog's timer is not recorded. But if no task has just run, nothing else can have woken it.
pub(super) fn may_be_watchdog(failure: Event<'_>, delays: &[Event<'_>]) -> bool {
    let trace = failure.trace();
    let was_started_by_timer = |event: Event<'_>| {
        let begin = event.task().and_then(|task| trace.lifetime(task).begin);
        is_of_adopted_goroutine(event) && begin.is_some_and(|id| clocks::follows_silence(trace.event(id)))
    };
    let is_woken_by_timer = if failure.kind() == Some(Kind::ProcessEnd) {
        // This event does not name the task that has exited, but that task is the last to have run.
        clocks::follows_silence(failure) || clocks::previous(failure).is_some_and(was_started_by_timer)
    } else {
        failure.topic() == Some(PANIC_TOPIC) && was_started_by_timer(failure)
    };
    is_woken_by_timer && delays.iter().any(|delay| super::end_of(*delay) > delay.ts())
}

/// Whether one of the `delays` is a pause that the test may have measured, as with `assert.Less(t, elapsed, limit)`.
///
/// Other delays are about as long as the program's own timers, but a pause can exceed any bound that a test chooses.
pub(super) fn may_have_measured_pause(failure: Event<'_>, delays: &[Event<'_>]) -> bool {
    let has_pause = delays.iter().any(|delay| delay.field("what") == Some("pause"));
    has_pause && clock_readings(failure).next().is_some()
}

/// The readings of the clock before a `failure`. Go records only the first after each pause, and not its line.
pub(super) fn clock_readings(failure: Event<'_>) -> impl Iterator<Item = Event<'_>> {
    let readings = failure.trace().events_with_field(&[Kind::Log], "read");
    readings.filter(move |event| event.topic() == Some("clock") && event.id() < failure.id())
}

pub(super) fn is_of_adopted_goroutine(event: Event<'_>) -> bool {
    event.task().is_some_and(|task| event.trace().tasks().name(task) == ADOPTED_GOROUTINE)
}
