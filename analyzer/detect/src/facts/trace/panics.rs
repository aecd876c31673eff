//! Finds the panics that ended a task or the whole program, each with its message and the event that recorded it.
//!
//! A panic is recorded before anything can catch it, so it counts only if a later event shows what it has ended. If
//! nothing shows that or its opposite, it is `unconfirmed`. The module also finds the tasks that joined a panicked
//! task and then continued.

use std::cell::LazyCell;

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::value::FromValue;
use peerscope_format::vocabulary::{Body, Kind, TaskJoined};
use peerscope_trace::model::{Event, EventId, TaskId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use super::aftermath::test_of_thread;
use crate::facts::Facts;

/// A panic that ended a task.
#[derive(Clone)]
pub struct Panic<'t> {
    pub(crate) task: TaskId,
    /// The log event that recorded the panic, before any unwinding.
    pub said: Option<EventId>,
    /// The event that ended the task or the program, or else the task's last event.
    pub end: EventId,
    pub(crate) message: &'t str,
    /// If false, the program may have caught or received it in a way that is not recorded.
    pub(crate) is_confirmed: bool,
}

impl<'t> Panic<'t> {
    /// The unconfirmed panic that the event `log` has recorded.
    fn of(log: Event<'t>) -> Option<Panic<'t>> {
        let task = log.task()?;
        let end = log.trace().lifetime(task).last.unwrap_or(log.id());
        Some(Panic { task, said: Some(log.id()), end, message: message(log), is_confirmed: false })
    }

    /// The event at which the panic occurred, or the end of the task if that was not recorded.
    pub(crate) fn key_event(&self) -> EventId {
        self.said.unwrap_or(self.end)
    }
}

/// All panics that ended a task, or the program with it.
pub(crate) fn panics<'t>(facts: &Facts<'t>) -> Vec<Panic<'t>> {
    let trace = facts.trace();
    let mut panics = Vec::new();
    for event in trace.events_of(&[Kind::TaskEnd, Kind::ProcessEnd]) {
        let end = event.id();
        match event.body() {
            Body::TaskEnd(body) => {
                let Some(task) = event.task() else { continue };
                let Some(message) = body.how.and_then(|how| how.strip_prefix("panic")) else { continue };
                let message = message.trim_start_matches([':', ' ']);
                panics.push(Panic { task, said: said(trace, event), end, message, is_confirmed: true });
            }
            Body::ProcessEnd(body) if body.how.is_some_and(is_exit_by_panic) || has_panicked(event) => {
                let Some(said) = panic_at_exit(trace, event) else { continue };
                let Some(task) = trace.event(said).task() else { continue };
                let message = message(trace.event(said));
                panics.push(Panic { task, said: Some(said), end, message, is_confirmed: true });
            }
            _ => {}
        }
    }
    add_aborts(trace, &mut panics);
    add_passed_on(facts, &mut panics);
    panics.retain(|panic| !is_of_killed_peer(facts, panic));
    panics.sort_by_key(Panic::key_event);
    panics
}

/// The panics that are not known to have been caught or received, besides those of [`panics`].
///
/// The recorder cannot see a join of an untracked thread, or a `catch_unwind` after which a thread records nothing.
pub(crate) fn unconfirmed<'t>(facts: &Facts<'t>) -> Vec<Panic<'t>> {
    let trace = facts.trace();
    let mut open = open_panics(trace, facts.panics());
    let joined = LazyCell::new(|| FxHashSet::from_iter(trace.events_of(&[Kind::TaskJoined]).filter_map(joined_task)));
    open.retain(|panic| !joined.contains(&panic.task) && !is_of_killed_peer(facts, panic));
    open
}

