//! Looks for a race on plain memory that a change has put in the place of the known one.
//!
//! A simulation switches tasks only where they synchronize, so it never splits two plain accesses. Go's race detector
//! shows whether a real machine can.

use std::collections::BTreeSet;
use std::time::Duration;

use peerscope_detect::detect::registry;
use peerscope_explore::aim::Aim;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_format::vocabulary::Kind;
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Allowance, Target};
use peerscope_run::{Error, cache};

use super::{Comparison, Known, Races};
use crate::series::Try;

/// The race detector needs only one run in which both accesses happen, in any order.
const MOST_RUNS: usize = 100;

impl Comparison {
    /// Looks for a data race at a line that the change has added, or at which `known` was reported.
    /// `new` must be built with the race detector.
    pub(crate) fn data_race(&self, new: &dyn Target, known: &Known) -> Result<Races, Error> {
        let aim = self.aim(known, new.session(), &known.change);
        let name = format!("races-{}", cache::key(&known.cause));
        let series = self.series(new, &name, self.provoker(&[]).ignoring_others());
        let time_for_each = self.time.mul_f64(tuning::RECHECK_SHARE);
        let series = series.allowing(Allowance { each: time_for_each, until: Duration::MAX });

        let end = new.now() + self.time.mul_f64(tuning::EXTRA_SHARE);
        // Only a run that gets to its end can show that there is no race.
        let mut result = Races::Unchecked("no run with `-race` has finished");
        for _ in 0..MOST_RUNS.min(self.most_runs) {
            if new.now() >= end || new.session().is_interrupted() {
                break;
            }
            let done = match series.run(Try::Around(&aim, None)) {
                Err(Error::Refused(_)) => break,
                done => done?,
            };
            let race = relevant_race(&done.outcome, &aim);
            if done.outcome.end != End::Interrupted {
                result = Races::NoneKnown;
            }
            series.add(done);
            if let Some(lines) = race {
                return Ok(Races::Found(lines));
            }
        }
        Ok(result)
    }
}

/// Returns the lines of a data race in a run, if one of them is new or is where the failure of `aim` was reported.
fn relevant_race(outcome: &Outcome, aim: &Aim) -> Option<String> {
    // The detector also reports a send that races with a close. The simulation has tried both orders of those.
    let kinds = [Kind::ChanSend, Kind::ChanSent, Kind::ChanClose];
    let operations = outcome.traces.iter().flat_map(|trace| trace.events_of(&kinds));
    let channel_lines = BTreeSet::from_iter(operations.filter_map(|event| event.src()));

    let findings = outcome.reports.iter().flat_map(|report| &report.findings);
    for race in findings.filter(|finding| finding.detector == registry::DATA_RACE) {
        let lines = BTreeSet::from_iter(race.witnesses.iter().filter_map(|witness| witness.src.as_deref()));
        let is_relevant = lines.iter().any(|line| aim.is_new_or_failing(line));
        if is_relevant && !lines.is_subset(&channel_lines) {
            return Some(Vec::from_iter(lines).join(" and "));
        }
    }
    None
}
