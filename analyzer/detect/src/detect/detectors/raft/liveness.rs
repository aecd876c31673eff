//! Detectors for liveness bugs in Raft, which keep a cluster from electing a leader, replicating or applying entries,
//! or make it too slow.

pub mod apply_stalled;
pub mod commit_stalled;
pub mod election_livelock;
pub mod election_storm;
pub mod follower_never_catches_up;
pub mod higher_term_ignored;
pub mod leader_churn;
pub mod silent_peer;
pub mod slow_log_backtracking;
pub(crate) mod slow_operations;
pub mod timer_reset_without_cause;
pub(crate) mod too_many_requests;
pub mod vote_refused_without_cause;
pub mod votes_without_leader;
