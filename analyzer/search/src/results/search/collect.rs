//! Collects the results of a search from its suite.

use std::ffi::OsString;
use std::path::PathBuf;
use std::{fs, mem};

use peerscope_detect::detect::registry;
use peerscope_explore::evidence::Count;
use peerscope_explore::shares::Share;
use peerscope_report::report::instrumentation::distrusts;
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::When;
use peerscope_run::session::Session;
use peerscope_run::{Error, shell};

use super::{Found, Kept, Standing, Stopped, Summary, Test, inversions, shortfall};
use crate::Verdict;
use crate::campaign::Done;
use crate::judge::account::{Account, Weight};
use crate::judge::test::TestResult;
use crate::results::run::RunResults;
use crate::results::run::repeat::Repeat;
use crate::saved::ORIGIN;
use crate::suite::Suite;
use crate::suite::test::Searched;

/// Turns a failed run into its results and its verdict.
type ResultsOf<'a> = &'a dyn Fn(Done) -> Result<(RunResults, Verdict), Error>;

impl Summary {
    /// Returns the results of a search of the tests that `launcher` has built. It takes the failures out of `suite`.
    pub fn new(suite: &Suite<'_>, launcher: &Launcher, seed: u64) -> Result<Summary, Error> {
        let results_of = |done| RunResults::of_search(done, launcher, When::Never);
        let mut summary = Summary::of(suite, launcher.session(), results_of)?;
        summary.seed = seed;
        summary.gaps.add_lesser(launcher.unsearched());
        if let Some(text) = launcher.not_asked() {
            summary.gaps.add(Weight::NotAsked, text);
        }
        Ok(summary)
    }

    /// Returns the results of a search of any target. It takes each failed run out of `suite`, and gives it to `results_of`.
    pub fn of(
        suite: &Suite<'_>,
        session: &Session,
        results_of: impl Fn(Done) -> Result<(RunResults, Verdict), Error>,
    ) -> Result<Summary, Error> {
        let state = &mut *suite.conclude();
        let mut summary = Summary {
            gaps: state.gaps.clone(),
            elapsed: suite.elapsed(),
            is_interrupted: session.is_interrupted(),
            source_root: session.source_root().map(PathBuf::from),
            ..Summary::default()
        };

        inversions::enter(&mut summary, &state.lock_orders, session.checks());

        // A subtest that has not run by itself is not listed, because its parent covers it.
        let is_listed = Vec::from_iter(state.tests.iter().map(|test| test.is_listed(&state.tests)));
        let tests_with_shares = state.tests.iter_mut().zip(&state.shares.tests);
        for (index, (test, share)) in tests_with_shares.enumerate() {
            if is_listed[index] {
                summary.add_test(test, share, session, &results_of)?;
            }
        }

        for test in &mut state.tests {
            if let Some(longest) = test.stopped.take() {
                summary.stopped.push(Stopped { id: test.id.clone(), runs: test.cut_off, longest, detailed: None });
            }
        }
        Ok(summary)
    }

