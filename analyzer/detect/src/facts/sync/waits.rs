//! Reconstructs the periods in which each task was waiting, for example for a lock, a channel, a sleep or an RPC.
//!
//! A wait begins with an event such as `lock.wait`, and normally ends with the task's next event. There are four
//! exceptions:
//! - Scheduling events (`task.poll`, `task.pend`, `task.wake`) do not end a wait.
//! - Nor do a search's notes and injections. A thread has them while it runs the executor for its blocked future.
//! - The lock release that follows a `cond.wait` is part of that wait.
//! - A select begins one wait for each case, and they all end together.
//!
//! An async task can have several independent waits at once; see [`side_by_side`]. If events were lost during a wait
//! ([`Wait::lost`]), it is not known to continue from there.
//!
//! # RPCs
//!
//! No event says whether a task blocks between sending a request and getting its reply. It counts as waiting if it
//! recorded the `rpc.return` itself, and only *talk* in between. Talk is what an RPC library records on the caller's
//! behalf, which neither blocks nor changes what other tasks can see:
//! - `log`, `span.enter` and `span.exit`.
//! - `task.spawn`, when the library hands the request to a helper.
//! - `timer.set` and `timer.stop` outside a select, for the call's timeout. `timer.fire` is not talk, because it shows
//!   that the task is awake.
//! - `msg.send`, `msg.drop` and `fault`, for the packet that carries the request. `msg.recv` is not talk, because the
//!   task received something other than the reply.
//!
//! Channel operations and semaphore acquires are allowed too, since many calls use them to wait for the reply. Such
//! waits are nested in the call's wait. If the trace ends during one, only that wait is certain, and the call's is
//! dropped.
//!
//! Any other event shows that the task did not wait: taking a lock, sending another request, ending, reporting lost
//! events, or an event of an unknown kind. One of the user's own kinds counts as a log line.
//!
//! If the trace ends after a send and the task did nothing else, the wait is open. Its [`Certainty`] depends on whether
//! other calls from the same source line (or else the same method) were waited for. That is only a hint and never
//! removes the wait, because a task that is stuck in a call looks the same whatever other tasks do.
//!
//! An open call is not a wait if the recorder's filter may have hidden the task's later events. Neither is an RPC whose
//! id was used for two sends.

mod open;
mod side_by_side;
mod spans;

use peerscope_format::filter::{FILTER_KEY, Filter, Wanted};
use peerscope_format::value::{Id, Value};
use peerscope_format::vocabulary::{Body, Kind, RpcSend, Sleep, Waiting};
use peerscope_trace::model::{
    ChannelId, ConditionId, Dense, Event, EventId, GroupId, LockId, RpcId, SemaphoreId, Source, TaskId, TimerId, Trace,
};
use rustc_hash::FxHashMap;

use self::open::Opens;
use self::spans::{Span, Spans};
use crate::facts::Rpcs;
use crate::facts::store::list::{List, Store};
use crate::facts::trace::losses::{Losses, lost_count};

/// What a task waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum WaitOn {
    /// A lock.
    Lock(LockId),
    /// The end of a task.
    Join(TaskId),
    /// The outcome of an RPC.
    Rpc(RpcId),
    /// The end of a sleep.
    Sleep {
        /// The duration in ns, if it was recorded.
        for_ns: Option<u64>,
    },
    /// A notification on a condition variable.
    Condition(ConditionId),
    /// A channel.
    Channel {
        /// The channel.
        channel: ChannelId,
        /// Whether the task wants to send rather than to receive.
        sends: bool,
    },
    /// A wait group, barrier or latch.
    Group(GroupId),
    /// Permits of a semaphore.
    Semaphore(SemaphoreId),
    /// A timer, as one case of a select.
    Timer(TimerId),
    /// The next poll of an async task that cannot be polled. Occurs only in a [`WaitGraph`](crate::facts::WaitGraph).
    Poll,
}

