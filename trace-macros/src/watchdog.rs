//! An in-process watchdog: a thread that detects hangs, and prints to stderr what each waiting task is blocked on.
//!
//! It reads the live tasks' held locks and waits from the trace file, as another process would. It acquires no lock of
//! the recorder or of the program, and records nothing itself. It does allocate memory, so it cannot report a program
//! that hangs inside its allocator.

mod hangs;
mod picture;

use std::fs::File;
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use self::hangs::{History, Hung};
use self::picture::Picture;

/// Prints the waiting tasks to stderr when a task has waited for `after` and can never continue: it is blocked by a
/// cycle of locks, joins, calls or full channels, by a lock whose holder has ended, or (on Linux) every thread is
/// blocked. Idle workers and slow lock holders are not reported. Each hung wait is reported once. Dropping the result
/// stops the watchdog.
///
/// ```no_run
/// let _watchdog = peerscope::watchdog(std::time::Duration::from_secs(5));
/// ```
///
/// If nothing is recorded, or no thread can be started, it does nothing.
pub fn watchdog(after: Duration) -> Watchdog {
    let reports = Arc::new(AtomicU64::new(0));
    let (stop, stopped) = channel();
    let thread = crate::trace_path().and_then(|path| {
        let trace = File::open(path).ok()?;
        let printed = Arc::clone(&reports);
        let watch = move || {
            let mut watch =
                Watch { trace, after, known: Hung::new(), suspects: Hung::new(), history: History::default() };
            // Check often enough to report promptly, and rarely enough to cost little.
            let pause = (after / 4).clamp(Duration::from_millis(10), Duration::from_secs(1));
            while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                if let Some(text) = watch.check() {
                    print_report(&text);
                    printed.fetch_add(1, Ordering::Release);
                }
            }
        };
        std::thread::Builder::new().name("peerscope-watchdog".into()).spawn(watch).ok()
    });
    Watchdog { reports, stop: Some(stop), thread }
}

/// A running [`watchdog`]. Dropping it stops the watchdog.
#[derive(Debug)]
#[must_use = "the watchdog stops when this is dropped"]
pub struct Watchdog {
    reports: Arc<AtomicU64>,
    stop: Option<Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Watchdog {
    /// Returns the number of reports printed so far.
    pub fn reports(&self) -> u64 {
        self.reports.load(Ordering::Acquire)
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        // Dropping the sender wakes the thread.
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            // Ignore a panic of the watchdog thread.
            let _ = thread.join();
        }
    }
}

struct Watch {
    trace: File,
    after: Duration,
    /// The waits that were reported and are still open.
    known: Hung,
    /// The waits for which `history` was read.
    suspects: Hung,
    history: History,
}

impl Watch {
    /// The report, if there is a new hang.
    fn check(&mut self) -> Option<String> {
        let after = self.after.as_nanos().try_into().unwrap_or(u64::MAX);
        let picture = Picture::of(&mut self.trace)?;
        let suspects = picture.hung(after, None);
        if !suspects.is_subset(&self.suspects) {
            self.history = History::of(&mut self.trace).unwrap_or_default();
        }
        self.suspects = suspects;
        let hung = |picture: &Picture| picture.hung(after, Some(&self.history));
        let mut waits = hung(&picture);
        // Tasks are read one after the other, so a hang must be seen twice.
        if !waits.is_subset(&self.known) {
            waits = &waits & &hung(&Picture::of(&mut self.trace)?);
        }
        let is_new = !waits.is_subset(&self.known);
        self.known = waits;
        is_new.then(|| picture.report_text(self.known.len(), self.after))
    }
}

/// Writes to stderr, bypassing the stderr lock, which the program may hold.
fn print_report(text: &str) {
    #[cfg(unix)]
    {
        use std::os::fd::AsFd as _;
        // If stderr is closed, the report is dropped.
        if let Ok(stderr) = io::stderr().as_fd().try_clone_to_owned() {
            let _ = File::from(stderr).write_all(text.as_bytes());
        }
    }
    #[cfg(not(unix))]
    {
        let _ = io::stderr().write_all(text.as_bytes());
    }
}
