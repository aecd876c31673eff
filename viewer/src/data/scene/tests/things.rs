//! Tests the timeline lanes of channels (buffered values and waiters), shared variables (accesses and values) and
//! clients (operations).

use super::*;

/// Prints the tracks of the first lane with this label.
fn shown(jsonl: &str, label: &str) -> String {
    let trace = trace_from_jsonl(jsonl);
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let text = render_lane(&trace, lane(&scene, label).1);
    text.lines().skip(1).map(str::trim).collect::<Vec<_>>().join("; ")
}

fn about(jsonl: &str, label: &str) -> String {
    let trace = trace_from_jsonl(jsonl);
    lane(&Scene::new(&Facts::new(&trace, &[])), label).1.about.clone()
}

/// A trace in which a producer is faster than its consumer. `made` has extra fields for `chan.new`.
fn producer(made: &str) -> String {
    format!(
        r#"
        {{"ts":1,"task":"p","kind":"chan.new","chan":"work"{made}}}
        {{"ts":2,"task":"p","kind":"chan.sent","chan":"work","item":1}}
        {{"ts":3,"task":"p","kind":"chan.sent","chan":"work","item":2}}
        {{"ts":4,"task":"p","kind":"chan.send","chan":"work","item":3}}
        {{"ts":5,"task":"c","kind":"chan.received","chan":"work","seq":1,"item":1}}
        {{"ts":6,"task":"p","kind":"chan.sent","chan":"work","item":3}}
        {{"ts":7,"task":"c","kind":"chan.received","chan":"work","seq":2,"item":2}}
        {{"ts":8,"task":"c","kind":"chan.received","chan":"work","seq":3,"item":3}}
        {{"ts":9,"task":"c","kind":"chan.recv","chan":"work"}}
        "#
    )
}

#[test]
fn queue_length_follows_sends_and_receives() {
    let full = "main: Stored 1-2 | Stored x2 2-4 | Stored 4-5 | Stored x2 5-6 | Stored 6-7; \
                strip 0: WaitToSend 3-5; strip 1: WaitToReceive 8..";
    assert_eq!(shown(&producer(",\"capacity\":2"), "channel work"), full);
    assert_eq!(
        about(&producer(",\"capacity\":2"), "channel work"),
        "Channel work with capacity 2: 3 values sent, 3 received."
    );
}

#[test]
fn unbuffered_and_broadcast_channels_mark_each_receive() {
    let marks = "main: WaitToSend 3-5; strip 0: WaitToReceive 8..; points: Read 4 | Read 6 | Read 7";
    assert_eq!(shown(&producer(",\"capacity\":0"), "channel work"), marks);
    assert_eq!(shown(&producer(",\"flavor\":\"broadcast\""), "channel work"), marks);
    let actual = about(&producer(",\"flavor\":\"broadcast\""), "channel work");
    assert!(actual.ends_with("Queue length unknown: every receiver gets every value."), "{actual}");
}

#[test]
fn queue_length_is_unknown_without_a_creation_event_or_after_a_loss() {
    let unmade = producer("").replacen("chan.new", "log", 1);
    assert!(shown(&unmade, "channel work").starts_with("main: Missing 1..;"), "{}", shown(&unmade, "channel work"));
    let lost = r#"{"ts":4,"task":"x","kind":"lost","events":9}"#;
    let jsonl = producer("").replacen("{\"ts\":5", &format!("{lost}\n{{\"ts\":5"), 1);
    let actual = shown(&jsonl, "channel work");
    assert!(actual.starts_with("main: Stored 1-2 | Stored x2 2-4 | Missing 4..;"), "{actual}");
}

#[test]
fn receive_recorded_before_its_send_adds_no_queue_length() {
    let jsonl = r#"
        {"ts":1,"task":"p","kind":"chan.new","chan":"pipe"}
        {"ts":2,"task":"c","kind":"chan.received","chan":"pipe","seq":1,"item":1}
        {"ts":3,"task":"p","kind":"chan.sent","chan":"pipe","item":1}
        {"ts":4,"task":"p","kind":"chan.sent","chan":"pipe","item":2}
        {"ts":5,"task":"p","kind":"chan.close","chan":"pipe"}
    "#;
    assert_eq!(
        shown(jsonl, "channel pipe"),
        "main: Stored 3-4; points: Other 4",
        "unreceived values end with the channel"
    );
}

