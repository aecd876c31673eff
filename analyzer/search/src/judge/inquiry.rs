//! The second opinions that a test needs if it has only failed.

use peerscope_explore::order::calm_seed;
use peerscope_explore::tuning::inquiry as tuning;
use peerscope_report::report::Options;
use peerscope_run::outcome::{Outcome, Test};
use peerscope_run::supervisor::End;
use peerscope_run::target::Run;

use super::test::{Blame, TestResult, verdict};
use crate::judge::history::{History, Opinion, Purpose, Shown};
use crate::profile::Profile;

/// Which opinions are possible, and worth their time.
#[derive(Clone, Copy, Default)]
pub(crate) struct Situation {
    /// It used files while other processes of ours were running.
    pub(crate) may_be_disturbed: bool,
    /// It ran without tests that the user's command runs before it.
    pub(crate) is_isolated: bool,
    /// The user's command builds it without our recorder.
    pub(crate) has_plain_build: bool,
    pub(crate) can_run_in_real_time: bool,
    /// Whether there is time for more than one such run.
    pub(crate) repeats_in_real_time: bool,
    pub(crate) profile: Profile,
    /// How many other seeds must fail too.
    pub(crate) seeds: u64,
}

impl Situation {
    /// Returns the opinion that is closest to the user's own command.
    pub(crate) fn plain_opinion(self) -> Opinion {
        if self.has_plain_build { Opinion::Plain } else { Opinion::InRealTime }
    }
}

/// Returns the second opinions that can still change the verdict on a test that has only failed, in the order in which to
/// ask for them. Each is a further run that undoes one way in which our runs differ from the user's.
pub(crate) fn pending(history: &History, situation: Situation) -> Vec<Opinion> {
    let verdict = verdict(history);
    if !matches!(verdict.result, TestResult::Fails | TestResult::Undecided) {
        return Vec::new();
    }
    let is_too_slow =
        !situation.profile.has_short_tests || history.has(Purpose::Opinion(Opinion::Plain), Shown::Nothing);
    // A run in real time can only confirm a failure or cast doubt on it, so a confirmed one needs none.
    let needs_real_time = situation.can_run_in_real_time && !verdict.is_confirmed && !is_too_slow;
    // A test that ran by itself may depend on the tests that the user's command runs before it.
    let may_need_group = situation.is_isolated && situation.profile.may_share_state;
    // A lab's confirmed failure is explanation enough, so it gets no calm runs, in which each task runs until it blocks.
    let needs_no_calm_runs = situation.profile.relies_on_detectors && verdict.is_confirmed;
    // One simulated run that has far outlasted the failures clears the simulator. More of them would only use up the time
    // that the run in real time needs.
    let controls = |runs| if history.has_outlasted_failures { 0 } else { runs };
    // Each opinion, with the number of runs that it should have.
    let mut wanted = [
        (Opinion::Alone, u64::from(situation.may_be_disturbed)),
        // Its first run may have left a file that later ones need. A second failure has already ruled that out.
        (Opinion::Again, u64::from(may_need_group && verdict.failed < 2)),
        (Opinion::InGroup, u64::from(may_need_group)),
        (Opinion::Calm, if needs_no_calm_runs { 0 } else { controls(tuning::CALM_RUNS) }),
        (Opinion::Plain, u64::from(needs_real_time && situation.has_plain_build)),
        // Other seeds must fail too, before a pass in real time can put the blame on the simulator.
        (Opinion::OtherSeed, if needs_real_time { controls(situation.seeds) } else { 0 }),
        (Opinion::InRealTime, u64::from(needs_real_time)),
    ];
    // Each simulated run of a test that the simulator has slowed down takes long, and one in real time decides.
    if verdict.blame == Some(Blame::Slowdown) {
        wanted.sort_by_key(|(opinion, _)| *opinion != situation.plain_opinion());
    }
    wanted.into_iter().filter(|(opinion, runs)| opinion.asked(history) < *runs).map(|(opinion, _)| opinion).collect()
}

/// Returns the run in real time that is worth repeating for a test that has only failed under Peerscope. One pass there
/// says little, if the bug is rare. Returns `None` if the test has had enough of them, or there is no time.
pub(crate) fn repeated(history: &History, situation: Situation) -> Option<Opinion> {
    let verdict = verdict(history);
    let opinion = situation.plain_opinion();
    let is_blamed_on_us = matches!(verdict.blame, Some(Blame::Simulator | Blame::Recorder | Blame::Unknown));
    let is_too_slow = history.has(Purpose::Opinion(opinion), Shown::Nothing);
    let wanted_runs = tuning::REPEATS_PER_RUN * verdict.runs;
    let has_time = situation.repeats_in_real_time && !is_too_slow;
    let needs_more = is_blamed_on_us && opinion.asked(history) < wanted_runs;
    (has_time && needs_more).then_some(opinion)
}

impl Opinion {
    pub(crate) fn is_in_real_time(self) -> bool {
        matches!(self, Opinion::Plain | Opinion::InRealTime)
    }

    fn asked(self, history: &History) -> u64 {
        history.count(|purpose, _| purpose == Purpose::Opinion(self))
    }

    /// Returns the run that gives this opinion on the `failed` one. The caller selects the tests.
    pub fn run<'r>(self, failed: &Run<'r>, history: &History) -> Run<'r> {
        // Each repetition of an opinion gets the next seed.
        let new_seed = failed.seed.map(|seed| seed.wrapping_add(1 + self.asked(history)));
        let seed = match self {
            Opinion::Alone | Opinion::Again | Opinion::InGroup => return *failed,
            Opinion::Calm => new_seed.map(calm_seed),
            Opinion::OtherSeed => new_seed,
            Opinion::Plain | Opinion::InRealTime => None,
        };
        // The variables, which carry the injections, are dropped. A run in real time keeps the user's `TMPDIR`, because a
        // test can depend on that.
        Run { seed, variables: &[], is_plain: self == Opinion::Plain, keeps_tmpdir: seed.is_none(), ..*failed }
    }

    /// Returns what the `outcome` of the run for this opinion shows about `test`. It shows nothing if it did not finish,
    /// or if it is the run of a group that did not reach that test.
    pub fn shown(self, outcome: &Outcome, test: Option<&str>, options: &Options) -> Shown {
        if matches!(outcome.end, End::Interrupted | End::TookTooLong(_)) {
            return Shown::Nothing;
        }
        let has_failed = if self == Opinion::InGroup {
            // The other tests of the group do not matter, but a process that fails outside all of them clears none.
            let parent = test.and_then(|name| name.split('/').next());
            let is_own = |ran: &Test| Some(ran.name.as_str()) == parent;
            if !outcome.tests.iter().any(is_own) {
                return Shown::Nothing;
            }
            let fails_outside_tests = outcome.has_failed(options) && outcome.failed_tests(options).next().is_none();
            fails_outside_tests || outcome.failed_tests(options).any(is_own)
        } else {
            outcome.has_failed(options)
        };
        if has_failed { Shown::Failure } else { Shown::Pass }
    }
}
