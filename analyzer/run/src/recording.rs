//! Compares the tests that ran with the tests in the traces. A test that was not recorded has no verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};

use peerscope_report::report::escape::{Escaped, clip};
use serde::{Deserialize, Serialize};

use super::go::packages::Packages;
use super::processes::Process;
use super::simulation::refusal;
use super::transcript::{PackageRun, Transcript};

/// Tests that ran and were not recorded, for one cause.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Unrecorded {
    pub cause: String,
    pub tests: Vec<String>,
    /// The Go packages for which the names of those tests are unknown.
    pub packages: Vec<String>,
    #[serde(skip)]
    pub kind: Missing,
}

/// Why tests have no trace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Missing {
    #[default]
    NotRecorded,
    /// They cannot be simulated.
    Refused,
    /// There are none.
    NoMatch,
}

pub const NO_MATCH: &str = "no test matches the filter";

impl Unrecorded {
    /// Joins the entries that have the same cause.
    pub(super) fn by_cause(all: Vec<Unrecorded>) -> Vec<Unrecorded> {
        let mut causes = BTreeMap::<_, (BTreeSet<_>, BTreeSet<_>)>::new();
        for Unrecorded { cause, tests, packages, kind } in all {
            let known = causes.entry((cause, kind)).or_default();
            known.0.extend(tests);
            known.1.extend(packages);
        }
        let entry = |((cause, kind), (tests, packages))| Unrecorded {
            cause,
            kind,
            tests: Vec::from_iter(tests),
            packages: Vec::from_iter(packages),
        };
        causes.into_iter().map(entry).collect()
    }

    /// Whether it names a test or a package.
    pub(super) fn has_subject(&self) -> bool {
        !self.tests.is_empty() || !self.packages.is_empty()
    }

    /// The explanation for a command that passed without running a test.
    pub(super) fn no_match() -> Unrecorded {
        Unrecorded { cause: NO_MATCH.into(), kind: Missing::NoMatch, ..Unrecorded::default() }
    }

    /// The explanation for a part of a test that cannot be simulated.
    pub fn refused(part: &str) -> Unrecorded {
        Unrecorded { cause: format!("{}{part}", refusal::PREFIX), kind: Missing::Refused, ..Unrecorded::default() }
    }

    /// Sets the kind of an entry that was read from a journal, which stores only its text.
    pub fn restore_kind(&mut self) {
        if self.cause.starts_with(refusal::PREFIX) {
            self.kind = Missing::Refused;
        }
    }

    /// Whether the tests did not run because they cannot be simulated, which leaves the verdict on the others intact.
    pub fn is_left_out(&self) -> bool {
        self.kind == Missing::Refused
    }
}

impl fmt::Display for Unrecorded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tests = (!self.tests.is_empty()).then(|| listed(&self.tests, "test"));
        let packages =
            (!self.packages.is_empty()).then(|| format!("the tests of {}", listed(&self.packages, "package")));
        let subjects: Vec<_> = tests.into_iter().chain(packages).collect();
        let separator = if subjects.is_empty() { "" } else { ": " };
        write!(f, "{}{separator}{}", Escaped(subjects.join(" and ")), Escaped(clip(&self.cause, 600)))
    }
}

/// The number of `names`, and the first few.
pub(super) fn listed(names: &[String], noun: &str) -> String {
    const NAMED: usize = 8;
    let first: Vec<_> = names.iter().take(NAMED).map(|name| clip(name, 100).to_string()).collect();
    let (plural, more) = (if names.len() == 1 { "" } else { "s" }, if names.len() > NAMED { ", ..." } else { "" });
    format!("{} {noun}{plural} ({}{more})", names.len(), first.join(", "))
}

/// What is in the traces of a run.
#[derive(Default)]
pub(super) struct Recorded {
    pub(super) processes: Vec<Process>,
    /// The tests of each trace file, by name, and whether all their events were kept.
    pub(super) tests: BTreeMap<PathBuf, BTreeMap<String, bool>>,
    /// The trace files that could not be written, with the cause.
    pub(super) failed: Vec<(PathBuf, String)>,
}

const LOST: &str = "events were lost while recording; is the disk full, or the trace at its size limit?";
const NOT_WRITTEN: &str =
    "no trace was written; is the disk full, or does the command replace GOFLAGS or PEERSCOPE_TRACE?";
const NO_TRACE: &str = "Rust tests must use the peerscope crate or `--simulate`, and Go tests must be built by the \
    command (for a script, pass `--go always`)";

