//! Groups completed Raft round trips by sender and term. The liveness checks measure progress in round trips instead of
//! seconds, so that a slow machine does not look like a bug.
//!
//! A round trip is a request whose reply reached the sender. It proves that both peers were running and could
//! communicate. A partition, a lost message or a paused process therefore adds none, whether or not the trace records
//! the fault.

mod collect;
pub(crate) mod message;

use peerscope_format::value::Term;
use peerscope_trace::model::{Dense, Event, EventId, PeerId, TestId};

pub(crate) use self::collect::{Exchange, exchanges};
pub use self::message::is_plain_heartbeat;
use rustc_hash::FxHashMap;

use crate::facts::{Advanced, Facts, Mark};

/// The type of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Request {
    Vote,
    Append,
    Snapshot,
    /// A keep-alive message without a log position.
    Heartbeat,
}

/// The content of a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    Accepted,
    Rejected,
    /// The receiver is in a later term than the request.
    HigherTerm,
    Unknown,
}

/// An optional log index in eight bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Index(u64);

impl Index {
    fn new(index: Option<u64>) -> Self {
        Index(index.unwrap_or(u64::MAX))
    }

    pub(crate) fn get(self) -> Option<u64> {
        (self.0 != u64::MAX).then_some(self.0)
    }
}

/// A request and its reply.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Round {
    pub(crate) to: PeerId,
    pub(crate) request: Request,
    pub(crate) reply: Reply,
    pub(crate) sent: EventId,
    /// The receiver's reply event, or `returned` if only the sender is instrumented.
    pub(crate) replied: EventId,
    pub(crate) returned: EventId,
    /// `prevLogIndex`.
    pub(crate) prev: Index,
    /// The last index that the request covers; for a vote, `lastLogIndex`.
    pub(crate) last: Index,
    pub(crate) leader_commit: Index,
}

impl Round {
    /// An index up to which the reply proves that the follower's log matches the leader's.
    pub(crate) fn acknowledged(&self) -> Option<u64> {
        self.last.get().or(self.prev.get()).filter(|_| self.reply == Reply::Accepted)
    }
}

/// The requests that one peer sent to another in one term.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) to: PeerId,
    /// Ordered by `returned`.
    pub(crate) rounds: Vec<Round>,
    /// The last request that got no reply.
    pub(crate) unanswered: Option<EventId>,
    /// The last such request that may have carried entries or a snapshot.
    pub(crate) unanswered_data: Option<EventId>,
}

/// The requests that one peer sent as the leader, or as a candidate, of one term.
#[derive(Debug)]
pub(crate) struct Sender {
    pub(crate) peer: PeerId,
    pub(crate) term: Term,
    /// The first request.
    pub(crate) first: EventId,
    pub(crate) links: Vec<Link>,
}

impl Sender {
    /// All rounds, link by link.
    pub(crate) fn rounds(&self) -> impl Iterator<Item = &Round> {
        self.links.iter().flat_map(|link| &link.rounds)
    }
}

/// The rounds of a trace, without those of stopped peers and finished tests.
#[derive(Debug, Default)]
pub(crate) struct Rounds {
    pub(crate) leaders: Vec<Sender>,
    pub(crate) candidates: Vec<Sender>,
    /// Leaders whose requests or replies lack a field or an event.
    pub(crate) incomplete_appends: Vec<PeerId>,
    /// The same for candidates.
    pub(crate) incomplete_votes: Vec<PeerId>,
    /// Requests that transfer leadership on purpose.
    pub(crate) transfers: Vec<EventId>,
    /// By test: its `test.end`.
    pub(crate) test_ends: FxHashMap<Option<TestId>, EventId>,
    /// By peer: each rise of its commit index, as shown by a commit, an apply or a snapshot.
    commits: Vec<Vec<Mark>>,
    /// By peer: its last apply or snapshot installation.
    applied: Vec<Option<Mark>>,
}

impl Rounds {
    pub(crate) fn new(facts: &Facts<'_>) -> Self {
        let trace = facts.trace();
        let mut rounds = collect::collect(facts);
        rounds.commits = vec![Vec::new(); trace.peers().len()];
        rounds.applied = vec![None; trace.peers().len()];
        let life = |mark: &Mark| trace.event(mark.event).incarnation();
        for advance in facts.steps().iter() {
            let is_new = |last: &Mark| last.index < advance.to.index || life(last) < life(&advance.to);
            let commits = &mut rounds.commits[advance.peer.index()];
            if commits.last().is_none_or(is_new) {
                commits.push(advance.to);
            }
            let applied = &mut rounds.applied[advance.peer.index()];
            if advance.step != Advanced::Commit && applied.as_ref().is_none_or(is_new) {
                *applied = Some(advance.to);
            }
        }
        rounds
    }

    /// Each rise of the peer's commit index. The index starts over after a restart.
    pub(crate) fn commits(&self, peer: PeerId) -> &[Mark] {
        &self.commits[peer.index()]
    }

    /// The last commit index that `peer` recorded up to `event`, or 0.
    pub(crate) fn commit_at(&self, peer: PeerId, event: EventId) -> u64 {
        let commits = self.commits(peer);
        commits[..commits.partition_point(|mark| mark.event <= event)].last().map_or(0, |mark| mark.index)
    }

    /// The peer's `lastApplied` at the end of the trace.
    pub(crate) fn applied(&self, peer: PeerId) -> Option<Mark> {
        self.applied[peer.index()]
    }
}

/// A numeric field of a request or reply that [`Round`] does not keep.
pub(crate) fn number(event: Event<'_>, field: &str) -> Option<u64> {
    let (.., value) = event.record().fields().find(|(name, ..)| *name == field)?;
    peerscope_format::value::FromValue::from_value(value)
}
