//! Turns what a key/value server does with each command into the steps of a service, as in a Go lab.
//!
//! A write that is missing can become a finding. So the steps are recorded only if the run confirms which map is the
//! store, and if each of its changes belongs to a message. Otherwise there is a gap.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Actor, Event, Field, warning};
use crate::rust::cargo::value::Value;
use crate::rust::lab::rewrite::protocol::{ITEM_SEPARATOR, Kind, Note};

/// The `ApplyMsg` on which a task is working.
struct Work {
    /// The numbers of its [`Kind::Take`].
    message: Vec<i64>,
    /// A function may pass the message to another one, which inspects it again.
    depth: usize,
    /// The functions that it has called for an entry, or the maps that it has restored from a snapshot.
    seen: BTreeSet<String>,
}

impl Work {
    fn is_entry(&self) -> bool {
        self.message.len() == 2
    }
}

/// What the run shows of one map.
#[derive(Default)]
struct Table {
    has_changed: bool,
    /// Whether an entry has stored the value of a client under its key.
    has_client_value: bool,
    /// Whether it has changed at a time that belongs to no message.
    has_stray_write: bool,
}

#[derive(Default)]
pub(super) struct Service {
    /// A step that is about a map has the name of that.
    steps: Vec<(Option<String>, Event)>,
    tables: BTreeMap<String, Table>,
    /// By peer and task.
    works: FxHashMap<(usize, u64), Work>,
    /// The peers that have taken a message. Until then, they may restore their store.
    running: FxHashSet<usize>,
    /// By key, the values that clients have put or appended.
    values: FxHashMap<String, Vec<String>>,
    has_acknowledged_write: bool,
    has_empty_read: bool,
    has_other_read: bool,
    /// Whether a command is known to come from a certain request.
    has_request: bool,
    has_snapshot: bool,
}

fn step(actor: Actor, site: &str, (name, message): (&'static str, &'static str), args: Vec<Field>) -> Event {
    let args = Value::Map(args);
    let texts = [("service", name), ("msg", message), ("topic", "service"), ("level", "debug")];
    let fields = texts.into_iter().map(|(name, text)| (name, text.into())).chain([("args", args)]);
    actor.event("log", site, fields.collect())
}

impl Service {
    /// Notes the call or the result of a client's operation.
    pub(super) fn add_operation(&mut self, note: &Note) {
        match (note.kind, note.number(0)) {
            (Kind::Operation, _) if let Some(value) = note.texts().nth(3) => {
                self.values.entry(note.text(2).into()).or_default().push(value.into());
            }
            (Kind::Operation, _) => {}
            (_, 0) => self.has_acknowledged_write = true,
            _ if note.text(0).is_empty() => self.has_empty_read = true,
            _ => self.has_other_read = true,
        }
    }

    /// Notes a [`Kind::Accept`]. `handler` is the task that stands for its request.
    pub(super) fn submit(&mut self, actor: Actor, handler: Option<u64>, note: &Note) {
        self.has_request |= handler.is_some();
        let actor = Actor { task: handler.unwrap_or(actor.task), ..actor };
        let args = vec![("index", note.number(0).into()), ("digest", note.number(1).into())];
        // The call of `start` says more than that of a helper around it.
        let site = note.text(1).rsplit(ITEM_SEPARATOR).next().unwrap_or_default();
        self.steps.push((None, step(actor, site, ("start", "submits a command as entry {index}"), args)));
    }

    pub(super) fn add(&mut self, actor: Actor, note: &Note) {
        let task = (actor.peer, actor.task);
        match (note.kind, self.works.get_mut(&task)) {
            (Kind::Table, _) => _ = self.tables.entry(note.text(0).into()).or_default(),
            (Kind::Take, Some(work)) if work.message == note.numbers => work.depth += 1,
            (Kind::Take, _) => self.take(actor, note),
            (Kind::Done, Some(work)) if work.depth > 1 => work.depth -= 1,
            (Kind::Done, _) => _ = self.works.remove(&task),
            (Kind::Function, Some(work)) if work.is_entry() => {
                let (site, name) = (note.text(0), note.text(1));
                let enter = || step(actor, site, ("enter", "calls {function}"), vec![("function", Value::text(name))]);
                self.steps.extend(work.seen.insert(name.into()).then(|| (None, enter())));
            }
            (Kind::Write, _) => self.change(actor, note),
            _ => {}
        }
    }

