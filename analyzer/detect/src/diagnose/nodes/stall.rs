//! Compares a cluster that does not recover with the same cluster before its first fault.

use std::cmp::Reverse;

use peerscope_format::vocabulary::Kind;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::diagnose::finding::Finding;
use crate::facts::{Facts, Wait, WaitOn};
use crate::model::{Event, EventId};

const MOST_MESSAGES: usize = 4;
const MOST_WAITS: usize = 3;
const FEWEST_REPEATS: usize = 3;
const LONGEST_MESSAGE: usize = 160;

/// Shows what the nodes keep logging, and where they stay blocked, unless they did so while they were healthy.
pub(super) fn show(
    facts: &Facts<'_>,
    (healthy, quiet): (EventId, Event<'_>),
    failure: Event<'_>,
    finding: &mut Finding,
) {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    // What ends in the first half of the wait is part of a normal recovery.
    let middle = quiet.ts().midpoint(failure.ts());
    let is_of_node = |it: &Event<'_>| it.test() == failure.test() && it.peer().is_some() && it.src().is_some();
    let logs = || trace.events_of(&[Kind::Log]).filter(is_of_node).filter(|it| !it.is_of_search());
    let usual = FxHashSet::from_iter(logs().take_while(|it| it.id() < healthy).map(Event::src));
    let mut repeated = FxHashMap::<_, (usize, Event<'_>)>::default();
    for log in logs().filter(|it| it.ts() > middle && it.id() < failure.id() && !usual.contains(&it.src())) {
        repeated.entry(log.src()).or_insert((0, log)).0 += 1;
    }
    let mut repeated = Vec::from_iter(repeated.into_values().filter(|(count, _)| *count >= FEWEST_REPEATS));
    repeated.sort_by_key(|(count, first)| (Reverse(*count), first.id()));
    for (count, first) in repeated.into_iter().take(MOST_MESSAGES) {
        let message = String::from_iter(first.field("msg").unwrap_or("").chars().take(LONGEST_MESSAGE));
        let name = words.actor(first.id());
        finding.witness(first.id(), format!("{name} logs {message:?}; this line logs {count} times from here on"));
    }

    let line = |wait: &Wait| trace.event(wait.begin).src();
    let mut lines = FxHashSet::default();
    let mut stuck = Vec::new();
    for wait in facts.waits().all().iter().filter(|wait| !matches!(wait.on, WaitOn::Sleep { .. })) {
        if wait.covers(healthy) {
            lines.insert(line(&wait));
        } else if wait.covers(failure.id()) {
            let begin = trace.event(wait.begin);
            let is_stuck = is_of_node(&begin) && begin.ts() < middle && !facts.stops().killed(begin, failure.id());
            stuck.extend(is_stuck.then_some(wait));
        }
    }
    for wait in stuck.iter().filter(|wait| lines.insert(line(wait))).take(MOST_WAITS) {
        finding.witness(wait.begin, format!("{}, from here until the failure", words.waiting(facts, wait)));
    }
}
