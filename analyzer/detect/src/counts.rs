//! The counts that describe a Raft cluster before a failure: each peer's state, its elections, and the requests on each
//! link. They are plain data, and name no cause.
//!
//! `None` always means that the trace does not record the value. It never stands for 0.

use std::collections::BTreeMap;

use peerscope_trace::model::{EventId, PeerId};

/// What a cluster has done since a peer last started or stopped, or its network last changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counts {
    /// The name of the cluster, if it has one.
    pub cluster: Option<String>,
    /// That change, or else the first recorded state. The counts begin here.
    pub since: EventId,
    /// The failure, or the last event before the test began to stop all peers.
    pub until: EventId,
    /// The time between them, in ns.
    pub period_ns: u64,
    /// Whether the trace shows all requests and events. Otherwise, each count may be too low.
    pub is_complete: bool,
    /// The peers, ordered by id.
    pub peers: Vec<Peer>,
    /// The links between reachable peers that carried a leader's requests, and all links from a reachable leader.
    /// It is empty if such requests are not recorded.
    pub links: Vec<Link>,
}

/// Whether a peer can take part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// It runs, and no recorded fault cuts it off.
    Running,
    /// It reaches only its side of a partition.
    Partitioned,
    /// It reaches no other peer.
    Disconnected,
    /// It has crashed or stopped.
    Stopped,
}

impl Status {
    /// Returns the name in lowercase.
    pub fn name(self) -> &'static str {
        match self {
            Status::Running => "running",
            Status::Partitioned => "partitioned",
            Status::Disconnected => "disconnected",
            Status::Stopped => "stopped",
        }
    }

    /// Whether any other peer may reach it.
    pub fn is_reachable(self) -> bool {
        matches!(self, Status::Running | Status::Partitioned)
    }
}

/// A peer's last recorded state, and its elections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The peer in the trace.
    pub peer: PeerId,
    /// Its id.
    pub id: String,
    /// Its name in reports.
    pub name: String,
    /// Whether it can take part.
    pub status: Status,
    /// Its role.
    pub role: Option<String>,
    /// Its term.
    pub term: Option<u64>,
    /// The index of its last entry.
    pub log_end: Option<u64>,
    /// The term of that entry.
    pub last_term: Option<u64>,
    /// The last index of its snapshot.
    pub snapshot: Option<u64>,
    /// Its commit index.
    pub commit: Option<u64>,
    /// The last index that it has applied.
    pub applied: Option<u64>,
    /// Its elections, if the trace would show them.
    pub elections: Option<Elections>,
}

/// The elections of one peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Elections {
    /// In how many terms it was a candidate.
    pub started: usize,
    /// How often it became the leader.
    pub won: usize,
    /// Its pre-vote requests, which start no election.
    pub prevotes: usize,
    /// Its vote requests to reachable peers.
    pub votes: Option<Requests>,
}

/// What one peer has sent to another as a leader.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Link {
    /// The sender, as an index into [`Counts::peers`].
    pub from: usize,
    /// The receiver, likewise.
    pub to: usize,
    /// AppendEntries.
    pub appends: Requests,
    /// How many of those carried entries.
    pub with_entries: Option<usize>,
    /// InstallSnapshot.
    pub snapshots: Requests,
    /// Keep-alive messages without a log position.
    pub heartbeats: Requests,
    /// The sender's `nextIndex` for the receiver.
    pub next_index: Option<u64>,
    /// Its `matchIndex`.
    pub match_index: Option<u64>,
    /// The last AppendEntries that was rejected although its term was not too old.
    pub last_rejection: Option<Rejection>,
}

/// A rejected AppendEntries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// The reply.
    pub event: EventId,
    /// `prevLogIndex`.
    pub prev_index: u64,
    /// `prevLogTerm`.
    pub prev_term: Option<u64>,
    /// What the receiver had at that index when the request arrived.
    pub found: Option<Found>,
}

/// What a log has at an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Found {
    /// An entry of this term.
    Term(u64),
    /// The log ends earlier.
    NoEntry,
    /// A snapshot covers it.
    Snapshot,
}

/// Requests of one type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Requests {
    /// How many were sent.
    pub sent: usize,
    /// The replies that reached the sender.
    pub replies: BTreeMap<Answer, usize>,
}

impl Requests {
    /// How many got no reply: the request or its reply was lost, or is still under way.
    pub fn unanswered(&self) -> usize {
        self.sent.saturating_sub(self.replies.values().sum())
    }

    /// Adds the requests of `other`.
    pub fn add(&mut self, other: &Requests) {
        self.sent += other.sent;
        for (answer, count) in &other.replies {
            *self.replies.entry(*answer).or_default() += count;
        }
    }
}

/// The content of a reply. A refusal has the first of these reasons that holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Answer {
    /// The vote is granted, or the request accepted.
    Accepted,
    /// The receiver is in a later term.
    HigherTerm,
    /// The voter's log is more up-to-date than the one in the request.
    NewerLog,
    /// The voter has voted for another peer in that term.
    AlreadyVoted,
    /// A vote is refused, and the trace shows that none of those reasons holds.
    NoReason,
    /// Any other rejection, such as one whose reason is not recorded.
    Rejected,
    /// The reply records no result.
    Answered,
}

impl Answer {
    /// Returns the name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Answer::Accepted => "accepted",
            Answer::HigherTerm => "higher_term",
            Answer::NewerLog => "newer_log",
            Answer::AlreadyVoted => "already_voted",
            Answer::NoReason => "no_reason",
            Answer::Rejected => "rejected",
            Answer::Answered => "answered",
        }
    }
}
