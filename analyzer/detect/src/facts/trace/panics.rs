//! Finds the panics that ended a task or the whole program, each with its message and the event that recorded it.
//!
//! It also finds tasks that joined a panicked task and then continued, which may have hidden the failure.

use std::cell::LazyCell;

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::value::FromValue;
use peerscope_format::vocabulary::{Body, Kind, TaskJoined};
use peerscope_trace::model::{Event, EventId, TaskId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use super::aftermath::{Aftermath, Ending};
use crate::facts::Facts;

/// A panic that ended a task.
pub struct Panic<'t> {
    pub(crate) task: TaskId,
    /// The log event that recorded the panic, before any unwinding.
    pub said: Option<EventId>,
    /// The event that ended the task or the program, or else the task's last event.
    pub end: EventId,
    pub(crate) message: &'t str,
    /// Whether the panic is the task's last event, but may have been caught or expected.
    pub(crate) is_last_word: bool,
}

impl Panic<'_> {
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
                panics.push(Panic { task, said: said(trace, event), end, message, is_last_word: false });
            }
            Body::ProcessEnd(body) if body.how.is_some_and(is_exit_by_panic) => {
                let Some(said) = panic_at_exit(trace, event) else { continue };
                let Some(task) = trace.event(said).task() else { continue };
                let message = message(trace.event(said));
                panics.push(Panic { task, said: Some(said), end, message, is_last_word: false });
            }
            _ => {}
        }
    }
    let aftermath = Aftermath::new(facts);
    add_unresolved(trace, &aftermath, &mut panics);
    add_passed_on(facts, &mut panics);
    add_last_words(trace, &aftermath, &mut panics);
    let stops = facts.stops();
    panics.retain(|panic| {
        let event = trace.event(panic.key_event());
        let is_of_killed_peer = stops.before(event).is_some_and(|stop| stop.by_force);
        // In Go, even that ends the process, with the test and all other peers.
        !is_of_killed_peer || trace.source(event.source()).is_go()
    });
    panics.sort_by_key(Panic::key_event);
    panics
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

/// Adds the panics of processes that then were killed, aborted or failed, unless the program got over them.
///
/// No event shows how these ended: the thread is untracked, or was still unwinding, or the trace was full.
fn add_unresolved<'t>(trace: &'t Trace, aftermath: &Aftermath<'_>, panics: &mut Vec<Panic<'t>>) {
    if !aftermath.has_abnormal_ending() {
        return;
    }
    let mut known = FxHashSet::from_iter(panics.iter().map(|panic| panic.task));
    let logged = Vec::from_iter(trace.events_of(&[Kind::Log]).filter(|log| is_panic(*log)));
    // Only a task's last panic can have ended it.
    for panic in logged.into_iter().rev() {
        let Some(task) = panic.task() else { continue };
        let source = trace.source(panic.source());
        // The Go runtime and the importers record the end of a task with its panic.
        if source.is_go() || source.is_imported() || !known.insert(task) {
            continue;
        }
        if aftermath.is_unresolved(panic) {
            let said = unwinding_at_abort(trace, panic.id()).unwrap_or(panic.id());
            let end = trace.lifetime(task).last.unwrap_or(said);
            panics.push(Panic {
                task,
                said: Some(said),
                end,
                message: message(trace.event(said)),
                is_last_word: false,
            });
        }
    }
}

/// Adds the remaining panics after which a task recorded nothing, in processes that are not known to have ended well.
fn add_last_words<'t>(trace: &'t Trace, aftermath: &Aftermath<'_>, panics: &mut Vec<Panic<'t>>) {
    let known = FxHashSet::from_iter(panics.iter().map(|panic| panic.task));
    for task in trace.tasks().ids() {
        if aftermath.ending(trace.tasks().scope(task)) == Ending::Success || known.contains(&task) {
            continue;
        }
        let Some(end) = trace.lifetime(task).last else { continue };
        if is_panic(trace.event(end)) {
            let said = unwinding_at_abort(trace, end).unwrap_or(end);
            let message = message(trace.event(said));
            panics.push(Panic { task, said: Some(said), end, message, is_last_word: said == end });
        }
    }
}

/// Adds the panics of untracked Rust threads that a failed test has passed on.
///
/// The recorder logs such a panic, but cannot see whether it ends the thread.
fn add_passed_on<'t>(facts: &Facts<'t>, panics: &mut Vec<Panic<'t>>) {
    const MAX_ORIGINS: usize = 100;
    let trace = facts.trace();
    let origins = LazyCell::new(|| {
        let logged = trace.events_of(&[Kind::Log]).filter(|log| is_panic(*log) && !trace.source(log.source()).is_go());
        Vec::from_iter(logged.filter(|log| !passes_on_another(message(*log))).take(MAX_ORIGINS))
    });
    let mut known = FxHashSet::from_iter(panics.iter().map(|panic| panic.task));
    for failure in facts.failures().iter().filter(|failure| passes_on_another(failure.message)) {
        let failure = trace.event(failure.event);
        let earlier =
            Vec::from_iter(origins.iter().filter(|it| it.source() == failure.source() && it.id() < failure.id()));
        // An untracked thread does not know its test, and another test may panic on purpose.
        let is_clear = trace.tests().ids().nth(1).is_none() || earlier.iter().all(|it| it.src() == earlier[0].src());
        for origin in earlier.iter().rev().filter(|it| it.test().map_or(is_clear, |own| Some(own) == failure.test())) {
            let Some(task) = origin.task() else { continue };
            let lifetime = trace.lifetime(task);
            let is_tracked = lifetime.end.is_some_and(|end| trace.event(end).field::<&str>("how").is_some());
            if !is_tracked && known.insert(task) {
                let end = lifetime.last.unwrap_or(origin.id());
                panics.push(Panic {
                    task,
                    said: Some(origin.id()),
                    end,
                    message: message(**origin),
                    is_last_word: false,
                });
            }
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
    before.iter().rev().take(LONGEST_UNWINDING).find(|event| is_panic(trace.event(*event)))
}

/// Finds the panic for a `process.end` that has no task. It is the last panic of any task of that process which never
/// recorded its end, and only the main thread can be such a task.
fn last_logged(trace: &Trace, end: Event<'_>) -> Option<EventId> {
    let unended = trace.tasks().ids().filter(|task| trace.lifetime(*task).end.is_none());
    let of_program = unended.filter(|task| trace.tasks().scope(*task) == end.source());
    of_program.filter_map(|task| last_panic(trace, task, end.id())).max()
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
    let aftermath = LazyCell::new(|| Aftermath::new(facts));
    for event in trace.events_of(&[Kind::TaskJoined]) {
        let child = event.typed::<TaskJoined<'_>>().and_then(|body| trace.task_of(event, body.child?));
        let Some(place) = child.and_then(|child| place_of.get(&child)) else { continue };
        let next = trace.next_step(event.id()).map(|next| trace.event(next));
        // A task did not continue if the panic ended it too, or ended the program.
        let went_on = next.is_some_and(|next| match next.body() {
            _ if is_panic(next) => {
                let ended = next.task().is_none_or(|task| place_of.contains_key(&task));
                !ended && !facts.coverage().cut_off
            }
            Body::TaskEnd(body) => body.how.is_none_or(|how| how == "ok"),
            Body::ProcessEnd(body) => body.how.is_none_or(|how| how == "exit 0"),
            _ => true,
        });
        // A task that only reports the panic and then aborts has not continued either.
        if went_on && !aftermath.is_unresolved(event) {
            survivors[*place] = Some(event.id());
        }
    }
    survivors
}
