//! Draws the scenarios for nodes, which have real connections and files. Their clients run all the time.

use super::{AT_ONCE, Draft, ELECTION, Episode, HEARTBEAT, LEADER, Length, Part};
use crate::plan::Injection;
use crate::scenario::Action::{self, *};
use crate::scenario::Step;

/// The conditions of a whole run, each with its probability in percent.
const CONDITIONS: [(Action, u64); 6] =
    [(PowerLoss, 45), (LateRequests, 20), (SlowNetwork, 20), (SlowLink, 15), (SlowDisk, 25), (SteadyCommands, 15)];

/// Each kind of episode, with the percentage of runs that have it and its weight in those.
const EPISODES: [(Episode, u64, f64); 8] = [
    (Draft::commands, 100, 0.5),
    (Draft::depose_leader, 65, 5.0),
    (Draft::leave_follower_behind, 40, 2.0),
    (Draft::force_election, 30, 2.0),
    (Draft::restart_peers, 30, 2.0),
    (Draft::restart_cluster, 30, 2.0),
    (Draft::crash_at_disk, 35, 3.0),
    (Draft::any_faults, 40, 3.0),
];

/// Episodes that interrupt the others, each with the percentage of runs that have it and its most repeats.
const INTERRUPTIONS: [(Episode, u64, u64); 3] =
    [(Draft::pause_node, 30, 2), (Draft::fail_disk, 20, 2), (Draft::empty_disk, 30, 1)];

/// The steps after which a node may have to start from its disk.
const CRASHES: [Action; 6] = [Crash, Restart, RestartAll, CrashOnWrite, CrashOnNewFile, DiskError];

/// The amount of an operation is below this. The driver derives its name and its arguments from that.
const OPERATION_DRAWS: u64 = 1000;

/// Returns the steps of the scenario with this seed.
pub fn steps(seed: u64, length: Length) -> Vec<Injection> {
    let mut draft = Draft::new(seed, length);
    for (action, percent) in CONDITIONS {
        if draft.has_condition(percent) {
            let node = draft.any_peer();
            draft.add(action, node, AT_ONCE);
        }
    }
    let conditions = draft.steps.len();
    let weights = EPISODES.map(|(_, percent, weight)| if draft.chance(percent) { weight } else { 0.0 });
    for _ in 0..draft.count_episodes(6) {
        if let Some(index) = draft.random.weighted(&weights) {
            EPISODES[index].0(&mut draft);
        }
    }
    if draft.chance(40) {
        draft.add_admin(conditions);
    }
    for (episode, percent, most) in INTERRUPTIONS {
        if draft.chance(percent) {
            (0..=draft.random.below(most)).for_each(|_| draft.interrupt(conditions, episode));
        }
    }
    let is_quiet = draft.chance(25);
    if is_quiet {
        draft.stop_writes(conditions);
    }
    if draft.chance(70) {
        draft.add_operations(conditions);
    }
    for episode in [Draft::crash_in_operation, Draft::operate_while_catching_up] {
        if length != Length::Short && draft.chance(30) {
            (0..=draft.random.below(3)).for_each(|_| draft.interrupt(conditions, episode));
        }
    }
    if !is_quiet && draft.chance(12) {
        draft.miss_last_writes();
    }
    // A program that ignores such errors would fail at once, and that would hide the bugs of its protocol.
    draft.steps.retain(|step| step.action != DiskError || length != Length::Short);
    // Only a lab has a service that we can ask for a snapshot. A loss of power needs a crash.
    let has_crash = draft.steps.iter().any(|step| CRASHES.contains(&step.action));
    draft.steps.retain(|step| step.action != Snapshot && (has_crash || step.action != PowerLoss));
    draft.finish(Part::Snapshots)
}

