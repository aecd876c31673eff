//! Detectors for safety violations in Raft's leader election, which concern terms, votes and leaders.

pub mod double_vote;
pub(crate) mod inferred_uses;
pub mod leader_misses_committed_entry;
pub mod leader_without_majority;
pub mod stale_reply_acted_on;
pub mod term_regression;
pub mod two_leaders_in_term;
pub mod vote_for_stale_log;
