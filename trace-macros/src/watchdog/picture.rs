//! A snapshot of what each live task holds and waits for, and the text of the watchdog's hang report.
//!
//! It is read from the trace file's task slots, which hold each task's current state, so no events have to be scanned.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs::File;
use std::time::Duration;

use peerscope_format::shape::Record;
use peerscope_format::value::{Value, ValueRef};
use peerscope_format::vocabulary::{Body, Common, Kind, Waiting};
use peerscope_format::wire::{Context, Image, RawRecord};

/// The maximum number of tasks in a report. The others are only counted.
pub(super) const MAX_REPORTED: usize = 30;

/// A snapshot of the state of all live tasks.
#[derive(Debug, Default)]
pub(super) struct Picture {
    /// The tasks, by id.
    pub(super) tasks: BTreeMap<String, Task>,
    /// Names of locks, by id.
    locks: BTreeMap<String, String>,
    /// The objects that are marked as external.
    pub(super) external: BTreeSet<Object>,
    /// The semaphores that began with permits. The others are signals.
    pub(super) pools: BTreeSet<Object>,
    /// The time, in ns since the trace's start.
    pub(super) now: u64,
    /// The time of the last census, if it found every thread parked.
    pub(super) frozen_at: Option<u64>,
}

#[derive(Debug, Default)]
pub(super) struct Task {
    name: Option<String>,
    /// The incarnation of its peer, without the task.
    pub(super) peer: Option<Context>,
    pub(super) has_ended: bool,
    pub(super) is_daemon: bool,
    pub(super) waits: Vec<Wait>,
    /// The held locks: the id, and the time and source line of the acquisition.
    pub(super) holds: Vec<(String, u64, Option<String>)>,
    /// The request that it handles.
    pub(super) handles: Option<String>,
}

#[derive(Debug)]
pub(super) struct Wait {
    pub(super) since: u64,
    pub(super) src: Option<String>,
    pub(super) on: On,
    pub(super) is_timed: bool,
}

#[derive(Debug)]
pub(super) enum On {
    Lock(String),
    Call {
        rpc: String,
        method: String,
        to: Option<String>,
    },
    Task(String),
    /// Any other wait, which the report describes only by its kind.
    Other(Kind, Object),
}

/// A channel, condition variable or semaphore: the field that names it, and its id.
pub(super) type Object = String;

/// The object of an event; empty if it has none.
pub(super) fn object(record: &Record<'_>) -> Object {
    let field = record.fields().find(|(name, ..)| matches!(*name, "chan" | "cond" | "sem"));
    field.map(|(name, _, id)| format!("{name} {}", show(&id.to_value()))).unwrap_or_default()
}

impl Picture {
    /// Reads the slots of `trace`. Returns `None` if they cannot be read, or if the current time is unknown.
    pub(super) fn of(mut trace: &File) -> Option<Picture> {
        let now = crate::recording::recorder::monotonic_ns()?;
        let (image, _) = Image::read_slots(&mut trace).ok()?;
        let now = image.header.elapsed_ns(now)?;
        Some(Self::of_image(&image, now))
    }

    fn of_image(image: &Image, now: u64) -> Picture {
        let frozen_at = image.header.census().filter(|census| census.running == Some(0)).map(|census| census.at_ns);
        let mut picture = Picture { now, frozen_at, ..Picture::default() };
        for chunk in &image.chunks {
            for record in image.records(chunk).map_while(Result::ok) {
                picture.take_in(image, &record, &chunk.payload[record.values.clone()]);
            }
        }
        picture
    }

