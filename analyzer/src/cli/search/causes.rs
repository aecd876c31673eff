//! Groups the failures of a search by their cause, across tests and assertions, and puts the worst first.

use std::collections::BTreeMap;

use super::summary::{Found, Summary, Test};
use crate::engine::{Verdict, schedules};
use crate::explore::schedule::Sources;
use crate::explore::{function_at, is_test_code};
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
    /// A kind of deciding choice, and its place.
    Choice(&'static str, String),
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
        let place = *places.entry(key(&test.id, &found.run.verdict, &sources)).or_insert(bugs.len());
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
    let (detector, line) = verdict.failure.as_ref().map(|(cause, _)| cause.finding()).unwrap_or_default();
    let is_crash = detector == Some("task-panicked") && line.is_some_and(|at| !is_test_code(at, sources));
    if !verdict.is_proved()
        && !is_crash
        && let Some(cause) = &verdict.deciding
        && let Some(at) = cause.limit.as_ref().or(cause.src.as_ref())
    {
        // A preemption anywhere in the window of a race has the same effect.
        let function = if cause.kind == CauseKind::Order { function_at(at, sources) } else { None };
        return Key::Choice(cause.kind.label(), function.unwrap_or_else(|| at.clone()));
    }
    if line.is_some() { Key::Finding(verdict.cause()) } else { Key::Test(test, verdict.cause()) }
}
