//! Records operations on locks, channels and other primitives, for all drop-in modules. Each `_off.rs` file replaces its namesake
//! in builds without the `record` feature.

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
