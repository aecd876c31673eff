//! Draws scenarios by swarm testing (Groce and others, ISSTA 2012): each has only some kinds of fault. If every run had
//! all kinds, they would undo each other, as a restart does a long partition.

pub mod nodes;

use super::Action::{self, *};
use super::Step;
use crate::plan::{Effect, Injection};
use crate::steering::Random;
use crate::tuning::suite::SHORT_SCENARIOS;

/// How much of the lab a solution has. Each part includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    Elections,
    Log,
    Persistence,
    Snapshots,
}

/// How much happens in a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Length {
    Short,
    /// It has several times the episodes, but still only one start and one recovery.
    Long,
    /// It is long, and each condition is likely.
    Dense,
}

impl Length {
    /// Returns the length of the scenario at this position in a search.
    pub fn at(position: u64) -> Length {
        // The period has no factor in common with those of full runs and of the kinds of plan.
        const TURNS: [Length; 7] = {
            use Length::*;
            [Long, Dense, Long, Dense, Long, Dense, Short]
        };
        if position < SHORT_SCENARIOS { Length::Short } else { TURNS[position as usize % TURNS.len()] }
    }
}

/// A long scenario has this many times the episodes.
const LONG_FACTOR: u64 = 4;
/// In a dense scenario, each condition has at least this probability in percent.
const DENSE_PERCENT: u64 = 50;

/// The conditions of a whole run, each with its probability in percent.
const CONDITIONS: [(Action, u64); 12] = [
    (FivePeers, 15),
    (Snapshots, 50),
    (Lose, 20),
    (LateRequests, 20),
    (LateReplies, 25),
    (LateVotes, 15),
    (LateSnapshots, 25),
    (StaleReplies, 20),
    (SlowNetwork, 25),
    (SlowLink, 15),
    (SlowService, 25),
    (SteadyCommands, 25),
];

/// Conditions that are likely in one kind of run, because they matter most together, and its most episodes.
const THEMES: [(&[Action], u64); 6] = [
    (&[], 8),
    (&[], 8),
    (&[], 4),
    // A follower gets one snapshot after another, between its entries.
    (&[Snapshots, SlowLink, SteadyCommands], 3),
    (&[Snapshots, LateReplies, SlowService, SteadyCommands], 3),
    // Several candidates compete.
    (&[FivePeers, LateVotes], 4),
];

/// Adds a few steps that belong together. Drawn one by one, they would seldom follow each other closely enough.
type Episode = fn(&mut Draft);

/// Each kind of episode, with the percentage of runs that have it and its weight in those.
const EPISODES: [(Episode, u64, f64); 7] = [
    (Draft::commands, 100, 1.0),
    (Draft::replace_leader, 70, 5.0),
    (Draft::leave_follower_behind, 50, 3.0),
    (Draft::force_election, 40, 2.0),
    (Draft::restart_peers, 35, 2.0),
    (Draft::crash_while_writing, 30, 2.0),
    (Draft::any_steps, 40, 3.0),
];

/// The limits of a wait: none, about a heartbeat, and an election.
const AT_ONCE: u64 = 1;
const HEARTBEAT: u64 = 150;
const ELECTION: u64 = 1000;
const LEADER: u64 = 0;
const GROUPS: u64 = 3;

/// Returns the steps of the scenario with this seed.
pub fn steps(seed: u64, part: Part, length: Length) -> Vec<Injection> {
    let mut draft = Draft::new(seed, length);
    let (theme, episodes) = draft.pick(&THEMES);
    draft.conditions(theme);
    let weights = draft.weights();
    for _ in 0..draft.count_episodes(episodes) {
        draft.episode(&weights);
    }
    draft.finish(part)
}

/// The same for a sharded service. Each episode follows a change of the configuration, so its faults meet moving shards.
pub fn sharded_steps(seed: u64, part: Part, length: Length) -> Vec<Injection> {
    let mut draft = Draft::new(seed, length);
    let theme = draft.pick::<&[Action]>(&[&[], &[SteadyCommands], &[SteadyCommands, Lose]]);
    draft.conditions(theme);
    draft.steps.retain(|step| step.action != FivePeers);
    draft.add(Commands, LEADER, ELECTION / 2);
    let weights = draft.weights();
    let mut joined = vec![0];
    for _ in 0..draft.count_episodes(6) {
        draft.change_groups(&mut joined);
        if draft.chance(25) {
            draft.restart_group();
        } else if draft.chance(70) {
            draft.episode(&weights);
        }
    }
    draft.finish(part)
}

