//! Benchmarks how the CPU time of `peerscope check` scales when a bug recurs. It repeats each detector's example trace,
//! and compares that with ten times as many repetitions.

use peerscope_detect::detect::registry::DETECTORS;
use serde_json::{Map, Value};

use super::growth::check_ms;

type Event = Map<String, Value>;

/// About how many events the smaller and the larger trace have.
const SIZES: [usize; 2] = [3_000, 30_000];

/// How the copies of an example relate.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Repeat {
    /// One test after the other.
    Tests,
    /// Interleaved clusters or tests.
    Clusters,
    /// The same peers and objects, in later terms and with new tasks.
    Terms,
    /// The same tasks in the same term.
    Loop,
}

pub(crate) fn run() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let path = folder.path().join("example.jsonl");
    let mut growths = Vec::new();
    for detector in DETECTORS {
        let lines = detector.explain.trace.lines().filter(|line| line.starts_with('{'));
        let example: Vec<Event> = lines.map(|line| serde_json::from_str(line).expect("an event")).collect();
        for repeat in [Repeat::Tests, Repeat::Clusters, Repeat::Terms, Repeat::Loop] {
            let [small, large] = SIZES.map(|size| {
                let copies = SIZES[0].div_ceil(example.len()) * (size / SIZES[0]);
                let lines =
                    repeated(&example, repeat, copies as u64).map(|event| Value::Object(event).to_string() + "\n");
                std::fs::write(&path, lines.collect::<String>()).expect("disk space");
                check_ms(&path).min(check_ms(&path))
            });
            growths.push((large / small, large, detector.name, repeat));
        }
    }
    growths.sort_by(|one, other| other.0.total_cmp(&one.0));
    println!("{} repeated examples at {SIZES:?} events, CPU time", growths.len());
    println!("  median growth {:.1}x; the largest:", growths[growths.len() / 2].0);
    for (growth, ms, name, repeat) in &growths[..8] {
        println!("  {growth:5.1}x {ms:7.1} ms  {name} ({repeat:?})");
    }
}

fn repeated(example: &[Event], repeat: Repeat, copies: u64) -> impl Iterator<Item = Event> {
    let largest = |keys: &[&str]| {
        let values = example.iter().flat_map(|event| keys.iter().filter_map(|key| event.get(*key)?.as_u64()));
        values.max().unwrap_or(0)
    };
    let (duration, log_len) = (largest(&["ts"]) + 1, largest(INDEXES) + 1);
    let mut events = Vec::new();
    for (copy, event) in (0..copies).flat_map(|copy| example.iter().map(move |event| (copy, event))) {
        let kind = event.get("kind").and_then(Value::as_str);
        let is_shared = matches!(repeat, Repeat::Terms | Repeat::Loop);
        let is_wanted = match kind {
            None => copy == 0,
            Some("test.begin") => copy == 0 || !is_shared,
            Some("test.end") => copy + 1 == copies || !is_shared,
            Some(kind) => copy + 1 == copies || kind != "process.end",
        };
        if is_wanted {
            let mut event = event.clone();
            if kind.is_some() {
                shift(&mut event, repeat, copy, [duration, log_len]);
            }
            events.push(event);
        }
    }
    if repeat == Repeat::Clusters {
        events.sort_by_key(|event| event.get("ts").and_then(Value::as_u64));
    }
    events.into_iter()
}

const TASKS: &[&str] = &["task", "child", "by", "thread", "client"];
const OBJECTS: &[&str] = &["lock", "var", "chan", "cond", "group", "sem"];
const INDEXES: &[&str] = &["index", "first", "last_index", "prev_index", "leader_commit", "match"];
const TERMS: &[&str] = &["term", "msg_term", "last_term", "entry_term", "durable_term"];

/// Makes `event` part of this `copy`.
fn shift(event: &mut Event, repeat: Repeat, copy: u64, [duration, log_len]: [u64; 2]) {
    let is_of_test = event.contains_key("test") || event["kind"].as_str().is_some_and(|kind| kind.starts_with("test."));
    add(event, &["rpc", "msg", "timer", "seq", "version", "item"], copy * 1000);
    add(event, &["ts"], if repeat == Repeat::Clusters { 0 } else { copy * duration });
    add(event, TASKS, if repeat == Repeat::Loop { 0 } else { copy * 1000 });
    match repeat {
        Repeat::Tests | Repeat::Clusters => {
            add(event, OBJECTS, copy * 1000);
            event.insert(if repeat == Repeat::Tests || is_of_test { "test" } else { "cluster" }.into(), copy.into());
        }
        Repeat::Terms | Repeat::Loop => {
            let terms = if repeat == Repeat::Terms { copy * 100 } else { 0 };
            add(event, INDEXES, copy * log_len);
            add(event, &["from"], if event["kind"] == "log.truncate" { copy * log_len } else { 0 });
            add(event, TERMS, terms);
            let entries = event.get_mut("entries").and_then(Value::as_array_mut).into_iter().flatten();
            entries.filter_map(Value::as_object_mut).for_each(|entry| add(entry, TERMS, terms));
        }
    }
}

/// Adds `offset` to these fields, or appends it if they are text.
fn add(event: &mut Event, keys: &[&str], offset: u64) {
    for (_, value) in event.iter_mut().filter(|(key, _)| offset > 0 && keys.contains(&key.as_str())) {
        match value {
            Value::String(text) => *text += &offset.to_string(),
            _ => value.as_u64().into_iter().for_each(|number| *value = (number + offset).into()),
        }
    }
}
