//! The kinds of gaps, fixes and failed checks that other code decides by. Their sentences are only for people.

use std::fmt;
use std::ops::Deref;

/// What a coverage gap is about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GapKind {
    /// Nothing treats it specially.
    #[default]
    Other,
    /// The events after the end of the trace are unknown.
    Ends(Ending),
    /// Some peers have lost events while recording.
    LostEvents,
    /// Some events have no usable value in the field of this name.
    Unreadable(&'static str),
    /// The program should record another field or event.
    Unrecorded,
    /// The same for the fields of Raft's messages, which automatic instrumentation finds by their names.
    MessageFields,
    /// The program should call another of our Rust macros.
    MissingMacro,
    /// The same for `reply_used!`.
    ReplyUses,
    /// The locks that the Rust simulator infers can prove only a hang.
    InferredLocks,
    /// Liveness is not checked, because delays were injected.
    Delays,
    /// A type looks like Raft's state, but is not recorded.
    UnrecognizedRaft,
    /// Some recorded Raft state is wrong, also in the events before the gap.
    WrongMapping(Mapping),
    /// One of the project's own rules has checked less than it should.
    Rule {
        /// How much less.
        shortfall: Shortfall,
        /// Whether it has no events, or lacks their fields or values.
        lacks_input: bool,
    },
}

impl GapKind {
    /// The part of the state mapping that this gap says is wrong.
    pub fn wrong_mapping(self) -> Option<Mapping> {
        if let GapKind::WrongMapping(part) = self { Some(part) } else { None }
    }
}

/// Why a trace ends before its program does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Ending {
    /// A file has no end.
    #[default]
    Truncated,
    /// A supervisor has recorded that it ended the run.
    Stopped,
    /// The trace is an imported log.
    LastLine,
}

impl Ending {
    /// Says so, as in "a task waits where ...".
    pub fn clause(self) -> &'static str {
        match self {
            Ending::Truncated | Ending::LastLine => "the trace is truncated",
            Ending::Stopped => "the run was stopped",
        }
    }
}

/// A part of the mapping from a program's fields to Raft's state, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mapping {
    /// The log and its indexes.
    Log,
    /// All of it.
    Whole,
}

/// What one coverage gap means for its rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shortfall {
    /// The rule has events, but the recorder's limits have kept it from checking any.
    Total,
    /// Some events are not checked.
    Partial,
    /// The rule matches nothing, but it could match lines that the recorder cannot see.
    Hidden,
    /// The rule matches nothing.
    NoEvents,
}

impl Shortfall {
    /// Whether the rule has had no event.
    pub fn matches_nothing(self) -> bool {
        matches!(self, Shortfall::Hidden | Shortfall::NoEvents)
    }
}

/// What the fix of a finding says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum FixKind {
    /// Any other advice, or none.
    #[default]
    Other,
    /// No finding explains the failure. The text is what the trace does show, and may be empty.
    CauseUnknown(String),
    /// Snapshots and entries reach a service out of order. All ways in which they can are one bug.
    DeliverInOrder,
    /// A write is acknowledged too early. All such writes are one bug.
    AcknowledgeAfterCommit,
    /// A read is stale. All such reads are one bug.
    ReadThroughMajority,
    /// A task is blocked in a call that is not tracked, so no event has the line of that call.
    FindUntrackedCall,
}

/// What to change. Its text is empty unless the trace shows the premise of some advice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fix {
    kind: FixKind,
    text: String,
}

impl Fix {
    /// Returns the fix of this kind, with its sentence.
    pub fn of(kind: FixKind) -> Fix {
        let text = match &kind {
            FixKind::Other => "",
            FixKind::CauseUnknown(fact) if fact.is_empty() => "cause unknown",
            FixKind::CauseUnknown(fact) => &format!("cause unknown; {fact}"),
            FixKind::DeliverInOrder => {
                "deliver snapshots and entries in the order in which they are chosen under the lock: a snapshot only \
                 if it ends after lastApplied, and then the entry after it (section 7)"
            }
            FixKind::AcknowledgeAfterCommit => {
                "acknowledge a write only once a majority has stored it, and the entry committed at its index is its own"
            }
            FixKind::ReadThroughMajority => {
                "answer a read only after a majority has replied to a request that was sent for it"
            }
            FixKind::FindUntrackedCall => {
                "find the call with `peerscope run --native-stacks`, or import the locks of `std::sync` from \
                 `peerscope::sync`, which tracks them"
            }
        };
        Fix { text: text.to_owned(), kind }
    }

    /// Returns the fix of a finding whose cause is unknown. `fact` is what the trace does show, and may be empty.
    pub fn cause_unknown(fact: &str) -> Fix {
        Fix::of(FixKind::CauseUnknown(fact.to_owned()))
    }

    /// What it says.
    pub fn kind(&self) -> &FixKind {
        &self.kind
    }

    /// Withdraws the advice.
    pub fn clear(&mut self) {
        *self = Fix::default();
    }
}

impl<T: Into<String>> From<T> for Fix {
    fn from(text: T) -> Fix {
        Fix { kind: FixKind::Other, text: text.into() }
    }
}

impl Deref for Fix {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for Fix {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(out)
    }
}

/// A failed check of one of our scenario drivers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// In a lab, the first write after a restart has erased the snapshot.
    ErasedSnapshot,
    /// In a lab, a write has saved a log and a snapshot that do not belong together.
    TornWrite,
    /// In a lab, a snapshot and an entry have reached the service out of order.
    SnapshotOrder,
    /// In a lab, the Raft has given its service something else that is wrong.
    WrongDelivery,
    /// Nodes do not work before the first fault.
    FailsWithoutFaults,
    /// Two nodes have applied different commands at one index.
    NodesDisagree,
    /// A node does not return a write that was acknowledged.
    UnreadWrite,
    /// The system has not recovered in time after the last fault.
    NoRecovery,
}

impl Check {
    /// Whether a lab's driver has seen a peer break a rule of Raft.
    pub fn is_broken_rule(self) -> bool {
        matches!(self, Check::ErasedSnapshot | Check::TornWrite | Check::SnapshotOrder | Check::WrongDelivery)
    }

    /// Whether its deadline only begins after the last fault.
    pub fn follows_faults(self) -> bool {
        matches!(self, Check::UnreadWrite | Check::NoRecovery)
    }
}

/// What a test observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// A panic, or an exit in a peer.
    Crash,
    /// A data race.
    Race,
    /// A client got a value or an error that it should not have.
    WrongValue,
    /// Peers disagree on an entry, or committed one that they should not have.
    Divergence,
    /// Entries are applied out of order.
    ApplyOrder,
    /// No leader is elected.
    NoLeader,
    /// A peer leads or keeps a term that it should not.
    WrongLeader,
    /// An entry is not committed in time.
    NoAgreement,
    /// The test does not finish.
    Hang,
    /// A client or a controller keeps sending to a group of the sharded lab that no longer exists.
    RemovedGroup,
    /// A log or a snapshot is too large.
    Size,
    /// The peers send too many RPCs or bytes.
    RpcCount,
    /// None of the above.
    Other,
}