/// The task whose result the event `joined` has received.
fn joined_task(joined: Event<'_>) -> Option<TaskId> {
    joined.trace().task_of(joined, joined.typed::<TaskJoined<'_>>()?.child?)
}

fn is_of_killed_peer(facts: &Facts<'_>, panic: &Panic<'_>) -> bool {
    let event = facts.trace().event(panic.key_event());
    // In Go, even that ends the process, with the test and all other peers.
    facts.stops().before(event).is_some_and(|stop| stop.by_force) && !facts.trace().source(event.source()).is_go()
}

/// Whether the end of an untracked thread or of the process has followed a panic, with no sign of a catch in between.
fn has_panicked(end: Event<'_>) -> bool {
    end.field("panicked") == Some(true)
}

/// Whether the event of a panic is that of `log.Fatal` or `os.Exit`, which Go records as a panic with an exit status.
pub(crate) fn is_exit(panic: Event<'_>) -> bool {
    panic.field::<u64>("status").is_some()
}

/// Whether the `how` of a `process.end` means a panic. A Rust program exits with status 101 if its main thread panics,
/// or a test has failed.
pub(super) fn is_exit_by_panic(how: &str) -> bool {
    matches!(how, "panic" | "exit 101")
}

/// The log event of the panic that led to this `process.end`.
pub(super) fn panic_at_exit(trace: &Trace, end: Event<'_>) -> Option<EventId> {
    said(trace, end).or_else(|| last_logged(trace, end))
}

/// Adds the panics after which Rust has aborted the process, because they could not unwind.
fn add_aborts<'t>(trace: &'t Trace, panics: &mut Vec<Panic<'t>>) {
    for abort in trace.events_of(&[Kind::Log]).filter(|log| is_panic(*log)) {
        let first = match abort.task() {
            Some(task) if is_abort_at_boundary(message(abort)) => recent_panics(trace, task, abort.id()).next(),
            _ if is_abort_in_drop(message(abort)) => unwinding_at_abort(trace, abort.id()),
            _ => continue,
        };
        let Some(panic) = Panic::of(first.map_or(abort, |first| trace.event(first))) else { continue };
        if panics.iter().all(|known| known.task != panic.task) {
            panics.push(Panic { is_confirmed: true, ..panic });
        }
    }
}

/// The last panic of each task that has none among the `known` ones, unless the trace shows that it was caught.
fn open_panics<'t>(trace: &'t Trace, known: &[Panic<'_>]) -> Vec<Panic<'t>> {
    let logs = Vec::from_iter(trace.events_of(&[Kind::Log]).filter(|log| is_panic(*log) || ends_task(*log)));
    let mut seen = FxHashSet::from_iter(known.iter().map(|panic| panic.task));
    let last_of_task = logs.into_iter().rev().filter(|log| log.task().is_some_and(|task| seen.insert(task)));
    let mut open = Vec::from_iter(last_of_task.filter(|log| ends_task(*log) || !was_caught(*log)).flat_map(Panic::of));
    open.reverse();
    open
}

/// Whether `log` is a panic that has ended its task, but is not why a test failed. The Rust simulator records those of
/// threads and tasks in this way, and the Go runtime those that come after the last test.
fn ends_task(log: Event<'_>) -> bool {
    log.topic() == Some("thread") && log.field("ends_task") == Some(true)
}

/// Whether the trace shows that the task of `panic` has survived it, or that the test harness has received it.
fn was_caught(panic: Event<'_>) -> bool {
    let trace = panic.trace();
    let Some(task) = panic.task() else { return true };
    let source = trace.source(panic.source());
    // The Go runtime and the importers record the end of a task with its panic.
    if source.is_go() || source.is_imported() {
        return true;
    }
    if let Some(end) = trace.lifetime(task).end.map(|end| trace.event(end)) {
        let has_outcome = end.field::<&str>("how").is_some();
        if has_outcome || test_of_thread(trace, task).is_some() {
            return true;
        }
        if has_panicked(end) {
            return false;
        }
    }
    // A runtime catches the panic of an untracked task. Its thread continues, but that task is gone.
    if is_worker(trace, task) {
        return false;
    }
    let is_success = |end: Event<'_>| end.source() == panic.source() && end.field("how") == Some("exit 0");
    let has_main_returned = is_main(trace, task) && trace.events_of(&[Kind::ProcessEnd]).any(is_success);
    let mut later = trace.task_events(task).after(panic.id()).iter().map(|later| trace.event(later));
    // What the task did next may be among the lost events. An end by the panic would have been kept.
    has_main_returned || source.lost_events > 0 || later.any(|event| !is_unwinding(event))
}

/// Whether a task records `event` just by dropping what it owns.
fn is_unwinding(event: Event<'_>) -> bool {
    const KINDS: [Kind; 6] =
        [Kind::LockRelease, Kind::SemRelease, Kind::ChanClose, Kind::SpanExit, Kind::TestEnd, Kind::TaskEnd];
    event.is_of_search() || event.kind().is_some_and(|kind| KINDS.contains(&kind))
}

/// Whether `task` is a thread of an async runtime.
fn is_worker(trace: &Trace, task: TaskId) -> bool {
    let is_marked = trace.lifetime(task).begin.is_some_and(|begin| trace.event(begin).field("worker") == Some(true));
    is_marked || trace.tasks().name(task).starts_with("tokio-")
}

/// Whether `task` can be the main thread. A ring may have overwritten its name.
fn is_main(trace: &Trace, task: TaskId) -> bool {
    trace.lifetime(task).begin.is_none() || trace.tasks().name(task) == "main"
}

/// Adds the panics of untracked Rust threads that a failed test or another panic has passed on.
fn add_passed_on<'t>(facts: &Facts<'t>, panics: &mut Vec<Panic<'t>>) {
    const MAX_ORIGINS: usize = 100;
    let trace = facts.trace();
    let of_tests = facts.failures().iter().map(|failure| (failure.event, failure.message));
    let of_tasks = panics.iter().map(|panic| (panic.key_event(), panic.message));
    let receivers = Vec::from_iter(of_tests.chain(of_tasks).filter(|(_, message)| passes_on_another(message)));
    if receivers.is_empty() {
        return;
    }
    let origins = open_panics(trace, panics).into_iter().filter(|panic| !passes_on_another(panic.message));
    let origins = origins.map(|panic| trace.event(panic.key_event())).filter(|log| is_panic(*log));
    let origins = Vec::from_iter(origins.take(MAX_ORIGINS));
    let mut known = FxHashSet::default();
    for (receiver, _) in receivers {
        let receiver = trace.event(receiver);
        let earlier =
            Vec::from_iter(origins.iter().filter(|it| it.source() == receiver.source() && it.id() < receiver.id()));
        // An untracked thread does not know its test, and another test may panic on purpose.
        let is_clear = trace.tests().ids().nth(1).is_none() || earlier.iter().all(|it| it.src() == earlier[0].src());
        let is_passed_on = |origin: &Event<'_>| origin.test().map_or(is_clear, |own| Some(own) == receiver.test());
        for origin in earlier.iter().filter(|origin| is_passed_on(origin) && known.insert(origin.id())) {
            panics.extend(Panic::of(**origin).map(|panic| Panic { is_confirmed: true, ..panic }));
        }
    }
}

