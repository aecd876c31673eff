//! Groups the failures of a search by their cause, across tests and assertions, and puts the worst first.

use std::collections::BTreeMap;

use super::summary::{Found, Summary, Test};
use crate::detect::registry;
use crate::engine::{Verdict, schedules};
use crate::explore::schedule::Sources;
use crate::explore::{code_at, is_test_code};
use crate::report::twin::CauseKind;
use crate::runner::target::TestId;

/// The failures that have one cause. There is at least one, and the clearest comes first.
pub(super) struct Bug<'s>(pub(super) Vec<(&'s Test, &'s Found)>);

impl<'s> Bug<'s> {
    pub(super) fn first(&self) -> (&'s Test, &'s Found) {
        self.0[0]
    }

    /// Returns each of its tests once.
    pub(super) fn tests(&self) -> Vec<&'s Test> {
        BTreeMap::from_iter(self.0.iter().map(|(test, _)| (&test.id, *test))).into_values().collect()
    }
}

/// What is equal for the failures of one bug.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key<'s> {
    /// A finding with its line.
    Finding(String),
    /// A broken rule of Raft: its detector, and the file and the name of the function.
    Rule(&'static str, String, String),
    /// The file and the name of a deciding choice.
    Choice(String, String),
    /// Without a line, two tests need not fail for the same reason.
    Test(&'s TestId, String),
}

pub(super) fn of(summary: &Summary) -> Vec<Bug<'_>> {
    let sources = schedules::sources(summary.source_root.as_deref());
    let mut failures =
        Vec::from_iter(summary.tests.iter().flat_map(|test| test.new_failures().map(move |it| (test, it))));
    failures.sort_by_key(|(_, found)| rank(&found.run.verdict));
    let mut bugs = Vec::new();
    let mut places = BTreeMap::new();
    for (test, found) in failures {
        let verdict = &found.run.verdict;
        let keys = Vec::from_iter([key(&test.id, verdict, &sources)].into_iter().chain(rule(verdict, &sources)));
        let place = keys.iter().find_map(|key| places.get(key).copied()).unwrap_or(bugs.len());
        for key in keys {
            places.entry(key).or_insert(place);
        }
        if place == bugs.len() {
            bugs.push(Bug(Vec::new()));
        }
        bugs[place].0.push((test, found));
    }
    bugs
}

/// Proved bugs come first, and then the other failures by the pause that they need.
fn rank(verdict: &Verdict) -> impl Ord + use<> {
    let pause_ns = match &verdict.deciding {
        Some(cause) => (cause.margin_ms.unwrap_or(0.0) * 1e6) as u64,
        None => verdict.paused_ns,
    };
    (
        !verdict.is_proved(),
        pause_ns,
        verdict.provocation.story.is_none(),
        verdict.deciding.is_none(),
        verdict.provocation.needed,
    )
}

fn key<'s>(test: &'s TestId, verdict: &Verdict, sources: Sources<'_>) -> Key<'s> {
    let line = verdict.failure.as_ref().and_then(|(cause, _)| cause.finding().1);
    match choice(verdict, sources) {
        Some((file, name)) => Key::Choice(file, name),
        // One wrong line can break several rules.
        None if let Some(line) = line.filter(|_| verdict.is_proved() || test.is_scenario()) => {
            Key::Finding(line.into())
        }
        None if line.is_some() => Key::Finding(verdict.cause()),
        None => Key::Test(test, verdict.cause()),
    }
}

/// One missing check in a handler breaks the same rule at each line that follows it.
fn rule(verdict: &Verdict, sources: Sources<'_>) -> Option<Key<'static>> {
    let (detector, line) = verdict.failure.as_ref()?.0.finding();
    // `invalid-step` stands for many rules.
    let detector = registry::find(detector?).filter(|it| it.matches("raft") && it.name != "invalid-step")?.name;
    let (function, _) = code_at(line?, sources)?;
    Some(Key::Rule(detector, line?.rsplit_once(':')?.0.into(), function))
}

/// Returns the file of the choice that decides a failed assertion, and a name for it that survives edits elsewhere.
pub(super) fn choice(verdict: &Verdict, sources: Sources<'_>) -> Option<(String, String)> {
    let (detector, line) = verdict.failure.as_ref()?.0.finding();
    let is_crash = detector == Some("task-panicked") && line.is_some_and(|at| !is_test_code(at, sources));
    let cause = verdict.deciding.as_ref().filter(|_| !verdict.is_proved() && !is_crash)?;
    let (at, kind) = (cause.limit.as_ref().or(cause.src.as_ref())?, cause.kind.label());
    let name = match code_at(at, sources) {
        // A preemption anywhere in the window of a race has the same effect.
        Some((function, _)) if cause.kind == CauseKind::Order => format!("{kind} in {function}"),
        Some((function, text)) => format!("{kind} in {function}: {text}"),
        None => format!("{kind} at {at}"),
    };
    Some((at.rsplit_once(':')?.0.into(), name))
}
