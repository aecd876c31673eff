//! Follows a value from one goroutine to another.
//!
//! The log of statements knows only memory. The trace of the same run knows which send belongs to which receive, RPC handler
//! or `go` statement. Each record holds the count of events at its time, which maps a step to an event and back.

use std::cell::OnceCell;

use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashMap;

use super::log::{Log, Number};
use crate::facts::Rpcs;
use crate::model::{Event, EventId, TaskId, Trace};

/// How far back in a task an event is looked for.
const MAX_EVENTS_BACK: usize = 200;
const MAX_STEPS_BACK: usize = 10_000;

fn number_of(trace: &Trace, task: TaskId) -> Option<u64> {
    trace.tasks().id(task).to_string().parse().ok()
}

/// The task of `event`, unless the log ended long before it.
fn task_of(log: &Log, event: Event<'_>) -> Option<u64> {
    let last = log.get(log.end().checked_sub(1)?)?.events().saturating_add(MAX_EVENTS_BACK as u32);
    number_of(event.trace(), event.task().filter(|_| event.id().0 <= last)?)
}

/// The step during which `event` was recorded.
fn step_of(log: &Log, event: Event<'_>) -> Option<Number> {
    log.current_step(task_of(log, event)?, log.after_events(event.id().0 + 1))
}

/// As [`step_of`], or the last step before that on the event's line. A change of state is recorded when its lock is released.
pub(super) fn cause_of(log: &Log, event: Event<'_>) -> Option<Number> {
    let steps = log.steps_of_task(task_of(log, event)?, 0..log.after_events(event.id().0 + 1));
    let is_there = |step: &&Number| log.statement(**step).map(|it| &*it.src) == event.src();
    // The calls that a panic has left have ended by the time it is recorded.
    steps
        .iter()
        .rev()
        .take(MAX_STEPS_BACK)
        .find(is_there)
        .copied()
        .or_else(|| step_of(log, event))
        .or(steps.last().copied())
}

/// The two ends of an RPC.
pub(super) struct Call {
    /// The step that made it.
    pub(super) caller: Option<Number>,
    /// The call of the handler.
    pub(super) handler: Option<Number>,
}

pub(super) struct Links<'r> {
    log: &'r Log,
    trace: &'r Trace,
    tasks: FxHashMap<u64, TaskId>,
    /// The event that gives each value or task, by its kind and its two identifying fields.
    givers: OnceCell<FxHashMap<(Kind, u64, u64), EventId>>,
    /// By `rpc.recv` and `rpc.return`, the `rpc.send` and the last `rpc.recv`.
    rpcs: OnceCell<FxHashMap<EventId, [Option<EventId>; 2]>>,
}

impl<'r> Links<'r> {
    pub(super) fn new(log: &'r Log, trace: &'r Trace) -> Links<'r> {
        let tasks = trace.tasks().ids().filter_map(|task| Some((number_of(trace, task)?, task))).collect();
        Links { log, trace, tasks, givers: OnceCell::new(), rpcs: OnceCell::new() }
    }

    /// The events of the task of the record `moment` before it, from the latest.
    fn events_before(&self, moment: Number) -> impl Iterator<Item = Event<'r>> {
        let trace = self.trace;
        let last = self.log.get(moment).and_then(|record| {
            let task = *self.tasks.get(&self.log.get(record.step())?.task())?;
            let end = record.events().min(trace.len() as u32);
            (0..end).rev().map(EventId).find(|id| trace.event(*id).task() == Some(task))
        });
        std::iter::successors(last, |id| trace.previous_in_line(*id)).take(MAX_EVENTS_BACK).map(|id| trace.event(id))
    }

    /// The last event of the task of `step` before it.
    pub(super) fn last_event(&self, step: Number) -> Option<EventId> {
        self.events_before(step).next().map(Event::id)
    }

    /// The name of the peer that a step ran on.
    pub(super) fn peer(&self, step: Number) -> Option<String> {
        let peer = self.events_before(step).next()?.peer()?;
        Some(self.trace.peers().name(peer).into_owned())
    }

    fn giver(&self, key: (Kind, u64, u64)) -> Option<Number> {
        let trace = self.trace;
        let givers = self.givers.get_or_init(|| {
            let key = |event: Event<'_>| match event.kind()? {
                Kind::ChanSent => Some((Kind::ChanSent, event.field("chan")?, event.field("seq")?)),
                kind => Some((kind, event.field("child")?, 0)),
            };
            trace.events_of(&[Kind::ChanSent, Kind::TaskSpawn]).filter_map(|it| Some((key(it)?, it.id()))).collect()
        });
        step_of(self.log, trace.event(*givers.get(&key)?))
    }

    /// The step that sent the value which was last received before the record `moment`.
    pub(super) fn sender(&self, moment: Number) -> Option<Number> {
        let received = self.events_before(moment).find(|event| event.kind() == Some(Kind::ChanReceived))?;
        self.giver((Kind::ChanSent, received.field("chan")?, received.field("seq")?))
    }

    /// The `go` statement that started the task of `step`.
    pub(super) fn spawner(&self, step: Number) -> Option<Number> {
        self.giver((Kind::TaskSpawn, self.log.get(step)?.task(), 0))
    }

    /// The RPC of the last event of this kind before the record `moment`.
    pub(super) fn rpc(&self, kind: Kind, moment: Number) -> Option<Call> {
        let rpcs = self.rpcs.get_or_init(|| {
            Rpcs::new(self.trace)
                .all()
                .flat_map(|rpc| {
                    let ends = [rpc.send, rpc.recvs.last().copied()];
                    rpc.recvs.iter().copied().chain(rpc.return_).map(move |event| (event, ends))
                })
                .collect()
        });
        let trace = self.trace;
        let [send, recv] = *rpcs.get(&self.events_before(moment).find(|event| event.kind() == Some(kind))?.id())?;
        let handler = recv.and_then(|recv| {
            let task = number_of(trace, trace.event(recv).task()?)?;
            let first = *self.log.steps_of_task(task, self.log.after_events(recv.0 + 1)..moment).first()?;
            Some(self.log.get(first)?.frame())
        });
        Some(Call { caller: send.and_then(|send| step_of(self.log, trace.event(send))), handler })
    }
}
