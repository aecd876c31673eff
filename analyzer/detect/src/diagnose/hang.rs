//! Finds the blocked tasks that explain a hung test or a cluster that makes no progress.
//!
//! It follows chains in the wait-for graph, from a blocked task to the task that it waits for, and so on. The task at
//! the end of a chain holds up all the others, so the report points there.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId, TaskId, TestId};
use peerscope_trace::text::{duration, enumerate};
use rustc_hash::{FxHashMap, FxHashSet};

use super::Raised;
use crate::describe::Words;
use crate::facts::{Facts, Outlook, Root, Stuck, Wait, WaitGraph, WaitOn};
use crate::finding::{Class, OVERDUE_WAIT, Object, Witness};

/// One second, in ns: a wait or a stall of this length is no longer ordinary contention. The other time thresholds of
/// diagnosis are multiples or fractions of it.
///
/// A much lower value would flag healthy elections, whose timeouts are hundreds of milliseconds. A much higher one
/// would miss real stalls, because the lab testers give up after a few seconds. The exact value is a judgement.
pub(super) const LONG_NS: u64 = 1_000_000_000;

/// The time from `then` to `now`, in ns. Uses simulated time if both events have it.
pub(super) fn elapsed(then: Event<'_>, now: Event<'_>) -> u64 {
    let (then, now) = then.sim().zip(now.sim()).unwrap_or((then.ts(), now.ts()));
    now.saturating_sub(then)
}

/// The waits that obstruct a test or its live peers when it fails.
#[derive(Default)]
pub(super) struct Obstructions {
    /// Every task on a chain of waits that starts at the test's task or at a long-blocked task of a live peer. Each has
    /// the peers at which those chains start, and `None` for the test.
    pub(super) tasks: FxHashMap<TaskId, FxHashSet<Option<PeerId>>>,
    /// The tasks at the ends of those chains that have waited for at least [`LONG_NS`], either to send on a channel or
    /// while holding a lock that another task wants.
    pub(super) roots: FxHashSet<TaskId>,
    /// The chain that best shows the hang.
    pub(super) chain: Vec<Wait>,
}

impl Obstructions {
    pub(super) fn at(facts: &Facts<'_>, failure: Event<'_>, test_task: Option<TaskId>) -> Self {
        /// Bounds the work when thousands of tasks are queued. Most of their chains end at the same few tasks, so more
        /// chains add little. With far fewer, one long queue could hide another. The exact value is a judgement.
        const MAX_CHAINS: usize = 256;
        let (trace, graph) = (facts.trace(), WaitGraph::at(facts, failure.id()));
        let is_long = |wait: &Wait| elapsed(trace.event(wait.begin), failure) >= LONG_NS;
        let is_send = |wait: &Wait| matches!(wait.on, WaitOn::Channel { sends: true, .. });
        let is_obstructed = |stuck: &&Stuck| {
            let begin = trace.event(stuck.wait.begin);
            let is_live = facts.is_of_node(begin) && !facts.stops().killed(begin, failure.id());
            let is_ours = begin.test().is_none() || begin.test() == failure.test();
            is_live && is_ours && stuck.via.is_some() && is_long(&stuck.wait)
        };
        let starts = graph.stuck().iter().filter(is_obstructed).map(|stuck| stuck.wait.task);
        let mut found = Obstructions::default();
        for start in test_task.into_iter().chain(starts).take(MAX_CHAINS) {
            let chain: Vec<Wait> = graph.chain(start).iter().map(|stuck| stuck.wait).collect();
            let Some(last) = chain.last() else { continue };
            let holds_lock = matches!(chain[..], [.., Wait { on: WaitOn::Lock(_), .. }, _]);
            let is_root = is_long(last) && (holds_lock || is_send(last));
            let waiter = trace.event(chain[0].begin).peer().filter(|_| Some(start) != test_task);
            chain.iter().for_each(|wait| _ = found.tasks.entry(wait.task).or_default().insert(waiter));
            if is_root && found.roots.is_empty() || Some(start) == test_task {
                found.chain.clone_from(&chain);
            }
            found.roots.extend(is_root.then_some(last.task));
        }
        found
    }
}