impl Draft {
    /// The old leader keeps its clients for a while after the others have moved on.
    fn depose_leader(&mut self) {
        self.maybe(Commands, HEARTBEAT);
        let fault = self.pick(&[Isolate, Isolate, Isolate, OneWay, Split]);
        self.add_fault(fault, LEADER, AT_ONCE);
        self.maybe(Commands, AT_ONCE);
        let wait = self.pick(&[AT_ONCE, ELECTION, ELECTION]);
        self.add(AwaitLeader, LEADER, wait);
        self.maybe(Commands, ELECTION);
        self.maybe(Heal, 2 * HEARTBEAT);
    }

    /// Only what the disks hold remains.
    fn restart_cluster(&mut self) {
        self.maybe(Commands, HEARTBEAT);
        self.add(RestartAll, LEADER, HEARTBEAT);
        self.maybe(AwaitLeader, HEARTBEAT);
    }

    /// A crash that has not happened by the restart can still hit the recovery.
    fn crash_at_disk(&mut self) {
        let (node, fault) = (self.any_peer(), self.pick(&[CrashOnWrite, CrashOnNewFile]));
        if self.chance(20) {
            self.add(Crash, node, HEARTBEAT);
        }
        self.add(fault, node, AT_ONCE);
        self.maybe(Heal, AT_ONCE);
        self.add(Commands, LEADER, ELECTION);
        if self.chance(60) {
            self.add(Restart, node, HEARTBEAT);
        }
    }

    /// Puts an episode at a random place among the steps from `first` on.
    fn interrupt(&mut self, first: usize, episode: Episode) {
        let places = (self.steps.len() - first + 1) as u64;
        let later = self.steps.split_off(first + self.random.below(places) as usize);
        episode(self);
        self.steps.extend(later);
    }

    /// A pause does most harm in the middle of a request, and if the others move on meanwhile.
    fn pause_node(&mut self) {
        const REQUEST_MS: u64 = 6;
        let node = self.pick(&[LEADER, LEADER, 1, 2]);
        self.maybe(Commands, REQUEST_MS);
        self.add(Pause, node, AT_ONCE);
        self.maybe(AwaitLeader, HEARTBEAT);
        self.add(Commands, LEADER, ELECTION);
    }

    /// What a node has written after the error only matters once it reads its files again.
    fn fail_disk(&mut self) {
        let node = self.any_peer();
        self.add(DiskError, node, AT_ONCE);
        self.add(Commands, LEADER, ELECTION);
        if self.chance(60) {
            let restart = self.pick(&[Restart, RestartAll]);
            self.add(restart, node, HEARTBEAT);
        }
    }

    fn empty_disk(&mut self) {
        let node = self.any_peer();
        self.add(EmptyDisk, node, ELECTION);
    }

    /// The last few faults come after the last write.
    fn stop_writes(&mut self, first: usize) {
        let later = self.random.below(6) as usize;
        let later = self.steps.split_off(self.steps.len().saturating_sub(later).max(first));
        self.add(StopWrites, LEADER, HEARTBEAT);
        self.steps.extend(later);
    }

    /// Puts the user's operations between the steps from `first` on, so that they overlap the faults and each other.
    fn add_operations(&mut self, first: usize) {
        let percent = self.pick(&[20, 45, 65]);
        for step in self.steps.split_off(first) {
            self.steps.push(step);
            while self.chance(percent) {
                let action = self.pick(&[Operation, Operation, Operation, OperationBehind]);
                let who = if action == Operation { self.pick(&[LEADER, LEADER, 1, 2]) } else { LEADER };
                let longest_wait = self.pick(&[AT_ONCE, HEARTBEAT, 2 * HEARTBEAT]);
                self.add_operation(action, who, longest_wait);
            }
        }
    }

    fn add_operation(&mut self, action: Action, who: u64, longest_wait_ms: u64) {
        let amount = self.random.below(OPERATION_DRAWS);
        self.steps.push(Step { action, who, amount, wait_ms: self.random.below(longest_wait_ms) });
    }

    /// Maintenance such as a compaction has several writes, and a restart must complete or undo it.
    fn crash_in_operation(&mut self) {
        const OPERATION_MS: u64 = 20;
        let node = self.any_peer();
        let restart = self.pick(&[Restart, RestartAll]);
        self.add_operation(Operation, node, OPERATION_MS);
        self.add(restart, node, ELECTION);
    }