/// Returns the last part of the lab that the steps among `injections` need.
pub fn part_used_by(injections: &[Injection]) -> Option<Part> {
    let part = |injection: &Injection| match &injection.effect {
        Effect::Step(step) => Some(needed_for(step.action)),
        _ => None,
    };
    injections.iter().filter_map(part).max()
}

/// Returns the part of the lab without which a correct solution cannot survive `action`.
fn needed_for(action: Action) -> Part {
    match action {
        Commands | SteadyCommands | SlowService | Join | Leave | SelectGroup => Part::Log,
        Operation | OperationBehind | StopWrites => Part::Log,
        Crash | CrashOnPersist | CrashOnWrite | Restart => Part::Persistence,
        RestartAll | CrashOnNewFile | SlowDisk | KeepWrites | PowerLoss | DiskError | EmptyDisk => Part::Persistence,
        Snapshot | Snapshots | LateSnapshots => Part::Snapshots,
        FivePeers | AwaitLeader | Isolate | Split | OneWay | Heal | Lose | Reset | Admin | Pause => Part::Elections,
        LateRequests | LateReplies | LateVotes | StaleReplies | SlowLink | SlowNetwork => Part::Elections,
    }
}

struct Draft {
    random: Random,
    steps: Vec<Step>,
    is_orderly: bool,
    length: Length,
}

impl Draft {
    fn new(seed: u64, length: Length) -> Draft {
        Draft { random: Random(seed.rotate_left(16)), steps: Vec::new(), is_orderly: false, length }
    }

    /// Draws the number of episodes, of which a short scenario has at `most` so many.
    fn count_episodes(&mut self, most: u64) -> u64 {
        let count = 1 + self.random.below(most);
        if self.length == Length::Short { count } else { count * LONG_FACTOR }
    }

    /// Draws whether the scenario has a condition with this usual probability.
    fn has_condition(&mut self, percent: u64) -> bool {
        self.chance(if self.length == Length::Dense { percent.max(DENSE_PERCENT) } else { percent })
    }

    fn finish(self, part: Part) -> Vec<Injection> {
        let supported = self.steps.into_iter().filter(|step| needed_for(step.action) <= part);
        supported.map(|step| Injection::everywhere(Effect::Step(step))).collect()
    }

    fn conditions(&mut self, theme: &[Action]) {
        // Some solutions fail whenever two requests overtake each other, which would hide their other bugs.
        self.is_orderly = self.chance(25);
        for (action, percent) in CONDITIONS {
            let reorders = matches!(action, Lose | LateRequests | SlowNetwork | SlowLink);
            let is_drawn = self.has_condition(if theme.contains(&action) { 85 } else { percent });
            if is_drawn && !(self.is_orderly && reorders) {
                let follower = self.follower();
                self.add(action, follower, AT_ONCE);
            }
        }
    }

    fn weights(&mut self) -> [f64; EPISODES.len()] {
        EPISODES.map(|(_, percent, weight)| if self.chance(percent) { weight } else { 0.0 })
    }

    fn episode(&mut self, weights: &[f64]) {
        if let Some(index) = self.random.weighted(weights) {
            EPISODES[index].0(self);
        }
    }

    /// A group joins or leaves, but never the last one. The next faults are in a group that gains or loses shards.
    fn change_groups(&mut self, joined: &mut Vec<u64>) {
        let group = self.pick(&Vec::from_iter((0..GROUPS).filter(|group| *joined != [*group])));
        let action = if joined.contains(&group) { Leave } else { Join };
        joined.retain(|other| *other != group);
        let target = if self.chance(50) { group } else { self.pick(joined) };
        if action == Join {
            joined.push(group);
        }
        let wait = self.pick(&[HEARTBEAT, ELECTION, 2 * ELECTION]);
        self.maybe(Commands, AT_ONCE);
        self.add(action, group, wait);
        self.add(SelectGroup, target, AT_ONCE);
    }

