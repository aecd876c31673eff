//! Tells tests and bugs apart. A test is identified by its package and name. A bug also has a detector and a line.

use std::fs;
use std::path::Path;

use peerscope_detect::detect::registry;
use peerscope_detect::finding::TEST_FAILED;
use peerscope_explore::aim::Aim;
use peerscope_explore::schedule::{Failure, Package};
use peerscope_run::os::paths::relative;
use peerscope_run::outcome::{Outcome, RecordedBinary, Test};
use peerscope_run::target::{Presence, Run, Target, TestId};

use super::causes::Cause;

/// The test in which a failure has happened, as far as that is known.
#[derive(Clone, Default)]
pub struct Owner {
    pub package: Option<Package>,
    pub test: Option<String>,
}

impl Owner {
    pub fn of(failure: &Failure) -> Owner {
        Owner { package: failure.package.clone(), test: failure.test.clone() }
    }

    /// Returns the test and the package of the failure with this `cause` in a run, which may have had all tests of all packages.
    ///
    /// That is the first failed test with a finding of that cause, or else the first failed test.
    pub(crate) fn in_run(target: &dyn Target, run: &Run<'_>, outcome: &Outcome, cause: Option<&Cause>) -> Owner {
        let has_cause = |test: &Test| {
            let Some(cause) = cause else { return false };
            let findings = outcome.report_of(test).findings;
            findings.iter().any(|finding| (Some(finding.detector), finding.src()) == cause.finding())
        };
        let failed = Vec::from_iter(outcome.failed_tests(target.session().checks()));
        let with_cause = failed.iter().find(|test| has_cause(test));
        Owner::of_failed(target, run, with_cause.or(failed.first()).copied())
    }

    /// Returns the name and the package of a test that has `failed` in a run. Without such a test, only the run's options tell.
    ///
    /// The package stays unknown if several can have that test.
    pub fn of_failed(target: &dyn Target, run: &Run<'_>, failed: Option<&Test>) -> Owner {
        let test = run.test.or(failed.map(|test| test.name.as_str()));
        let binaries = match run.binary {
            Some(binary) => vec![binary],
            None => test.and_then(|name| target.binaries_with(name)).unwrap_or_default(),
        };
        let mut packages = Vec::from_iter(binaries.into_iter().map(|binary| target.package(binary)));

        // If several packages have a test of that name, the trace says which binary has run.
        let recorded = failed.map(|test| &test.binary);
        if packages.len() > 1 {
            packages.retain(|package| match (package, recorded) {
                (Some(package), Some(binary)) => is_of(binary, package, target),
                _ => false,
            });
        }
        let package = match &packages[..] {
            // No binary is known if `go test` has built it itself, as in a single run. The trace then names the directory.
            [] => recorded.and_then(|binary| go_package_of(binary, target)),
            [only] => only.clone(),
            _ => None,
        };
        Owner { package, test: test.map(str::to_owned) }
    }

    /// Returns its test without any subtest.
    fn parent_test(&self) -> Option<&str> {
        self.test.as_deref()?.split('/').next()
    }

    pub(crate) fn is_in_other_package(&self, other: &Owner) -> bool {
        matches!((&self.package, &other.package), (Some(own), Some(other)) if own != other)
    }

    /// Whether two failures, one in this test and one in `other`, are one bug if both have a root cause with this `detector` and
    /// `line`.
    pub(crate) fn shares_bug(&self, other: &Owner, detector: Option<&str>, line: Option<&str>) -> bool {
        if blames_raft(detector, line) {
            return true;
        }
        if self.is_in_other_package(other) {
            return false;
        }
        // Subtests run the code of their parent.
        let is_other_test = self.parent_test().zip(other.parent_test()).is_some_and(|(own, other)| own != other);
        // Two tests need not fail for the same reason, even if they share an assertion.
        let names_defect = line.is_some() && detector != Some(TEST_FAILED);
        names_defect || !is_other_test
    }
}

/// The bug that a run is about, in case it has several.
pub enum Sought {
    Known(Box<Aim>),
    Cause(Cause),
}

impl Sought {
    pub fn is(&self, cause: &Cause) -> bool {
        let (detector, src) = cause.finding();
        match self {
            Sought::Known(aim) => aim.is_same(detector, src),
            Sought::Cause(own) => own == cause,
        }
    }
}

