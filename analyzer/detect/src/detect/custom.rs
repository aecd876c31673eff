//! Detectors that a project defines: the rules of its settings file, and its invariants in SQL or Python.

use std::fmt::Debug;
use std::panic::RefUnwindSafe;

use crate::facts::Facts;
use crate::finding::Outcome;

/// A detector that is not built in. Its findings are suppressed, linked and reported like all others.
pub trait Custom: Debug + Send + Sync + RefUnwindSafe {
    /// Its name, which no other detector has.
    fn name(&self) -> &'static str;

    /// What it requires, in one line.
    fn summary(&self) -> String;

    /// Checks a trace.
    fn run(&self, facts: &Facts<'_>) -> Outcome;

    /// Whether a slow run of a correct program can violate it.
    fn timing(&self) -> Timing;

    /// Why it could not check some trace. The command that asked for it then has no result.
    fn error(&self) -> Option<String> {
        None
    }
}

/// How a custom detector depends on the speed of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timing {
    /// It forbids something.
    Irrelevant,
    /// It requires something before the test ends.
    Eventually,
    /// It requires something within a time.
    Deadline,
    /// It is code, which may do any of these.
    Unknown,
}
