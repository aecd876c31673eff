//! Facts about the run as a whole: coverage, lost events, stopped peers, panics and failed tests.

pub(crate) mod coverage;
pub(crate) mod failures;
pub(crate) mod lives;
pub(crate) mod losses;
pub(crate) mod members;
pub(crate) mod panics;
pub(crate) mod stops;
