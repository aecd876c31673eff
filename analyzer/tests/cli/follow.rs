//! Tests `peerscope follow` on stored runs. `.ci/go-values` tests it with a replay.

use serde_json::{Value, json};

use super::common::peerscope;

const DEPOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/replay/tests/follow/values");
/// A key/value service that restarts without reading its snapshot.
const KVRAFT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/rafts/kvraft/snapshot_not_read.jsonl.gz");

fn answer(args: &[&str]) -> Value {
    let run = peerscope(&[&["follow", "--format", "json"], args].concat());
    assert_eq!(run.status, 0, "{}", run.err);
    serde_json::from_str(&run.out).unwrap()
}

fn actions(answer: &Value) -> Vec<&str> {
    answer["steps"].as_array().unwrap().iter().map(|step| step["action"].as_str().unwrap()).collect()
}

#[test]
fn a_folder_with_recorded_values_is_followed_through_its_statements() {
    let answer = answer(&[DEPOT, "701", "--last", "1"]);
    assert_eq!(actions(&answer), ["overwritten"]);
    assert_eq!(answer["steps"][0]["src"], "depot.go:42");
    assert_eq!(answer["total"], 4);
    assert_eq!(answer["copies"], json!([]));
    assert_eq!(answer["notes"], json!([]));
}

#[test]
fn a_trace_is_followed_through_its_events() {
    let all = answer(&[KVRAFT, "y"]);
    assert_eq!(actions(&all).first(), Some(&"requested"));
    assert!(actions(&all).contains(&"restored") && actions(&all).contains(&"missed"), "{all:#}");

    let early = answer(&[KVRAFT, "y", "--peer", "2", "--time", "..800ms"]);
    assert_eq!(actions(&early), ["appended", "persisted"]);
    assert_eq!(early["copies"][0]["place"], "entry 2 of its log");
}

#[test]
fn bad_arguments_are_refused() {
    let refusal = |args: &[&str]| {
        let run = peerscope(&[&["follow"], args].concat());
        assert_eq!(run.status, 2, "{}", run.out);
        run.err
    };
    assert!(refusal(&[KVRAFT, ""]).contains("not empty"));
    assert!(refusal(&[KVRAFT, "y", "--peer", "9"]).contains("no peer `9`"));
    assert!(refusal(&[KVRAFT, "y", "--test", "Other"]).contains("has no test `Other`"));
    assert!(refusal(&["no-such-run", "y"]).contains("no-such-run"));
}
