//! Generates synthetic traces of any size for benchmarks, without running a program.
//!
//! The traces in this file imitate a Raft lab, with five peers that hold elections, send RPCs and take locks. The
//! submodules generate other workloads.

mod cluster;
mod raft;
mod tasks;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

use peerscope_format::header::TraceHeader;
use peerscope_format::shape::{Encoding, Field, Shape};
use peerscope_format::value::{Term, Value, put_text};
use peerscope_format::varint::put_u64;
use peerscope_format::wire::{Context, EventChunk, Image, ImageBuilder, RawRecord, put_context, put_head, put_term};

pub use self::cluster::cluster;
pub use self::raft::raft;
pub use self::tasks::{owners, tasks};

const PEERS: u64 = 5;

/// A trace of about `events` events, in which a leader calls its followers in turn. Each peer has one lock and a pool
/// of tasks.
pub fn lab(events: u64) -> Image {
    rounds(events, Lab::pooled_round)
}

/// As [`lab`], but with a new task for each request and each handler, as in Go.
pub fn short_tasks(events: u64) -> Image {
    rounds(events, Lab::spawned_round)
}

fn rounds(events: u64, round: fn(&mut Lab, u64, u64, u64)) -> Image {
    let mut lab = Lab::new();
    let mut request = 0;
    while lab.count < events {
        lab.term += u64::from(request % 2_000 == 0);
        let leader = lab.term % PEERS;
        if request % 2_000 == 0 {
            lab.event(leader, 1 + leader, "term", &[], &[]);
            lab.event(leader, 1 + leader, "role", &["candidate"], &[("role", Encoding::Text)]);
            lab.event(leader, 1 + leader, "role", &["leader"], &[("role", Encoding::Text)]);
        }
        request += 1;
        round(&mut lab, leader, (leader + 1 + request % (PEERS - 1)) % PEERS, request);
    }
    lab.end();
    lab.builder.finish()
}

/// Writes [`lab`] into a file.
///
/// # Errors
/// If the file cannot be written.
pub fn write(path: &Path, events: u64) -> io::Result<()> {
    lab(events).write_to(&mut File::create(path)?)
}

/// The events of [`lab`], laid out as the recorder writes them. Each task has its own chunks, which overlap in time, so
/// the reader must merge them.
pub fn recorded(events: u64) -> Image {
    let mut image = lab(events);
    let mut tasks: BTreeMap<u32, Task> = BTreeMap::new();
    let mut chunks = Vec::new();
    for chunk in std::mem::take(&mut image.chunks) {
        for record in image.records(&chunk) {
            let record = record.expect("our own record");
            let context = record.context.expect("every event is somebody's");
            let task = tasks.entry(context).or_default();
            if task.payload.len() > RECORDED_CHUNK {
                chunks.extend(task.close());
            }
            task.push(context, &record, &chunk.payload);
        }
    }
    chunks.extend(tasks.into_values().filter_map(|mut task| task.close()));
    // The recorder numbers chunks in the order in which tasks take them.
    chunks.sort_by_key(|chunk| chunk.base_ticks);
    image.header.one_writer = false;
    Image { chunks, ..image }
}

/// The size of one of the recorder's chunks, less space for one more record.
const RECORDED_CHUNK: usize = (32 << 10) - 200;

/// A task's open chunk.
#[derive(Default)]
struct Task {
    payload: Vec<u8>,
    base_ticks: u64,
    now: u64,
    term: Option<Term>,
}

impl Task {
    fn push(&mut self, context: u32, record: &RawRecord, payload: &[u8]) {
        if self.payload.is_empty() {
            (self.base_ticks, self.now) = (record.ticks, record.ticks);
            put_context(&mut self.payload, context, record.term);
        } else if self.term != record.term {
            put_term(&mut self.payload, record.term);
        }
        self.term = record.term;
        put_head(&mut self.payload, record.shape, record.ticks - self.now);
        self.payload.extend_from_slice(&payload[record.values.clone()]);
        self.now = record.ticks;
    }

    fn close(&mut self) -> Option<EventChunk> {
        let payload: Box<[u8]> = std::mem::take(&mut self.payload).into();
        (!payload.is_empty()).then_some(EventChunk { offset: 0, base_ticks: self.base_ticks, payload })
    }
}

struct Lab {
    builder: ImageBuilder,
    count: u64,
    term: u64,
    now: u64,
    seq: [u64; PEERS as usize],
}

impl Lab {
    fn empty() -> Self {
        let header =
            TraceHeader { start: Some("2026-01-31T12:00:00Z".into()), one_writer: true, ..TraceHeader::default() };
        Lab { builder: ImageBuilder::new(header), count: 0, term: 0, now: 0, seq: [0; PEERS as usize] }
    }