/// Describes the chains of long waits at the test's failure, with the duration of each wait. Waits that provably never
/// end come first, then those that lead to another task, then the oldest.
pub(super) fn longest_waits(facts: &Facts<'_>, failure: Event<'_>) -> Vec<Witness> {
    // These limit a report to three chains of three waits each. More would bury the failure under a list of all blocked
    // tasks. Fewer would hide a second hang, or the task behind the one that holds a lock.
    const MAX_CHAINS: usize = 3;
    const MAX_WAITS: usize = 3;
    let trace = facts.trace();
    // A test that was stopped from outside has no failing event, and its last event may be long ago. Its waits are
    // measured up to the stop, or up to the last census of its goroutines.
    let source = trace.source(failure.source());
    let census = source.header.census().map(|census| source.run_ns(census.at_ns));
    let stopped =
        source.stopped_ns().max(census).filter(|_| !matches!(failure.kind(), Some(Kind::TestEnd | Kind::Log)));
    let graph = if stopped.is_some() { facts.wait_graph().clone() } else { WaitGraph::at(facts, failure.id()) };
    let lasted = |wait: &Wait| {
        let begin = trace.event(wait.begin);
        stopped.map_or_else(|| elapsed(begin, failure), |end| end.saturating_sub(begin.ts()))
    };
    let awaited: FxHashSet<WaitOn> = graph.stuck().iter().map(|stuck| stuck.wait.on).collect();
    let has_nodes = trace.peers().ids().any(|peer| !facts.sockets().is_listener(peer));
    let is_notable = |stuck: &&Stuck| {
        let (wait, begin) = (&stuck.wait, trace.event(stuck.wait.begin));
        let is_ours = begin.test().is_none() || begin.test() == failure.test();
        // A healthy peer's tasks idle on condition variables and channels, and wait for seconds for lost requests. In a
        // cluster, only a wait for a lock or a blocked send is therefore notable.
        let is_obstructed = matches!(wait.on, WaitOn::Lock(_) | WaitOn::Channel { sends: true, .. });
        let is_ordinary = matches!(wait.on, WaitOn::Sleep { .. } | WaitOn::Join(_) | WaitOn::Rpc(_) | WaitOn::Poll)
            || trace.lifetime(wait.task).daemon
            || facts.sockets().is_idle(trace, wait, |on| awaited.contains(&on))
            || has_nodes && (!is_obstructed || facts.stops().killed(begin, failure.id()));
        // These waits are context and not a verdict, so a quarter of `LONG_NS` suffices. A higher threshold would show
        // nothing for a test with a short timeout, and a much lower one would list ordinary contention.
        is_ours && !is_ordinary && lasted(wait) >= LONG_NS / 4
    };
    let mut starts = Vec::from_iter(graph.stuck().iter().filter(is_notable));
    starts.sort_by_key(|stuck| (!graph.is_proven(stuck.wait.task), stuck.via.is_none(), stuck.wait.begin));
    let mut lines = FxHashSet::default();
    let starts = starts.into_iter().filter(|stuck| lines.insert(trace.event(stuck.wait.begin).src())).take(MAX_CHAINS);
    let waits = starts.flat_map(|stuck| graph.chain(stuck.wait.task).into_iter().take(MAX_WAITS));
    let witness = |Stuck { wait, .. }: &Stuck| {
        let proof = if graph.is_proven(wait.task) { "; nothing can end the wait" } else { "" };
        let length = duration::format(lasted(wait));
        Witness::new(
            wait.begin,
            format!("{}, for {length} until the failure{proof}", Words(trace).waiting(facts, wait)),
        )
    };
    waits.map(witness).collect()
}