#[test]
fn per_request_channels_share_a_lane() {
    let request = |at: u32| {
        let line = |ts: u32, rest: &str| format!("{{\"ts\":{ts},\"peer\":0,\"task\":1,\"chan\":{at},{rest}}}\n");
        line(at * 10, "\"kind\":\"chan.new\",\"name\":\"reply\"")
            + &line(at * 10 + 1, "\"kind\":\"chan.sent\",\"item\":1")
            + &line(at * 10 + 2, "\"kind\":\"chan.received\",\"item\":1")
            + &line(at * 10 + 3, "\"kind\":\"chan.close\"")
    };
    let trace = trace_from_jsonl(&(0..3).map(request).collect::<String>());
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let (place, _) = lane(&scene, "channel reply ×3");
    assert_eq!(scene.groups[0].label, "peer 0", "the channel belongs to the peer that recorded its events");
    for event in trace.events() {
        assert!(scene.lanes_of(&trace, event.id()).contains(&place), "{event:?}");
    }
}

#[test]
fn channel_labels_are_distinct() {
    let made = |at: usize, named: &str| {
        format!(
            "{{\"ts\":{at},\"kind\":\"chan.new\",\"chan\":{at}{named}}}\n{{\"ts\":{at},\"kind\":\"chan.sent\",\"chan\":{at}}}\n"
        )
    };
    let names = ["", ",\"name\":\"work\"", ",\"name\":\"work\"", ",\"name\":\"done\""];
    let jsonl: String = names.iter().enumerate().map(|(at, named)| made(at + 1, named)).collect();
    let scene = Scene::new(&Facts::new(&trace_from_jsonl(&jsonl), &[]));
    let labels: Vec<&str> = scene.lanes.iter().map(|lane| lane.label.as_str()).collect();
    assert_eq!(labels, ["no task", "channel 1", "channel work (2)", "channel work (3)", "channel done"]);
}

#[test]
fn variable_shows_each_access_and_its_value() {
    let jsonl = r#"
        {"ts":1,"peer":0,"task":"a","kind":"var.write","var":"count","value":0}
        {"ts":2,"peer":0,"task":"a","kind":"var.read","var":"count","value":0}
        {"ts":3,"peer":0,"task":"b","kind":"var.read","var":"count","value":0}
        {"ts":4,"peer":0,"task":"a","kind":"var.write","var":"count","value":1}
        {"ts":5,"peer":0,"task":"b","kind":"var.write","var":"count"}
        {"ts":6,"peer":0,"task":"a","kind":"var.read","var":"count"}
    "#;
    let points = "points: Write 0 | Read 1 | Read 2 | Write 3 | Write 4 | Read 5";
    let expected = format!("main: Value 0-3 | Value 3-4; {points}");
    assert_eq!(shown(jsonl, "variable count"), expected, "the last write records no value");
    assert_eq!(about(jsonl, "variable count"), "Variable count: 3 reads, 3 writes, by 2 tasks.");
    let trace = trace_from_jsonl(jsonl);
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let both = [lane(&scene, "b").0, lane(&scene, "variable count").0];
    assert_eq!(scene.lanes_of(&trace, EventId(2)), both, "each access also appears on its task's lane");
}

#[test]
fn value_is_unknown_once_events_are_lost() {
    let jsonl = |lost: &str| {
        format!(
            r#"{{"ts":1,"task":"a","kind":"var.write","var":"x","value":1}}
            {lost}
            {{"ts":3,"task":"a","kind":"var.read","var":"x"}}
            {{"ts":4,"task":"a","kind":"var.read","var":"x"}}"#
        )
    };
    assert!(shown(&jsonl(""), "variable x").starts_with("main: Value 0-2;"));
    let lost = r#"{"ts":2,"task":"b","kind":"lost","events":3}"#;
    assert!(shown(&jsonl(lost), "variable x").starts_with("main: Value 0-1;"));
}

