//! Decides whether a simulated test may have failed because of the way in which it was run.

use std::time::Duration;

use super::Log;
use crate::runner::cargo::protocol::Hang;

/// How long a test may take in real time, beyond its own sleeps. A hang costs the user this much.
const PATIENCE: Duration = Duration::from_secs(2);
const PATIENCE_WITH_COMPUTATION: Duration = Duration::from_secs(30);
/// A test that sleeps for longer is not worth a run in real time.
const MAX_SLEEPS: Duration = Duration::from_secs(3);

/// The further runs that could show that a failure is not the test's fault.
pub(crate) struct Doubts {
    /// The failure's message, with its line.
    pub(crate) failure: String,
    /// Whether to run it while no other test runs.
    pub(crate) uses_files: bool,
    /// The time limit of a run in real time, if there should be one.
    pub(crate) real_time: Option<Duration>,
}

impl Doubts {
    /// `threads` counts those that the test has started.
    pub(super) fn of(log: &Log, threads: u64, failure: Option<(String, Option<String>)>) -> Doubts {
        let end_ns = log.records.last().map_or(0, |last| last.stamp);
        let sleeps = Duration::from_nanos(end_ns.saturating_sub(log.slowed_ns));
        // With several threads, a failure that a real machine does not show is just what we look for.
        let is_doubtful = threads == 0 || log.was_slowed() || log.has_filled_buffer;
        let real_time = match log.hang() {
            Some((Hang::Reading, _)) => Some(PATIENCE_WITH_COMPUTATION),
            Some((Hang::Spinning, _)) => Some(PATIENCE),
            Some(_) => None,
            None => (is_doubtful && sleeps <= MAX_SLEEPS).then(|| PATIENCE + sleeps),
        };
        let (message, src) = failure.unwrap_or(("it hung".into(), None));
        let place = src.map(|src| format!("{src}: ")).unwrap_or_default();
        Doubts {
            failure: place + message.lines().next().unwrap_or_default(),
            uses_files: log.has_used_files,
            real_time,
        }
    }
}
