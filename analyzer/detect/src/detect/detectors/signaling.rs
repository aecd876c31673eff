//! Detectors for bugs in how tasks signal each other: channels, condition variables, wait groups and polling loops.

pub mod busy_wait;
pub mod channel_misuse;
pub mod channel_without_partner;
pub(crate) mod late_waits;
pub(crate) mod looks;
pub mod lost_wakeup;
pub mod notify_one_strands_waiters;
pub mod notify_without_lock;
pub mod polling_sleep;
pub mod wait_group_add_after_wait;
pub mod wait_group_misuse;
pub mod wait_group_never_done;
pub mod wait_without_recheck;
