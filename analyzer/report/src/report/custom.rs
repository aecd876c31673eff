//! Custom invariants: turns violations that your own code found in a trace into ordinary findings.
//!
//! Collect [`Violation`]s in an [`Invariant`] and pass it to [`Report::add_invariants`]. [`save`] writes them to a file
//! that `peerscope check` and the viewer open together with the trace. `examples/two_phase_commit` is a complete
//! program.

mod file;
pub mod kept;

use std::collections::BTreeSet;
use std::collections::{HashMap, HashSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use peerscope_detect::detect::linker::Linked;
use peerscope_detect::detect::registry;
use peerscope_detect::detect::suppress::Allowed;
use peerscope_detect::finding::{Class, Finding, Nature, Severity, TEST_FAILED, Witness};
use peerscope_trace::model::{Dense, EventId, Trace};
use peerscope_trace::read::Problem;

pub use self::file::{is_findings_file, load, parse, save};

use super::escape::clip;
use super::instrumentation::INSTRUMENTATION;
use super::{FindingNote, Options, Report, WARNING, build, log};

const MAX_NAME: usize = 64;

/// A rule that was checked on one run. Without violations it is reported as clean.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invariant {
    /// Used in place of a detector name: up to 64 ASCII letters, digits, `-`, `_` and `.`.
    pub name: String,
    /// The suggested fix; may be empty.
    pub fix: String,
    /// The severity of its findings.
    pub severity: Severity,
    /// Where the run breaks the rule.
    pub violations: Vec<Violation>,
}

impl Invariant {
    /// An invariant of severity error, with no violations yet.
    pub fn new(name: impl Into<String>) -> Self {
        Invariant { name: name.into(), fix: String::new(), severity: Severity::Error, violations: Vec::new() }
    }
}

/// One violation of an [`Invariant`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The title of the finding.
    pub message: String,
    /// At least one event. The latest gives the finding its time, test and source line.
    pub witnesses: Vec<Witness>,
}

impl Violation {
    /// A violation with no witnesses yet.
    pub fn new(message: impl Into<String>) -> Self {
        Violation { message: message.into(), witnesses: Vec::new() }
    }

    /// Adds a witness. With an empty label, the event is described as in `peerscope log`.
    #[must_use]
    pub fn witness(mut self, event: EventId, label: impl Into<String>) -> Self {
        self.witnesses.push(Witness::new(event, label));
        self
    }
}

/// An invalid invariant, or a findings file that cannot be read or written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error(String);

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl std::error::Error for Error {}

impl Report {
    /// A report on `trace` for which no built-in detector has run.
    pub fn of_trace(trace: &Trace, problems: &[Problem]) -> Report {
        Report { traces: build::traces(trace, problems), ..Report::default() }
    }

    /// Adds the violations of `invariants` as findings. `self` must be the report on `trace` alone, so call this before
    /// [`Report::append`].
    ///
    /// # Errors
    /// If a name is invalid or already in use, or a violation has no witness or one that is not in `trace`. The report
    /// is then unchanged.
    pub fn add_invariants(&mut self, trace: &Trace, invariants: &[Invariant], options: &Options) -> Result<(), Error> {
        let count = self.add_unlinked(trace, invariants, options)?;
        let (added, others) = self.findings.split_at_mut(count);
        link_failed_tests(trace, added, others);
        Ok(())
    }

    /// Puts the violations before the other findings, and returns their number.
    fn add_unlinked(&mut self, trace: &Trace, invariants: &[Invariant], options: &Options) -> Result<usize, Error> {
        let taken = self.findings.iter().map(|finding| finding.detector).chain(self.clean.iter().copied());
        validate(trace, invariants, taken.collect())?;
        let allowed = Allowed::of(trace);
        let mut linked = Vec::new();
        for invariant in invariants {
            let detector = intern(&invariant.name);
            self.clean.extend(invariant.violations.is_empty().then_some(detector));
            let findings = invariant.violations.iter().map(|violation| finding(trace, invariant, violation));
            let mut findings: Vec<_> = findings.filter(|it| !allowed.silences(trace, detector, it)).collect();
            self.suppressed += (invariant.violations.len() - findings.len()) as u64;
            findings.sort_by(|one, other| (one.key_event, &one.title).cmp(&(other.key_event, &other.title)));
            for (number, finding) in (1..).zip(findings) {
                linked.push(Linked {
                    id: format!("{detector}/{number}"),
                    detector,
                    finding,
                    count: 1,
                    caused_by: vec![],
                });
            }
        }
        linked.sort_by_key(|linked| linked.finding.key_event);
        let count = linked.len();
        self.findings.splice(..0, build::findings(trace, options, linked));
        Ok(count)
    }

