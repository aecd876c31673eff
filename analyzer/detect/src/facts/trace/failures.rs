//! Finds the tests that failed in a trace, each with its name, its message and the event at which it failed.
//!
//! A run that was killed for not finishing also counts as a failure, and so does an exit by a panic that is not in the
//! trace. Root cause analysis starts from these failures.

use std::borrow::Cow;
use std::cell::LazyCell;

use peerscope_format::header::StopReason;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, TestId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use super::aftermath::test_of_thread;
use super::panics::{is_exit_by_panic, last_panic, message, panic_at_exit};
use crate::kinds::{Check, Symptom};
use crate::{course, recorded};

/// A failed test.
pub struct Failure<'t> {
    /// Empty for a run without named tests.
    pub(crate) name: Cow<'t, str>,
    /// What the test reported.
    pub message: &'t str,
    /// The kind of failure, if one of our runtimes has named it.
    pub(crate) cause: Option<&'t str>,
    /// The panic of the test's own task, which precedes any clean-up, or an assertion that failed before a panic
    /// or in a subtest. Without one, the `test.end`.
    pub event: EventId,
    /// The full name of the Go subtest whose assertion `event` is, if the test then ran on to its verdict.
    pub subtest: Option<Cow<'t, str>>,
}

impl Failure<'_> {
    /// What the test has observed.
    pub fn symptom(&self) -> Symptom {
        course::classify(self.cause, self.message)
    }

    /// The check that has failed, if the test is one of our scenarios.
    pub(crate) fn check(&self, trace: &Trace) -> Option<Check> {
        recorded::check(self.cause, self.message).filter(|_| course::is_in_scenario(trace.event(self.event)))
    }

    /// Whether the run was stopped because it did not finish. `event` is then its last event.
    pub(crate) fn is_stop(&self) -> bool {
        self.cause == Some(recorded::STOPPED)
    }

    /// Whether it is at an assertion after which the test panicked or was stopped, and so never reached a verdict itself.
    pub(crate) fn is_before_abort(&self, trace: &Trace) -> bool {
        self.subtest.is_none() && is_failed_assertion(trace.event(self.event))
    }
}

/// The log index that a failed check was about. Our drivers record it, and a course's tester has it in its `message`.
pub(crate) fn checked_index(failure: Event<'_>, message: &str) -> Option<u64> {
    recorded::subject(failure).map_or_else(|| course::number_after(message, &["index"]), |it| it.index)
}

/// All failed tests, in the trace's order.
///
/// A plain `#[test]` records no verdict. It counts as failed if its own thread panicked and the test program then
/// exited with libtest's failure status.
pub(crate) fn failures(trace: &Trace) -> Vec<Failure<'_>> {
    let mut failures = Vec::new();
    let (mut with_verdict, mut failed_programs) = (FxHashSet::default(), FxHashSet::default());
    let assertions = LazyCell::new(|| assertions_before_panics(trace));
    let first_assertions = LazyCell::new(|| first_assertions(trace));
    for end in trace.events_of(&[Kind::TestEnd, Kind::ProcessEnd]) {
        match end.body() {
            Body::TestEnd(body) => {
                with_verdict.extend(end.task());
                if body.verdict != Some("fail") {
                    continue;
                }
                let panic = end.task().and_then(|task| last_panic(trace, task, end.id())).map(|id| trace.event(id));
                let why = body.why.filter(|_| panic.is_none() || !recorded::is_unknown_panic(end));
                let panic =
                    panic.filter(|it| it.test() == end.test() && why.is_none_or(|why| why.contains(message(*it))));
                let mut name = end.test().map(|test| trace.tests().name(test)).or(body.name.map(Cow::from));
                // In the log of a lab, a test begins with a banner. Only its verdict has the name that `go test -run` takes.
                if trace.source(end.source()).is_imported() {
                    name = body.name.map(Cow::from).or(name);
                }
                let is_reported = |assertion: &Event<'_>| assertion.id() < end.id() && assertion.src() == end.src();
                let mut event = panic.or(assertions.get(&end.test()).copied().filter(is_reported));
                let mut subtest = None;
                // The verdict comes only after all later subtests, which have nothing to do with the failure.
                if event.is_none()
                    && let Some(assertion) = first_assertions.get(&end.test()).copied().filter(is_reported)
                    && let Some(name) = body.name.and_then(|test| subtest_of(assertion, test))
                {
                    event = Some(assertion);
                    subtest = Some(name);
                }
                failures.push(Failure {
                    name: name.unwrap_or_default(),
                    message: panic.map(message).or(body.why).unwrap_or_default(),
                    cause: end.field(recorded::CAUSE).or_else(|| announced_cause(trace, end.test()?)),
                    event: event.unwrap_or(end).id(),
                    subtest,
                });
            }
            Body::ProcessEnd(body) if body.how == Some("exit 101") => drop(failed_programs.insert(end.source())),
            _ => {}
        }
    }
    for task in trace.tasks().ids().filter(|task| failed_programs.contains(&trace.tasks().scope(*task))) {
        if !with_verdict.contains(&task)
            && let Some(test) = test_of_thread(trace, task)
            && let Some(event) = last_panic(trace, task, EventId(u32::MAX))
        {
            let name = trace.tests().name(test);
            let cause = announced_cause(trace, test);
            failures.push(Failure { name, message: message(trace.event(event)), event, cause, subtest: None });
        }
    }
    if failures.is_empty() {
        failures.extend(failed_without_verdict(trace));
    }
    if failures.is_empty() {
        failures.extend(timed_out(trace));
    }
    failures.extend(unexplained_exits(trace, &failures));
    failures.sort_by_key(|failure| failure.event);
    failures
}

