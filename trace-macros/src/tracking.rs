//! The recording logic for locks, channels, async tasks and other concurrency primitives.
//!
//! The drop-in modules (`sync`, `tokio`, `parking_lot` and so on) wrap the original types and call into this module, so
//! each sort of primitive produces the same events whichever library provides it. In builds without the `record`
//! feature, each `_off.rs` stub replaces the file of the same name.

#[cfg_attr(not(feature = "record"), path = "tracking/channel_off.rs")]
pub(crate) mod channel;
#[cfg_attr(not(feature = "record"), path = "tracking/condition_off.rs")]
pub(crate) mod condition;
#[cfg_attr(not(feature = "record"), path = "tracking/group_off.rs")]
pub(crate) mod group;
#[cfg_attr(not(feature = "record"), path = "tracking/identity_off.rs")]
pub(crate) mod identity;
pub(crate) mod iterators;
#[cfg_attr(not(feature = "record"), path = "tracking/lock_off.rs")]
pub(crate) mod lock;
pub(crate) mod marks;
#[cfg_attr(not(feature = "record"), path = "tracking/once_off.rs")]
pub(crate) mod once;
#[cfg_attr(not(feature = "record"), path = "tracking/provoke_off.rs")]
pub(crate) mod provoke;
#[cfg_attr(not(feature = "record"), path = "tracking/seen_off.rs")]
pub(crate) mod seen;
pub(crate) mod task;
