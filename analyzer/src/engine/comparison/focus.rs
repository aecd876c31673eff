//! Finds out which of several known failures a change may be about.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use super::Comparison;
use crate::engine::saved::Saved;
use crate::engine::schedules;
use crate::engine::series::Try;
use crate::explore::aim::Aim;
use crate::explore::change::Change;
use crate::explore::tuning::confirm as tuning;
use crate::runner::Error;
use crate::runner::target::{Allowance, Presence, Target};

impl Comparison {
    /// Replays the `saved` failures in the `new` version. Removes and returns those that it has too, unless all are.
    pub(crate) fn take_remaining(&self, new: &dyn Target, saved: &mut Vec<Saved>) -> Result<Vec<Saved>, Error> {
        let sources = schedules::sources(new.session().source_root());
        let aim = |saved: &Saved| Aim::new(&saved.schedule, &sources, &Change::default());
        let is_selected = |saved: &Saved| {
            saved.schedule.is_simulated
                && aim(saved).test().is_some_and(|test| new.presence(test) == Presence::Selected)
        };
        let aims = Vec::from_iter(saved.iter().filter(|saved| is_selected(saved)).map(aim));
        if aims.len() < 2 {
            return Ok(Vec::new());
        }
        let each = self.time.mul_f64(tuning::RECHECK_SHARE);
        let end = new.now() + each + self.overtime.mul_f64(tuning::FOCUS_OVERTIME);
        let series = self.series(new, "focus", self.provoker(new, &[]).screening());
        let series = series.allowing(Allowance { each, until: Duration::MAX });
        let mut found = BTreeSet::new();
        for aim in aims.iter().take_while(|_| new.now() < end) {
            let outcome = match series.run(Try::Exact(aim)) {
                Err(Error::Refused(_)) => continue,
                done => done?.outcome,
            };
            let findings = outcome.reports.iter().flat_map(|report| &report.findings);
            found.extend(findings.map(|finding| (finding.detector, finding.src().map(str::to_owned))));
        }
        let _ = fs::remove_dir_all(self.directory.join("focus"));
        let remains = |aim: &Aim| found.iter().any(|(detector, src)| aim.is_same(Some(detector), src.as_deref()));
        if aims.iter().all(remains) {
            return Ok(Vec::new());
        }
        Ok(saved.extract_if(.., |saved| is_selected(saved) && remains(&aim(saved))).collect())
    }
}
