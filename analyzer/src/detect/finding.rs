//! What a detector returns: findings with their witnesses, and coverage gaps.

pub(crate) use crate::finding::TEST_FAILED;
pub use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome, Severity, Witness};
