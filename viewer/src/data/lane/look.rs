//! Defines [`Look`], the kinds of blocks on the timeline: Raft roles, waits, lock holds, single events and others. A
//! block's kind determines its color and pattern.

/// What a block shows; [`crate::render::colors`] has a row for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[repr(u8)]
pub enum Look {
    /// A peer follows.
    Follower,
    /// A peer seeks to be elected.
    Candidate,
    /// A peer leads.
    Leader,
    /// A peer asks whether it would be elected.
    PreCandidate,
    /// A peer learns and has no vote.
    Learner,
    /// A peer has a role that the vocabulary does not know.
    OtherRole,
    /// A peer is not running.
    Down,
    /// A task lives.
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
    /// A lock is held, and nobody waits for it.
    Held,
    /// A lock is held while others wait for it.
    HeldContended,
    /// A lock is held to read by several.
    HeldShared,
    /// A lock that excludes all others is had by several at once: a fault of the lock, or of the trace.
    HeldByTwo,
    /// Tasks wait for a lock; `Block::depth` says how many.
    Queue,
    /// Values are in a channel; `Block::depth` says how many, and so does its height.
    Stored,
    /// Tasks wait to send on a channel.
    WaitToSend,
    /// Tasks wait to receive from a channel.
    WaitToReceive,
    /// A shared variable has a value.
    Value,
    /// A client's operation on the system under test, from its call to its answer.
    Operation,
    /// The same of one that failed, or of which nobody knows whether it was done.
    OperationUnclear,
    /// A part of a test.
    Phase,
    /// The part of a test in which it failed; also its failed end, as an event without length.
    Failed,
    /// A test's fault that lasts (a partition); also one that does not, as an event without length.
    Fault,
    /// It is not known what was here: events were lost.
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
    /// A peer's log reaches up to an index, which gives the height.
    LogLength,
    /// A peer has committed up to an index, which gives the height.
    Committed,
    /// A peer has applied up to an index, which gives the height.
    Applied,
}

impl Look {
    /// Whether a peer has a role here.
    pub(crate) fn is_role(self) -> bool {
        use Look::{Candidate, Follower, Leader, Learner, OtherRole, PreCandidate};
        matches!(self, Follower | Candidate | Leader | PreCandidate | Learner | OtherRole)
    }

    /// Whether it is one of the lines that tell how far a peer is with its log.
    pub(crate) fn is_level(self) -> bool {
        matches!(self, Look::LogLength | Look::Committed | Look::Applied)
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
