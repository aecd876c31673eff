//! The `meta` keys by which the processes of one command of a test runner recognize each other.
//!
//! They are weaker than [`RUN`](crate::header::RUN), which a user sets: two tests of one command may each run a cluster.

/// The id of a run of nextest.
pub const NEXTEST_RUN: &str = "nextest_run";

/// The id and start time of the `cargo` process that runs the tests.
pub const CARGO_RUN: &str = "cargo_run";

/// All of these keys.
pub const OF_RUNNERS: [&str; 2] = [NEXTEST_RUN, CARGO_RUN];
