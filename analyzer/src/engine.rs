//! Searches tests for failures, and compares two versions of them. It parses no command line and prints nothing.
//!
//! A [`campaign`] is the only loop that runs tests. It asks a strategy for each run: the search of a [`suite`], a
//! [`series`] of runs of a whole command, or the runs of a soak. The tests are behind the trait `Target` of the runner,
//! and the plans come from `explore`. The [`judge`] decides what the runs have shown, and reads in the [`account`]
//! what they have not checked.

pub(crate) mod account;
pub(crate) mod bugs;
pub(crate) mod campaign;
mod cause;
pub(crate) mod causes;
pub(crate) mod comparison;
#[cfg(test)]
pub(crate) mod fake;
mod history;
pub(crate) mod identity;
pub(crate) mod independent;
mod job;
pub(crate) mod judge;
mod profile;
mod provoker;
pub(crate) mod rerun;
pub(crate) mod retry;
pub(crate) mod saved;
pub(crate) mod schedules;
pub(crate) mod series;
mod stubs;
pub(crate) mod suite;
#[cfg(test)]
mod tests;
mod trial;
mod verdict;

pub(crate) use self::provoker::Provoker;
pub(crate) use self::verdict::{Provocation, Verdict};
