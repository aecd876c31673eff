//! Verdicts on histories.

use proptest::prelude::*;
use proptest::sample::select;

use super::inquiry::{Situation, pending};
use super::test::{Blame, TestResult, verdict};
use crate::judge::history::Opinion::{self, *};
use crate::judge::history::{History, Purpose, Shown};
use crate::profile::Profile;

const ANY_OPINION: Situation = Situation {
    may_be_disturbed: true,
    is_isolated: true,
    has_plain_build: true,
    can_run_in_real_time: true,
    repeats_in_real_time: false,
    profile: Profile::PROGRAM,
    seeds: 3,
};

/// Completes the inquiry into a test that passes only in these opinions.
fn inquire(history: &mut History, passing: &[Opinion]) {
    while let Some(&opinion) = pending(history, ANY_OPINION).first() {
        history.add(Purpose::Opinion(opinion), if passing.contains(&opinion) { Shown::Pass } else { Shown::Failure });
    }
}

#[test]
fn only_an_experiment_in_simulation_clears_a_test() {
    for (first, passing, result, blame) in [
        (Shown::Failure, &[][..], TestResult::Fails, None),
        (Shown::Failure, &[Calm, Plain, InRealTime], TestResult::Flaky, None),
        (Shown::Failure, &[OtherSeed, Plain, InRealTime], TestResult::Flaky, None),
        (Shown::Failure, &[Plain, InRealTime], TestResult::Undecided, Some(Blame::Simulator)),
        (Shown::Failure, &[Plain], TestResult::Undecided, Some(Blame::Recorder)),
        (Shown::Proof, &[Plain, InRealTime], TestResult::Fails, None),
        (Shown::Failure, &[InGroup], TestResult::Passed, Some(Blame::Isolation)),
        (Shown::Failure, &[Alone], TestResult::Passed, Some(Blame::Neighbors)),
    ] {
        let mut history = History::default();
        history.add(Purpose::Sample, first);
        inquire(&mut history, passing);
        let verdict = verdict(&history);
        assert_eq!((verdict.result, verdict.blame, verdict.runs), (result, blame, 1), "{passing:?}");
    }
}

#[test]
fn a_control_run_that_was_cut_off_does_not_blame_the_simulator() {
    for control in [Calm, OtherSeed] {
        let mut history = History::default();
        history.add(Purpose::Sample, Shown::Failure);
        history.add(Purpose::Opinion(control), Shown::Nothing);
        history.add(Purpose::Opinion(Plain), Shown::Pass);
        assert_eq!(verdict(&history).blame, Some(Blame::Unknown));
        history.add(Purpose::Opinion(control), Shown::Failure);
        assert_eq!(verdict(&history).blame, Some(Blame::Simulator));
    }
}

#[test]
fn a_control_run_that_outlasts_the_failures_leaves_the_time_to_a_run_in_real_time() {
    let mut history = History::default();
    history.add(Purpose::Sample, Shown::Failure);
    history.add(Purpose::Opinion(Calm), Shown::Nothing);
    history.has_outlasted_failures = true;
    let situation = Situation { may_be_disturbed: false, is_isolated: false, ..ANY_OPINION };
    assert_eq!(pending(&history, situation), [Plain, InRealTime]);
    history.add(Purpose::Opinion(Plain), Shown::Pass);
    assert_eq!(verdict(&history).result, TestResult::Flaky);
}

fn purpose() -> impl Strategy<Value = Purpose> {
    let own = [Purpose::Sample, Purpose::Batch, Purpose::RealTime, Purpose::Saved, Purpose::Experiment];
    select([&own[..], &[Calm, OtherSeed, Plain, InRealTime].map(Purpose::Opinion)].concat())
}

fn shown() -> impl Strategy<Value = Shown> {
    use Shown::*;
    select(vec![Pass, Skip, Excused, Failure, SlowedFailure, Proof, Nothing])
}

fn history() -> impl Strategy<Value = History> {
    prop::collection::vec((purpose(), shown()), 0..6).prop_map(|runs| {
        let mut history = History::default();
        runs.into_iter().for_each(|(purpose, shown)| history.add(purpose, shown));
        history
    })
}

proptest! {
    #![proptest_config(peerscope_test_support::seeded())]

    #[test]
    fn passing_runs_never_turn_a_failure_into_a_pass(mut history in history(), passes in prop::collection::vec(purpose(), 0..8)) {
        history.add(Purpose::Sample, Shown::Failure);
        for purpose in passes {
            history.add(purpose, Shown::Pass);
            prop_assert!(verdict(&history).result <= TestResult::Undecided);
        }
        // These two can clear a test, but only as the answer to the inquiry.
        inquire(&mut history, &[]);
        for opinion in [Alone, InGroup] {
            history.add(Purpose::Opinion(opinion), Shown::Pass);
            prop_assert!(verdict(&history).result <= TestResult::Undecided);
        }
    }

    #[test]
    fn proved_and_saved_failures_always_count(history in history()) {
        for (purpose, shown) in [(Purpose::Sample, Shown::Proof), (Purpose::Saved, Shown::Failure)] {
            let mut history = history.clone();
            history.add(purpose, shown);
            prop_assert!(verdict(&history).result.is_failure());
        }
    }

    #[test]
    fn replays_and_experiments_are_in_no_count(mut history in history(), shown in shown()) {
        let before = verdict(&history);
        for purpose in [Purpose::Saved, Purpose::Experiment, Purpose::Opinion(Calm), Purpose::Opinion(Plain)] {
            history.add(purpose, shown);
        }
        let after = verdict(&history);
        prop_assert_eq!((before.runs, before.failed), (after.runs, after.failed));
    }
}
