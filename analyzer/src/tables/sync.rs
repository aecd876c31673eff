//! The tables of lock holds, waits and tasks.

use peerscope_detect::facts::{Facts, Mode, WaitOn};
use peerscope_format::value::Id;
use peerscope_format::vocabulary::TaskEnd;
use peerscope_trace::model::{EventId, TaskId, Trace};

use super::declare::{cut_by, elapsed, lasted, table};

table! {
    /// One row per successful lock acquisition. `event` is the `lock.acquire`.
    HOLDS = "holds", |input, trace| for hold in input.facts.holds().all(), head trace.event(hold.acquire);
    /// The lock's name in reports, or its id if it has none
    lock: Text = trace.label_of(hold.lock).map_or(trace.locks().label(hold.lock), Id::Text),
    /// The lock's id, unique within `process`
    lock_id: Text = trace.locks().id(hold.lock),
    /// `exclusive`, `shared` or `upgradable`, as acquired
    mode: Text = match hold.mode {
        Mode::Exclusive => "exclusive",
        Mode::Shared => "shared",
        Mode::Upgradable => "upgradable",
    },
    /// How long the task waited for the lock; 0 if it was free
    wait_ns: Nanos = elapsed(trace, hold.wait, Some(hold.acquire)).unwrap_or(0),
    /// How long the lock was held; null if it is held until the end of the trace, or events were lost meanwhile
    duration_ns: Nanos = if hold.lost.is_some() { None } else { lasted(trace, hold.acquire, hold.release) },
    /// The release
    end_event: Event = hold.release,
    /// Set if it ended with its process while the run went on: `exit` at a known time, or `last-seen` if it may have lasted longer
    cut_by: Text = cut_by(trace, hold.acquire, hold.lost.or(hold.release)),
}

table! {
    /// One row each time a task blocks; a `select` has one row per case. `event` is the start of the wait.
    WAITS = "waits", |input, trace| for wait in input.facts.waits().all(),
        head Head::with(trace.event(wait.begin), |scope| scope.task = Some(wait.task));
    /// `lock`, `join`, `rpc`, `sleep`, `condition`, `send`, `receive`, `group`, `semaphore` or `timer`
    kind: Text = target(input.facts, wait.on).0,
    /// What reports call the lock, task, channel or other object; for an RPC, the method
    object: Text = label(trace, wait.on).map(Id::Text).or(target(input.facts, wait.on).1),
    /// How long the task waited; null if it waits until the end of the trace, or events were lost meanwhile
    duration_ns: Nanos = if wait.lost.is_some() { None } else { lasted(trace, wait.begin, wait.end) },
    /// The event that ended the wait
    end_event: Event = wait.end,
    /// Set if it ended with its process while the run went on: `exit` at a known time, or `last-seen` if it may have lasted longer
    cut_by: Text = cut_by(trace, wait.begin, wait.lost.or(wait.end)),
}

fn label(trace: &Trace, on: WaitOn) -> Option<&str> {
    match on {
        WaitOn::Lock(lock) => trace.label_of(lock),
        WaitOn::Condition(condition) => trace.label_of(condition),
        WaitOn::Channel { channel, .. } => trace.label_of(channel),
        WaitOn::Group(group) => trace.label_of(group),
        WaitOn::Semaphore(semaphore) => trace.label_of(semaphore),
        WaitOn::Join(_) | WaitOn::Rpc(_) | WaitOn::Sleep { .. } | WaitOn::Timer(_) | WaitOn::Poll => None,
    }
}

fn target<'a>(facts: &'a Facts<'_>, on: WaitOn) -> (&'static str, Option<Id<'a>>) {
    let tables = facts.trace().tables();
    match on {
        WaitOn::Lock(lock) => ("lock", Some(tables.locks.label(lock))),
        WaitOn::Join(task) => ("join", Some(tables.tasks.label(task))),
        WaitOn::Rpc(rpc) => ("rpc", facts.rpcs().get(rpc).method.map(Id::Text)),
        WaitOn::Sleep { .. } => ("sleep", None),
        WaitOn::Condition(condition) => ("condition", Some(tables.conditions.label(condition))),
        WaitOn::Channel { channel, sends } => {
            (if sends { "send" } else { "receive" }, Some(tables.channels.label(channel)))
        }
        WaitOn::Group(group) => ("group", Some(tables.groups.label(group))),
        WaitOn::Semaphore(semaphore) => ("semaphore", Some(tables.semaphores.label(semaphore))),
        WaitOn::Timer(timer) => ("timer", Some(tables.timers.label(timer))),
        WaitOn::Poll => ("poll", None),
    }
}

table! {
    /// One row per thread, goroutine or async task. `event` is its first event, or its spawn if it recorded none. `peer` is the
    /// first peer that it ran for.
    TASKS = "tasks", |input, trace| for (first, id) in tasks(trace),
        head Head::with(trace.event(first), |scope| (scope.task, scope.peer) = (Some(id), trace.lifetime(id).peer.or(scope.peer)));
    /// The task's name, or its id if it has none
    name: Text = trace.tasks().label(id),
    /// The id of the task that spawned it
    parent: Text = trace.lifetime(id).parent,
    /// Whether it may outlive the program's other tasks
    daemon: Bool = trace.lifetime(id).daemon,
    /// `ok`, `panic: MESSAGE`, `cancelled` or `killed`; null if it never ended
    outcome: Text = trace.lifetime(id).end.and_then(|end| Some(trace.event(end).typed::<TaskEnd<'_>>()?.how.unwrap_or("ok"))),
    /// From its first event to its end
    duration_ns: Nanos = elapsed(trace, first, trace.lifetime(id).end),
    /// How many events it recorded
    events: Int = trace.task_events(id).len(),
    /// The parent's `task.spawn`
    spawn_event: Event = trace.lifetime(id).spawn,
    /// The `task.end`
    end_event: Event = trace.lifetime(id).end,
}

fn tasks(trace: &Trace) -> Vec<(EventId, TaskId)> {
    let row = |id| Some((trace.lifetime(id).first.or(trace.lifetime(id).spawn)?, id));
    let mut rows: Vec<_> = trace.tasks().ids().filter_map(row).collect();
    rows.sort();
    rows
}
