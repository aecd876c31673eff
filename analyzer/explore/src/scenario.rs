//! Scenarios for a cluster: lists of faults and commands, which a driver in the program executes.
//!
//! A step is an injection like any other, so it is shrunk, saved and replayed in the same way.

pub mod generate;
pub mod kinds;
mod lines;
pub mod shrink;

use peerscope_detect::recorded;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, Trace};

use self::lines::Lines;
use super::plan::{Effect, Fired, Injection};
pub use peerscope_detect::course::{RAFT_SCENARIO_TEST as RAFT_TEST, SCENARIO_TEST as TEST};

/// This outlasts an election. A much longer hold would itself break the drivers' deadlines for progress.
pub(super) const LONGEST_HOLD_NS: u64 = 4_000_000_000;

/// The line of a plan that ends a scenario after its last step. Only experiments have it, so it is no [`Action`].
pub const SKIP_RECOVERY: &str = "effect=step\taction=skip-recovery\twho=0\tamount=0\tfor=0\n";

/// What a step does. `docs/reference/scenarios.md` and `docs/reference/nodes.md` describe each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Action {
    FivePeers,
    Commands,
    Isolate,
    Split,
    OneWay,
    Heal,
    Lose,
    LateRequests,
    LateReplies,
    Crash,
    CrashOnPersist,
    Restart,
    Snapshot,
    Snapshots,
    SlowService,
    SteadyCommands,
    AwaitLeader,
    LateVotes,
    LateSnapshots,
    StaleReplies,
    SlowLink,
    SlowNetwork,
    CrashOnWrite,
    Join,
    Leave,
    SelectGroup,
    Reset,
    SlowDisk,
    RestartAll,
    CrashOnNewFile,
    Admin,
    KeepWrites,
    PowerLoss,
    Operation,
    OperationBehind,
    Pause,
    DiskError,
    EmptyDisk,
    StopWrites,
}

impl Action {
    pub(super) const ALL: [(Action, &str); 39] = [
        (Action::FivePeers, "five-peers"),
        (Action::Commands, "commands"),
        (Action::Isolate, "isolate"),
        (Action::Split, "split"),
        (Action::OneWay, "one-way"),
        (Action::Heal, "heal"),
        (Action::Lose, "lose"),
        (Action::LateRequests, "late-requests"),
        (Action::LateReplies, "late-replies"),
        (Action::Crash, "crash"),
        (Action::CrashOnPersist, "crash-on-persist"),
        (Action::Restart, "restart"),
        (Action::Snapshot, "snapshot"),
        (Action::Snapshots, "snapshots"),
        (Action::SlowService, "slow-service"),
        (Action::SteadyCommands, "steady-commands"),
        (Action::AwaitLeader, "await-leader"),
        (Action::LateVotes, "late-votes"),
        (Action::LateSnapshots, "late-snapshots"),
        (Action::StaleReplies, "stale-replies"),
        (Action::SlowLink, "slow-link"),
        (Action::SlowNetwork, "slow-network"),
        (Action::CrashOnWrite, "crash-on-write"),
        (Action::Join, "join"),
        (Action::Leave, "leave"),
        (Action::SelectGroup, "select-group"),
        (Action::Reset, "reset"),
        (Action::SlowDisk, "slow-disk"),
        (Action::RestartAll, "restart-all"),
        (Action::CrashOnNewFile, "crash-on-new-file"),
        (Action::Admin, "admin"),
        (Action::KeepWrites, "keep-writes"),
        (Action::PowerLoss, "power-loss"),
        (Action::Operation, "operation"),
        (Action::OperationBehind, "operation-behind"),
        (Action::Pause, "pause"),
        (Action::DiskError, "disk-error"),
        (Action::EmptyDisk, "empty-disk"),
        (Action::StopWrites, "stop-writes"),
    ];

    pub(super) fn name(self) -> &'static str {
        Action::ALL[self as usize].1
    }

    pub(super) fn from_name(name: &str) -> Option<Action> {
        Action::ALL.iter().find(|it| it.1 == name).map(|it| it.0)
    }
}

/// One step of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Step {
    pub(super) action: Action,
    /// The peer, counted from the latest leader, or one of the three groups of a sharded service.
    pub(super) who: u64,
    /// A number of commands or entries, a percentage, or a time in ms.
    pub(super) amount: u64,
    /// The time until the next step.
    pub(super) wait_ms: u64,
}

/// Whether the text of a `plan` has any step.
pub fn has_steps(plan: &str) -> bool {
    plan.split(['\t', '\n']).any(|field| field == "effect=step")
}

