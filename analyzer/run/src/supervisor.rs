//! Supervises a recorded command: detects hangs while it runs, and records in its traces when and why it was ended.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{fmt, iter};

use peerscope_format::header::{StopReason, Stopped};
use peerscope_format::wire::{Image, ReadError};
use peerscope_report::report::stuck::{Stalls, StuckReport};

use super::os::{self, Job};
use super::place::Place;
use super::{Observer, live};

/// How a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It exited by itself with this status, which is 128 + N if signal N ended it.
    Status(i32),
    /// We ended it, because a task had been hung for this long.
    Hung(Duration),
    /// We ended it, because it exceeded this time limit.
    TookTooLong(Duration),
    /// We ended it after Ctrl-C or another signal, or because it had used up its allowance.
    Interrupted,
}

impl End {
    pub fn is_failure(self) -> bool {
        !matches!(self, End::Status(0) | End::Interrupted)
    }

    /// The value of `end` in JSON output. Scripts match on it, so it keeps its released wording.
    pub fn json(self) -> String {
        match self {
            End::Hung(time) => format!("stood still for {time:?}"),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            End::Status(status) => write!(f, "exit status {status}"),
            End::Hung(time) => write!(f, "hung for {time:?}"),
            End::TookTooLong(time) => write!(f, "took longer than {time:?}"),
            End::Interrupted => write!(f, "interrupted"),
        }
    }
}

/// Watches the traces of one run. Call [`Supervisor::poll`] regularly; it limits its own share of the CPU.
pub struct Supervisor {
    /// How long a task must have been hung; `None` turns hang detection off.
    stall: Option<Duration>,
    stalls: Stalls,
    begin: Instant,
    /// The time after `begin` at which the next analysis is due.
    due: Duration,
    /// The long waits at the last analysis of a large trace.
    analyzed: Vec<(String, u64)>,
    /// When each trace's process was last seen alive, by the monotonic clock.
    alive: BTreeMap<PathBuf, u64>,
    /// Whether the next hang that does not end the run is to be announced.
    announces: bool,
    observer: &'static dyn Observer,
}

impl Supervisor {
    /// Starts supervising now.
    pub fn new(stall: Option<Duration>, observer: &'static dyn Observer) -> Supervisor {
        let due = stall.unwrap_or_default();
        let (stalls, begin) = (Stalls::new(ns(due)), Instant::now());
        Supervisor {
            stall,
            stalls,
            begin,
            due,
            analyzed: Vec::new(),
            alive: BTreeMap::new(),
            announces: false,
            observer,
        }
    }

    /// Makes [`Supervisor::enforce`] notify the observer once if it lets a run with a possible hang continue.
    pub(crate) fn announcing(self, is_wanted: bool) -> Supervisor {
        Supervisor { announces: is_wanted, ..self }
    }

    /// Returns a report if the run has a hang that has not been reported yet.
    pub fn poll(&mut self, place: &Place) -> Option<StuckReport> {
        let before = self.stalls.clone();
        let report = self.analyze(place, |report, _| before.clone().are_new_in(report))?;
        self.stalls.are_new_in(&report).then_some(report)
    }

    /// Kills `job` if the run certainly hangs or has exceeded `time_limit`, and returns the reason.
    pub(crate) fn enforce(&mut self, place: &Place, job: &Job, time_limit: Duration) -> Option<End> {
        let report = self.stall.and_then(|_| self.analyze(place, StuckReport::has_fatal_hang));
        let hang = report.zip(self.stall).and_then(|(report, stall)| {
            if report.has_fatal_hang(ns(stall)) {
                return Some((StopReason::Hang, End::Hung(stall)));
            }
            let is_suspect = report.may_have_hung_for(ns(stall)) || report.has_overdue_wait(ns(stall));
            if is_suspect && std::mem::take(&mut self.announces) {
                self.observer.possible_hang();
            }
            None
        });
        let is_late = self.begin.elapsed() >= time_limit;
        let (why, end) = hang.or(is_late.then_some((StopReason::TimeLimit, End::TookTooLong(time_limit))))?;
        self.kill(place, job, why);
        Some(end)
    }

