//! Interprets a generated concurrent test program, one operation at a time, in the order that a schedule chooses.
//!
//! It writes the trace that the program would record. It also returns the true blocked tasks and happens-before edges,
//! against which property tests check the analyzer.

mod channels;
mod objects;

use std::collections::BTreeMap;
use std::fmt::{Arguments, Write as _};

use self::objects::{Channel, Condition, Group, Lock, Semaphore};
use super::{Op, Program};

/// The result of a run.
#[derive(Debug)]
pub struct Run {
    /// Its trace, one JSON object a line, without an end of the process.
    pub jsonl: String,
    /// The tasks that are blocked forever. The run ends when no other task is left.
    pub blocked: Vec<usize>,
    /// Pairs of a blocked task and a task that it waits for: a lock's holder, a joined task or a call's handler.
    pub needs: Vec<(usize, usize)>,
    /// How many lines the trace had after each step. An operation of several lines is written at once.
    pub steps: Vec<usize>,
    /// The task that took each step.
    pub by: Vec<usize>,
    /// The happens-before edges between tasks, as pairs of event positions in the trace, the earlier first.
    pub follows: Vec<(usize, usize)>,
}

/// Runs `program` until no task can continue. `choose` gets the number of runnable tasks and picks one.
pub fn run(program: &Program, mut choose: impl FnMut(usize) -> usize) -> Run {
    run_by(program, |ready| ready[choose(ready.len()) % ready.len()])
}

/// As [`run`], with the choices in `schedule`, and the first runnable task after those.
pub fn run_scheduled(program: &Program, schedule: &[u8]) -> Run {
    let mut choices = schedule.iter();
    run(program, |_| choices.next().copied().unwrap_or(0).into())
}

/// As [`run`], but `choose` gets the list of runnable tasks.
pub fn run_by(program: &Program, mut choose: impl FnMut(&[usize]) -> usize) -> Run {
    let mut machine = Machine::new(program);
    let (mut steps, mut by) = (Vec::new(), Vec::new());
    loop {
        let ready: Vec<usize> = (0..program.tasks.len()).filter(|task| machine.can_go_on(*task)).collect();
        if ready.is_empty() {
            break;
        }
        let task = choose(&ready);
        machine.step(task);
        by.push(task);
        steps.push(machine.now as usize + 1);
    }
    let blocked =
        (0..program.tasks.len()).filter(|task| !matches!(machine.tasks[*task].state, State::New | State::Ended));
    let blocked: Vec<usize> = blocked.collect();
    let needs = blocked.iter().flat_map(|task| machine.needed_by(*task).into_iter().map(|other| (*task, other)));
    Run { needs: needs.collect(), blocked, steps, by, jsonl: machine.jsonl, follows: machine.follows }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    New,
    /// Its next operation is yet to begin.
    Ready,
    /// It has begun its next operation, and must wait.
    Waiting,
    /// It was woken by the notification with this number, and must reacquire its lock.
    Woken(u64),
    /// As [`State::Woken`], and it has recorded that it waits for the lock.
    Relocking,
    Ended,
}

#[derive(Debug)]
struct Task {
    state: State,
    /// Whether it has written its first event.
    began: bool,
    next: usize,
    /// Its holds: the lock, the sequence number of the acquire, and whether it is shared.
    holds: Vec<(usize, u64, bool)>,
    /// The call that it handles.
    handles: Option<u64>,
    /// Its last call, once sent; and whether that has been answered.
    call: Option<(u64, bool)>,
    /// The number of the value that it is sending, until a task has received it.
    offers: Option<u64>,
    /// The number of the select in which it waits.
    select: Option<u64>,
    /// How often its group had come to zero when it began to wait.
    zeros: u64,
    /// Its last event.
    last: Option<usize>,
    /// The events of other tasks that happen before its next event.
    hears: Vec<usize>,
}

/// The timeout of the waits that have one, in ns.
const LIMIT: u64 = 5000;

struct Machine<'p> {
    program: &'p Program,
    jsonl: String,
    now: u64,
    /// The events by which calls were sent.
    calls: Vec<usize>,
    tasks: Vec<Task>,
    locks: BTreeMap<usize, Lock>,
    conditions: BTreeMap<usize, Condition>,
    channels: BTreeMap<usize, Channel>,
    groups: BTreeMap<usize, Group>,
    semaphores: BTreeMap<usize, Semaphore>,
    /// How many selects have waited.
    selects: u64,
    versions: BTreeMap<usize, u64>,
    follows: Vec<(usize, usize)>,
}

