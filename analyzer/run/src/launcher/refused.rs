//! Handles tests that cannot be simulated.
//!
//! When the simulator refuses a test, the whole process exits, so the launcher restarts the command without that test.
//! A test's schedule depends only on the seed and the test's name, so the restart does not change how the others run.

use std::fs::{self, File};
use std::io;
use std::sync::MutexGuard;

use peerscope_report::report::verdicts::Verdict;
use peerscope_trace::parallel::lock;

use super::command::{Attempt, Build, CommandTarget};
use crate::Error;
use crate::captured::OUTPUT;
use crate::go::{NO_GO_FILES, Overlay};
use crate::outcome::{Outcome, Test};
use crate::place::Place;
use crate::recording::{Missing, Unrecorded};
use crate::simulation::left_out::{LeftOut, top_level};
use crate::simulation::refusal::{PREFIX, remedy};
use crate::supervisor::End;
use crate::target::Run;

/// The subdirectory of a simulated run for the tests that ran in real time.
const REAL_TIME: &str = "real-time";

impl CommandTarget {
    pub(super) fn left_out(&self) -> MutexGuard<'_, LeftOut> {
        lock(&self.left_out)
    }

    /// Simulates all tests that allow it. Only the last start of the command leaves files.
    pub(super) fn simulate(&self, place: &Place, run: &Run<'_>) -> Result<End, Error> {
        let (inputs, quiet) = (place.entries(), Run { echo: false, follower: None, ..*run });
        loop {
            let mut known = self.left_out().clone();
            let mut attempt = self.attempt(&self.build, &known.selection(false), place, run)?;
            if attempt.refusals.is_empty() {
                return Ok(attempt.end);
            }
            // Looking for further refusals among the remaining tests alone keeps the cost to one extra run of each test.
            let mut finished = Vec::new();
            loop {
                place.clear(&inputs);
                if attempt.end == End::Interrupted {
                    return Ok(attempt.end);
                }
                self.leave_out(&attempt, &mut known, run)?;
                let Some(untried) = known.untried(&attempt.refusals, &mut finished) else { break };
                attempt = self.attempt(&self.build, &untried, place, &quiet)?;
            }
            if run.echo || run.follower.is_some() {
                self.session.options.observer.note("starting again without the tests that cannot be simulated");
            }
        }
    }

    /// Adds the tests that `attempt` blames to those that were `known` before it. Fails if that cannot prevent a refusal.
    fn leave_out(&self, attempt: &Attempt, known: &mut LeftOut, run: &Run<'_>) -> Result<(), Error> {
        let mut is_progress = false;
        for refusal in &attempt.refusals {
            is_progress |= known.add(refusal);
            self.left_out().add(refusal);
        }
        match attempt.refusals.first().filter(|_| !is_progress) {
            Some(it) => Err(Error::Refused(self.session.options.advise(&it.cause, &self.words(run)))),
            None => Ok(()),
        }
    }

    pub(super) fn list_left_out(&self, outcome: &mut Outcome) {
        outcome.left_out = self.left_out().by_cause(self.session.checker.packages.as_ref());
        for tests in &mut outcome.left_out {
            tests.cause = format!("{PREFIX}{}", self.session.options.advise(&tests.cause, &self.session.command));
        }
        if !outcome.left_out.is_empty() && outcome.reports.is_empty() && outcome.end == End::Status(0) {
            // This explains why nothing was recorded.
            outcome.unrecorded.retain(Unrecorded::has_subject);
        }
    }

    /// Runs the tests that the simulated run in `place` has left out, in real time, and adds them to its `outcome`.
    pub(super) fn finish_in_real_time(&self, place: &Place, run: &Run<'_>, outcome: &mut Outcome) -> Result<(), Error> {
        let left_out = self.left_out().clone();
        let Some(project) = self.project.as_ref().filter(|_| !left_out.is_empty() && !self.session.is_interrupted())
        else {
            return Ok(());
        };
        self.build.overlay.iter().try_for_each(Overlay::take_back_executables)?;
        let build = Build {
            overlay: Some(project.instrument(&self.session.checker.settings, false, self.session.options.observer)?),
            ..Build::default()
        };
        let inner = Place::new(Some(&place.path().join(REAL_TIME)), "".as_ref()).map_err(Error::Other)?;
        let run = Run { seed: None, variables: &[], ..*run };
        let attempt = || self.attempt(&build, &left_out.selection(true), &inner, &run);
        let end =
            if run.echo { attempt() } else { self.session.options.observer.phase("testing in real time", attempt) }?
                .end;
        let mut real = self.session.options.observer.phase("checking", || self.session.checker.check(&inner, end))?;
        // A Go package may have nothing but a test with nodes, which is built only for a simulation.
        let lacks_files = real.build_failure.as_ref().is_some_and(|messages| messages.0.contains(NO_GO_FILES));
        let has_no_tests = lacks_files && real.tests.is_empty();
        let groups = left_out.by_cause(self.session.checker.packages.as_ref());
        if has_no_tests || real.end == End::Status(0) {
            // Those that are still missing after this run exist only in a simulation, so the usual advice cannot help.
            for (group, missing) in groups.iter().zip(&mut outcome.left_out) {
                let remedy = remedy(&group.cause);
                missing.cause = format!("{PREFIX}{}; the test runs only in a simulation, so {remedy}", group.cause);
            }
        }
        if has_no_tests {
            return Ok(());
        }
        for (group, missing) in groups.into_iter().zip(&mut outcome.left_out) {
            // The command may have ended before it got to them.
            let has_run = |name: &String| real.tests.iter().any(|test| test.name == top_level(name));
            let tests = Vec::from_iter(missing.tests.extract_if(.., |name| has_run(name)));
            let packages = Vec::from_iter(missing.packages.extract_if(.., |_| !real.reports.is_empty()));
            outcome.real_time.push(Unrecorded {
                cause: format!("{PREFIX}{}", group.cause),
                tests,
                packages,
                kind: Missing::Refused,
            });
        }
        outcome.left_out.retain(Unrecorded::has_subject);
        outcome.real_time.retain(Unrecorded::has_subject);
        outcome.has_run_all &= matches!(real.end, End::Status(_));
        if outcome.tests.is_empty() {
            // The processes only skipped their tests.
            outcome.simulated_ns = 0;
        }
        // A test with a subtest that was left out has run twice. It counts once, unless both runs have something to show.
        for name in outcome.real_time.iter().flat_map(|it| &it.tests).filter(|name| name.contains('/')) {
            let is_quiet =
                |it: &Test| it.name == top_level(name) && it.verdict == Verdict::Passed && it.findings.1.is_empty();
            let count = |tests: &[Test]| tests.iter().filter(|it| it.name == top_level(name)).count();
            if count(&outcome.tests) > 0 && count(&real.tests) > 0 {
                let tests = if real.tests.iter().any(is_quiet) { &mut real.tests } else { &mut outcome.tests };
                tests.retain(|it| !is_quiet(it));
            }
        }
        outcome.append(real);
        append_output(&inner, place).map_err(|error| Error::Other(format!("{}: {error}", place.path().display())))
    }
}

fn append_output(from: &Place, to: &Place) -> io::Result<()> {
    let mut all = File::options().append(true).open(to.path().join(OUTPUT))?;
    io::copy(&mut File::open(from.path().join(OUTPUT))?, &mut all)?;
    fs::remove_file(from.path().join(OUTPUT))
}
