//! Holds an inquiry into the failed tests of a simulated command at once. If a failure is ours, the target changes how
//! it runs that test, and the command runs again.
//!
//! The search of a suite does not use this, because it schedules the opinions like its other runs.

use std::fs;
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::tuning::inquiry as tuning;
use peerscope_report::report::escape::clip;
use peerscope_run::Error;
use peerscope_run::go::subtests;
use peerscope_run::outcome::{Outcome, Test};
use peerscope_run::place::Place;
use peerscope_run::session::Examined;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Adaptation, Allowance, Run, Sharing, Target};
use peerscope_trace::parallel::lock;

use super::causes::{self, Cause};
use super::identity::Owner;
use super::judge::history::{History, Opinion, Purpose, Shown};
use super::judge::inquiry::{self, Situation};
use super::judge::run::shown_by;
use super::judge::test::{Blame, verdict};
use super::profile::Profile;
use super::saved;

/// How many characters of a failure's message a note shows.
const TITLE_LENGTH: usize = 200;

/// Returns the outcome of `execute`, which must do `run` in `place`, once none of its failures is known to be ours.
pub fn until_fair(
    target: &dyn Target,
    (place, run): (&Place, &Run<'_>),
    execute: impl Fn() -> Result<Outcome, Error>,
) -> Result<Outcome, Error> {
    let none_is_flaky = |_: &Cause| false;
    until_fair_to(&none_is_flaky, target, (place, run), execute)
}

/// Repeats `execute`, which must do `run` in `place`, until none of its failures is known to come from how we run the
/// tests. The simulation is not blamed for the failure of a test that `is_flaky` in that way.
pub(crate) fn until_fair_to(
    is_flaky: &dyn Fn(&Cause) -> bool,
    target: &dyn Target,
    (place, run): (&Place, &Run<'_>),
    execute: impl Fn() -> Result<Outcome, Error>,
) -> Result<Outcome, Error> {
    // Only a simulated failure gets second opinions, the further runs that show whether it is ours. The search of a
    // suite, whose runs have an allowance, schedules those itself.
    if run.seed.is_none() || run.allowance.is_some() {
        return execute();
    }
    let session = target.session();
    let inputs = place.entries();
    loop {
        let adaptations_before = lock(&session.examined).adaptations;
        let outcome = execute()?;
        if !outcome.has_failed(session.checks()) || outcome.end == End::Interrupted {
            return Ok(outcome);
        }
        // The lock is held during the further runs, so that a parallel run with the same failure waits for their result.
        let mut examined = lock(&session.examined);
        let mut failure = Failure { target, place, run, outcome: &outcome, group: None };
        failure.examine_new_tests(&mut examined, is_flaky)?;
        // Another execution can end differently only if the target has changed how it runs a test, here or for a parallel
        // run.
        let has_adapted = examined.adaptations != adaptations_before;
        if !has_adapted || session.is_interrupted() {
            return Ok(outcome);
        }
        place.clear(&inputs);
    }
}

/// A run in which tests have failed.
struct Failure<'a> {
    target: &'a dyn Target,
    place: &'a Place,
    run: &'a Run<'a>,
    outcome: &'a Outcome,
    /// The run with all tests of each package in one process, which is an opinion on each of them.
    group: Option<Outcome>,
}

impl Failure<'_> {
    /// Finds out for each failed test that is not yet among those `examined` whether its failure is ours. Counts there
    /// how often the target has changed the way in which it runs a test.
    fn examine_new_tests(&mut self, examined: &mut Examined, is_flaky: &dyn Fn(&Cause) -> bool) -> Result<(), Error> {
        // The failures that are the program's. After a few of them, further runs would only delay the report.
        let mut confirmed = 0;
        for test in self.outcome.failed_tests(self.target.session().checks()) {
            if confirmed >= tuning::MAX_CONFIRMED {
                break;
            }
            let is_new = examined.tests.insert(test.name.clone());
            if !is_new {
                continue;
            }
            if self.examine(test, is_flaky)? {
                examined.adaptations += 1;
            } else {
                confirmed += 1;
            }
        }
        Ok(())
    }

    /// Finds out whether the failure of `test` is ours. Returns whether the target now runs it in another way.
    fn examine(&mut self, test: &Test, is_flaky: &dyn Fn(&Cause) -> bool) -> Result<bool, Error> {
        let Some((cause, title)) = self.failure_of(test) else { return Ok(false) };
        // A test that spins is stopped when we give up on it, so its duration says nothing about the time that it needs.
        let spins =
            self.outcome.report_of(test).findings.iter().any(|it| it.failure.as_ref().is_some_and(|it| it.spins));
        let duration_ns = if spins { 0 } else { test.duration_ns.unwrap_or(0) };
        let duration = Duration::from_nanos(duration_ns);
        let Some(blame) = self.inquire(test, &cause, duration, is_flaky)? else { return Ok(false) };
        self.adapt(&test.name, blame, &one_line(&cause, &title))
    }

    /// Tells the user what has the `blame` for a `failure` of the test with this `name`, and changes how the target runs
    /// that test. Returns whether there is such a change.
    fn adapt(&self, name: &str, blame: Blame, failure: &str) -> Result<bool, Error> {
        let session = self.target.session();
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
                // A pass in real time does not clear a test, unless the user has accepted its simulated failure.
                if !self.is_accepted(name)? {
                    lock(&session.undecided).insert(name.to_owned());
                }
                Adaptation::RealTime(format!("{} ({failure})", blame.reason()))
            }
            Blame::Recorder | Blame::Slowdown | Blame::Unknown => {
                note(format!("the failure of {name} may be our doing: {}", blame.reason()));
                return Ok(false);
            }
        };
        self.target.adapt(name, adaptation);
        Ok(true)
    }

    /// Returns the root cause and the message of a failed `test`.
    fn failure_of(&self, test: &Test) -> Option<(Cause, String)> {
        let report = self.outcome.report_of(test);
        causes::of(End::Status(1), Some(Ok(report)), self.target.session().checks())
    }

    /// Whether a failure is accepted for each test of this name that has failed. All of them will run in real time.
    fn is_accepted(&self, name: &str) -> Result<bool, Error> {
        let session = self.target.session();
        let accepted = saved::aims(&saved::accepted(session)?, session);
        let mut namesakes = self.outcome.failed_tests(session.checks()).filter(|test| test.name == name);
        Ok(namesakes.all(|test| self.is_among(test, &accepted)))
    }

    /// Whether the failure of `test` is one of the `accepted` ones.
    fn is_among(&self, test: &Test, accepted: &[Aim]) -> bool {
        let Some((cause, _)) = self.failure_of(test) else { return false };
        let (detector, src) = cause.finding();
        let run = Run { test: Some(&test.name), ..*self.run };
        let owner = Owner::of_failed(self.target, &run, Some(test));
        accepted.iter().any(|aim| {
            // Each `aim` describes one accepted failure. It must be of this test or a subtest, in this package, with this
            // cause.
            let is_of_test = aim.test().is_some_and(|it| subtests::contains(&test.name, it));
            let is_in_other_package = aim.failure.as_ref().is_some_and(|it| Owner::of(it).is_in_other_package(&owner));
            is_of_test && !is_in_other_package && aim.is_same(detector, src)
        })
    }

    /// Gets second opinions on `test`, which has failed after this `duration`. Each is a further run that undoes one way
    /// in which our runs differ from the user's. Returns the part of Peerscope that they blame, or `None` if the failure
    /// is the program's.
    fn inquire(
        &mut self,
        test: &Test,
        cause: &Cause,
        duration: Duration,
        is_flaky: &dyn Fn(&Cause) -> bool,
    ) -> Result<Option<Blame>, Error> {
        let is_known_as_flaky = self.run.test.is_some() && is_flaky(cause);
        let begin = self.target.now();
        let mut situation = self.situation(test, duration);
        // The test has passed in a simulation before, so a pass in real time could not put the blame on the simulator.
        if is_known_as_flaky {
            situation.can_run_in_real_time = false;
        }
        let mut history = History::default();
        history.add(Purpose::Sample, shown_by(cause, self.outcome));
        while let Some(opinion) = next_opinion(&history, situation) {
            let shown = self.ask(opinion, &history, test, tuning::real_time_limit(duration))?;
            history.add(Purpose::Opinion(opinion), shown.unwrap_or(Shown::Nothing));
            // Once the time for other seeds is over, one of them is enough.
            if self.target.now() - begin > tuning::SEEDS_TIME {
                situation.seeds = 1;
            }
        }
        Ok(verdict(&history).blame)
    }

    /// Says which further runs are possible to check the failure of `test`, which has failed after this `duration`.
    fn situation(&self, test: &Test, duration: Duration) -> Situation {
        let only_this_test = Run { test: Some(&test.name), ..*self.run };
        let can_select = self.target.command(&only_this_test).is_some();
        // A test that sleeps for long would keep the user waiting in real time. The duration of a busy test, which the
        // simulator has slowed down, is not spent in sleeps.
        let is_quick = duration <= tuning::MAX_SLEEPS || self.outcome.was_slowed;
        Situation {
            may_be_disturbed: test.may_be_disturbed,
            is_isolated: test.ran_alone && self.target.sharing() != Sharing::Never,
            has_plain_build: self.target.session().is_go(),
            can_run_in_real_time: can_select && is_quick && self.run.others.is_empty(),
            repeats_in_real_time: false,
            profile: Profile::of(self.outcome),
            seeds: tuning::SEEDS,
        }
    }

    /// Executes the further run of `test` that gives this `opinion`. Returns what it shows, or `None` if it cannot be
    /// simulated.
    fn ask(
        &mut self,
        opinion: Opinion,
        history: &History,
        test: &Test,
        limit_in_real_time: Duration,
    ) -> Result<Option<Shown>, Error> {
        let session = self.target.session();
        let name = Some(test.name.as_str());
        // The run shows no output, and no other process of ours can disturb it.
        let quiet =
            Run { echo: false, jobs: None, has_started: None, is_alone: true, ..opinion.run(self.run, history) };
        // A test that has shared its process must do so again, or it would also escape the state of the other tests.
        let is_in_group = opinion == Opinion::InGroup || opinion == Opinion::Alone && !test.ran_alone;
        // One run of all tests together answers this for each failed test, so it is executed only once.
        if is_in_group {
            if self.group.is_none() {
                self.group = self.execute(&quiet)?;
            }
            return Ok(self.group.as_ref().map(|group| Opinion::InGroup.shown(group, name, session.checks())));
        }

        let mut limit = if opinion.is_in_real_time() { limit_in_real_time } else { tuning::LONGEST_RUN };
        if let Some(users_limit) = session.options.time_limit {
            limit = limit.min(users_limit);
        }
        let allowance = Some(Allowance { each: limit, until: Duration::MAX });
        let outcome = self.execute(&Run { test: name, allowance, ..quiet })?;
        Ok(outcome.map(|outcome| opinion.shown(&outcome, name, session.checks())))
    }

    /// Executes `run`, and leaves no files. Returns `None` if it cannot be simulated.
    fn execute(&self, run: &Run<'_>) -> Result<Option<Outcome>, Error> {
        let folder = self.place.path().join("opinion");
        let place = Place::new(Some(&folder), "".as_ref()).map_err(Error::Other)?;
        let outcome = self.target.run(&place, run);
        let _ = fs::remove_dir_all(&folder);
        match outcome {
            Ok(outcome) => Ok(Some(outcome)),
            Err(Error::Refused(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }
}

/// Returns the further run of a failed test to make next, or `None` if no further one could put the blame on us.
fn next_opinion(history: &History, situation: Situation) -> Option<Opinion> {
    match inquiry::pending(history, situation)[..] {
        // A calm run, in which each task runs until it blocks, can only show that the test is flaky.
        [] | [Opinion::Calm] => None,
        // After one calm run has failed, the user's own command goes next. One failure of that saves all further runs.
        [Opinion::Calm, Opinion::Plain, ..] if history.has_failed(Purpose::Opinion(Opinion::Calm)) => {
            Some(Opinion::Plain)
        }
        [first, ..] => Some(first),
    }
}

/// Describes a failure by its source line, if that is known, and the beginning of its message.
fn one_line(cause: &Cause, title: &str) -> String {
    let message = clip(title.lines().next().unwrap_or_default(), TITLE_LENGTH);
    match cause.finding() {
        (_, Some(src)) => format!("{src}: {message}"),
        (_, None) => message.to_string(),
    }
}
