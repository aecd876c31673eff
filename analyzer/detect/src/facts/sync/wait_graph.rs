//! Builds the wait-for graph at one point of a trace: which task waits for which, through locks, joins and RPCs.
//!
//! A task that waits for a lock needs all its holders to release it. A task that waits for an RPC needs any one of its
//! handlers to reply; there are several if the network duplicated the request. A task is *helpless* if it can never
//! continue, because the tasks that it needs are helpless too or have ended while holding the lock. Only cycles of
//! helpless tasks are deadlocks. A cycle that some task can still break is not reported.
//!
//! Condition variables, channels, semaphores and wait groups have no holder. Any task that can reach the object may end
//! the wait, and the trace does not show which tasks can. Such a waiter is helpless only if all tasks of its process
//! are, which is a global deadlock or *standstill*. The tasks that used the objects before, their [partners], then show
//! where it began. [`Facts::outlook`] gives the final verdict. A long wait without such a proof may still be [overdue].
//!
//! If the only thread that can [poll](polls) an async task is blocked, the task waits for that thread, whatever it
//! awaits itself.

mod any_task;
mod causes;
mod cycles;
pub(crate) mod doubts;
mod helpless;
pub(crate) mod objects;
mod outlook;
pub(crate) mod overdue;
mod partners;
mod polls;
mod processes;
mod proofs;
mod requests;
mod schedule;
mod signals;
mod starved;
mod timeouts;
pub(crate) mod wakers;

use peerscope_format::value::FromValue;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, LockId, RpcId, SourceId, TaskId, TestId};

pub(crate) use self::causes::{Causes, Unpolled, queued_in};
use self::objects::Objects;
pub use self::outlook::Outlook;
use self::overdue::{Failing, Overdue};
pub(crate) use self::polls::blocked_thread;
use self::processes::Process;
pub(crate) use self::requests::Cancelled;
use self::schedule::Schedule;
pub(crate) use self::signals::Misdirected;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::facts::trace::stacks::Stack;
use crate::facts::trace::stops::{Stops, test_ends};
use crate::facts::{Facts, Hold, Mode, Policy, Wait, WaitOn};

/// The most readers of one lock that count as blockers of a wait. More would make the graph quadratic. The youngest
/// readers are kept, and the others are assumed to release the lock eventually.
const MAX_HOLDERS: usize = 64;

/// The task that a wait depends on, and the reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blocker {
    /// The lock is held.
    Holder {
        /// The `lock.acquire` of the hold.
        acquire: EventId,
        /// The task that holds the lock.
        task: Option<TaskId>,
    },
    /// The joined task has not ended.
    Child(TaskId),
    /// The only thread that can poll the task is blocked inside another task's poll.
    Poller {
        /// The first event of the wait that blocks the thread.
        wait: EventId,
        /// The task that blocks the thread.
        task: TaskId,
    },
    /// The RPC's handler has not replied.
    Handler {
        /// `rpc.recv`.
        recv: EventId,
        /// The task that handles the request.
        task: Option<TaskId>,
    },
}

impl Blocker {
    /// The task that must make progress for the wait to end.
    pub fn task(&self) -> Option<TaskId> {
        match *self {
            Blocker::Child(task) | Blocker::Poller { task, .. } => Some(task),
            Blocker::Holder { task, .. } | Blocker::Handler { task, .. } => task,
        }
    }
}

/// What a chain of waits ends in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Root {
    /// A deadlock cycle, as an index into [`WaitGraph::cycles`].
    Cycle(usize),
    /// The lock's holder has ended without releasing it.
    HolderEnded {
        /// The task that ended.
        task: TaskId,
        /// The `lock.acquire` of its hold.
        acquire: EventId,
    },
    /// A global deadlock: another task would have to send or notify, but all tasks of the process are blocked forever.
    Standstill,
    /// An async task whose last poll left no way to wake it.
    Forsaken(TaskId),
    /// A task that is in no recorded wait.
    Running(TaskId),
    /// A task that sleeps, or whose wait has a time limit.
    Sleeping(TaskId),
    /// An RPC that no peer has received.
    NotHandled(RpcId),
    /// The trace does not show which task the last one waits for.
    Unknown,
}

