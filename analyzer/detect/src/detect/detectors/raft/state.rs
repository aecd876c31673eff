//! Detectors for bugs in how Raft peers persist their state, use snapshots, apply entries and serve client reads.

pub mod answer_before_persist;
pub mod apply_divergence;
pub mod apply_gap;
pub mod apply_repeated;
pub mod deposed_leader_serves;
pub mod persisted_state_lost;
pub(crate) mod promises;
pub mod read_before_own_commit;
mod relayed;
pub mod snapshot_regression;
pub mod uncommitted_entry_applied;
mod unsynced;
