//! Groups the steps of a scenario by the kind of fault that they inject.

use std::collections::BTreeSet;

use super::Action;
use crate::plan::{Effect, Injection};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    Partitions,
    Delays,
    Resets,
    Crashes,
    PowerLoss,
    LostMessages,
    Snapshots,
}

impl FaultKind {
    pub const OF_NODES: [FaultKind; 5] =
        [FaultKind::Partitions, FaultKind::Delays, FaultKind::Resets, FaultKind::Crashes, FaultKind::PowerLoss];

    pub fn name(self) -> &'static str {
        match self {
            FaultKind::Partitions => "partitions",
            FaultKind::Delays => "delays",
            FaultKind::Resets => "resets",
            FaultKind::Crashes => "crashes",
            FaultKind::PowerLoss => "losses of power",
            FaultKind::LostMessages => "lost messages",
            FaultKind::Snapshots => "snapshots",
        }
    }

    fn of(action: Action) -> Option<FaultKind> {
        use Action::*;
        match action {
            Isolate | Split | OneWay => Some(FaultKind::Partitions),
            LateRequests | LateReplies | LateVotes | LateSnapshots | StaleReplies => Some(FaultKind::Delays),
            SlowLink | SlowNetwork | SlowDisk | SlowService | Pause => Some(FaultKind::Delays),
            Reset => Some(FaultKind::Resets),
            Crash | Restart | RestartAll => Some(FaultKind::Crashes),
            PowerLoss => Some(FaultKind::PowerLoss),
            Lose => Some(FaultKind::LostMessages),
            Snapshot | Snapshots => Some(FaultKind::Snapshots),
            // These wait for a write, which may never come.
            CrashOnPersist | CrashOnWrite | CrashOnNewFile | DiskError => None,
            FivePeers | Commands | SteadyCommands | Heal | AwaitLeader | Admin | KeepWrites => None,
            // Only some tests ask for these.
            Operation | OperationBehind | EmptyDisk => None,
            StopWrites | Join | Leave | SelectGroup => None,
        }
    }
}

/// Returns the kinds of fault that a run with this plan is sure to reach.
pub fn in_plan(plan: &[Injection]) -> BTreeSet<FaultKind> {
    let mut kinds = BTreeSet::new();
    for injection in plan {
        if let Effect::Step(step) = injection.effect {
            kinds.extend(FaultKind::of(step.action));
        }
    }
    // That step only says what a crash does.
    if !kinds.contains(&FaultKind::Crashes) {
        kinds.remove(&FaultKind::PowerLoss);
    }
    kinds
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Step;

    fn kinds_of(actions: &[Action]) -> Vec<FaultKind> {
        let step = |action: &Action| Step { action: *action, who: 0, amount: 0, wait_ms: 0 };
        let plan = Vec::from_iter(actions.iter().map(|action| Injection::everywhere(Effect::Step(step(action)))));
        Vec::from_iter(in_plan(&plan))
    }

    #[test]
    fn a_loss_of_power_needs_a_crash_that_is_sure_to_happen() {
        assert_eq!(kinds_of(&[Action::PowerLoss, Action::CrashOnWrite, Action::Split]), [FaultKind::Partitions]);
        assert_eq!(kinds_of(&[Action::PowerLoss, Action::Restart]), [FaultKind::Crashes, FaultKind::PowerLoss]);
    }
}
