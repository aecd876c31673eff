//! Finds the waits that have lasted too long, and decides which of them are owed.
//!
//! Most long waits are normal: a worker waits for a job, or a listener for a client. A wait is *owed* if its task has
//! work that it cannot finish.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, EventId, SourceId, TaskId};
use rustc_hash::FxHashSet;

use super::{Link, Request};
use crate::facts::sync::slow_waits::OVERDUE_NS;
use crate::facts::sync::wait_graph::partners::request;
use crate::facts::sync::wait_graph::polls::back_from;
use crate::facts::sync::wait_graph::schedule::deadline;
use crate::facts::sync::wait_graph::{Moment, WaitGraph};
use crate::facts::trace::aftermath::test_of_thread;
use crate::facts::{Certainty, Wait, WaitOn};

/// Why a task's wait is looked at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occasion {
    /// Its test fails at this moment.
    Failure,
    /// Its run has reached a time limit.
    Limit,
    /// Its program was killed, or still runs.
    Cut,
    /// Its test has passed, or its program has ended well.
    Pass,
    /// It is a daemon, or belongs to a stopped peer or to another test. It matters only if a task waits for it.
    None,
}

/// A wait that has lasted too long.
pub(super) struct Late {
    pub(super) link: Link,
    pub(super) occasion: Occasion,
    /// Whether it waits for a lock, for room to send, or for a permit of a pool.
    is_for_resource: bool,
    /// Whether its task has received an RPC, and not replied.
    pub(super) is_handler: bool,
    /// Whether its task runs a test, or a program without tests, that has failed or reached its limit.
    pub(super) is_test: bool,
}

impl Late {
    pub(super) fn is_owed(&self) -> bool {
        self.is_for_resource || self.is_handler || self.link.request.is_some()
    }

    pub(super) fn starts_chain(&self) -> bool {
        match self.occasion {
            Occasion::Failure | Occasion::Limit | Occasion::Cut => self.is_owed() || self.is_test,
            // A passing test may leave blocked tasks behind, but each request needs its reply.
            Occasion::Pass => self.is_handler,
            Occasion::None => false,
        }
    }
}

/// By task: its late wait. Of several, that is the first which is owed. `waits` are sorted by task.
pub(super) fn find(moment: &Moment<'_, '_>, graph: &WaitGraph, waits: &[Wait]) -> BTreeMap<TaskId, Late> {
    let unpolled = graph.stuck.iter().map(|stuck| &stuck.wait).filter(|wait| wait.on == WaitOn::Poll);
    let tasks = waits.chunk_by(|one, other| one.task == other.task).chain(unpolled.map(std::slice::from_ref));
    let mut late = BTreeMap::from_iter(tasks.filter_map(|cases| Some((cases[0].task, of_task(moment, cases)?))));
    if !late.is_empty() {
        let tests = tests(moment);
        for (task, late) in &mut late {
            let has_expired = moment.expired().is_some_and(|wait| wait.task == *task);
            let has_failed = matches!(late.occasion, Occasion::Failure | Occasion::Limit);
            late.is_test = has_expired || has_failed && tests.contains(task);
        }
    }
    late
}

/// The late wait among `cases`, which are those of one task.
fn of_task(moment: &Moment<'_, '_>, cases: &[Wait]) -> Option<Late> {
    if let Some(expired) = moment.expired().filter(|wait| wait.task == cases[0].task) {
        return Some(of_wait(moment, expired, Occasion::Failure));
    }
    if cases.iter().any(|wait| moment.will_time_out(wait)) {
        return None;
    }
    let facts = moment.facts;
    let is_late = |wait: &&Wait| {
        let lasted_ns = moment.since(wait.begin);
        lasted_ns >= OVERDUE_NS
            && !wait.is_for_time()
            && facts.waits().certainty(wait) != Certainty::Doubtful
            && !facts.sockets().is_idle(facts.trace(), wait, |on| moment.objects.is_awaited(on))
            && facts.slow_waits().is_unusual(facts.trace().event(wait.begin), lasted_ns, moment.now)
    };
    let late = cases.iter().filter(is_late).map(|wait| of_wait(moment, *wait, occasion(moment, wait)));
    late.min_by_key(|it| (!it.is_for_resource, moment.objects.rank_of_case(&it.link.wait)))
}

fn of_wait(moment: &Moment<'_, '_>, wait: Wait, occasion: Occasion) -> Late {
    let is_external = moment.objects.is_external(wait.on);
    let is_for_resource = match wait.on {
        WaitOn::Lock(_) => true,
        WaitOn::Channel { sends, .. } => sends && !is_external,
        WaitOn::Semaphore(_) => moment.objects.is_pool(wait.on) && !is_external,
        _ => false,
    };
    // A reply is the first value on its channel. Any other is a worker's next job.
    let may_be_reply = !is_external && !moment.objects.has_had_value(wait.on);
    let asked = if may_be_reply { request(moment, &wait) } else { None };
    let request = asked.map(|(_, sent)| Request { sent, taken: None, is_unread: false });
    let is_for_signal = matches!(wait.on, WaitOn::Semaphore(_)) && !moment.objects.is_pool(wait.on);
    let link =
        Link { wait, lasted_ns: moment.since(wait.begin), request, is_for_signal, waker: None, blocked_since: None };
    Late { link, occasion, is_for_resource, is_handler: is_handler(moment, &wait), is_test: false }
}