/// Returns the steps that had an effect in `trace`.
pub(super) fn fired(trace: &Trace) -> impl Iterator<Item = Fired> {
    let fired = |event: Event<'_>| {
        let action = Action::from_name(event.field("action")?)?;
        let step = Step {
            action,
            who: event.field("who")?,
            amount: event.field("amount")?,
            wait_ms: event.field::<u64>("for")? / 1_000_000,
        };
        let rule = event.field::<u64>("rule")?.try_into().ok()?;
        Some(Fired { rule, exact: Injection::everywhere(Effect::Step(step)), event: event.id() })
    };
    trace.events_of(&[Kind::TestPhase]).filter_map(fired)
}

/// What has happened in a scenario, in words.
#[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Outline {
    pub steps: Vec<String>,
    /// The faults among them that the course's tester does not produce.
    pub beyond_course: Vec<String>,
    /// Whether it is about the user's own nodes, and not about a lab.
    #[serde(default)]
    pub has_nodes: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_write: Option<LostWrite>,
    /// Whether the failure has happened after the end of all faults. Only the search that has made the run needs this.
    #[serde(skip)]
    pub reaches_recovery: bool,
}

/// A change of a file without whose loss a scenario does not fail.
#[derive(Clone, serde::Serialize, serde::Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LostWrite {
    pub src: String,
    pub text: String,
    /// In how many of how many runs of the steps a failure became a pass with that line's changes kept.
    pub prevented: u64,
    pub runs: u64,
}

impl LostWrite {
    pub fn of(loss: Event<'_>) -> Option<LostWrite> {
        let text = format!("{}, because it is not synced when the power fails", loss.field::<&str>("detail")?);
        Some(LostWrite { src: loss.src()?.into(), text, prevented: 0, runs: 0 })
    }
}

/// Returns the step that syncs each change of one line at once. Its `origin` is in the event of a lost change.
pub fn keep_writes(origin: u64) -> Injection {
    Injection::everywhere(Effect::Step(Step { action: Action::KeepWrites, who: 0, amount: origin, wait_ms: 0 }))
}

impl Action {
    /// Whether it does something again when it is repeated, unlike a setting such as a slow network.
    fn is_new_each_time(self) -> bool {
        let restarts = matches!(self, Action::Restart | Action::RestartAll | Action::EmptyDisk);
        restarts || matches!(self, Action::Admin | Action::Operation | Action::OperationBehind)
    }
}

impl Outline {
    /// Returns the phases of `trace` up to the time of its failure.
    pub fn of(trace: &Trace, until_ns: u64) -> Outline {
        let mut outline =
            Outline { has_nodes: peerscope_detect::nodes::starts(trace).next().is_some(), ..Outline::default() };
        let mut lines = Lines::default();
        for phase in trace.events_of(&[Kind::TestPhase]).take_while(|phase| phase.ts() <= until_ns) {
            let action = phase.field("action").and_then(Action::from_name);
            outline.reaches_recovery |= recorded::is_recovery(phase);
            // Later phases name the new leader, the group, the crash of a node, or the call that fails.
            let is_announcement = match action {
                Some(Action::AwaitLeader | Action::SelectGroup | Action::PowerLoss | Action::CrashOnNewFile) => true,
                Some(Action::DiskError) => true,
                Some(Action::CrashOnWrite) => outline.has_nodes,
                _ => false,
            };
            if !is_announcement {
                // A phase without an action is something that has happened by itself, such as a restart after a disk error.
                let counts_twice = action.is_none_or(Action::is_new_each_time);
                lines.add(phase, counts_twice);
            }
            if outline.has_nodes {
                continue;
            }
            let Some(fault) = beyond_course(phase) else { continue };
            if !outline.beyond_course.iter().any(|other| other == fault) {
                outline.beyond_course.push(fault.into());
            }
        }
        Outline { steps: lines.texts, ..outline }
    }
}

/// Names the fault of a step, if the course's tester has none like it.
pub fn beyond_course(phase: Event<'_>) -> Option<&'static str> {
    Some(match Action::from_name(phase.field("action")?)? {
        Action::SlowLink | Action::SlowNetwork if phase.field::<u64>("amount") <= Some(27) => return None,
        Action::LateRequests | Action::LateVotes | Action::LateSnapshots | Action::SlowLink | Action::SlowNetwork => {
            "requests that are more than 27 ms late"
        }
        Action::StaleReplies => "replies that are more than 2.2 s late",
        Action::OneWay => "a one-way partition",
        Action::Isolate if recorded::is_in_group(phase) => "a partition in a group of a sharded service",
        Action::SlowService => "a slow service",
        _ => return None,
    })
}
