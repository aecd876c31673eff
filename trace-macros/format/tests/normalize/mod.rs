//! Tests the JSON Lines reader's normalization. A trace with alternative spellings of names, values and times must read
//! the same as the canonical one, and ambiguous input must be reported.

use peerscope_format::json::{MAX_LINE, is_trace, read};
use proptest::prelude::*;
use serde_json::{Map, Value, json};

use crate::common;

/// The canonical events of `input`, and all messages about it.
fn normalized(input: &str) -> (Vec<Value>, Vec<String>) {
    let (image, problems) = read(&mut input.as_bytes()).expect("a trace");
    let events =
        common::to_json(&image).lines().skip(1).map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let ambiguities = image.header.ambiguities().map(|ambiguity| ambiguity.why.to_owned());
    (events, ambiguities.chain(problems.into_iter().map(|problem| problem.detail)).collect())
}

/// The values of `field` in all events.
fn column(input: &str, field: &str) -> Value {
    normalized(input).0.iter().map(|event| event[field].clone()).collect()
}

fn clean() -> Vec<Value> {
    vec![
        json!({"ts":1,"peer":0,"kind":"peer.start","how":"fresh","members":[0,1]}),
        json!({"ts":2,"peer":0,"term":1,"kind":"role","role":"precandidate"}),
        json!({"ts":3,"peer":0,"term":1,"kind":"vote","for":null}),
        json!({"ts":4,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1,"digest":"None"}]}),
        json!({"ts":5,"peer":0,"kind":"rpc.reply","rpc":7,"msg_term":2,"granted":false}),
        json!({"ts":6,"task":1,"kind":"lock.acquire","lock":"None","mode":"shared","outcome":null}),
        json!({"ts":7,"kind":"op.call","client":1,"model":"kv","op":"put","key":"K","args":"} OK {"}),
        json!({"ts":8,"kind":"op.return","client":1,"outcome":"ok","result":""}),
    ]
}

fn respell(key: &str, value: &Value, choose: &mut dyn FnMut() -> usize) -> Value {
    let options = match value {
        Value::Object(fields) => {
            let field = |(key, value): (&String, _)| {
                let keys = [key.clone(), key.to_uppercase(), key.replace('_', "")];
                (keys[choose() % 3].clone(), respell(key, value, choose))
            };
            return fields.iter().map(field).collect::<Map<_, _>>().into();
        }
        Value::Array(items) => return items.iter().map(|item| respell(key, item, choose)).collect(),
        Value::Number(number) => json!([number, number.as_f64(), number.to_string()]),
        Value::Bool(flag) => json!([flag, u8::from(*flag), flag.to_string().to_uppercase()]),
        Value::Null => json!([null, "", "<nil>"]),
        Value::String(name) if key == "kind" => {
            json!([name, name.replace('.', "_").to_uppercase(), format!("Event{name}")])
        }
        Value::String(name) if ["how", "role", "mode", "model", "op", "outcome"].contains(&key) => {
            json!([name, format!("My.{}", name.to_uppercase()), format!("State{name}")])
        }
        Value::String(_) => return value.clone(),
    };
    options[choose() % 3].clone()
}

fn framed(events: &[Value], framing: usize) -> String {
    let lines = |line: fn(&Value) -> String| events.iter().map(line).collect();
    match framing {
        0 => lines(|event| format!("{event}\n")),
        1 => lines(|event| format!("=== RUN {{1 2}}\n{{\n[n1] {{0}} raft_test.go:12: {event} ok\r\n{{\"a\":1}}\n")),
        2 => lines(|event| format!("{event:#}\n")),
        3 => lines(Value::to_string),
        4 => lines(|event| format!("{event}\n").replace('"', "'").replace("null", "None").replace("false", "False")),
        5 => json!(events).to_string(),
        _ => format!("{:#}", json!(events)),
    }
}

proptest! {
    #![proptest_config(crate::common::seeded(256))]

    #[test]
    fn any_spelling_in_any_framing_reads_like_the_clean_file(choices in proptest::collection::vec(0..3_usize, 1..200)) {
        let mut choices = choices.into_iter().cycle();
        let events: Vec<_> = clean().iter().map(|event| respell("", event, &mut || choices.next().unwrap_or(0))).collect();
        let expected = (normalized(&framed(&clean(), 0)).0, Vec::new());
        for input in (0..7).map(|framing| framed(&events, framing)) {
            prop_assert!(is_trace(input.as_bytes()));
            prop_assert_eq!(&normalized(&input), &expected, "{}", input);
        }
    }

    #[test]
    fn the_line_order_of_a_history_does_not_matter(order in Just((1..=12).collect::<Vec<u64>>()).prop_shuffle()) {
        let event = |ts: &u64| json!({"ts": ts, "kind": if ts % 2 == 1 { "op.call" } else { "op.return" }, "client": (ts - 1) / 4});
        let input = framed(&order.iter().map(event).collect::<Vec<_>>(), 0);
        prop_assert_eq!(column(&input, "ts"), (1..=12).collect::<Value>());
    }
}

#[test]
fn literals_and_logger_fields_are_understood() {
    let input = "{ ts: 1, kind: 'reply.used', rpc: 1, level: 'INFO', msg: \"it's\", x: (NaN, undefined,), }";
    let event = json!({"ts":1,"kind":"reply.used","rpc":"1","level":"info","message":"it's","x":["NaN",null]});
    assert_eq!(normalized(input), (vec![event], Vec::new()));
}

