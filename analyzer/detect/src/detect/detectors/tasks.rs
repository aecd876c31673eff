//! Detectors for threads, async tasks and tests that hang, leak, panic or fail.

pub mod blocking_poll;
pub mod future_not_polled;
pub mod leaked_task;
pub mod logged_crash;
pub mod lost_waker;
pub mod overdue_wait;
pub mod pool_exhausted;
pub mod stuck_task;
pub mod task_never_polled_again;
pub mod task_outlives_kill;
pub mod task_panicked;
pub mod test_failed;
