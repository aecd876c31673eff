//! Turns the scheduler's records of threads, locks, waits and injections into events.
//!
//! If the program records itself, the primitives of the `peerscope` crate have their own events. These add the others.

mod injections;
mod nodes;
mod notes;
mod printed;
mod tasks;

use std::collections::btree_map::{BTreeMap, Entry};

use rustc_hash::FxHashMap;

pub(super) use self::nodes::Nodes;
use super::event::{Event, warning};
use super::executions::{Actor, Moment};
use super::functions;
use super::lock_class::LockClass;
use super::output::Panic;
use super::protocol::{Awaited, Kind, Operation, Origin, Record};
use super::symbols::Symbols;
use super::value::Value;
use crate::rust::lab::translate::Lab;

/// The task, the mode and the number of an acquisition.
type Hold = (u64, &'static str, u64);

/// The first ID of a task or object in a trace that also has those of the recorder.
const FIRST_BESIDE_RECORDER: u64 = 1_000_000;

/// A wait that has been recorded, and how it is to end.
#[derive(Clone, Copy)]
enum Wait {
    Lock(u64),
    /// With the number of the notification that has ended it.
    Condition(u64, Option<u64>),
    Sleep,
    Join(u64),
}

/// Which panics of a test's threads are errors.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Blame {
    /// The test has passed. A panic of its own thread was expected, and is not even an event.
    None,
    /// Those of its own thread.
    Leader,
    All,
}

/// A thread, or a task of tokio.
#[derive(Default)]
struct Thread {
    id: u64,
    /// Whether it is a test's own thread, or `main`.
    is_leader: bool,
    name: Option<String>,
    /// Whether the recorder has its own events for the thread's start and end, and whether it has seen async tasks on it.
    is_recorded: bool,
    runs_tasks: bool,
    /// Whether its last wait is outside the user's code, as that of a pool's idle worker, and no thread joins it.
    is_idle: bool,
    wait: Option<Wait>,
    /// The position of the event that began `wait`.
    wait_event: usize,
    /// The lock that it has released to wait on a condition variable.
    released: Option<u64>,
    /// The stamp that its latest field `synced` stands for.
    synced: Option<u64>,
    /// The position of the event of its latest preemption.
    preemption: usize,
    /// The message of a panic after which it has not waited again.
    panic: Option<String>,
    /// The position of the event of such a panic, if that is no error.
    lesser_panic: Option<usize>,
    has_panicked: bool,
    polls: tasks::Polls,
}

#[derive(Clone, PartialEq, Eq, Hash)]
enum Object {
    Lock(u64),
    AsyncLock(u64),
    Condition(u64),
    /// Whatever a thread waits for in a function.
    Call(u32, String),
}

pub(super) struct Translator<'a> {
    pub(super) events: Vec<Event>,
    /// The lines of the servers whose connections have had a write.
    pub(super) servers: Vec<String>,
    symbols: &'a Symbols,
    /// The messages for the records of panics.
    panics: &'a [Panic],
    /// By [`Record::test`].
    pub(super) blames: Vec<Blame>,
    has_recorder: bool,
    has_harness: bool,
    threads: FxHashMap<u32, Thread>,
    objects: FxHashMap<Object, u64>,
    /// By ID, the number of a lock's acquisitions or of a condition's notifications.
    counts: FxHashMap<u64, u64>,
    /// By lock.
    classes: FxHashMap<u64, LockClass>,
    /// By lock and thread. No list is empty.
    holds: BTreeMap<(u64, u32), Vec<Hold>>,
    /// The start of a write of a logger, and of its line.
    text: Vec<u8>,
    line: Vec<u8>,
    pub(super) lab: Lab,
    pub(super) nodes: Nodes,
    /// The words of the lab's notes that are left.
    pub(super) notes: &'a [u64],
    /// The record that is being translated.
    record: Record,
}

