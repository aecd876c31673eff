//! The rows of each table, on small traces.

use peerscope_trace::testing::trace_from_jsonl;

use super::*;

/// Renders rows, and checks each cell against its column's type.
struct Rows(Vec<Type>, String);

impl Sink for Rows {
    fn cell(&mut self, position: usize, cell: Cell<'_>) {
        self.1 += if position == 0 { "" } else { " " };
        self.1 += &match (cell, self.0[position]) {
            (Cell::Null, _) => "-".into(),
            (Cell::Bool(flag), Type::Bool) => flag.to_string(),
            (Cell::Int(number), Type::Int | Type::Nanos | Type::Event) => number.to_string(),
            (Cell::Text(text), Type::Text) => text.into(),
            (Cell::Text(text), Type::Json) if serde_json::from_str::<serde_json::Value>(text).is_ok() => text.into(),
            wrong => panic!("column {position}: {wrong:?}"),
        };
    }

    fn end_row(&mut self) -> io::Result<()> {
        self.1.push('\n');
        Ok(())
    }
}

fn rows(events: &str, table: &str, columns: &str) -> Vec<String> {
    let (trace, table) = (trace_from_jsonl(events), find(table).unwrap());
    let facts = Facts::new(&trace, &[]);
    let [all, selected] =
        [table.select_all(), table.select(&columns.split(' ').collect::<Vec<_>>()).unwrap()].map(|columns| {
            let mut rows = Rows(columns.columns().map(|column| column.ty).collect(), String::new());
            columns.scan(&Input::new(&facts), &mut rows).unwrap();
            rows.1.lines().map(str::to_owned).collect::<Vec<_>>()
        });
    assert_eq!(all.len(), selected.len());
    selected
}

#[test]
fn column_names_are_unique_and_carry_their_unit() {
    for table in all() {
        let mut names = std::collections::BTreeSet::from(["run"]);
        for column in table.columns {
            assert!(names.insert(column.name), "{}.{}", table.name, column.name);
            assert_eq!(column.name.ends_with("_ns"), column.ty == Type::Nanos);
            assert_eq!(column.name.ends_with("event"), column.ty == Type::Event);
        }
        assert!(rows("", table.name, "event").is_empty());
    }
}

#[test]
fn rpcs_join_both_sides() {
    let events = r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":1,"method":"Vote","to":1,"last_index":4}
        {"ts":3,"peer":1,"kind":"rpc.recv","rpc":1,"last_index":4,"last_term":2}
        {"ts":6,"peer":1,"kind":"rpc.reply","rpc":1,"granted":true}
        {"ts":10,"peer":0,"kind":"rpc.return","rpc":1}
        {"ts":11,"peer":0,"kind":"rpc.send","rpc":2,"method":"Vote","to":2}
        {"ts":12,"peer":1,"kind":"rpc.recv","rpc":3,"method":"Put"}"#;
    assert_eq!(
        rows(events, "rpcs", "event method caller callee outcome latency_ns handler_ns request reply"),
        [
            r#"0 Vote 0 1 ok 9 3 {"last_index":4,"last_term":2} {"granted":true}"#,
            "4 Vote 0 2 - - - {} -",
            "5 Put - 1 - - - {} -"
        ]
    );
    assert_eq!(rows(events, "events", "kind fields")[4], r#"rpc.send {"rpc":"2","method":"Vote","to":"2"}"#);
}

#[test]
fn messages_can_be_broadcast_duplicated_dropped_or_inferred() {
    let events = r#"
        {"ts":1,"peer":0,"kind":"msg.send","msg":1,"method":"A","to":1}
        {"ts":2,"peer":0,"kind":"msg.send","msg":1,"method":"A","to":2}
        {"ts":4,"peer":1,"kind":"msg.recv","msg":1}
        {"ts":5,"peer":1,"kind":"msg.recv","msg":1}
        {"ts":6,"kind":"msg.drop","msg":1,"to":2}
        {"ts":7,"peer":1,"kind":"msg.send","method":"B","to":0}
        {"ts":9,"peer":0,"kind":"msg.recv","method":"B","from":1}"#;
    assert_eq!(
        rows(events, "messages", "msg sender receiver outcome latency_ns deliveries"),
        ["1 0 1 delivered 3 2", "1 0 2 dropped - 0", "- 1 0 delivered 2 1"]
    );
}

#[test]
fn unfinished_holds_waits_and_tasks_have_no_duration() {
    let events = r#"
        {"ts":1,"task":1,"kind":"lock.new","lock":7,"name":"mu"}
        {"ts":2,"task":1,"kind":"lock.acquire","lock":7,"seq":1}
        {"ts":3,"task":1,"kind":"task.spawn","child":2,"name":"worker"}
        {"ts":4,"task":2,"kind":"lock.wait","lock":7}
        {"ts":8,"task":1,"kind":"lock.release","lock":7,"seq":1}
        {"ts":9,"task":2,"kind":"lock.acquire","lock":7,"seq":2}
        {"ts":10,"task":1,"kind":"task.spawn","child":3}
        {"ts":11,"task":1,"kind":"task.end"}
        {"ts":12,"task":2,"kind":"chan.recv","chan":"jobs"}"#;
    assert_eq!(rows(events, "holds", "task lock lock_id wait_ns duration_ns"), ["1 mu 7 0 6", "2 mu 7 5 -"]);
    assert_eq!(rows(events, "waits", "task kind object duration_ns"), ["2 lock mu 5", "2 receive jobs -"]);
    assert_eq!(
        rows(events, "tasks", "task name parent outcome duration_ns events"),
        ["1 1 - ok 10 6", "2 worker 1 - - 3", "3 3 1 - - 0"]
    );
}

#[test]
fn states_have_one_row_per_change() {
    let events = r#"
        {"ts":1,"peer":0,"term":1,"kind":"vote","for":0}
        {"ts":2,"peer":0,"term":1,"kind":"role","role":"Leader"}
        {"ts":3,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1,"digest":"a"},{"term":1}]}
        {"ts":4,"peer":0,"term":1,"kind":"commit","index":1}
        {"ts":5,"peer":0,"term":1,"kind":"commit","index":1}
        {"ts":6,"kind":"fault","what":"disconnect","peers":[0]}
        {"ts":7,"peer":0,"term":2,"kind":"role","role":"follower"}"#;
    assert_eq!(
        rows(events, "states", "event peer term role voted_for last_index commit_index network"),
        [
            "0 0 1 - 0 - - -",
            "1 0 1 leader 0 - - -",
            "2 0 1 leader 0 2 - -",
            "3 0 1 leader 0 2 1 -",
            "5 0 1 leader 0 2 1 disconnected",
            "6 0 2 follower - 2 1 disconnected",
        ]
    );
    assert_eq!(rows(events, "roles", "term role duration_ns"), ["1 leader 5", "2 follower -"]);
    assert_eq!(rows(events, "entries", "event log_index entry_term digest"), ["2 1 1 a", "2 2 1 -"]);
}