impl WaitOn {
    /// Whether any task that can reach the object may end the wait, so that the trace names none.
    pub fn is_for_any_task(self) -> bool {
        matches!(self, WaitOn::Channel { .. } | WaitOn::Condition(_) | WaitOn::Group(_) | WaitOn::Semaphore(_))
    }
}

/// One wait of a task. A select that waits has one for each of its cases, with the same end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The waiting task.
    pub task: TaskId,
    /// The event that began it.
    pub begin: EventId,
    /// The task's next event, for an RPC its `rpc.return`; `None` if the trace ends first.
    pub end: Option<EventId>,
    /// The point from which events were lost during the wait. From there on, it is not known to continue.
    pub lost: Option<EventId>,
    /// What the task waits for.
    pub on: WaitOn,
}

impl Wait {
    /// Whether the task is known to wait at the trace's end.
    pub fn is_open(&self) -> bool {
        self.end.is_none() && self.lost.is_none()
    }

    /// Whether only the passing of time ends it.
    pub fn is_for_time(&self) -> bool {
        matches!(self.on, WaitOn::Sleep { .. } | WaitOn::Timer(_))
    }

    /// Whether the task is known to wait right after `event`.
    pub fn covers(&self, event: EventId) -> bool {
        self.begin <= event && self.lost.or(self.end).is_none_or(|end| event < end)
    }
}

/// How certain it is that a task really waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certainty {
    /// An open RPC, where at least one other call from the same place was not waited for.
    Doubtful,
    /// An open RPC, with no other call to compare it with.
    Likely,
    /// The wait was recorded explicitly or has ended, or the other calls from the same place were all waited for.
    Certain,
}

/// All waits of a trace.
#[derive(Debug)]
pub struct Waits<'t> {
    trace: &'t Trace,
    /// In the order of their begins.
    spans: Spans,
    /// The sends of the RPCs that are open at the end of the trace, in trace order.
    open_calls: Vec<(EventId, Certainty)>,
}

impl Store for Waits<'_> {
    type Fact = Wait;

    fn fact(&self, place: usize) -> Wait {
        self.spans.wait(self.trace, place)
    }
}

impl<'t> Waits<'t> {
    /// Finds all waits of `trace`. `losses` says where events are missing.
    pub(crate) fn new(trace: &'t Trace, losses: &Losses, rpcs: &Rpcs<'_>) -> Self {
        let mut walk =
            Walk { trace, rpcs, found: Vec::new(), tasks: Opens::new(trace.tasks().len()), not_waited_for: Vec::new() };
        for event in trace.events() {
            if let Some(task) = event.task() {
                walk.event(event, task);
                walk.tasks.release(task);
            }
        }
        walk.forget_calls_during_waits();
        walk.drop_calls_in_filtered_files();
        let open_calls = walk.classify_open_calls();
        let with_lost = |wait: Span| (wait, losses.between(trace.event(wait.begin), wait.end()));
        Waits { trace, spans: Spans::new(walk.found.into_iter().flatten().map(with_lost)), open_calls }
    }

    /// All waits in the order of their begins.
    pub fn all(&self) -> List<'_, Self> {
        List::new(self, 0..self.spans.len())
    }

    /// The waits for locks, in the order of their begins. Other waits are not decoded.
    pub(crate) fn on_locks(&self) -> impl Iterator<Item = Wait> {
        self.spans.on_locks().map(|place| self.fact(place))
    }

    /// The waits that had begun right after `event`, in the order of their begins.
    pub fn begun_by(&self, event: EventId) -> List<'_, Self> {
        List::new(self, 0..self.spans.begun_by(event))
    }

    /// The waits that are still open at the end of the trace, in the order of their begins.
    pub fn unfinished(&self) -> impl Iterator<Item = Wait> {
        self.spans.open().map(|place| self.fact(place))
    }

    /// The waits that have ended after at least `ns`, in the order of their begins.
    pub(crate) fn finished_after(&self, ns: u64) -> impl Iterator<Item = Wait> {
        self.spans.finished_after(self.trace, ns).map(|place| self.fact(place))
    }

    /// The wait that `event` began.
    pub fn began_at(&self, event: EventId) -> Option<Wait> {
        self.spans.began_at(event).map(|place| self.fact(place))
    }

    /// How certain it is that `wait` is real, without using the wait-for graph; see [`crate::facts::Facts::certainty`].
    pub fn certainty(&self, wait: &Wait) -> Certainty {
        let call = self.open_calls.binary_search_by_key(&wait.begin, |(send, _)| *send);
        call.map_or(Certainty::Certain, |place| self.open_calls[place].1)
    }

    /// Whether the certainty of `wait` is [`Certainty::Certain`].
    pub fn is_certain(&self, wait: &Wait) -> bool {
        self.certainty(wait) == Certainty::Certain
    }
}

