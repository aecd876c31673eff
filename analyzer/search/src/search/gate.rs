//! Finds out which failures of a search an older commit has too, and as easily.

use std::ffi::OsString;
use std::time::Duration;

use peerscope_explore::change::Change;
use peerscope_explore::evidence::Count;
use peerscope_run::launcher::Launcher;
use peerscope_run::target::{Target, TestId};
use peerscope_run::{Error, Observer};

use crate::compare::Comparison;
use crate::judge::account::Account;
use crate::judge::gate::{self, GateVerdict, Observations, Obstacle, Rates, Sighting};
use crate::judge::test::TestResult;
use crate::results::search::{Found, Standing, Summary, Test};
use crate::versions::{Base, Entered};

/// What it takes to try the failures of a search in the old version.
pub(super) struct Gate<'a> {
    pub(super) base: &'a Base,
    pub(super) comparison: Comparison,
    pub(super) command: &'a [OsString],
    pub(super) observer: &'static dyn Observer,
    /// Builds a command in the working directory.
    pub(super) build: &'a dyn Fn(&[OsString]) -> Result<Launcher, Error>,
}

/// A failure, with what the new version has shown about it.
struct Candidate<'s> {
    test: &'s TestId,
    found: &'s mut Found,
    always_fails: bool,
    /// How often it happens without injections.
    rate: Count,
    /// An input of its test whose old version is not available.
    borrowed: Option<String>,
}

/// The build of the old version.
struct Old<'v> {
    launcher: Launcher,
    /// The packages that do not compile, each with a message.
    broken: Vec<(String, String)>,
    _entered: Entered<'v>,
}

impl Drop for Old<'_> {
    fn drop(&mut self) {
        self.launcher.release();
    }
}

