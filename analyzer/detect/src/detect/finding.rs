//! Re-exports the types in which a detector reports its results: findings, their evidence and severity, and the
//! coverage gaps that say what it could not check.

pub use crate::diagnose::finding::TEST_FAILED;
pub use crate::diagnose::finding::{Class, Finding, Gap, Nature, Object, Outcome, Severity, Witness};