/// Looks only in a scenario, because a search for each of thousands of failed tests would take quadratic time.
fn announced_cause(trace: &Trace, test: TestId) -> Option<&str> {
    course::is_scenario(&trace.tests().name(test)).then(|| recorded::announced_cause(trace, test))?
}

/// Returns the name of the task of `event`, if that runs a subtest of `test`.
fn subtest_of<'t>(event: Event<'t>, test: &str) -> Option<Cow<'t, str>> {
    let name = event.trace().tasks().name(event.task()?);
    name.strip_prefix(test)?.starts_with('/').then_some(name)
}

/// Returns the first failed assertion of each test.
fn first_assertions(trace: &Trace) -> FxHashMap<Option<TestId>, Event<'_>> {
    let mut first = FxHashMap::default();
    for assertion in trace.events_of(&[Kind::Log]).filter(|log| is_failed_assertion(*log)) {
        first.entry(assertion.test()).or_insert(assertion);
    }
    first
}

/// Returns the first failed assertion of each test that went on and then panicked, as one does that uses a nil result.
fn assertions_before_panics(trace: &Trace) -> FxHashMap<Option<TestId>, Event<'_>> {
    let mut first = FxHashMap::default();
    let mut before_panics = FxHashMap::default();
    for log in trace.events_of(&[Kind::Log]) {
        if is_failed_assertion(log) {
            first.entry(log.test()).or_insert(log);
        } else if log.topic() == Some("panic") {
            before_panics.extend(first.get(&log.test()).map(|assertion| (log.test(), *assertion)));
        }
    }
    before_panics
}

/// The first failed assertion of a test that went on, and was then stopped or killed before its verdict.
fn failed_without_verdict(trace: &Trace) -> Option<Failure<'_>> {
    let was_stopped = trace.sources().iter().any(|source| source.header.stopped().is_some());
    let ended = FxHashSet::from_iter(trace.events_of(&[Kind::TestEnd]).map(|end| end.test()));
    // In other languages, a program's own log line can have this topic and level.
    let is_open_go_test = |event: Event<'_>| trace.source(event.source()).is_go() && !ended.contains(&event.test());
    if !was_stopped && !trace.events_of(&[Kind::TestBegin]).any(is_open_go_test) {
        return None;
    }
    let mut assertions = trace.events_of(&[Kind::Log]).filter(|log| is_failed_assertion(*log));
    let assertion = assertions.find(|it| was_stopped || it.test().is_some() && is_open_go_test(*it))?;
    let name = assertion.test().map(|test| trace.tests().name(test));
    Some(Failure {
        name: name.unwrap_or_default(),
        message: message(assertion),
        event: assertion.id(),
        cause: None,
        subtest: None,
    })
}

/// The processes that exited as after a panic or a failed test, although their traces show neither. A ring may have
/// overwritten the panic, and a Rust test that returns an error has none.
///
/// Other exit statuses are a program's own results, which its caller may expect.
fn unexplained_exits<'t>(trace: &'t Trace, failures: &[Failure<'t>]) -> Vec<Failure<'t>> {
    let mut unexplained = Vec::new();
    for end in trace.events_of(&[Kind::ProcessEnd]) {
        let Some(how) = end.field::<&str>("how") else { continue };
        let source = trace.source(end.source());
        // Status 101 has its meaning only in Rust.
        let is_own_status = how != "panic" && source.is_go();
        if !is_exit_by_panic(how) || is_own_status || source.is_imported() {
            continue;
        }
        let is_of_process = |event: Event<'_>| event.source() == end.source();
        let is_panicked = |end: Event<'_>| end.field::<&str>("how").is_some_and(|how| how.starts_with("panic"));
        let has_failure = failures.iter().any(|failure| is_of_process(trace.event(failure.event)));
        let has_panicked_task = || trace.events_of(&[Kind::TaskEnd]).any(|end| is_of_process(end) && is_panicked(end));
        if has_failure || panic_at_exit(trace, end).is_some() || has_panicked_task() {
            continue;
        }
        let message = if how == "panic" { "a panic ended the process" } else { "the process exited with status 101" };
        unexplained.push(Failure { name: Cow::default(), message, event: end.id(), cause: None, subtest: None });
    }
    unexplained
}

/// Whether a `log` event is an error that a test has reported without a panic, as with Go's `t.Error`.
pub fn is_failed_assertion(log: Event<'_>) -> bool {
    log.topic() == Some("test") && log.level() == Some("error")
}

/// The failure of a run that was killed because it did not finish. It is placed at the run's last event.
fn timed_out(trace: &Trace) -> Option<Failure<'_>> {
    let message = trace.sources().iter().find_map(|source| match source.header.stopped()?.why {
        StopReason::TimeLimit => Some("it was stopped at its time limit"),
        StopReason::Stall => Some("it was stopped because it made no progress"),
        // The events that would show the hang may be missing.
        StopReason::Hang if source.lost_events > 0 => Some("it was stopped because it hung"),
        _ => None,
    })?;
    let event = EventId(trace.len().checked_sub(1)? as u32);
    let name = trace.event(event).test().map(|test| trace.tests().name(test));
    Some(Failure { name: name.unwrap_or_default(), message, event, cause: Some(recorded::STOPPED), subtest: None })
}