/// A waiting task: one node of the graph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stuck {
    /// The wait; for a select, that of one of its cases.
    pub wait: Wait,
    /// The tasks that it waits for; several if readers share a lock. If it is empty, see `root`.
    pub blockers: Vec<Blocker>,
    /// What its chain ends in.
    pub root: Root,
    /// Whether any one of the blockers can end the wait. Otherwise all of them must make progress.
    pub needs_any: bool,
    /// The element of `blockers` through which its chain continues.
    pub via: Option<Blocker>,
}

/// One task of a cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The task's wait.
    pub wait: Wait,
    /// The task that the next step is about, and why this one waits for it.
    pub blocker: Blocker,
}

/// A deadlock cycle: tasks that each wait for the next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cycle {
    /// The steps, the task with the earliest wait first; the last waits for the first.
    pub steps: Vec<Step>,
}

/// The wait-for graph at one point of a trace.
#[derive(Clone, Debug, Default)]
pub struct WaitGraph {
    stuck: Vec<Stuck>,
    cycles: Vec<Cycle>,
    /// Parallel to `stuck`.
    outlooks: Vec<Outlook>,
    causes: Causes,
    overdue: Vec<Overdue>,
    /// What [`WaitGraph::causes`] would say if the overdue waits were hung.
    likely_causes: Causes,
    /// Processes that are known to have no waker outside the trace.
    closed: FxHashSet<SourceId>,
    /// The tasks that their runtime has shown to be blocked forever.
    proven: FxHashSet<TaskId>,
    /// By process: nothing runs, and no callback is expected.
    is_still: Vec<bool>,
    /// By lock: the earliest wait for exclusive access that has no timeout.
    writers: FxHashMap<LockId, Wait>,
    /// Parallel to `stuck`.
    ends: Vec<End>,
    /// For each full channel on which a task waits to send: the last send.
    filled: FxHashMap<WaitOn, EventId>,
    /// The last event that it knows of.
    now: Option<EventId>,
}

/// Where a task's chain of waits ends or enters a cycle.
#[derive(Clone, Copy, Debug, Default)]
struct End {
    /// The index in `stuck` of the last waiting task before that point.
    last: u32,
    /// The number of waits up to that point, including the task's own.
    waits: u32,
    /// Whether the task itself is part of a cycle.
    is_task_in_cycle: bool,
}

impl WaitGraph {
    /// The graph at the end of the trace.
    pub fn at_end(facts: &Facts<'_>) -> Self {
        let unfinished = facts.waits().unfinished().collect();
        Self::of_waits(facts, unfinished, EventId(u32::MAX), None)
    }

    /// The graph right after `event`.
    pub fn at(facts: &Facts<'_>, event: EventId) -> Self {
        Self::of_waits(facts, open_at(facts, event), event, None)
    }

