//! Screens a scenario with a lean run, whose trace lacks locks, tasks, channels, timers and prints.
//!
//! Such a run can pass, or have a bug that a full run has already shown. Anything else is left to a full run.

use std::collections::BTreeSet;
use std::fs;
use std::sync::Mutex;
use std::time::Duration;

use peerscope_detect::finding::TEST_FAILED;
use peerscope_explore::plan::Injection;
use peerscope_format::vocabulary::Kind;
use peerscope_run::Error;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Allowance, Run};
use peerscope_trace::parallel::lock;

use super::batching::Batching;
use super::known::KnownBugs;
use crate::experiment::attempts::Attempts;
use crate::experiment::trial::{Failed, Setup, Trial};
use crate::verdict::Recording;

pub(super) struct Screen<'a> {
    /// After this long, a lean run gives way to a full one. Only that can be stopped as soon as it hangs.
    pub limit: Duration,
    pub known: &'a KnownBugs,
    pub batching: &'a Mutex<Batching>,
    /// The lines at which a lean run has ended with a long wait. The first such run for each was repeated in full.
    pub long_waits: &'a Mutex<BTreeSet<String>>,
}

impl Screen<'_> {
    /// Executes `plan` lean, and again in full if that is needed. Returns the run that counts.
    pub(super) fn execute(
        &self,
        attempts: &Attempts<'_>,
        setup: &Setup,
        plan: &[Injection],
    ) -> Result<(Trial, Recording), Error> {
        let allowance = attempts.run.allowance.map(|allowance| Allowance { each: self.limit, ..allowance });
        let may_batch = lock(self.batching).is_allowed();
        let run = Run { is_lean: true, may_batch, allowance, ..*attempts.run };
        let mut lean = Attempts { run: &run, ..attempts.clone() }.execute(setup, plan)?;
        let may_hang = self.add_long_waits(&lean);
        if !may_hang && self.suffices(&lean) {
            return Ok((lean, Recording::Lean));
        }

        // Its trace can be large, and only its result is still needed.
        lean.outcome.traces.clear();
        fs::remove_dir_all(attempts.folder).map_err(Error::at(attempts.folder))?;
        let full = attempts.execute(setup, plan)?;
        if lean.outcome.has_followed_others {
            lock(self.batching).compare(&lean, &full);
        }
        let recording = self.after_repetition(&lean, &full);
        Ok((full, recording))
    }

    /// Notes the lines at which the `lean` run has left a task blocked. Returns whether any of them is new.
    fn add_long_waits(&self, lean: &Trial) -> bool {
        let mut lines = lock(self.long_waits);
        let count_before = lines.len();
        for (trace, _) in lean.traces() {
            let waits = trace.events_with_field(&[Kind::Log], "long_wait");
            lines.extend(waits.filter_map(|wait| wait.src()).map(str::to_owned));
        }
        lines.len() > count_before
    }

    /// Whether a full run would add nothing to the `lean` one.
    fn suffices(&self, lean: &Trial) -> bool {
        let is_faithful = !lean.outcome.has_followed_others || lock(self.batching).is_trusted();
        let is_whole = lean.has_exited() && lean.outcome.flaw_of_recording().is_none();
        // Only a process's first scenario notes which files need their real times back, so a full run must write them again.
        let has_left_virtual_times = lean.outcome.has_followed_others && lean.outcome.has_written;
        if !is_faithful || !is_whole || has_left_virtual_times {
            return false;
        }
        let mut failures = lean.failed.iter().chain(&lean.beside);
        let has_only_known_bugs = self.known.cover(lean) && failures.all(|failed| self.recognizes(failed));
        lean.has_passed() || has_only_known_bugs
    }

    /// Whether a lean run is enough to tell that this failure is a known one.
    fn recognizes(&self, failed: &Failed) -> bool {
        // Behind a failed check without a cause, a full run may find a new deadlock.
        let (detector, _) = failed.cause.finding();
        let has_cause = detector.is_some_and(|name| name != TEST_FAILED);
        has_cause && failed.doubt.is_none() && self.known.contains(&failed.cause)
    }

    /// Returns whether the `full` run has settled the result of the `lean` one.
    fn after_repetition(&self, lean: &Trial, full: &Trial) -> Recording {
        let has_new_failure = lean.counting_causes().iter().any(|cause| !self.known.contains(cause));
        if !has_new_failure || full.failed.is_some() {
            return Recording::Repeated;
        }
        if full.outcome.end == End::Interrupted {
            return Recording::Unconfirmed;
        }
        if lean.outcome.has_followed_others && !lock(self.batching).is_allowed() {
            return Recording::FailedOnlyInBatch;
        }
        // A full run overrules a detector that has lacked events, but not the test's own checks.
        if lean.outcome.end.is_failure() { Recording::Unconfirmed } else { Recording::Repeated }
    }
}
