//! Determines whether anything in a process can still run, for deadlock detection.
//!
//! A wait on a channel or a condition variable has no known blocker, because any task of the process could end it. Such
//! a wait is hopeless only if no task is left that can run.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Dense, TaskId, Trace};
use rustc_hash::FxHashSet;

use super::{Moment, Root, WaitGraph, flag};

/// By process: whether something can run in it besides the tasks of `graph` that wait. Exact only where a wait depends
/// on it.
pub(super) fn awake(moment: &Moment<'_, '_>, graph: &WaitGraph) -> Vec<bool> {
    let trace = moment.facts.trace();
    let mut awake: Vec<bool> = moment.processes.iter().map(|process| process.has_exited || process.continues).collect();
    for stuck in graph.stuck.iter().filter(|stuck| matches!(stuck.root, Root::Sleeping(_))) {
        awake[trace.tasks().scope(stuck.wait.task).index()] = true;
    }
    let mut pollers = None;
    for task in trace.tasks().ids().filter(|task| moment.lives(*task)) {
        let (source, process) = (trace.tasks().scope(task), moment.process(task));
        if awake[source.index()] || moment.is_alone(source) || process.is_frozen() {
            continue;
        }
        awake[source.index()] = match graph.of(task) {
            Some(stuck) => stuck.wait.on != super::WaitOn::Poll && moment.schedule.active.contains(&task),
            // Its thread is parked while it waits for I/O.
            None if moment.facts.coverage().is_polled(task) && !has_left_runtime(moment, task) => true,
            None => !process.ends_parked(task) && !is_idle_worker(trace, task, &mut pollers),
        };
    }
    moment.note_outside_wakers(&mut awake);
    awake
}

/// Whether the last poll of `task` did not return `Pending`.
fn has_left_runtime(moment: &Moment<'_, '_>, task: TaskId) -> bool {
    let mut kinds = super::polls::back_from(moment.facts.trace(), moment.now, task).filter_map(|event| event.kind());
    kinds.find(|kind| matches!(kind, Kind::TaskPoll | Kind::TaskPend)) == Some(Kind::TaskPoll)
}

/// Whether it is a thread that only runs other tasks. What those do is recorded under their own ids.
fn is_idle_worker(trace: &Trace, task: TaskId, pollers: &mut Option<FxHashSet<TaskId>>) -> bool {
    let life = trace.lifetime(task);
    let find_pollers = || {
        let polls = trace.events_of(&[Kind::TaskPoll]);
        polls
            .filter_map(
                |poll| if let Body::TaskPoll(body) = poll.body() { trace.task_of(poll, body.by?) } else { None },
            )
            .collect()
    };
    life.begin.is_some_and(|begin| flag(trace.event(begin), "worker"))
        || life.last == life.begin && pollers.get_or_insert_with(find_pollers).contains(&task)
}
