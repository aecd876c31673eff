//! One run of a campaign: what to execute, and what has come of it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use peerscope_explore::plan::Injection;
use peerscope_explore::schedule::Schedule;
use peerscope_run::Error;
use peerscope_run::outcome::Outcome;
use peerscope_run::place::Place;
use peerscope_run::session::Session;
use peerscope_run::simulation::digest;
use peerscope_run::target::{Run, Slice, Target};

use super::bugs::{Bug, Occurrence};
use super::identity::Owner;
use super::provoker::{Executed, Handling, Provoker};
use super::verdict::Verdict;
use super::{causes, rerun, saved, schedules};

/// One run to execute.
pub struct Job {
    /// A directory for it alone.
    pub folder: PathBuf,
    /// Its options, except for the names of the tests.
    pub run: Run<'static>,
    pub test: Option<String>,
    pub others: Vec<String>,
    /// `None` runs the tests as they are, and leaves a failure as it is.
    pub plan: Option<Plan>,
}

pub struct Plan {
    /// Learns from the run, and shrinks its failure.
    pub provoker: Arc<Provoker>,
    /// Decides the random choices of the injections, also in real time.
    pub seed: u64,
    pub(crate) injections: Vec<Injection>,
    pub handling: Handling,
}

impl Plan {
    /// A plan for a run that looks for any failure.
    pub fn new(provoker: Arc<Provoker>, seed: u64, injections: Vec<Injection>) -> Plan {
        Plan { provoker, seed, injections, handling: Handling::default() }
    }

    /// Returns its injections, apart from the rule that only counts arrivals.
    fn without_census(&self) -> Vec<Injection> {
        self.injections.iter().filter(|it| !it.is_census()).cloned().collect()
    }
}

/// A finished run.
pub struct Done {
    pub outcome: Outcome,
    pub verdict: Verdict,
    pub folder: PathBuf,
    pub run: Run<'static>,
    pub test: Option<String>,
    pub others: Vec<String>,
    /// Its plan and its seed before shrinking.
    pub origin: Vec<Injection>,
    pub(crate) origin_seed: u64,
    /// How long it took, without the shrinking of a failure.
    pub(crate) took: Duration,
    /// How long it was suspended, in addition.
    pub(crate) suspended: Duration,
}

impl Job {
    /// Lets a run in real time go on until `limit`, where it fails. Setting it aside would hide a hang.
    pub(crate) fn fail_after(&mut self, limit: Duration) {
        self.run.time_limit = Some(limit);
        if let Some(allowance) = &mut self.run.allowance {
            allowance.each = Duration::MAX;
        }
    }

    /// Executes the run. With a plan, its failure is also shrunk, and the result is that of the shrunk run.
    pub fn execute(self, target: &dyn Target, slice: Option<&dyn Slice>) -> Result<Done, Error> {
        let Job { folder, mut run, mut test, mut others, plan } = self;
        let begin = target.now();
        // Shrinking changes the plan and the seed, so the original ones are noted first.
        let origin = plan.as_ref().map(Plan::without_census).unwrap_or_default();
        let origin_seed = plan.as_ref().map_or(0, |plan| plan.seed);
        let before_shrinking = Run { test: test.as_deref(), others: &others, slice, ..run };

        let (outcome, mut verdict, took) = match plan {
            Some(Plan { provoker, seed, injections, handling }) => {
                let Executed { outcome, verdict, took, setup } =
                    provoker.execute(target, &folder, &before_shrinking, seed, injections, &handling)?;
                // Shrinking may have changed the seed, the order of the tests, and which of several tests run.
                if run.seed.is_some() {
                    run.seed = Some(setup.seed);
                }
                run.shuffle = setup.shuffle;
                if !others.is_empty() {
                    test = setup.test;
                    others = setup.others;
                }
                (outcome, verdict, took)
            }
            None => {
                let outcome = execute_without_plan(target, &folder, &before_shrinking)?;
                let failure = causes::of_outcome(&outcome, target.session().checks());
                let mut verdict = Verdict::default();
                verdict.set_failure(failure, &outcome);
                (outcome, verdict, target.now() - begin)
            }
        };

        let after_shrinking = Run { test: test.as_deref(), ..run };
        // The owner says which test and package the failure belongs to.
        verdict.owner = Owner::in_run(target, &after_shrinking, &outcome, verdict.root_cause());
        Ok(Done { outcome, verdict, folder, run, test, others, origin, origin_seed, took, suspended: Duration::ZERO })
    }
}

