//! Generates traces for the fuzzer that are well-formed but make no sense, with random events and extreme values.
//!
//! No checksum or parser rejects them, so they test that the analyzer's model and detectors survive arbitrary events.

use peerscope_format::value::FieldType;
use peerscope_format::vocabulary::Kind;
use serde_json::{Map, Value, json};

use crate::damage::Random;

/// Boundary values of ranges, of integer types, and of the tables that a detector may index.
const EXTREMES: &[u64] =
    &[u64::MAX, u64::MAX - 1, 1 << 63, i64::MAX as u64, 1 << 32, u32::MAX as u64, 1 << 31, 65_536, 1_000_000];

/// Strings that have a special meaning in some field. They are used in any field.
const WORDS: &[&str] = &[
    "follower",
    "candidate",
    "leader",
    "precandidate",
    "learner",
    "ok",
    "closed",
    "timeout",
    "full",
    "empty",
    "busy",
    "cancelled",
    "poisoned",
    "error",
    "dropped",
    "fail",
    "unknown",
    "panic: no",
    "killed",
    "crashed",
    "returned",
    "fresh",
    "restarted",
    "attached",
    "exclusive",
    "shared",
    "upgradable",
    "writer-first",
    "reader-first",
    "fair",
    "queue",
    "oneshot",
    "watch",
    "broadcast",
    "taken",
    "installed",
    "partition",
    "heal",
    "crash",
    "restart",
    "disconnect",
    "connect",
    "relaxed",
    "acquire",
    "release",
    "acqrel",
    "seqcst",
    "register",
    "kv",
    "lock",
    "read",
    "write",
    "cas",
    "get",
    "put",
    "append",
    "txn",
    "unlock",
    "enqueue",
    "dequeue",
    "pass",
    "count the vote",
    "move an index",
    "heartbeat",
    "granted a vote",
    "deadlock-cycle",
    "{x} of {y}",
    "",
    "\u{202e}\u{1b}[2J\n",
];

/// A trace of random events on a few objects, so that the events interact.
pub(crate) fn invented(random: &mut Random) -> Vec<u8> {
    let kinds: Vec<Kind> = match random.below(4) {
        0 => Kind::ALL.to_vec(),
        // Use the kinds of a few topics, and one arbitrary kind.
        _ => {
            let topics: Vec<&str> = (0..=random.below(4)).map(|_| any_kind(random).topic()).collect();
            let of_topics = Kind::ALL.iter().copied().filter(|kind| topics.contains(&kind.topic()));
            of_topics.chain([any_kind(random)]).collect()
        }
    };
    let objects = 1 + random.below(5);
    let mut events: Vec<Value> = Vec::new();
    let mut now = 0_u64;
    for _ in 0..length(random) {
        now = if random.one_in(200) { extreme(random) } else { now.saturating_add(random.below(3) as u64) };
        events.push(event(kinds[random.below(kinds.len())], now, objects, random));
    }
    text(&header(random), &events)
}

/// Takes some lines of a trace, and moves, duplicates, drops or alters a few of them.
pub(crate) fn confused(whole: &[u8], random: &mut Random) -> Vec<u8> {
    let lines: Vec<&[u8]> = whole.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()).collect();
    let start = 1 + random.below(lines.len().saturating_sub(1));
    let end = (start + length(random)).min(lines.len());
    let mut events: Vec<Value> =
        lines[start.min(end)..end].iter().filter_map(|line| serde_json::from_slice(line).ok()).collect();
    for _ in 0..=random.below(1 + events.len() / 4) {
        if events.is_empty() {
            break;
        }
        let (one, other) = (random.below(events.len()), random.below(events.len()));
        match random.below(6) {
            0 => drop(events.remove(one)),
            1 => events.swap(one, other),
            2 => events.insert(other, events[one].clone()),
            3 => {
                let moved = events.remove(one);
                events.insert(other.min(events.len()), moved);
            }
            _ => {
                let said = events[other].clone();
                reword(&mut events[one], &said, random);
            }
        }
    }
    text(lines[0], &events)
}

