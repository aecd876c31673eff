//! Decides the result of each test of a process that has ended.

use peerscope_detect::recorded;
use peerscope_trace::text::duration;

use super::{Log, Process};
use crate::rust::cargo::event::Field;
use crate::rust::cargo::output::{Output, Panic};
use crate::rust::cargo::protocol::{Hang, Kind};
use crate::rust::cargo::symbols::Symbols;
use crate::supervisor::End;

/// A message and a line.
pub(super) struct Failure {
    pub(super) why: String,
    pub(super) src: Option<String>,
    /// The fields that [`recorded`] decides by.
    pub(super) facts: Vec<Field>,
}

impl Failure {
    fn new(why: impl Into<String>, src: Option<String>) -> Failure {
        Failure { why: why.into(), src, facts: Vec::new() }
    }
}

pub(super) enum Verdict {
    Passed,
    Ignored,
    /// The process ended because of another test, before this one could finish.
    Aborted,
    Failed(Failure),
    /// It was stopped, or is blocked.
    Unknown,
}

/// The verdict of each of [`Process::tests`].
pub(super) fn of(process: &Process<'_>, log: &Log, end: End, output: &Output) -> Vec<Verdict> {
    let (tests, symbols) = (process.tests(), &process.suite.binaries[process.unit.binary].symbols);
    if tests.len() > 1 {
        return of_several(&tests, log, end, output, symbols);
    }
    let verdict = |_| match failure(log, end, output, process.own_thread(), symbols) {
        Some(failure) => Verdict::Failed(failure),
        None if end != End::Status(0) => Verdict::Unknown,
        None if output.is_ignored || !output.skipped.is_empty() => Verdict::Ignored,
        None => Verdict::Passed,
    };
    tests.iter().map(verdict).collect()
}

fn of_several(tests: &[&str], log: &Log, end: End, output: &Output, symbols: &Symbols) -> Vec<Verdict> {
    // If the harness has not ended the process, the test that ran last has.
    let is_orderly = output.results.is_complete && matches!(end, End::Status(0 | 101));
    let last = log.hang().map_or(log.running_test, |(_, stop)| stop.test.into());
    let mut own_panic = tests.get(last).and_then(|name| output.last_panics.get(*name));
    if !log.records.is_empty() {
        own_panic = output.aborted.as_ref().or(own_panic);
    }
    let fatal = output.error.as_deref().filter(|error| error.starts_with("fatal"));
    let mut crash = describe(log, end, output, reason(fatal, own_panic), symbols).filter(|_| !is_orderly);
    let has_crashed = crash.is_some();
    let verdict = |(index, (name, leader)): (usize, (&&str, Option<u32>))| {
        // In real time, only the harness's output says which tests have ended.
        let is_reported = log.records.is_empty() && output.results.has_failed(name).is_some();
        let has_ended =
            is_reported || log.records.iter().rev().any(|it| it.kind == Kind::End && Some(it.thread) == leader);
        let panic = output.last_panics.get(*name).map(|it| decisive(it, log, output));
        match crash.take_if(|_| if log.records.is_empty() { !is_reported } else { index == last }) {
            Some(failure) => Verdict::Failed(failure),
            None if leader.is_none() && !is_reported || has_crashed && !has_ended => Verdict::Aborted,
            None if !has_ended && !is_orderly => Verdict::Unknown,
            None if output.results.has_failed(name).unwrap_or(panic.is_some()) => Verdict::Failed(
                reason(output.results.error(name), panic).unwrap_or(Failure::new("the test failed", None)),
            ),
            None if output.skipped.iter().any(|skipped| skipped == name) => Verdict::Ignored,
            None => Verdict::Passed,
        }
    };
    tests.iter().zip(log.leaders(tests.len(), true)).enumerate().map(verdict).collect()
}

/// Why the only test of a process has failed. One that is blocked has no reason, because its waits are the better report.
fn failure(log: &Log, end: End, output: &Output, thread: &str, symbols: &Symbols) -> Option<Failure> {
    let panic = output.aborted.as_ref().or(output.last_panics.get(thread)).or(output.panics.last());
    let reason = reason(output.error.as_deref(), panic.map(|it| decisive(it, log, output)));
    describe(log, end, output, reason, symbols)
}

/// In real time, only the output can lead to the panic that a test has passed on. A simulation has an event for each.
fn decisive<'o>(own: &'o Panic, log: &Log, output: &'o Output) -> &'o Panic {
    if log.records.is_empty() { output.origin(own) } else { own }
}

fn reason(error: Option<&str>, panic: Option<&Panic>) -> Option<Failure> {
    error.map(|error| Failure::new(error, None)).or_else(|| panic.map(|it| Failure::new(&it.message, it.src.clone())))
}

fn describe(log: &Log, end: End, output: &Output, reason: Option<Failure>, symbols: &Symbols) -> Option<Failure> {
    let Some((hang, last)) = log.hang() else {
        let End::Status(status @ 1..) = end else { return None };
        let mut why = match status {
            129.. => format!("the process was ended by signal {}", status - 128),
            _ => format!("the process exited with status {status}"),
        };
        if let Some(words) = &output.last_words {
            why += &format!("; its last output was \"{words}\"");
        }
        return reason.or(Some(Failure::new(why, None)));
    };
    let why = match hang {
        Hang::Spinning => "a thread spins on memory that no other thread changes".into(),
        Hang::Reading => {
            "it was stopped after 30 million atomic reads with no write; a thread spins, or computes for long".into()
        }
        Hang::Endless => format!("it did not finish in {} of simulated time", duration::format(last.stamp)),
        Hang::Blocked | Hang::Deadlock => return None,
    };
    let cause = if hang == Hang::Spinning { recorded::SPINS } else { recorded::UNFINISHED };
    let facts = vec![(recorded::CAUSE, cause.into())];
    Some(Failure { why, src: symbols.src(last.origin).map(|src| src.to_string()), facts })
}
