//! Runs the old tests with the new program, if both have changed.
//!
//! A new test may simply avoid a bug that the program still has: it no longer calls its check, or turns on an option.

use std::slice;

use peerscope_explore::change::Change;
use peerscope_run::Error;
use peerscope_run::session::was_any_interrupted;

use super::Steps;
use super::build::{DocTests, Version};
use crate::compare::{Known, OldTests};
use crate::versions::Files;

impl Steps<'_> {
    /// Notes for each failure that is gone whether the new program still has it with the old tests.
    ///
    /// The failures were measured in this `form` of the old version, unless its tests have missed them.
    pub(super) fn try_old_tests(&mut self, form: &Files) -> Result<(), Error> {
        let due = self.gone(|_| true);
        if due.is_empty() || !self.have_tests_changed() {
            return Ok(());
        }
        let Some(files) = self.versions.new_with_old_tests() else { return Ok(()) };
        for index in &due {
            self.answer.evidence.known[*index].observed.old_tests = OldTests::Unchecked;
        }
        if !self.may_go_on() {
            self.note_unchecked(&format!("the time was over; {}", self.comparison.advice()));
            return Ok(());
        }
        let mixed = match self.setup.try_build(self.versions, "old", slice::from_ref(&files), DocTests::Skip)? {
            Ok((mixed, _form)) => mixed,
            Err(not_built) => {
                self.note_unchecked(&format!("they do not build with it ({})", not_built.first_error()));
                return Ok(());
            }
        };

        // 1. Look for each failure with its own test.
        for index in due {
            let is_missed = self.answer.evidence.known[index].is_missed_by_new_tests;
            let measured_in = if is_missed { &self.versions.old } else { form };
            let change = self.versions.change_between(measured_in, &files, &mixed.source_root);
            self.try_failure(index, &mixed, &change)?;
        }

        // 2. The edit may also silence a test whose failure nobody has seen yet. A lab's tests take too long for that.
        let known = &self.answer.evidence.known;
        let is_lab = known.iter().any(Known::is_in_lab);
        let has_failed = known.iter().any(|known| known.observed.old_tests == OldTests::Fail);
        if !is_lab && !has_failed && self.may_go_on() {
            self.search_old_tests(&mixed)?;
        }
        Ok(())
    }

    /// Whether the code of a test has changed, or data without which a failure does not happen.
    fn have_tests_changed(&self) -> bool {
        let evidence = &self.answer.evidence;
        let has_edited_code = self.versions.edits_tests();
        let has_missed_failure = evidence.known.iter().any(|known| known.is_missed_by_new_tests);
        !evidence.has_same_program && (has_edited_code || has_missed_failure)
    }

    /// Looks for the known failure with this `index` in the `mixed` version, to which `change` leads.
    fn try_failure(&mut self, index: usize, mixed: &Version<'_>, change: &Change) -> Result<(), Error> {
        let target = mixed.launcher.target();
        let known = &mut self.answer.evidence.known[index];
        let has_failure = self
            .comparison
            .timed(target, |comparison| comparison.within("mixed").has_failure(target, &known.saved, change))?;
        match has_failure {
            Some(true) => known.observed.old_tests = OldTests::Fail,
            Some(false) => known.observed.old_tests = OldTests::Pass,
            None => {
                let why = format!("too few of their runs have finished to rule out {}", known.cause);
                self.note_unchecked(&why);
            }
        }
        Ok(())
    }

    /// Searches the tests of the `mixed` version briefly, and reports a failure that the new tests do not have.
    fn search_old_tests(&mut self, mixed: &Version<'_>) -> Result<(), Error> {
        let target = mixed.launcher.target();
        let failures = self.comparison.timed(target, |comparison| comparison.within("mixed").search_briefly(target))?;
        for done in failures {
            let test = done.verdict.owner.test.as_deref();
            let still_fails = self.answer.failures.iter().any(|failure| failure.verdict.owner.test.as_deref() == test);
            if !still_fails {
                let test = test.unwrap_or("test");
                self.answer.costs.push(format!("the old {test} fails with the new program: {}", done.verdict.cause()));
            }
        }
        Ok(())
    }

    fn note_unchecked(&mut self, why: &str) {
        if !was_any_interrupted() {
            self.answer.evidence.notes.push(format!("not checked: the old tests with the new program, because {why}"));
        }
    }
}
