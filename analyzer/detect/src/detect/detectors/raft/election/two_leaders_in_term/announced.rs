//! Judges the claims to lead that are guessed from the sentences of a log.

use std::collections::BTreeMap;

use peerscope_trace::model::{Dense, TestId};

use crate::describe::Words;
use crate::detect::gaps::guessed::is_of_unknown_test;
use crate::facts::{Claim, Facts, lines};
use crate::finding::{Class, Finding, Gap, Nature, Outcome};

const GAP: &str = "roles are guessed from sentences, so a leader that announces itself in other words is missed";
const SEVERAL_RUNS: &str = "terms that have several leaders, because the log may hold several runs or tests";
const ASSUMPTION: &str =
    "this assumes that each line is its peer's own, with that peer's term, and that all are of one cluster";

/// The winners of one election announce themselves within this time.
const MAX_APART_NS: u64 = 10_000_000_000;

/// Adds a warning about each of the `terms` that several peers claim, or a gap if those may be of different runs.
pub(super) fn judge<'c>(facts: &Facts<'_>, terms: impl Iterator<Item = &'c Vec<Claim>>, outcome: &mut Outcome) {
    let trace = facts.trace();
    let restarts = restarts(facts);
    let is_of_one_run = |claims: &&Vec<Claim>| {
        let [first, second] = [claims[0], claims[1]].map(|claim| trace.event(claim.event));
        let is_far_apart = second.ts().saturating_sub(first.ts()) > MAX_APART_NS;
        let has_started_over = restarts.get(&second.test()).is_some_and(|ts| *ts <= second.ts());
        !is_far_apart && !has_started_over && !is_of_unknown_test(first)
    };
    let (clashes, doubtful): (Vec<_>, Vec<_>) = terms.partition(is_of_one_run);
    outcome.findings.extend(clashes.into_iter().map(|claims| report(facts, claims)));
    outcome.gaps.push(Gap::everywhere(GAP));
    if !doubtful.is_empty() {
        outcome.gaps.push(Gap::everywhere(SEVERAL_RUNS));
    }
}

fn report(facts: &Facts<'_>, claims: &[Claim]) -> Finding {
    let trace = facts.trace();
    let [first, second] = [claims[0], claims[1]].map(|claim| trace.event(claim.event));
    let words = Words(trace);
    let peers = vec![claims[0].peer, claims[1].peer];
    let title = format!("{} both say that they lead term {}", words.peers(&peers), claims[0].term);
    let mut finding = Finding::new(Class::Happened, Nature::Habit, second.id(), title, ASSUMPTION);
    for line in [first, second] {
        finding.witness(line.id(), format!("{} logs `{}`", words.actor(line.id()), lines::text(line)));
    }
    finding.peers = peers;
    finding.term = Some(claims[0].term);
    finding
}

/// By test: the first time at which the term of a peer goes down, as it does when a cluster starts without its data.
fn restarts(facts: &Facts<'_>) -> BTreeMap<Option<TestId>, u64> {
    let mut restarts = BTreeMap::new();
    let mut terms = vec![None; facts.trace().peers().len()];
    for role in facts.roles().all().iter().filter(|role| role.term.is_some()) {
        if std::mem::replace(&mut terms[role.peer.index()], role.term) > role.term {
            let line = facts.trace().event(role.begin);
            restarts.entry(line.test()).or_insert(line.ts());
        }
    }
    restarts
}
