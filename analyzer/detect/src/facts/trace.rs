//! Analyses of a recorded run as a whole: what the trace covers, where events were lost, which peers were stopped or
//! restarted, which tasks panicked and which tests failed.

pub(crate) mod aftermath;
pub(crate) mod coverage;
pub mod failures;
pub(crate) mod lives;
pub(crate) mod losses;
pub(crate) mod members;
pub(crate) mod owners;
pub mod panics;
pub mod stacks;
pub mod stops;