/// Whether this is a test binary of `package`. One of Go records its directory, and one of Rust its name.
fn is_of(binary: &RecordedBinary, package: &Package, target: &dyn Target) -> bool {
    if let Some(name) = &package.target {
        return binary.programs.iter().any(|program| program.split('-').next() == Some(name));
    }
    let root = target.session().source_root().unwrap_or(Path::new("."));
    let Ok(own) = root.join(&package.directory).canonicalize() else { return false };
    binary.directories.iter().any(|directory| fs::canonicalize(directory).is_ok_and(|real| real == own))
}

/// Returns the Go package in whose directory a test `binary` has run, if that is one of the command's.
fn go_package_of(binary: &RecordedBinary, target: &dyn Target) -> Option<Package> {
    let session = target.session();
    let directory = fs::canonicalize(binary.directories.first()?).ok()?;
    // A script can start a test binary in any directory, so check that this one is a package of the command.
    session.checker.packages.as_ref()?.path_of(&directory)?;
    let root = session.source_root()?.canonicalize().ok()?;
    Some(Package::new(relative(&root, &directory), None))
}

/// Whether a root cause says that a line breaks a rule of Raft. That line is wrong whichever test shows it, so the services
/// that are built on one Raft share its bugs.
pub(crate) fn blames_raft(detector: Option<&str>, line: Option<&str>) -> bool {
    line.is_some() && detector.and_then(registry::find).is_some_and(|it| it.matches("raft"))
}

/// Whether `aim` is a failure of `test`. One that an earlier release has saved names no package, and fits any.
pub(crate) fn is_of_test(aim: &Aim, test: &TestId, target: &dyn Target) -> bool {
    aim.test() == test.name.as_deref() && is_in_package_of(aim.failure.as_ref(), test, target)
}

/// Whether `test` is in the package of `failure`. An unknown package fits any.
pub(crate) fn is_in_package_of(failure: Option<&Failure>, test: &TestId, target: &dyn Target) -> bool {
    let Some(package) = failure.and_then(|it| it.package.as_ref()) else { return true };
    test.binary.and_then(|binary| target.package(binary)).is_none_or(|own| own == *package)
}

/// Returns the test binary in which to look for `failure`, if several have a test of that name.
///
/// Returns `None` if the name alone is enough, or if the package of `failure` is unknown or has no such test.
pub fn binary_of(failure: &Failure, target: &dyn Target) -> Option<usize> {
    let package = failure.package.as_ref()?;
    let candidates = target.binaries_with(failure.test.as_deref()?)?;
    if candidates.len() < 2 {
        return None;
    }
    candidates.into_iter().find(|binary| target.package(*binary).as_ref() == Some(package))
}

/// Returns whether the command runs the test of `failure`, if that names one.
pub(crate) fn presence(failure: Option<&Failure>, target: &dyn Target) -> Option<Presence> {
    let failure = failure?;
    let test = failure.test.as_deref()?;
    let by_name = target.presence(test);
    if by_name != Presence::Selected {
        return Some(by_name);
    }
    // The command runs a test of that name, but it may be that of another package.
    let Some(package) = &failure.package else { return Some(Presence::Selected) };
    let Some(binaries) = target.binaries_with(test) else { return Some(Presence::Selected) };
    let may_be_own = |binary: usize| target.package(binary).is_none_or(|own| own == *package);
    Some(if binaries.into_iter().any(may_be_own) { Presence::Selected } else { Presence::LeftOut })
}

/// Whether `aim` names a test that the command does not run.
pub(crate) fn lacks_test(aim: &Aim, target: &dyn Target) -> bool {
    presence(aim.failure.as_ref(), target).is_some_and(|it| it != Presence::Selected)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owner(directory: Option<&str>, test: &str) -> Owner {
        Owner { package: directory.map(|it| Package { directory: it.into(), target: None }), test: Some(test.into()) }
    }

    #[test]
    fn a_bug_belongs_to_a_package_and_without_a_blamed_line_to_a_test() {
        let own = owner(Some("a"), "TestA");
        let others = [(Some("a"), "TestA/row"), (Some("a"), "TestB"), (Some("b"), "TestA"), (None, "TestA")]
            .map(|it| owner(it.0, it.1));
        let shared = |detector, line| others.each_ref().map(|other| own.shares_bug(other, Some(detector), line));
        assert_eq!(shared("not-linearizable", None), [true, false, false, true]);
        assert_eq!(shared("test-failed", Some("check.go:3")), [true, false, false, true]);
        assert_eq!(shared("data-race", Some("cache.go:3")), [true, true, false, true]);
        assert_eq!(shared("double-vote", Some("raft.go:3")), [true; 4]);
    }
}
