//! Defines [`Look`], the kinds of blocks on the timeline: Raft roles, waits, lock holds, single events and others. A
//! block's kind determines its color.

/// The kind of a block. [`crate::render::colors`] defines a style for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[repr(u8)]
pub enum Look {
    /// A peer is a follower.
    Follower,
    /// A peer is a candidate.
    Candidate,
    /// A peer is the leader.
    Leader,
    /// A peer is a pre-candidate: it checks whether it could win an election.
    PreCandidate,
    /// A peer is a learner, a non-voting member.
    Learner,
    /// A peer's role is unknown, or is none of the above.
    OtherRole,
    /// A peer is not running.
    Down,
    /// No leader of a cluster can reach a majority, as far as the trace shows.
    NoLeader,
    /// Two leaders of one term can each reach a majority.
    TwoLeaders,
    /// A message that was sent, and is not known to be lost.
    Sent,
    /// A message that was sent and lost.
    Lost,
    /// A task is alive.
    Alive,
    /// Tasks of one spawn site are alive; `Block::depth` and the height show how many.
    Tasks,
    /// An async task is polled: it runs.
    Polled,
    /// A task waits for a lock.
    WaitsForLock,
    /// A task waits for the reply of an RPC.
    WaitsForReply,
    /// A task waits for another to end.
    WaitsForTask,
    /// A task sleeps, or waits for a timer.
    Sleeps,
    /// A task waits for something else: a condition, a channel, a group, permits.
    WaitsForOther,
    /// A lock is held, and no task waits for it.
    Held,
    /// A lock is held while others wait for it.
    HeldContended,
    /// A lock is held in shared (read) mode.
    HeldShared,
    /// Several tasks hold an exclusive lock at once, which is a bug in the lock or in the trace.
    HeldByTwo,
    /// Tasks wait for a lock. `Block::depth` is their number.
    Queue,
    /// Values are buffered in a channel. `Block::depth` and the height show how many.
    Stored,
    /// Tasks wait to send on a channel.
    WaitToSend,
    /// Tasks wait to receive from a channel.
    WaitToReceive,
    /// A shared variable has a value.
    Value,
    /// A client's operation on the system under test, from its call to its response.
    Operation,
    /// A client's operation that failed, or whose outcome is unknown.
    OperationUnclear,
    /// A phase of a test.
    Phase,
    /// A step of the tester, such as a call of `one`.
    Step,
    /// The network drops, delays or reorders messages, but no peer is cut off.
    Unreliable,
    /// The phase or step in which a test failed, or the event that ended a failed test.
    Failed,
    /// An injected fault: an interval if it lasts, as a partition does, and otherwise a single event.
    Fault,
    /// A period whose content is unknown because events were lost.
    Missing,
    /// An event: a vote.
    Vote,
    /// An event: the log was appended to, truncated, committed, applied, compacted.
    Log,
    /// An event: the term rose, state was persisted or restored.
    Term,
    /// An event: a line that the program wrote (`dprintf!`, foreign `tracing`).
    Line,
    /// An event: a reply was acted on.
    ReplyUsed,
    /// An event: an invariant was checked.
    Invariant,
    /// An event: a value was received, a shared variable read.
    Read,
    /// An event: a shared variable was written.
    Write,
    /// Any other event.
    Other,
}

impl Look {
    /// All looks.
    #[cfg(test)]
    pub(crate) const ALL: [Look; 46] = {
        use Look::*;
        [
            Follower,
            Candidate,
            Leader,
            PreCandidate,
            Learner,
            OtherRole,
            Down,
            NoLeader,
            TwoLeaders,
            Sent,
            Lost,
            Alive,
            Tasks,
            Polled,
            WaitsForLock,
            WaitsForReply,
            WaitsForTask,
            Sleeps,
            WaitsForOther,
            Held,
            HeldContended,
            HeldShared,
            HeldByTwo,
            Queue,
            Stored,
            WaitToSend,
            WaitToReceive,
            Value,
            Operation,
            OperationUnclear,
            Phase,
            Step,
            Unreliable,
            Failed,
            Fault,
            Missing,
            Vote,
            Log,
            Term,
            Line,
            ReplyUsed,
            Invariant,
            Read,
            Write,
            Other,
            WaitsForTask,
        ]
    };

    /// Whether this is a Raft role.
    pub(crate) fn is_role(self) -> bool {
        use Look::{Candidate, Follower, Leader, Learner, OtherRole, PreCandidate};
        matches!(self, Follower | Candidate | Leader | PreCandidate | Learner | OtherRole)
    }

    /// Whether a block of this kind is expected to end, as waits and holds are. A role that is still open at the end of
    /// the trace is normal.
    pub(crate) fn should_end(self) -> bool {
        use Look::{
            Held, HeldByTwo, HeldContended, HeldShared, Operation, WaitsForLock, WaitsForOther, WaitsForReply,
            WaitsForTask,
        };
        let is_wait = matches!(self, WaitsForLock | WaitsForReply | WaitsForTask | WaitsForOther | Operation);
        is_wait || matches!(self, Held | HeldByTwo | HeldContended | HeldShared)
    }
}