    fn take_in(&mut self, image: &Image, raw: &RawRecord, values: &[u8]) {
        let Some(shape) = image.tables.shapes.get(raw.shape.into()) else { return };
        let record = Record::new(shape, values, &image.tables.strings);
        let since = image.clock().ns(raw.ticks);
        if let Body::LockNew(body) = record.body() {
            // The task that created the lock may have ended long ago.
            if let (Some(lock), Some(name)) = (body.lock, body.name) {
                // A type such as `Mutex<u64>` does not say which lock it is. A traced program reads no source files.
                let place = match record.common::<&str>(Common::Src) {
                    Some(src) if name.ends_with('>') => format!(" at {src}"),
                    _ => String::new(),
                };
                self.locks.insert(lock.to_string(), escaped(&format!("{name}{place}")));
            }
            return;
        }
        if record.kind().is_some_and(Kind::introduces) {
            return self.declare(&record);
        }
        let whose = image.tables.whose(raw.context, raw.task);
        let Some(id) = &whose.task else { return };
        let task = self.tasks.entry(show(id)).or_default();
        if whose.peer.is_some() {
            task.peer = Some(Context { task: None, ..whose });
        }
        let src = record.common::<&str>(Common::Src).map(escaped);
        let id = |id: peerscope_format::value::Id<'_>| escaped(&id.to_string());
        let on = match record.body() {
            Body::TaskBegin(body) => {
                return (task.name, task.is_daemon) = (body.name.map(escaped), body.daemon == Some(true));
            }
            Body::TaskEnd(_) => return task.has_ended = true,
            Body::RpcRecv(body) => return task.handles = body.rpc.map(id),
            Body::LockAcquire(body) => return task.holds.extend(body.lock.map(|lock| (id(lock), since, src))),
            Body::LockWait(body) => body.lock.map(|lock| On::Lock(id(lock))),
            Body::RpcSend(body) => body.rpc.map(|rpc| On::Call {
                rpc: id(rpc),
                method: body.method.map_or("a call".into(), escaped),
                to: body.to.map(id),
            }),
            Body::TaskJoin(body) => body.child.map(|child| On::Task(id(child))),
            _ => record
                .kind()
                .filter(|kind| kind.waiting() == Waiting::Begins)
                .map(|kind| On::Other(kind, object(&record))),
        };
        let is_timed = matches!(record.kind(), Some(Kind::Sleep | Kind::TimerSet))
            || record.fields().any(|(name, _, limit)| name == "for" && !matches!(limit, ValueRef::Null));
        task.waits.extend(on.map(|on| Wait { since, src, on, is_timed }));
    }

    fn declare(&mut self, record: &Record<'_>) {
        if record.fields().any(|field| matches!(field, ("external", _, ValueRef::Bool(true)))) {
            self.external.insert(object(record));
        }
        if matches!(record.body(), Body::SemNew(body) if body.permits > Some(0)) {
            self.pools.insert(object(record));
        }
    }

    /// Whether untracked code can end `wait`.
    pub(super) fn is_external(&self, wait: &Wait) -> bool {
        matches!(&wait.on, On::Other(_, object) if self.external.contains(object))
    }

    /// Whether `wait` has no deadline, and has lasted for `ns`.
    pub(super) fn has_lasted(&self, wait: &Wait, ns: u64) -> bool {
        !wait.is_timed && self.now.saturating_sub(wait.since) >= ns
    }

