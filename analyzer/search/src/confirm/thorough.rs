//! The steps of `confirm --thorough`. Each needs another build.

use std::path::Path;
use std::slice;

use peerscope_explore::change::Change;
use peerscope_run::session::was_any_interrupted;
use peerscope_run::{Error, go};

use super::Steps;
use super::build::{DocTests, Setup};
use crate::bugs::List;
use crate::compare::{Evidence, Races};
use crate::judge::doubt::{self, FixDoubt};
use crate::results::fix::Answer;

impl Steps<'_> {
    /// Repeats the whole comparison with `-race`, if the old version has passed without it.
    ///
    /// A simulation never switches tasks between two plain memory accesses. So if the old version passes, the change may fix a
    /// data race. This does nothing if the new version has failed, no code has changed, or the command cannot take `-race`.
    pub(crate) fn repeat_with_race_detector(&mut self, here: &Path) -> Result<(), Error> {
        let Answer { evidence, failures, names, pause, .. } = &self.answer;
        let has_old_passed = matches!(doubt::of(evidence), Some(FixDoubt::OldVersionPasses { runs: 1.. }));
        let change = self.versions.change(&self.versions.old, here);
        let changes_code = !change.has_same_program() || change.edits_tests();
        let is_due = has_old_passed && failures.is_empty() && changes_code;
        if !is_due || !self.may_go_on() {
            return Ok(());
        }
        let Some(command) = go::with_race_detector(&self.setup.command) else { return Ok(()) };

        // What this finds stays off the list of bugs, because a later search without `-race` could not repeat it.
        let setup = &Setup { command, uses_list: false, ..self.setup.clone() };
        let builds =
            setup.try_build(self.versions, "new", slice::from_ref(&self.versions.new), DocTests::Skip)?.is_ok();
        if !builds {
            self.answer.evidence.notes.push("not checked: data races, because `-race` does not build here".into());
            return Ok(());
        }
        let answer = Answer { names: names.clone(), pause: *pause, ..Answer::default() };
        let mut steps = Steps { setup, comparison: self.comparison.within("race"), versions: self.versions, answer };
        steps.take_all(List::default(), here, None)?;
        self.comparison.used = steps.comparison.used;

        // The second answer replaces the first only if the old version has now failed.
        if steps.answer.evidence.known.is_empty() {
            let runs = steps.answer.evidence.old_runs;
            self.answer.evidence.notes.push(format!("the old version has also passed {runs} runs with `-race`"));
        } else {
            // The second comparison had no list, so the open bugs come from the first.
            self.answer = Answer { open: std::mem::take(&mut self.answer.open), ..steps.answer };
            let note = "the old version passed without `-race`, so these runs had that flag";
            self.answer.evidence.notes.push(note.into());
        }
        Ok(())
    }

    /// Notes for each race that is gone whether Go's race detector finds a data race in its place.
    ///
    /// It stops with a note at the first one that cannot be checked. It does nothing if the command cannot take `-race`.
    pub(crate) fn look_for_data_races(&mut self, change: &Change) -> Result<(), Error> {
        let due = self.gone(|known| known.is_race() && !change.has_same_program());
        if due.is_empty() {
            return Ok(());
        }
        let Some(command) = go::with_race_detector(&self.setup.command) else { return Ok(()) };
        let setup = Setup { command, ..self.setup.clone() };
        let built = setup.try_build(self.versions, "new", slice::from_ref(&self.versions.new), DocTests::Skip)?;

        let Evidence { known: all, notes, .. } = &mut self.answer.evidence;
        for index in due {
            let known = &mut all[index];
            known.observed.races = match &built {
                Ok((new, _form)) => {
                    let target = new.launcher.target();
                    self.comparison.timed(target, |comparison| comparison.data_race(target, known))?
                }
                Err(_) => Races::Unchecked("`-race` does not build here"),
            };
            if let Races::Unchecked(why) = known.observed.races
                && !was_any_interrupted()
            {
                notes.push(format!("not checked: data races, because {why}"));
                break;
            }
        }
        Ok(())
    }
}
