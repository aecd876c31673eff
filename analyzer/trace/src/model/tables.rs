//! The tables of all objects that the events of a trace refer to, one per type: peers, tasks, locks, RPCs and so on.

use super::{
    ChannelId, ClientId, ClusterId, ConditionId, EventId, GroupId, LineId, LockId, MessageId, OnceId, PeerId, RpcId,
    SemaphoreId, SourceId, Table, TaskId, TestId, TimerId, VariableId,
};

/// The scope in which a peer's id is unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct PeerScope {
    /// The test.
    pub test: Option<TestId>,
    /// The consensus group.
    pub cluster: Option<ClusterId>,
}

/// All objects that events refer to. The ids of process-local objects are unique per file; those of messages are unique per
/// run.
#[derive(Clone, Debug, Default)]
pub struct Tables {
    /// Tests.
    pub tests: Table<TestId, ()>,
    /// Consensus groups.
    pub clusters: Table<ClusterId, ()>,
    /// Peers.
    pub peers: Table<PeerId, PeerScope>,
    /// Tasks.
    pub tasks: Table<TaskId, SourceId>,
    /// Locks.
    pub locks: Table<LockId, SourceId>,
    /// Semaphores.
    pub semaphores: Table<SemaphoreId, SourceId>,
    /// Condition variables.
    pub conditions: Table<ConditionId, SourceId>,
    /// Channels.
    pub channels: Table<ChannelId, SourceId>,
    /// Wait groups, barriers, latches.
    pub groups: Table<GroupId, SourceId>,
    /// One-time initialisations.
    pub onces: Table<OnceId, SourceId>,
    /// Timers.
    pub timers: Table<TimerId, SourceId>,
    /// Instrumented shared variables.
    pub variables: Table<VariableId, SourceId>,
    /// RPCs.
    pub rpcs: Table<RpcId, ()>,
    /// One-way messages.
    pub messages: Table<MessageId, ()>,
    /// Clients.
    pub clients: Table<ClientId, ()>,
}

/// The lifetime of a task, as far as it was recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Task {
    /// The line of its events; `None` if it recorded none.
    pub line: Option<LineId>,
    /// The first of its events.
    pub first: Option<EventId>,
    /// The last of its events.
    pub last: Option<EventId>,
    /// The first peer on whose behalf it recorded an event.
    pub peer: Option<PeerId>,
    /// The task that spawned it.
    pub parent: Option<TaskId>,
    /// `task.spawn`.
    pub spawn: Option<EventId>,
    /// `task.begin`.
    pub begin: Option<EventId>,
    /// `task.end`.
    pub end: Option<EventId>,
    /// Whether it is a daemon, which may outlive the other tasks.
    pub daemon: bool,
}
