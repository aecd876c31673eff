//! Collects what deadlock detection knows about each process besides its waits: how long it lived, how it ended, and
//! whether something outside the trace can wake its tasks.
//!
//! Much of this comes from a *census*, a snapshot of the process's threads that says which are parked and how many are
//! not traced.

use peerscope_format::header::StopReason;
use peerscope_format::value::{Id, Value};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_format::wire::Census;
use peerscope_trace::model::{Dense, EventId, SourceId, TaskId};
use peerscope_trace::read::ProblemKind;
use rustc_hash::{FxHashMap, FxHashSet};

use super::Moment;
use crate::facts::sync::waits::is_nil_channel;
use crate::facts::{Facts, Wait, WaitOn};

/// A wait that has lasted this long is not merely about to end. Duration alone never proves a hang, but it can dismiss
/// a doubt about one.
pub(super) const LONG_NS: u64 = 1_000_000_000;

/// One process at the moment of a graph. Times are those of the run.
#[derive(Default)]
pub(super) struct Process {
    /// The time of its last event.
    last: u64,
    /// The latest time at which it is known to have been alive.
    pub(super) until: u64,
    /// It exited by itself.
    pub(super) has_exited: bool,
    /// It records more events after this moment.
    pub(super) continues: bool,
    /// A supervisor ended it because it did not finish.
    pub(super) was_given_up: bool,
    /// It was ended from outside for any reason, which includes the `-timeout` of `go test`. That leaves no record.
    pub(super) was_aborted: bool,
    /// Untracked code may run a callback at any time.
    pub(super) expects_callbacks: bool,
    pub(super) census: Option<Census>,
    parked: FxHashSet<TaskId>,
    /// The tasks that its runtime has shown to be blocked forever in their last waits.
    proven: FxHashSet<TaskId>,
}

impl Process {
    /// All processes right after `now`, by source.
    pub(super) fn all(facts: &Facts<'_>, now: EventId) -> Vec<Process> {
        let trace = facts.trace();
        let mut all: Vec<_> =
            trace.sources().iter().map(|_| Process { has_exited: true, ..Process::default() }).collect();
        for problem in facts.problems().iter().filter(|problem| problem.kind == ProblemKind::CutOff) {
            let files = problem.source.map_or(0..all.len(), |source| source.index()..source.index() + 1);
            all.get_mut(files).into_iter().flatten().for_each(|process| process.has_exited = false);
        }
        for (scope, seen) in trace.seen() {
            let process = &mut all[scope.source.index()];
            process.continues |= seen.last > now;
            process.last = process.last.max(trace.event(seen.last.min(now)).ts());
        }
        for (place, (process, source)) in all.iter_mut().zip(trace.sources()).enumerate() {
            process.until = process.last;
            process.expects_callbacks = source.expects_callbacks();
            let proofs = source.header.meta.iter().filter(|(key, _)| key.starts_with("blocked_forever_"));
            let ids =
                proofs.filter_map(|(_, ids)| if let Value::Text(ids) = ids { Some(ids.split(' ')) } else { None });
            let task = |id: &str| trace.tasks().get(SourceId::from_index(place), Id::Number(id.parse().ok()?));
            process.proven = ids.flatten().filter_map(task).collect();
            if process.continues {
                continue;
            }
            process.was_aborted = !process.has_exited
                && source.header.stopped().is_none_or(|stopped| stopped.why != StopReason::Observed)
                && !facts.coverage().killed.contains(&SourceId::from_index(place));
            if let Some(stopped) = source.header.stopped() {
                process.until = process.until.max(source.run_ns(stopped.at_ns));
                process.was_given_up = !matches!(stopped.why, StopReason::Signal | StopReason::Observed);
            }
            process.census = source.header.census();
            if let Some(census) = &mut process.census {
                census.at_ns = source.run_ns(census.at_ns);
                process.until = process.until.max(census.at_ns);
                let task = |id: &u64| trace.tasks().get(SourceId::from_index(place), Id::Number(*id));
                process.parked = census.parked.iter().filter_map(task).collect();
            }
        }
        all
    }

    /// The census, if it was taken after the last event.
    pub(super) fn final_census(&self) -> Option<&Census> {
        self.census.as_ref().filter(|census| census.at_ns > self.last)
    }