impl<'p> Machine<'p> {
    fn new(program: &'p Program) -> Self {
        let task = |number: usize| Task {
            state: if number == 0 { State::Ready } else { State::New },
            began: false,
            next: 0,
            holds: Vec::new(),
            handles: None,
            call: None,
            offers: None,
            select: None,
            zeros: 0,
            last: None,
            hears: Vec::new(),
        };
        let mut machine = Machine {
            program,
            jsonl: "{\"peerscope\":1,\"unit\":\"ns\",\"meta\":{\"tasks\":\"all\"}}\n".to_owned(),
            now: 0,
            calls: Vec::new(),
            tasks: (0..program.tasks.len()).map(task).collect(),
            locks: BTreeMap::new(),
            conditions: BTreeMap::new(),
            channels: BTreeMap::new(),
            groups: BTreeMap::new(),
            semaphores: BTreeMap::new(),
            selects: 0,
            versions: BTreeMap::new(),
            follows: Vec::new(),
        };
        for (channel, capacity) in program.capacities.iter().enumerate() {
            let capacity = capacity.map_or_else(String::new, |capacity| format!(",\"capacity\":{capacity}"));
            machine.emit(0, format_args!(r#""chan.new","chan":{channel}{capacity}"#));
        }
        for (lock, queues) in program.queues.iter().enumerate() {
            let policy = if *queues { "writer-first" } else { "reader-first" };
            machine.emit(0, format_args!(r#""lock.new","lock":{lock},"rw":true,"policy":"{policy}""#));
        }
        machine
    }

    /// Records an event of `task`. Its source line is the position of the task's current operation.
    fn emit(&mut self, task: usize, rest: Arguments<'_>) {
        let peer = self.program.tasks[task].peer.map_or_else(String::new, |peer| format!("\"peer\":{peer},"));
        let line = self.tasks[task].next;
        let _ = writeln!(
            self.jsonl,
            r#"{{"ts":{},{peer}"task":{task},"src":"task{task}.rs:{line}","kind":{rest}}}"#,
            self.now
        );
        let event = self.now as usize;
        self.follows.extend(self.tasks[task].hears.drain(..).map(|giver| (giver, event)));
        self.tasks[task].last = Some(event);
        self.now += 1;
    }

    /// Notes that `givers` happen before the next event of `task`.
    fn hears(&mut self, task: usize, givers: impl IntoIterator<Item = usize>) {
        self.tasks[task].hears.extend(givers);
    }

    fn op(&self, task: usize) -> Option<Op> {
        self.program.tasks[task].ops.get(self.tasks[task].next).copied()
    }

    fn can_go_on(&self, task: usize) -> bool {
        let of = &self.tasks[task];
        match (of.state, self.op(task)) {
            (State::New | State::Ended, _) => false,
            (State::Ready | State::Woken(_), _) => true,
            (State::Relocking, Some(Op::Wait { lock, .. })) => self.is_free(lock, false),
            (State::Relocking, _) => false,
            // The wait can always time out.
            (State::Waiting, Some(Op::TryLock { .. } | Op::Wait { limit: true, .. })) => true,
            (State::Waiting, Some(op)) => self.can_end(task, op),
            (State::Waiting, None) => false,
        }
    }

    /// The tasks that the waiting `task` needs in order to continue; empty if any task could unblock it.
    fn needed_by(&self, task: usize) -> Vec<usize> {
        let holders = |wanted: usize| {
            let holds = |other: &usize| self.tasks[*other].holds.iter().any(|(lock, ..)| *lock == wanted);
            (0..self.tasks.len()).filter(holds).collect()
        };
        match (self.tasks[task].state, self.op(task)) {
            (State::Waiting, Some(Op::Lock { lock, .. })) | (State::Relocking, Some(Op::Wait { lock, .. })) => {
                holders(lock)
            }
            (_, Some(Op::Join { task: other } | Op::Call { handler: other })) => vec![other],
            _ => Vec::new(),
        }
    }

    fn is_free(&self, lock: usize, shared: bool) -> bool {
        let behind_writer = shared && self.program.queues[lock] && self.is_wanted_alone(lock);
        !behind_writer && self.locks.get(&lock).is_none_or(|lock| !lock.writer && (shared || lock.readers == 0))
    }

    /// Whether a task is waiting to acquire the lock exclusively.
    fn is_wanted_alone(&self, wanted: usize) -> bool {
        (0..self.tasks.len()).any(|task| match (self.tasks[task].state, self.op(task)) {
            (State::Waiting, Some(Op::Lock { lock, shared: false } | Op::TryLock { lock }))
            | (State::Relocking, Some(Op::Wait { lock, .. })) => lock == wanted,
            _ => false,
        })
    }

    /// Whether an operation that has begun (or is about to) can end now.
    fn can_end(&self, task: usize, op: Op) -> bool {
        let channel = |channel: usize| self.channels.get(&channel).cloned().unwrap_or_default();
        match op {
            Op::Lock { lock, shared } => self.is_free(lock, shared),
            Op::TryLock { lock } => self.is_free(lock, false),
            // A notify takes it out of this state.
            Op::Wait { .. } => false,
            Op::Send { channel: number } => {
                let (of, offer) = (channel(number), self.tasks[task].offers);
                match (self.program.capacities[number], offer) {
                    (None, _) => true,
                    // On an unbuffered channel, the send completes once a receiver has taken the value.
                    (Some(0), Some(offer)) => of.closed || of.received >= offer,
                    (Some(0), None) => of.closed,
                    (Some(capacity), _) => of.closed || of.sent - of.received < capacity as u64,
                }
            }
            Op::Receive { channel } => self.has_something(channel),
            // The timer can fire once the task has begun to wait.
            Op::Select { timer } => {
                let waits = self.tasks[task].state == State::Waiting;
                timer && waits || (0..self.program.capacities.len()).any(|channel| self.has_something(channel))
            }
            Op::Take { semaphore } => self.semaphores.get(&semaphore).copied().unwrap_or_default().permits > 0,
            Op::Await { group } => self.groups.get(&group).is_none_or(|of| match self.tasks[task].state {
                State::Waiting => of.zeros > self.tasks[task].zeros,
                _ => of.count == 0,
            }),
            Op::Join { task } => self.tasks[task].state == State::Ended,
            Op::Call { .. } => self.tasks[task].call.is_some_and(|(_, answered)| answered),
            _ => true,
        }
    }

    fn step(&mut self, task: usize) {
        if !std::mem::replace(&mut self.tasks[task].began, true) {
            self.emit(task, format_args!("\"task.begin\""));
            if let Some(call) = self.tasks[task].handles {
                self.hears(task, [self.calls[call as usize - 1]]);
                self.emit(task, format_args!(r#""rpc.recv","rpc":{call},"method":"Ask""#));
            }
        }
        let Some(op) = self.op(task) else { return self.end(task) };
        match self.tasks[task].state {
            State::Ready if !self.makes_sense(task, op) => self.tasks[task].next += 1,
            State::Ready if self.must_wait(task, op) => {
                self.begin(task, op);
                if self.tasks[task].state == State::Ready {
                    self.tasks[task].state = State::Waiting;
                }
            }
            State::Waiting if matches!(op, Op::Wait { .. }) => self.wake(task, op, None),
            State::Ready | State::Waiting => {
                self.finish(task, op);
                (self.tasks[task].next, self.tasks[task].state) = (self.tasks[task].next + 1, State::Ready);
            }
            State::Woken(notify) => self.wake(task, op, Some(notify)),
            State::Relocking => self.relock(task, op),
            State::New | State::Ended => {}
        }
    }

    fn makes_sense(&self, task: usize, op: Op) -> bool {
        let holds = |lock: usize| self.tasks[task].holds.iter().find(|(held, ..)| *held == lock);
        match op {
            Op::Unlock { lock } => holds(lock).is_some(),
            Op::Wait { lock, .. } => holds(lock).is_some_and(|(.., shared)| !shared),
            Op::Close { channel } => self.channels.get(&channel).is_none_or(|channel| !channel.closed),
            Op::Done { group } => self.groups.get(&group).is_some_and(|group| group.count > 0),
            Op::Spawn { task: child } | Op::Call { handler: child } => self.tasks[child].state == State::New,
            Op::Join { task: child } => child != task && self.tasks[child].state != State::New,
            _ => true,
        }
    }

    fn must_wait(&self, task: usize, op: Op) -> bool {
        matches!(op, Op::Wait { .. } | Op::Call { .. }) || !self.can_end(task, op)
    }

    /// Records that `task` begins to wait, and applies the effects that other tasks can see.
    fn begin(&mut self, task: usize, op: Op) {
        match op {
            Op::Lock { lock, shared } => self.emit(task, format_args!(r#""lock.wait","lock":{lock},{}"#, mode(shared))),
            Op::TryLock { lock } => {
                self.emit(task, format_args!(r#""lock.wait","lock":{lock},{},"for":{LIMIT}"#, mode(false)));
            }
            Op::Wait { condition, lock, limit } => {
                let limit = if limit { format!(",\"for\":{LIMIT}") } else { String::new() };
                self.emit(task, format_args!(r#""cond.wait","cond":{condition},"lock":{lock}{limit}"#));
                self.release(task, lock);
                self.conditions.entry(condition).or_default().waiters.push_back(task);
            }
            Op::Send { channel } => {
                self.emit(task, format_args!(r#""chan.send","chan":{channel}"#));
                if self.program.capacities[channel] == Some(0) {
                    let channel = self.channels.entry(channel).or_default();
                    channel.sent += 1;
                    channel.sent_after.push(self.tasks[task].last);
                    self.tasks[task].offers = Some(channel.sent);
                }
            }
            Op::Receive { channel } => self.emit(task, format_args!(r#""chan.recv","chan":{channel}"#)),
            Op::Select { timer } => self.begin_select(task, timer),
            Op::Take { semaphore } => self.emit(task, format_args!(r#""sem.wait","sem":{semaphore},"n":1"#)),
            Op::Await { group } => {
                let of = self.groups.entry(group).or_default().clone();
                self.tasks[task].zeros = of.zeros;
                self.emit(task, format_args!(r#""group.wait","group":{group},"now":{}"#, of.count));
            }
            Op::Join { task: child } => self.emit(task, format_args!(r#""task.join","child":{child}"#)),
            Op::Call { handler } => {
                let (call, to) = (self.calls.len() as u64 + 1, self.program.tasks[handler].peer);
                let to = to.map_or_else(String::new, |to| format!(",\"to\":{to}"));
                self.emit(task, format_args!(r#""rpc.send","rpc":{call},"method":"Ask"{to}"#));
                self.calls.extend(self.tasks[task].last);
                self.tasks[task].call = Some((call, false));
                (self.tasks[handler].state, self.tasks[handler].handles) = (State::Ready, Some(call));
            }
            _ => {}
        }
    }

    /// Does the operation, or ends it if it had to wait.
    fn finish(&mut self, task: usize, op: Op) {
        match op {
            Op::Lock { lock, shared } => self.acquire(task, lock, shared),
            Op::TryLock { lock } if self.is_free(lock, false) => self.acquire(task, lock, false),
            Op::TryLock { lock } => {
                self.emit(task, format_args!(r#""lock.acquire","lock":{lock},{},"outcome":"timeout""#, mode(false)));
            }
            Op::Unlock { lock } => self.release(task, lock),
            Op::Notify { condition, all } => self.notify(task, condition, all),
            Op::Send { channel } => self.sent(task, channel),
            Op::Receive { channel } => self.received(task, channel, None),
            Op::Select { .. } => self.end_select(task),
            Op::Take { semaphore } => {
                self.semaphores.entry(semaphore).or_default().permits -= 1;
                self.emit(task, format_args!(r#""sem.acquire","sem":{semaphore},"n":1"#));
            }
            Op::Give { semaphore } => {
                self.semaphores.entry(semaphore).or_default().permits += 1;
                self.emit(task, format_args!(r#""sem.release","sem":{semaphore},"n":1"#));
            }
            Op::Close { channel } => {
                self.emit(task, format_args!(r#""chan.close","chan":{channel}"#));
                let of = self.channels.entry(channel).or_default();
                (of.closed, of.closed_at) = (true, self.tasks[task].last);
            }
            Op::Add { group } => self.count(task, group, true),
            Op::Done { group } => self.count(task, group, false),
            Op::Await { group } => {
                let (seq, done) = self.groups.get(&group).map_or((0, Vec::new()), |of| (of.changes, of.done.clone()));
                self.hears(task, done);
                self.emit(task, format_args!(r#""group.pass","group":{group},"seq":{seq}"#));
            }
            Op::Spawn { task: child } => {
                self.emit(task, format_args!(r#""task.spawn","child":{child}"#));
                self.tasks[child].state = State::Ready;
                self.hears(child, self.tasks[task].last);
            }
            Op::Join { task: child } => {
                self.hears(task, self.tasks[child].last);
                self.emit(task, format_args!(r#""task.joined","child":{child}"#));
            }
            Op::Call { .. } => {
                let call = self.tasks[task].call.take().map_or(0, |(call, _)| call);
                self.emit(task, format_args!(r#""rpc.return","rpc":{call}"#));
            }
            Op::Read { variable } => {
                let version = self.versions.get(&variable).copied().unwrap_or(0);
                self.emit(task, format_args!(r#""var.read","var":{variable},"version":{version}"#));
            }
            Op::Write { variable } => {
                let version = self.versions.entry(variable).or_default();
                *version += 1;
                let version = *version;
                self.emit(task, format_args!(r#""var.write","var":{variable},"version":{version}"#));
            }
            Op::Wait { .. } => {}
        }
    }

    fn acquire(&mut self, task: usize, lock: usize, shared: bool) {
        let of = self.locks.entry(lock).or_default();
        of.grants += 1;
        (of.readers, of.writer) = if shared { (of.readers + 1, false) } else { (0, true) };
        let grant = of.grants;
        // A writer comes after all earlier holders, and a reader after the last writer.
        let mut before: Vec<usize> = of.written.into_iter().collect();
        if !shared {
            before.append(&mut of.read);
        }
        self.hears(task, before);
        self.tasks[task].holds.push((lock, grant, shared));
        let gives_up = matches!(self.op(task), Some(Op::TryLock { .. }));
        let limit = if gives_up { format!(",\"for\":{LIMIT}") } else { String::new() };
        self.emit(task, format_args!(r#""lock.acquire","lock":{lock},"seq":{grant},{}{limit}"#, mode(shared)));
    }

    fn release(&mut self, task: usize, lock: usize) {
        let holds = &mut self.tasks[task].holds;
        let Some(place) = holds.iter().rposition(|(held, ..)| *held == lock) else { return };
        let (_, grant, shared) = holds.remove(place);
        self.emit(task, format_args!(r#""lock.release","lock":{lock},"seq":{grant},{}"#, mode(shared)));
        let last = self.tasks[task].last;
        let of = self.locks.entry(lock).or_default();
        if shared {
            of.readers -= 1;
            of.read.extend(last);
        } else {
            (of.writer, of.written) = (false, last);
        }
    }

    fn notify(&mut self, task: usize, condition: usize, all: bool) {
        let of = self.conditions.entry(condition).or_default();
        of.notifies.push(self.now as usize);
        let (notify, waiters) = (of.notifies.len() as u64, of.waiters.len());
        let woken: Vec<usize> =
            if all { of.waiters.drain(..).collect() } else { of.waiters.pop_front().into_iter().collect() };
        self.emit(
            task,
            format_args!(r#""cond.notify","cond":{condition},"all":{all},"waiters":{waiters},"seq":{notify}"#),
        );
        let event = self.tasks[task].last;
        for task in woken {
            self.tasks[task].state = State::Woken(notify);
            self.hears(task, event);
        }
    }

    /// Wakes the task, which was notified or has timed out.
    fn wake(&mut self, task: usize, op: Op, notify: Option<u64>) {
        let Op::Wait { condition, lock, .. } = op else { return };
        self.conditions.entry(condition).or_default().waiters.retain(|waiter| *waiter != task);
        let why = notify.map_or_else(|| r#""outcome":"timeout""#.to_owned(), |notify| format!("\"seq\":{notify}"));
        self.emit(task, format_args!(r#""cond.wake","cond":{condition},"lock":{lock},{why}"#));
        if self.is_free(lock, false) {
            self.relock(task, op);
        } else {
            self.emit(task, format_args!(r#""lock.wait","lock":{lock},{}"#, mode(false)));
            self.tasks[task].state = State::Relocking;
        }
    }

    fn relock(&mut self, task: usize, op: Op) {
        let Op::Wait { lock, .. } = op else { return };
        self.acquire(task, lock, false);
        (self.tasks[task].next, self.tasks[task].state) = (self.tasks[task].next + 1, State::Ready);
    }

    fn count(&mut self, task: usize, group: usize, more: bool) {
        let of = self.groups.entry(group).or_default();
        of.count = if more { of.count + 1 } else { of.count - 1 };
        of.changes += 1;
        of.zeros += u64::from(of.count == 0);
        of.done.extend(Some(self.now as usize).filter(|_| !more));
        let (now, seq) = (of.count, of.changes);
        let kind = if more { "add" } else { "done" };
        self.emit(task, format_args!(r#""group.{kind}","group":{group},"n":1,"now":{now},"seq":{seq}"#));
    }

    fn end(&mut self, task: usize) {
        while let Some((lock, ..)) = self.tasks[task].holds.last().copied() {
            self.release(task, lock);
        }
        if let Some(call) = self.tasks[task].handles {
            self.emit(task, format_args!(r#""rpc.reply","rpc":{call}"#));
            let caller = self.tasks.iter_mut().find(|task| task.call == Some((call, false)));
            let reply = self.now as usize - 1;
            if let Some(caller) = caller {
                caller.call = Some((call, true));
                caller.hears.push(reply);
            }
        }
        self.emit(task, format_args!(r#""task.end","how":"ok""#));
        self.tasks[task].state = State::Ended;
    }
}

fn mode(shared: bool) -> String {
    format!(r#""mode":"{}""#, if shared { "shared" } else { "exclusive" })
}