/// Executes `run` in `folder` with the tests as they are.
fn execute_without_plan(target: &dyn Target, folder: &Path, run: &Run<'_>) -> Result<Outcome, Error> {
    let place = Place::new(Some(folder), Path::new("")).map_err(Error::Other)?;
    rerun::until_fair(target, (&place, run), || target.run(&place, run))
}

impl Done {
    /// The options with which it ran.
    pub fn run(&self) -> Run<'_> {
        Run { test: self.test.as_deref(), others: &self.others, ..self.run }
    }

    /// The schedule that the search has written for this run, if it needed one.
    pub fn schedule(&self) -> Result<Option<(PathBuf, Schedule)>, Error> {
        let path = self.folder.join(schedules::SCHEDULE);
        if !path.is_file() {
            return Ok(None);
        }
        let schedule = schedules::load(&path)?;
        Ok(Some((path, schedule)))
    }

    /// This run as a saved failure, if it is simulated and has failed.
    pub fn to_saved(&self, session: &Session) -> Result<Option<Schedule>, Error> {
        let Some(failure) = self.verdict.failure.clone() else { return Ok(None) };
        let Some(seed) = self.run.seed else { return Ok(None) };
        let schedule = match self.schedule()? {
            Some((_, schedule)) => schedule,
            // The seed alone repeats it.
            None => {
                // The schedule has no rules, and so reads no sources. The digest lets a replay check that it is the same run.
                let digest = digest::of_failed(&self.outcome, self.verdict.owner.test.as_deref(), session.checks());
                let is_simulated = true;
                Schedule::of(seed, is_simulated, &[], &|_| None).with_digest(digest)
            }
        };
        let saved = saved::describe(schedule, failure, session, &self.run(), &self.verdict.owner);
        let headline = self.verdict.deciding.as_ref().map(|cause| cause.headline());
        Ok(Some(saved.with_cause(headline)))
    }

    /// This run as a saved failure, if it has failed. The schedule of a run in real time has at most some delays.
    pub(crate) fn to_any_saved(&self, session: &Session) -> Result<Option<Schedule>, Error> {
        if self.run.seed.is_some() {
            return self.to_saved(session);
        }
        let Some(failure) = self.verdict.failure.clone() else { return Ok(None) };
        let schedule = match self.schedule()? {
            Some((_, schedule)) => schedule,
            // It has had no delays, so its schedule is empty: no seed, no simulation, no rules, and no sources to read
            // for them.
            None => Schedule::of(0, false, &[], &|_| None),
        };
        Ok(Some(saved::describe(schedule, failure, session, &self.run(), &self.verdict.owner)))
    }

    /// This run as an entry for the list of bugs, if it has failed. `root` is its source root in the working tree.
    pub fn to_bug(&self, session: &Session, root: &Path) -> Result<Option<Bug>, Error> {
        let Some(saved) = self.to_any_saved(session)? else { return Ok(None) };
        let cause = self.verdict.cause();
        let title = saved.failure().map_or("", |failure| &failure.title);
        let mut details = format!("{cause}\n  {title}\n");
        if let Some(replay) = &self.verdict.replay {
            details += &format!("  replay: {}\n", replay.command);
        }
        let failures = vec![Occurrence::new(root, &saved, &self.origin(session))];
        Ok(Some(Bug { cause, details, failures, ..Bug::default() }))
    }

    /// The plan that found this run's failure.
    pub fn origin(&self, session: &Session) -> Schedule {
        Schedule::of(0, true, &self.origin, &schedules::sources(session.source_root()))
    }
}
