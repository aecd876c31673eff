//! Builds the old version for step 2 of `confirm`, and decides in which of its forms it is measured.
//!
//! The first form may be the old program with the new tests. If that shows nothing clear, or misses an open bug, the
//! old tests get a turn.

use std::mem;
use std::time::Duration;

use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::Error;
use peerscope_run::session::was_any_interrupted;

use super::Steps;
use super::build::DocTests;
use super::open::Listed;
use crate::compare::{Comparison, Evidence};
use crate::saved::Saved;
use crate::versions::{Files, Versions};

/// The old version, and the failures to look for in it.
pub(super) struct OldVersion<'a> {
    /// Its forms, of which the first that builds is used.
    pub forms: &'a [Files],
    /// The known failures that the new version has not repeated.
    pub pending: Vec<Saved>,
    pub listed: &'a Listed<'a>,
    /// A key of the command and its environment.
    pub circumstances: &'a str,
}

/// What one form of the old version has shown.
struct Examined<'a> {
    form: &'a Files,
    evidence: Evidence,
}

/// How a form of the old version gets its failures.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Finding {
    /// It is searched if none of the known ones happens.
    Search,
    OnlyKnown,
}

impl OldVersion<'_> {
    /// Returns the position of the form with the old tests, if the first form has the new ones.
    fn position_of_old_tests(&self, versions: &Versions) -> Option<usize> {
        let position = self.forms.iter().position(|form| *form == versions.old)?;
        (position > 0).then_some(position)
    }

    /// Returns the failures to start from in `form`, with what earlier commands have learned about them there.
    fn failures_for(&mut self, form: &Files, versions: &Versions) -> Vec<Saved> {
        self.listed.add_examinations(&mut self.pending, versions, form, self.circumstances);
        let mut saved = self.pending.clone();
        // The counts that an earlier `confirm` has kept are of the first form, and say nothing about another one.
        if *form != self.forms[0] {
            for failure in &mut saved {
                failure.counted = None;
            }
        }
        saved
    }
}