fn occasion(moment: &Moment<'_, '_>, wait: &Wait) -> Occasion {
    let (facts, process) = (moment.facts, moment.process(wait.task));
    let begin = facts.trace().event(wait.begin);
    let is_stopped = facts.stops().of(begin).is_some_and(|stop| {
        let hangs_in_shutdown = facts.trace().event(stop.event).task() == Some(wait.task) && stop.event < wait.begin;
        stop.event <= moment.now && !hangs_in_shutdown
    });
    let is_killed = !process.continues && facts.coverage().killed.contains(&begin.source());
    if is_stopped || is_killed || facts.trace().lifetime(wait.task).daemon {
        return Occasion::None;
    }
    if let Some(failing) = moment.failing {
        let is_of_other_test = begin.test().is_some() && begin.test() != failing.event.test();
        return if is_of_other_test { Occasion::None } else { Occasion::Failure };
    }
    match moment.end_of_test(begin) {
        Some((_, true)) => Occasion::Pass,
        // Its waits were judged when it failed.
        Some((_, false)) => Occasion::None,
        None if process.was_given_up => Occasion::Limit,
        None if !process.has_exited || process.continues => Occasion::Cut,
        None if facts.failures().is_empty() && has_exited_badly(moment, begin.source()) => Occasion::Cut,
        None => Occasion::Pass,
    }
}

fn has_exited_badly(moment: &Moment<'_, '_>, process: SourceId) -> bool {
    let mut ends = moment.facts.trace().events_of(&[Kind::ProcessEnd]).filter(|end| end.source() == process);
    ends.any(|end| !matches!(end.field("how"), None | Some("exit" | "exit 0")))
}

/// Whether the task of `wait` has received an RPC, and has not replied.
fn is_handler(moment: &Moment<'_, '_>, wait: &Wait) -> bool {
    /// A task that has done more since its request is a loop that was started by one.
    const MAX_SEARCHED: usize = 1_024;
    if !moment.facts.coverage().writes(Kind::RpcRecv) {
        return false;
    }
    let before = back_from(moment.facts.trace(), wait.begin, wait.task).take(MAX_SEARCHED);
    let mut steps = before.filter(|event| matches!(event.kind(), Some(Kind::RpcRecv | Kind::RpcReply)));
    let Some(recv) = steps.next().filter(|step| step.kind() == Some(Kind::RpcRecv)) else { return false };
    // Another task may have replied for it.
    let rpc = recv.field("rpc").and_then(|id| moment.facts.trace().tables().rpcs.get((), id));
    rpc.is_some_and(|rpc| moment.facts.rpcs().get(rpc).replies.iter().all(|reply| *reply > moment.now))
}

/// The tasks of the tests that still run. If there are none, the main tasks.
fn tests(moment: &Moment<'_, '_>) -> FxHashSet<TaskId> {
    let trace = moment.facts.trace();
    let begins = trace.events_of(&[Kind::TestBegin]).take_while(|begin| begin.id() <= moment.now);
    let mut tests = FxHashSet::from_iter(begins.filter(|it| moment.end_of_test(*it).is_none()).filter_map(Event::task));
    let roots = || trace.tasks().ids().filter(|task| trace.lifetime(*task).spawn.is_none() && moment.lives(*task));
    tests.extend(roots().filter(|task| test_of_thread(trace, *task).is_some()));
    if tests.is_empty() {
        tests.extend(roots().filter(|task| trace.tasks().name(*task) == "main"));
    }
    tests
}

impl Moment<'_, '_> {
    /// The wait that has expired just before the failure at which this moment is.
    pub(super) fn expired(&self) -> Option<Wait> {
        self.failing?.expired
    }

    /// How long ago `event` was, in ns. The clock of a process stops when it ends, and that of a test at its verdict.
    pub(super) fn since(&self, event: EventId) -> u64 {
        let event = self.facts.trace().event(event);
        self.time_of(event).saturating_sub(event.ts())
    }

    fn time_of(&self, event: Event<'_>) -> u64 {
        let trace = self.facts.trace();
        if let Some((end, _)) = self.end_of_test(event) {
            return trace.ts(end);
        }
        let process = &self.processes[event.source().index()];
        let now = match self.failing {
            Some(failing) => trace.ts(self.expired().and_then(|wait| wait.end).unwrap_or(failing.event.id())),
            None if self.now.index() + 1 < trace.len() => trace.ts(self.now),
            None => u64::MAX,
        };
        if process.continues { now } else { now.min(process.until) }
    }

    /// The end of the test of `event`, and whether it passed, if it has ended by now.
    fn end_of_test(&self, event: Event<'_>) -> Option<(EventId, bool)> {
        self.tests.get(&event.test()?).copied().filter(|(end, _)| *end <= self.now && !self.is_abort(*end))
    }

    /// Whether `verdict` was added when its test was aborted. It follows the last event, however long ago that was.
    fn is_abort(&self, verdict: EventId) -> bool {
        let trace = self.facts.trace();
        let is_last = verdict.index() + 1 == trace.len();
        let verdict = trace.event(verdict);
        is_last && verdict.task().is_none() && self.processes[verdict.source().index()].was_given_up
    }

    /// Whether a deadline is going to end `wait`. One that has long passed belongs to a future that is not polled.
    fn will_time_out(&self, wait: &Wait) -> bool {
        let now = self.time_of(self.facts.trace().event(wait.begin));
        self.is_limited(wait) && deadline(self, wait).is_none_or(|due| due.saturating_add(OVERDUE_NS) > now)
    }
}
