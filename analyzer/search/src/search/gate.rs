//! Finds out which failures of a search an older commit has too, and as easily.

use std::ffi::OsString;
use std::time::Duration;

use peerscope_explore::evidence::Count;
use peerscope_run::launcher::Launcher;
use peerscope_run::target::{Target, TestId};
use peerscope_run::{Error, Observer};

use crate::compare::Comparison;
use crate::judge::gate::{self, GateVerdict, Observations, Obstacle, Rates, Sighting};
use crate::judge::test::TestResult;
use crate::results::search::{Found, Standing, Summary};
use crate::versions::{Base, Entered};

pub(crate) struct Gate<'a> {
    pub(crate) base: &'a Base,
    pub comparison: Comparison,
    pub command: &'a [OsString],
    pub observer: &'static dyn Observer,
    /// Builds a command in the working directory.
    pub build: &'a dyn Fn(&[OsString]) -> Result<Launcher, Error>,
}

/// A failure, with what the new version has shown about it.
struct Candidate<'s> {
    test: &'s TestId,
    found: &'s mut Found,
    always_fails: bool,
    rate: Count,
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
    pub(crate) fn mark(&self, summary: &mut Summary, new: &mut Launcher) -> Result<(), Error> {
        let (revision, change) = (self.base.name(), self.base.change(summary.root()));
        let mut candidates = Vec::new();
        for test in &mut summary.tests {
            for found in test.failures.iter_mut().filter(|found| found.standing == Standing::New) {
                if self.base.is_unchanged() {
                    found.standing = Standing::Old(revision.into());
                    continue;
                }
                found.changed_line = change.closest_line(&Vec::from_iter(found.lines()));
                candidates.push(self.measure(new.target(), (&test.id, test.result), found)?);
            }
        }
        summary.is_interrupted |= new.session().is_interrupted();
        if candidates.is_empty() || summary.is_interrupted {
            return Ok(());
        }
        new.release();
        self.observer.note(&format!("building {revision}, to see whether it has these failures too"));
        let (old, back) = (self.build_old().map_err(reason), change.reversed());
        for Candidate { test, found, always_fails, rate, borrowed } in candidates {
            let (old_rate, mut sighting) = match target_for(&old, test) {
                Ok(target) => {
                    let needed = Duration::from_nanos(found.run.verdict.paused_ns);
                    let measure = || self.comparison.ease_in_old(target, (&found.saved, &back), rate, needed);
                    self.observer.phase(&format!("trying the failures in {revision}"), measure)?
                }
                // The command may name a package that the change has added.
                Err(_) if self.base.lacks_test(test) => (Count::default(), Sighting::NoTest),
                Err(why) => (Count::default(), Sighting::NotRun(why)),
            };
            if old.as_ref().is_ok_and(|old| old.launcher.session().is_interrupted()) {
                summary.is_interrupted = true;
                sighting = Sighting::NotRun("the search was interrupted".into());
            }
            let rates = Rates { old: old_rate, new: rate };
            match gate::verdict(Observations { always_fails, rates, sighting, borrowed }) {
                GateVerdict::Old => (found.standing, found.changed_line) = (Standing::Old(revision.into()), None),
                GateVerdict::New => {}
                GateVerdict::MoreFrequent(Rates { old, new }) => self.observer.note(&format!(
                    "the failure of {test} is new: without delays, {} of {} runs have it, and {} of {} in {revision}",
                    new.failed, new.runs, old.failed, old.runs
                )),
                GateVerdict::Unknown(obstacle) => {
                    found.may_be_old = true;
                    summary
                        .gaps
                        .add_lesser([format!("whether {test} fails as easily in {revision}: {}", describe(obstacle))]);
                }
            }
        }
        Ok(())
    }

    fn measure<'s>(
        &self,
        new: &dyn Target,
        (test, result): (&'s TestId, TestResult),
        found: &'s mut Found,
    ) -> Result<Candidate<'s>, Error> {
        let rate = self.observer.phase("measuring the failures", || self.comparison.rate_in_new(new, &found.saved))?;
        let borrowed = self.base.borrowed(new, test);
        Ok(Candidate { test, found, always_fails: result != TestResult::Flaky, rate, borrowed })
    }

    fn build_old(&self) -> Result<Old<'_>, Error> {
        let (entered, command) = self.base.enter(self.command)?;
        let mut launcher = (self.build)(&command)?;
        let is_inside = launcher.session().source_root().map(|root| entered.original(root));
        let old = Old { broken: launcher.prepare_search(), launcher, _entered: entered };
        is_inside.transpose()?;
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

fn reason(error: Error) -> String {
    Vec::from_iter(error.to_string().lines()).join(" ")
}

fn describe(obstacle: Obstacle) -> String {
    match obstacle {
        Obstacle::TooFewRuns(runs) => {
            format!("too few runs could be compared ({runs}); raise --for, and -n if you gave it")
        }
        Obstacle::NotRun(why) => why,
        Obstacle::Borrowed(file) => {
            format!(
                "it does with the working tree's {file}, whose old version cannot be restored; if the failure is old, use --accept"
            )
        }
    }
}
