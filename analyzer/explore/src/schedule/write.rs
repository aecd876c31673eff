//! Writes the TOML of a schedule file. Keys appear in the order of the fields, and those without a value are left out.

use std::collections::BTreeMap;

use serde::Serialize;

use super::saved_run::SavedRun;
use super::{Date, RANDOM, Schedule, VERSION, table};
use crate::plan::{Effect, Injection};
use crate::scenario::Step;
use crate::source::Anchor;

const SCHEDULE_COMMENT: &str = "A schedule for `peerscope test --schedule`.";
const SAVED_COMMENT: &str = "A failure that `peerscope test --simulate` tries first. Commit this file.";

#[derive(Serialize)]
struct Head {
    version: u64,
    seed: u64,
    simulated: bool,
    date: Option<String>,
}

/// An injection other than a step. Its last key is a required one, so a table that is truncated is invalid.
#[derive(Default, Serialize)]
struct Entry<'s> {
    at: Option<&'s str>,
    point: Option<&'s str>,
    #[serde(flatten)]
    anchor: Option<&'s Anchor>,
    test: Option<&'s str>,
    cluster: Option<&'s str>,
    peer: Option<&'s str>,
    incarnation: Option<u64>,
    nth: Option<u64>,
    per_million: Option<u64>,
    limit: Option<u64>,
    task: Option<&'s str>,
    salt: Option<u64>,
    duration: Option<String>,
    kind: Option<&'s str>,
    rank: Option<toml::Value>,
}

#[derive(Serialize)]
struct StepEntry {
    who: u64,
    amount: u64,
    wait_ms: u64,
    action: &'static str,
}

pub(super) fn text(schedule: &Schedule) -> String {
    let Schedule { seed, is_simulated, date, entries, failure, run } = schedule;
    let comment = if failure.is_some() { SAVED_COMMENT } else { SCHEDULE_COMMENT };
    let date = (*date != Date::UNNAMED).then(|| date.to_string());
    let mut sections = vec![to_toml(Head { version: VERSION, seed: *seed, simulated: *is_simulated, date })];
    sections.extend(failure.iter().map(|failure| section("failure", failure)));
    sections.extend(entries.iter().map(|(injection, anchor)| entry_section(injection, anchor.as_ref())));
    if *run != SavedRun::default() {
        sections.push(section("run", run));
    }
    format!("# {comment}\n{}", sections.join("\n"))
}

fn entry_section(injection: &Injection, anchor: Option<&Anchor>) -> String {
    let Injection { rule, effect } = injection;
    let conditions = Entry {
        at: rule.at.as_deref(),
        anchor,
        test: rule.test.as_deref(),
        cluster: rule.cluster.as_deref(),
        peer: rule.peer.as_deref(),
        incarnation: rule.incarnation,
        nth: rule.nth,
        per_million: rule.per_million,
        limit: rule.limit,
        ..Entry::default()
    };
    let point = Some(rule.point.name());
    let ns = rule.duration_ns;
    let duration = Some(if ns % 1_000_000 == 0 { format!("{}ms", ns / 1_000_000) } else { format!("{ns}ns") });
    let ranked = |rank: Option<u64>| Some(rank.map_or(RANDOM.into(), |rank| toml::Value::Integer(rank as i64)));
    let entry = match *effect {
        Effect::Step(Step { action, who, amount, wait_ms }) => {
            return section(table(injection), [StepEntry { who, amount, wait_ms, action: action.name() }]);
        }
        Effect::Delay => Entry { point, duration, ..conditions },
        Effect::DelayTest => Entry { point, task: Some("test"), duration, ..conditions },
        Effect::Preempt { rank } => Entry { point, rank: ranked(rank), ..conditions },
        Effect::PreemptTask { rank, with_test } => {
            Entry { task: Some(if with_test { "async" } else { "spawned" }), rank: ranked(rank), ..conditions }
        }
        Effect::Network(fault) => {
            Entry { duration: duration.filter(|_| ns > 0), kind: Some(fault.name()), ..conditions }
        }
        Effect::Pause => Entry { duration, ..conditions },
        Effect::Stall => Entry { task: Some("all"), duration, ..conditions },
        Effect::PauseTask => Entry { task: Some("spawned"), duration, ..conditions },
        Effect::Choose { kind, salt } => Entry { salt: Some(salt), kind: Some(kind.name()), ..conditions },
    };
    section(table(injection), [entry])
}

/// `value` as the table `[name]`, or an array as tables `[[name]]`.
fn section(name: &str, value: impl Serialize) -> String {
    to_toml(BTreeMap::from([(name, value)]))
}

fn to_toml(table: impl Serialize) -> String {
    toml::to_string(&table).expect("TOML has a form for each type of a schedule")
}
