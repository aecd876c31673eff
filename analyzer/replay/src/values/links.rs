//! Follows a value from one goroutine to another.
//!
//! The log of statements knows only memory. The trace of the same run knows which send belongs to which receive, RPC handler
//! or `go` statement. Each record holds the count of events at its time, which maps a step to an event and back.

use std::cell::OnceCell;

use peerscope_detect::describe::Words;
use peerscope_detect::facts::Rpcs;
use peerscope_format::value::MapRef;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerScope, TaskId, Trace};
use rustc_hash::FxHashMap;

use super::contrast::Span;
use super::log::{Log, Number};

/// How far back in a task an event is looked for.
const MAX_EVENTS_BACK: usize = 200;
const MAX_STEPS_BACK: usize = 10_000;

pub(crate) fn number_of(trace: &Trace, task: TaskId) -> Option<u64> {
    trace.tasks().id(task).to_string().parse().ok()
}

/// The task of `event`, unless the log ended long before it.
fn task_of(log: &Log, event: Event<'_>) -> Option<u64> {
    let last = log.get(log.end().checked_sub(1)?)?.events().saturating_add(MAX_EVENTS_BACK as u32);
    number_of(event.trace(), event.task().filter(|_| event.id().0 <= last)?)
}

/// The step during which `event` was recorded.
pub(crate) fn step_of(log: &Log, event: Event<'_>) -> Option<Number> {
    log.current_step(task_of(log, event)?, log.after_events(event.id().0 + 1))
}

/// As [`step_of`], or the last step before that on the event's line. A change of state is recorded when its lock is released.
pub(crate) fn cause_of(log: &Log, event: Event<'_>) -> Option<Number> {
    let steps = log.steps_of_task(task_of(log, event)?, 0..log.after_events(event.id().0 + 1));
    let is_there = |step: &&Number| log.statement(**step).map(|it| &*it.src) == event.src();
    // Some steps of a service are recorded just before their statement.
    let next = log.steps_of_task(task_of(log, event)?, log.after_events(event.id().0 + 1)..Number::MAX).first();
    if matches!(event.field("service"), Some("range" | "boot"))
        && let Some(next) = next.filter(is_there)
    {
        return Some(*next);
    }
    // The calls that a panic has left have ended by the time it is recorded, and their deferred calls have run. Its line
    // can be a case of a select, which has no step of its own.
    let file = event.src().and_then(|src| src.rsplit_once(':')).map(|(file, _)| file);
    let is_select = |step: &&Number| {
        log.statement(**step).is_some_and(|it| !it.awaits.is_empty() && it.src.rsplit_once(':').map(|it| it.0) == file)
            && log.next_in_call(**step).is_none()
    };
    let is_panic = event.topic() == Some("panic");
    let found = steps.iter().rev().take(MAX_STEPS_BACK).find(|step| is_there(step) || is_panic && is_select(step));
    found.copied().or_else(|| step_of(log, event)).or(steps.last().copied())
}

/// Returns the send of each receive. A select does not number its values, which then arrive in the order of their sends.
fn pair_sends(trace: &Trace) -> FxHashMap<EventId, EventId> {
    let keyed = |kind| {
        let mut counts = FxHashMap::<u64, u64>::default();
        let done = trace.events_of(&[kind]).filter(|event| matches!(event.field("outcome"), None | Some("ok")));
        Vec::from_iter(done.filter_map(|event| {
            let channel = event.field("chan")?;
            let position = counts.entry(channel).or_default();
            *position += 1;
            Some(((channel, event.field("seq").unwrap_or(*position)), event.id()))
        }))
    };
    let sends = FxHashMap::from_iter(keyed(Kind::ChanSent));
    keyed(Kind::ChanReceived).into_iter().filter_map(|(key, received)| Some((received, *sends.get(&key)?))).collect()
}

/// The two ends of an RPC.
pub(crate) struct Call {
    /// The step that made it.
    pub(crate) caller: Option<Number>,
    /// The call of the handler.
    pub(crate) handler: Option<Number>,
}

pub(crate) struct Links<'r> {
    log: &'r Log,
    trace: &'r Trace,
    tasks: FxHashMap<u64, TaskId>,
    /// The send of each receive.
    sends: OnceCell<FxHashMap<EventId, EventId>>,
    /// By `rpc.recv` and `rpc.return`, the `rpc.send` and the last `rpc.recv`.
    rpcs: OnceCell<FxHashMap<EventId, [Option<EventId>; 2]>>,
    /// Where a service submits each entry, by its cluster, index and digest.
    starts: OnceCell<FxHashMap<(PeerScope, String, String), EventId>>,
}

impl<'r> Links<'r> {
    pub(crate) fn new(log: &'r Log, trace: &'r Trace) -> Links<'r> {
        let tasks = trace.tasks().ids().filter_map(|task| Some((number_of(trace, task)?, task))).collect();
        Links { log, trace, tasks, sends: OnceCell::new(), rpcs: OnceCell::new(), starts: OnceCell::new() }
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
    pub(crate) fn last_event(&self, step: Number) -> Option<EventId> {
        self.events_before(step).next().map(Event::id)
    }

