//! Decides how much of the time of a search goes to plain runs, and how long each may be.

use std::time::Duration;

use peerscope_explore::tuning::suite as tuning;

use crate::suite::context::Context;
use crate::suite::state::State;
use crate::suite::test::{Role, Searched};

/// Returns the share of the time for plain runs. It grows with the tests that are too slow for many simulated runs.
pub(super) fn share(context: &Context<'_>, state: &State) -> f64 {
    let least = if state.is_searching() { tuning::PLAIN_SHARE } else { tuning::PLAIN_SHARE / 2.0 };
    least.max(tuning::STARVED_PLAIN_SHARE * fraction_of_starved_tests(context, state))
}

/// Whether a test whose simulated runs take this `usual` time is too slow for many of them.
pub(super) fn is_starved(context: &Context<'_>, usual: Duration) -> bool {
    usual > context.options.time / tuning::STARVED_RUNS
}

/// Returns the fraction of all tests that are too slow for many simulated runs, and could have runs in real time instead.
fn fraction_of_starved_tests(context: &Context<'_>, state: &State) -> f64 {
    let mut all = 0_u32;
    let mut starved = 0_u32;
    for (test, share) in state.entries() {
        if test.role != Role::Test {
            continue;
        }
        all += 1;
        let can_have_plain_runs = test.real_time.is_none() && test.situation.profile.has_short_tests;
        let is_slow = share.usual().is_some_and(|usual| is_starved(context, usual));
        if can_have_plain_runs && is_slow {
            starved += 1;
        }
    }
    f64::from(starved) / f64::from(all.max(1))
}

/// Returns the time of all workers together that plain runs may take.
fn total(context: &Context<'_>, state: &State) -> Duration {
    context.part_of_time(share(context, state) * context.options.workers as f64)
}

/// Returns the time that plain runs have taken so far.
fn spent(state: &State) -> Duration {
    let entries = state.entries().filter(|(entry, _)| entry.role.is_plain());
    entries.map(|(_, share)| share.spent).sum()
}

/// Whether `entry` is to get no further plain run (in real time, without injections): the time for those is spent, its build
/// would take too long, or it has had enough and the rest of the search is over.
pub(super) fn is_used_up(context: &Context<'_>, state: &State, entry: &Searched) -> bool {
    let spent = spent(state);
    let total = total(context, state);
    // The first plain run of each further binary needs a build. That is not time of the search, but the user still waits for
    // it.
    let needs_further_build = entry.position == 1 && !spent.is_zero();
    let is_too_late_to_build = needs_further_build && context.target.session().time_of_builds() > total * 2;
    let has_enough_runs = entry.position > tuning::PLAIN_RUNS && !state.is_searching();
    spent > total || is_too_late_to_build || has_enough_runs
}

/// Returns the longest time that a plain run of quick tests should take.
pub(super) fn longest_quick_run(context: &Context<'_>, state: &State) -> Duration {
    let tests = state.tests.iter().filter(|test| test.role == Role::Test && !test.is_subtest()).count() as u32;
    let time_for_each_run = total(context, state) / tuning::FEWEST_PLAIN_RUNS / tests.max(1);
    time_for_each_run.max(tuning::QUICK)
}

/// Returns the longest time that a plain run of a whole binary should take.
pub(super) fn longest_whole_run(context: &Context<'_>, state: &State) -> Duration {
    let binaries = state.tests.iter().filter(|entry| entry.role == Role::Plain).count() as u32;
    total(context, state) / tuning::FEWEST_WHOLE_RUNS / binaries.max(1)
}
