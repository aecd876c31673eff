//! Receives signals through a handler, so that any thread can fetch them and child processes are not affected.
//!
//! On macOS this is the only way. A blocked signal is pending for one thread there, and `sigpending` hides it from the
//! others.

use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use super::Caught;

/// One bit for each signal that has arrived and has not been fetched.
static PENDING: AtomicU32 = AtomicU32::new(0);
/// One bit for each signal that has ever arrived.
static ARRIVED: AtomicU32 = AtomicU32::new(0);

extern "C" fn handle(signal: libc::c_int) {
    note_arrival(signal);
    PENDING.fetch_or(1 << signal, Relaxed);
}

pub(super) fn note_arrival(signal: i32) {
    ARRIVED.fetch_or(1 << signal, Relaxed);
}

/// Fetches a signal that a [`Trap`] has received. macOS does not report whether the terminal sent it, so that is a guess.
pub(super) fn take() -> Option<Caught> {
    let signal = (1..32).find(|signal| PENDING.fetch_and(!(1 << signal), Relaxed) & (1 << signal) != 0)?;
    Some(Caught { signal, by_process: signal != libc::SIGINT })
}

pub(super) fn is_ignored(signal: i32) -> bool {
    // SAFETY: the call only writes to `action`, for which all zeros are valid.
    unsafe {
        let mut action = std::mem::zeroed::<libc::sigaction>();
        libc::sigaction(signal, std::ptr::null(), &raw mut action);
        action.sa_sigaction == libc::SIG_IGN
    }
}

/// The signals that are handled, each with its previous handler.
pub struct Trap(Vec<(i32, libc::sighandler_t)>);

impl Trap {
    /// Keeps `signals` from ending the process. An ignored one stays ignored, as `nohup` expects, except for SIGCHLD.
    pub fn block(signals: &[i32]) -> Trap {
        let wanted = signals.iter().filter(|signal| **signal == libc::SIGCHLD || !is_ignored(**signal));
        // SAFETY: the handler only uses atomics.
        let install = |signal| unsafe { libc::signal(signal, handle as *const () as libc::sighandler_t) };
        Trap(wanted.map(|signal| (*signal, install(*signal))).collect())
    }

    /// Lets the signals take effect again.
    pub(crate) fn restore(&self) {
        for (signal, previous) in &self.0 {
            // SAFETY: this handler was installed before.
            unsafe { libc::signal(*signal, *previous) };
        }
    }

    /// Whether one of the signals has arrived, even if other code has fetched it.
    pub(crate) fn has_fired(&self) -> bool {
        self.0.iter().any(|(signal, _)| ARRIVED.load(Relaxed) & (1 << signal) != 0)
    }

    /// Returns the next signal, or `None` if none arrives within `timeout`.
    #[cfg(not(target_os = "linux"))]
    pub fn wait(&self, timeout: std::time::Duration) -> Option<Caught> {
        let begin = std::time::Instant::now();
        loop {
            if let Some(caught) = take() {
                return Some(caught);
            }
            let left = timeout.checked_sub(begin.elapsed())?;
            std::thread::sleep(left.min(std::time::Duration::from_millis(20)));
        }
    }
}
