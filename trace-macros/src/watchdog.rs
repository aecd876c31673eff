//! An in-process watchdog: a thread that prints hangs and overdue waits to stderr.
//!
//! It reads the live tasks' held locks and waits from the trace file, as another process would. It acquires no lock of
//! the recorder or of the program, and records nothing itself. It does allocate memory, so it cannot report a program
//! that hangs inside its allocator.

mod hangs;
mod history;
mod overdue;
mod picture;
mod warning;

use std::fs::File;
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use self::hangs::Waits;
use self::history::History;
use self::overdue::{Chain, Late};
use self::picture::Picture;

/// Prints the waiting tasks to stderr when a task has waited for `after` and can never continue: it is blocked by a
/// cycle of locks, joins or calls, by a lock whose holder has ended, or (on Linux) every thread is blocked.
///
/// It also warns of an overdue wait, which may only be slow: one for a lock, for room to send, for a permit or for a
/// reply that has lasted for `after`, and at least 1 s. Idle workers, [daemons](crate::mark_daemon) and external
/// channels get no warning.
///
/// Each hang and each warning is printed once. Dropping the result stops the watchdog.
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
            let mut watch = Watch::new(trace, after);
            // Check often enough to report promptly, and rarely enough to cost little.
            let pause = (after / 4).clamp(Duration::from_millis(10), Duration::from_secs(1));
            while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                let Some(picture) = watch.look() else { continue };
                if let Some(text) = watch.new_hang(&picture) {
                    print_report(&text);
                    printed.fetch_add(1, Ordering::Release);
                }
                if let Some(text) = watch.new_warnings(&picture) {
                    print_report(&text);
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
    /// Returns the number of hangs reported so far. Warnings of overdue waits do not count.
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
    /// The hung waits that were reported and are still open.
    hung: Waits,
    /// The lines that have had a warning, and at which a chain still ends.
    warned: Vec<Option<String>>,
    /// The waits for which `history` was read.
    suspects: Waits,
    history: History,
}

impl Watch {
    fn new(trace: File, after: Duration) -> Watch {
        Watch {
            trace,
            after,
            hung: Waits::new(),
            warned: Vec::new(),
            suspects: Waits::new(),
            history: History::default(),
        }
    }

    fn after_ns(&self) -> u64 {
        self.after.as_nanos().try_into().unwrap_or(u64::MAX)
    }

    /// Reads the slots. Reading the events costs far more, so that is done only for a new suspect.
    fn look(&mut self) -> Option<Picture> {
        let picture = Picture::of(&self.trace)?;
        let mut suspects = picture.hung(self.after_ns(), None);
        suspects.extend(Late::new(&picture, &self.history, self.after_ns()).suspects());
        if !suspects.is_subset(&self.suspects) {
            self.history = History::of(&self.trace, &picture).unwrap_or_default();
        }
        self.suspects = suspects;
        Some(picture)
    }

    /// The report, if there is a new hang.
    fn new_hang(&mut self, picture: &Picture) -> Option<String> {
        let after = self.after_ns();
        let hung = |picture: &Picture| picture.hung(after, Some(&self.history));
        let mut waits = hung(picture);
        // Tasks are read one after the other, so a hang must be seen twice.
        if !waits.is_subset(&self.hung) {
            waits = &waits & &hung(&Picture::of(&self.trace)?);
        }
        let is_new = !waits.is_subset(&self.hung);
        self.hung = waits;
        is_new.then(|| picture.report_text(self.hung.len(), self.after))
    }

    /// The warnings, if chains of overdue waits end at new lines.
    fn new_warnings(&mut self, picture: &Picture) -> Option<String> {
        let chains = Late::new(picture, &self.history, self.after_ns()).chains(&self.hung);
        let new = chains.iter().filter(|chain| !self.warned.contains(&chain.line()));
        let text = String::from_iter(new.map(|chain| warning::text(picture, chain)));
        self.warned = chains.iter().map(Chain::line).collect();
        (!text.is_empty()).then_some(text)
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
