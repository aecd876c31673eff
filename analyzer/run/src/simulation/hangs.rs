//! Stops a simulated run that hangs, at a virtual time that depends only on its trace.
//!
//! *Checkpoints* lie at 1, 2, 4, ... times the stall time after each test starts. The run ends at the first one at which
//! a definite hang has lasted for the stall time. The process may run past that point, so its trace is cut back
//! afterwards. The `Watcher` kills it early only to save time.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use peerscope_detect::facts::WAITING_KINDS;
use peerscope_detect::facts::trace::stacks::STACKS_KEY;
use peerscope_detect::finding::Severity;
use peerscope_format::header::{StopReason, Stopped};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::Image;
use peerscope_report::report::Report;
use peerscope_report::report::stuck::{Evidence, StuckReport};
use peerscope_trace::read;

use crate::os::{self, Job};
use crate::outcome::Outcome;
use crate::place::Place;
use crate::supervisor::ns;
use crate::{live, private};

/// Kills the simulated processes that have passed a checkpoint with a hang.
pub(crate) struct Watcher {
    stall_ns: u64,
    /// When the task slots are read next. They are small, and show most hangs.
    slots_due: Instant,
    /// When all events are read next, whatever the slots show.
    events_due: Instant,
    /// The latest checkpoint of each trace that had no hang.
    passed: BTreeMap<PathBuf, u64>,
}

impl Watcher {
    const PAUSE: Duration = Duration::from_millis(250);
    const LONG_PAUSE: Duration = Duration::from_secs(10);

    pub(crate) fn new(stall: Duration) -> Watcher {
        let now = Instant::now();
        let (slots_due, events_due) = (now + Self::PAUSE, now + Self::LONG_PAUSE);
        Watcher { stall_ns: ns(stall), slots_due, events_due, passed: BTreeMap::new() }
    }

    /// Call it regularly. Returns whether it killed a process; the rest of `job`, such as other packages, continues.
    pub(crate) fn enforce(&mut self, place: &Place, job: &Job) -> bool {
        let start = Instant::now();
        if start < self.slots_due {
            return false;
        }
        let (is_thorough, mut has_killed) = (start >= self.events_due, false);
        for file in place.files_of_running() {
            let is_suspect = |slots: StuckReport| slots.may_have_hung_for(self.stall_ns);
            if is_thorough || live::snapshot(std::slice::from_ref(&file), false).is_ok_and(is_suspect) {
                has_killed |= self.kill_if_hung(&file, job).is_some();
            }
        }
        let cost = start.elapsed();
        self.slots_due = start + Self::PAUSE.max(10 * cost);
        if is_thorough {
            self.events_due = start + Self::LONG_PAUSE.max(30 * cost);
        }
        has_killed
    }

    fn kill_if_hung(&mut self, file: &Path, job: &Job) -> Option<()> {
        let history = History::read(file)?;
        let passed = self.passed.entry(file.to_owned()).or_default();
        let from = (*passed).max(*history.starts.last()?);
        let mut times =
            history.checkpoints(self.stall_ns, history.last_ns.saturating_sub(1)).into_iter().map(|it| it.at);
        let at = times.find(|at| {
            *passed = (*passed).max(*at);
            *at > from && history.hang_at(*at, self.stall_ns).is_some()
        })?;
        let id = history.image.header.pid?.try_into().ok().filter(|_| read::is_being_written(file))?;
        job.send(id, os::SIGKILL);
        history.save(file, at)
    }
}

/// Cuts each trace of a checked run back to its first hang. Returns whether there was one; the check is then out of date.
pub(crate) fn settle(outcome: &Outcome, stall: Duration, ended_asleep: bool) -> bool {
    let mut has_hung = false;
    for report in &outcome.reports {
        for (index, trace) in report.traces.iter().enumerate() {
            let (file, waits) = (Path::new(&trace.path), blocked_since(report, index));
            if outcome.end.is_failure() || !waits.is_empty() {
                has_hung |= cut(file, ns(stall), &waits, ended_asleep).is_some();
            }
        }
    }
    has_hung
}

/// When the waits began that the errors of `report` show in one of its traces.
pub(crate) fn blocked_since(report: &Report, trace: usize) -> Vec<u64> {
    let errors = report.findings.iter().filter(|finding| finding.severity == Severity::Error);
    let witnesses = errors.flat_map(|error| &error.witnesses).filter(|witness| witness.trace == trace);
    witnesses.filter(|it| WAITING_KINDS.iter().any(|kind| kind.name() == it.kind)).map(|it| it.ts).collect()
}