    /// Only what the group has persisted remains.
    fn restart_group(&mut self) {
        for peer in 0..3 {
            self.add(Restart, peer, AT_ONCE);
        }
        self.add(Commands, LEADER, ELECTION);
    }

    fn commands(&mut self) {
        self.add(Commands, LEADER, HEARTBEAT);
        self.add(Commands, LEADER, ELECTION / 2);
    }

    /// Leaves entries that only some peers have, as in Figure 8 of the Raft paper.
    fn replace_leader(&mut self) {
        self.maybe(Commands, HEARTBEAT);
        let fault = if self.has_five_peers() && self.chance(50) { Split } else { Isolate };
        self.add(fault, LEADER, AT_ONCE);
        self.maybe(Commands, AT_ONCE);
        self.add(AwaitLeader, LEADER, AT_ONCE);
        self.maybe(Commands, 2 * HEARTBEAT);
        self.maybe(Heal, 2 * HEARTBEAT);
    }

    /// The follower catches up, perhaps by a snapshot, while new entries arrive.
    fn leave_follower_behind(&mut self) {
        let follower = self.follower();
        self.maybe(Commands, HEARTBEAT);
        self.add(Isolate, follower, AT_ONCE);
        self.add(Commands, LEADER, 2 * HEARTBEAT);
        self.maybe(Snapshot, AT_ONCE);
        self.add(Heal, LEADER, HEARTBEAT);
        self.add(Commands, LEADER, 2 * HEARTBEAT);
    }

    /// A follower deposes the leader with its higher term, and that leader may win again.
    fn force_election(&mut self) {
        let (follower, fault) = (self.follower(), self.pick(&[Isolate, OneWay]));
        self.add(fault, follower, ELECTION);
        self.maybe(Commands, ELECTION);
        self.add(Heal, LEADER, 2 * HEARTBEAT);
        self.add(AwaitLeader, LEADER, HEARTBEAT);
    }

    fn restart_peers(&mut self) {
        for _ in 0..=self.random.below(3) {
            let (peer, wait) = (self.any_peer(), self.pick(&[AT_ONCE, HEARTBEAT]));
            self.add(Restart, peer, wait);
        }
        self.maybe(AwaitLeader, HEARTBEAT);
        self.maybe(Commands, 2 * HEARTBEAT);
    }

    fn crash_while_writing(&mut self) {
        let (peer, fault) = (self.any_peer(), self.pick(&[CrashOnWrite, CrashOnWrite, CrashOnPersist]));
        self.add(fault, peer, AT_ONCE);
        self.maybe(Heal, AT_ONCE);
        self.add(Commands, LEADER, ELECTION / 2);
        self.add(Restart, peer, HEARTBEAT);
    }

    fn any_steps(&mut self) {
        for _ in 0..3 {
            let action = self.pick(&[Commands, Heal, Isolate, Split, OneWay, Restart, Crash, Snapshot, SlowService]);
            let (peer, wait) = (self.any_peer(), self.pick(&[AT_ONCE, HEARTBEAT, ELECTION]));
            self.add(action, peer, wait);
        }
    }

    fn maybe(&mut self, action: Action, longest_wait_ms: u64) {
        if self.chance(55) {
            self.add(action, LEADER, longest_wait_ms);
        }
    }

    fn add(&mut self, action: Action, who: u64, longest_wait_ms: u64) {
        let amount = self.pick(match action {
            Commands if self.is_orderly => &[1],
            Commands => &[1, 1, 2, 2, 3, 5, 9],
            SteadyCommands => &[30, 70, 130, 300],
            Split => &[0, 1, 2, 3],
            LateRequests | LateReplies => &[5, 15, 30, 50],
            LateVotes | LateSnapshots => &[30, 50, 70],
            StaleReplies => &[10, 30],
            SlowNetwork => &[10, 25, 60, 120],
            SlowLink => &[100, 200, 400],
            Snapshots => &[1, 2, 3, 4, 6, 9],
            SlowService => &[5, 20, 60, 150],
            CrashOnWrite => &[1, 2, 2, 3, 4, 6],
            CrashOnNewFile => &[1, 1, 2, 3, 4, 5, 7, 10, 14],
            SlowDisk => &[20, 100, 300],
            PowerLoss => &[0, 1],
            Pause => &[1, 2, 3, 3, 5, 8],
            DiskError => &[0, 0, 1, 2, 2, 3],
            _ => &[0],
        });
        self.steps.push(Step { action, who, amount, wait_ms: self.random.below(longest_wait_ms) });
    }

