//! Measurement helpers that the analyzer's benchmarks share.

use std::time::{Duration, Instant};

/// What `run` gives, and how long it took.
pub(crate) fn timed<R>(run: impl FnOnce() -> R) -> (R, Duration) {
    let begin = Instant::now();
    let result = run();
    (result, begin.elapsed())
}

/// Memory that the process has (`VmRSS:`) or had at its peak (`VmHWM:`), in bytes; 0 where the system does not say.
pub(crate) fn resident(what: &str) -> usize {
    let Ok(status) = std::fs::read_to_string("/proc/self/status") else { return 0 };
    let line = status.lines().find_map(|line| line.strip_prefix(what));
    line.and_then(|line| line.trim().trim_end_matches("kB").trim().parse::<usize>().ok()).map_or(0, |kib| kib * 1024)
}

/// The peak counts from now on, where the system can do that.
pub(crate) fn forget_peak() {
    drop(std::fs::write("/proc/self/clear_refs", "5"));
}