impl<'a> Translator<'a> {
    /// `leaders` are the tests' own threads, with their names. The harness's thread is left out.
    pub(super) fn new(
        records: &[Record],
        symbols: &'a Symbols,
        (has_harness, leaders): (bool, &[(u32, &str)]),
        panics: &'a [Panic],
    ) -> Self {
        let has_recorder = records.iter().any(|record| record.tasks != [0; 2]);
        let first = if has_recorder { FIRST_BESIDE_RECORDER } else { u64::from(!has_harness) };
        let is_lab = records.iter().any(|record| record.kind == Kind::Note);
        let mut threads = FxHashMap::<u32, Thread>::default();
        for Record { kind, thread, tasks: [own, current], origin, values, .. } in records {
            // The idle waits of a lab have no records.
            let new = || Thread { id: first + u64::from(*thread), is_idle: is_lab, ..Thread::default() };
            let thread = threads.entry(*thread).or_insert_with(new);
            if *own != 0 && !thread.is_recorded {
                (thread.id, thread.is_recorded) = (u64::from(*own), true);
            }
            thread.runs_tasks |= own != current;
            match kind {
                Kind::Block => thread.is_idle = origin.caller == 0,
                Kind::Name => {
                    let bytes = [values[0].to_le_bytes(), values[1].to_le_bytes()].concat();
                    thread.name = Some(String::from_utf8_lossy(&bytes).trim_end_matches('\0').into());
                }
                _ => {}
            }
        }
        for join in records.iter().filter(|it| it.kind == Kind::Block && it.values[0] == Awaited::Thread as u64) {
            threads.entry(join.values[1] as u32).and_modify(|joined| joined.is_idle = false);
        }
        // A thread that never ran has no records, but has a number.
        let spawns = |kind| records.iter().filter(move |it| it.kind == kind);
        let last = spawns(Kind::Spawn).map(|it| it.values[0]).chain(threads.keys().map(|it| u64::from(*it))).max();
        for (spawn, id) in spawns(Kind::TaskSpawn).zip(first + last.unwrap_or(0) + 1..) {
            threads.insert(spawn.values[0] as u32, Thread { id, ..Thread::default() });
        }
        for (thread, name) in leaders {
            let leader = threads.entry(*thread).or_default();
            (leader.name, leader.is_idle, leader.is_leader) = (Some((*name).into()), false, true);
        }
        let lab = Lab::new(threads.values().map(|thread| thread.id).max().unwrap_or(0));
        // Growing would copy the events several times. Most records lead to one.
        let events = Vec::with_capacity(records.len());
        let (servers, objects, counts, holds, text, line, notes, record) = Default::default();
        Translator {
            events,
            servers,
            symbols,
            panics,
            blames: Vec::new(),
            has_recorder,
            has_harness,
            threads,
            objects,
            counts,
            classes: FxHashMap::default(),
            holds,
            text,
            line,
            lab,
            nodes: Nodes::default(),
            notes,
            record,
        }
    }

