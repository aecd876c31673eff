//! The questions that a report asks without being told, and the commands that it offers for the next ones.
//!
//! Each follows from the kind of the failure alone. None of them ranks lines by how suspicious they are.

mod absences;
pub mod next;
pub mod stall;
#[cfg(test)]
mod tests;

use std::path::Path;

use peerscope_detect::course;
use peerscope_detect::diagnose::request::{Attempt, FailedRequest};
use peerscope_trace::model::Trace;

pub use self::absences::is_absence;

use super::links;
use super::log::Log;

/// Tells the lines of the tests, and of a course's tester, from those of the program under test.
pub struct Tester<'t> {
    /// In a lab, the folder of the tested package. In some folders, `server.go` is the tester's.
    lab: Option<&'t str>,
}

impl<'t> Tester<'t> {
    /// The name of a `trace_file` begins with that of the tested package.
    pub(super) fn new(trace_file: &'t str, is_lab: bool) -> Tester<'t> {
        let name = Path::new(trace_file).file_name().and_then(|name| name.to_str()).unwrap_or_default();
        Tester { lab: is_lab.then(|| name.split('.').next().unwrap_or_default()) }
    }

    /// The tester of the run that has recorded `trace`.
    pub fn of(trace: &'t Trace) -> Tester<'t> {
        Tester::new(trace.sources().first().map_or("", |source| &source.name), course::is_lab(trace))
    }

    /// Whether the line `src` is one of its own.
    pub fn has(&self, src: &str) -> bool {
        let is_go_test = src.contains("_test.go:");
        let is_rust_test = src.contains(".rs:") && src.split(['/', '\\', '.']).any(|part| part == "tests");
        let is_of_course = self.lab.is_some_and(|folder| course::is_tester_file(&format!("{folder}/{src}")));
        is_go_test || is_rust_test || is_of_course
    }
}

/// If a Raft refuses `request` again and again, returns the first refusal. The values of a later one mostly come from the
/// refusal before it. In a long run, the log can begin too late for that.
pub(super) fn first_refusal<'a>(request: &'a FailedRequest, log: &Log, trace: &Trace) -> Option<&'a Attempt> {
    let first = request.first_refusal.as_ref()?;
    links::step_of(log, trace.event(first.send)).map(|_| first)
}