/// Whether a Rust panic reports that of another thread, as after a `join` or a scope. `Any` is such a panic's payload.
pub fn passes_on_another(message: &str) -> bool {
    ["Any { .. }", "panicked", "Panic(", "PoisonError", ".join()"].iter().any(|words| message.contains(words))
}

/// Whether `event` is the panic of a Rust thread that has found a lock poisoned.
pub(crate) fn is_poison_error(event: Event<'_>) -> bool {
    is_panic(event) && message(event).contains("PoisonError")
}

/// Whether this is the third panic of a Rust thread, with which it aborts: a destructor panicked while the first unwound.
pub fn is_abort_in_drop(message: &str) -> bool {
    message.starts_with("panic in a destructor during cleanup")
}

/// Returns the first of those three panics, if `panic` is the third.
fn unwinding_at_abort(trace: &Trace, panic: EventId) -> Option<EventId> {
    let abort = Some(trace.event(panic)).filter(|it| is_abort_in_drop(message(*it)))?;
    recent_panics(trace, abort.task()?, panic).nth(1)
}

/// Whether this is the second panic of a Rust thread, with which it aborts: the first has reached an `extern "C"` function.
fn is_abort_at_boundary(message: &str) -> bool {
    message.starts_with("panic in a function that cannot unwind")
}

fn is_panic(event: Event<'_>) -> bool {
    event.kind() == Some(Kind::Log) && event.topic() == Some(PANIC_TOPIC)
}

/// Whether the task that recorded `event` continued afterwards, instead of panicking.
pub(crate) fn goes_on(trace: &Trace, event: EventId) -> bool {
    let next = trace.next_step(event).map(|next| trace.event(next));
    next.is_some_and(|next| match next.body() {
        Body::TaskEnd(body) => body.how.is_none_or(|how| how == "ok"),
        Body::ProcessEnd(body) => body.how.is_none_or(|how| how == "exit 0"),
        _ => !is_panic(next),
    })
}

