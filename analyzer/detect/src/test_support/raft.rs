//! A small, deterministic Raft simulator for testing the Raft bug detectors.
//!
//! It runs in simulated time, and a seed decides all random choices. It covers elections, replication, snapshots, joint
//! consensus and client sessions. The network loses, duplicates and delays messages, and machines crash. The simulator
//! writes the trace that an instrumented program would.
//!
//! A [`Fault`] injects one bug on purpose. [`Truth`] sees the state of all peers and notes which rules of the protocol
//! were really broken. Tests compare that with the results of the detectors, which see only the trace.

mod log;
#[cfg(test)]
mod own_ids;
mod peer;
mod scene;
#[cfg(test)]
mod tests;
mod truth;
#[cfg(test)]
mod variations;
#[cfg(test)]
mod without_ids;
mod world;

use std::collections::BTreeSet;

pub(crate) use self::scene::Random;
pub(crate) use self::truth::Truth;

/// A bug that can be injected, named after the rule that it breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// A message with a smaller term sets the term back.
    TermRegression,
    /// A peer that has voted also votes for the next candidate.
    DoubleVote,
    /// Voters do not check the candidate's log.
    VoteForStaleLog,
    /// A candidate wins with one vote less than a majority.
    LeaderWithoutMajority,
    /// A new leader throws away what it has not committed.
    LeaderRewroteOwnLog,
    /// A follower accepts entries even if the previous entry does not match.
    LogDivergence,
    /// A follower truncates its log after the entries of a request, even if the request is stale.
    CommittedEntryLost,
    /// A follower commits entries beyond those that the leader's request has verified.
    ApplyDivergence,
    /// Only the last of several committed entries is applied.
    ApplyGap,
    /// A new leader applies its last entry once more.
    ApplyRepeated,
    /// An old request sets the commit index back.
    CommitRegression,
    /// A leader commits an entry that is on one peer less than a majority.
    CommitWithoutQuorum,
    /// A leader commits entries of older terms as soon as a majority has them.
    CommitOfOlderTermByCounting,
    /// Votes are counted in whatever term they arrive.
    StaleReplyActedOn,
    /// A successful reply advances `matchIndex` to the current end of the leader's log.
    StaleIndexFromReply,
    /// Any request resets the election timer.
    TimerResetWithoutCause,
    /// A peer replies before it persists its state.
    AnswerBeforePersist,
    /// The last write to the disk is lost in a crash.
    PersistedStateLost,
    /// Any snapshot is installed, however old.
    SnapshotRegression,
    /// A leader answers reads from its memory.
    DeposedLeaderServes,
}

impl Fault {
    /// All of them, each with the detector that must find it.
    pub(crate) const ALL: [(Fault, &'static str); 22] = [
        (Fault::TermRegression, "term-regression"),
        (Fault::DoubleVote, "double-vote"),
        (Fault::VoteForStaleLog, "vote-for-stale-log"),
        (Fault::LeaderWithoutMajority, "leader-without-majority"),
        (Fault::LeaderRewroteOwnLog, "leader-rewrote-own-log"),
        (Fault::LogDivergence, "log-divergence"),
        (Fault::CommittedEntryLost, "committed-entry-lost"),
        (Fault::CommittedEntryLost, "confirmed-entry-lost"),
        (Fault::ApplyDivergence, "apply-divergence"),
        (Fault::ApplyDivergence, "commit-beyond-log"),
        (Fault::ApplyGap, "apply-gap"),
        (Fault::ApplyRepeated, "apply-repeated"),
        (Fault::CommitRegression, "commit-regression"),
        (Fault::CommitWithoutQuorum, "commit-without-quorum"),
        (Fault::CommitOfOlderTermByCounting, "commit-of-older-term-by-counting"),
        (Fault::StaleReplyActedOn, "stale-reply-acted-on"),
        (Fault::StaleIndexFromReply, "stale-index-from-reply"),
        (Fault::TimerResetWithoutCause, "timer-reset-without-cause"),
        (Fault::AnswerBeforePersist, "answer-before-persist"),
        (Fault::PersistedStateLost, "persisted-state-lost"),
        (Fault::SnapshotRegression, "snapshot-regression"),
        (Fault::DeposedLeaderServes, "deposed-leader-serves"),
    ];
}

/// The result of a run.
pub(crate) struct Run {
    /// Its trace, one JSON object a line.
    pub(crate) jsonl: String,
    /// The rules that were broken, by the names of their detectors.
    pub(crate) broken: BTreeSet<&'static str>,
    /// Whether a peer voted for a stale log in a term that had no leader yet.
    pub(crate) has_stale_vote_in_time: bool,
    /// The number of completed client operations, for tests of the simulator itself.
    pub(crate) served: usize,
}

/// Runs a cluster as `seed` decides, with at most one fault.
pub(crate) fn run(seed: u64, fault: Option<Fault>) -> Run {
    world::World::new(seed, fault, Style::default()).run()
}

/// Legal departures from the plainest implementation.
#[derive(Clone, Copy, Debug, Default)]
struct Style {
    /// A follower records that it discards its log when it installs a snapshot (Figure 13, step 7).
    discards_log: bool,
    /// A killed peer starts one more election and writes it to a disk that the tester has replaced.
    outlives_kill: bool,
    /// A follower sets its vote to the leader on each heartbeat.
    remembers_leader: bool,
    /// A leader sends entries before it has saved them, and counts itself only up to what is on its disk.
    writes_in_parallel: bool,
}
