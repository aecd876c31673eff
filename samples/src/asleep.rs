//! Detects blocked threads through Linux's `/proc`, so that a sample can force an interleaving or recognize a hang.

use std::fs;
use std::path::{Path, PathBuf};

/// A handle with which other threads can observe a thread of this process.
#[derive(Clone, Debug)]
pub struct Sleeper {
    /// The thread's `stat` file in `/proc`; `None` if the system has none.
    state: Option<PathBuf>,
}

impl Sleeper {
    /// Returns the handle of the calling thread.
    pub fn this_thread() -> Self {
        let thread = fs::read_link("/proc/thread-self").ok();
        Sleeper { state: thread.map(|thread| Path::new("/proc").join(thread).join("stat")) }
    }

    /// Waits until the thread is blocked or has ended. Returns at once if the system does not report thread states.
    pub fn until_asleep(&self) {
        let Some(state) = &self.state else { return };
        // `4711 (its name) S ...`
        let runs = || {
            let line = fs::read_to_string(state);
            line.is_ok_and(|line| line.rsplit(") ").next().is_some_and(|it| !it.starts_with('S')))
        };
        while runs() {
            std::thread::yield_now();
        }
    }
}

/// If all threads of a process are blocked, returns
/// how often each has blocked so far. Two equal
/// results prove that no thread ran between the two
/// calls.
pub fn all_asleep(process: u32) -> Option<Vec<(String, String)>> {
    let threads = fs::read_dir(format!("/proc/{process}/task")).ok()?;
    let mut all = Vec::new();
    for thread in threads {
        let thread = thread.ok()?;
        let status = fs::read_to_string(thread.path().join("status")).ok()?;
        let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
        if field("Name:") == Some("peerscope-censu") {
            continue;
        }
        field("State:").filter(|state| state.starts_with('S'))?;
        all.push((thread.file_name().to_string_lossy().into_owned(), field("voluntary_ctxt_switches:")?.to_owned()));
    }
    all.sort();
    Some(all)
}

/// Whether the recorder has seen all threads parked after the last event of `trace`, or cannot see that.
pub fn has_final_census(trace: &Path) -> bool {
    let Ok((trace, _)) = peerscope_trace::read::read(&[trace.to_owned()]) else { return false };
    let last = trace.times().max().unwrap_or(0);
    let mut all = trace.sources().iter().filter_map(|source| source.header.census());
    all.all(|census| census.at_ns > last && census.running.is_none_or(|running| running == 0))
}
