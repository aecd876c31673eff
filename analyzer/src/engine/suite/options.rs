//! The settings of the search of a suite.

use std::path::PathBuf;
use std::time::Duration;

use super::focus::Focus;
use super::memory::Memory;
use crate::explore::aim::Aim;
use crate::explore::network::Fault;

#[derive(Default)]
pub(crate) struct Options {
    pub(crate) time: Duration,
    /// How long the first runs may take before that time begins.
    pub(crate) first_runs: Duration,
    pub(crate) memory: Memory,
    /// The saved failures that need no explanation.
    pub(crate) accepted: Vec<Aim>,
    pub(crate) workers: usize,
    /// The limit for each test.
    pub(crate) most_runs: u64,
    /// Whether quick tests also run in real time. The result is then not repeatable.
    pub(crate) has_plain_runs: bool,
    /// Whether only some runs have the race detector that the command asks for.
    pub(crate) separates_race: bool,
    /// Whether the first failure ends the search.
    pub(crate) until_failure: bool,
    /// The seed of each test's first run. Its later runs count on from there.
    pub(crate) seed: u64,
    /// The longest pause that a test must survive.
    pub(crate) pause: Duration,
    pub(crate) faults: Vec<Fault>,
    /// Prefers the tests that are close to a change.
    pub(crate) focus: Option<Focus>,
    /// Each run has a numbered directory in this one. Only those of failures are kept.
    pub(crate) directory: PathBuf,
}