    /// The graph just before a failure, or before the end of the wait that led to it.
    pub(crate) fn before<'t>(facts: &Facts<'t>, failing: Failing<'t>) -> Self {
        let next = failing.expired.and_then(|wait| wait.end).unwrap_or(failing.event.id());
        let now = EventId(next.0.saturating_sub(1));
        Self::of_waits(facts, open_at(facts, now), now, Some(failing))
    }

    /// The chains of overdue waits, the most telling first. Some of them may be proved to hang.
    pub fn overdue(&self) -> &[Overdue] {
        &self.overdue
    }

    /// The stack of a task that is in no recorded wait, if one has been taken since its last event.
    pub fn stack_of<'f, 't>(&self, facts: &'f Facts<'t>, task: TaskId) -> Option<&'f Stack<'t>> {
        facts.stacks().of_task(task, self.now?)
    }

    /// The send that has filled the buffer of the channel on which `wait` wants to send.
    pub(crate) fn filled_by(&self, wait: &Wait) -> Option<EventId> {
        self.filled.get(&wait.on).copied()
    }

    /// The tasks that wait, in the order of their ids.
    pub fn stuck(&self) -> &[Stuck] {
        &self.stuck
    }

    /// The task's node in the graph, if it is waiting.
    pub fn of(&self, task: TaskId) -> Option<&Stuck> {
        self.place(task).map(|place| &self.stuck[place])
    }

    /// The chain of waits from `task`, each for the task of the next, up to the root or once around a cycle.
    ///
    /// A chain may contain every task. To query many tasks, use [`WaitGraph::end`] instead.
    pub fn chain(&self, task: TaskId) -> Vec<&Stuck> {
        let mut seen = FxHashSet::default();
        let mut chain = Vec::new();
        let mut next = self.place(task);
        while let Some(place) = next.filter(|place| seen.insert(*place)) {
            let stuck = &self.stuck[place];
            chain.push(stuck);
            next = stuck.via.and_then(|blocker| self.place(blocker.task()?));
        }
        chain
    }

    /// The last wait of the chain from `task` before it ends or enters a cycle, and the number of waits up to there.
    /// For a task in a cycle, this is its own wait.
    pub fn end(&self, task: TaskId) -> Option<(&Stuck, usize)> {
        let end = self.ends[self.place(task)?];
        Some((&self.stuck[end.last as usize], end.waits as usize))
    }

    /// Whether the task is part of a deadlock cycle.
    pub fn is_task_in_cycle(&self, task: TaskId) -> bool {
        self.place(task).is_some_and(|place| self.ends[place].is_task_in_cycle)
    }

    /// The cycles, ordered by the earliest wait of each. If several cycles share tasks, as with readers of one lock,
    /// only the shortest cycle through the longest-waiting task is listed.
    pub fn cycles(&self) -> &[Cycle] {
        &self.cycles
    }

    /// Whether `wait` is part of a cycle.
    pub fn is_in_cycle(&self, wait: &Wait) -> bool {
        self.place(wait.task)
            .is_some_and(|place| self.ends[place].is_task_in_cycle && self.stuck[place].wait.begin == wait.begin)
    }

    /// The waiting writer that keeps the reader `wait` from joining the current readers of `lock`.
    pub(crate) fn writer_before(&self, facts: &Facts<'_>, wait: &Wait, lock: LockId) -> Option<Wait> {
        let first = self.writers.get(&lock).filter(|writer| writer.task != wait.task)?;
        let keeps_out = match facts.holds().policy(lock) {
            Some(Policy::WriterFirst) => true,
            Some(Policy::ReaderFirst) => false,
            Some(Policy::Fair) | None => first.begin < wait.begin,
        };
        keeps_out.then_some(*first)
    }

    /// Whether the process is known to have no waker outside the trace.
    pub(crate) fn is_closed(&self, process: SourceId) -> bool {
        self.closed.contains(&process)
    }

    /// Whether the task's runtime has shown that nothing can end its wait.
    pub fn is_proven(&self, task: TaskId) -> bool {
        self.proven.contains(&task)
    }

    /// The causes of hangs that are not plain cycles.
    pub(crate) fn causes(&self) -> &Causes {
        &self.causes
    }

    /// The same for the overdue waits. These are not proved.
    pub(crate) fn likely_causes(&self) -> &Causes {
        &self.likely_causes
    }

    fn place(&self, task: TaskId) -> Option<usize> {
        self.stuck.binary_search_by_key(&task, |stuck| stuck.wait.task).ok()
    }

    /// Builds the graph from `waits`, which are open right after `now` and ordered by their first event.
    fn of_waits<'t>(facts: &Facts<'t>, mut waits: Vec<Wait>, now: EventId, failing: Option<Failing<'t>>) -> Self {
        waits.sort_by_key(|wait| wait.task);
        let trace = facts.trace();
        let strangers = trace.tasks().ids().map(|task| trace.lifetime(task)).filter(|life| life.spawn.is_none());
        let mut moment = Moment {
            facts,
            now,
            failing,
            limited: timeouts::limited(facts, &waits),
            alone: polls::alone(trace, &waits),
            processes: Process::all(facts, now),
            stops: facts.stops(),
            tests: test_ends(trace),
            last_stranger: strangers.filter_map(|life| life.begin).max(),
            schedule: Schedule::default(),
            objects: Objects::default(),
            cancelled: FxHashMap::default(),
        };
        moment.schedule = Schedule::of(&moment, &mut waits);
        moment.objects = Objects::of(&moment, &waits);
        moment.cancelled = requests::cancelled(&moment, &waits);
        let mut graph = WaitGraph {
            stuck: polls::unpolled(&moment, &waits),
            writers: moment.writers(&waits),
            proven: waits.iter().filter(|wait| moment.is_proven(wait)).map(|wait| wait.task).collect(),
            now: Some(now),
            ..WaitGraph::default()
        };
        // A task that cannot be polled stays blocked even if its own wait ends, so ignore that wait.
        waits.retain(|wait| graph.of(wait.task).is_none());
        for cases in waits.chunk_by(|one, other| one.task == other.task) {
            let (blockers, root) = moment.blockers(&graph, cases);
            let needs_any = cases.len() > 1 || matches!(cases[0].on, WaitOn::Rpc(_));
            let blocked = cases
                .iter()
                .find(|wait| needs_any && !blockers.is_empty() && !moment.of_case(&graph, wait).0.is_empty());
            graph.stuck.push(Stuck { wait: *blocked.unwrap_or(&cases[0]), blockers, root, needs_any, via: None });
        }
        graph.stuck.sort_by_key(|stuck| stuck.wait.task);
        let (helpless, awake) = graph.find_helpless(&moment, &waits);
        graph.find_cycles(&moment, &helpless);
        graph.find_ends();
        graph.find_outlooks(&moment, &awake);
        graph.find_causes(&moment, &waits);
        graph.choose_cases(&moment, &waits);
        graph.filled = waits.iter().filter_map(|wait| Some((wait.on, moment.objects.filled_by(wait)?))).collect();
        graph.overdue = overdue::find(&moment, &graph, &waits);
        graph.find_likely_causes(&moment, &waits);
        graph
    }

    /// Describes each select that may yet continue by the case for which it really waits.
    fn choose_cases(&mut self, moment: &Moment<'_, '_>, waits: &[Wait]) {
        for cases in waits.chunk_by(|one, other| one.task == other.task).filter(|cases| cases.len() > 1) {
            let is_open =
                |place: &usize| self.outlooks[*place] == Outlook::Continues && self.stuck[*place].blockers.is_empty();
            let Some(place) = self.place(cases[0].task).filter(is_open) else { continue };
            let chosen = cases.iter().min_by_key(|wait| moment.objects.rank_of_case(wait));
            self.stuck[place].wait = *chosen.unwrap_or(&cases[0]);
        }
    }

    /// The index in `stuck` of the blocker's task, if that task is waiting too.
    fn next(&self, blocker: Blocker) -> Option<usize> {
        blocker.task().and_then(|task| self.place(task))
    }
}

