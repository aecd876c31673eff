//! The classification of findings: evidence, nature and severity.

pub(crate) use crate::diagnose::finding::TEST_FAILED;
pub use crate::diagnose::finding::{Class, Finding, Gap, Nature, Object, Outcome, Severity, Witness};
