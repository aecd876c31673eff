//! The test, peer and task that an event belongs to.

pub(crate) mod belongings;
pub(crate) mod harness;
pub(crate) mod hosted;
pub(crate) mod in_peer;
pub(crate) mod observed;
pub(crate) mod peer;
pub(crate) mod scope;
pub(crate) mod task;
pub(crate) mod test_scope;
#[cfg(feature = "record")]
pub(crate) mod unscoped;