impl Gate<'_> {
    /// Marks the old failures, and those that cannot be compared. It releases `new` before it builds the old version.
    ///
    /// A failure is old if the base revision has it too, and as easily. An old failure does not fail the search.
    pub(super) fn mark(&self, summary: &mut Summary, new: &mut Launcher) -> Result<(), Error> {
        // 1. Measure the failures in the new version.
        let change = self.base.change(summary.root());
        let candidates = self.measure(&mut summary.tests, new.target(), &change)?;
        summary.is_interrupted |= new.session().is_interrupted();
        if candidates.is_empty() || summary.is_interrupted {
            return Ok(());
        }

        // 2. Build the old version.
        new.release();
        self.observer.note(&format!("building {}, to see whether it has these failures too", self.base.name()));
        let old = self.build_old().map_err(in_one_line);

        // 3. Try each failure there, and decide whether it is old.
        let back = change.reversed();
        for candidate in candidates {
            let (old_rate, mut sighting) = self.try_in_old(&candidate, &old, &back)?;
            if old.as_ref().is_ok_and(|old| old.launcher.session().is_interrupted()) {
                summary.is_interrupted = true;
                sighting = Sighting::NotRun("the search was interrupted".into());
            }
            let Candidate { test, found, always_fails, rate, borrowed } = candidate;
            let rates = Rates { old: old_rate, new: rate };
            let verdict = gate::verdict(Observations { always_fails, rates, sighting, borrowed });
            self.apply(verdict, test, found, &mut summary.gaps);
        }
        Ok(())
    }

    /// Measures each new failure of these `tests` in the `new` version. If no file has changed, it marks them as old instead.
    fn measure<'s>(
        &self,
        tests: &'s mut [Test],
        new: &dyn Target,
        change: &Change,
    ) -> Result<Vec<Candidate<'s>>, Error> {
        let mut candidates = Vec::new();
        for test in tests {
            // Each test here has a failure. Unless it is flaky, it has no pass that counts.
            let always_fails = test.result != TestResult::Flaky;
            for found in test.failures.iter_mut().filter(|found| found.standing == Standing::New) {
                if self.base.is_unchanged() {
                    found.standing = Standing::Old(self.base.name().into());
                    continue;
                }
                found.changed_line = change.closest_line(&Vec::from_iter(found.lines()));
                let count_failures = || self.comparison.rate_in_new(new, &found.saved);
                let rate = self.observer.phase("measuring the failures", count_failures)?;
                let borrowed = self.base.borrowed(new, &test.id);
                candidates.push(Candidate { test: &test.id, found, always_fails, rate, borrowed });
            }
        }
        Ok(candidates)
    }

    /// Returns how often the `old` version has the failure of `candidate` without injections, and whether it has it at all.
    ///
    /// `old` is the build of that version, or why there is none. `back` is the change from the new version to it.
    /// A test that cannot run there has a count of no runs.
    fn try_in_old(
        &self,
        candidate: &Candidate<'_>,
        old: &Result<Old<'_>, String>,
        back: &Change,
    ) -> Result<(Count, Sighting), Error> {
        let target = match target_for(old, candidate.test) {
            Ok(target) => target,
            // The command may name a package that the change has added.
            Err(_) if self.base.lacks_test(candidate.test) => return Ok((Count::default(), Sighting::NoTest)),
            Err(why) => return Ok((Count::default(), Sighting::NotRun(why))),
        };
        let failure = &candidate.found.saved;
        let needed_pause = Duration::from_nanos(candidate.found.run.verdict.paused_ns);
        let try_failure = || self.comparison.ease_in_old(target, (failure, back), candidate.rate, needed_pause);
        self.observer.phase(&format!("trying the failures in {}", self.base.name()), try_failure)
    }

    /// Carries out the `verdict` on the failure `found` of `test`. A failure that cannot be compared adds to the `gaps`.
    fn apply(&self, verdict: GateVerdict, test: &TestId, found: &mut Found, gaps: &mut Account) {
        let revision = self.base.name();
        match verdict {
            GateVerdict::Old => {
                found.standing = Standing::Old(revision.into());
                found.changed_line = None;
            }
            GateVerdict::New => {}
            GateVerdict::MoreFrequent(Rates { old, new }) => self.observer.note(&format!(
                "the failure of {test} is new: without delays, {} of {} runs have it, and {} of {} in {revision}",
                new.failed, new.runs, old.failed, old.runs
            )),
            GateVerdict::Unknown(obstacle) => {
                found.may_be_old = true;
                gaps.add_lesser([format!("whether {test} fails as easily in {revision}: {}", describe(obstacle))]);
            }
        }
    }

    /// Enters a copy of the old version, and builds its tests. It is an error if their source is not inside that copy.
    fn build_old(&self) -> Result<Old<'_>, Error> {
        let (entered, command) = self.base.enter(self.command)?;
        let mut launcher = (self.build)(&command)?;
        let original_root = launcher.session().source_root().map(|root| entered.original(root));
        let old = Old { broken: launcher.prepare_search(), launcher, _entered: entered };
        // The error is returned only now, because dropping `old` is what releases the launcher.
        if let Some(Err(error)) = original_root {
            return Err(error);
        }
        Ok(old)
    }
}

/// Returns the old version, or why it cannot run `test`.
fn target_for<'o>(old: &'o Result<Old<'_>, String>, test: &TestId) -> Result<&'o dyn Target, String> {
    let old = old.as_ref().map_err(String::clone)?;
    match old.broken.iter().find(|(package, _)| *package == test.package) {
        Some((package, message)) => Err(format!("{package} does not build there: {message}")),
        None => Ok(old.launcher.target()),
    }
}

/// Returns the message of `error` without line breaks.
fn in_one_line(error: Error) -> String {
    Vec::from_iter(error.to_string().lines()).join(" ")
}

/// Says why two versions cannot be compared, and what the user can do.
fn describe(obstacle: Obstacle) -> String {
    match obstacle {
        Obstacle::TooFewRuns(runs) => {
            format!("too few runs could be compared ({runs}); raise --for, and -n if you gave it")
        }
        Obstacle::NotRun(why) => format!("{why}; if the failure is old, use --accept"),
        Obstacle::Borrowed(file) => {
            format!(
                "it does with the working tree's {file}, whose old version cannot be restored; if the failure is old, use --accept"
            )
        }
    }
}
