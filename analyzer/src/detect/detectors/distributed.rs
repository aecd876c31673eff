//! RPCs and client histories of any protocol.

pub mod distributed_deadlock;
pub mod not_linearizable;
pub(crate) mod operations;
pub mod shared_loop_index;
pub mod starved_peer;
pub mod unanswered_rpc;
