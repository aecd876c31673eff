//! Finds the limit of time that a pause has exceeded, from two runs that differ only in the length of that pause.
//!
//! A run without any pause differs from the failure in many ways, and most of them decide nothing. The last run that
//! passed while the margin was measured differs in few.

use std::collections::BTreeSet;
use std::ops::Range;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, Trace};

use super::clocks::{self, Decisions};
use super::fairness::{self, Baseline, Doubt};
use super::pair::is_test_task;
use super::plan::{delay_events, test_name};

/// A timer can fire this late.
pub(super) const TIMER_SLACK_NS: u64 = 2_000_000;
/// A line that wakes a task more often than this has a ticker, which can fall into any stretch of time.
const MAX_WAKE_UPS: usize = 5;

/// A run that passes with slightly shorter pauses than a failure needs.
#[derive(Default)]
pub struct NearMiss {
    pub baseline: Baseline,
    /// How much shorter they are in all.
    pub shorter_ns: u64,
}

impl NearMiss {
    /// The limit that decides the failure in `trace`.
    pub fn limit(&self, trace: &Trace) -> Option<Doubt> {
        let failure = trace.events_of(&[Kind::Log]).find(fairness::is_failure);
        let delays = Vec::from_iter(delay_events(trace).filter(|it| failure.is_none_or(|last| it.id() < last.id())));
        let test = test_name(*delays.first()?);
        let clocks = clocks::read(trace).remove(&test)?;
        let since_start = |ts: u64| ts.saturating_sub(clocks.start);
        let spans = Vec::from_iter(delays.iter().map(|it| since_start(it.ts())..since_start(fairness::end_of(*it))));
        let wake_ups = Vec::from_iter(clocks.wake_ups.iter().map(|id| trace.event(*id)));

        let sleeps = wake_ups.iter().filter_map(|it| Some((it.src()?, since_start(it.ts()))));
        // A timer inside a library may have no line.
        let waits = BTreeSet::from_iter(sleeps.chain(clocks.decisions.expiries()).filter(|it| !it.0.is_empty()));
        // Like any timer, a pause can end a little late.
        let stretch = |delay: &Event<'_>| {
            since_start(fairness::end_of(*delay)).saturating_sub(self.shorter_ns)..since_start(real_end(*delay))
        };
        let stretches = Vec::from_iter(delays.iter().map(stretch));
        // Several timers can be due at once. The one that wakes the failing task is then the likeliest to matter.
        let of_failing_task = || {
            let own = wake_ups.iter().filter(|it| it.task() == failure.and_then(Event::task));
            only_line_in(&own.filter_map(|it| Some((it.src()?, since_start(it.ts())))).collect(), &stretches)
        };
        let overtaking = only_line_in(&waits, &stretches).or_else(of_failing_task).map(|line| {
            let is_timeout = clocks.decisions.expiries().any(|(other, _)| other == line);
            (if is_timeout { Doubt::Timeout } else { Doubt::Slept })(line.into())
        });
        let changed = || {
            let (end, none) = (failure.map_or(u64::MAX, |it| since_start(it.ts())), Decisions::default());
            let passing = self.baseline.0.get(&test).unwrap_or(&none);
            let (line, is_comparison) = clocks.decisions.changed(passing, &spans, end).filter(|it| !it.0.is_empty())?;
            if is_comparison {
                return clocks.decisions.has_flipped(passing, line).then(|| Doubt::Deadline(line.into()));
            }
            // A wait that otherwise ends long before its timeout is only for something that no longer happens.
            clocks.decisions.is_close(passing, line, self.shorter_ns, &spans).then(|| Doubt::Timeout(line.into()))
        };
        overtaking.or_else(changed).or_else(|| delayed_reading(*delays.last()?))
    }
}

/// Returns when the task of `delay` has gone on, or else when it was planned to.
pub(super) fn real_end(delay: Event<'_>) -> u64 {
    let (trace, planned) = (delay.trace(), fairness::end_of(delay));
    let next = trace.next_in_line(delay.id()).map(|next| trace.event(next).ts());
    next.filter(|ts| (planned..planned.saturating_add(TIMER_SLACK_NS)).contains(ts)).unwrap_or(planned)
}

