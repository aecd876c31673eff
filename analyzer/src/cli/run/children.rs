//! Manages the command of `peerscope run` and its descendants: forwards signals, reaps exits and cleans up.
//!
//! The command stays in our process group, so it behaves as if the shell had started it. It can read the terminal, it
//! receives Ctrl-C and Ctrl-Z directly, and the shell sees one job. Signals that another process sends only to us are
//! forwarded. On Linux, the command dies if we are killed, and its orphans become our children. If we are asked to
//! terminate, we terminate those orphans too.

use std::io;
use std::process::Command;
use std::time::{Duration, Instant};

use peerscope_run::os::{self, Caught, Job, ProcessId, Signals};

/// The signals that we block and handle synchronously.
pub(super) const FETCHED: &[i32] =
    &[os::SIGCHLD, os::SIGHUP, os::SIGINT, os::SIGQUIT, os::SIGTERM, os::SIGUSR1, os::SIGUSR2];

/// How long processes get to exit after a signal, before they are killed.
const GRACE: Duration = Duration::from_secs(2);

/// The running command and its descendants.
pub(super) struct Family {
    pub(super) job: Job,
    /// The signal that asked us to terminate, if any.
    termination_signal: Option<i32>,
    /// Whether the user pressed Ctrl-C. The command may survive that.
    interrupted: bool,
}

/// How the command ended.
pub(super) struct Ended {
    /// The exit status as a shell reports it: 128 + N if signal N ended the command.
    pub(super) status: u8,
    /// Whether a signal ended it after Ctrl-C or a signal sent to us.
    pub(super) by_request: bool,
    /// Descendants of the command that are still running.
    pub(super) left: Vec<ProcessId>,
}

impl Family {
    /// Starts `command`.
    ///
    /// # Errors
    /// If it cannot be executed.
    pub(super) fn start(command: Command, signals: &Signals) -> io::Result<Family> {
        Ok(Family { job: Job::foreground(command, signals)?, termination_signal: None, interrupted: false })
    }

    /// Handles a signal other than a request for a report. Returns `Some` if the command has ended.
    pub(super) fn hear(&mut self, caught: Caught) -> Option<Ended> {
        match caught.signal {
            os::SIGCHLD => return self.reap(),
            os::SIGQUIT => {}
            os::SIGINT if !caught.by_process => self.interrupted = true,
            signal => {
                if matches!(signal, os::SIGTERM | os::SIGHUP | os::SIGINT) {
                    self.termination_signal = Some(signal);
                }
                // A signal from the terminal has already reached the whole foreground process group.
                if caught.by_process {
                    self.job.send(self.job.id(), signal);
                }
            }
        }
        None
    }

    /// Ends the command and all that it has started.
    pub(super) fn kill(&mut self, signals: &Signals) -> Ended {
        self.termination_signal = Some(os::SIGKILL);
        self.job.kill();
        loop {
            if let Some(ended) = self.reap() {
                return ended;
            }
            signals.wait(Duration::from_millis(10));
        }
    }

    fn reap(&self) -> Option<Ended> {
        // Windows has 32-bit statuses, and truncating one could turn a failure into 0.
        let status = u8::try_from(self.job.reap()?).unwrap_or(u8::MAX);
        let by_ctrl_c = self.interrupted && i32::from(status) == 128 + os::SIGINT;
        // A script that traps Ctrl-C can exit with any status.
        if let Some(signal) = self.termination_signal.or(self.interrupted.then_some(os::SIGINT)) {
            end_others(&self.job, signal);
        }
        let by_request = by_ctrl_c || self.termination_signal.is_some() && status > 128;
        let mut left = self.job.survivors();
        left.sort();
        Some(Ended { status, by_request, left })
    }
}

/// Terminates the processes that outlived the command: first with `signal`, then with `SIGKILL`.
fn end_others(job: &Job, signal: i32) {
    let begin = Instant::now();
    let mut sent = Vec::new();
    loop {
        job.reap();
        let others = job.survivors();
        let elapsed = begin.elapsed();
        // A process in uninterruptible sleep cannot be killed, so stop waiting eventually.
        if others.is_empty() || elapsed > 2 * GRACE {
            return;
        }
        for other in others {
            if elapsed > GRACE {
                job.send(other, os::SIGKILL);
            } else if !sent.contains(&other) {
                // Its children become ours when it exits.
                job.send(other, signal);
                sent.push(other);
            }
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}