    /// A node that installs a snapshot replaces the files that an operation may be using.
    fn operate_while_catching_up(&mut self) {
        let follower = self.follower();
        self.add(Isolate, follower, AT_ONCE);
        for _ in 0..6 {
            self.add(Commands, LEADER, HEARTBEAT);
        }
        self.add(Reset, follower, AT_ONCE);
        self.add(Heal, LEADER, AT_ONCE);
        for _ in 0..3 {
            self.add_operation(Operation, follower, HEARTBEAT);
        }
        self.add(Commands, LEADER, ELECTION);
        self.add(Restart, follower, HEARTBEAT);
    }

    /// A follower has to catch up without a new write, from a leader that may have compacted its log or restarted.
    fn miss_last_writes(&mut self) {
        let follower = self.follower();
        let fault = self.pick(&[Isolate, Crash]);
        self.add(Heal, LEADER, ELECTION);
        self.add(fault, follower, AT_ONCE);
        self.add(Commands, LEADER, 2 * HEARTBEAT);
        self.add(StopWrites, LEADER, 2 * HEARTBEAT);
        for _ in 0..=self.random.below(2) {
            self.add_operation(Operation, LEADER, ELECTION);
        }
        let last = self.pick(&[Restart, RestartAll, Heal]);
        self.add(last, LEADER, HEARTBEAT);
    }

    fn any_faults(&mut self) {
        for _ in 0..3 {
            let action = self.pick(&[Commands, Heal, Isolate, Split, OneWay, Restart, Crash, Reset, Reset]);
            let (node, wait) = (self.any_peer(), self.pick(&[AT_ONCE, HEARTBEAT, ELECTION]));
            self.add_fault(action, node, wait);
        }
    }

    /// A one-way partition of nodes has either direction.
    fn add_fault(&mut self, action: Action, node: u64, longest_wait_ms: u64) {
        self.add(action, node, longest_wait_ms);
        let direction = self.random.below(2);
        self.steps.last_mut().into_iter().filter(|it| it.action == OneWay).for_each(|it| it.amount = direction);
    }

    /// Puts the user's action between the steps from `first` on. It most often goes wrong close to a fault, and the
    /// damage may only show when it is repeated.
    fn add_admin(&mut self, first: usize) {
        for step in self.steps.split_off(first) {
            self.steps.push(step);
            if self.chance(35) {
                let wait = self.pick(&[AT_ONCE, HEARTBEAT]);
                self.add(Admin, LEADER, wait);
            }
        }
        for _ in 0..self.random.below(4) {
            self.add(Heal, LEADER, ELECTION);
            self.add(Admin, LEADER, ELECTION);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::plan::Effect;
    use crate::schedule::Schedule;

    #[test]
    fn scenarios_have_each_fault_of_nodes_and_survive_their_files() {
        let mut actions = BTreeSet::new();
        for drawn in (0..200).map(|seed| steps(seed, Length::Long)) {
            actions
                .extend(drawn.iter().map(|it| if let Effect::Step(step) = it.effect { step.action } else { panic!() }));
            let schedule = Schedule::of(1, true, &drawn, &|_| None);
            assert_eq!(Schedule::parse(&schedule.to_text()), Ok(schedule));
        }
        assert!(actions.is_superset(&[Reset, SlowDisk, RestartAll, CrashOnNewFile, Admin, PowerLoss, OneWay].into()));
        assert!(actions.is_superset(&[Operation, OperationBehind, Pause, DiskError, EmptyDisk, StopWrites].into()));
        assert!(actions.is_disjoint(&[KeepWrites, Snapshot, FivePeers, Lose].into()));
    }

    #[test]
    fn short_scenarios_have_no_errors_of_disks() {
        let mut drawn = (0..200).flat_map(|seed| steps(seed, Length::Short));
        assert!(!drawn.any(|it| matches!(it.effect, Effect::Step(step) if step.action == DiskError)));
    }
}