    fn take(&mut self, actor: Actor, note: &Note) {
        let work = Work { message: note.numbers.clone(), depth: 1, seen: BTreeSet::new() };
        self.works.insert((actor.peer, actor.task), work);
        self.running.insert(actor.peer);
        let (kind, args) = match note.numbers[..] {
            [index, digest] => (
                ("take", "the service takes entry {index}"),
                vec![("index", index.into()), ("digest", digest.into()), ("compared", true.into())],
            ),
            [index] => (("install", "the service receives a snapshot at index {index}"), vec![("index", index.into())]),
            _ => return,
        };
        self.has_snapshot |= note.numbers.len() == 1;
        self.steps.push((None, step(actor, note.text(0), kind, args)));
    }

    fn change(&mut self, actor: Actor, note: &Note) {
        let [site, name, key, value] = [0, 1, 2, 3].map(|position| note.text(position));
        let (is_set, is_late) = (note.number(0) == 1, note.number(1) == 1);
        let table = self.tables.entry(name.into()).or_default();
        table.has_changed = true;
        let event = match self.works.get_mut(&(actor.peer, actor.task)).filter(|_| !is_late) {
            Some(work) if work.is_entry() => {
                let mut given = self.values.get(key).into_iter().flatten();
                table.has_client_value = table.has_client_value || is_set && given.any(|it| ends_with(value, it));
                let content = if is_set { ("value", Value::text(value)) } else { ("how", "delete".into()) };
                let args = vec![("field", Value::text(name)), ("key", Value::text(key)), content];
                Some(step(actor, site, ("write", "writes {field}"), args))
            }
            Some(work) => {
                let decode = || step(actor, site, ("decode", "decodes {target}"), vec![("target", Value::text(name))]);
                work.seen.insert(name.into()).then(decode)
            }
            None => {
                table.has_stray_write |= self.running.contains(&actor.peer);
                None
            }
        };
        self.steps.extend(event.map(|event| (Some(name.into()), event)));
    }

    /// Why the steps cannot be trusted, with the remedy.
    fn doubt(&self) -> Option<&'static str> {
        let mut stores = self.tables.values().filter(|table| table.has_client_value).peekable();
        // If every write is lost, only the reads can agree with the map.
        let is_empty = self.tables.values().all(|it| !it.has_changed) && self.has_empty_read && !self.has_other_read;
        if self.tables.is_empty() {
            // It may have one that is not read, such as a field of a protobuf message.
            Some("no map from `String` to `String` is seen in `KvServer`")
        } else if self.running.is_empty() {
            Some("no variable is seen to hold an `ApplyMsg`; bind the message to one, and match on that")
        } else if stores.peek().is_none() && !is_empty {
            Some("no map is seen to get a client's value in the block that inspects its `ApplyMsg`")
        } else if stores.any(|table| table.has_stray_write) {
            Some("its store also changes outside the block that inspects an `ApplyMsg`")
        } else {
            None
        }
    }

    pub(super) fn write(self, events: &mut Vec<Event>) {
        if let Some(why) = self.doubt() {
            let gap = format!("what the key/value server does with each entry, because {why}");
            return events.extend(self.has_acknowledged_write.then(|| warning(0, &gap)));
        }
        if !self.has_request {
            let gap = "which entry a client's request becomes, because no command has the values of a waiting request";
            return events.push(warning(0, gap));
        }
        events.extend(self.has_snapshot.then(|| warning(0, "which fields the key/value server has in its snapshots")));
        let is_wanted = |name: &Option<String>| name.as_ref().is_none_or(|name| self.tables[name].has_client_value);
        events.extend(self.steps.into_iter().filter(|(name, _)| is_wanted(name)).map(|(_, event)| event));
    }
}

/// Of a long value, only the end is known.
fn ends_with(stored: &str, given: &str) -> bool {
    stored.ends_with(given) || stored.split_once(":…").is_some_and(|(_, end)| given.ends_with(end))
}
