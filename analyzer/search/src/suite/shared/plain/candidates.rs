//! Finds the tests of a binary that suit a plain run, and estimates how long each takes in real time.

use std::time::Duration;

use peerscope_explore::tuning::suite as tuning;

use super::budget;
use crate::judge::history::{Purpose, Shown};
use crate::suite::context::Context;
use crate::suite::members::{self, Member};
use crate::suite::state::State;
use crate::suite::test::{Role, Searched};

/// Returns the tests of a binary that pass in simulation and are short enough for real time, each with its time in
/// simulation.
fn passing(state: &State, binary: Option<usize>) -> Vec<Member<'_>> {
    let mut members = members::passing(state, binary);
    members.retain(|member| {
        let test = member.test;
        let has_no_failure = test.ledger.failures.is_empty() && test.verdict().blame.is_none();
        member.is_simulated() && has_no_failure && test.situation.profile.has_short_tests
    });
    members
}

/// Returns the tests for a run of a whole binary. The time of each is only that of its sleeps.
pub(super) fn all(state: &State, binary: Option<usize>) -> Vec<Member<'_>> {
    let mut members = passing(state, binary);
    for member in &mut members {
        member.time = member.test.simulated_time;
    }
    members
}

/// Returns the tests of a binary that have not failed and may be quick, each with its likely time.
pub(super) fn quick<'s>(context: &Context<'_>, state: &'s State, binary: Option<usize>) -> Vec<Member<'s>> {
    let longest = budget::longest_quick_run(context, state);
    let mut quick = Vec::new();
    for member in passing(state, binary) {
        if let Some(time) = likely_time(context, &member, longest) {
            quick.push(Member { time, ..member });
        }
    }
    // A test whose first simulated run does not end may still be quick in real time.
    let patience = context.part_of_time(tuning::SHARE_BEFORE_PLAIN);
    for (index, (test, share)) in state.entries().enumerate() {
        let is_stuck = share.too_short.is_some_and(|waited| waited > patience);
        if is_stuck && test.id.binary == binary && can_try_before_first_run(test) {
            quick.push(Member { index, test, time: longest });
        }
    }
    quick
}

/// Returns how long `member` is likely to take in real time, or `None` if that is more than `longest`.
///
/// A test that may be slow only because it is simulated gets `longest`, until a run in real time has shown otherwise.
fn likely_time(context: &Context<'_>, member: &Member<'_>, longest: Duration) -> Option<Duration> {
    let sleeps = member.test.simulated_time;
    let estimate = member.time + sleeps;
    if estimate <= longest {
        return Some(estimate);
    }
    // A small suite has time to find out whether only the simulation is slow. A starved test has little else.
    let is_worth_a_try = longest > tuning::QUICK || budget::is_starved(context, member.time);
    let has_time_to_try = is_worth_a_try && longest > sleeps;
    if has_time_to_try && !is_slow(member.test) { Some(longest) } else { None }
}

/// Whether `test` has not finished a simulated run, and nothing is known against a plain one.
fn can_try_before_first_run(test: &Searched) -> bool {
    let is_simulated_test = test.role == Role::Test && test.real_time.is_none() && !test.id.is_scenario();
    let has_no_result = test.runs() == 0 && test.ledger.failures.is_empty();
    is_simulated_test && has_no_result && !is_slow(test)
}

/// Whether a plain run of `test` has been stopped for taking too long.
fn is_slow(test: &Searched) -> bool {
    test.history.has(Purpose::Plain, Shown::Nothing)
}