/// The waits that are open right after `event`.
fn open_at(facts: &Facts<'_>, event: EventId) -> Vec<Wait> {
    facts.waits().begun_by(event).filter(|wait| wait.covers(event)).collect()
}

/// Whether `event` has the extra field `name` set to true.
pub(crate) fn flag(event: Event<'_>, name: &str) -> bool {
    event.record().fields().any(|(field, _, value)| field == name && bool::from_value(value) == Some(true))
}

/// In which mode the wait wants its lock.
pub(crate) fn wanted(facts: &Facts<'_>, wait: &Wait) -> Option<Mode> {
    match facts.trace().event(wait.begin).body() {
        Body::LockWait(body) => Some(Mode::of(body.mode)),
        _ => None,
    }
}

/// The facts right after one event.
struct Moment<'f, 't> {
    facts: &'f Facts<'t>,
    now: EventId,
    /// The failure that follows this moment.
    failing: Option<Failing<'t>>,
    /// The source lines and event kinds whose waits have a timeout.
    limited: FxHashSet<(&'t str, Kind)>,
    /// Processes whose only thread is blocked, and by which wait.
    alone: Vec<(SourceId, Wait)>,
    processes: Vec<Process>,
    stops: &'f Stops,
    tests: FxHashMap<TestId, (EventId, bool)>,
    /// The latest begin of a task whose spawn was not recorded.
    last_stranger: Option<EventId>,
    schedule: Schedule,
    objects: Objects,
    /// By the begin of the caller's wait.
    cancelled: FxHashMap<EventId, Cancelled>,
}

impl Moment<'_, '_> {
    /// Returns the blockers of one task, and the root to use if it has none. `cases` has one wait, or one for each case
    /// of a select.
    fn blockers(&self, graph: &WaitGraph, cases: &[Wait]) -> (Vec<Blocker>, Root) {
        let first = cases[0];
        if self.is_proven(&first) {
            return (Vec::new(), Root::Standstill);
        }
        if cases.iter().any(|wait| self.is_limited(wait)) {
            return (Vec::new(), Root::Sleeping(first.task));
        }
        let (mut all, mut of_all) = (Vec::new(), Root::Unknown);
        for wait in cases {
            match self.of_case(graph, wait) {
                (_, Root::Standstill) => of_all = Root::Standstill,
                // If an unknown task may end one of the cases, the task is not known to be stuck.
                (blockers, root) if blockers.is_empty() => return (blockers, root),
                (blockers, _) => all.extend(blockers),
            }
        }
        (all, of_all)
    }

