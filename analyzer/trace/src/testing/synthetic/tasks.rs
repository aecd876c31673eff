//! Generates benchmark traces of tasks that share locks and variables and exchange messages at random.
//!
//! They are a worst case for computing the happens-before order. Nearly every lock was last held by another task, so
//! nearly every acquire adds ordering information. Real programs are cheaper.

use peerscope_format::header::TraceHeader;
use peerscope_format::shape::{Encoding, Field, Shape};
use peerscope_format::value::Value;
use peerscope_format::varint::put_u64;
use peerscope_format::wire::{Context, Image, ImageBuilder};

/// A trace of about `events` events of `tasks` tasks. Each turn is five events around a lock or, one time in eight, a
/// message. One lock hold in eight has a waiter.
pub fn tasks(events: u64, tasks: u64) -> Image {
    let mut program = Program::new(tasks);
    while program.count < events {
        program.turn();
    }
    program.builder.finish()
}

/// A trace of about `events` events of `tasks` tasks, with many patterns that look like races or deadlocks.
///
/// Tasks use each variable in turn without a lock, and pass it on with a message. One variable in sixteen is ordered
/// only by luck, because the next task happens to acquire a lock that the previous one released. Tasks also take pairs
/// of locks in either order, nearly always while holding a third lock that prevents a deadlock.
pub fn owners(events: u64, tasks: u64) -> Image {
    let mut program = Program::new(tasks);
    let mut owners: Vec<usize> = (0..tasks as usize).collect();
    while program.count < events {
        let variable = program.random(owners.len());
        owners[variable] = program.hand_over(variable, owners[variable]);
        program.turn();
        program.take_two();
    }
    program.builder.finish()
}

/// What the tasks do; each is a row of [`KINDS`].
#[derive(Clone, Copy)]
enum Op {
    Wait,
    Acquire,
    Release,
    Read,
    Write,
    Log,
    Send,
    Receive,
}

/// The kinds of their events, and the fields that each has here.
const KINDS: [(&str, &[&str]); 8] = [
    ("lock.wait", &["lock"]),
    ("lock.acquire", &["lock", "seq"]),
    ("lock.release", &["lock", "seq"]),
    ("var.read", &["var"]),
    ("var.write", &["var"]),
    ("log", &["n"]),
    ("msg.send", &["msg"]),
    ("msg.recv", &["msg"]),
];

struct Program {
    builder: ImageBuilder,
    shapes: Vec<u32>,
    contexts: Vec<u32>,
    /// By lock: how often it was taken.
    seqs: Vec<u64>,
    count: u64,
    random: u64,
}

impl Program {
    fn new(tasks: u64) -> Program {
        let mut builder = ImageBuilder::new(TraceHeader { one_writer: true, ..TraceHeader::default() });
        let shapes = KINDS.map(|(kind, fields)| {
            let field = |name: &&str| Field { name: (*name).into(), encoding: Encoding::U64 };
            builder.shape(&Shape { kind: kind.into(), fields: fields.iter().map(field).collect() })
        });
        let context = |task| Context { task: Some(Value::U64(task)), ..Context::default() };
        let contexts = (0..tasks).map(|task| builder.context(&context(task))).collect();
        let seqs = vec![0; tasks as usize];
        Program { shapes: shapes.into(), contexts, builder, seqs, count: 0, random: 1 }
    }

    /// A number below `end`, the same in each run (xorshift).
    fn random(&mut self, end: usize) -> usize {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        (self.random >> 32) as usize % end
    }

    fn event(&mut self, task: usize, op: Op, values: &[u64]) {
        let mut bytes = Vec::with_capacity(16);
        values.iter().for_each(|value| put_u64(&mut bytes, *value));
        self.count += 1;
        let pushed = self.builder.push(self.count * 100, self.contexts[task], None, self.shapes[op as usize], &bytes);
        assert_eq!(pushed, Ok(false), "a synthetic trace is in order");
    }

    fn turn(&mut self) {
        let count = self.contexts.len();
        let task = self.random(count);
        let other = (task + 1 + self.random(count - 1)) % count;
        if self.random(8) == 0 {
            let message = self.count;
            self.event(task, Op::Send, &[message]);
            self.event(other, Op::Receive, &[message]);
            return;
        }
        let lock = self.random(self.seqs.len());
        let is_wanted = self.random(8) == 0;
        self.hold(task, lock, is_wanted.then_some(other));
        if is_wanted {
            self.hold(other, lock, None);
        }
    }

    /// `task` changes a variable that is its own and gives it to another one.
    fn hand_over(&mut self, variable: usize, task: usize) -> usize {
        // The ids of the variables that locks protect come first.
        let (count, id) = (self.contexts.len(), [(self.seqs.len() + variable) as u64]);
        let next = (task + 1 + self.random(count - 1)) % count;
        self.event(task, Op::Read, &id);
        self.event(task, Op::Write, &id);
        if variable.is_multiple_of(16) {
            for task in [task, next] {
                let seq = self.acquire(task, variable);
                self.event(task, Op::Release, &[variable as u64, seq]);
            }
        } else {
            let message = [self.count];
            self.event(task, Op::Send, &message);
            self.event(next, Op::Receive, &message);
        }
        next
    }

    /// A random task takes two nested locks, nearly always while holding lock 0.
    fn take_two(&mut self) {
        let count = self.contexts.len();
        let (task, one) = (self.random(count), 1 + self.random(count - 1));
        let other = 1 + one % (count - 1);
        let locks = if self.random(2) == 0 { [0, one, other] } else { [0, other, one] };
        let locks = if self.random(1_000) == 0 { &locks[1..] } else { &locks };
        let seqs: Vec<u64> = locks.iter().map(|lock| self.acquire(task, *lock)).collect();
        for (lock, seq) in locks.iter().zip(seqs).rev() {
            self.event(task, Op::Release, &[*lock as u64, seq]);
        }
    }

    /// Acquires the lock and returns the sequence number of the acquire.
    fn acquire(&mut self, task: usize, lock: usize) -> u64 {
        self.seqs[lock] += 1;
        self.event(task, Op::Acquire, &[lock as u64, self.seqs[lock]]);
        self.seqs[lock]
    }

    /// `task` holds `lock` for a while, during which the task `waits`, if any, waits for it.
    fn hold(&mut self, task: usize, lock: usize, waits: Option<usize>) {
        let (id, seq) = (lock as u64, self.acquire(task, lock));
        self.event(task, Op::Read, &[id]);
        waits.into_iter().for_each(|other| self.event(other, Op::Wait, &[id]));
        self.event(task, Op::Write, &[id]);
        self.event(task, Op::Release, &[id, seq]);
        self.event(task, Op::Log, &[seq]);
    }
}
