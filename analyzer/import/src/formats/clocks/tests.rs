//! Tests the importer of logs with vector clocks.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use serde_json::{Value, json};

use super::FORMAT;
use crate::test_support::{import, import_from, import_with};
use crate::{ClockLogs, Origin, Rule, detect};

fn summary(events: &[Value]) -> Vec<String> {
    let part = |event: &Value, name: &str| event[name].as_str().unwrap().to_owned();
    events.iter().map(|event| ["peer", "kind", "msg"].map(|name| part(event, name)).join(" ")).collect()
}

#[test]
fn every_layout_gives_the_same_conversation() {
    for log in [
        "(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\nb {\"a\":1, \"b\":1}\npong\na {\"a\":1}\nping\n",
        "(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*) \n \na {\"a\":1} \nping \nb {\"a\":1, \"b\":1} \npong \n",
        "1767348000000000009 a {\"a\":1}\r\nping\r\n1767348000000000001 b {\"a\":1, \"b\":1}\r\npong",
        "ping\na {\"a\":1}\npong\nb {\"a\":1,\"b\":1}\n",
        "\\[(?<host>\\w{1,3})\\] (?<event>.*) (?<clock>\\{.*\\})\n\n[a] ping {\"a\":1}\n[b] pong {\"a\":1,\"b\":1}",
        "{\"host\":\"a\",\"msg\":\"ping\",\"clock\":{\"a\":1}}\n{\"host\":\"b\",\"msg\":\"pong\",\"clock\":{\"a\":1,\"b\":1}}",
    ] {
        let (events, report) = import(detect(log.as_bytes(), &[]).unwrap(), log);
        assert_eq!(summary(&events), ["a log ping", "a msg.send a:1>b", "b msg.recv a:1>b", "b log pong"], "{log}");
        assert!(report.gaps.is_empty(), "{log}: {report:?}");
    }
}

#[test]
fn a_message_may_end_in_another_file() {
    let logs = ["a {\"a\":1}\nping\n", "b {\"a\":1, \"b\":1}\npong\n"];
    let files = [("a.log".into(), logs[0].to_owned()), ("b.log".into(), logs[1].to_owned())];
    for (path, files) in [("a.log", &files[..]), ("-", &files[1..])] {
        let mut origin = Origin::new(path.as_ref(), &[]);
        origin.clock_logs = ClockLogs::new(files.to_vec()).into();
        let events = import_from(&FORMAT, logs[0], origin, &[]).0;
        assert_eq!(summary(&events), ["a log ping", "a msg.send a:1>b"]);
    }
    assert!(import(&FORMAT, logs[1]).1.notes[0].contains("their sends are missing"));
}

#[test]
fn invalid_entries_are_reported_and_runs_are_kept_apart() {
    let (events, report) = import(&FORMAT, "a {\"a\":1}\nx\nb {\"b\":-1}\ny\n=== Execution #2 ===\na {\"a\":1}\nz\n");
    assert_eq!(Value::from_iter(events.iter().map(|event| event["test"].clone())), json!([null, "execution 2"]));
    assert!(report.gaps[0].starts_with("line 3 and 1 more: not part of an entry"), "{report:?}");
}

fn column(events: &[Value], name: &str) -> Value {
    events.iter().map(|event| event[name].clone()).collect()
}

#[test]
fn rules_apply_and_terms_are_guessed() {
    let rule =
        |pattern| Rule::new(json!({"pattern": pattern, "kind": "app.got"}).as_object().unwrap().clone()).unwrap();
    let log = "a {\"a\":1}\nleads term 3\na {\"a\":2}\nidle\na {\"a\":3}\nrecv x\n";
    let (events, report) = import_with(&FORMAT, log, &[rule("recv (?<v>x)"), rule("never")]);
    assert_eq!(column(&events, "guessed_term"), json!([3, 3, null]));
    assert_eq!([&events[2]["kind"], &events[2]["peer"], &events[2]["v"]], ["app.got", "a", "x"]);
    assert!(report.gaps[0].contains("matched 0 lines"), "{report:?}");
}

/// Imports a log in which `'` stands for `"`, and `;` ends a line. It must have no gaps.
fn read(log: &str) -> Vec<Value> {
    let (events, report) = import(&FORMAT, &log.replace('\'', "\"").replace(';', "\n"));
    assert!(report.gaps.is_empty(), "{log}: {report:?}");
    events
}

