//! Tests that `peerscope` aligns the trace files of several machines with unrelated clocks, and reports the remaining
//! uncertainty.

use serde_json::Value;

use super::common::{Folder, json, peerscope};

/// Three peers that exchange requests within 5 ms. The second one's clock is 80 ms ahead, and the third one's 80 ms
/// behind.
const MACHINES: [(&str, &str); 3] = [
    (
        "a.jsonl",
        r#"{"peerscope":1,"unit":"ns"}
{"ts":100000000,"peer":0,"kind":"msg.send","msg":1,"to":1}
{"ts":101100000,"peer":0,"kind":"msg.recv","msg":2,"from":1}
{"ts":102000000,"peer":0,"kind":"msg.send","msg":3,"to":2}
{"ts":103100000,"peer":0,"kind":"msg.recv","msg":4,"from":2}
"#,
    ),
    (
        "b.jsonl",
        r#"{"peerscope":1,"unit":"ns"}
{"ts":180100000,"peer":1,"kind":"msg.recv","msg":1,"from":0}
{"ts":181000000,"peer":1,"kind":"msg.send","msg":2,"to":0}
{"ts":184000000,"peer":1,"kind":"msg.send","msg":5,"to":2}
"#,
    ),
    (
        "c.jsonl",
        r#"{"peerscope":1,"unit":"ns"}
{"ts":22100000,"peer":2,"kind":"msg.recv","msg":3,"from":0}
{"ts":23000000,"peer":2,"kind":"msg.send","msg":4,"to":0}
{"ts":24100000,"peer":2,"kind":"msg.recv","msg":5,"from":1}
"#,
    ),
];

#[test]
fn three_machines_are_aligned_and_the_uncertainty_is_reported() {
    let folder = Folder::new();
    MACHINES.iter().for_each(|(name, lines)| drop(folder.file(name, lines)));
    let all = folder.path("");

    let run = peerscope(&["log", "--format", "json", &all]);
    let events: Vec<Value> = run.out.lines().map(json).collect();
    let times: Vec<u64> = events.iter().map(|event| event["ts"].as_u64().expect("a time")).collect();
    assert!(times.is_sorted(), "{times:?}");
    let texts: Vec<&str> = events.iter().map(|event| event["text"].as_str().expect("a text")).collect();
    let sent = |id: u64| texts.iter().position(|text| text.starts_with(&format!("msg.send msg={id} ")));
    let received = |id: u64| texts.iter().position(|text| text.starts_with(&format!("msg.recv msg={id} ")));
    assert!((1..=5).all(|id| sent(id).is_some() && sent(id) < received(id)), "{texts:?}");
    let own: Vec<Option<u64>> = events.iter().map(|event| event["own_ts"].as_u64()).collect();
    assert_eq!(own[..3], [None, Some(180_100_000), Some(181_000_000)], "the file's own times are not lost");
    assert!(run.err.contains("aligned to the clock of") && run.err.contains("accurate to 0.1"), "{}", run.err);

    let report = json(&peerscope(&["check", "--format", "json", &all]).out);
    let clock = |file: usize| &report["traces"][file]["clock"];
    assert_eq!(clock(0), &Value::Null, "the others are compared to it");
    for (file, offset) in [(1, -80_000_000), (2, 80_000_000)] {
        let found = clock(file)["offset_ns"].as_i64().expect("an offset");
        assert!((found - offset).abs() < 10_000, "{found}");
        assert!(clock(file)["within_ns"].as_u64().is_some_and(|within| (100_000..120_000).contains(&within)));
    }

    let lines = peerscope(&["log", &all]).out;
    let marked = |peer: &str| lines.lines().filter(|line| line.contains(peer)).all(|line| line.contains('~'));
    assert!(marked(" p1 ") && marked(" p2 ") && !marked(" p0 "), "{lines}");
    let info = peerscope(&["info", &all]).out;
    assert_eq!(
        info.lines().filter(|line| line.contains("to align with the run: accurate to 0.1")).count(),
        2,
        "{info}"
    );
}
