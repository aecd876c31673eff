//! Records the runs that were cut off without a failure: for taking too long, at the end of the search, or by a signal.

use std::fs;
use std::time::Duration;

use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::kinds;
use peerscope_explore::shares::Ending;
use peerscope_explore::tuning::suite as tuning;
use peerscope_report::report::verdicts::Verdict;

use crate::campaign::Done;
use crate::judge::history::{Opinion, Shown};
use crate::suite::context::Context;
use crate::suite::kind::RunKind;
use crate::suite::lost::Loss;
use crate::suite::state::State;
use crate::suite::test::{Recipe, Role, Searched, agenda};

/// Adds a run of the entry at `index` that was cut off to the history, and plans what follows from it.
///
/// Returns how the run counts in the shares of time.
pub(super) fn set_aside(context: &Context<'_>, state: &mut State, index: usize, kind: RunKind, done: &Done) -> Ending {
    let is_search_over = context.clock.is_over();
    // The tests of this binary do not all fit in the time of a plain run.
    if state.tests[index].role == Role::Whole {
        state.shares.tests[index].is_settled = true;
    }
    let owner = owner(state, index, kind, done);
    let usual = state.shares.tests[owner].usual();
    let test = &mut state.tests[owner];
    test.history.add(kind.purpose(), Shown::Nothing);
    test.history.may_hang |= may_hang(done) || test.is_scenario() && may_loop(done, usual);
    let runs_only_this_test = !kind.is_shared() && kind != RunKind::Opinion(Opinion::InGroup);
    test.history.has_outlasted_failures |= runs_only_this_test && outlasts_failures(test, done, usual);
    // The rest applies only to a test's own runs. The time of these others says nothing about how long the test takes.
    if kind.is_shared() || matches!(kind, RunKind::List | RunKind::Opinion(_)) {
        return Ending::Other;
    }

    if kind == RunKind::First {
        test.planned.push_front(RunKind::First);
    } else if kind == RunKind::Search && context.options.has_plain_runs {
        suspect_hang(test, done);
    }
    // The end of the search stops whatever is running, so that run was not too long.
    if is_search_over {
        return Ending::SetAside;
    }
    // A first run is not lost, because it is tried again.
    if kind != RunKind::First {
        test.lost.add(Loss::TookTooLong, &kinds::in_plan(&done.origin));
    }
    // The test is too long as a whole, but its subtests may fit one by one.
    if !done.outcome.subtests.is_empty() && test.can_list_subtests() {
        agenda::list_subtests(test);
        return Ending::Other;
    }
    Ending::SetAside
}

/// Keeps the longest run of each test that was cut off. Returns `done` unless it is that one.
pub(super) fn keep_longest(state: &mut State, index: usize, kind: RunKind, mut done: Done) -> Option<Done> {
    let owner = owner(state, index, kind, &done);
    let test = &mut state.tests[owner];
    done.outcome.traces.clear();
    test.cut_off += 1;
    if test.stopped.as_ref().is_some_and(|longest| longest.took >= done.took) {
        return Some(done);
    }
    if let Some(shorter) = test.stopped.replace(done) {
        let _ = fs::remove_dir_all(shorter.folder);
    }
    None
}

/// Whether a run was well on its way to the limit at which it would have failed as a hang.
fn may_hang(done: &Done) -> bool {
    done.run.time_limit.is_some_and(|limit| done.took >= limit.mul_f64(tuning::SHARE_OF_POSSIBLE_HANG))
}

/// Whether a scenario has taken so much longer than the `usual` ones that the system may have been in a loop.
fn may_loop(done: &Done, usual: Option<Duration>) -> bool {
    usual.is_some_and(|usual| done.took >= tuning::SCENARIO_OUTLIER.max(usual * tuning::OUTLIER_FACTOR))
}

/// Whether a run of a `test` that has only failed has got far beyond those failures, which take the `usual` time.
///
/// A stress test ends at its first lost race, so only the runs that would have passed are slow enough to be cut off.
fn outlasts_failures(test: &Searched, done: &Done, usual: Option<Duration>) -> bool {
    let Some(usual) = usual.filter(|_| test.has_only_failed()) else { return false };
    let is_simulated = done.run.seed.is_some();
    // A delay can keep a run busy before it gets to the failure.
    let has_delay = done.origin.iter().any(Injection::takes_time);
    is_simulated && !has_delay && done.took >= tuning::MIN_OUTLIER.max(usual * tuning::OUTLIER_FACTOR)
}

/// Returns the index of the test that was running when a run of the entry at `index` was cut off, or else `index`.
fn owner(state: &State, index: usize, kind: RunKind, done: &Done) -> usize {
    if !kind.is_shared() {
        return index;
    }
    let Some(name) = running_test(done) else { return index };
    state.position(done.run.binary, name).unwrap_or(index)
}

/// Returns the name of the test that was running when a run was cut off. If the output does not show that, it is the run's
/// only test, or its first one if the run may hang. Otherwise it is unknown.
fn running_test(done: &Done) -> Option<&str> {
    if let Some(unfinished) = done.outcome.tests.iter().find(|test| test.verdict == Verdict::Unknown) {
        return Some(&unfinished.name);
    }
    let has_one_test = done.others.is_empty();
    if has_one_test || may_hang(done) { done.test.as_deref() } else { None }
}

/// Plans to repeat a run that was set aside with a long limit, to see whether it hangs. A test gets one such run.
fn suspect_hang(test: &mut Searched, done: &Done) {
    // A delay can make a run slow, and so can the faults of a lab, whose tests are not short.
    let has_delay = done.origin.iter().any(Injection::takes_time);
    if has_delay || !test.situation.profile.has_short_tests {
        return;
    }
    // Such a run of a stress test was on its way to a pass. Its second opinions need the time that a repetition would take.
    if test.history.has_outlasted_failures {
        return;
    }
    // The long limit follows from the test's usual time, which needs a finished run.
    if test.overlong.is_none() && test.runs() > 0 {
        test.overlong = done.run.seed.map(|seed| Recipe { seed, injections: done.origin.clone() });
        test.planned.push_back(RunKind::Overlong);
    }
}
