//! Recognizes a Rust test that fails because it reaches a stub: `unimplemented!()` or `todo!()`.

use peerscope_detect::finding::Severity;
use peerscope_explore::fairness;
use peerscope_format::value::FromValue;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_report::report::FindingNote;
use peerscope_trace::model::Event;

use crate::experiment::trial::Trial;

/// What the runs of one test have reached so far.
#[derive(Default)]
pub(super) enum Stubs {
    /// A stub is a failure like any other, for example because a run has ended without one.
    #[default]
    Count,
    NoRun,
    /// Every run has reached a stub, and the first did so at this line.
    InEveryRun(String),
}

impl Stubs {
    /// Adds a run that has ended. After one run without a stub, stubs count as failures for good.
    pub(super) fn add(&mut self, trial: &Trial) {
        if matches!(self, Stubs::Count) {
            return;
        }
        match reached(trial) {
            None => *self = Stubs::Count,
            Some(line) if self.line().is_none() => *self = Stubs::InEveryRun(line),
            Some(_) => {}
        }
    }

    pub(super) fn line(&self) -> Option<&str> {
        if let Stubs::InEveryRun(line) = self { Some(line) } else { None }
    }
}

/// Returns the line of the first stub, such as `todo!()`, that any thread of `trial` has reached. Returns `None` if the
/// run has not failed, or if a detector has found an error before the stub.
fn reached(trial: &Trial) -> Option<String> {
    trial.failed.as_ref()?;
    trial.traces().find_map(|(trace, report)| {
        let stub = trace.events_of(&[Kind::Log]).find(|event| is_stub(*event))?;
        let has_failed_before = report.findings.iter().any(|finding| is_error_before(finding, stub));
        // An earlier error is a bug that the stub must not hide. In a lab, the other tests show that bug as well.
        if has_failed_before && !trial.outcome.is_lab {
            return None;
        }
        stub.src().map(str::to_owned)
    })
}

/// Whether `finding` is an error that the panic of `stub` cannot have caused.
fn is_error_before(finding: &FindingNote, stub: Event<'_>) -> bool {
    // A wait for the thread that panics can begin before the panic.
    if fairness::reports_wait(finding) {
        return false;
    }
    finding.severity == Severity::Error && finding.witnesses.iter().all(|witness| witness.ts < stub.ts())
}

/// Whether `event` is the panic of `unimplemented!()` or `todo!()`.
fn is_stub(event: Event<'_>) -> bool {
    if !matches!(event.topic(), Some("panic" | "thread")) {
        return false;
    }
    let Body::Log(log) = event.body() else { return false };
    let message = log.args.and_then(|args| args.get("message"));
    let text = message.and_then(<&str>::from_value).unwrap_or_default();
    let opening = text.split([':', '\n']).next();
    matches!(opening, Some("not implemented" | "not yet implemented"))
}
