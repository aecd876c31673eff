//! Finds out whether a failure depends on the time of day.

use peerscope_explore::choices::{self, Choice};
use peerscope_explore::plan::{Effect, Injection};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::Attempts;
use super::probes::Probe;
use super::trial::{Setup, Trial, reseeded};

pub(super) fn is_clock(injection: &Injection) -> bool {
    matches!(injection.effect, Effect::Choose { kind: Choice::Clock, .. })
}

/// Whether the pauses of `best` only break its test at its phase of the wall clock, such as just before a second turns.
/// Without pauses, the answer is no.
pub(super) fn is_phase_needed(attempts: &Attempts<'_>, best: &Trial) -> Result<bool, Error> {
    if best.delays() == 0 {
        return Ok(false);
    }
    let setup = &best.setup;
    let plan = with_longer_pauses(best.rules_by_arrival(), attempts.judge.pause_ns);
    // The test must pass at each time that is well before the next second.
    for phase in choices::far_from_turn() {
        let mut at_other_time = setup.clone();
        at_other_time.base.insert(0, phase);
        if attempts.probe(best, &at_other_time, &plan)? != Probe::Passes {
            return Ok(false);
        }
    }

    // Those passes can be chance, because another time also changes what the program derives from it. Most runs at the
    // failure's own time must therefore fail. They get other seeds only if a rule fixes the time, because otherwise the
    // seed chooses it.
    let has_rule_for_time = setup.base.iter().any(is_clock);
    let mut failures = 0;
    for number in 1..=tuning::OTHER_SEEDS {
        let at_same_time = if has_rule_for_time { reseeded(setup, number) } else { setup.clone() };
        if attempts.probe(best, &at_same_time, &plan)? == Probe::FailsAlike {
            failures += 1;
        }
    }
    Ok(2 * failures > tuning::OTHER_SEEDS)
}

/// Doubles the pauses of `plan`. They have been shortened until they barely break the test, so any change could let it
/// pass. None grows beyond `longest_ns`, where a failure would not count.
fn with_longer_pauses(mut plan: Vec<Injection>, longest_ns: u64) -> Vec<Injection> {
    for injection in &mut plan {
        let own_ns = injection.rule.duration_ns;
        if own_ns < longest_ns {
            injection.rule.duration_ns = (2 * own_ns).min(longest_ns);
        }
    }
    plan
}

/// Moves the clock from the turn of a day to that of an ordinary second, if the failure allows that.
pub(super) fn avoid_midnight(attempts: &Attempts<'_>, best: &mut Trial) -> Result<(), Error> {
    let own_plan = best.rules_by_arrival();
    let plan = Vec::from_iter(own_plan.iter().map(choices::without_midnight));
    // The rule for the clock can be among the injections, or among the rules that the setup adds to every plan.
    let base = Vec::from_iter(best.setup.base.iter().map(choices::without_midnight));
    if base == best.setup.base && plan == own_plan {
        return Ok(());
    }
    let setup = Setup { base, ..best.setup.clone() };
    // The test must pass at the new time without the injections, so that they are still what decides.
    if attempts.probe(best, &setup, &[])? == Probe::Passes {
        attempts.adopt(best, &setup, &plan)?;
    }
    Ok(())
}