    /// The task ID of a thread. One that never ran has no records.
    pub(super) fn id(&self, thread: u32) -> Option<u64> {
        self.threads.get(&thread).map(|thread| thread.id)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = u64> {
        self.sorted_keys().into_iter().filter_map(|key| self.id(key))
    }

    /// Those of `threads`, for whatever shows their order.
    fn sorted_keys(&self) -> Vec<u32> {
        let mut keys = Vec::from_iter(self.threads.keys().copied());
        keys.sort_unstable();
        keys
    }

    /// The key of the task that the record concerns, or else of its thread.
    fn actor(&self) -> u32 {
        if self.record.task == 0 { self.record.thread } else { self.record.task }
    }

    fn me(&mut self) -> &mut Thread {
        self.threads.entry(self.actor()).or_default()
    }

    /// The task that the record's thread is running.
    fn task(&mut self) -> u64 {
        // The trace lists every actor that has an event.
        self.me();
        self.task_of(self.record.thread, self.record.task, self.record.tasks)
    }

    /// The same for these fields of a record.
    fn task_of(&self, thread: u32, task: u32, [own, current]: [u32; 2]) -> u64 {
        if current != 0 && current != own {
            return current.into();
        }
        let actor = if task == 0 { thread } else { task };
        self.lab.running(thread).1.or_else(|| self.id(actor)).unwrap_or(0)
    }

    /// As [`Event::peer`].
    fn peer_of(&self, thread: u32) -> usize {
        self.lab.running(thread).0.max(self.nodes.machine(thread))
    }

    /// The actor of a line that has run after the latest record.
    pub(super) fn actor_of(&self, Moment { thread, task, tasks, .. }: Moment) -> Actor {
        let task = u32::try_from(self.task_of(thread, task, tasks)).unwrap_or(0);
        Actor { task, peer: self.peer_of(thread) as u32 }
    }

    fn emit<const N: usize>(&mut self, kind: &'static str, fields: [(&'static str, Option<Value>); N]) {
        let (ts, task) = (self.record.stamp, Some(self.task()));
        let src = self.symbols.src(self.record.origin).map(Value::from);
        // With room for `src`, and for two fields that the caller may add.
        let mut present = Vec::with_capacity(fields.iter().filter(|(_, value)| value.is_some()).count() + 3);
        for (name, value) in fields {
            if let Some(value) = value {
                present.push((name, value));
            }
        }
        if let Some(src) = src {
            present.push(("src", src));
        }
        let peer = self.peer_of(self.record.thread);
        self.events.push(Event { peer, ..Event::new(ts, task, kind, present) });
    }

    /// An event that rests on inference, and on a trace that lacks most of the program's synchronization.
    fn emit_inferred<const N: usize>(&mut self, kind: &'static str, fields: [(&'static str, Option<Value>); N]) {
        self.emit(kind, fields);
        self.events.last_mut().into_iter().for_each(|event| event.fields.push(("scheduler", true.into())));
    }

    /// The function that the user's code has called, such as `Receiver::recv`.
    fn callee(&self, origin: Origin) -> Option<String> {
        self.symbols.callee(origin).map(|path| functions::short(&path).replace("drop_in_place", "drop"))
    }

    /// The ID of an object, which is declared at its first use.
    fn object(&mut self, object: Object) -> u64 {
        if let Some(id) = self.objects.get(&object) {
            return *id;
        }
        let id = self.objects.len() as u64 + if self.has_recorder { FIRST_BESIDE_RECORDER } else { 1 };
        match &object {
            Object::Lock(_) | Object::AsyncLock(_) => {
                let is_rw = self.callee(self.record.origin).is_some_and(|callee| callee.starts_with("RwLock"));
                let name = if is_rw { "RwLock" } else { "Mutex" };
                let (rw, awaited) = (is_rw.then(|| true.into()), some(matches!(object, Object::AsyncLock(_))));
                self.emit("lock.new", [("lock", some(id)), ("name", some(name)), ("rw", rw), ("awaited", awaited)]);
            }
            Object::Condition(_) => self.emit("cond.new", [("cond", some(id)), ("name", some("Condvar"))]),
            Object::Call(_, name) => self.emit("cond.new", [("cond", some(id)), ("name", some(format!("{name}()")))]),
        }
        self.objects.insert(object, id);
        id
    }

    fn count(&mut self, id: u64) -> u64 {
        *self.counts.entry(id).and_modify(|count| *count += 1).or_insert(1)
    }

    pub(super) fn add(&mut self, record: &Record) {
        self.record = *record;
        let [a, b, c] = record.values;
        match record.kind {
            _ if self.has_harness && record.thread == 0 => {}
            _ if self.add_of_nodes() => {}
            Kind::Preempt | Kind::Delay | Kind::Pause | Kind::Stall => self.inject(),
            Kind::Choose => self.choose(),
            Kind::Arrive => self.arrive(a as usize, b),
            Kind::Fault => self.disturb(),
            Kind::Stream => self.servers.extend(self.symbols.src(record.origin).map(|src| src.to_string())),
            Kind::Conflict => self.conflict(Origin { caller: a as u32, callee: b as u32, ..Origin::default() }),
            Kind::Text => self.text.extend(record.values.into_iter().flat_map(u64::to_le_bytes)),
            Kind::Print => self.print(a as usize, b == 1),
            Kind::Note => self.add_note(a as usize),
            Kind::TaskSpawn => self.spawn_task(a as u32),
            Kind::Poll => self.poll(),
            Kind::Pend => self.pend(Awaited::from_number(a), b),
            Kind::TaskEnd => self.end_task(a),
            Kind::TaskWake => self.wake_task(a as u32, b == 1, c == 1),
            Kind::TaskJoin => self.join_task(a as u32),
            Kind::Reading => self.read_clock(a),
            Kind::Overtake => self.overtake(a as u32, b == 1, c as u32),
            Kind::Access => self.access(),
            Kind::Timer => self.watch([("length", some(a))]),
            Kind::Caller => self.add_caller(a as u32),
            Kind::Release => self.release(a, b == 1),
            Kind::Resume => self.resume(a == 1),
            Kind::Wake => self.wake(a as u32),
            Kind::Truncate => self.truncate(),
            Kind::Panic => self.panic(),
            Kind::Begin | Kind::End if self.me().is_recorded => {}
            Kind::Begin => {
                let (name, is_idle) = (self.me().name.clone(), self.me().is_idle || self.nodes.exist);
                self.emit("task.begin", [("name", name.map(Value::from)), ("daemon", is_idle.then(|| true.into()))]);
            }
            Kind::End => {
                self.end_by_lesser_panic();
                let how = self.me().panic.take().map_or("ok".into(), |message| format!("panic: {message}"));
                self.record.origin = Origin::default();
                self.emit("task.end", [("how", some(how))]);
            }
            _ if record.origin.is_tracked => {}
            Kind::Spawn => {
                let Some(child) = self.threads.get(&(a as u32)) else { return };
                self.emit("task.spawn", [("child", some(child.id)), ("name", child.name.clone().map(Value::from))]);
            }
            Kind::Acquire => self.acquire(a, b & 1 != 0, b & 2 != 0, c),
            Kind::Block => {
                self.block(Awaited::from_number(a).unwrap_or_default(), b, Some(c).filter(|it| *it != u64::MAX))
            }
            Kind::Notify => {
                let condition = self.object(Object::Condition(a));
                self.notify(condition, c > 1, b);
            }
            _ => {}
        }
    }

    fn acquire(&mut self, address: u64, is_shared: bool, has_failed: bool, synced: u64) {
        let is_async = matches!(self.record.origin.operation, Operation::AsyncLock | Operation::AsyncRead);
        let lock = self.object(if is_async { Object::AsyncLock(address) } else { Object::Lock(address) });
        let mode = if is_shared { "shared" } else { "exclusive" };
        self.me().polls.lock.take_if(|awaited| *awaited == lock);
        let has_waited = self.me().wait.take().is_some();
        let (mut seq, mut outcome) = (None, Some(if has_waited { "timeout" } else { "busy" }));
        if !has_failed {
            let hold = (self.task(), mode, self.count(lock));
            self.holds.entry((lock, self.holder(is_async))).or_default().push(hold);
            (seq, outcome) = (some(hold.2), None);
        }
        // An attempt cannot wait forever, which matters for deadlocks.
        let limit =
            matches!(self.record.origin.operation, Operation::TryLock | Operation::TryRead).then(|| 0_u64.into());
        let (mode, outcome) = (some(mode), outcome.map(Value::from));
        self.emit_inferred(
            "lock.acquire",
            [("lock", some(lock)), ("mode", mode), ("seq", seq), ("outcome", outcome), ("for", limit)],
        );
        if !is_async {
            self.add_evidence_of_order(lock, synced);
        }
    }

    /// Adds to the latest acquisition what a check of lock orders needs. Each field is left out while its fact is the same.
    fn add_evidence_of_order(&mut self, lock: u64, synced: u64) {
        let has_synced = self.me().synced.replace(synced) != Some(synced);
        let ago_ns = self.record.stamp.saturating_sub(synced);
        let class = self.changed_class(lock);
        let Some(event) = self.events.last_mut() else { return };
        if has_synced {
            event.fields.push(("synced", ago_ns.into()));
        }
        if let Some(class) = class {
            event.fields.push(("class", class.into()));
        }
    }

    /// The class that the record gives to `lock`, if that had another one.
    fn changed_class(&mut self, lock: u64) -> Option<&'static str> {
        let new = self.symbols.lock_class(self.record.origin)?;
        let old = self.classes.get(&lock).copied();
        if old.is_some_and(|old| old == new || old.outlasts(new)) {
            return None;
        }
        self.classes.insert(lock, new);
        let old_name = old.map_or("", |old| old.name);
        (new.name != old_name).then_some(new.name)
    }

    /// The scheduler knows only the thread that holds a blocking lock.
    fn holder(&self, is_async: bool) -> u32 {
        if is_async { self.actor() } else { self.record.thread }
    }

    fn release(&mut self, address: u64, is_async: bool) {
        let object = if is_async { Object::AsyncLock(address) } else { Object::Lock(address) };
        let Some(lock) = self.objects.get(&object).copied() else { return };
        let Entry::Occupied(mut holds) = self.holds.entry((lock, self.holder(is_async))) else { return };
        let Some((task, mode, seq)) = holds.get_mut().pop() else { return };
        if holds.get().is_empty() {
            holds.remove();
        }
        self.me().released = Some(lock);
        self.note_release(lock);
        self.emit_inferred("lock.release", [("lock", some(lock)), ("mode", some(mode)), ("seq", some(seq))]);
        self.events.last_mut().into_iter().for_each(|event| event.task = Some(task));
        // Another thread can release the lock of one that is blocked. Any event ends a task's wait, so it begins again.
        if let (Thread { wait: Some(_), wait_event, .. }, false) = (&*self.me(), is_async) {
            let wait_event = *wait_event;
            self.events.push(Event { ts: self.record.stamp, ..self.events[wait_event].clone() });
        }
    }

    fn block(&mut self, on: Awaited, object: u64, limit: Option<u64>) {
        let Record { thread, origin, tasks: [own, current], .. } = self.record;
        // An async task that blocks keeps its thread from running others.
        let is_polling = self.record.task != 0 || self.lab.running(thread).1.is_some();
        let blocked = (own != current).then_some(own.into()).or(self.id(thread).filter(|_| is_polling));
        self.note_wait(on);
        let (limit, blocked) = (limit.map(Value::from), blocked.map(Value::from));
        self.survive_panic();
        let wait = match on {
            Awaited::Lock | Awaited::SharedLock => {
                let lock = self.object(Object::Lock(object));
                if matches!(self.me().wait, Some(Wait::Lock(same)) if same == lock) {
                    return;
                }
                let mode = some(if on == Awaited::Lock { "exclusive" } else { "shared" });
                self.emit_inferred(
                    "lock.wait",
                    [("lock", some(lock)), ("mode", mode), ("for", limit), ("thread", blocked)],
                );
                Wait::Lock(lock)
            }
            // The recorder describes what a runtime's thread waits for by its tasks.
            _ if self.has_recorder && (origin.caller == 0 || self.me().runs_tasks && own == current) => return,
            Awaited::Time => {
                self.emit_inferred("sleep", [("for", limit), ("thread", blocked)]);
                Wait::Sleep
            }
            Awaited::Thread => {
                let Some(child) = self.id(object as u32) else { return };
                self.emit_inferred("task.join", [("child", some(child)), ("thread", blocked)]);
                Wait::Join(child)
            }
            Awaited::Futex | Awaited::Descriptors => {
                // Only the standard library's condition variable is its own futex.
                let is_condition = origin.operation == Operation::Wait
                    && self.symbols.callee(origin).is_some_and(|path| path.starts_with("std::"));
                let fallback = if on == Awaited::Futex { "futex" } else { "poll" };
                let call = self.call(fallback);
                let condition = self.object(if is_condition { Object::Condition(object) } else { call });
                let lock = self.me().released.filter(|_| is_condition).map(Value::from);
                self.emit_inferred(
                    "cond.wait",
                    [("cond", some(condition)), ("lock", lock), ("for", limit), ("thread", blocked)],
                );
                Wait::Condition(condition, None)
            }
        };
        self.me().wait = Some(wait);
        self.me().wait_event = self.events.len() - 1;
    }

    /// What the record's task waits for, by the function that it waits in.
    fn call(&self, fallback: &str) -> Object {
        // A hand-written future is suspended where it has cloned its waker.
        let callee = self.callee(self.record.origin).map(|name| name.replace("Waker::clone", "Future::poll"));
        Object::Call(self.actor(), callee.unwrap_or(fallback.into()))
    }

    fn notify(&mut self, condition: u64, is_for_all: bool, waiters: u64) -> u64 {
        let seq = self.count(condition);
        let fields =
            [("cond", some(condition)), ("all", some(is_for_all)), ("waiters", some(waiters)), ("seq", some(seq))];
        self.emit_inferred("cond.notify", fields);
        seq
    }

    fn wake(&mut self, thread: u32) {
        // The thread may be blocked inside a task.
        let thread = self.threads.get(&thread).and_then(|it| it.polls.current).unwrap_or(thread);
        let Some(Wait::Condition(condition, None)) = self.threads.get(&thread).and_then(|it| it.wait) else { return };
        let seq = match self.record.origin.operation {
            Operation::Notify => self.counts.get(&condition).copied(),
            _ => Some(self.notify(condition, false, 1)),
        };
        self.threads.entry(thread).or_default().wait = Some(Wait::Condition(condition, seq));
    }

    fn resume(&mut self, has_timed_out: bool) {
        // A wait for a lock ends with its acquisition.
        match self.me().wait.take_if(|wait| !matches!(wait, Wait::Lock(_))) {
            Some(Wait::Condition(condition, seq)) => {
                // The timer of an async runtime can stand for any sleep or timeout of the program.
                let is_library = has_timed_out
                    && (matches!(
                        self.record.origin.operation,
                        Operation::Library | Operation::AsyncLock | Operation::AsyncRead
                    ) || self.record.origin.caller == 0);
                let (outcome, library) = (has_timed_out.then(|| "timeout".into()), is_library.then(|| true.into()));
                let seq = seq.map(Value::from);
                self.emit_inferred(
                    "cond.wake",
                    [("cond", some(condition)), ("seq", seq), ("outcome", outcome), ("library", library)],
                );
            }
            Some(Wait::Sleep) => self.emit_inferred("sleep.end", []),
            Some(Wait::Join(child)) => self.emit_inferred("task.joined", [("child", some(child))]),
            Some(Wait::Lock(_)) | None => {}
        }
    }

    /// Ends all holds and waits, which would otherwise seem to last forever.
    fn truncate(&mut self) {
        let Record { stamp, .. } = self.record;
        if !self.lab.has_peers() && !self.nodes.exist {
            self.events.push(warning(stamp, "locks and waits after the first 200,000, except those of a hang"));
        }
        for ((lock, _), holds) in std::mem::take(&mut self.holds) {
            for (task, mode, seq) in holds {
                let fields = vec![("lock", lock.into()), ("mode", mode.into()), ("seq", seq.into())];
                self.events.push(Event::new(stamp, Some(task), "lock.release", fields));
            }
        }
        for key in self.sorted_keys() {
            let thread = self.threads.entry(key).or_default();
            let cancelled = ("outcome", "cancelled".into());
            let (kind, fields) = match thread.wait.take().or(thread.polls.lock.take().map(Wait::Lock)) {
                Some(Wait::Lock(lock)) => ("lock.acquire", vec![("lock", lock.into()), cancelled]),
                Some(Wait::Condition(condition, _)) => ("cond.wake", vec![("cond", condition.into()), cancelled]),
                Some(Wait::Sleep) => ("sleep.end", vec![cancelled]),
                // The end of the other thread ends a join.
                Some(Wait::Join(_)) | None => continue,
            };
            self.events.push(Event::new(stamp, Some(thread.id), kind, fields));
        }
    }

    fn panic(&mut self) {
        let Some((panic, rest)) = self.panics.split_first() else { return };
        self.panics = rest;
        let blame = self.blames.get(usize::from(self.record.test)).copied().unwrap_or(Blame::None);
        // The peers of a lab or of nodes panic as a matter of course when they are killed.
        let is_expected = blame == Blame::None && (self.me().is_leader || self.lab.has_peers() || self.nodes.exist);
        // The recorder has its own event, unless it starts later.
        if is_expected || self.record.tasks != [0; 2] || self.aborts_test(panic) {
            return;
        }
        // A test can make other threads panic on purpose, and then fail for another reason.
        let is_error = if self.lab.has_peers() { self.is_first_panic_of_peer(panic) } else { blame == Blame::All };
        let (level, topic) = if self.me().is_leader || is_error { ("error", "panic") } else { ("warn", "thread") };
        self.me().has_panicked = true;
        match self.lab.running(self.record.thread).1 {
            Some(task) => {
                self.lab.panics.extend((topic == "panic").then(|| (task, format!("panic: {}", panic.message))))
            }
            None => self.me().panic = (topic == "panic").then(|| panic.message.clone()),
        }
        self.end_step();
        let message = Value::Map(vec![("message", Value::text(&panic.message))]);
        let own = panic.src.as_deref().filter(|_| self.record.origin.caller == 0).map(Value::text);
        let text = some("panicked: {message}");
        self.emit(
            "log",
            [("msg", text), ("args", Some(message)), ("level", some(level)), ("topic", some(topic)), ("src", own)],
        );
        let position = self.events.len() - 1;
        self.me().lesser_panic = (topic == "thread" && !self.lab.has_peers()).then_some(position);
    }

    /// A thread or task that waits again has caught its panic.
    fn survive_panic(&mut self) {
        let me = self.me();
        (me.panic, me.lesser_panic) = (None, None);
    }

    /// Marks the panic that ends the thread or task, if it is no error.
    fn end_by_lesser_panic(&mut self) {
        if let Some(position) = self.me().lesser_panic.take() {
            self.events[position].fields.push(("ends_task", true.into()));
        }
    }
}

fn some(value: impl Into<Value>) -> Option<Value> {
    Some(value.into())
}
