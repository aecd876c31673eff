//! Decides from what followed a failed check of an invariant whether the program got over it.
//!
//! It has if its process then exits with status 0, if a test ends after it, or if its task returns to work.

use peerscope_format::header::StopReason;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, EventId, SourceId, TaskId, TestId, Trace};
use peerscope_trace::read::ProblemKind;

use crate::facts::Facts;

/// How a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    /// It exited with status 0.
    Success,
    /// It is still running, or its platform does not give the exit status.
    Unknown,
    /// It has no recorded end, or another exit status.
    Abnormal,
}

/// What matters of one process.
#[derive(Clone, Copy)]
struct Process {
    ending: Ending,
    /// The latest verdict, or end of a test's own thread.
    last_test_end: Option<EventId>,
    has_tests: bool,
}

/// How each process of a trace and its tests ended.
pub(crate) struct Aftermath<'t> {
    trace: &'t Trace,
    /// By source.
    processes: Vec<Process>,
}

impl<'t> Aftermath<'t> {
    pub(crate) fn new(facts: &Facts<'t>) -> Self {
        let trace = facts.trace();
        let process = Process { ending: Ending::Success, last_test_end: None, has_tests: false };
        let mut processes = vec![process; trace.sources().len()];
        for cut in facts.problems().iter().filter(|problem| problem.kind == ProblemKind::CutOff) {
            let files = cut.source.map_or(0..processes.len(), |source| source.index()..source.index() + 1);
            for file in files {
                let stopped = trace.source(SourceId::from_index(file)).header.stopped();
                let is_running = stopped.is_some_and(|stopped| stopped.why == StopReason::Observed);
                processes[file].ending = if is_running { Ending::Unknown } else { Ending::Abnormal };
            }
        }
        for end in trace.events_of(&[Kind::TestEnd, Kind::ProcessEnd]) {
            let process = &mut processes[end.source().index()];
            if end.kind() == Some(Kind::TestEnd) {
                process.last_test_end = Some(end.id());
                continue;
            }
            process.ending = match end.field::<&str>("how") {
                None | Some("exit 0") => Ending::Success,
                Some("exit") => Ending::Unknown,
                Some(_) => Ending::Abnormal,
            };
        }
        for task in trace.tasks().ids() {
            let process = &mut processes[trace.tasks().scope(task).index()];
            if process.ending == Ending::Abnormal && test_of_thread(trace, task).is_some() {
                process.has_tests = true;
                process.last_test_end = process.last_test_end.max(trace.lifetime(task).end);
            }
        }
        Aftermath { trace, processes }
    }

    /// Whether the process ended abnormally after `event`, with no sign of having got over it.
    pub(crate) fn is_unresolved(&self, event: Event<'_>) -> bool {
        let process = self.processes[event.source().index()];
        let Some(task) = event.task() else { return false };
        if process.ending != Ending::Abnormal {
            return false;
        }
        // A test may cause it on purpose, so its verdict decides. A plain `#[should_panic]` test records none.
        let has_test_ended = process.last_test_end > Some(event.id());
        let may_have_test_ended = process.has_tests && self.trace.source(event.source()).lost_events > 0;
        if has_test_ended || may_have_test_ended || test_of_thread(self.trace, task).is_some() {
            return false;
        }
        !returns_to_work(self.trace, task, event.id())
    }
}

/// The test for which the harness started this thread, if it did.
pub(crate) fn test_of_thread(trace: &Trace, task: TaskId) -> Option<TestId> {
    let first = trace.task_events(task).iter().next()?;
    let test = trace.event(first).test()?;
    let has_its_name = trace.tests().name(test) == trace.tasks().name(task);
    // A ring may have overwritten the name. Other untracked threads do not know their test.
    let lifetime = trace.lifetime(task);
    let is_untracked = lifetime.end.is_some_and(|end| trace.event(end).field::<&str>("how").is_none());
    (has_its_name || lifetime.begin.is_none() && is_untracked).then_some(test)
}

/// Whether `task` does more after `event` than to clean up and report an error.
fn returns_to_work(trace: &Trace, task: TaskId, event: EventId) -> bool {
    /// The most events that cleaning up and reporting are assumed to take, not counting releases.
    const MAX_STEPS: usize = 20;
    let mut steps = 0;
    for later in trace.task_events(task).after(event).iter().map(|later| trace.event(later)) {
        match later.kind() {
            // The end of an untracked thread has no outcome.
            Some(Kind::TaskEnd) => return matches!(later.field("how"), Some("ok" | "cancelled")),
            // It takes more work, or waits for some.
            Some(Kind::RpcRecv | Kind::MsgRecv | Kind::ChanRecv | Kind::TaskPend | Kind::Sleep) => return true,
            Some(Kind::LockRelease | Kind::SemRelease | Kind::ChanClose | Kind::SpanExit) => {}
            _ if steps == MAX_STEPS => return true,
            _ => steps += 1,
        }
    }
    false
}