#[test]
fn a_file_that_starts_over_after_its_end_has_two_runs() {
    let events: Vec<_> = (0..4).map(|ts| json!({"ts": ts, "kind": (["log", "process.end"][ts % 2])})).collect();
    assert_eq!(column(&framed(&events, 0).replace('\n', "\r"), "test"), json!(["run 1", "run 1", "run 2", "run 2"]));
}

#[test]
fn times_become_nanoseconds() {
    for ts in [
        json!(1_709_251_199.5),
        json!(1_709_251_199_500_u64),
        json!("1709251199500000"),
        json!("2024-02-29T23:59:59.5Z"),
        json!("2024-03-01T05:29:59.500+05:30"),
        json!("2024-02-29 23:59:59,500"),
        json!("2024-02-29 15:59:59.5 -0800 PST m=+0.1"),
    ] {
        assert_eq!(
            column(&json!({"time": ts, "kind": "log"}).to_string(), "ts"),
            json!([1_709_251_199_500_000_000_u64]),
            "{ts}"
        );
    }
    let input = r#"{"peerscope":1,"unit":"ms"}
        {"ts":2,"kind":"sleep","for":3}
        {"ts":2.5,"kind":"sleep","for":"1.5s"}"#;
    assert_eq!(column(input, "ts"), json!([2_000_000, 2_500_000]));
    assert_eq!(column(input, "for"), json!([3_000_000, 1_500_000_000]));
}

#[test]
fn ambiguous_input_is_reported_with_line_field_and_remedy() {
    for (fields, message) in [
        (
            r#""peer":1,"kind":"role","role":"NotLeader""#,
            "invalid `role` \"NotLeader\" in `role`; expected one of follower",
        ),
        (r#""peer":1,"kind":"role","role":2"#, "invalid `role` 2 in `role`; expected one of follower"),
        (r#""peer":1,"kind":"commit","index":1.5"#, "invalid `index` 1.5 in `commit`; expected an integer"),
        (r#""peer":1,"kind":"comit","index":1"#, "unknown `kind` \"comit\"; did you mean `commit`?"),
        (r#""node":1,"kind":"commit","index":1"#, "missing `peer` in `commit`; add it, or rename `node`"),
        (r#""kind":"invariant""#, "missing `holds` in `invariant`; write it even if it is 0 or false"),
        (r#""kind":"test.end","passed":false"#, "missing `verdict` in `test.end`; add it, or rename `passed`"),
    ] {
        let messages = normalized(&format!("output\n{{\"ts\":1,{fields}}}")).1;
        assert!(messages[0].starts_with(&format!("line 2: {message}")), "{messages:?}");
    }
    for kind in ["2pc.vote", "note", "op.commit"] {
        let event = json!({"ts": 1, "kind": kind, "outcome": "OK"});
        assert_eq!(normalized(&event.to_string()), (vec![event], Vec::new()));
    }
}

#[test]
fn appended_processes_are_new_runs_other_peers_or_restarts() {
    let process = |peer: u64, how: &str| {
        let start = json!({"ts":1,"peer":peer,"kind":"peer.start","how":how});
        framed(&[json!({"peerscope":1}), start, json!({"ts":5,"peer":peer,"kind":"lock.acquire","lock":"mu"})], 0)
    };
    let [runs, peers, restart] =
        [(0, "fresh"), (1, "fresh"), (0, "restarted")].map(|(peer, how)| process(0, "fresh") + &process(peer, how));
    assert_eq!(column(&runs, "test"), json!(["run 1", "run 1", "run 2", "run 2"]));
    assert_eq!(column(&runs, "lock"), json!([null, "mu", null, "mu#2"]));
    assert_eq!(column(&peers, "peer"), json!(["0", "1", "0", "1"]));
    assert_eq!(column(&restart, "inc"), json!([null, null, 1, 1]));
    assert_eq!(column(&restart, "ts"), json!([1, 5, 5, 9]));
}

#[test]
fn tests_are_separate_unless_they_overlap_or_share_peers() {
    let tests = |kinds: &str| {
        let events: Vec<_> = kinds.split(' ').map(|kind| json!({"ts": 1, "kind": kind, "peer": 0})).collect();
        column(&framed(&events, 0), "test")
    };
    assert_eq!(tests("test.begin test.end test.begin log"), json!(["1", "1", "2", "2"]));
    assert_eq!(tests("test.begin test.begin test.end test.end"), json!([null, null, null, null]));
    assert_eq!(tests("peer.start test.begin test.end test.begin"), json!(["1", "1", "1", "1"]));
}

#[test]
fn skewed_clocks_do_not_reorder_a_message() {
    let input = r#"{"ts":9,"peer":0,"kind":"msg.send","msg":1}
        {"ts":2,"peer":1,"kind":"msg.recv","msg":1}"#;
    assert_eq!(column(input, "kind"), json!(["msg.send", "msg.recv"]));
}

#[test]
fn the_line_limit_applies_to_each_element_of_an_array() {
    let input =
        format!(r#"[{{"ts":1,"kind":"log","msg":"{}"}},{{"ts":2,"kind":"log"}},{{"ts":3,"#, "x".repeat(MAX_LINE));
    let (events, messages) = normalized(&input);
    assert_eq!(events[0]["kind"], "lost");
    assert_eq!(events[1..], [json!({"ts":2,"kind":"log"})]);
    assert_eq!(messages, ["line 1 is longer than 8 MiB; skipped", "line 1 is truncated; skipped"]);
}