impl Steps<'_> {
    /// Measures the failures of the `old` version, and returns which of its forms has shown them.
    ///
    /// A form is one variant of its files: the old program with the new tests, or with its own.
    pub(super) fn examine_old<'a>(&mut self, mut old: OldVersion<'a>) -> Result<&'a Files, Error> {
        let forms = old.forms;

        // 1. Measure the first form that builds.
        let mut chosen = self.examine_form(&mut old, forms, "", Finding::Search)?;

        // 2. A commit can change the program too, while its fix is in the tests. Only the old tests show the failure then.
        let may_try_old_tests = *chosen.form == forms[0] && !was_any_interrupted();
        if may_try_old_tests && let Some(position) = old.position_of_old_tests(self.versions) {
            chosen = self.add_old_tests(chosen, &mut old, &forms[position..])?;
        }

        // 3. Explain why the old tests ran, if they had to. Then add what the replays in the new version have already shown.
        let Examined { form, mut evidence } = chosen;
        let has_any_failure = !evidence.known.is_empty() || !self.answer.evidence.recurred.is_empty();
        if has_any_failure && let Some(error) = &evidence.unbuilt_tests {
            let note = format!("the new tests do not build with the old program ({error}), so it ran with its own");
            evidence.notes.push(note);
        }
        let replayed = &mut self.answer.evidence;
        evidence.saved.splice(..0, replayed.saved.drain(..));
        evidence.recurred.append(&mut replayed.recurred);
        evidence.added_waits.append(&mut replayed.added_waits);
        evidence.set_aside[Evidence::NEW] = mem::take(&mut replayed.set_aside[Evidence::NEW]);
        self.answer.evidence = evidence;
        Ok(form)
    }

    /// Measures with the old tests what the new ones have missed in the old program, and returns the result to go on with.
    ///
    /// `candidates` are the forms of `old` that have the old tests.
    fn add_old_tests<'a>(
        &mut self,
        mut with_new_tests: Examined<'a>,
        old: &mut OldVersion<'a>,
        candidates: &'a [Files],
    ) -> Result<Examined<'a>, Error> {
        let measured_bugs = Vec::from_iter(with_new_tests.evidence.known.iter().filter_map(|known| known.bug));
        let is_missed = |bug: Option<u32>| bug.is_some_and(|number| !measured_bugs.contains(&number));

        // 1. Run the old tests: for any failure if the new ones have shown nothing clear, or else for the missed open bugs.
        let is_unclear = is_unclear(&with_new_tests.evidence);
        if !is_unclear {
            old.pending.retain(|failure| is_missed(failure.bug));
            if old.pending.is_empty() || !self.may_go_on() {
                return Ok(with_new_tests);
            }
        }
        let finding = if is_unclear { Finding::Search } else { Finding::OnlyKnown };
        let mut with_old_tests = self.examine_form(old, candidates, "old-tests", finding)?;
        let passes_with_new_tests = with_new_tests.evidence.known.is_empty();
        for known in &mut with_old_tests.evidence.known {
            known.is_missed_by_new_tests = passes_with_new_tests || is_missed(known.bug);
        }

        // 2. Their result takes the place of an unclear one if that has no failure, or if theirs is not one of every run.
        let is_flaky = with_old_tests.evidence.known.first().is_some_and(|known| !known.is_unconditional());
        if passes_with_new_tests || (is_unclear && is_flaky) {
            return Ok(with_old_tests);
        }

        // 3. Otherwise it only adds the missed bugs.
        let Evidence { known, set_aside: [set_aside, _], .. } = with_old_tests.evidence;
        let evidence = &mut with_new_tests.evidence;
        evidence.known.extend(known.into_iter().filter(|known| known.is_missed_by_new_tests));
        evidence.set_aside[Evidence::OLD].merge(set_aside);
        Ok(with_new_tests)
    }

    /// Measures the first of the `candidates` that builds, which are forms of `old`. Its runs are in the directory `name`.
    fn examine_form<'a>(
        &mut self,
        old: &mut OldVersion<'a>,
        candidates: &'a [Files],
        name: &str,
        finding: Finding,
    ) -> Result<Examined<'a>, Error> {
        let Steps { setup, versions, .. } = *self;
        let (built, form) = setup.build(versions, "old", candidates, DocTests::Skip)?;
        let target = built.launcher.target();
        let change = versions.change(form, &built.source_root);
        let saved = old.failures_for(form, versions);

        let have_tests_changed = old.position_of_old_tests(versions).is_some();
        let has_new_tests = have_tests_changed && *form == old.forms[0];
        // If the new tests do not show an open bug, the old tests will.
        let has_second_try = has_new_tests && saved.iter().any(|failure| failure.bug.is_some());
        // The search for a first failure is skipped in that case, and also if a known one has recurred in the new version.
        let has_recurrence = !self.answer.evidence.recurred.is_empty();
        let search_time = if has_recurrence || has_second_try || finding == Finding::OnlyKnown {
            Duration::ZERO
        } else {
            // If the old tests may get a search too, the two share its time.
            let searches = if have_tests_changed { 2 } else { 1 };
            self.comparison.time.mul_f64(tuning::FIND_SHARE) / searches
        };

        let examine = |whole: &Comparison| whole.within(name).examine_old(target, &saved, search_time, &change);
        let mut evidence = self.comparison.timed(target, examine)?;
        // If a form with the new tests was tried before this one and did not compile, the report needs its error.
        if have_tests_changed && *form == versions.old {
            evidence.unbuilt_tests.clone_from(&built.earlier_error);
        }
        Ok(Examined { form, evidence })
    }
}

/// Whether the old program has shown no failure with the new tests, or only one that may say nothing about it.
fn is_unclear(evidence: &Evidence) -> bool {
    let Some(known) = evidence.known.first() else { return true };
    // New tests that always fail with the old program may only need what the change adds for them, such as a fake clock.
    known.is_unconditional() && known.bug.is_none() && !known.is_in_lab()
}