/// The only line at which one of the `waits` ends in the last stretch of a pause, and so after the shorter pause.
fn only_line_in<'l>(waits: &BTreeSet<(&'l str, u64)>, stretches: &[Range<u64>]) -> Option<&'l str> {
    let is_late = |ts: &u64| stretches.iter().any(|it| it.contains(ts));
    let is_rare = |line: &&str| waits.range((*line, 0)..=(*line, u64::MAX)).nth(MAX_WAKE_UPS).is_none();
    let lines = BTreeSet::from_iter(waits.iter().filter(|(_, ts)| is_late(ts)).map(|it| it.0).filter(is_rare));
    lines.first().copied().filter(|_| lines.len() == 1)
}

/// Whether tasks that do not fail sleep at this `line` again and again. Such a sleep stands for work, or sets a pace.
pub fn is_routine_of_others(trace: &Trace, line: &str) -> bool {
    let failed = trace.events_of(&[Kind::Log]).find(fairness::is_failure).and_then(Event::task);
    let is_of_other = |sleep: &Event<'_>| sleep.src() == Some(line) && sleep.task() != failed;
    failed.is_some() && trace.events_of(&[Kind::Sleep]).filter(is_of_other).nth(MAX_WAKE_UPS).is_some()
}

/// Rust records no comparison of times. A pause at the end of its window shows the reading of the clock that decides.
fn delayed_reading(pause: Event<'_>) -> Option<Doubt> {
    let readings = pause.trace().events_with_field(&[Kind::Log], "read").filter(|it| it.topic() == Some("clock"));
    let next = readings.into_iter().find(|it| it.id() > pause.id() && it.task() == pause.task())?;
    let line = pause.src().filter(|line| next.src() == Some(line) && pause.field("place") == Some("clock"))?;
    Some(Doubt::Deadline(line.into()))
}

