//! Property tests of the Raft bug detectors on runs whose messages have no ids.
//!
//! The simulated network loses, reorders and duplicates messages, and peers crash.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use peerscope_trace::model::Trace;
use serde_json::{Map, Value};

use super::tests::seeds;
use super::{Fault, Run, run};
use crate::detect::detector::Thresholds;
use crate::detect::{self, Verdict};
use crate::facts::Facts;
use crate::testing::trace_and_problems;

/// How much a program records about a message, apart from its digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Detail {
    /// Its method and Raft's fields.
    Fields,
    /// The same, but a receive does not name the sender.
    NoSender,
    /// Its method and its term.
    Term,
    /// Its method.
    Method,
    /// One method for all messages.
    Nothing,
}

const DETAILS: [Detail; 5] = [Detail::Fields, Detail::NoSender, Detail::Term, Detail::Method, Detail::Nothing];

pub(super) const CONTENT: [&str; 10] = [
    "msg_term",
    "granted",
    "success",
    "index",
    "prev_index",
    "prev_term",
    "count",
    "leader_commit",
    "last_index",
    "last_term",
];

/// Turns a step of an RPC into an end of a one-way message. Returns `None` for an event that such a program lacks.
pub(super) fn as_message(mut event: Map<String, Value>, detail: Detail) -> Option<Map<String, Value>> {
    let (kind, suffix) = match event["kind"].as_str() {
        Some("rpc.send") => ("msg.send", ""),
        Some("rpc.recv") => ("msg.recv", ""),
        Some("rpc.reply") => ("msg.send", "Reply"),
        Some("rpc.return") if event["outcome"] == "ok" => ("msg.recv", "Reply"),
        Some("rpc.return" | "reply.used") => return None,
        _ => return Some(event),
    };
    let method = format!("{}{suffix}", event["method"].as_str().expect("each step has a method"));
    let mut digest = DefaultHasher::new();
    (&method, CONTENT.map(|field| event.get(field).map(Value::to_string))).hash(&mut digest);
    event.retain(|field, _| match field.as_str() {
        "rpc" | "outcome" => false,
        "from" => detail != Detail::NoSender,
        "msg_term" if detail == Detail::Term => true,
        field => !CONTENT.contains(&field) || matches!(detail, Detail::Fields | Detail::NoSender),
    });
    event.insert("kind".into(), kind.into());
    event.insert("method".into(), if detail == Detail::Nothing { "Message" } else { &method }.into());
    event.insert("digest".into(), digest.finish().into());
    Some(event)
}

/// Runs the detector called `only`, or all of them.
fn check(run: &Run, detail: Detail, only: Option<&str>) -> (Trace, Verdict) {
    let events = run.jsonl.lines().map(|line| serde_json::from_str(line).expect("the simulator writes JSON"));
    let events = events.filter_map(|event| as_message(event, detail));
    let lines = Vec::from_iter(events.map(|event| Value::Object(event).to_string()));
    let (trace, problems) = trace_and_problems(&[&lines.join("\n")]);
    let verdict = detect::run(&Facts::new(&trace, &problems), &Thresholds::default(), |detector| {
        only.is_none_or(|name| name == detector.name)
    });
    (trace, verdict)
}

#[test]
fn a_correct_raft_has_pairs_but_no_edge_and_no_finding() {
    let mut alarms = BTreeMap::new();
    let mut pairs = 0;
    for seed in seeds(100) {
        let run = run(seed, None);
        for detail in DETAILS {
            let (trace, verdict) = check(&run, detail, None);
            assert_eq!(trace.edges().iter().count(), 0, "seed {seed}, {detail:?}");
            pairs += trace.pairs().all().len();
            for found in verdict.findings {
                alarms.entry((found.detector, format!("{detail:?}"))).or_insert((seed, found.finding.title));
            }
        }
    }
    assert!(alarms.is_empty(), "{alarms:#?}");
    assert!(pairs > 1_000, "{pairs}");
}

/// Whether `run` breaks the rule of the detector `name` in a way that matters.
fn is_harmful(run: &Run, name: &str) -> bool {
    // A vote after the election changes nothing. Without the reply's content, it looks like `votedFor = args.LeaderId`.
    let is_too_late = name == "vote-for-stale-log" && !run.has_stale_vote_in_time;
    run.broken.contains(name) && !is_too_late
}

#[test]
fn the_check_of_a_broken_rule_is_never_clean() {
    let mut missed = BTreeMap::new();
    for (fault, name) in Fault::ALL {
        let harmful = (0..50).map(|seed| (seed, run(seed, Some(fault)))).filter(|(_, run)| is_harmful(run, name));
        let harmful = Vec::from_iter(harmful.take(seeds(10).count()));
        assert!(!harmful.is_empty(), "{name}");
        for (seed, run) in &harmful {
            for detail in DETAILS.into_iter().filter(|detail| check(run, *detail, Some(name)).1.clean.contains(&name)) {
                missed.entry((name, format!("{detail:?}"))).or_insert(*seed);
            }
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}