#[test]
fn executions_follow_each_other() {
    let appended = read("1700000000000000000  ;=== Execution #1 ===;a {'a':1};x;a {'a':2};y; ;=== #2 ===;a {'a':1};z");
    assert_eq!(column(&appended, "msg"), json!(["x", "y", "z"]));
    // Host c takes part only in the second.
    let delimited = read("=== 1 ===;a {'a':1};x;b {'b':1};y;=== 2 ===;c {'c':1};z;a {'a':1};z");
    assert_eq!(column(&delimited, "test"), json!([null, null, "execution 2", "execution 2"]));
}

#[test]
fn a_host_that_restarts_keeps_its_messages() {
    let events = read("a {'a':1};up;a {'a':2};ask;b {'b':1,'a':2};reply;a {'a':1};again;a {'a':2,'b':1};got");
    let expected = json!(["up", "ask", "a:2>b", "a:2>b", "reply", "b:1>a/2", "again", "b:1>a/2", "got"]);
    assert_eq!(column(&events, "msg"), expected);
    assert!(events.iter().all(|event| event["test"].is_null()));
}

#[test]
fn the_first_lines_decide_the_layout() {
    let events = import(&FORMAT, "start\na {\"a\":1}\nsend\na {\"a\":2}\ndone.\n").0;
    assert_eq!(column(&events, "msg"), json!(["start", "send"]));
    let events = import(&FORMAT, "banner\na {\"a\":1}\nInitialization Complete\n").0;
    assert_eq!(column(&events, "msg"), json!(["Initialization Complete"]));
}

#[test]
fn a_json_log_keeps_its_times_and_its_lines_without_a_clock() {
    let events = read(
        "starting;{'time':1700000000,'msg':'up','node':'a','clock':{'a':1}};\
         {'time':1700000001,'level':'ERROR','msg':'disk full','node':'a'};bye",
    );
    assert_eq!(column(&events, "msg"), json!(["starting", "up", "disk full", "bye"]));
    assert_eq!(column(&events, "peer"), json!([null, "a", "a", null]));
    assert_eq!((&events[2]["ts"], &events[2]["level"]), (&json!(1_000_000_000), &json!("error")));
}

#[test]
fn a_match_is_found_anywhere_but_has_a_limited_length() {
    let entries: String = (1..=500).map(|tick| format!("a {{'a':{tick}}};")).collect();
    let gap = ";".repeat(300);
    let events = read(&format!("(?<host>a) (?<clock>{{[^}}]*}})(?<event>(?s:.*Z)?);{gap}{entries}{gap}=== Z"));
    assert_eq!((events.len(), &events[0]["line"]), (500, &json!(302)));
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    /// In each step, a host logs a line, and may receive the clock of an earlier one.
    #[test]
    fn the_messages_are_those_that_brought_news(steps in prop::collection::vec((0..4usize, any::<Option<usize>>()), 1..30)) {
        let hosts = ["a", "b", "c", "d"];
        let mut clocks = [(); 4].map(|()| BTreeMap::<&str, u64>::new());
        let mut logs = [(); 4].map(|()| String::new());
        let mut history: Vec<(&str, BTreeMap<&str, u64>)> = Vec::new();
        let mut expected = BTreeSet::new();
        for (at, received) in steps {
            let clock = &mut clocks[at];
            if let Some((sender, sent)) = received.and_then(|index| history.get(index % history.len().max(1))) {
                if clock.get(sender) < sent.get(sender) {
                    expected.insert(format!("{sender}:{}>{}", sent[sender], hosts[at]));
                }
                for (host, tick) in sent {
                    let known = clock.entry(host).or_default();
                    *known = (*known).max(*tick);
                }
            }
            *clock.entry(hosts[at]).or_default() += 1;
            logs[at] += &format!("{} {}\nstep\n", hosts[at], json!(clock));
            history.push((hosts[at], clock.clone()));
        }
        let events = import(&FORMAT, &logs.concat()).0;
        let mut sent = BTreeSet::new();
        let mut received = BTreeSet::new();
        for event in &events {
            let id = event["msg"].as_str().unwrap().to_owned();
            if event["kind"] == "msg.send" {
                sent.insert(id);
            } else if event["kind"] == "msg.recv" {
                prop_assert!(sent.contains(&id), "received before it was sent");
                received.insert(id);
            }
        }
        prop_assert_eq!(events.len(), history.len() + 2 * expected.len());
        prop_assert_eq!(received, expected);
    }
}