/// Two clients. The second abandons one operation, and its last one gets no response.
const CLIENTS: &str = r#"
    {"ts":1,"task":1,"kind":"op.call","client":1,"model":"kv","op":"put","key":"x","args":1,"src":"kv.rs:7"}
    {"ts":2,"task":1,"kind":"op.call","client":2,"model":"kv","op":"get","key":"x"}
    {"ts":3,"task":1,"kind":"op.return","client":1,"outcome":"ok","result":null,"server":0}
    {"ts":4,"task":1,"kind":"op.call","client":1,"model":"kv","op":"get","key":"x"}
    {"ts":5,"task":1,"kind":"op.return","client":1,"result":1}
    {"ts":6,"task":1,"kind":"op.call","client":2,"op":"append","key":"x","args":2}
    {"ts":7,"task":1,"kind":"op.return","client":2,"outcome":"fail"}
    {"ts":8,"task":1,"kind":"op.call","client":2,"op":"lock"}
    {"ts":9,"task":1,"kind":"log","msg":"the end"}
"#;

#[test]
fn client_operations_last_from_call_to_response() {
    assert_eq!(shown(CLIENTS, "client 1"), "main: Operation 0-2 | Operation 3-4");
    assert_eq!(shown(CLIENTS, "client 2"), "main: OperationUnclear 1-5 | OperationUnclear 5-6 | Operation 7..");
    assert_eq!(about(CLIENTS, "client 1"), "Client 1: 2 operations.");
    assert_eq!(about(CLIENTS, "client 2"), "Client 2: 3 operations, 3 of them unsuccessful.");
    let trace = trace_from_jsonl(CLIENTS);
    let scene = Scene::new(&Facts::new(&trace, &[]));
    assert_eq!(
        scene.lane_of(&trace, EventId(2)),
        Some(lane(&scene, "client 1").0),
        "the event is on the client's lane, not the task's"
    );
}

#[test]
fn operation_labels_give_the_call_and_its_result() {
    let trace = trace_from_jsonl(CLIENTS);
    let facts = Facts::new(&trace, &[]);
    let scene = Scene::new(&facts);
    let words = |client: &str, at: usize| {
        let lane = lane(&scene, client).1;
        crate::data::words::block_labels(&facts, lane, lane.tracks[0].block(at))
    };
    assert_eq!(words("client 1", 0), ["put x=1", "put"]);
    assert_eq!(words("client 1", 1), ["get x → 1", "get x", "get"]);
    assert_eq!(words("client 2", 0), ["get x · no response", "get x", "get"]);
    assert_eq!(words("client 2", 1), ["append x+=2 · fail", "append x+=2", "append"]);
    assert_eq!(words("client 2", 2), ["lock"]);
    let put = lane(&scene, "client 1").1;
    let tooltip = crate::data::words::block_tooltip(&facts, scene.times(&trace), put, put.tracks[0].block(0));
    assert_eq!(tooltip, ["client 1: put x=1", "lasted 2 ns", "served by peer 0", "called by task 1", "kv.rs:7"]);
    let text = |event: u32| crate::data::words::event_text(&facts, EventId(event));
    assert_eq!(
        [0, 2, 4, 6].map(text),
        [
            "client 1 invokes put x=1",
            "client 1 gets a successful response",
            "client 1 gets the result 1",
            "client 2 gets the outcome: fail"
        ]
    );
}

#[test]
fn a_lane_of_numbered_clients_is_named_after_its_first() {
    let operation = |client: u32| {
        let line =
            |ts: u32, kind: &str| format!("{{\"ts\":{ts},\"task\":1,\"client\":{client},\"kind\":\"{kind}\"}}\n");
        line(client * 2, "op.call") + &line(client * 2 + 1, "op.return")
    };
    let clients = String::from_iter((1..=40).map(operation));
    assert_eq!(about(&clients, "client 1 and 39 more"), "40 successive clients: 40 operations.");
}