    fn has_five_peers(&self) -> bool {
        self.steps.first().is_some_and(|step| step.action == FivePeers)
    }

    /// Prefers one follower, because many bugs need several faults at the same peer.
    fn follower(&mut self) -> u64 {
        self.pick(if self.has_five_peers() { &[1, 1, 1, 2, 3, 4] } else { &[1, 1, 2] })
    }

    fn any_peer(&mut self) -> u64 {
        if self.chance(40) { LEADER } else { self.follower() }
    }

    fn chance(&mut self, percent: u64) -> bool {
        self.random.below(100) < percent
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.random.below(items.len() as u64) as usize]
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::schedule::Schedule;

    #[test]
    fn a_scenario_has_only_what_the_solution_supports() {
        let actions = |part| {
            let all = (0..200).flat_map(|seed| steps(seed, part, Length::Short));
            BTreeSet::from_iter(
                all.filter_map(|it| if let Effect::Step(step) = it.effect { Some(step.action) } else { None }),
            )
        };
        let of_one_group = Action::ALL.into_iter().map(|it| it.0).filter(|action| *action < Join);
        assert_eq!(actions(Part::Snapshots), BTreeSet::from_iter(of_one_group));
        assert!(
            actions(Part::Log)
                .is_disjoint(&[Action::Restart, Action::Crash, Action::Snapshot, Action::Snapshots].into())
        );
        assert!(!actions(Part::Elections).contains(&Action::Commands));
    }

    #[test]
    fn later_scenarios_are_several_times_as_long_and_some_are_dense() {
        let all = |length| Vec::from_iter((0..200).flat_map(|seed| steps(seed, Part::Snapshots, length)));
        let count_slow = |steps: &[Injection]| {
            steps.iter().filter(|it| matches!(it.effect, Effect::Step(step) if step.action == SlowNetwork)).count()
        };
        let [short, long, dense] = [Length::Short, Length::Long, Length::Dense].map(all);
        assert!(long.len() > 3 * short.len());
        assert!(count_slow(&dense) > count_slow(&long) * 3 / 2);
        assert!((0..SHORT_SCENARIOS).all(|position| Length::at(position) == Length::Short));
    }

    #[test]
    fn groups_join_and_leave_but_one_always_remains() {
        let mut actions = BTreeSet::new();
        for seed in 0..200 {
            let mut joined = BTreeSet::from([0]);
            for injection in sharded_steps(seed, Part::Log, Length::at(seed + 200)) {
                let Effect::Step(step) = injection.effect else { panic!("{injection} is not a step") };
                match step.action {
                    Join => assert!(joined.insert(step.who)),
                    Leave => assert!(joined.remove(&step.who) && !joined.is_empty()),
                    _ => {}
                }
                actions.insert(step.action);
            }
        }
        assert!(actions.is_superset(&[Join, Leave, SelectGroup, Isolate, Lose].into()));
        assert!(actions.is_disjoint(&[FivePeers, Restart, Snapshots].into()));
    }

    proptest::proptest! {
        #![proptest_config(peerscope_test_support::seeded())]
        #[test]
        fn a_scenario_survives_its_file(seed: u64) {
            let length = Length::at(seed % 600);
            for drawn in [steps(seed, Part::Snapshots, length), sharded_steps(seed, Part::Snapshots, length)] {
                let schedule = Schedule::of(1, true, &drawn, &|_| None);
                assert_eq!(Schedule::parse(&schedule.to_text()), Ok(schedule));
            }
        }
    }
}