    /// Adds the results of `test`, and takes its runs and its warnings. `share` has the time that it was given.
    fn add_test(
        &mut self,
        test: &mut Searched,
        share: &Share,
        session: &Session,
        results_of: ResultsOf<'_>,
    ) -> Result<(), Error> {
        // A state mapping that has failed in one run proves nothing in the others.
        test.withdraw_proofs(|detector| is_distrusted(detector, &self.gaps));
        let verdict = test.verdict().at_end();
        let stub = test.stub();
        let result = if stub.is_some() { TestResult::Unfinished } else { verdict.result };

        // Drop the failures that do not count. If a test has passed, it has failed only without the other tests of its package.
        // A test that reaches a stub, such as `todo!()`, is left out.
        if result == TestResult::Passed || stub.is_some() {
            for done in test.ledger.failures.drain(..) {
                let _ = fs::remove_dir_all(done.folder);
            }
        }
        let failures = self.take_failures(test, session, results_of)?;
        self.time_for_more += shortfall::time_for_more(test, share);

        let (plain_runs, plain_failed) = test.plain_runs();
        self.tests.push(Test {
            id: test.id.clone(),
            result,
            runs: verdict.runs,
            batched: test.batched(),
            lean: test.screening.lean,
            plain_runs: Count { failed: plain_failed, runs: plain_runs },
            earlier: test.earlier,
            spent: share.spent,
            failed: verdict.failed,
            has_excused_run: test.tally().excused + test.earlier.excused > 0 || !test.ledger.excused.is_empty(),
            sightings: test.sightings.clone(),
            set_aside: test.cut_off + test.lost.count_unusable(),
            lost: test.lost.clone(),
            has_choices: test.has_choices,
            is_concurrent: test.is_concurrent,
            blame: verdict.blame,
            has_obstacle: test.obstacle.is_some(),
            has_open_question: verdict.question.is_some(),
            is_lab: test.is_lab(),
            is_scenario: test.is_scenario(),
            real_time: test.real_time.clone(),
            is_confirmed: verdict.is_confirmed,
            stub,
            shortfall: shortfall::of(test, share, self.is_interrupted),
            failures,
            excused: test.ledger.excused.drain(..).map(excused).collect(),
            warnings: mem::take(&mut test.warnings),
        });
        Ok(())
    }

    /// Takes the failed runs out of the ledger of `test`, and describes each.
    fn take_failures(
        &self,
        test: &mut Searched,
        session: &Session,
        results_of: ResultsOf<'_>,
    ) -> Result<Vec<Found>, Error> {
        let mut failures = Vec::new();
        for mut done in mem::take(&mut test.ledger.failures) {
            // If another run has shown the same bug with only such faults as the course's tester has, count that as one failed
            // run of that kind.
            if test.sightings.of(&done.verdict).is_within_course {
                done.verdict.provocation.within_course.add(true);
            }
            if let Some(found) = self.describe_failure(done, session, results_of)? {
                failures.push(found);
            }
        }
        Ok(failures)
    }

    /// Collects what the reports need about a failed run. Returns `None` if its failure cannot be saved.
    fn describe_failure(
        &self,
        done: Done,
        session: &Session,
        results_of: ResultsOf<'_>,
    ) -> Result<Option<Found>, Error> {
        let origin = done.origin(session);
        // The origin is the plan that found the failure, before shrinking. An error is ignored, because without this file
        // `confirm --schedule` only has weaker runs.
        let _ = fs::write(done.folder.join(ORIGIN), origin.to_text());
        let Some(saved) = done.to_any_saved(session)? else { return Ok(None) };

        let folder = done.folder.clone();
        let is_simulated = done.run.seed.is_some();
        let repeat = Repeat::of(&done);
        let (results, verdict) = results_of(done)?;
        let may_be_misread = verdict.finding().0.is_some_and(|detector| is_distrusted(detector, &self.gaps));
        Ok(Some(Found {
            replay_of_file: replay_of_file(session),
            run: Kept { verdict, folder, is_simulated, may_be_misread, request: None },
            repeat,
            results,
            saved,
            origin,
            root: self.root().into(),
            number: None,
            standing: Standing::New,
            changed_line: None,
            may_be_old: false,
        }))
    }
}

/// Whether one of the `gaps` casts doubt on the detector with this `name`.
fn is_distrusted(name: &str, gaps: &Account) -> bool {
    let Some(detector) = registry::find(name) else { return false };
    gaps.wrong_mapping.is_some_and(|part| distrusts(part, detector))
}

/// Returns the command that replays a failure which the user has saved as `failure.toml`.
fn replay_of_file(session: &Session) -> String {
    let mut options: Vec<OsString> = vec!["--schedule".into(), "failure.toml".into()];
    options.extend_from_slice(&session.options.repeated);
    shell::command("test", &options, &session.command)
}

/// Returns what the reports need about a run whose failure does not count.
fn excused(done: Done) -> Kept {
    let is_simulated = done.run.seed.is_some();
    Kept { verdict: done.verdict, folder: done.folder, is_simulated, may_be_misread: false, request: None }
}
