//! Detectors for services built on Raft, such as a key-value store. They check how client requests are executed, and
//! whether the replicas keep the same state.

pub(crate) mod replica_divergence;
pub(crate) mod reply_contradicts_execution;
pub(crate) mod request_executed_twice;
mod shared;
pub(crate) mod snapshot_too_large;
pub(crate) mod state_not_restored;
#[cfg(test)]
mod tests;
pub(crate) mod wrong_operation_executed;