    fn of_case(&self, graph: &WaitGraph, wait: &Wait) -> (Vec<Blocker>, Root) {
        match wait.on {
            WaitOn::Lock(_) if self.objects.unclaimed(self, wait.on).is_some() => self.by_any_task(wait),
            WaitOn::Lock(lock) => (self.holders(graph, wait, lock), Root::Unknown),
            WaitOn::Join(child) if self.has_ended(child) => (Vec::new(), Root::Running(wait.task)),
            WaitOn::Join(child) => (vec![Blocker::Child(child)], Root::Unknown),
            WaitOn::Rpc(rpc) => self.handlers(rpc),
            WaitOn::Condition(_) | WaitOn::Channel { .. } | WaitOn::Group(_) | WaitOn::Semaphore(_) | WaitOn::Poll => {
                self.by_any_task(wait)
            }
            WaitOn::Sleep { .. } | WaitOn::Timer(_) => (Vec::new(), Root::Sleeping(wait.task)),
        }
    }

    /// A wait that any task of the process could end, unless the waiting task needs no help.
    fn by_any_task(&self, wait: &Wait) -> (Vec<Blocker>, Root) {
        let continues = self.schedule.active.contains(&wait.task) || self.objects.ends_unaided(self, wait);
        (Vec::new(), if continues { Root::Unknown } else { Root::Standstill })
    }

