//! The plans that look for what a partial fix has left of a race.
//!
//! What is left usually needs more preemptions than the known failure did, each at the right point. A general search draws a
//! rank for every operation, so a line with many operations, such as a send or a loop, makes each of those orders rare. These
//! plans draw one rank for each line instead.

use super::{Aim, Seen};
use crate::order::{LAST_RANK, at_every_point};
use crate::plan::{Effect, Injection, Rule};
use crate::steering::Random;

/// A plan has at most this many lines near the failure, and as many others. Each line needs a rule for every kind of point.
const MOST_LINES: usize = 20;

/// Returns a plan that preempts tasks at the lines near the failure of `aim`, and at some others that have been `seen`. Those
/// matter too, because a function that took part can call one that did not.
pub fn reordering(aim: &Aim, seen: &Seen, seed: u64) -> Vec<Injection> {
    let mut random = Random(!seed);
    let (near, others) = seen.lines.keys().partition(|line| aim.is_near(line));
    let mut lines = some_of(near, &mut random);
    lines.extend(some_of(others, &mut random));

    let mut plan = Vec::new();
    for line in lines {
        let rule = Rule { at: Some(line.clone()), ..Rule::default() };
        let rank = 1 + random.below(LAST_RANK);
        plan.extend(at_every_point(&rule, Effect::Preempt { rank: Some(rank) }));
    }
    plan.extend(crate::choices::all(seed));
    // Some lines run only in a rare order, such as the branch of a failed `TryLock`. The census makes them seen.
    plan.push(Injection::census());
    aim.with_steps(plan)
}

/// Returns most of the `lines`, within the limit. Each line that is left out makes the right order of the others more likely.
fn some_of<'l>(mut lines: Vec<&'l String>, random: &mut Random) -> Vec<&'l String> {
    lines.retain(|_| random.below(8) != 0);
    while lines.len() > MOST_LINES {
        lines.swap_remove(random.below(lines.len() as u64) as usize);
    }
    lines
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::change::Change;
    use crate::schedule::Schedule;

    #[test]
    fn a_plan_has_few_lines_and_prefers_those_near_the_failure() {
        let source = |_: &str| Some("func Buy() {\n\tcheck()\n\tmu.Lock()\n}\n".to_owned());
        let rule = Rule { at: Some("a.go:3".into()), ..Rule::default() };
        let schedule = Schedule::of(1, true, &[Injection { rule, effect: Effect::Preempt { rank: Some(1) } }], &source);
        let aim = Aim::new(&schedule, &source, &Change::default());
        let mut seen = Seen::default();
        seen.lines.insert("a.go:2".into(), 1);
        seen.lines.extend((1..=200).map(|number| (format!("b.go:{number}"), 1)));

        let lines_of = |seed| {
            let preemptions = reordering(&aim, &seen, seed).into_iter().filter(Injection::is_preemption);
            BTreeSet::from_iter(preemptions.map(|injection| injection.rule.at.unwrap()))
        };
        let plans = Vec::from_iter((0..300).map(lines_of));
        assert!(plans.iter().all(|lines| lines.len() <= MOST_LINES + 1));
        let plans_with = |line: &str| plans.iter().filter(|lines| lines.contains(line)).count();
        assert!((240..290).contains(&plans_with("a.go:2")));
        assert!((1..60).contains(&plans_with("b.go:200")));
    }
}