/// The wait that an event begins.
struct Begin<'t> {
    on: WaitOn,
    select: Option<Id<'t>>,
}

struct Walk<'t, 'r> {
    trace: &'t Trace,
    rpcs: &'r Rpcs<'r>,
    /// The waits so far; `None` for a call that turned out not to be waited for.
    found: Vec<Option<Span>>,
    tasks: Opens<'t>,
    /// Sends of RPCs after which the task did something else.
    not_waited_for: Vec<EventId>,
}

impl<'t> Walk<'t, '_> {
    fn event(&mut self, event: Event<'t>, task: TaskId) {
        let mut kind = event.kind();
        if kind.is_none() && self.tasks[task].maybe_rpc.is_some() && event.has_own_kind() {
            kind = Some(Kind::Log);
        }
        if kind == Some(Kind::Lost) {
            return lost_count(event).map_or((), |_| self.lose(task));
        }
        if kind.is_some_and(|kind| kind.waiting() == Waiting::Keeps) {
            return if kind == Some(Kind::TaskPoll) {
                self.polled(event, task)
            };
        }
        if !self.tasks[task].waits.is_empty() && event.is_of_search() {
            return;
        }
        if self.tasks[task].is_async {
            return self.step_among_others(event, kind, task);
        }
        let Some(kind) = kind else { return self.end(event, task, None) };
        let open = &self.tasks[task];
        // Fast path: decode only events that begin a wait or may end one.
        let begins = kind.waiting() == Waiting::Begins;
        if open.waits.is_empty() && !begins {
            return;
        }
        if open.maybe_rpc.is_some() && (is_talk(event, kind) || is_how_threads_wait(kind)) {
            return self.within_call(event, begins, task);
        }
        let ends_rpc = kind == Kind::RpcReturn && open.maybe_rpc.is_some();
        let implied = kind == Kind::LockRelease && open.implied_release.is_some();
        let body = if begins || ends_rpc || implied { body_of(event) } else { Body::Unknown };
        if let Body::LockRelease(body) = body
            && self.tasks[task].implied_release.take().is_some_and(|lock| body.lock == Some(lock))
        {
            return;
        }
        let begin = self.begin(event, &body);
        let open = &self.tasks[task];
        let same_select = begin.as_ref().is_some_and(|begin| begin.select.is_some() && begin.select == open.select);
        if !same_select && !open.waits.is_empty() {
            let returned = if let Body::RpcReturn(body) = body { body.rpc } else { None };
            self.end(event, task, returned);
        }
        if let Some(begin) = begin {
            let open = &mut self.tasks[task];
            open.waits.push(self.found.len() as u32);
            open.select = begin.select;
            open.implied_release = if let Body::CondWait(body) = body { body.lock } else { None };
            open.maybe_rpc = if let Body::RpcSend(body) = body { body.rpc } else { None };
            self.found.push(Some(Span::new(event.id(), begin.on)));
        }
    }

    /// Handles an event that does not settle whether the thread waits for its RPC. The event ends the waits nested in
    /// the call, and may begin a new one.
    fn within_call(&mut self, event: Event<'t>, begins: bool, task: TaskId) {
        let begin = begins.then(|| self.begin(event, &event.body())).flatten();
        let open = &mut self.tasks[task];
        let select = begin.as_ref().and_then(|begin| begin.select);
        if select.is_none() || select != open.select {
            for place in open.waits.drain(1..) {
                self.found[place as usize].as_mut().into_iter().for_each(|wait| wait.end_at(event.id()));
            }
            open.select = select;
        }
        if let Some(begin) = begin {
            open.waits.push(self.found.len() as u32);
            self.found.push(Some(Span::new(event.id(), begin.on)));
        }
    }

    /// Ends the open waits of `task`. An RPC, which is always the first, counts as a wait only if it is the one that
    /// `returned`.
    fn end(&mut self, event: Event<'t>, task: TaskId, returned: Option<Id<'t>>) {
        let open = &mut self.tasks[task];
        let was_none = open.maybe_rpc.is_some() && open.maybe_rpc != returned;
        for (number, place) in open.waits.drain(..).enumerate() {
            match &mut self.found[place as usize] {
                Some(wait) if !was_none || number > 0 => wait.end_at(event.id()),
                wait => self.not_waited_for.extend(wait.take().map(|wait| wait.begin)),
            }
        }
        open.select = None;
        open.implied_release = None;
        open.maybe_rpc = None;
    }

    /// Events of `task` are missing: the one that ended its wait may be among them.
    fn lose(&mut self, task: TaskId) {
        let open = std::mem::take(&mut self.tasks[task]);
        self.tasks[task].is_async = open.is_async;
        for place in &open.waits {
            // It is also unknown whether the task waited for its call at all.
            self.found[*place as usize].take_if(|wait| wait.is_call());
        }
    }

    /// Drops open calls in filtered files. A task that shows nothing after a send may have continued unrecorded.
    fn drop_calls_in_filtered_files(&mut self) {
        let hides: Vec<bool> = self.trace.sources().iter().map(hides_progress).collect();
        if !hides.contains(&true) {
            return;
        }
        for open in self.tasks.iter().filter(|open| open.maybe_rpc.is_some()) {
            for place in &open.waits {
                let wait = &mut self.found[*place as usize];
                let hidden = |wait: &Span| hides[self.trace.event(wait.begin).source().index()];
                wait.take_if(|wait| wait.is_call() && hidden(wait));
            }
        }
    }

    /// Rates each call that is open at the end of the trace by the other calls from the same place.
    fn classify_open_calls(&self) -> Vec<(EventId, Certainty)> {
        let trace = self.trace;
        let calls = || self.found.iter().flatten().filter(|wait| wait.is_call());
        // By place: whether a call from there was waited for, and whether one was not.
        let mut places: FxHashMap<Place<'_>, (bool, bool)> = FxHashMap::default();
        for wait in calls().filter(|wait| wait.end().is_none()) {
            places.insert(place(trace, wait.begin), (false, false));
        }
        if places.is_empty() {
            return Vec::new();
        }
        for wait in calls().filter(|wait| wait.end().is_some()) {
            places.entry(place(trace, wait.begin)).and_modify(|(waited, _)| *waited = true);
        }
        for send in &self.not_waited_for {
            places.entry(place(trace, *send)).and_modify(|(_, went_on)| *went_on = true);
        }
        let certainty = |wait: &Span| match places.get(&place(trace, wait.begin)) {
            Some((_, true)) => Certainty::Doubtful,
            Some((true, false)) => Certainty::Certain,
            _ => Certainty::Likely,
        };
        calls().filter(|wait| wait.end().is_none()).map(|wait| (wait.begin, certainty(wait))).collect()
    }

    fn begin(&self, event: Event<'t>, body: &Body<'t>) -> Option<Begin<'t>> {
        let (file, tables) = (event.source(), self.trace.tables());
        let channel =
            |id: Option<Id<'t>>, sends| Some(WaitOn::Channel { channel: tables.channels.get(file, id?)?, sends });
        let (on, select) = match *body {
            Body::LockWait(body) => (WaitOn::Lock(tables.locks.get(file, body.lock?)?), None),
            Body::TaskJoin(body) => (WaitOn::Join(tables.tasks.get(file, body.child?)?), None),
            Body::RpcSend(body) => {
                let rpc = tables.rpcs.get((), body.rpc?).filter(|rpc| !self.rpcs.is_ambiguous(*rpc))?;
                (WaitOn::Rpc(rpc), None)
            }
            Body::Sleep(_) => (WaitOn::Sleep { for_ns: None }, None),
            Body::CondWait(body) => (WaitOn::Condition(tables.conditions.get(file, body.cond?)?), None),
            Body::SemWait(body) => (WaitOn::Semaphore(tables.semaphores.get(file, body.sem?)?), None),
            Body::GroupWait(body) => (WaitOn::Group(tables.groups.get(file, body.group?)?), None),
            Body::ChanSend(body) => (channel(body.chan, true)?, body.select),
            Body::ChanRecv(body) => (channel(body.chan, false)?, body.select),
            // Outside a select, setting a timer waits for nothing.
            Body::TimerSet(body) => (WaitOn::Timer(tables.timers.get(file, body.timer?)?), Some(body.select?)),
            _ => return None,
        };
        Some(Begin { on, select })
    }
}