/// Drops the unconfirmed hangs whose waits an overdue chain shows, which says more about them.
pub(super) fn drop_doubts_about_overdue_waits(raised: &mut Vec<Raised>) {
    let overdue = raised.iter().filter(|it| it.detector == OVERDUE_WAIT);
    let shown = FxHashSet::from_iter(overdue.flat_map(|it| &it.finding.witnesses).map(|witness| witness.event));
    raised.retain(|Raised { finding, .. }| {
        let is_hang = finding.affects.iter().any(|object| matches!(object, Object::Task(_)));
        let is_shown = finding.witnesses.iter().any(|witness| shown.contains(&witness.event));
        !(finding.class == Class::Suspected && is_hang && is_shown)
    });
}

/// What the trace shows about the channel, condition or group on which a hung test waits.
#[derive(Default)]
struct Awaited<'t> {
    created: Option<EventId>,
    /// The lines that started the other tasks which used it.
    users: FxHashSet<&'t str>,
}

impl<'t> Awaited<'t> {
    fn by(facts: &Facts<'t>, wait: &Wait) -> Awaited<'t> {
        let (trace, mut awaited) = (facts.trace(), Awaited::default());
        let (field, kinds): (_, &[Kind]) = match wait.on {
            WaitOn::Channel { .. } => {
                ("chan", &[Kind::ChanNew, Kind::ChanSend, Kind::ChanSent, Kind::ChanRecv, Kind::ChanReceived])
            }
            WaitOn::Condition(_) => ("cond", &[Kind::CondWait, Kind::CondNotify]),
            WaitOn::Group(_) => ("group", &[Kind::GroupAdd, Kind::GroupDone, Kind::GroupWait]),
            _ => return awaited,
        };
        let object = |event: Event<'t>| (event.source(), event.field::<u64>(field), event.field::<&str>(field));
        let own = object(trace.event(wait.begin));
        for event in trace.events_of(kinds).filter(|event| object(*event) == own) {
            if event.kind() == Some(Kind::ChanNew) {
                awaited.created = Some(event.id());
            } else if let Some(task) = event.task().filter(|task| *task != wait.task) {
                awaited.users.extend(started_at(facts, task));
            }
        }
        awaited
    }

    /// Whether there is reason to think that the task of `wait` would use the object if it could continue.
    fn depends_on(&self, facts: &Facts<'t>, wait: &Wait) -> bool {
        let is_user = started_at(facts, wait.task).is_some_and(|start| self.users.contains(start));
        let may_have_it = self.created.is_none_or(|created| facts.precedes(created, wait.begin));
        // Every idle background loop waits to receive.
        !is_receive(wait) && (is_user || may_have_it)
    }
}

/// Whether the task of `wait` is back at a condition from which it has been woken before, as an idle worker is.
fn waits_again(facts: &Facts<'_>, wait: &Wait) -> bool {
    let trace = facts.trace();
    let line = trace.event(wait.begin).src();
    let mut earlier = trace.task_events(wait.task).before(wait.begin).iter().rev().map(|id| trace.event(id));
    matches!(wait.on, WaitOn::Condition(_))
        && earlier.any(|event| event.kind() == Some(Kind::CondWait) && event.src() == line)
}

fn started_at<'t>(facts: &Facts<'t>, task: TaskId) -> Option<&'t str> {
    facts.trace().event(facts.trace().lifetime(task).spawn?).src()
}

fn is_receive(wait: &Wait) -> bool {
    matches!(wait.on, WaitOn::Channel { sends: false, .. })
}

