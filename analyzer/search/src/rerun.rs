//! Holds an inquiry into the failed tests of a simulated command at once. If a failure is ours, the target changes how
//! it runs that test, and the command runs again.
//!
//! The search of a suite does not use this, because it schedules the opinions like its other runs.

use std::fs;
use std::time::Duration;

use peerscope_explore::tuning::inquiry as tuning;
use peerscope_run::Error;
use peerscope_run::go::subtests;
use peerscope_run::outcome::{Outcome, SPINS, Test};
use peerscope_run::place::Place;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Adaptation, Allowance, Run, Sharing, Target};

use super::causes::{self, Cause};
use super::identity::Owner;
use super::judge::history::{History, Opinion, Purpose, Shown};
use super::judge::inquiry::{self, Situation};
use super::judge::run::shown_by;
use super::judge::test::{Blame, verdict};
use super::profile::Profile;
use super::saved;
use crate::parallel::lock;
use crate::report::escape::clip;

/// Returns the outcome of `execute`, which must do `run` in `place`, once none of its failures is known to be ours.
pub fn until_fair(
    target: &dyn Target,
    (place, run): (&Place, &Run<'_>),
    execute: impl Fn() -> Result<Outcome, Error>,
) -> Result<Outcome, Error> {
    until_fair_to(&|_| false, target, (place, run), execute)
}

/// The same. The simulation is not blamed for the failure of a test that `is_flaky` in that way.
pub(crate) fn until_fair_to(
    is_flaky: &dyn Fn(&Cause) -> bool,
    target: &dyn Target,
    (place, run): (&Place, &Run<'_>),
    execute: impl Fn() -> Result<Outcome, Error>,
) -> Result<Outcome, Error> {
    if run.seed.is_none() || run.allowance.is_some() {
        return execute();
    }
    let (session, inputs) = (target.session(), place.entries());
    loop {
        let adapted = lock(&session.examined).adaptations;
        let outcome = execute()?;
        if !outcome.has_failed(session.checks()) || outcome.end == End::Interrupted {
            return Ok(outcome);
        }
        // A parallel run with the same failure waits for the result.
        let mut examined = lock(&session.examined);
        let (mut failure, mut confirmed) = (Failure { target, place, run, outcome: &outcome, group: None }, 0);
        for test in outcome.failed_tests(session.checks()) {
            if confirmed < tuning::MAX_CONFIRMED && examined.tests.insert(test.name.clone()) {
                *(if failure.examine(test, is_flaky)? { &mut examined.adaptations } else { &mut confirmed }) += 1;
            }
        }
        if examined.adaptations == adapted || session.is_interrupted() {
            return Ok(outcome);
        }
        place.clear(&inputs);
    }
}

struct Failure<'a> {
    target: &'a dyn Target,
    place: &'a Place,
    run: &'a Run<'a>,
    outcome: &'a Outcome,
    /// The run with all tests of each package in one process, which is an opinion on each of them.
    group: Option<Outcome>,
}

impl Failure<'_> {
    /// Returns whether the target now runs `test` in another way.
    fn examine(&mut self, test: &Test, is_flaky: &dyn Fn(&Cause) -> bool) -> Result<bool, Error> {
        let session = self.target.session();
        let Some((cause, title)) = self.failure_of(test) else { return Ok(false) };
        let is_flaky = self.run.test.is_some() && is_flaky(&cause);
        // The duration of a spin is only that of our patience, and says nothing about the time that the test needs.
        let duration_ns = if title.ends_with(SPINS) { 0 } else { test.duration_ns.unwrap_or(0) };
        let Some(blame) = self.inquire(test, &cause, Duration::from_nanos(duration_ns), is_flaky)? else {
            return Ok(false);
        };
        let at = cause.finding().1.map(|src| format!("{src}: ")).unwrap_or_default();
        let (name, failure) = (&test.name, format!("{at}{}", clip(title.lines().next().unwrap_or_default(), 200)));
        let note = |text: String| session.options.observer.note(&text);
        let adaptation = match blame {
            Blame::Neighbors => {
                note(format!("{name} failed beside other tests ({failure})"));
                note("it passed alone with the same seed, and now runs alone; it may share a file or a socket".into());
                Adaptation::Alone
            }
            Blame::Isolation => {
                note(format!("{name} fails only in a process of its own, so each package gets one, as with -j 1"));
                Adaptation::Together
            }
            Blame::Simulator => {
                if !self.is_accepted(name)? {
                    lock(&session.undecided).insert(name.clone());
                }
                Adaptation::RealTime(format!("{} ({failure})", blame.reason()))
            }
            Blame::Recorder | Blame::Slowdown => {
                note(format!("the failure of {name} may be our doing: {}", blame.reason()));
                return Ok(false);
            }
        };
        self.target.adapt(name, adaptation);
        Ok(true)
    }

    fn failure_of(&self, test: &Test) -> Option<(Cause, String)> {
        causes::of(End::Status(1), Some(Ok(self.outcome.report_of(test))), self.target.session().checks())
    }

    /// Whether a failure is accepted for each test of this name that has failed. All of them will run in real time.
    fn is_accepted(&self, name: &str) -> Result<bool, Error> {
        let session = self.target.session();
        let accepted = saved::aims(&saved::accepted(session)?, session);
        let run = Run { test: Some(name), ..*self.run };
        let mut namesakes = self.outcome.failed_tests(session.checks()).filter(|test| test.name == name);
        Ok(namesakes.all(|test| {
            let Some((cause, _)) = self.failure_of(test) else { return false };
            let (detector, src) = cause.finding();
            let owner = Owner::of_failed(self.target, &run, Some(test));
            accepted.iter().any(|aim| {
                let is_of_test = aim.test().is_some_and(|it| subtests::contains(name, it));
                let is_elsewhere = aim.failure.as_ref().is_some_and(|it| Owner::of(it).is_in_other_package(&owner));
                is_of_test && !is_elsewhere && aim.is_same(detector, src)
            })
        }))
    }

    /// Asks for opinions while one of them could put the blame on us.
    fn inquire(
        &mut self,
        test: &Test,
        cause: &Cause,
        duration: Duration,
        is_flaky: bool,
    ) -> Result<Option<Blame>, Error> {
        let target = self.target;
        let begin = target.now();
        let can_select = target.command(&Run { test: Some(&test.name), ..*self.run }).is_some();
        let is_quick = duration <= tuning::MAX_SLEEPS || self.outcome.was_slowed;
        let mut situation = Situation {
            may_be_disturbed: test.may_be_disturbed,
            is_isolated: test.ran_alone && target.sharing() != Sharing::Never,
            has_plain_build: target.session().is_go(),
            can_run_in_real_time: !is_flaky && can_select && is_quick && self.run.others.is_empty(),
            repeats_in_real_time: false,
            profile: Profile::of(self.outcome),
            seeds: tuning::SEEDS,
        };
        let mut history = History::default();
        history.add(Purpose::Sample, shown_by(cause, self.outcome));
        loop {
            let opinion = match inquiry::pending(&history, situation)[..] {
                [] | [Opinion::Calm] => return Ok(verdict(&history).blame),
                // One failure of the user's own command saves all further runs.
                [Opinion::Calm, Opinion::Plain, ..] if history.has_failed(Purpose::Opinion(Opinion::Calm)) => {
                    Opinion::Plain
                }
                [first, ..] => first,
            };
            let shown = self.ask(opinion, &history, test, tuning::real_time_limit(duration))?;
            history.add(Purpose::Opinion(opinion), shown.unwrap_or(Shown::Nothing));
            if target.now() - begin > tuning::SEEDS_TIME {
                situation.seeds = 1;
            }
        }
    }

    fn ask(
        &mut self,
        opinion: Opinion,
        history: &History,
        test: &Test,
        limit: Duration,
    ) -> Result<Option<Shown>, Error> {
        let (name, checks) = (Some(&*test.name), self.target.session().checks());
        let quiet =
            Run { echo: false, jobs: None, has_started: None, is_alone: true, ..opinion.run(self.run, history) };
        if opinion == Opinion::InGroup {
            self.group = self.group.take().map_or_else(|| self.execute(&quiet), |group| Ok(Some(group)))?;
            return Ok(self.group.as_ref().map(|group| opinion.shown(group, name, checks)));
        }
        let each = if opinion.is_in_real_time() { limit } else { tuning::LONGEST_RUN };
        let each = self.target.session().options.time_limit.map_or(each, |limit| limit.min(each));
        let allowance = Some(Allowance { each, until: Duration::MAX });
        let outcome = self.execute(&Run { test: name, allowance, is_together: false, ..quiet })?;
        Ok(outcome.map(|outcome| opinion.shown(&outcome, name, checks)))
    }

    /// Returns `None` if the run cannot be simulated. It leaves no files.
    fn execute(&self, run: &Run<'_>) -> Result<Option<Outcome>, Error> {
        let folder = self.place.path().join("opinion");
        let outcome = self.target.run(&Place::new(Some(&folder), "".as_ref()).map_err(Error::Other)?, run);
        let _ = fs::remove_dir_all(&folder);
        match outcome {
            Err(Error::Refused(_)) => Ok(None),
            other => other.map(Some),
        }
    }
}
