//! Property tests of the Raft bug detectors on runs in which each end of a message has an id of its own, as `call!`,
//! `handle!`, `sent!` and `received!` record them.
//!
//! The simulated network loses, reorders and duplicates messages, and peers crash.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::{Map, Value};

use super::tests::seeds;
use super::without_ids::{CONTENT, Detail, as_message};
use super::{Fault, Run, run};
use crate::detect::detector::Thresholds;
use crate::detect::{self, Verdict};
use crate::facts::Facts;
use crate::testing::trace_and_problems;

type Event = Map<String, Value>;

/// How a program records its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Route {
    Calls,
    OneWay,
}

/// Where its peers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Machines {
    One,
    /// Each has a machine, whose clock is wrong by some milliseconds.
    Several,
}

/// Gives each handler an id of its own, and each step of a call a digest.
fn as_calls(events: Vec<Event>) -> Vec<Event> {
    let mut handlers = BTreeMap::new();
    let own_id = |(number, mut event): (usize, Event)| {
        let Some(rpc) = event.get("rpc").map(Value::to_string) else { return event };
        if event["kind"] == "rpc.recv" {
            handlers.insert(rpc.clone(), format!("handler {number}"));
        }
        if event["kind"] == "rpc.recv" || event["kind"] == "rpc.reply" {
            event["rpc"] = handlers[&rpc].as_str().into();
        }
        let mut digest = DefaultHasher::new();
        CONTENT.map(|field| event.get(field).map(Value::to_string)).hash(&mut digest);
        event.insert("digest".into(), digest.finish().into());
        event
    };
    events.into_iter().enumerate().map(own_id).collect()
}

/// Turns the steps of calls into messages, with an id at each end.
fn as_messages(events: Vec<Event>) -> Vec<Event> {
    let mut replies: BTreeMap<_, usize> = BTreeMap::new();
    let convert = |(number, mut event): (usize, Event)| {
        let rpc = event.get("rpc").map(Value::to_string);
        if event["kind"] == "reply.used" {
            event.remove("rpc");
            event.insert("msg".into(), replies[&rpc].into());
            return Some(event);
        }
        if event["kind"] == "rpc.return" {
            replies.insert(rpc.clone(), number);
        }
        let mut event = as_message(event, Detail::Fields)?;
        event.extend(rpc.map(|_| ("msg".into(), number.into())));
        Some(event)
    };
    events.into_iter().enumerate().filter_map(convert).collect()
}

fn files(events: Vec<Event>, machines: Machines) -> Vec<String> {
    let mut files = BTreeMap::new();
    for mut event in events {
        let peer = event.get("peer").and_then(Value::as_u64).unwrap_or(0);
        let machine = if machines == Machines::Several { peer } else { 0 };
        event["ts"] = (event["ts"].as_u64().expect("each event has a time") + machine * 3_000_000).into();
        files.entry(machine).or_insert_with(String::new).push_str(&format!("{}\n", Value::Object(event)));
    }
    files.into_values().collect()
}

/// Runs the detector called `only`, or all of them.
fn check(run: &Run, route: Route, machines: Machines, only: Option<&str>) -> Verdict {
    let events = run.jsonl.lines().map(|line| serde_json::from_str(line).expect("the simulator writes JSON"));
    let events = match route {
        Route::Calls => as_calls(events.collect()),
        Route::OneWay => as_messages(events.collect()),
    };
    let files = files(events, machines);
    let (trace, problems) = trace_and_problems(&Vec::from_iter(files.iter().map(String::as_str)));
    let is_selected = |detector: &detect::detector::Detector| only.is_none_or(|name| name == detector.name);
    detect::run(&Facts::new(&trace, &problems), &Thresholds::default(), is_selected)
}

#[test]
fn a_correct_raft_has_no_finding() {
    let mut alarms = BTreeMap::new();
    for seed in seeds(50) {
        let run = run(seed, None);
        for route in [Route::Calls, Route::OneWay] {
            for machines in [Machines::One, Machines::Several] {
                for found in check(&run, route, machines, None).findings {
                    alarms.entry((found.detector, route, machines)).or_insert((seed, found.finding.title));
                }
            }
        }
    }
    assert!(alarms.is_empty(), "{alarms:#?}");
}

#[test]
fn a_broken_rule_that_ids_show_is_found_without_them() {
    let mut missed = BTreeMap::new();
    let mut found = BTreeSet::new();
    for (fault, name) in Fault::ALL {
        let broken = (0..50).map(|seed| (seed, run(seed, Some(fault)))).filter(|(_, run)| run.broken.contains(name));
        for (seed, run) in broken.take(seeds(5).count()) {
            let (trace, problems) = trace_and_problems(&[&run.jsonl]);
            let with_ids = detect::run(&Facts::new(&trace, &problems), &Thresholds::default(), |it| it.name == name);
            for route in [Route::Calls, Route::OneWay] {
                if !check(&run, route, Machines::One, Some(name)).findings.is_empty() {
                    found.insert((name, route));
                } else if !with_ids.findings.is_empty() {
                    missed.entry((name, route)).or_insert(seed);
                }
            }
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
    assert!(found.len() > Fault::ALL.len(), "{found:?}");
}