impl Recorded {
    /// The tests that `transcript` shows and the traces lack. `is_test` is set if the command is known to run tests.
    pub(super) fn missing(
        &self,
        transcript: &Transcript,
        packages: Option<&Packages>,
        is_test: bool,
    ) -> Vec<Unrecorded> {
        let mut missing = BTreeMap::<String, Unrecorded>::new();
        let cannot_record = |cause: &String| format!("cannot record: {cause}");
        let recorder_error = self.failed.first().map(|(_, cause)| cause).or(transcript.recorder_error.as_ref());
        let recorder_error = recorder_error.map(cannot_record);
        let fallback = || recorder_error.clone().unwrap_or_else(|| NO_TRACE.into());
        let mut compared = BTreeSet::new();
        for run in &transcript.packages {
            let package = packages.and_then(|packages| packages.find(&run.path));
            let own = self.of_package(run, package.map(|package| &*package.dir));
            compared.extend(own.iter().map(|process| &process.file));
            let has_loss = own.iter().any(|process| process.lost_events > 0);
            let untraced = package.map(|package| &package.untraced).filter(|cause| !cause.is_empty());
            let cause = match untraced {
                _ if run.is_cached => "Go reused a cached result; pass -count=1".into(),
                _ if has_loss => LOST.into(),
                Some(cause) => cause.clone(),
                None if packages.is_none() || recorder_error.is_some() => fallback(),
                None if !own.is_empty() => "the test function was not instrumented".into(),
                None if package.is_none() => "the package is not in the instrumented module".into(),
                None => NOT_WRITTEN.into(),
            };
            let recorded = own.iter().filter_map(|process| self.tests.get(&process.file)).flatten();
            let (complete, partial): (Vec<_>, Vec<_>) = recorded.partition(|(_, is_complete)| **is_complete);
            // A whole trace of an instrumented package is the best list: `TestMain` can select tests in any way.
            let is_listed = run.is_verbose || !own.is_empty() && !has_loss && untraced.is_none();
            let selected = match package {
                _ if is_listed => Some(Vec::new()),
                Some(package) => {
                    packages.and_then(|it| it.selected(package)).filter(|it| it.is_empty() || !run.is_aborted)
                }
                None => None,
            };
            let mut ran = run.tests.clone();
            ran.extend(selected.iter().flatten().cloned());
            complete.iter().for_each(|(name, _)| _ = ran.remove(*name));
            ran.extend(partial.iter().map(|(name, _)| (*name).clone()));
            if !ran.is_empty() {
                missing.entry(cause).or_default().tests.extend(ran);
            } else if selected.is_none() && !run.path.is_empty() && (complete.is_empty() || has_loss) {
                missing.entry(cause).or_default().packages.push(run.path.clone());
            }
        }
        let is_test = is_test || !transcript.packages.is_empty() || !transcript.rust_tests.is_empty();
        for process in self.processes.iter().filter(|it| is_test && it.lost_events > 0 && !compared.contains(&it.file))
        {
            let tests = self.tests.get(&process.file).into_iter().flatten();
            let known = &mut missing.entry(LOST.into()).or_default().tests;
            let new: Vec<_> =
                tests.filter(|(name, whole)| !**whole && !known.contains(name)).map(|it| it.0.clone()).collect();
            known.extend(new);
        }
        // Rust tests record only if they use the crate, so one trace is enough.
        if self.processes.is_empty() && !transcript.rust_tests.is_empty() {
            missing.entry(fallback()).or_default().tests.extend(transcript.rust_tests.keys().cloned());
        }
        if let Some(cause) = recorder_error.filter(|_| is_test) {
            missing.entry(cause).or_default();
        }
        missing.into_iter().map(|(cause, unrecorded)| Unrecorded { cause, ..unrecorded }).collect()
    }

    /// The explanation for a test command that passed without a trace or a sign of any test.
    pub(super) fn nothing() -> Unrecorded {
        Unrecorded { cause: NO_TRACE.into(), ..Unrecorded::default() }
    }

    /// The processes that may have run the tests of a package, which Go starts in its directory.
    fn of_package(&self, run: &PackageRun, directory: Option<&Path>) -> Vec<&Process> {
        let canonical = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let directory = directory.map(canonical);
        let is_own = |process: &&Process| match (process.meta("directory"), &directory, process.meta("program")) {
            _ if run.path.is_empty() => true,
            (Some(own), Some(directory), _) => canonical(Path::new(own)) == *directory,
            (_, _, Some(program)) => {
                let name = program.strip_suffix(".test");
                // A major version is not part of the binary's name, and a list of files has no import path.
                run.path.rsplit('/').take(2).any(|part| Some(part) == name) || run.path == "command-line-arguments"
            }
            _ => true,
        };
        self.processes.iter().filter(is_own).collect()
    }
}