    /// The holds that keep `wait` from acquiring the lock.
    ///
    /// The task's own upgradable hold is the one being upgraded, so it is not a blocker. Readers block another reader
    /// only if a writer is queued between them.
    fn holders(&self, graph: &WaitGraph, wait: &Wait, lock: LockId) -> Vec<Blocker> {
        let facts = self.facts;
        let wanted = wanted(facts, wait).unwrap_or(Mode::Exclusive);
        let queues = wanted != Mode::Exclusive && graph.writer_before(facts, wait, lock).is_some();
        let keeps = |hold: &Hold| {
            let mode = facts.holds().mode_at(hold, self.now);
            let upgrades = hold.task == Some(wait.task) && wanted == Mode::Exclusive && mode == Mode::Upgradable;
            !upgrades && (queues || !mode.goes_with(wanted))
        };
        let holds = facts.holds().holders_at(lock, self.now).take(MAX_HOLDERS).filter(keeps);
        let mut holders: Vec<_> =
            holds.map(|hold| Blocker::Holder { acquire: hold.acquire, task: hold.task }).collect();
        holders.reverse();
        holders
    }

    /// By lock: the earliest of `waits` for exclusive access that has no timeout. Readers may have to queue after it.
    fn writers(&self, waits: &[Wait]) -> FxHashMap<LockId, Wait> {
        let mut writers: FxHashMap<LockId, Wait> = FxHashMap::default();
        for wait in waits.iter().filter(|wait| wanted(self.facts, wait) == Some(Mode::Exclusive)) {
            if let WaitOn::Lock(lock) = wait.on
                && !self.is_limited(wait)
            {
                let first = writers.entry(lock).or_insert(*wait);
                *first = if wait.begin < first.begin { *wait } else { *first };
            }
        }
        writers
    }

    fn handlers(&self, rpc: RpcId) -> (Vec<Blocker>, Root) {
        let rpc = self.facts.rpcs().get(rpc);
        let trace = self.facts.trace();
        let seen = |events: &[EventId]| events.partition_point(|event| *event <= self.now);
        let (recvs, replies) = (&rpc.recvs[..seen(rpc.recvs)], &rpc.replies[..seen(rpc.replies)]);
        if recvs.is_empty() {
            return (Vec::new(), if replies.is_empty() { Root::NotHandled(rpc.id) } else { Root::Unknown });
        }
        if !replies.is_empty() {
            // A reply is in flight or was lost; the trace does not show which.
            return (Vec::new(), Root::Unknown);
        }
        let handler = |recv: &EventId| Blocker::Handler { recv: *recv, task: trace.event(*recv).task() };
        // If one line received the same request twice, the later copy replaces the earlier.
        let mut lines = FxHashSet::default();
        let mut recvs: Vec<_> = recvs
            .iter()
            .rev()
            .filter(|recv| trace.event(**recv).line().is_none_or(|line| lines.insert(line)))
            .collect();
        recvs.reverse();
        // A handler that has taken another request has passed this one on, or has replied without recording it.
        if recvs.iter().all(|recv| self.facts.rpcs().is_handled_at(trace, **recv, self.now)) {
            (recvs.into_iter().map(handler).collect(), Root::Unknown)
        } else {
            (Vec::new(), Root::Unknown)
        }
    }

    /// What a chain ends in if it comes to `blocker`, whose task does not wait.
    fn end_of_chain(&self, blocker: Blocker) -> Root {
        let Some(task) = blocker.task() else { return Root::Unknown };
        match blocker {
            Blocker::Holder { acquire, .. } if self.has_ended(task) => Root::HolderEnded { task, acquire },
            _ if self.has_ended(task) => Root::Unknown,
            _ => Root::Running(task),
        }
    }

    /// Whether the only thread of the process is blocked.
    fn is_alone(&self, process: SourceId) -> bool {
        self.alone.binary_search_by_key(&process, |(process, _)| *process).is_ok()
    }

    /// Whether the task has been started, and has not ended.
    fn lives(&self, task: TaskId) -> bool {
        let life = self.facts.trace().lifetime(task);
        life.spawn.into_iter().chain(life.first).any(|event| event <= self.now) && !self.has_ended(task)
    }

    fn has_ended(&self, task: TaskId) -> bool {
        self.facts.trace().lifetime(task).end.is_some_and(|end| end <= self.now)
    }
}
