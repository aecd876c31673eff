//! Tracks the current test, peer (a node of the distributed program) and task (a thread or async task) of each thread.
//!
//! The recorder attributes each event to this context, so that callers such as tracked locks do not have to pass it.

pub(crate) mod belongings;
pub(crate) mod harness;
pub(crate) mod hosted;
pub(crate) mod in_peer;
pub(crate) mod named;
pub(crate) mod observed;
pub(crate) mod peer;
pub(crate) mod scope;
#[cfg(feature = "record")]
pub(crate) mod section;
pub(crate) mod task;
pub(crate) mod test_scope;
#[cfg(feature = "record")]
pub(crate) mod unscoped;
