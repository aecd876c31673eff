//! Gives a lab's runs under `-race` entries of their own, so that its other runs can do without the race detector.
//!
//! The detector makes a lab many times slower. It needs only one run in which both accesses happen, while other bugs
//! need many runs.

use std::{fs, mem};

use peerscope_explore::tuning::suite as tuning;

use super::step::Step;
use super::test::{Role, Searched};
use super::{State, Suite};

impl Suite<'_> {
    /// Adds the entry with the race detector for the test at `index`, which has just had its first run.
    pub(super) fn add_race(&self, state: &mut State, index: usize) {
        let test = &mut state.tests[index];
        if !self.options.separates_race || test.role != Role::Test || test.runs() == 0 || test.race_entry.is_some() {
            return;
        }
        let needs_detector = |step: &Step| {
            let failure = if let Step::Saved(saved) = step { self.saved[*saved].failure.as_ref() } else { None };
            failure.is_some_and(|it| it.detector.as_deref() == Some("data-race"))
        };
        let (saved, others) = mem::take(&mut test.steps).into_iter().partition(needs_detector);
        test.steps = others;
        test.race_entry = Some(state.shares.tests.len());
        let mut entry = Searched::new(test.id.clone(), saved, test.provoker.clone());
        let share = &state.shares.tests[index];
        let cost = share.usual().unwrap_or_default() * tuning::RACE_SLOWDOWN;
        let must_run = cost <= self.options.time.mul_f64(tuning::RACE_RUN_SHARE) || !entry.steps.is_empty();
        entry.role = Role::Race;
        entry.steps.push_front(Step::First);
        state.shares.add(share.weight * tuning::RACE_WEIGHT, (!must_run).then_some(cost));
        // Its few runs do not entitle it to more time.
        state.shares.tests[state.tests.len()].earlier_runs = tuning::FEW_RUNS;
        state.tests.push(entry);
    }
}

/// Leaves one entry for each test to the report. Returns what the race detector has not seen.
pub(super) fn merge(tests: &mut [Searched]) -> Option<String> {
    let in_real_time = tests.iter().filter(|test| test.real_time.is_some() && !test.is_replaced);
    let mut unchecked = Vec::from_iter(in_real_time.map(|test| test.id.to_string()));
    for index in 0..tests.len() {
        let Some(other) = tests[index].race_entry.take() else { continue };
        let Ok([test, race]) = tests.get_disjoint_mut([index, other]) else { continue };
        if race.runs() == 0 {
            unchecked.push(test.id.to_string());
        }
        // The counts of a data race are those of the runs that could show it.
        let (kept, merged) =
            if race.result().is_failure() && !test.result().is_failure() { (race, test) } else { (test, race) };
        merged.is_replaced = true;
        kept.sightings.merge(mem::take(&mut merged.sightings));
        kept.ledger.excused.append(&mut merged.ledger.excused);
        for done in mem::take(&mut merged.ledger.failures) {
            if let Some(repeated) = kept.count(Step::Again(0), done) {
                let _ = fs::remove_dir_all(repeated.folder);
            }
        }
    }
    let more = if unchecked.len() > 1 { format!(" and {} more tests", unchecked.len() - 1) } else { String::new() };
    Some(format!(
        "data races in {}{more}, because `-race` makes a run too slow; with -n, every run has it",
        unchecked.first()?
    ))
}