    /// Kills `job`, and records the reason in its traces.
    pub fn kill(&mut self, place: &Place, job: &Job, why: StopReason) {
        let files = self.running(place);
        job.kill();
        self.record(&files, why);
    }

    /// Records why the run has just ended. The terminal signals the program and us at once, so this covers every
    /// process that was seen alive recently and is gone now.
    pub fn record_stop(&mut self, place: &Place, why: StopReason) {
        const RECENT_NS: u64 = 1_000_000_000;
        let latest = self.alive.values().copied().max().unwrap_or(0);
        let survivors = place.files_of_running();
        let ended = self.alive.iter().filter(|(file, seen)| latest - **seen < RECENT_NS && !survivors.contains(file));
        self.record(&ended.map(|(file, _)| file.clone()).collect::<Vec<_>>(), why);
    }

    /// The traces whose processes are alive now.
    pub fn running(&mut self, place: &Place) -> Vec<PathBuf> {
        let now = os::monotonic_ns();
        let files = place.files_of_running();
        self.alive.extend(files.iter().filter_map(|file| Some((file.clone(), now?))));
        files
    }

    /// Analyzes the run if that is due. A report that `is_hang` accepts, given the stall time in ns, is returned only if a second
    /// snapshot confirms it.
    fn analyze(&mut self, place: &Place, is_hang: impl Fn(&StuckReport, u64) -> bool) -> Option<StuckReport> {
        let files = self.running(place);
        let start = self.begin.elapsed();
        let stall = self.stall.filter(|_| start >= self.due && !files.is_empty())?;
        let report = self.snapshot(&files, ns(stall), |report| is_hang(report, ns(stall)));
        let pause = (stall / 4).clamp(Duration::from_millis(20), Duration::from_secs(2));
        self.due = start + pause.max(10 * (self.begin.elapsed() - start));
        report
    }

    fn snapshot(
        &mut self,
        files: &[PathBuf],
        stall_ns: u64,
        is_hang: impl Fn(&StuckReport) -> bool,
    ) -> Option<StuckReport> {
        // A large trace is read in full only when its slots have changed or suggest a hang.
        if live::is_large(files) {
            let slots = live::snapshot(files, false).ok()?;
            let waits = slots.waits_of(stall_ns);
            if waits == self.analyzed && !slots.may_hang() {
                return None;
            }
            self.analyzed = waits;
        }
        let first = live::snapshot(files, true).ok()?;
        // Threads are read one after the other, so a single snapshot can show a state that never existed.
        if is_hang(&first) && !live::snapshot(files, true).is_ok_and(|again| is_hang(&again) && again.confirms(&first))
        {
            self.analyzed.clear();
            return None;
        }
        Some(first)
    }

    fn record(&self, files: &[PathBuf], why: StopReason) {
        for (file, seen) in files.iter().filter_map(|file| Some((file, self.alive.get(file)?))) {
            if let Err(error) = record(file, *seen, why) {
                self.observer.note(&format!("{}: cannot record why the run was ended: {error}", file.display()));
            }
        }
    }
}

/// Waits until `job` has exited, without reaping it. Calls `poll` regularly, which returns a reason if it killed the job.
pub(super) fn wait<R>(job: &Job, mut poll: impl FnMut() -> Option<R>) -> Option<R> {
    const PAUSE: Duration = Duration::from_millis(20);
    let (running, exited) = mpsc::channel::<()>();
    let wait = move || {
        job.wait();
        drop(running);
    };
    let watch = || {
        let pauses = iter::repeat_with(|| exited.recv_timeout(PAUSE));
        pauses.take_while(|it| *it == Err(RecvTimeoutError::Timeout)).find_map(|_| poll())
    };
    peerscope_trace::parallel::beside(wait, watch).1
}

fn record(path: &Path, monotonic_ns: u64, why: StopReason) -> Result<(), ReadError> {
    let mut file = File::options().read(true).write(true).open(path)?;
    let at_ns = Image::read_slots(&mut file)?.0.header.elapsed_ns(monotonic_ns);
    Stopped::new(at_ns.unwrap_or(0), why).write_to(&mut file)
}

pub fn ns(duration: Duration) -> u64 {
    duration.as_nanos().try_into().unwrap_or(u64::MAX)
}
