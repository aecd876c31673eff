//! Unit tests for the safe modules of the scheduler, which is not a Cargo package. They are compiled into this test
//! under their own names, so that their `crate::` paths resolve.

extern crate alloc;

#[path = "../../rust/scheduler/locks.rs"]
#[allow(dead_code, reason = "the rest of the scheduler is not compiled")]
mod locks;
#[path = "../../rust/scheduler/owners.rs"]
#[allow(dead_code, reason = "the rest of the scheduler is not compiled")]
mod owners;
#[path = "../../rust/scheduler/plan.rs"]
#[allow(dead_code, reason = "the rest of the scheduler is not compiled")]
mod plan;
#[path = "../../rust/scheduler/protocol.rs"]
mod protocol;
#[path = "../../rust/scheduler/queue.rs"]
#[allow(dead_code, reason = "the rest of the scheduler is not compiled")]
mod queue;
#[path = "../../rust/scheduler/machines/undo.rs"]
#[allow(dead_code, reason = "the rest of the scheduler is not compiled")]
mod undo;
#[path = "../../rust/scheduler/wakers.rs"]
#[allow(dead_code, reason = "the rest of the scheduler is not compiled")]
mod wakers;

mod locks_tests;
mod owners_tests;
mod plan_tests;
mod protocol_tests;
mod queue_tests;
mod undo_tests;
mod vectors;
mod wakers_tests;

/// Replaces the scheduler's module, which needs assembly and system calls.
mod stack {
    use crate::protocol::Place;

    #[derive(Clone, Copy, Default)]
    pub(crate) struct Site {
        pub(crate) place: Place,
        pub(crate) path: u64,
    }
}
