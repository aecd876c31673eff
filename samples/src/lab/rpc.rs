//! The request and reply types of Raft's three RPCs, with fields named as in Figures 2 and 13 of the Raft paper.

/// One command in the log, with the term of the leader that accepted it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entry {
    /// The term in which a leader accepted the command.
    pub term: u64,
    /// The command for the state machine.
    pub command: String,
}

/// A candidate asks for a vote.
#[derive(Clone, Debug)]
pub struct RequestVoteArgs {
    /// The term of the election.
    pub term: u64,
    /// The candidate that requests the vote.
    pub candidate: usize,
    /// The index of the candidate's last entry.
    pub last_log_index: u64,
    /// The term of the candidate's last entry.
    pub last_log_term: u64,
}

/// The reply to a [`RequestVoteArgs`].
#[derive(Clone, Debug)]
pub struct RequestVoteReply {
    /// The voter's current term.
    pub term: u64,
    /// Whether the candidate has the vote.
    pub granted: bool,
}

/// A leader sends entries, or none of them as a heartbeat.
#[derive(Clone, Debug)]
pub struct AppendEntriesArgs {
    /// The leader's term.
    pub term: u64,
    /// The index of the entry before the new ones.
    pub prev_log_index: u64,
    /// The term of the entry before the new ones.
    pub prev_log_term: u64,
    /// The new entries.
    pub entries: Vec<Entry>,
    /// The leader's commit index.
    pub leader_commit: u64,
}

/// The reply to an [`AppendEntriesArgs`].
#[derive(Clone, Debug)]
pub struct AppendEntriesReply {
    /// The follower's current term.
    pub term: u64,
    /// Whether the follower has the entry before the new ones, and hence now the new ones.
    pub success: bool,
    /// After a failure, the index from which the leader should retry.
    pub retry_from: u64,
}

/// The state of a state machine after all commands up to an index. The default is the initial state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// The index of the last command that is in it.
    pub last_index: u64,
    /// The term of that command's entry.
    pub last_term: u64,
    /// The serialized state, which only the state machine can interpret.
    pub state: String,
}

/// A leader sends a snapshot instead of entries that it has discarded.
#[derive(Clone, Debug)]
pub struct InstallSnapshotArgs {
    /// The leader's term.
    pub term: u64,
    /// The snapshot to install.
    pub snapshot: Snapshot,
}

/// The reply to an [`InstallSnapshotArgs`].
#[derive(Clone, Debug)]
pub struct InstallSnapshotReply {
    /// The follower's current term.
    pub term: u64,
}

/// A request from one peer to another.
#[derive(Clone, Debug)]
pub enum Request {
    /// A candidate asks for a vote.
    RequestVote(RequestVoteArgs),
    /// A leader replicates its log.
    AppendEntries(AppendEntriesArgs),
    /// A leader sends a snapshot of the entries that it has discarded.
    InstallSnapshot(InstallSnapshotArgs),
}

/// The reply to the [`Request`] of the same name.
#[derive(Clone, Debug)]
pub enum Reply {
    /// Whether the vote was given.
    RequestVote(RequestVoteReply),
    /// Whether the entries were accepted.
    AppendEntries(AppendEntriesReply),
    /// The snapshot was installed, or was not needed.
    InstallSnapshot(InstallSnapshotReply),
}

/// The name of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// See [`Request::RequestVote`].
    RequestVote,
    /// See [`Request::AppendEntries`].
    AppendEntries,
    /// See [`Request::InstallSnapshot`].
    InstallSnapshot,
}

impl Method {
    /// The name, as the paper has it.
    pub fn name(self) -> &'static str {
        match self {
            Method::RequestVote => "RequestVote",
            Method::AppendEntries => "AppendEntries",
            Method::InstallSnapshot => "InstallSnapshot",
        }
    }
}

impl Request {
    /// Which call this is.
    pub fn method(&self) -> Method {
        match self {
            Request::RequestVote(_) => Method::RequestVote,
            Request::AppendEntries(_) => Method::AppendEntries,
            Request::InstallSnapshot(_) => Method::InstallSnapshot,
        }
    }

    /// The term in which the caller sent it.
    pub fn term(&self) -> u64 {
        match self {
            Request::RequestVote(args) => args.term,
            Request::AppendEntries(args) => args.term,
            Request::InstallSnapshot(args) => args.term,
        }
    }
}