/// The most events that a task's destructors are assumed to record while it unwinds.
const LONGEST_UNWINDING: usize = 20_000;

/// The log event that recorded the panic which led to `end`.
fn said(trace: &Trace, end: Event<'_>) -> Option<EventId> {
    let before = trace.line_events(end.line()?).before(end.id());
    // An emitter may reuse the id of a task that has ended. What precedes that end belongs to the earlier task.
    let is_same_end = |event: &Event<'_>| event.kind() == end.kind();
    let recent = before.iter().rev().take(LONGEST_UNWINDING).map(|event| trace.event(event));
    let panic = recent.take_while(|event| !is_same_end(event)).find(|event| is_panic(*event))?;
    Some(panic.id())
}

/// Finds the panic for a `process.end` that has no task. It is the last panic of a thread that was still running.
fn last_logged(trace: &Trace, end: Event<'_>) -> Option<EventId> {
    // Only the panic of the main thread gives status 101. Any thread can abort, or call `exit` while it panics.
    let is_of_any_thread = end.field("how") == Some("panic") || has_panicked(end);
    // A thread that calls `exit` first runs its thread-local destructors, which record its end.
    let may_be_exiting = |own_end: EventId| has_panicked(end) && has_panicked(trace.event(own_end));
    let unended = trace.tasks().ids().filter(|task| trace.lifetime(*task).end.is_none_or(may_be_exiting));
    let of_program = unended.filter(|task| trace.tasks().scope(*task) == end.source());
    let suspects = of_program.filter(|task| is_of_any_thread || is_main(trace, *task));
    suspects.filter_map(|task| last_panic(trace, task, end.id())).max()
}

/// The last panic of `task` that may still have been unwinding at `before`.
pub(crate) fn last_panic(trace: &Trace, task: TaskId, before: EventId) -> Option<EventId> {
    let last = recent_panics(trace, task, before).next()?;
    Some(unwinding_at_abort(trace, last).unwrap_or(last))
}

/// The panics of `task` shortly before an event, the latest first.
fn recent_panics(trace: &Trace, task: TaskId, before: EventId) -> impl Iterator<Item = EventId> {
    let events = trace.task_events(task).before(before).iter().rev().take(LONGEST_UNWINDING);
    events.filter(|event| is_panic(trace.event(*event)))
}

/// The message of a recorded panic.
pub(crate) fn message(event: Event<'_>) -> &str {
    let Body::Log(body) = event.body() else { return "" };
    let message = body.args.and_then(|args| args.get("message")).and_then(<&str>::from_value);
    message.or(body.msg).unwrap_or_default()
}

/// For each panic, the event at which another task joined the panicked one and then continued. A task that panicked in
/// turn counts as continuing if its panic was caught.
pub(crate) fn survivors(facts: &Facts<'_>, panics: &[Panic<'_>]) -> Vec<Option<EventId>> {
    let trace = facts.trace();
    let mut survivors = vec![None; panics.len()];
    let place_of: FxHashMap<TaskId, usize> = panics.iter().enumerate().map(|(at, panic)| (panic.task, at)).collect();
    let failed = FxHashSet::from_iter(facts.failures().iter().filter_map(|failure| {
        let event = trace.event(failure.event);
        event.task().filter(|_| is_panic(event))
    }));
    let has_ended_by_panic = |task: TaskId| place_of.contains_key(&task) || failed.contains(&task);
    for event in trace.events_of(&[Kind::TaskJoined]) {
        let Some(place) = joined_task(event).and_then(|child| place_of.get(&child)) else { continue };
        let next = trace.next_step(event.id()).map(|next| trace.event(next));
        // A task did not continue if the panic ended it too, or ended the program.
        let went_on = next.is_none_or(|next| match next.body() {
            _ if is_panic(next) => next.task().is_some_and(|task| !has_ended_by_panic(task)),
            Body::TaskEnd(body) => body.how.is_none_or(|how| !how.starts_with("panic")),
            Body::ProcessEnd(body) => !body.how.is_some_and(is_exit_by_panic),
            _ => true,
        });
        if went_on {
            survivors[*place] = Some(event.id());
        }
    }
    survivors
}
