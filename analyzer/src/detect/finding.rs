//! What a detector returns: findings with their witnesses, and coverage gaps.

pub(crate) use crate::diagnose::finding::TEST_FAILED;
pub use crate::diagnose::finding::{Class, Finding, Gap, Nature, Object, Outcome, Severity, Witness};
