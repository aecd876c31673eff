//! Tests that files written by earlier versions still open in full. Never regenerate the stored files: add one for each
//! new format version.
//!
//! Each `.pscope` file is the unmodified output of its version's emitter (1: b213cc1, 2: ae6286f, 3: 1d363fe) for the
//! same program: two peers each acquire a lock and become leader of term 7, then a thread is spawned and joined.
//! `v1.jsonl` is `v3.pscope` as converted by 1d363fe, and `peerscope.toml` sets every key and threshold of that commit.

use std::fs;
use std::path::Path;

use peerscope_detect::detect::registry;
use peerscope_report::settings::Settings;
use serde_json::json;

use super::common::{Folder, json, peerscope_in};

fn stored() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cli/stored"))
}

fn version(path: impl AsRef<Path>) -> u8 {
    fs::read(stored().join(path)).expect("a stored trace for each format version")[8]
}

fn assert_opens_in_full(file: &str) {
    let run = |args: &[&str]| peerscope_in(stored(), &[args, &[file, "--format", "json"]].concat());
    let info = json(&run(&["info"]).out);
    for (key, value) in [("events", json!(21)), ("peers", json!(2)), ("tasks", json!(2)), ("problems", json!([]))] {
        assert_eq!(info["traces"][0][key], value, "{file}: {key}");
    }
    assert_eq!(info["headers"][0]["program"], "stored", "{file}");
    let line = json(&run(&["log", "--peer", "1", "--topic", "vote"]).out);
    assert_eq!(json!([line["term"], line["text"], line["src"]]), json!([7, "won 2 votes", "src/main.rs:10"]), "{file}");
    let check = run(&["check", "--settings", "none"]);
    assert_eq!(json(&check.out)["findings"][0]["id"], "two-leaders-in-term/1", "{file}");
    assert_eq!((check.status, run(&["stuck"]).status), (1, 0), "{file}");
}

#[test]
fn every_native_version_up_to_the_current_one_opens() {
    let folder = Folder::new();
    let current = folder.path("current.pscope");
    assert_eq!(peerscope_in(stored(), &["convert", "v1.jsonl", &current]).status, 0);
    assert!(version(&current) >= 3);
    for number in 1..=version(&current) {
        let file = format!("v{number}.pscope");
        assert_eq!(version(&file), number);
        assert_opens_in_full(&file);
    }
}

#[test]
fn json_lines_version_1_opens() {
    assert_opens_in_full("v1.jsonl");
}

#[test]
fn released_settings_still_apply() {
    let path = stored().join("peerscope.toml");
    let options = Settings::read(&path).expect("valid settings").options;
    assert!(options.predict);
    assert_eq!(options.skip, ["busy-wait"]);
    assert_eq!(options.deny, ["warning", "data-race"]);
    let text = fs::read_to_string(path).expect("the settings file");
    for line in text.split_once("[thresholds]").expect("a table").1.trim().lines() {
        let (name, value) = line.split_once(" = ").expect("a key and a value");
        assert_eq!(options.thresholds.value(registry::threshold(name).expect(name)).to_string(), value);
    }
    let run = peerscope_in(stored(), &["check", "v3.pscope"]);
    assert_eq!(run.status, 0, "`leader-id` allows two leaders in a term: {}{}", run.out, run.err);
}
