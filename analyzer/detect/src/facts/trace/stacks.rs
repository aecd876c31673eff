//! Reads the stacks that a recorder has taken of tasks which had no event for a while.
//!
//! They are in the file's metadata, because an event would end the task's wait. Each names the event that it follows.

use peerscope_format::value::{Id, Value};
use peerscope_format::vocabulary::Waiting;
use peerscope_trace::model::{Dense, Event, EventId, SourceId, TaskId, Trace};
use rustc_hash::FxHashMap;

/// The start of the `meta` key of a list of stacks. The rest is the time at which they were taken, in ns.
pub const STACKS_KEY: &str = "stacks_";

/// What a task was doing when its stack was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity<'t> {
    /// It was in a recorded wait.
    Waiting {
        /// The start of that wait, in ns since the start of its file.
        since_ns: u64,
    },
    /// It was blocked in this function, which records nothing.
    BlockedIn(&'t str),
    /// It was not blocked.
    Running,
}

/// The stack of one task.
#[derive(Clone, Debug)]
pub struct Stack<'t> {
    /// The lines of the user's code, innermost first.
    pub lines: Vec<&'t str>,
    /// What the task was doing.
    pub activity: Activity<'t>,
    /// When it was taken, in the time of the run.
    pub ts: u64,
    /// The time of the task's latest event, in ns since the start of its file.
    after_ns: u64,
}

/// All stacks of a trace.
pub struct Stacks<'t> {
    trace: &'t Trace,
    /// The oldest first.
    of_tasks: FxHashMap<TaskId, Vec<Stack<'t>>>,
}

impl<'t> Stacks<'t> {
    /// Reads the stacks of `trace`, and skips any that is malformed.
    pub fn new(trace: &'t Trace) -> Self {
        let mut of_tasks: FxHashMap<_, Vec<_>> = FxHashMap::default();
        for (place, source) in trace.sources().iter().enumerate() {
            for (key, value) in &source.header.meta {
                let taken_ns = key.strip_prefix(STACKS_KEY).and_then(|ns| ns.parse().ok());
                let (Some(taken_ns), Value::List(entries)) = (taken_ns, value) else { continue };
                for (id, stack) in entries.iter().filter_map(|entry| read(entry, source.run_ns(taken_ns))) {
                    if let Some(task) = trace.tasks().get(SourceId::from_index(place), Id::Number(id)) {
                        of_tasks.entry(task).or_default().push(stack);
                    }
                }
            }
        }
        of_tasks.values_mut().for_each(|stacks| stacks.sort_by_key(|stack| stack.ts));
        Stacks { trace, of_tasks }
    }

    /// The lines from which the wait that `begin` starts was called, innermost first.
    pub fn callers(&self, begin: EventId) -> &[&'t str] {
        let begin = self.trace.event(begin);
        let begins_wait = begin.kind().is_some_and(|kind| kind.waiting() == Waiting::Begins);
        // A select has an event for each case.
        let is_of_wait = |stack: &&Stack<'_>| match stack.activity {
            Activity::Waiting { since_ns } => begins_wait && (since_ns..=stack.after_ns).contains(&begin.own_ts()),
            _ => false,
        };
        let Some(stack) = self.of_author(begin).iter().find(is_of_wait) else { return &[] };
        // The event of a lock may have the line of a wrapper's caller already.
        let own = stack.lines.iter().position(|line| Some(*line) == begin.src()).unwrap_or(0);
        stack.lines.get(own + 1..).unwrap_or_default()
    }

    /// The latest stack that shows where a task went after `event`, without a further event and outside a recorded wait.
    pub fn after(&self, event: EventId) -> Option<&Stack<'t>> {
        let event = self.trace.event(event);
        let follows = |stack: &&Stack<'_>| {
            stack.after_ns == event.own_ts() && !matches!(stack.activity, Activity::Waiting { .. })
        };
        let stack = self.of_author(event).iter().rfind(follows)?;
        // In a simulation, several events can have one time.
        let mut later = self.trace.task_events(event.task()?).after(event.id()).iter().map(|it| self.trace.event(it));
        let next = later.find(|next| !next.is_of_search());
        next.is_none_or(|next| next.own_ts() != stack.after_ns).then_some(stack)
    }

    /// The same for the last event of `task` up to `now`, if the stack had been taken by then.
    pub fn of_task(&self, task: TaskId, now: EventId) -> Option<&Stack<'t>> {
        let trace = self.trace;
        self.of_tasks.get(&task)?;
        let earlier = trace.task_events(task).before(EventId(now.0.saturating_add(1)));
        let last = earlier.iter().rev().find(|event| !trace.event(*event).is_of_search())?;
        let next = now.index().checked_add(1).filter(|next| *next < trace.len()).map(EventId::from_index);
        self.after(last).filter(|stack| next.is_none_or(|next| stack.ts <= trace.ts(next)))
    }

    fn of_author(&self, event: Event<'_>) -> &[Stack<'t>] {
        event.task().and_then(|task| self.of_tasks.get(&task)).map_or(&[], Vec::as_slice)
    }
}

/// Returns the id of the task, and its stack.
fn read(entry: &Value, ts: u64) -> Option<(u64, Stack<'_>)> {
    let Value::Map(fields) = entry else { return None };
    let field = |name: &str| fields.iter().find(|(key, _)| key == name).map(|(_, value)| value);
    let number = |name| if let Some(Value::U64(number)) = field(name) { Some(*number) } else { None };
    let Value::List(lines) = field("lines")? else { return None };
    let activity = match (number("wait_since"), field("blocked_in").and_then(text)) {
        (Some(since_ns), _) => Activity::Waiting { since_ns },
        (None, Some(function)) => Activity::BlockedIn(function),
        (None, None) => Activity::Running,
    };
    let lines = lines.iter().filter_map(text).collect();
    Some((number("task")?, Stack { lines, activity, ts, after_ns: number("after")? }))
}

fn text(value: &Value) -> Option<&str> {
    if let Value::Text(text) = value { Some(text) } else { None }
}
