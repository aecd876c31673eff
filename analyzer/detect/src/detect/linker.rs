//! Connects findings to their causes, and failed tests to the findings that explain them.

use super::registry;
pub use crate::diagnose::{Linked, Raised};
use crate::facts::Facts;

/// Links and groups `raised`. Causes precede their consequences; failed tests and their causes precede all other
/// findings.
pub fn link(facts: &Facts<'_>, raised: Vec<Raised>) -> Vec<Linked> {
    crate::diagnose::link(facts, raised, |name| registry::find(name).map_or("", |detector| detector.family()))
}