/// Replaces one field's value with that of the same field in `other`, or with a random value.
fn reword(event: &mut Value, other: &Value, random: &mut Random) {
    let Some(fields) = event.as_object_mut().filter(|fields| !fields.is_empty()) else { return };
    let Some(name) = fields.keys().nth(random.below(fields.len())).cloned() else { return };
    let said = other.get(&name).cloned().filter(|_| !random.one_in(3));
    fields.insert(name, said.unwrap_or_else(|| anything(2, random)));
}

/// Chooses the number of events: usually a few, and sometimes enough to expose quadratic algorithms.
fn length(random: &mut Random) -> usize {
    match random.below(60) {
        0 => 4000,
        1..6 => random.below(1000),
        _ => random.below(120),
    }
}

fn header(random: &mut Random) -> Vec<u8> {
    let tasks = if random.one_in(2) { json!({"tasks":"all"}) } else { json!({}) };
    json!({"peerscope":1,"unit":"ns","meta":tasks}).to_string().into_bytes()
}

fn text(header: &[u8], events: &[Value]) -> Vec<u8> {
    let mut text = header.to_vec();
    for event in events {
        text.push(b'\n');
        text.extend_from_slice(event.to_string().as_bytes());
    }
    text.push(b'\n');
    text
}

fn any_kind(random: &mut Random) -> Kind {
    Kind::ALL[random.below(Kind::ALL.len())]
}

fn event(kind: Kind, now: u64, objects: usize, random: &mut Random) -> Value {
    let mut fields = Map::new();
    fields.insert("ts".into(), now.into());
    fields.insert("kind".into(), kind.name().into());
    for (name, in_ten) in
        [("task", 8), ("peer", 4), ("term", 4), ("inc", 2), ("test", 1), ("cluster", 1), ("restored", 1)]
    {
        if random.below(10) < in_ten {
            let value = if name == "restored" { random.one_in(2).into() } else { id(objects, random) };
            fields.insert(name.into(), value);
        }
    }
    if random.one_in(2) {
        fields.insert("src".into(), format!("a.rs:{}", random.below(9)).into());
    }
    for field in kind.fields() {
        if !random.one_in(6) {
            fields.insert(field.name.into(), value(field.ty, objects, random));
        }
    }
    Value::Object(fields)
}

fn value(of: FieldType, objects: usize, random: &mut Random) -> Value {
    if random.one_in(100) {
        return anything(2, random);
    }
    let count = random.below(4);
    match of {
        FieldType::Id => id(objects, random),
        FieldType::Text => word(random),
        FieldType::Flag => random.one_in(2).into(),
        FieldType::Count | FieldType::Term | FieldType::Index | FieldType::Nanos => number(random),
        FieldType::Signed if random.one_in(8) => [i64::MIN, -1, i64::MAX][random.below(3)].into(),
        FieldType::Signed => number(random),
        FieldType::Any => anything(2, random),
        FieldType::Ids => (0..count).map(|_| id(objects, random)).collect(),
        FieldType::IdSets => (0..count).map(|_| value(FieldType::Ids, objects, random)).collect(),
        FieldType::Entries => (0..count).map(|_| json!({"term":number(random),"digest":id(objects, random)})).collect(),
        FieldType::Map => json!({"x":number(random),"y":word(random)}),
    }
}

fn id(objects: usize, random: &mut Random) -> Value {
    if random.one_in(100) { anything(0, random) } else { random.below(objects).into() }
}

fn number(random: &mut Random) -> Value {
    if random.one_in(25) { extreme(random).into() } else { random.below(7).into() }
}

fn word(random: &mut Random) -> Value {
    WORDS[random.below(WORDS.len())].into()
}

fn extreme(random: &mut Random) -> u64 {
    EXTREMES[random.below(EXTREMES.len())]
}

/// Returns a random value that is nested at most `depth` deep.
fn anything(depth: usize, random: &mut Random) -> Value {
    match random.below(if depth > 0 { 9 } else { 7 }) {
        0 => Value::Null,
        1 => random.one_in(2).into(),
        2 => extreme(random).into(),
        3 => (-(random.below(9) as i64)).into(),
        4 => 1.5e300.into(),
        5 => word(random),
        6 => number(random),
        7 => (0..random.below(4)).map(|_| anything(depth - 1, random)).collect(),
        _ => json!({"term":anything(depth - 1, random)}),
    }
}
