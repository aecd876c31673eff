//! Services above Raft: how requests are executed, and the state of the replicas.

pub(crate) mod replica_divergence;
pub(crate) mod reply_contradicts_execution;
pub(crate) mod request_executed_twice;
mod shared;
pub(crate) mod snapshot_too_large;
pub(crate) mod state_not_restored;
#[cfg(test)]
mod tests;
pub(crate) mod wrong_operation_executed;