/// Decides which of the other blocked tasks of a hung test count as its cause.
///
/// A hang starts at the wait of the test. The exception is a test that waits to receive from a channel while its workers
/// are blocked in the middle of their work: it only waits for their results. A task that may just be waiting for work is
/// no cause.
pub(super) fn blame_workers(facts: &Facts<'_>, raised: &mut [Raised]) {
    // How many workers the title names; the rest are counted. The title must stay one readable sentence, yet show
    // whether the workers are blocked in different places.
    const MAX_NAMED: usize = 4;
    let trace = facts.trace();
    let blocked = raised.iter().flat_map(|it| &it.finding.affects);
    let blocked: FxHashSet<_> = blocked.filter(|object| matches!(object, Object::Task(_))).copied().collect();
    let tests = trace.events_of(&[Kind::TestBegin]).filter_map(|begin| Some((begin.task()?, begin.test()?)));
    let tests: FxHashMap<TaskId, TestId> = tests.filter(|(task, _)| blocked.contains(&Object::Task(*task))).collect();
    if tests.is_empty() {
        return;
    }
    let graph = facts.wait_graph();
    let awaited = |task: &TaskId| {
        let on = graph.of(*task)?.wait.on;
        (matches!(on, WaitOn::Channel { sends: false, .. }) && facts.sockets().of(on).is_none()).then_some(on)
    };
    let awaited: FxHashMap<TestId, WaitOn> =
        tests.iter().filter_map(|(task, test)| Some((*test, awaited(task)?))).collect();
    let end = |task: &TaskId| graph.end(*task).map(|(last, _)| last.wait);
    let ends = tests.iter().filter_map(|(task, test)| Some((*test, end(task)?)));
    let ends: FxHashMap<TestId, _> = ends.map(|(test, end)| (test, (end, Awaited::by(facts, &end)))).collect();
    let mut workers: FxHashMap<TestId, Vec<Wait>> = FxHashMap::default();
    // Each bystander's wait, and the one that holds up its test.
    let mut bystanders: FxHashMap<Object, (Wait, Wait)> = FxHashMap::default();
    // For each worker that may be idle, the wait that holds up its test. A finding such as a lost wakeup can still explain both.
    let mut idle: FxHashMap<Object, Wait> = FxHashMap::default();
    for Stuck { wait, root, via, .. } in graph.stuck() {
        let begin = trace.event(wait.begin);
        let is_worker = *root == Root::Standstill
            && via.is_none()
            && !facts.is_of_node(begin)
            && !tests.contains_key(&wait.task)
            && blocked.contains(&Object::Task(wait.task))
            && facts.outlook(graph, wait.task) == Outlook::Hung;
        let Some(test) = begin.test().filter(|_| is_worker) else { continue };
        let Some((end, object)) = ends.get(&test).filter(|(end, _)| end.on != wait.on) else { continue };
        if !object.depends_on(facts, wait) {
            bystanders.insert(Object::Task(wait.task), (*wait, *end));
        } else if waits_again(facts, wait) {
            idle.insert(Object::Task(wait.task), *end);
        } else if awaited.contains_key(&test) {
            workers.entry(test).or_default().push(*wait);
        }
    }
    for Raised { finding, .. } in raised {
        if let Some((wait, end)) = finding.affects.iter().find_map(|object| bystanders.get(object)) {
            if finding.affects.contains(&Object::Task(end.task)) {
                finding.affected_by.retain(|(object, _)| !bystanders.contains_key(object));
                finding.key_event = end.begin;
            } else if finding.affects.len() == 1 && finding.key_event == wait.begin && is_receive(wait) {
                // It may only be waiting for work, or for the test to stop it.
                finding.class = Class::Suspected;
            }
        }
        if let Some(end) = finding.affects.iter().find_map(|object| idle.get(object))
            && finding.affects.contains(&Object::Task(end.task))
        {
            finding.key_event = end.begin;
        }
        let of_test = |object: &Object| match object {
            Object::Task(task) => Some((*object, workers.get(tests.get(task)?)?)),
            _ => None,
        };
        let Some((test, workers)) = finding.affects.iter().find_map(of_test) else { continue };
        if finding.affects.contains(&Object::Task(workers[0].task)) {
            let mut waits: Vec<_> = workers.iter().take(MAX_NAMED).map(|it| Words(trace).waiting(facts, it)).collect();
            waits
                .extend((workers.len() > MAX_NAMED).then(|| format!("{} more are blocked", workers.len() - MAX_NAMED)));
            finding.title = format!("{}, and no recorded task can end the wait", enumerate(&waits));
            finding.key_event = workers[0].begin;
            finding.affected_by.retain(|(object, _)| *object != test);
        } else if finding.affects.len() == 1 && finding.affected_by.is_empty() {
            finding.affects.clear();
            finding.affected_by.push((Object::Task(workers[0].task), finding.key_event));
        }
    }
}
