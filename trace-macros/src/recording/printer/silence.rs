//! Says so if the value of `PEERSCOPE_LOG` selects nothing.
//!
//! A topic needs no declaration, so a misspelled one shows only while the program runs: lines are passed over, and none
//! is printed.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use peerscope_format::escape::escape;

use super::LOG_VARIABLE;

/// A server is killed, and never exits. It gets the message with the first line that is passed over after this time.
const PATIENCE: Duration = Duration::from_secs(3);

/// How many topics the message lists.
const MAX_TOPICS: usize = 12;

/// The time in which the printer has printed nothing.
pub(super) struct Silence {
    options: String,
    /// Whether it still lasts, and has not been explained.
    is_watched: AtomicBool,
    /// Nobody waits for this lock: a forked child may have inherited it locked, and a missed topic does no harm.
    passed_over: Mutex<BTreeSet<String>>,
}

impl Silence {
    pub(super) fn new(options: &str) -> Silence {
        Silence { options: options.to_owned(), is_watched: AtomicBool::new(false), passed_over: Mutex::default() }
    }

    pub(super) fn watch(&self) {
        self.is_watched.store(true, Ordering::Relaxed);
    }

    /// Notes that a line is printed.
    pub(super) fn end(&self) {
        // A store for each line would make the threads compete for this cache line.
        if self.is_watched.load(Ordering::Relaxed) {
            self.is_watched.store(false, Ordering::Relaxed);
        }
    }

    /// Notes that a line of `topic` is not printed by a printer that has run since `start`.
    pub(super) fn pass_over(&self, topic: &str, start: Instant) {
        if !self.is_watched.load(Ordering::Relaxed) {
            return;
        }
        if let Ok(mut topics) = self.passed_over.try_lock()
            && topics.len() < MAX_TOPICS
            && !topics.contains(topic)
        {
            topics.insert(topic.to_owned());
        }
        if start.elapsed() > PATIENCE {
            self.explain();
        }
    }

    /// Writes the message, unless a line has been printed, or none has been passed over.
    pub(super) fn explain(&self) {
        let Ok(topics) = self.passed_over.try_lock() else { return };
        if topics.is_empty() || !self.is_watched.swap(false, Ordering::Relaxed) {
            return;
        }
        let topics = Vec::from_iter(topics.iter().map(String::as_str)).join(", ");
        let message = format!("{LOG_VARIABLE}={} has selected no line; the topics so far: {topics}", self.options);
        // This bypasses the capture of the test harness, which would hide it in a test that passes.
        let _ = writeln!(io::stderr(), "peerscope: {}", escape(&message));
    }
}

/// Runs `hook` when the process exits.
#[cfg(all(any(unix, windows), feature = "record"))]
pub(super) fn at_exit(hook: extern "C" fn()) {
    // SAFETY: the C library runs the hook before it unloads the code that has registered it.
    unsafe { libc::atexit(hook) };
}

#[cfg(not(all(any(unix, windows), feature = "record")))]
pub(super) fn at_exit(_: extern "C" fn()) {}