/// [`Event::body`], without decoding a sleep: most waits are sleeps, and a [`Span`] does not keep the duration.
fn body_of(event: Event<'_>) -> Body<'_> {
    if event.kind() == Some(Kind::Sleep) { Body::Sleep(Sleep::default()) } else { event.body() }
}

/// Whether the `channel` that `event` uses is nil. The Go runtime records all nil channels as one, under that name.
pub(crate) fn is_nil_channel(event: Event<'_>, channel: ChannelId) -> bool {
    let trace = event.trace();
    trace.source(event.source()).is_go() && trace.tables().channels.name(channel) == "nil"
}

/// The event kinds that begin and end waits, or that show which task could end them.
pub const WAITING_KINDS: &[Kind] = &[
    Kind::RpcSend,
    Kind::RpcRecv,
    Kind::RpcReply,
    Kind::RpcReturn,
    Kind::TaskJoin,
    Kind::LockWait,
    Kind::LockAcquire,
    Kind::LockRelease,
    Kind::SemWait,
    Kind::CondWait,
    Kind::ChanSend,
    Kind::ChanRecv,
    Kind::GroupWait,
    Kind::OnceBegin,
    Kind::Sleep,
];

/// Whether a file was recorded with a filter that may hide a task's progress.
fn hides_progress(source: &Source) -> bool {
    let Some(Value::Text(filter)) = source.header.meta(FILTER_KEY) else { return false };
    let (filter, _) = Filter::parse(filter);
    let words = [Kind::Log, Kind::SpanEnter, Kind::SpanExit];
    let mut progress_kinds = Kind::ALL.iter().filter(|kind| !words.contains(kind));
    progress_kinds.any(|kind| filter.wanted_kind(*kind) != Wanted::Always)
}

/// Where in the program a call is made: its source line, else its method.
type Place<'t> = (Option<&'t str>, Option<&'t str>);

fn place(trace: &Trace, send: EventId) -> Place<'_> {
    let event = trace.event(send);
    match event.src() {
        Some(src) => (Some(src), None),
        None => (None, event.typed::<RpcSend<'_>>().and_then(|body| body.method)),
    }
}

/// Whether a thread's RPC may use events of this kind to wait for its reply.
fn is_how_threads_wait(kind: Kind) -> bool {
    use Kind::{ChanReceived, ChanRecv, ChanSend, ChanSent, SemAcquire, SemWait};
    matches!(kind, ChanReceived | ChanRecv | ChanSend | ChanSent | SemAcquire | SemWait)
}

/// Whether the event is consistent with waiting for an RPC's reply; the module documentation calls this talk.
fn is_talk(event: Event<'_>, kind: Kind) -> bool {
    match kind {
        Kind::TimerSet => matches!(event.body(), Body::TimerSet(body) if body.select.is_none()),
        _ => kind.waiting() == Waiting::Talks,
    }
}
