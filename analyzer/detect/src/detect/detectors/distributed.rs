//! Detectors for bugs in RPCs and in the results that clients observe. They apply to any distributed protocol.

pub mod distributed_deadlock;
pub mod not_linearizable;
pub(crate) mod operations;
pub mod shared_loop_index;
pub mod starved_peer;
pub mod unanswered_rpc;
