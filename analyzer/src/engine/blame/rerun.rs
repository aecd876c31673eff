//! Holds an inquiry into the failed tests of a simulated command at once. If a failure is ours, the target changes how
//! it runs that test, and the command runs again.
//!
//! The search of a suite does not use this, because it schedules the opinions like its other runs.

use std::fs;
use std::time::Duration;

use super::Judge;
use super::inquiry::{Blame, Inquiry, Opinion};
use crate::engine::causes;
use crate::explore::tuning::inquiry as tuning;
use crate::parallel::lock;
use crate::report::escape::clip;
use crate::runner::Error;
use crate::runner::outcome::{Outcome, Test};
use crate::runner::place::Place;
use crate::runner::supervisor::End;
use crate::runner::target::{Adaptation, Allowance, Run, Sharing, Target};

/// Returns the outcome of `execute`, which must do `run` in `place`, once none of its failures is known to be ours.
pub(crate) fn until_fair(
    target: &dyn Target,
    (place, run): (&Place, &Run<'_>),
    execute: impl Fn() -> Result<Outcome, Error>,
) -> Result<Outcome, Error> {
    until_fair_to(&Judge::default(), target, (place, run), execute)
}

/// The same. The simulation is not blamed for the failure of a test that `judge` knows to be flaky.
pub(in crate::engine) fn until_fair_to(
    judge: &Judge,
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
        // The simulation of the labs is proved by their testers, and a run in real time takes minutes.
        if !outcome.has_failed(session.checks()) || outcome.is_lab() || outcome.end == End::Interrupted {
            return Ok(outcome);
        }
        // A parallel run with the same failure waits for the result.
        let mut examined = lock(&session.examined);
        let (mut failure, mut confirmed) = (Failure { target, place, run, outcome: &outcome, group: None }, 0);
        for test in outcome.failed_tests(session.checks()) {
            if confirmed < tuning::MAX_CONFIRMED && examined.tests.insert(test.name.clone()) {
                *(if failure.examine(test, judge)? { &mut examined.adaptations } else { &mut confirmed }) += 1;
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
    fn examine(&mut self, test: &Test, judge: &Judge) -> Result<bool, Error> {
        let session = self.target.session();
        let failure = causes::of(End::Status(1), Some(Ok(self.outcome.report_of(test))), session.checks());
        let Some((cause, title)) = failure else { return Ok(false) };
        let is_flaky = self.run.test.is_some() && judge.knows_as_flaky(&cause);
        let Some(blame) = self.inquire(test, cause.is_assertion() && !is_flaky)? else { return Ok(false) };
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
            Blame::Simulator => Adaptation::RealTime(format!(
                "the simulation differs: it passes in real time, but fails with each seed tried ({failure})"
            )),
            Blame::Recorder => {
                note(format!("{name} passes without Peerscope, so recording it may have caused its failure"));
                return Ok(false);
            }
        };
        self.target.adapt(name, adaptation);
        Ok(true)
    }

    /// What a detector proves from the events is a bug even if a real machine seldom shows it. Only an assertion needs
    /// an opinion from real time.
    fn inquire(&mut self, test: &Test, is_unproved: bool) -> Result<Option<Blame>, Error> {
        let (target, begin) = (self.target, self.target.now());
        let (is_go, duration) = (target.session().is_go(), Duration::from_nanos(test.duration_ns.unwrap_or(0)));
        let can_select = target.command(&Run { test: Some(&test.name), ..*self.run }).is_some();
        let is_quick = duration <= tuning::MAX_SLEEPS || self.outcome.was_slowed;
        // Most failures are settled by one seed or by the plain command.
        let real = [Opinion::OtherSeed(1)].into_iter().chain(is_go.then_some(Opinion::Plain));
        let real = real.chain((2..=tuning::SEEDS).map(Opinion::OtherSeed)).chain([Opinion::InRealTime]);
        let same = [
            test.may_be_disturbed.then_some(Opinion::Alone),
            (test.ran_alone && target.sharing() != Sharing::Never).then_some(Opinion::InGroup),
        ];
        let is_comparable = is_unproved && can_select && is_quick && self.run.others.is_empty();
        let mut inquiry = Inquiry::new(same.into_iter().flatten().chain(real.filter(|_| is_comparable)));
        while let Some(opinion) = inquiry.next() {
            if matches!(opinion, Opinion::OtherSeed(2..)) && target.now() - begin > tuning::SEEDS_TIME {
                continue;
            }
            let has_passed = self.ask(opinion, test, tuning::real_time_limit(duration))?;
            if let Some(blame) = inquiry.answer(opinion, has_passed) {
                return Ok(Some(blame));
            }
        }
        Ok(None)
    }

    fn ask(&mut self, opinion: Opinion, test: &Test, limit: Duration) -> Result<Option<bool>, Error> {
        let (name, checks) = (Some(&*test.name), self.target.session().checks());
        let quiet = Run { echo: false, jobs: None, has_started: None, is_alone: true, ..opinion.run(self.run) };
        if opinion == Opinion::InGroup {
            self.group = self.group.take().map_or_else(|| self.execute(&quiet), |group| Ok(Some(group)))?;
            return Ok(self.group.as_ref().and_then(|group| opinion.has_passed(group, name, checks)));
        }
        let each = if opinion.is_in_real_time() { limit } else { tuning::LONGEST_RUN };
        let allowance = Some(Allowance { each, until: Duration::MAX });
        let outcome = self.execute(&Run { test: name, allowance, is_together: false, ..quiet })?;
        Ok(outcome.and_then(|outcome| opinion.has_passed(&outcome, name, checks)))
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
