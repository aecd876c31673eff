//! Property tests that the Raft bug detectors report no false errors on correct but unusual implementations.
//!
//! They take a correct simulated run and vary it: by using another legal implementation style, by omitting optional
//! fields from the trace, or by reordering independent changes within a critical section.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::Style;
use super::scene::Random;
use super::tests::seeds;
use super::world::World;
use crate::finding::Severity;
use crate::test_support::fixture::detect_all;
use crate::testing::trace_and_problems;

type Event = Map<String, Value>;

/// A correct run in a random style.
fn legal_run(seed: u64, random: &mut Random) -> Vec<Event> {
    let style = Style {
        discards_log: random.chance(50),
        outlives_kill: random.chance(50),
        remembers_leader: random.chance(50),
        writes_in_parallel: random.chance(50),
    };
    let run = World::new(seed, None, style).run();
    assert_eq!(run.broken, BTreeSet::new(), "seed {seed}: {style:?} is not legal");
    run.jsonl.lines().map(|line| serde_json::from_str(line).expect("the simulator writes JSON")).collect()
}

/// Applies `change`, which describes what it did, to correct runs and expects no error.
fn assert_no_errors(runs: u32, change: impl Fn(&mut Vec<Event>, &mut Random) -> String) {
    let mut errors = Vec::new();
    for seed in seeds(runs) {
        let mut random = Random::new(!seed);
        let mut events = legal_run(seed, &mut random);
        let changed = change(&mut events, &mut random);
        let lines: Vec<_> = events.into_iter().map(|event| Value::Object(event).to_string()).collect();
        let (trace, problems) = trace_and_problems(&[&lines.join("\n")]);
        let verdict = detect_all(&trace, &problems);
        if let Some(error) = verdict.findings.iter().find(|found| found.finding.severity() == Severity::Error) {
            errors.push(format!("seed {seed}, {changed}: {}: {}", error.detector, error.finding.title));
        }
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

fn kind(event: &Event) -> &str {
    event["kind"].as_str().expect("a kind is a string")
}

#[test]
fn legal_styles_create_no_error() {
    assert_no_errors(30, |_, _| "unchanged".into());
}

/// Whether a writer can leave the field out without changing the meaning of the event.
fn is_optional(kind: &str, field: &str) -> bool {
    let has_default = matches!(field, "inc" | "restored" | "joint" | "outcome");
    !has_default
        && !matches!(field, "ts" | "kind" | "peer" | "task")
        && !kind.starts_with("op.")
        && (kind, field) != ("term", "term")
}

#[test]
fn removing_optional_fields_creates_no_error() {
    assert_no_errors(60, |events, random| {
        let fields = events.iter().flat_map(|event| event.keys().map(|field| (kind(event), field.as_str())));
        let fields: BTreeSet<_> = fields.filter(|(kind, field)| is_optional(kind, field)).collect();
        let fields: Vec<_> = fields.into_iter().map(|(kind, field)| (kind.to_owned(), field.to_owned())).collect();
        let mut changed = String::from("removed");
        for _ in 0..=random.below(8) {
            let (of, field) = &fields[random.below(fields.len() as u64) as usize];
            let (percent, any_kind) = (if random.chance(50) { 100 } else { 30 }, random.chance(30));
            let is_chosen = |event: &Event| kind(event) == of || any_kind && is_optional(kind(event), field);
            for event in events.iter_mut().filter(|event| is_chosen(event) && random.chance(percent)) {
                event.remove(field);
            }
            changed += &format!(" {}/{field} ({percent}%)", if any_kind { "*" } else { of });
        }
        changed
    });
}

/// Whether a program can make these two adjacent changes in the other order.
fn are_independent(first: &Event, second: &Event) -> bool {
    let leads = |event: &Event| event.get("role").is_some_and(|role| role == "leader");
    match (kind(first), kind(second)) {
        (one, other) if one == other => false,
        // A write saves what was changed before it.
        ("persist", other) | (other, "persist") => matches!(other, "commit" | "apply" | "progress" | "timer.set"),
        ("term", other) | (other, "term") => matches!(other, "role" | "vote" | "timer.set") && !leads(second),
        ("log.truncate" | "snapshot", "log.append") | ("log.append", "log.truncate" | "snapshot") => false,
        // A snapshot covers what is applied. Role and configuration decide what may be committed.
        ("apply" | "commit", "snapshot") | ("snapshot", "apply" | "commit") => false,
        ("config" | "role", "commit" | "config" | "role") | ("commit", "config" | "role") => false,
        _ => true,
    }
}

#[test]
fn reordering_a_critical_section_creates_no_error() {
    const CHANGES: [&str; 12] = [
        "term",
        "role",
        "vote",
        "log.append",
        "log.truncate",
        "snapshot",
        "commit",
        "apply",
        "progress",
        "persist",
        "config",
        "timer.set",
    ];
    let is_change = |event: &Event| CHANGES.contains(&kind(event)) && !event.contains_key("restored");
    assert_no_errors(30, |events, random| {
        let same_section = |one: &Event, next: &Event| is_change(one) && is_change(next) && one["peer"] == next["peer"];
        let mut terms = Map::new();
        for section in std::mem::take(events).chunk_by_mut(same_section) {
            let (mut head, count) = (section[0].clone(), section.len());
            let peer = format!("{:?}", (head.get("peer"), head.get("inc")));
            let before = section[count - 1].get("term").and_then(|term| terms.insert(peer.clone(), term.clone()));
            if count == 1 {
                events.push(head);
                continue;
            }
            for _ in 0..count * count {
                let at = random.below(count as u64 - 1) as usize;
                if are_independent(&section[at], &section[at + 1]) {
                    section.swap(at, at + 1);
                }
            }
            // Changes that now come before the new term are stamped with the old one.
            let adopted = section.iter().position(|event| kind(event) == "term").unwrap_or(0);
            for (at, event) in section.iter_mut().enumerate() {
                event["ts"] = head["ts"].clone();
                event.extend(before.clone().filter(|_| at < adopted).map(|term| ("term".into(), term)));
            }
            head.retain(|field, _| matches!(field.as_str(), "ts" | "task" | "peer" | "inc"));
            head.insert("lock".into(), peer.into());
            let lock = |kind: &str| head.clone().into_iter().chain([("kind".into(), kind.into())]).collect();
            events.push(lock("lock.acquire"));
            events.extend_from_slice(section);
            events.push(lock("lock.release"));
        }
        "reordered".into()
    });
}