/// Whether `limit` is a sleep of the test that ends during a delay of another task. Those of other tasks may only poll.
pub fn ends_during_delay(trace: &Trace, limit: &Doubt) -> bool {
    let Doubt::Slept(line) = limit else { return false };
    let wake_ups = clocks::read(trace).into_values().flat_map(|clocks| clocks.wake_ups).map(|id| trace.event(id));
    wake_ups.filter(|it| it.src() == Some(line) && is_test_task(*it)).any(|wake_up| {
        delay_events(trace)
            .any(|it| it.task() != wake_up.task() && (it.ts()..fairness::end_of(it)).contains(&wake_up.ts()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace_of;

    /// Events are 10 ns apart, so this pause ends after the third one.
    const PAUSE: &str = r#""kind":"fault","task":2,"what":"pause","point":"lock","for":25,"rule":0,"src":"a.go:1""#;
    const EARLY: &str = r#""kind":"sleep.end","task":3,"src":"a.go:5""#;

    fn limit(last: &str, shorter_ns: u64) -> Option<Doubt> {
        NearMiss { shorter_ns, ..NearMiss::default() }.limit(&trace_of(&[PAUSE, EARLY, last]))
    }

    #[test]
    fn a_ticker_that_fires_only_because_the_test_hangs_is_no_limit() {
        let limit = |timeout: &str| {
            let trace = peerscope_trace::testing::trace_from_jsonl(&format!(
                r#"{{"ts":0,"kind":"fault","task":2,"what":"pause","point":"lock","for":5000000,"rule":0,"src":"a.go:1"}}
                {{"ts":5200000,"task":3,"kind":"chan.received","chan":1,{timeout}"src":"a.go:3","seq":1}}
                {{"ts":5400000,"task":2,"kind":"lock.acquire","lock":1,"src":"a.go:1"}}
                {{"ts":20000000,"task":4,"kind":"timer.fire","src":"a.go:4"}}"#
            ));
            NearMiss { shorter_ns: 100_000, ..NearMiss::default() }.limit(&trace)
        };
        assert_eq!([r#""outcome":"timeout","#, ""].map(limit), [Some(Doubt::Timeout("a.go:3".into())), None]);
    }

    #[test]
    fn a_timeout_is_no_limit_if_the_near_miss_is_far_from_it() {
        let wait = |outcome: &str, end_ms: u64| {
            peerscope_trace::testing::trace_from_jsonl(&format!(
                r#"{{"ts":0,{PAUSE}}}
                {{"ts":1,"task":1,"kind":"timer.set","select":1,"src":"a.go:8"}}
                {{"ts":2,"task":1,"kind":"chan.recv","chan":1,"select":1,"src":"a.go:7"}}
                {{"ts":{end_ms}000000,"task":1,"select":1,{outcome}}}"#
            ))
        };
        let limit = |end_ms| {
            let mut near_miss = NearMiss::default();
            near_miss.baseline.add(&wait(r#""kind":"chan.received","chan":1,"seq":1,"src":"a.go:7""#, end_ms));
            near_miss.limit(&wait(r#""kind":"timer.fire","src":"a.go:8""#, 100))
        };
        assert_eq!([99, 5].map(limit), [Some(Doubt::Timeout("a.go:8".into())), None]);
    }

    #[test]
    fn a_comparison_is_no_limit_if_it_is_only_made_more_often() {
        let compared = |result| format!(r#""kind":"log","task":2,"topic":"clock","compared":{result},"src":"a.go:4""#);
        let limit = |last| {
            let mut near_miss = NearMiss::default();
            near_miss.baseline.add(&trace_of(&[&compared(false), PAUSE]));
            near_miss.limit(&trace_of(&[&compared(false), PAUSE, &compared(last)]))
        };
        assert_eq!([true, false].map(limit), [Some(Doubt::Deadline("a.go:4".into())), None]);
    }

    #[test]
    fn the_limit_of_a_delay_is_a_sleep_of_the_test_that_ends_during_it() {
        let (limit, other) = (Doubt::Slept("a.go:5".into()), r#""kind":"log","task":1"#);
        let test = r#""kind":"test.begin","task":3"#;
        assert!(ends_during_delay(&trace_of(&[test, PAUSE, EARLY]), &limit));
        assert!(!ends_during_delay(&trace_of(&[test, PAUSE, other, other, EARLY]), &limit));
        assert!(!ends_during_delay(&trace_of(&[other, PAUSE, EARLY]), &limit));
    }

    #[test]
    fn a_reading_of_the_clock_is_the_limit_only_if_the_pause_is_just_before_it() {
        let reading = |line| format!(r#""kind":"log","task":2,"topic":"clock","read":true,"src":"a.go:{line}""#);
        let limit =
            |line| NearMiss::default().limit(&trace_of(&[&format!(r#"{PAUSE},"place":"clock""#), &reading(line)]));
        assert_eq!([1, 2].map(limit), [Some(Doubt::Deadline("a.go:1".into())), None]);
    }

    #[test]
    fn the_wait_that_ends_just_before_the_pause_is_the_limit() {
        let sleep = r#""kind":"sleep.end","task":1,"src":"a_test.go:7""#;
        assert_eq!(limit(sleep, 6), Some(Doubt::Slept("a_test.go:7".into())));
        let timeout = r#""kind":"chan.received","task":1,"chan":1,"outcome":"timeout","src":"a_test.go:8""#;
        assert_eq!(limit(timeout, 6), Some(Doubt::Timeout("a_test.go:8".into())));
        assert_eq!(limit(sleep, 2), None, "it ends during the shorter pause too");
        assert_eq!(limit(sleep, 20), None, "either of two sleeps may decide");
        let failure = r#""kind":"log","task":1,"topic":"panic","src":"a_test.go:9""#;
        let near_miss = NearMiss { shorter_ns: 20, ..NearMiss::default() };
        let limit = near_miss.limit(&trace_of(&[PAUSE, EARLY, sleep, failure]));
        assert_eq!(limit, Some(Doubt::Slept("a_test.go:7".into())), "that of the failing task is preferred");
    }
}
