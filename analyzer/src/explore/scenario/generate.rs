//! Draws scenarios by swarm testing (Groce and others, ISSTA 2012): each has only some kinds of fault. If every run had
//! all kinds, they would undo each other, as a restart does a long partition.

use super::{Action, Step};
use crate::explore::plan::{Effect, Injection};
use crate::explore::steering::Random;

/// How much of the lab a solution has. Each part includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    Elections,
    Log,
    Persistence,
    Snapshots,
}

/// The conditions of a whole run, each with the part that it needs and its probability.
const CONDITIONS: [(Action, Part, f64); 5] = [
    (Action::FivePeers, Part::Elections, 0.3),
    (Action::Lose, Part::Elections, 0.4),
    (Action::LateRequests, Part::Elections, 0.5),
    (Action::LateReplies, Part::Elections, 0.5),
    (Action::Snapshots, Part::Snapshots, 0.6),
];

/// The same for the other steps, with the weight of each in the runs that have it.
const EVENTS: [(Action, Part, f64, f64); 10] = [
    (Action::Commands, Part::Log, 1.0, 8.0),
    (Action::Heal, Part::Elections, 1.0, 2.0),
    (Action::Isolate, Part::Elections, 0.8, 4.0),
    (Action::Split, Part::Elections, 0.6, 2.0),
    (Action::OneWay, Part::Elections, 0.25, 1.0),
    (Action::Restart, Part::Persistence, 0.6, 3.0),
    (Action::Crash, Part::Persistence, 0.3, 1.0),
    (Action::CrashOnPersist, Part::Persistence, 0.3, 1.0),
    (Action::Snapshot, Part::Snapshots, 0.5, 2.0),
    (Action::SlowService, Part::Log, 0.3, 1.0),
];

/// How the steps of one run follow each other.
#[derive(Clone, Copy)]
enum Pace {
    Mixed,
    /// Commands arrive faster than a slow service applies them.
    Backlog,
    /// The next fault comes while a leader is being replaced.
    Elections,
}

impl Pace {
    fn apply(self, step: &mut Step, random: &mut Random) {
        match (self, step.action) {
            (Pace::Mixed, _) => {}
            (Pace::Backlog, Action::SlowService) => {
                step.amount *= 8;
                step.wait_ms %= 150;
            }
            (_, Action::Commands | Action::Snapshot | Action::SlowService) => step.wait_ms %= 150,
            (Pace::Elections, Action::Isolate | Action::Split | Action::OneWay) if step.who == 0 => {
                step.wait_ms = 300 + random.below(700);
            }
            _ => {}
        }
    }
}

/// Returns the steps of the scenario with this seed.
pub(crate) fn steps(seed: u64, part: Part) -> Vec<Injection> {
    let mut random = Random(seed.rotate_left(16));
    let mut has = |needed: Part, probability: f64| (random.below(100) as f64) < 100.0 * probability && needed <= part;
    let conditions = Vec::from_iter(CONDITIONS.into_iter().filter(|it| has(it.1, it.2)));
    let weights = EVENTS.map(|(_, needed, probability, weight)| if has(needed, probability) { weight } else { 0.0 });
    let mut steps = Vec::from_iter(conditions.iter().map(|it| Step { who: 0, wait_ms: 0, ..step(it.0, &mut random) }));
    for _ in 0..10 + random.below(40) {
        steps.extend(random.weighted(&weights).map(|index| step(EVENTS[index].0, &mut random)));
    }
    let pace = [Pace::Mixed, Pace::Backlog, Pace::Elections][random.below(3) as usize];
    steps.iter_mut().for_each(|step| pace.apply(step, &mut random));
    steps.into_iter().map(|step| Injection::everywhere(Effect::Step(step))).collect()
}

fn step(action: Action, random: &mut Random) -> Step {
    let amount = match action {
        Action::Commands if random.below(3) == 0 => 1 + random.below(12),
        Action::Commands | Action::Split => 1 + random.below(3),
        Action::LateRequests | Action::LateReplies => 5 + random.below(45),
        Action::Snapshots => 1 + random.below(9),
        Action::SlowService => 1 + random.below(20),
        _ => 0,
    };
    // Most faults matter most at the leader. The next step comes at once, within a heartbeat, or after an election.
    let who = if random.below(2) == 0 { 0 } else { 1 + random.below(4) };
    let longest_ms = [1, 120, 1200][random.below(3) as usize];
    Step { action, who, amount, wait_ms: random.below(longest_ms) }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::explore::schedule::Schedule;

    #[test]
    fn a_scenario_has_only_what_the_solution_supports() {
        let actions = |part| {
            let all = (0..50).flat_map(|seed| steps(seed, part));
            BTreeSet::from_iter(
                all.filter_map(|it| if let Effect::Step(step) = it.effect { Some(step.action) } else { None }),
            )
        };
        assert_eq!(actions(Part::Snapshots).len(), Action::ALL.len());
        assert!(
            actions(Part::Log)
                .is_disjoint(&[Action::Restart, Action::Crash, Action::Snapshot, Action::Snapshots].into())
        );
        assert!(!actions(Part::Elections).contains(&Action::Commands));
    }

    proptest::proptest! {
        #![proptest_config(crate::test_support::seeded())]
        #[test]
        fn a_scenario_survives_its_file(seed: u64) {
            let schedule = Schedule::of(1, true, &steps(seed, Part::Snapshots), &|_| None);
            assert_eq!(Schedule::parse(&schedule.to_text()), Ok(schedule));
        }
    }
}
