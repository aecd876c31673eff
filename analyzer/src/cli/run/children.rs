//! The command that was started, and all that it started in turn: signals handed on, ends noticed, nothing left behind.
//!
//! The command stays in our process group, as if it had been started without us: it can read the terminal, Ctrl-C and
//! Ctrl-Z reach it and us alike, and the shell sees one job. What a process sends to us alone, we hand on. If we are
//! killed, so is the command. What the command leaves behind becomes our child (on Linux); if we were told to end, so are these.

use std::io;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::cli::os::{self, Caught, Job, ProcessId, Signals};

/// What we fetch instead of obeying.
pub(super) const FETCHED: &[i32] =
    &[os::SIGCHLD, os::SIGHUP, os::SIGINT, os::SIGQUIT, os::SIGTERM, os::SIGUSR1, os::SIGUSR2];

/// How long those that were told to end may take to do so.
const GRACE: Duration = Duration::from_secs(2);

/// The command that runs.
pub(super) struct Family {
    pub(super) job: Job,
    /// The signal by which somebody wanted us to end.
    told: Option<i32>,
    /// Ctrl-C, which ends the command or not.
    interrupted: bool,
}

/// How the command ended.
pub(super) struct Ended {
    /// As a shell gives it: 128 + signal, where one ended it.
    pub(super) status: u8,
    /// Whether a signal ended it after Ctrl-C or a signal sent to us.
    pub(super) by_request: bool,
    /// Processes that it started and that go on without it.
    pub(super) left: Vec<ProcessId>,
}

impl Family {
    /// Starts `command`.
    ///
    /// # Errors
    /// If it cannot be executed.
    pub(super) fn start(command: Command, signals: &Signals) -> io::Result<Family> {
        Ok(Family { job: Job::foreground(command, signals)?, told: None, interrupted: false })
    }

    /// Does what a signal asks for, other than a report; says whether the command has ended.
    pub(super) fn hear(&mut self, caught: Caught) -> Option<Ended> {
        match caught.signal {
            os::SIGCHLD => return self.bury(),
            os::SIGQUIT => {}
            os::SIGINT if !caught.by_process => self.interrupted = true,
            signal => {
                if matches!(signal, os::SIGTERM | os::SIGHUP | os::SIGINT) {
                    self.told = Some(signal);
                }
                // What the terminal sends, all in its foreground have got already.
                if caught.by_process {
                    self.job.send(self.job.id(), signal);
                }
            }
        }
        None
    }

    /// Ends the command and all that it has started.
    pub(super) fn kill(&mut self, signals: &Signals) -> Ended {
        self.told = Some(os::SIGKILL);
        self.job.send(self.job.id(), os::SIGKILL);
        loop {
            if let Some(ended) = self.bury() {
                return ended;
            }
            signals.wait(Duration::from_millis(10));
        }
    }

    fn bury(&self) -> Option<Ended> {
        // Windows has 32-bit statuses, and truncating one could turn a failure into 0.
        let status = u8::try_from(self.job.reap()?).unwrap_or(u8::MAX);
        let by_ctrl_c = self.interrupted && i32::from(status) == 128 + os::SIGINT;
        if let Some(signal) = self.told.or(by_ctrl_c.then_some(os::SIGINT)) {
            end_others(&self.job, signal);
        }
        let by_request = by_ctrl_c || self.told.is_some() && status > 128;
        let mut left = self.job.survivors();
        left.sort();
        Some(Ended { status, by_request, left })
    }
}

/// Ends all that the command left behind: first by `signal`, then by force.
fn end_others(job: &Job, signal: i32) {
    let begin = Instant::now();
    let mut sent = Vec::new();
    loop {
        job.reap();
        let others = job.survivors();
        let elapsed = begin.elapsed();
        // Whoever is stuck within the kernel cannot be killed, and shall not hold us up.
        if others.is_empty() || elapsed > 2 * GRACE {
            return;
        }
        for other in others {
            if elapsed > GRACE {
                job.send(other, os::SIGKILL);
            } else if !sent.contains(&other) {
                // Those below it become our children when it ends.
                job.send(other, signal);
                sent.push(other);
            }
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}
