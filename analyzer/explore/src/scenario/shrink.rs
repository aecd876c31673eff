//! Removes the steps of a scenario that its failure does not need.

use super::{Action, Step};
use crate::plan::{Effect, Injection};

/// The limit of `wait_ms` in a schedule.
const LONGEST_WAIT_MS: u64 = 60_000;

/// Tries to remove each kind of step, and then ever shorter stretches. If some steps still fail, `fails` returns those of
/// them that had an effect.
pub fn shrink<E>(
    mut steps: Vec<Injection>,
    mut fails: impl FnMut(&[Injection]) -> Result<Option<Vec<Injection>>, E>,
) -> Result<Vec<Injection>, E> {
    for (action, _) in Action::ALL.into_iter().rev() {
        let fewer = without(&steps, |_, step| step.action == action);
        if fewer.len() < steps.len() {
            steps = fails(&fewer)?.unwrap_or(steps);
        }
    }
    let mut length = steps.len();
    while length > 1 {
        length = length.min(steps.len()).div_ceil(2);
        let mut start = 0;
        while start < steps.len() {
            match fails(&without(&steps, |index, _| (start..start + length).contains(&index)))? {
                Some(fewer) => steps = fewer,
                None => start += length,
            }
        }
    }
    Ok(steps)
}

/// The time of a removed step goes to the one before it, because an election may need that time.
fn without(steps: &[Injection], is_removed: impl Fn(usize, &Step) -> bool) -> Vec<Injection> {
    let mut kept = Vec::<Step>::new();
    for (index, injection) in steps.iter().enumerate() {
        let Effect::Step(step) = injection.effect else { continue };
        if !is_removed(index, &step) {
            kept.push(step);
        } else if let Some(last) = kept.last_mut() {
            last.wait_ms = (last.wait_ms + step.wait_ms).min(LONGEST_WAIT_MS);
        }
    }
    kept.into_iter().map(|step| Injection::everywhere(Effect::Step(step))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_needed_steps_remain_as_far_apart_as_before() {
        let step = |amount, wait_ms| {
            Injection::everywhere(Effect::Step(Step { action: Action::Commands, who: 0, amount, wait_ms }))
        };
        let is_needed = |it: &&Injection| matches!(it.effect, Effect::Step(Step { amount: 3 | 17, .. }));
        let fails =
            |steps: &[Injection]| Ok::<_, ()>((steps.iter().filter(is_needed).count() == 2).then(|| steps.to_vec()));
        assert_eq!(shrink((0..20).map(|amount| step(amount, 1)).collect(), fails), Ok(vec![step(3, 14), step(17, 3)]));
    }

    #[test]
    fn a_fault_keeps_the_steps_that_start_and_select_its_group() {
        use Action::{Crash, Join, Leave, SelectGroup};
        let step = |(action, who)| Injection::everywhere(Effect::Step(Step { action, who, amount: 0, wait_ms: 0 }));
        let all = [(Join, 1), (SelectGroup, 1), (Join, 2), (SelectGroup, 2), (Leave, 0), (Crash, 0)].map(step);
        let needed = [(Join, 2), (SelectGroup, 2), (Crash, 0)].map(step);
        let fails =
            |steps: &[Injection]| Ok::<_, ()>(needed.iter().all(|it| steps.contains(it)).then(|| steps.to_vec()));
        assert_eq!(shrink(all.to_vec(), fails), Ok(needed.to_vec()));
    }
}
