//! Shortens a scenario that has failed, until a reader can follow it.
//!
//! Removing anything changes the later random timeouts. A shorter plan may therefore fail only with another seed.

use peerscope_explore::evidence::Count;
use peerscope_explore::plan::{Injection, Rule};
use peerscope_explore::scenario::shrink::shrink as shrink_steps;
use peerscope_run::Error;

use super::attempts::Attempts;
use super::shrink::minimize;
use super::trial::{Setup, Trial, fails_alike, reseeded};

/// With how many seeds a scenario is shrunk, and how far apart those are.
const ROUNDS: u64 = 4;
const SEED_DISTANCE: u64 = 1_000_003;
/// A scenario of this many lines gets no further round, because the search needs the time more.
const SHORT: usize = 8;

/// How often a scenario is tried without the faults that the course's tester lacks, and how often if its time is over.
const RUNS_WITHIN_COURSE: u64 = 8;
const LATE_RUNS_WITHIN_COURSE: u64 = 3;

/// Describes injections that are too many for a list of their arrivals. `lines` has a rule for each source line.
pub(crate) fn summary(lines: &[Injection]) -> Vec<String> {
    let mut texts = Vec::new();
    // The words "at times" stand for the rate and the limit of each rule.
    for delay in lines.iter().filter(|it| !it.is_preemption()) {
        let without_rate = Rule { per_million: None, limit: None, ..delay.rule.clone() };
        let plain = Injection::from(without_rate).with_effect(delay.effect);
        texts.push(format!("{plain} at times"));
    }
    if lines.iter().any(Injection::is_preemption) {
        texts.push("ready tasks run in a random order".into());
    }
    texts
}

/// Removes the steps and the delays that the failed scenario `best` does not need.
pub(crate) fn shrink(attempts: &Attempts<'_>, best: &mut Trial) -> Result<(), Error> {
    let mut setup = best.setup.clone();
    for _ in 0..ROUNDS {
        remove_delays(attempts, best, &setup)?;
        remove_steps(attempts, best, &setup)?;
        if best.scenario_length() <= SHORT {
            break;
        }
        // Removing anything changes the later random timeouts, so a shorter plan may fail only with another seed.
        setup.seed = setup.seed.wrapping_add(SEED_DISTANCE);
    }
    // If it still needs delays or preemptions, they are removed one by one.
    if !best.lines_besides_steps().is_empty() {
        remove_arrivals(attempts, best)?;
    }
    Ok(())
}

/// Runs the scenario of `best` without the faults that the course's tester lacks, until it fails alike or has had a few
/// seeds. Returns the count of those runs. There are none if the failure does not count, or if it has no such fault.
pub(crate) fn try_within_course(attempts: &Attempts<'_>, best: &Trial) -> Result<Count, Error> {
    let mut count = Count::default();
    if !best.failure_counts() {
        return Ok(count);
    }
    let goes_beyond_course = best.scenario().is_some_and(|scenario| !scenario.beyond_course.is_empty());
    if !goes_beyond_course {
        return Ok(count);
    }
    let plan = [best.steps_within_course(), best.lines_besides_steps()].concat();
    while count.failed == 0 {
        let most_runs = if attempts.budget.is_out_of_time() { LATE_RUNS_WITHIN_COURSE } else { RUNS_WITHIN_COURSE };
        if count.runs >= most_runs {
            break;
        }
        let setup = reseeded(&best.setup, count.runs);
        let Some(trial) = attempts.observe(&setup, &plan)? else { break };
        count.add(fails_alike(&trial, best));
    }
    Ok(count)
}

/// Tries the steps of a scenario alone, and then with the delays of only one line.
fn remove_delays(attempts: &Attempts<'_>, best: &mut Trial, setup: &Setup) -> Result<(), Error> {
    let steps = best.steps_before_failure();
    let lines = best.lines_besides_steps();
    if lines.is_empty() {
        return Ok(());
    }
    let needs_no_delay = shorten(attempts, best, setup, &steps)?;
    // With only one line, the plans below would repeat the one that it already has.
    if needs_no_delay || lines.len() == 1 {
        return Ok(());
    }
    for line in lines.into_iter().filter(Injection::takes_time) {
        let mut plan = steps.clone();
        plan.push(line);
        if shorten(attempts, best, setup, &plan)? {
            break;
        }
    }
    Ok(())
}

/// Removes the steps of a scenario that its failure does not need, and keeps its other injections.
fn remove_steps(attempts: &Attempts<'_>, best: &mut Trial, setup: &Setup) -> Result<(), Error> {
    shrink_steps(best.steps_before_failure(), |steps| -> Result<_, Error> {
        let plan = [steps, &best.lines_besides_steps()].concat();
        let is_shortened = shorten(attempts, best, setup, &plan)?;
        // Shrinking continues with the steps that have had an effect in the new run.
        Ok(is_shortened.then(|| best.steps_before_failure()))
    })?;
    Ok(())
}

/// Removes single delays and preemptions from a scenario, and keeps its steps.
fn remove_arrivals(attempts: &Attempts<'_>, best: &mut Trial) -> Result<(), Error> {
    let setup = best.setup.clone();
    let steps = best.steps();
    let arrivals = Vec::from_iter(best.before_failure().filter(|it| !it.is_step()));
    minimize(arrivals, |kept_arrivals| {
        let plan = [&steps, kept_arrivals].concat();
        attempts.adopt(best, &setup, &plan)
    })?;
    Ok(())
}

/// Executes `plan`, which replaces `best` if it fails alike, with a scenario that is no longer. Returns whether it has.
fn shorten(attempts: &Attempts<'_>, best: &mut Trial, setup: &Setup, plan: &[Injection]) -> Result<bool, Error> {
    if attempts.budget.is_spent(best) {
        return Ok(false);
    }
    attempts.replace(best, setup, plan, |trial, best| {
        fails_alike(trial, best) && trial.scenario_length() <= best.scenario_length()
    })
}
