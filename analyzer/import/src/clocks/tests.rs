//! Tests the importer of logs with vector clocks.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

use proptest::prelude::*;
use serde_json::{Value, json};

use super::FORMAT;
use crate::test_support::{import, import_with};
use crate::{Origin, Reader, Rule, detect};

fn summary(events: &[Value]) -> Vec<String> {
    let part = |event: &Value, name: &str| event[name].as_str().unwrap().to_owned();
    events.iter().map(|event| ["peer", "kind", "msg"].map(|name| part(event, name)).join(" ")).collect()
}

#[test]
fn every_layout_gives_the_same_conversation() {
    for log in [
        "(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\nb {\"a\":1, \"b\":1}\npong\na {\"a\":1}\nping\n",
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
    let mut origin = Origin::default();
    origin.other_clock_logs.push(logs[1].into());
    let lines = Reader::new(&FORMAT, logs[0].as_bytes(), &[]).with_origin(origin).lines().skip(1);
    let events: Vec<Value> = lines.map(|line| serde_json::from_str(&line.unwrap()).unwrap()).collect();
    assert_eq!(summary(&events), ["a log ping", "a msg.send a:1>b"]);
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
