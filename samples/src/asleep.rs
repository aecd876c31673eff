//! Whether threads sleep, as the system says it: so a program can make the moment happen in which another one waits.

use std::fs;
use std::path::{Path, PathBuf};

/// A thread of this process, as others see it.
#[derive(Clone, Debug)]
pub struct Sleeper {
    /// Where the system says what it does; `None` if it does not.
    state: Option<PathBuf>,
}

impl Sleeper {
    /// The thread that asks.
    pub fn this_thread() -> Self {
        let thread = fs::read_link("/proc/thread-self").ok();
        Sleeper { state: thread.map(|thread| Path::new("/proc").join(thread).join("stat")) }
    }

    /// Comes back when the thread sleeps, or has ended; at once where the system does not say what threads do.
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

/// How often each thread of a process has gone to sleep, if all of them sleep now.
///
/// Two such answers that are the same show that in between nobody ran: each had gone to sleep before the first look, and had
/// not been woken at the second.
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
    let Ok((trace, _)) = peerscope_analyzer::read::read(&[trace.to_owned()]) else { return false };
    let last = trace.times().max().unwrap_or(0);
    let mut all = trace.sources().iter().filter_map(|source| source.header.census());
    all.all(|census| census.at_ns > last && census.running.is_none_or(|running| running == 0))
}
