//! Gives a lab's runs under `-race` entries of their own, so that its other runs can do without the race detector.
//!
//! The detector makes a lab many times slower. It needs only one run in which both accesses happen, while other bugs
//! need many runs.

use std::collections::VecDeque;
use std::{fs, mem};

use peerscope_detect::detect::registry;
use peerscope_explore::tuning::suite as tuning;

use super::context::Context;
use super::kind::RunKind;
use super::state::State;
use super::test::{Role, Searched, failures};

/// Adds the entry with the race detector for the test at `index`, which has just had its first run.
///
/// Does nothing unless this search keeps the race detector out of its usual runs, and the test has finished a run but has no
/// such entry yet.
pub(super) fn add_entry(context: &Context<'_>, state: &mut State, index: usize) {
    let test = &mut state.tests[index];
    let lacks_entry = test.role == Role::Test && test.race_entry.is_none();
    if !context.options.separates_race || !lacks_entry || test.runs() == 0 {
        return;
    }

    // The new entry takes over the saved data races.
    let planned = mem::take(&mut test.planned);
    let (saved_races, other_runs): (VecDeque<_>, _) =
        planned.into_iter().partition(|kind| is_saved_race(context, *kind));
    test.planned = other_runs;
    let has_saved_race = !saved_races.is_empty();
    let mut entry = Searched::new(test.id.clone(), saved_races, test.provoker.clone());
    entry.role = Role::Race;
    entry.planned.push_front(RunKind::First);

    let share = &state.shares.tests[index];
    let weight = share.weight * tuning::RACE_WEIGHT;
    let cost = share.usual().unwrap_or_default() * tuning::RACE_SLOWDOWN;
    let must_run = has_saved_race || cost <= context.part_of_time(tuning::RACE_RUN_SHARE);
    // Without a guess of its time, it gets a first run ahead of the others.
    let guess = if must_run { None } else { Some(cost) };

    let race_index = state.add(entry, weight, guess);
    state.tests[index].race_entry = Some(race_index);
    // A test with few runs gets extra time. This entry should not, so it starts as if it had had enough.
    state.shares.tests[race_index].earlier_runs = tuning::FEW_RUNS;
}

/// Whether a run of this kind replays a saved data race, which only the race detector can see.
fn is_saved_race(context: &Context<'_>, kind: RunKind) -> bool {
    let RunKind::Saved(index) = kind else { return false };
    let Some(failure) = &context.saved[index].failure else { return false };
    failure.detector.as_deref() == Some(registry::DATA_RACE)
}

/// Merges each entry with the race detector and the usual entry of its test, so that the report has the test once. Returns a
/// "not checked" line for the tests that have had no run with the detector, if there are any.
pub(super) fn merge(tests: &mut [Searched]) -> Option<String> {
    // A test that cannot be simulated has run without the detector.
    let in_real_time = tests.iter().filter(|test| test.real_time.is_some() && !test.is_replaced);
    let mut unchecked = Vec::from_iter(in_real_time.map(|test| test.id.to_string()));
    for index in 0..tests.len() {
        let Some(race_index) = tests[index].race_entry.take() else { continue };
        let Ok([test, race]) = tests.get_disjoint_mut([index, race_index]) else { continue };
        if race.runs() == 0 {
            unchecked.push(test.id.to_string());
        }
        // The entry that is kept provides the counts of runs. For a data race, those must be the runs that could show it.
        let fails_only_with_detector = race.result().is_failure() && !test.result().is_failure();
        if fails_only_with_detector {
            absorb(race, test);
        } else {
            absorb(test, race);
        }
    }
    gap(&unchecked)
}

/// Lets the entry `kept` stand for the `other` entry of the same test, and moves the failures to it.
fn absorb(kept: &mut Searched, other: &mut Searched) {
    other.is_replaced = true;
    kept.sightings.merge(mem::take(&mut other.sightings));
    kept.ledger.excused.append(&mut other.ledger.excused);
    for done in mem::take(&mut other.ledger.failures) {
        // As a repeat, it does not add to the independent runs of `kept`.
        if let Some(repeated) = failures::count(kept, RunKind::Again(0), done) {
            let _ = fs::remove_dir_all(repeated.folder);
        }
    }
}

/// Returns the gap for the `unchecked` tests, which have had no run with the race detector.
fn gap(unchecked: &[String]) -> Option<String> {
    let (first, rest) = unchecked.split_first()?;
    let more = if rest.is_empty() { String::new() } else { format!(" and {} more tests", rest.len()) };
    Some(format!("data races in {first}{more}, because `-race` makes a run too slow; with -n, every run has it"))
}
