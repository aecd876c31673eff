//! Detectors for safety violations in how Raft replicates and commits log entries.

pub mod commit_beyond_log;
pub mod commit_of_older_term_by_counting;
pub mod commit_regression;
pub mod commit_without_quorum;
pub mod committed_entry_lost;
pub(crate) mod compared;
pub mod confirmed_entry_lost;
pub mod conflicting_entry_kept;
pub(crate) mod disks;
pub mod leader_rewrote_own_log;
pub mod log_divergence;
pub mod premature_config_change;
pub mod stale_index_from_reply;
