//! Detectors for bugs in the use of shared variables: data races, atomicity violations, lost updates and broken
//! invariants.

pub mod atomicity_violation;
pub mod data_race;
pub mod invariant_broken_at_unlock;
pub mod invariant_violated;
pub mod lost_update;
pub(crate) mod predicted_races;