#[test]
fn operations_include_failed_and_abandoned_calls() {
    let events = r#"
        {"ts":1,"kind":"op.call","client":1,"model":"kv","op":"put","key":"k","args":"v"}
        {"ts":2,"kind":"op.call","client":1,"model":"kv","op":"get","key":5}
        {"ts":3,"kind":"op.call","client":2,"model":"kv","op":"get"}
        {"ts":6,"kind":"op.return","client":1,"result":"v"}
        {"ts":8,"kind":"op.return","client":2,"outcome":"fail"}"#;
    assert_eq!(
        rows(events, "operations", "op key args outcome result latency_ns"),
        [r#"put k "v" - - -"#, r#"get 5 - ok "v" 4"#, "get - - fail - 5"]
    );
}

#[test]
fn tests_have_one_row_per_execution() {
    let events = r#"
        {"ts":1,"test":"a","kind":"test.begin"}
        {"ts":2,"test":"b","kind":"log","msg":"no verdict"}
        {"ts":3,"test":"a","kind":"test.end","verdict":"pass"}
        {"ts":4,"test":"a","kind":"test.begin"}
        {"ts":9,"test":"a","kind":"test.end","verdict":"fail","why":"late"}"#;
    assert_eq!(rows(events, "tests", "name verdict reason duration_ns"), ["a pass - 2", "b - - -", "a fail late 5"]);
    assert_eq!(rows(events, "findings", "event test detector severity root_cause"), ["4 a test-failed error true"]);
}

#[test]
fn a_story_without_a_replay_is_the_last_round_of_a_loop() {
    let round = |n: u64| {
        let ts = n * 1_000_000;
        format!(
            r#"{{"ts":{ts},"task":2,"kind":"rpc.send","rpc":{n},"method":"Get","src":"client.rs:10"}}
               {{"ts":{ts},"task":2,"kind":"rpc.return","rpc":{n},"outcome":"timeout","src":"client.rs:10"}}
               {{"ts":{ts},"task":2,"kind":"log","text":"again","src":"client.rs:14"}}
            "#
        )
    };
    let run = |rounds: u64, verdict: &str| {
        let end =
            format!(r#"{{"ts":{rounds}000001,"task":1,"kind":"test.end","verdict":"{verdict}","why":"no value"}}"#);
        rows(&(String::from_iter((1..=rounds).map(round)) + &end), "story", "step depth place notes")
    };
    let story = run(30, "fail");
    assert_eq!(story.len(), 2, "{story:?}");
    assert!(story[0].starts_with(r#"0 0 client.rs:10 ["went round 30 times in 29 ms","#), "{story:?}");
    assert!(story[0].contains("timeout") && story[1].starts_with("1 1 client.rs:14"), "{story:?}");
    assert_eq!((run(30, "pass").len(), run(3, "fail").len()), (0, 0));
}

#[test]
fn a_story_with_a_replay_has_values() {
    let file = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("replay/tests/replay/values/shop.jsonl");
    let (trace, _) = peerscope_trace::read::read(&[file]).unwrap();
    let columns = find("story").unwrap().select(&["place", "operands"]).unwrap();
    let mut rows = Rows(columns.columns().map(|column| column.ty).collect(), String::new());
    columns.scan(&Input::new(&Facts::new(&trace, &[])), &mut rows).unwrap();
    assert!(rows.1.contains(r#"shop.go:24 [{"name":"s.stock","text":"1","is_write":false}]"#), "{}", rows.1);
}

#[test]
fn values_in_channels_between_peers_are_messages() {
    let events = r#"
        {"ts":1,"peer":0,"task":1,"kind":"chan.sent","chan":"inbox","seq":1}
        {"ts":2,"peer":0,"task":1,"kind":"msg.send","msg":7,"method":"Ping","to":2}
        {"ts":5,"peer":1,"task":2,"kind":"chan.received","chan":"inbox","seq":1}
        {"ts":6,"peer":0,"task":1,"kind":"chan.received","chan":"inbox","seq":2}
        {"ts":8,"peer":1,"task":2,"kind":"chan.sent","chan":"inbox","seq":2}
    "#;
    assert_eq!(
        rows(events, "messages", "event method sender receiver outcome latency_ns recv_event"),
        ["0 inbox 0 1 delivered 4 2", "1 Ping 0 2 - - -", "4 inbox 1 0 delivered 0 3"]
    );
}
