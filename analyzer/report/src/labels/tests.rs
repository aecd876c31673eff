//! Tests the labels of whole traces, and that filters and statistics keep the recorded names.

use std::fs;

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{LockId, Trace};
use peerscope_trace::testing::trace_from_jsonl;
use serde_json::json;
use tempfile::TempDir;

use super::attach;
use crate::report::log::describe_with_name;
use crate::statistics::{Clock, Summary};
use crate::words::filter::Query;
use crate::words::{event_text, names};

/// An object's recorded name, the line of its declaration, and the lines that acquire it.
type Lock<'a> = (&'a str, usize, &'a [usize]);

/// A run of `source`, which is `src/main.rs` in the returned folder.
fn run(source: &str, header: &str, locks: &[Lock<'_>]) -> (TempDir, Trace) {
    let root = tempfile::tempdir().expect("a folder");
    fs::create_dir(root.path().join("src")).expect("a folder");
    fs::write(root.path().join("src/main.rs"), source).expect("a file");
    let mut lines = vec![header.to_owned()];
    for (id, (name, declared, acquired)) in (1..).zip(locks) {
        let mut add = |kind: &str, line: usize| {
            let mut event = json!({"ts": lines.len(), "task": 1, "kind": kind, "lock": id});
            event["src"] = format!("src/main.rs:{line}").into();
            if kind == "lock.new" {
                event["name"] = (*name).into();
            }
            lines.push(event.to_string());
        };
        add("lock.new", *declared);
        for line in *acquired {
            add("lock.acquire", *line);
            add("lock.release", *line);
        }
    }
    let mut trace = trace_from_jsonl(&lines.join("\n"));
    attach(&mut trace, root.path());
    (root, trace)
}

fn names_of(trace: &Trace) -> Vec<String> {
    let facts = Facts::new(trace, &[]);
    trace.locks().ids().map(|lock| names::lock(&facts, lock)).collect()
}

fn shown(source: &str, locks: &[Lock<'_>]) -> Vec<String> {
    let (_root, trace) = run(source, "", locks);
    names_of(&trace)
}

const TWO: &str = "static STATS: Mutex<u64> = Mutex::new(0);\nlet audit = Mutex::new(0);";
const OF_TWO: [Lock<'_>; 2] = [("Mutex<u64>", 1, &[7]), ("Mutex<u64>", 2, &[8, 9])];
const PLACES: [&str; 2] = ["Mutex<u64> at main.rs:1", "Mutex<u64> at main.rs:2"];

#[test]
fn the_source_names_a_lock_unless_the_program_does() {
    assert_eq!(shown(TWO, &OF_TWO), ["STATS", "audit"]);
    assert_eq!(shown("let a = Mutex::named(\"bank\", 0);\nself.b.lock();", &[("bank", 1, &[2])]), ["bank"]);
    let lazy = "static ALL: LazyLock<Mutex<u8>> = LazyLock::new(|| Mutex::new(0));";
    let locks = [("LazyLock<Mutex<u8>>", 1, &[][..]), ("Mutex<u8>", 1, &[])];
    assert_eq!(shown(lazy, &locks), ["initialization of ALL", "ALL"]);
}

#[test]
fn a_missing_or_edited_source_gives_places() {
    let (root, trace) = run(TWO, "", &OF_TWO);
    drop(root);
    assert_eq!(names_of(&trace), PLACES);
    let (_root, built_before) = run(TWO, r#"{"peerscope":1,"meta":{"built_ms":1000}}"#, &OF_TWO);
    assert_eq!(names_of(&built_before), PLACES);
    let (_root, built_after) = run(TWO, r#"{"peerscope":1,"meta":{"built_ms":99000000000000}}"#, &OF_TWO);
    assert_eq!(names_of(&built_after), ["STATS", "audit"]);
}

#[test]
fn a_generic_wrapper_gives_places() {
    let source = "Self { inner: Mutex::new(value) }\nself.inner.lock()";
    let locks = [("Mutex<u8>", 1, &[2][..]), ("Mutex<HashMap<String, Vec<Option<u64>>>>", 1, &[2])];
    assert_eq!(shown(source, &locks), ["Mutex<u8> at main.rs:1", "Mutex<...> at main.rs:1"]);
}

#[test]
fn a_name_of_several_places_gets_the_place_and_one_of_several_locks_the_id() {
    let source = "Log { inner: Mutex::new(0) }\nDisk { inner: Mutex::new(0) }\nlet fork = Mutex::new(0);";
    let locks = [1, 2, 3, 3].map(|line| ("Mutex<u8>", line, &[][..]));
    assert_eq!(shown(source, &locks), ["inner at main.rs:1", "inner at main.rs:2", "fork (3)", "fork (4)"]);
}

#[test]
fn acquisitions_name_a_lock_only_if_they_agree() {
    let source = "#[derive(Default)]\nself.log.lock()\nnode.log.lock()\nself.other.lock()\nfrom.lock()\nall[0].lock()";
    let of = |acquired: &[usize]| shown(source, &[("Mutex<u8>", 1, acquired)]).remove(0);
    assert_eq!(of(&[2, 3]), "log");
    assert_eq!(of(&[5]), "from");
    for acquired in [&[2, 4], &[2, 5], &[2, 6]] {
        assert_eq!(of(acquired), "Mutex<u8> at main.rs:1");
    }
    // A simulated lock is declared at its first use.
    assert_eq!(shown(source, &[("Mutex", 2, &[2]), ("Mutex", 3, &[3, 2])]), ["log (1)", "log (2)"]);
    let by_parameter = shown(source, &[("Mutex", 5, &[5]), ("Mutex", 6, &[6, 5])]);
    assert_eq!(by_parameter, ["Mutex first used at main.rs:5", "Mutex first used at main.rs:6"]);
}

#[test]
fn a_macro_or_a_wait_can_contradict_a_name_but_not_prove_it() {
    let source = "shared.lock()\nassert!(*state.lock());\nassert!(*shared.lock());\nready.wait(guard); shared.lock()";
    let of = |acquired: &[usize]| shown(source, &[("Mutex", acquired[0], acquired)]).remove(0);
    assert_eq!(of(&[1, 3, 4]), "shared");
    assert_eq!(of(&[1, 2]), "Mutex first used at main.rs:1");
    assert_eq!(of(&[3, 4]), "Mutex first used at main.rs:3");
}

#[test]
fn channels_and_conditions_are_named_in_events() {
    let source = "let (votes_tx, votes_rx) = mpsc::channel();\nlet ready = Condvar::new();\nspawn(channel());";
    let (root, _) = run(source, "", &[("lock", 1, &[])]);
    let mut trace = trace_from_jsonl(
        r#"{"ts":1,"task":1,"kind":"chan.new","chan":1,"name":"channel<u8>","src":"src/main.rs:1"}
        {"ts":2,"task":1,"kind":"chan.new","chan":2,"name":"channel<u8>","src":"src/main.rs:3"}
        {"ts":3,"task":1,"kind":"cond.new","cond":1,"name":"Condvar","src":"src/main.rs:2"}
        {"ts":4,"task":1,"kind":"chan.close","chan":1}
        {"ts":5,"task":1,"kind":"chan.close","chan":2}
        {"ts":6,"task":1,"kind":"cond.notify","cond":1}"#,
    );
    attach(&mut trace, root.path());
    let facts = Facts::new(&trace, &[]);
    let labels = ["votes_tx/votes_rx", "channel<u8> at main.rs:3", "ready"];
    for (event, label) in trace.events().skip(3).zip(labels) {
        let text = event_text(&facts, event.id());
        assert!(text.ends_with(label), "{text}");
    }
    assert_eq!(matching(&trace, "\"closes channel<u8>\""), [3, 4]);
    assert_eq!(matching(&trace, "condvar"), [2, 5]);
}

#[test]
fn the_log_shows_the_name_of_each_lock() {
    let (_root, trace) = run(TWO, "", &[("Mutex<u64>", 1, &[7]), ("bank", 3, &[8])]);
    let lines = Vec::from_iter(trace.events().map(describe_with_name));
    assert_eq!(lines[..2], ["lock.new lock=1 name=Mutex<u64> (STATS)", "lock.acquire lock=1 (STATS)"]);
    assert_eq!(lines[3..5], ["lock.new lock=2 name=bank", "lock.acquire lock=2 (bank)"]);
}

fn matching(trace: &Trace, filter: &str) -> Vec<u32> {
    let facts = Facts::new(trace, &[]);
    let query = Query::parse(filter).expect("a filter");
    trace.events().filter(|event| query.matches(&facts, event.id())).map(|event| event.id().0).collect()
}

#[test]
fn filters_match_the_recorded_name_and_the_label() {
    let (_root, trace) = run(TWO, "", &OF_TWO);
    assert_eq!(matching(&trace, "Mutex<u64>").len(), trace.len());
    assert_eq!(matching(&trace, "\"acquires Mutex<u64> (2)\""), [4, 6]);
    assert_eq!(matching(&trace, "STATS"), [0, 1, 2]);
    assert_eq!(trace.locks().name(LockId(0)), "Mutex<u64>");
}

#[test]
fn two_locks_of_one_type_are_two_rows_with_their_names_in_the_source() {
    let (_root, trace) = run(TWO, "", &OF_TWO);
    let summary = Summary::new(&Facts::new(&trace, &[]), &Query::default(), Clock::Real);
    let json = serde_json::to_value(summary).expect("it is JSON");
    let rows = json["lock_holds"].as_array().expect("rows");
    let rows = Vec::from_iter(rows.iter().map(|row| json!([row["name"], row["count"]])));
    assert_eq!(rows, [json!(["audit", 2]), json!(["STATS", 1])]);
}
