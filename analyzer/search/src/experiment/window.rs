//! Moves a deciding hold to the last place at which it breaks the test, so that different seeds tend to name one line.
//!
//! The *window* of a hold is the stretch of arrivals at which it does that.

use std::slice;

use peerscope_explore::pair::Watch;
use peerscope_explore::pauses::window::{self, Arrival, Held, Window};
use peerscope_explore::plan::{Effect, Injection};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_explore::{order, pauses};
use peerscope_run::Error;

use super::attempts::Attempts;
use super::reordering::bisection::leading;
use super::trial::{Trial, fails_alike};
use crate::model::Trace;

/// A way to hold up a task at any arrival.
#[derive(Clone, Copy)]
enum Hold {
    /// Preempts a thread.
    Preempt,
    /// Preempts an async task.
    PreemptTask { with_test: bool },
    /// Pauses one task.
    Pause { ns: u64 },
    /// Pauses all tasks.
    Stall { ns: u64 },
}

impl Hold {
    /// Returns the plan with this hold at `arrival`.
    fn at(self, arrival: &Arrival) -> Vec<Injection> {
        let is_stall = matches!(self, Hold::Stall { .. });
        let pause = |ns| pauses::at(&arrival.place, arrival.nth, is_stall, ns);
        match self {
            Hold::Preempt => order::at_every_point(&pause(0).rule, order::LAST),
            Hold::PreemptTask { with_test } => {
                let effect = Effect::PreemptTask { rank: Some(order::LAST_RANK), with_test };
                vec![pause(0).with_effect(effect)]
            }
            Hold::Pause { ns } | Hold::Stall { ns } => vec![pause(ns)],
        }
    }
}

/// Moves the only injection of `best` to the last place at which it breaks the test. Returns whether it has found a
/// place. A delay is then a little longer.
pub(super) fn move_to_end(attempts: &Attempts<'_>, best: &mut Trial) -> Result<bool, Error> {
    let [own] = &best.rules_by_arrival()[..] else { return Ok(false) };
    let is_pause = own.rule.duration_ns > 0 && !matches!(own.effect, Effect::Network(_));
    let is_movable = own.is_preemption() || is_pause;
    if !is_movable || !best.failure_counts() || !best.profile.moves_holds {
        return Ok(false);
    }
    // A true cause matters more than the best place, so its checks keep half of the time.
    let mut attempts = attempts.clone();
    attempts.budget.limit /= 2;

    // The failing run shows the window, and the passing one shows the arrivals that the hold has postponed.
    let window = with_census(&attempts, best, slice::from_ref(own), Window::of)?;
    let Some(window) = window.flatten() else { return Ok(false) };
    let mut held = with_census(&attempts, best, &[], |passing| window.held(passing))?.unwrap_or_default();

    if let Effect::PreemptTask { with_test, .. } = own.effect {
        held.retain(is_async);
        move_to_last(&attempts, best, &held, Hold::PreemptTask { with_test })
    } else if own.is_preemption() {
        held.retain(|it| !is_async(it));
        move_to_last(&attempts, best, &held, Hold::Preempt)
    } else {
        move_pause(&attempts, best, &held, own)
    }
}

fn is_async(held: &Held) -> bool {
    let (_line, is_async) = &held.arrival.place;
    *is_async
}

/// Moves `pause`, which is at its margin, to the last of the `held` arrivals at which it breaks the test.
fn move_pause(attempts: &Attempts<'_>, best: &mut Trial, held: &[Held], pause: &Injection) -> Result<bool, Error> {
    let margin_ns = pause.rule.duration_ns;
    let longest_ns = attempts.judge.policy.pause_ns();
    // A pause that is short enough to count must stay so.
    let most_ns = if margin_ns <= longest_ns { longest_ns } else { u64::MAX };
    let beyond_margin_ns = margin_ns + margin_ns / tuning::PRECISION + tuning::MIN_PRECISION_NS;
    let ns = beyond_margin_ns.min(most_ns);
    if pause.effect != Effect::Stall {
        return move_to_last(attempts, best, held, Hold::Pause { ns });
    }

    // A pause of one task says more than a stall of all. It must also outlast what the others do after the stall.
    let longer_ns = (ns + tuning::BRIEF_PAUSE_NS).min(most_ns);
    if move_to_last(attempts, best, held, Hold::Pause { ns: longer_ns })? {
        return Ok(true);
    }
    move_to_last(attempts, best, held, Hold::Stall { ns })
}

/// Replaces `best` by a run with `hold` at the last of the `held` arrivals at which that breaks the test. Returns
/// whether there is one.
fn move_to_last(attempts: &Attempts<'_>, best: &mut Trial, held: &[Held], hold: Hold) -> Result<bool, Error> {
    let setup = best.setup.clone();
    let fails_with_one_hold = |trial: &Trial, best: &Trial| fails_alike(trial, best) && trial.fired.len() == 1;
    // Each run that fails replaces `best`.
    let mut fails_at = |arrival: &Arrival| {
        if attempts.budget.is_spent(best) {
            return Ok(false);
        }
        attempts.replace(best, &setup, &hold.at(arrival), fails_with_one_hold)
    };
    for sample in window::samples(held).take(tuning::PLACES_OF_HOLD) {
        if fails_at(&held[sample].arrival)? {
            advance_to_end(&held[sample..], fails_at)?;
            return Ok(true);
        }
    }
    Ok(false)
}

/// Bisects for the last of the `held` arrivals at which a hold breaks the test, given that it does at the first.
fn advance_to_end(held: &[Held], mut fails_at: impl FnMut(&Arrival) -> Result<bool, Error>) -> Result<(), Error> {
    // The window can end in the middle of a loop, or in another task.
    let untried = &held[1..];
    let end = leading(untried.len(), |index| fails_at(&untried[index].arrival))?;

    // Unrelated tasks can hide that end, so the bisection goes on among the arrivals of the task that it has reached.
    let of_task = Vec::from_iter(held[end..].iter().filter(|it| it.task == held[end].task));
    let untried = &of_task[1..];
    let end = leading(untried.len(), |index| fails_at(&untried[index].arrival))?;

    // The first arrival at that line is preferred, if it fails too.
    let last = &of_task[end].arrival;
    if last.nth > 1 {
        fails_at(&Arrival { nth: 1, ..last.clone() })?;
    }
    Ok(())
}

/// Runs `plan` in the setup of `best` so that it records every arrival, and reads its trace.
fn with_census<T>(
    attempts: &Attempts<'_>,
    best: &Trial,
    plan: &[Injection],
    read: impl FnOnce(&Trace) -> T,
) -> Result<Option<T>, Error> {
    if attempts.budget.is_spent(best) {
        return Ok(None);
    }
    let mut setup = best.setup.clone();
    setup.base.push(Injection::census());
    setup.watch = Some(Watch::default());
    let Some(trial) = attempts.observe(&setup, plan)? else { return Ok(None) };
    Ok(trial.outcome.traces.first().map(read))
}