    /// The name of the peer that a step ran on.
    pub(crate) fn peer(&self, step: Number) -> Option<String> {
        let peer = self.events_before(step).next()?.peer()?;
        Some(self.trace.peers().name(peer).into_owned())
    }

    /// The same, as "peer 0 of group 100".
    pub(crate) fn peer_in_words(&self, step: Number) -> Option<String> {
        let peer = self.events_before(step).next()?.peer()?;
        Some(Words(self.trace).peer(peer))
    }

    /// The send of the value that was last received before the record `moment`.
    pub(crate) fn send_event(&self, moment: Number) -> Option<EventId> {
        let received = self.events_before(moment).find(|event| event.kind() == Some(Kind::ChanReceived))?;
        self.sends.get_or_init(|| pair_sends(self.trace)).get(&received.id()).copied()
    }

    /// The step of that send.
    pub(crate) fn sender(&self, moment: Number) -> Option<Number> {
        step_of(self.log, self.trace.event(self.send_event(moment)?))
    }

    /// If the value that was last received before the record `moment` is a committed entry, returns the step that submitted it.
    pub(crate) fn submitter(&self, moment: Number) -> Option<Option<Number>> {
        let trace = self.trace;
        let received = self.events_before(moment).find(|event| event.kind() == Some(Kind::ChanReceived))?;
        let entry = |event: Event<'r>, step: &str| {
            let args = event.field::<MapRef<'_>>("args").filter(|_| event.field("service") == Some(step))?;
            Some((trace.peers().scope(event.peer()?), args.get("index")?.to_string(), args.get("digest")?.to_string()))
        };
        let mut handling = self.events_after(received.id()).take_while(|it| it.kind() != Some(Kind::ChanReceived));
        let taken = handling.find_map(|event| entry(event, "take"))?;
        let starts = self.starts.get_or_init(|| {
            let steps = trace.events_with_field(&[Kind::Log], "service");
            steps.filter_map(|event| Some((entry(event, "start")?, event.id()))).collect()
        });
        Some(starts.get(&taken).and_then(|start| cause_of(self.log, trace.event(*start))))
    }

    fn events_after(&self, event: EventId) -> impl Iterator<Item = Event<'r>> {
        let trace = self.trace;
        let later = std::iter::successors(trace.next_in_line(event), |id| trace.next_in_line(*id));
        later.take(MAX_EVENTS_BACK).map(|id| trace.event(id))
    }

    /// The steps of the task of `first` after that event, until its event `last` or its end.
    pub(super) fn span(&self, first: EventId, last: Option<EventId>) -> Option<Span> {
        let end = last.map_or(self.log.end(), |last| self.log.after_events(last.0 + 1));
        let task = number_of(self.trace, self.trace.event(first).task()?)?;
        Some(Span { task, records: self.log.after_events(first.0 + 1)..end })
    }

    pub(super) fn is_during(&self, span: &Span, event: Event<'_>) -> bool {
        let last_record = self.log.after_events(event.id().0 + 1).saturating_sub(1);
        span.records.contains(&last_record) && task_of(self.log, event) == Some(span.task)
    }

    /// The steps with which a service executes the entry that it takes at `event`, from one receive to the next.
    pub(super) fn execution(&self, event: EventId) -> Option<Span> {
        let trace = self.trace;
        let earlier = std::iter::successors(Some(event), |id| trace.previous_in_line(*id)).take(MAX_EVENTS_BACK);
        let received = earlier.map(|id| trace.event(id)).find(|it| it.kind() == Some(Kind::ChanReceived));
        let is_next = |it: &Event<'_>| {
            let is_receive = matches!(it.kind(), Some(Kind::ChanRecv | Kind::ChanReceived));
            is_receive && it.src() == received.and_then(Event::src) || it.field("service") == Some("take")
        };
        let next = self.events_after(event).find(is_next).or(self.events_after(event).nth(MAX_EVENTS_BACK - 1));
        self.span(received.map_or(event, Event::id), next.map(Event::id))
    }

    /// The steps with which a caller reacts to the end of its RPC, from the step of the call.
    pub(super) fn reaction(&self, returned: EventId) -> Option<Span> {
        let is_end = |it: &Event<'_>| {
            matches!(it.kind(), Some(Kind::RpcSend | Kind::OpReturn | Kind::Sleep | Kind::CondWait | Kind::ChanRecv))
        };
        let end = self.events_after(returned).find(is_end);
        let mut span = self.span(returned, end.map(Event::id))?;
        if let Some(retry) = end.filter(|end| end.kind() == Some(Kind::RpcSend)) {
            span.records.end = step_of(self.log, retry)?;
        }
        span.records.start = step_of(self.log, self.trace.event(returned))?;
        Some(span)
    }

    /// The `go` statement that started the task of `step`.
    pub(crate) fn spawner(&self, step: Number) -> Option<Number> {
        let task = *self.tasks.get(&self.log.get(step)?.task())?;
        step_of(self.log, self.trace.event(self.trace.lifetime(task).spawn?))
    }

    /// The RPC of the last event of this kind before the record `moment`.
    pub(crate) fn rpc(&self, kind: Kind, moment: Number) -> Option<Call> {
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
