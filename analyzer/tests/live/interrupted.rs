//! Tests that interrupting `peerscope convert` with Ctrl-C leaves no partial output file.

use std::fs;

use crate::common::{Running, Stage, eventually};

#[test]
fn an_interrupted_conversion_leaves_no_partial_file() {
    let stage = Stage::new();
    // The input is long enough that the conversion is still running when the signal arrives.
    let lines = (0..300_000).map(|ts| format!("{{\"ts\":{ts},\"task\":1,\"kind\":\"log\",\"msg\":\"x\"}}\n"));
    let text: String = std::iter::once("{\"peerscope\":1,\"unit\":\"ns\"}\n".to_owned()).chain(lines).collect();
    fs::write(stage.path("long.jsonl"), text).expect("a file");
    let convert = Running::start(stage.peerscope(&["convert", "long.jsonl", "long.pscope"]));
    eventually("it writes", || (stage.files(".").len() > 1).then_some(()));
    convert.send(libc::SIGINT);
    assert_eq!(convert.ends().0, 128 + libc::SIGINT);
    assert_eq!(stage.files("."), ["long.jsonl"]);
}