    /// Returns the tasks that hold a lock, each with the time of its acquisition.
    fn holders<'p>(&'p self, lock: &'p str) -> impl Iterator<Item = (&'p str, u64)> {
        self.tasks.iter().flat_map(move |(id, task)| {
            task.holds.iter().filter(move |(held, ..)| held == lock).map(move |(_, since, _)| (&id[..], *since))
        })
    }

    /// Formats the report of all waiting tasks. `stale` of them are hung and have waited for `after`.
    pub(super) fn report_text(&self, stale: usize, after: Duration) -> String {
        let (tasks, have) = if stale == 1 { ("task", "has") } else { ("tasks", "have") };
        let mut text =
            format!("--- peerscope: {stale} {tasks} {have} waited for {after:?} and cannot make progress ---\n");
        let waiting = || self.tasks.iter().filter(|(_, task)| !task.has_ended && !task.waits.is_empty());
        for (id, task) in waiting().take(MAX_REPORTED) {
            let who = self.task(id);
            for wait in &task.waits {
                // Writing to a `String` cannot fail.
                let _ = writeln!(text, "  {who} waits {}", self.wait(&wait.on));
                let _ = writeln!(text, "      for {}{}", lasting(self.now, wait.since), at(&wait.src));
            }
            text += &self.held_locks(task);
        }
        let more = waiting().count().saturating_sub(MAX_REPORTED);
        if more > 0 {
            let _ = writeln!(text, "  and {more} more; run `peerscope stuck` to list them");
        }
        text
    }

    /// Formats a line for each lock that `task` holds.
    pub(super) fn held_locks(&self, task: &Task) -> String {
        let mut text = String::new();
        for (lock, since, src) in &task.holds {
            let _ = writeln!(text, "      holds {} for {}{}", self.lock(lock), lasting(self.now, *since), at(src));
        }
        text
    }

    /// Formats a task for the report, as in ``task `ticker` (3) of peer 0``.
    pub(super) fn task(&self, id: &str) -> String {
        let task = self.tasks.get(id);
        let name = task.and_then(|task| task.name.as_deref());
        let peer = task.and_then(|task| task.peer.as_ref()?.peer.as_ref());
        let peer = peer.map_or_else(String::new, |peer| format!(" of peer {}", show(peer)));
        let ended = if task.is_some_and(|task| task.has_ended) { ", which has ended" } else { "" };
        match name {
            Some(name) => format!("task `{name}` ({id}){peer}{ended}"),
            None => format!("task {id}{peer}{ended}"),
        }
    }

    fn lock(&self, id: &str) -> String {
        self.locks.get(id).map_or_else(|| format!("lock {id}"), |name| format!("lock `{name}` ({id})"))
    }

    pub(super) fn wait(&self, on: &On) -> String {
        match on {
            On::Lock(lock) => {
                let holders: Vec<_> = self.holders(lock).map(|(id, _)| self.task(id)).collect();
                let held = if holders.is_empty() { String::new() } else { format!(", held by {}", holders.join(", ")) };
                format!("for {}{held}", self.lock(lock))
            }
            On::Call { rpc, method, to } => {
                let to = to.as_ref().map_or_else(String::new, |to| format!(" to peer {to}"));
                let handler = self.tasks.iter().find(|(_, task)| task.handles.as_ref() == Some(rpc));
                let by = handler.map_or_else(String::new, |(id, _)| format!(", handled by {}", self.task(id)));
                format!("for the reply to {method}{to}{by}")
            }
            On::Task(child) => format!("to join {}", self.task(child)),
            On::Other(kind, _) => describe_wait(*kind).to_owned(),
        }
    }
}

fn describe_wait(kind: Kind) -> &'static str {
    match kind {
        Kind::CondWait => "on a condition variable",
        Kind::ChanSend => "to send",
        Kind::ChanRecv => "to receive",
        Kind::GroupWait => "on a wait group or barrier",
        Kind::SemWait => "for permits",
        Kind::Sleep | Kind::TimerSet => "for a timer",
        _ => "for an unknown event",
    }
}

pub(super) fn at(src: &Option<String>) -> String {
    src.as_ref().map_or_else(String::new, |src| format!(" at {src}"))
}

pub(super) fn lasting(now: u64, since: u64) -> String {
    let ms = now.saturating_sub(since) / 1_000_000;
    if ms < 1000 { format!("{ms} ms") } else { format!("{}.{} s", ms / 1000, ms / 100 % 10) }
}

/// Escapes the characters in `text` that a terminal would interpret.
pub(super) fn escaped(text: &str) -> String {
    peerscope_format::escape::escape(text).into_owned()
}

