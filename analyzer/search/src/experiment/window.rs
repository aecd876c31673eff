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
use peerscope_trace::model::Trace;

use super::attempts::Attempts;
use super::reordering::bisection::leading;
use super::trial::{Trial, fails_alike};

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
    /// Returns the plan that holds up the task of `arrival` in this way.
    fn at(self, arrival: &Arrival) -> Vec<Injection> {
        let is_stall = matches!(self, Hold::Stall { .. });
        let pause = |ns| pauses::at(&arrival.place, arrival.nth, is_stall, ns);
        match self {
            // A preemption takes only the line and the arrival from a pause of no length.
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
    let [injection] = &best.rules_by_arrival()[..] else { return Ok(false) };
    let is_pause = injection.rule.duration_ns > 0 && !matches!(injection.effect, Effect::Network(_));
    let is_movable = injection.is_preemption() || is_pause;
    // In a lab, the same injection at another line would be a different fault.
    if !is_movable || !best.failure_counts() || !best.profile.moves_holds {
        return Ok(false);
    }
    // A true cause matters more than the best place, so its checks keep half of the time.
    let mut attempts = attempts.clone();
    attempts.budget.limit /= 2;

    // The failing run shows the window, the stretch in which the task is held up. The passing run, which has no
    // injection, shows the arrivals that this has postponed. Those are the places to try.
    let window = with_census(&attempts, best, slice::from_ref(injection), Window::of)?;
    let Some(window) = window.flatten() else { return Ok(false) };
    let mut postponed = with_census(&attempts, best, &[], |passing| window.held(passing))?.unwrap_or_default();

    // A preemption of an async task moves only to arrivals of async tasks, and that of a thread only to those of threads.
    if let Effect::PreemptTask { with_test, .. } = injection.effect {
        postponed.retain(is_async);
        move_to_last(&attempts, best, &postponed, Hold::PreemptTask { with_test })
    } else if injection.is_preemption() {
        postponed.retain(|it| !is_async(it));
        move_to_last(&attempts, best, &postponed, Hold::Preempt)
    } else {
        move_pause(&attempts, best, &postponed, injection)
    }
}

fn is_async(held: &Held) -> bool {
    let (_line, is_async) = &held.arrival.place;
    *is_async
}

/// Moves `pause`, which is as short as the failure allows, to the last of the `held` arrivals at which it breaks the
/// test. Returns whether there is one.
fn move_pause(attempts: &Attempts<'_>, best: &mut Trial, held: &[Held], pause: &Injection) -> Result<bool, Error> {
    let margin_ns = pause.rule.duration_ns;
    let longest_that_counts_ns = attempts.judge.pause_ns;
    // A pause that is short enough to count must stay so.
    let most_ns = if margin_ns <= longest_that_counts_ns { longest_that_counts_ns } else { u64::MAX };
    // That shortest length is known only roughly, so the pause grows by the tolerance of its measurement.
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
    // A few samples look for any arrival that fails. A bisection then finds the last one from there.
    for sample in window::samples(held).take(tuning::PLACES_OF_HOLD) {
        if fails_at(&held[sample].arrival)? {
            advance_to_end(&held[sample..], fails_at)?;
            return Ok(true);
        }
    }
    Ok(false)
}

/// Bisects for the last of the `held` arrivals at which holding up a task breaks the test, given that it does at the
/// first. It returns no result, because `fails_at` keeps each run that fails.
fn advance_to_end(held: &[Held], mut fails_at: impl FnMut(&Arrival) -> Result<bool, Error>) -> Result<(), Error> {
    // The arrivals that fail can end in the middle of a loop, or in another task. `end` is the index of the last of them.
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

/// Runs `plan` in the setup of `best` so that it records every arrival, and reads its trace. Returns `None` if the budget
/// is spent, or if the run does not finish or has no trace.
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
