//! Detectors for deadlocks and other misuse of locks, such as holding a lock while blocked.

pub mod deadlock_cycle;
pub(crate) mod encounters;
pub mod joined_orders;
pub(crate) mod kept_locks;
pub mod lock_held_across_await;
pub mod lock_held_across_channel;
pub mod lock_held_across_rpc;
pub mod lock_held_across_sleep;
pub mod lock_held_across_wait;
pub mod lock_never_released;
pub mod lock_order_inversion;
pub(crate) mod lock_orders;
pub mod long_lock_hold;
pub mod recursive_read_lock;
pub mod self_deadlock;
pub mod writer_starvation;
