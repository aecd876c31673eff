//! The steps of `confirm --thorough`. Each needs another build.

use std::path::Path;
use std::slice;

use peerscope_explore::change::Change;
use peerscope_run::session::was_any_interrupted;
use peerscope_run::{Error, go};

use super::Steps;
use super::build::Setup;
use crate::bugs::List;
use crate::compare::{Evidence, Known, Races};
use crate::judge::doubt::{self, FixDoubt};
use crate::judge::fix::{self, Status};
use crate::results::fix::Answer;

impl Steps<'_> {
    /// A simulation never splits two plain accesses. So if the old version passes, the change may fix a data race.
    pub(crate) fn repeat_with_race_detector(&mut self, here: &Path) -> Result<(), Error> {
        let Answer { evidence, failures, names, pause, .. } = &self.answer;
        let has_passed =
            matches!(doubt::of(evidence), Some(FixDoubt::OldVersionPasses { runs: 1.. })) && failures.is_empty();
        let change = self.versions.change(&self.versions.old, here);
        let is_due = has_passed && (!change.has_same_program() || change.edits_tests()) && self.may_go_on();
        let Some(command) = go::with_race_detector(&self.setup.command).filter(|_| is_due) else { return Ok(()) };
        // A later search without `-race` could not repeat what this finds.
        let setup = &Setup { command, uses_list: false, ..self.setup.clone() };
        if setup.try_build(self.versions, "new", slice::from_ref(&self.versions.new), false)?.is_err() {
            self.answer.evidence.notes.push("not checked: data races, because `-race` does not build here".into());
            return Ok(());
        }
        let answer = Answer { names: names.clone(), pause: *pause, ..Answer::default() };
        let mut steps = Steps { setup, comparison: self.comparison.within("race"), versions: self.versions, answer };
        steps.take_all(List::default(), here, None)?;
        self.comparison.used = steps.comparison.used;
        let note = if steps.answer.evidence.known.is_empty() {
            format!("the old version has also passed {} runs with `-race`", steps.answer.evidence.old_runs)
        } else {
            self.answer = Answer { open: std::mem::take(&mut self.answer.open), ..steps.answer };
            "the old version passed without `-race`, so these runs had that flag".into()
        };
        self.answer.evidence.notes.push(note);
        Ok(())
    }

    /// Returns the positions of those failures that are gone and wanted, unless the user has interrupted.
    fn gone(&self, is_wanted: impl Fn(&Known) -> bool) -> Vec<usize> {
        let evidence = &self.answer.evidence;
        let is_due = |it: &Known| is_wanted(it) && fix::status(it, evidence) == Status::Gone && !was_any_interrupted();
        (0..evidence.known.len()).filter(|index| is_due(&evidence.known[*index])).collect()
    }

    /// A new test may simply avoid a race that the program still has, for example by turning on an option.
    pub(crate) fn try_old_tests(&mut self, change: &Change) -> Result<(), Error> {
        let due = self.gone(|known| known.may_be_in_program() && (change.edits_tests() || known.is_race()));
        let Some(files) = self.versions.new_with_old_tests().filter(|_| !due.is_empty()) else { return Ok(()) };
        let Ok((mixed, _)) = self.setup.try_build(self.versions, "old", slice::from_ref(&files), false)? else {
            return Ok(());
        };
        for index in due {
            let (target, known) = (mixed.launcher.target(), &mut self.answer.evidence.known[index]);
            known.observed.fails_with_old_tests =
                self.comparison.timed(target, |it| it.has_failure(target, &known.saved, change))? == Some(true);
        }
        Ok(())
    }

    pub(crate) fn look_for_data_races(&mut self, change: &Change) -> Result<(), Error> {
        let due = self.gone(|known| known.is_race() && !change.has_same_program());
        let Some(command) = go::with_race_detector(&self.setup.command).filter(|_| !due.is_empty()) else {
            return Ok(());
        };
        let setup = Setup { command, ..self.setup.clone() };
        let built = setup.try_build(self.versions, "new", slice::from_ref(&self.versions.new), false)?;
        let Evidence { known, notes, .. } = &mut self.answer.evidence;
        for index in due {
            known[index].observed.races = match built.as_ref().map(|(new, _)| new.launcher.target()) {
                Ok(new) => self.comparison.timed(new, |it| it.data_race(new, &known[index], change))?,
                Err(_) => Races::Unchecked("`-race` does not build here"),
            };
            if let Races::Unchecked(why) = known[index].observed.races
                && !was_any_interrupted()
            {
                notes.push(format!("not checked: data races, because {why}"));
                break;
            }
        }
        Ok(())
    }
}