    fn new() -> Self {
        let mut lab = Lab::empty();
        for peer in 0..PEERS {
            lab.event(peer, 1 + peer, "peer.start", &["fresh"], &[("how", Encoding::Text)]);
        }
        lab
    }

    fn event(&mut self, peer: u64, task: u64, kind: &str, texts: &[&str], fields: &[(&str, Encoding)]) {
        let mut values = Vec::new();
        texts.iter().for_each(|text| put_text(&mut values, text));
        self.push(peer, task, kind, fields, &values);
    }

    fn numbers(&mut self, peer: u64, task: u64, kind: &str, fields: &[(&str, u64)]) {
        self.mixed(peer, task, kind, fields, &[]);
    }

    fn mixed(&mut self, peer: u64, task: u64, kind: &str, numbers: &[(&str, u64)], constants: &[(&str, Value)]) {
        let mut values = Vec::new();
        numbers.iter().for_each(|(_, number)| put_u64(&mut values, *number));
        let constants = constants.iter().map(|(name, value)| (*name, Encoding::constant(value)));
        let fields: Vec<_> = numbers.iter().map(|(name, _)| (*name, Encoding::U64)).chain(constants).collect();
        self.push(peer, task, kind, &fields, &values);
    }

    fn push(&mut self, peer: u64, task: u64, kind: &str, fields: &[(&str, Encoding)], values: &[u8]) {
        let line = Encoding::constant(&Value::from("raft.rs:1"));
        let fields = fields.iter().cloned().chain([("src", line)]);
        let fields = fields.map(|(name, encoding)| Field { name: name.into(), encoding }).collect();
        let shape = self.builder.shape(&Shape { kind: kind.into(), fields });
        let context = Context { peer: Some(Value::U64(peer)), task: Some(Value::U64(task)), ..Context::default() };
        let writer = self.builder.writer(&context);
        self.now += 700;
        self.count += 1;
        let pushed = self.builder.push_as(self.now, writer, Some(Term(self.term)), shape, values);
        assert_eq!(pushed, Ok(false), "a synthetic trace is in order");
    }

    fn lock(&mut self, peer: u64, task: u64, kind: &str) {
        self.seq[peer as usize] += u64::from(kind == "lock.acquire");
        let seq = self.seq[peer as usize];
        self.numbers(peer, task, kind, &[("lock", peer), ("seq", seq)]);
    }

    fn pooled_round(&mut self, leader: u64, follower: u64, rpc: u64) {
        self.round((leader, 10 + leader * 10 + rpc % 8), (follower, 100 + follower * 10 + rpc % 8), rpc);
    }

    fn spawned_round(&mut self, leader: u64, follower: u64, rpc: u64) {
        let tasks @ [caller, handler] = [(leader, 10 + 2 * rpc), (follower, 11 + 2 * rpc)];
        self.numbers(leader, 1 + leader, "task.spawn", &[("child", caller.1)]);
        tasks.into_iter().for_each(|(peer, task)| self.numbers(peer, task, "task.begin", &[]));
        self.round(caller, handler, rpc);
        tasks.into_iter().for_each(|(peer, task)| self.numbers(peer, task, "task.end", &[]));
    }

    /// One request from `leader` to `follower` and back.
    fn round(&mut self, (leader, caller): (u64, u64), (follower, handler): (u64, u64), rpc: u64) {
        self.lock(leader, caller, "lock.acquire");
        self.lock(leader, caller, "lock.release");
        self.numbers(leader, caller, "rpc.send", &[("rpc", rpc), ("to", follower), ("msg_term", self.term)]);
        self.numbers(follower, handler, "rpc.recv", &[("rpc", rpc), ("from", leader), ("msg_term", self.term)]);
        self.lock(follower, handler, "lock.acquire");
        self.numbers(follower, handler, "persist", &[("durable_term", self.term), ("last_index", rpc)]);
        self.lock(follower, handler, "lock.release");
        self.numbers(follower, handler, "rpc.reply", &[("rpc", rpc), ("msg_term", self.term)]);
        self.numbers(leader, caller, "rpc.return", &[("rpc", rpc), ("msg_term", self.term)]);
        self.lock(leader, caller, "lock.acquire");
        self.event(leader, caller, "reply.used", &["move the index"], &[("purpose", Encoding::Text)]);
        self.numbers(leader, caller, "commit", &[("index", rpc)]);
        self.lock(leader, caller, "lock.release");
    }

    fn end(&mut self) {
        self.event(0, 1, "process.end", &["exit 0"], &[("how", Encoding::Text)]);
    }
}