    /// Adds the invariants that are stored in `files`.
    ///
    /// # Errors
    /// As [`load`] and [`Report::add_invariants`].
    pub fn add_findings_files(&mut self, trace: &Trace, files: &[PathBuf], options: &Options) -> Result<(), Error> {
        files.iter().try_for_each(|file| self.add_invariants(trace, &load(file, trace)?, options))
    }
}

fn validate<'a>(trace: &Trace, invariants: &'a [Invariant], mut taken: HashSet<&'a str>) -> Result<(), Error> {
    for Invariant { name, violations, .. } in invariants {
        let invalid = |why: &str| Err(Error(format!("invalid invariant `{}`: {why}", clip(name, MAX_NAME))));
        check_name(name, !taken.insert(name)).or_else(|why| invalid(&why))?;
        for (number, Violation { witnesses, .. }) in (1..).zip(violations) {
            match witnesses.iter().map(|witness| witness.event.index()).max() {
                None => return invalid(&format!("violation {number} has no witness; add at least one event")),
                Some(event) if event >= trace.len() => {
                    let events = trace.len();
                    return invalid(&format!(
                        "violation {number} cites event {event}, but the run has {events} events"
                    ));
                }
                Some(_) => {}
            }
        }
    }
    Ok(())
}

fn check_name(name: &str, is_taken: bool) -> Result<(), String> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if name.is_empty() || name.len() > MAX_NAME || !name.bytes().all(is_legal) {
        return Err(format!("expected a name of 1 to {MAX_NAME} ASCII letters, digits, `-`, `_` or `.`"));
    }
    if registry::find(name).is_some() || is_taken {
        return Err("a detector or another invariant has this name; choose a different one".into());
    }
    Ok(())
}

/// Returns `name` as that of a custom detector, which options can select.
///
/// # Errors
/// If it is invalid or in use.
pub fn new_name(name: &str, is_taken: &dyn Fn(&str) -> bool) -> Result<&'static str, String> {
    let is_reserved = registry::is_known(name) || [WARNING, INSTRUMENTATION].contains(&name);
    check_name(name, is_reserved || is_taken(name)).map(|()| intern(name))
}

/// Reports name detectors by `&'static str`, so each distinct name is leaked once.
fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name).copied().unwrap_or_else(|| name.to_owned().leak());
    names.insert(name);
    name
}

/// Returns the finding for a violation whose witnesses are in `trace`.
pub fn finding(trace: &Trace, invariant: &Invariant, violation: &Violation) -> Finding {
    let (class, nature) = match invariant.severity {
        Severity::Error => (Class::Happened, Nature::Violation),
        Severity::Warning => (Class::Happened, Nature::Habit),
        Severity::Info => (Class::Suspected, Nature::Violation),
    };
    let last = violation.witnesses.iter().map(|witness| witness.event).max().unwrap_or_default();
    let title = if violation.message.is_empty() { &invariant.name } else { &violation.message };
    let mut finding = Finding::new(class, nature, last, title, &invariant.fix);
    for Witness { event, text } in &violation.witnesses {
        let event = trace.event(*event);
        finding.witness(event.id(), if text.is_empty() { log::describe(event) } else { text.clone() });
        finding.peers.extend(event.peer());
    }
    finding.order_witnesses();
    finding.peers.sort();
    finding.peers.dedup();
    finding.term = trace.event(last).term();
    finding
}

/// Makes the first error of a test the cause of that test's later failure, unless it already has a cause.
fn link_failed_tests(trace: &Trace, added: &[FindingNote], findings: &mut [FindingNote]) {
    // Peers may name no test where only one runs.
    let test_of = |finding: &FindingNote| finding.test.clone().filter(|_| trace.tests().len() > 1);
    let errors = added.iter().rev().filter(|finding| finding.severity == Severity::Error);
    let first: HashMap<_, _> = errors.map(|finding| (test_of(finding), finding)).collect();
    let last_event = |finding: &FindingNote| finding.witnesses.last().map(|witness| witness.event);
    for failure in findings.iter_mut().filter(|it| it.detector == TEST_FAILED && it.caused_by.is_empty()) {
        let cause = first.get(&test_of(failure)).filter(|cause| last_event(cause) <= last_event(failure));
        failure.caused_by.extend(cause.map(|cause| cause.id.clone()));
    }
}