pub(super) fn show(value: &Value) -> String {
    match value {
        Value::U64(number) => number.to_string(),
        Value::Text(text) => escaped(text),
        other => format!("{other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    fn waits(since: u64, on: On) -> Task {
        Task {
            waits: vec![Wait { since: since * SECOND, src: Some("a.rs:1".into()), on, is_timed: false }],
            ..Task::default()
        }
    }

    fn holds(lock: &str, since: u64) -> Task {
        Task { holds: vec![(lock.into(), since * SECOND, Some("b.rs:2".into()))], ..Task::default() }
    }

    /// Returns the tasks that, at 10 s, have been hung for 5 s.
    fn stale(tasks: impl IntoIterator<Item = Task>) -> Vec<String> {
        let tasks = tasks.into_iter().enumerate().map(|(id, task)| (id.to_string(), task)).collect();
        let picture = Picture { tasks, now: 10 * SECOND, ..Picture::default() };
        picture.hung(5 * SECOND, None).into_iter().map(|(task, _)| task).collect()
    }

    #[test]
    fn only_long_waits_that_cannot_end_are_reported() {
        let lock = || On::Lock("7".into());
        let call = || On::Call { rpc: "1".into(), method: "Vote".into(), to: None };
        let ended = || Task { has_ended: true, ..holds("7", 3) };
        assert_eq!(stale([waits(4, lock()), ended()]), ["0"]);
        assert_eq!(stale([waits(6, lock()), ended()]), [""; 0], "it has waited for 4 s");
        assert_eq!(stale([waits(4, lock()), holds("7", 3)]), [""; 0], "the holder runs");
        let caller = || Task { holds: holds("7", 1).holds, ..waits(2, call()) };
        assert_eq!(stale([caller(), Task { handles: Some("1".into()), ..waits(3, lock()) }]), ["0", "1"]);
        assert_eq!(stale([caller(), waits(3, lock())]), [""; 0], "another process may reply");
        assert_eq!(
            stale([waits(0, On::Other(Kind::ChanRecv, "chan 1".into())), waits(0, On::Task("0".into()))]),
            [""; 0]
        );
    }

    #[test]
    fn a_full_channel_is_no_hang_while_another_task_can_run() {
        let send = |channel: &str| waits(0, On::Other(Kind::ChanSend, channel.into()));
        assert_eq!(stale([send("chan 1"), send("chan 2")]), [""; 0]);
    }

    #[test]
    fn the_report_names_holders_and_handlers() {
        let mut caller = waits(1, On::Call { rpc: "9".into(), method: "Vote".into(), to: Some("1".into()) });
        caller.holds = holds("7", 1).holds;
        let mut handler = waits(2, On::Lock("7".into()));
        (handler.handles, handler.name) = (Some("9".into()), Some("handler".into()));
        handler.peer = Some(Context { peer: Some(Value::U64(1)), ..Context::default() });
        let tasks = BTreeMap::from([("1".to_owned(), caller), ("2".to_owned(), handler)]);
        let locks = BTreeMap::from([("7".to_owned(), "raft".to_owned())]);
        let picture = Picture { tasks, locks, now: 10 * SECOND, ..Picture::default() };
        let expected = "\
--- peerscope: 2 tasks have waited for 5s and cannot make progress ---
  task 1 waits for the reply to Vote to peer 1, handled by task `handler` (2) of peer 1
      for 9.0 s at a.rs:1
      holds lock `raft` (7) for 9.0 s at b.rs:2
  task `handler` (2) of peer 1 waits for lock `raft` (7), held by task 1
      for 8.0 s at a.rs:1
";
        assert_eq!(picture.report_text(2, Duration::from_secs(5)), expected);
    }

    #[test]
    fn terminal_control_characters_are_escaped() {
        assert_eq!(escaped("a\u{1b}[2J\nb\u{202e}"), "a\\u{1b}[2J\\nb\\u{202e}");
    }
}