    /// Whether every thread is parked.
    pub(super) fn is_frozen(&self) -> bool {
        self.final_census().is_some_and(|census| census.running == Some(0))
    }

    /// Whether `thread` was parked at `time` or later; `None` without thread states.
    pub(super) fn is_parked(&self, thread: TaskId, time: u64) -> Option<bool> {
        let census = self.census.as_ref().filter(|census| census.running.is_some())?;
        Some(census.at_ns >= time && (self.parked.contains(&thread) || self.is_frozen()))
    }

    /// Whether `thread` was parked after the last event of the process.
    pub(super) fn ends_parked(&self, thread: TaskId) -> bool {
        self.is_parked(thread, self.last) == Some(true)
    }
}

impl Moment<'_, '_> {
    pub(super) fn process(&self, task: TaskId) -> &Process {
        &self.processes[self.facts.trace().tasks().scope(task).index()]
    }

    /// Whether the runtime has shown that no task can end `wait`. A wait for one particular task depends on that task
    /// instead.
    pub(super) fn is_proven(&self, wait: &Wait) -> bool {
        let is_for_any_task = !matches!(wait.on, WaitOn::Lock(_) | WaitOn::Join(_) | WaitOn::Rpc(_));
        let is_shown = || self.process(wait.task).proven.contains(&wait.task) || self.is_send_on_nil(wait);
        is_for_any_task && wait.end.is_none() && is_shown()
    }

    /// Whether `wait` is a send on Go's nil channel, outside a select. A receive may be an intended `select {}`.
    fn is_send_on_nil(&self, wait: &Wait) -> bool {
        let WaitOn::Channel { channel, sends: true } = wait.on else { return false };
        let begin = self.facts.trace().event(wait.begin);
        is_nil_channel(begin, channel) && begin.field::<Id<'_>>("select").is_none()
    }

    /// Whether the process lived for at least [`LONG_NS`] after `event`.
    pub(super) fn is_long_ago(&self, event: EventId) -> bool {
        let event = self.facts.trace().event(event);
        self.processes[event.source().index()].until.saturating_sub(event.ts()) >= LONG_NS
    }

    /// Sets `awake` for each process that something other than its tasks may wake. The evidence is an untracked thread
    /// in the census. Without a census, it is a pending timer or a request from another process.
    pub(super) fn note_outside_wakers(&self, awake: &mut [bool]) {
        let trace = self.facts.trace();
        let mut open = FxHashSet::default();
        for (place, process) in self.processes.iter().enumerate() {
            let source = SourceId::from_index(place);
            if awake[place] || trace.source(source).header.shows_all_tasks() || self.is_alone(source) {
                continue;
            }
            match process.census {
                Some(_) => awake[place] = process.final_census().is_none_or(|census| census.untracked > 0),
                None if process.was_given_up => {}
                None => _ = open.insert(source),
            }
        }
        if open.is_empty() {
            return;
        }
        use Kind::{MsgRecv, MsgSend, RpcRecv, RpcSend, TimerFire, TimerSet, TimerStop};
        let (mut timers, mut sent) = (FxHashMap::default(), FxHashSet::default());
        let events = trace.events_of(&[TimerSet, TimerStop, TimerFire, RpcSend, RpcRecv, MsgSend, MsgRecv]);
        for event in events.filter(|event| open.contains(&event.source())) {
            let source = event.source();
            match event.body() {
                Body::TimerSet(body) if body.select.is_none() => {
                    timers.insert((source, body.timer), event.ts().saturating_add(body.after.unwrap_or(0)));
                }
                Body::TimerStop(body) => _ = timers.remove(&(source, body.timer)),
                Body::TimerFire(body) => _ = timers.remove(&(source, body.timer)),
                Body::RpcSend(body) => _ = sent.insert((source, body.rpc)),
                Body::MsgSend(body) => _ = sent.insert((source, body.msg)),
                Body::RpcRecv(body) => awake[source.index()] |= !sent.contains(&(source, body.rpc)),
                Body::MsgRecv(body) => awake[source.index()] |= !sent.contains(&(source, body.msg)),
                _ => {}
            }
        }
        for ((source, _), due) in timers {
            awake[source.index()] |= due.saturating_add(LONG_NS) > self.processes[source.index()].until;
        }
    }
}
