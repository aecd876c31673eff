//! Looks for a race on plain memory that a change has put in the place of the known one.
//!
//! A simulation switches tasks only where they synchronize, so it never splits two plain accesses. Go's race detector
//! shows whether a real machine can.

use std::collections::BTreeSet;
use std::time::Duration;

use peerscope_explore::change::Change;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Allowance, Target};
use peerscope_run::{Error, cache};

use super::{Comparison, Known, Races};
use crate::series::Try;
use crate::vocabulary::Kind;

/// The race detector needs only one run in which both accesses happen, in any order.
const MOST_RUNS: usize = 100;

impl Comparison {
    /// Looks for a data race at a line that `change` has added, or at which `known` was reported.
    /// `new` must be built with the race detector.
    pub(crate) fn data_race(&self, new: &dyn Target, known: &Known, change: &Change) -> Result<Races, Error> {
        let (aim, time) = (self.aim(known, new.session(), change), self.time.mul_f64(tuning::RECHECK_SHARE));
        let series =
            self.series(new, &format!("races-{}", cache::key(&known.cause)), self.provoker(new, &[]).ignoring_others());
        let series = series.allowing(Allowance { each: time, until: Duration::MAX });
        let end = new.now() + self.time.mul_f64(tuning::EXTRA_SHARE);
        let mut result = Races::Unchecked("no run with `-race` has finished");
        for _ in 0..MOST_RUNS.min(self.most_runs) {
            if new.now() >= end || new.session().is_interrupted() {
                break;
            }
            let done = match series.run(Try::Around(&aim, None)) {
                Err(Error::Refused(_)) => break,
                done => done?,
            };
            // The detector also reports a send that races with a close. The simulation has tried both orders of those.
            let kinds = [Kind::ChanSend, Kind::ChanSent, Kind::ChanClose];
            let operations = done.outcome.traces.iter().flat_map(|trace| trace.events_of(&kinds));
            let channels = BTreeSet::from_iter(operations.filter_map(|event| event.src()));
            let findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
            let found = findings.filter(|it| it.detector == "data-race").find_map(|race| {
                let lines = BTreeSet::from_iter(race.witnesses.iter().filter_map(|it| it.src.as_deref()));
                let is_relevant = lines.iter().any(|line| aim.is_new_or_failing(line)) && !lines.is_subset(&channels);
                is_relevant.then(|| Vec::from_iter(lines).join(" and "))
            });
            if done.outcome.end != End::Interrupted {
                result = Races::NoneKnown;
            }
            series.add(done);
            if let Some(lines) = found {
                return Ok(Races::Found(lines));
            }
        }
        Ok(result)
    }
}