fn cut(file: &Path, stall_ns: u64, waits: &[u64], ended_asleep: bool) -> Option<()> {
    let header = Image::read_slots(&mut File::open(file).ok()?).ok()?.0.header;
    let stopped = header.stopped();
    if waits.is_empty() && stopped.is_none() && !ended_asleep {
        return None;
    }
    let mut history = History::read(file)?;
    history.is_complete = stopped.is_none_or(|it| it.why == StopReason::TimeLimit);
    let end = match stopped {
        // Nothing can happen any more, so one checkpoint after the stall time is as good as any.
        None if ended_asleep => history.last_ns.saturating_add(stall_ns).saturating_mul(2),
        _ => history.last_ns.max(stopped.map_or(0, |it| it.at_ns)),
    };
    let last_test = *history.starts.last()?;
    let is_suspect = |it: &Checkpoint| {
        let has_wait = waits.iter().any(|since| (it.start..=it.at.saturating_sub(stall_ns)).contains(since));
        has_wait || it.start == last_test && (stopped.is_some() || ended_asleep)
    };
    let mut suspects = history.checkpoints(stall_ns, end).into_iter().filter(is_suspect);
    let (at, lasted) = suspects.find_map(|it| Some((it.at, history.hang_at(it.at, stall_ns)?)))?;
    let exact = at.saturating_sub(lasted - stall_ns);
    history.save(file, if history.hang_at(exact, stall_ns).is_some() { exact } else { at })
}

/// Times are in ns since the start of the trace.
struct Checkpoint {
    /// The start of the latest test.
    start: u64,
    at: u64,
}

/// The trace of a simulated process, whose ticks are virtual nanoseconds.
struct History {
    image: Image,
    /// The start of the process, and of each test.
    starts: Vec<u64>,
    last_ns: u64,
    /// Whether the process has no further events, so that its census describes any later time.
    is_complete: bool,
}

impl History {
    fn read(file: &Path) -> Option<History> {
        let (image, _) = read::image(file).ok()?;
        image.header.meta("simulated")?;
        let (mut starts, mut last_ns) = (vec![0], 0);
        for record in image.chunks.iter().flat_map(|chunk| image.records(chunk).flatten()) {
            last_ns = record.ticks;
            let shape = image.tables.shapes.get(record.shape.into());
            starts.extend(shape.is_some_and(|shape| shape.kind == Some(Kind::TestBegin)).then_some(last_ns));
        }
        Some(History { image, starts, last_ns, is_complete: false })
    }

    /// The checkpoints up to `end`, in order.
    fn checkpoints(&self, stall_ns: u64, end: u64) -> Vec<Checkpoint> {
        let ends = self.starts[1..].iter().copied().chain([end]);
        let of_test = |(&start, end): (&u64, u64)| {
            let distances = std::iter::successors(Some(stall_ns.max(1)), |it| it.checked_mul(2));
            let times = distances.map(move |it| start.saturating_add(it)).take_while(move |at| *at <= end);
            times.map(move |at| Checkpoint { start, at })
        };
        self.starts.iter().zip(ends).flat_map(of_test).collect()
    }

    /// For how long a certain hang has lasted at a time, if that is at least `stall_ns`.
    fn hang_at(&self, at: u64, stall_ns: u64) -> Option<u64> {
        let (trace, problems) = read::from_images([(String::new(), self.until(at, StopReason::Observed))]);
        let report = StuckReport::live(&trace, &problems, &[Some(at)], Evidence::Events);
        report.longest_fatal_hang().filter(|lasted| *lasted >= stall_ns)
    }

    /// Replaces `file` with the trace of a run that was stopped at this time because it hung.
    fn save(&self, file: &Path, at: u64) -> Option<()> {
        let partial = file.with_extension("partial");
        let mut out = BufWriter::new(private::create(&partial).ok()?);
        let written = self.until(at, StopReason::Hang).write_to(&mut out).and_then(|()| out.flush());
        written.and_then(|()| fs::rename(&partial, file)).inspect_err(|_| _ = fs::remove_file(&partial)).ok()
    }

    /// The trace that a stop at this time would have left.
    fn until(&self, at: u64, why: StopReason) -> Image {
        let mut image = self.image.clone();
        for chunk in &mut image.chunks {
            let records = self.image.records(chunk).flatten().take_while(|record| record.ticks <= at);
            chunk.payload = chunk.payload[..records.last().map_or(0, |record| record.values.end)].into();
        }
        image.chunks.retain(|chunk| !chunk.payload.is_empty());
        let is_census_valid = self.is_complete && at >= self.last_ns;
        for meta in [&mut image.header.meta, &mut image.tables.meta] {
            meta.retain(|(key, _)| !key.starts_with("stopped_"));
            for prefix in ["blocked_forever_", STACKS_KEY] {
                meta.retain(|(key, _)| key.strip_prefix(prefix).and_then(|it| it.parse().ok()) <= Some(at));
            }
            // A census at time 0 proves nothing about untracked goroutines.
            let is_outdated = |key: &str| !is_census_valid && matches!(key, "census_at" | "census_untracked");
            meta.iter_mut().filter(|(key, _)| is_outdated(key)).for_each(|(_, value)| *value = 0_u64.into());
        }
        image.stop(Stopped::new(at, why));
        image
    }
}
