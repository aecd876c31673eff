//! Lets a program declare that a long wait is intended, so that the analyzer does not report it as a hang.
//!
//! [`mark_daemon`] marks a task that may wait for work forever. The `mark_external` methods mark a channel or other
//! object that untracked code can signal.

use peerscope_format::vocabulary::Kind;

use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// Marks the current thread or async task as a daemon: it may wait for work forever without being reported as hung or
/// leaked. A daemon that is part of a deadlock cycle is still reported. Call it once, at the start of the task.
///
/// To declare instead that something outside the trace feeds a channel, condition variable or semaphore, call its
/// `mark_external` method, such as [`Receiver::mark_external`](crate::sync::mpsc::Receiver::mark_external).
///
/// ```
/// let (_submit, jobs) = peerscope::sync::mpsc::channel::<fn()>();
/// peerscope::thread::spawn(move || {
///     peerscope::mark_daemon();
///     jobs.iter().for_each(|job| job());
/// });
/// ```
#[track_caller]
pub fn mark_daemon() {
    static BEGIN: Site = Site::primitive(Kind::TaskBegin, &["name", "daemon"]);
    if let Some(seen) = Seen::here() {
        // This event replaces the first `task.begin` in a ring, so it repeats the name.
        let thread = std::thread::current();
        seen.record(&BEGIN, &(thread.name().filter(|_| crate::recording::context::task::is_thread()), true));
    }
}

/// Defines `mark_external` for a tracked type; the expression marks its recording part.
macro_rules! mark_external {
    (|$this:ident| $mark:expr) => {
        /// Declares that something outside the trace can end waits on this object: a signal handler, a callback from C,
        /// an untracked thread. A task that waits on it is idle, never hung. Call it once, after recording has started.
        pub fn mark_external(&self) {
            #[cfg(feature = "record")]
            {
                let $this = self;
                $mark;
            }
        }
    };
}
pub(crate) use mark_external;
