//! What a comparison has learned about one failure of the old version, and what that says about a change.

use std::sync::LazyLock;

use peerscope_detect::detect::registry;
use peerscope_explore::aim::{Aim, Seen};
use peerscope_explore::change::Change;
use peerscope_explore::evidence::Count;
use peerscope_explore::is_test_code;
use peerscope_explore::schedule::Schedule;
use peerscope_report::report::twin::{self, CauseKind};
use peerscope_run::Error;
use peerscope_run::session::Session;
use regex::Regex;

use super::observations::{Observations, OldTests};
use crate::campaign::Done;
use crate::causes;
use crate::identity::Owner;
use crate::profile::Profile;
use crate::saved::{Examination, Saved};
use crate::schedules;
use crate::series::Tally;
use crate::verdict::Provocation;

/// A failure of the old version.
pub struct Known {
    pub saved: Schedule,
    /// The plan that found it.
    pub(super) origin: Schedule,
    /// The change from the form of the old version in which it is measured, to the new version.
    pub(crate) change: Change,
    /// Whether that form has the old tests, because the old program does not have it with the new ones.
    pub(crate) is_missed_by_new_tests: bool,
    /// How many runs a search has needed for it on average, or 0 if that is not known.
    pub(super) runs_to_find: u64,
    pub cause: String,
    pub provocation: Provocation,
    pub(crate) deciding: Option<twin::Cause>,
    /// Whether the runs place it in the program, so that no change to a test can fix it. A detector may have proved it from
    /// events of the program, or two calls of the test may fail only if they overlap inside the program.
    pub(crate) is_in_program: bool,
    pub(super) profile: Profile,
    /// The lines whose events violate one of the project's own rules, if that is the failure.
    pub(super) lines_of_rule: Vec<String>,
    /// Its directed runs in each version.
    pub old: Tally,
    pub new: Tally,
    /// Whether the runs of the old version are those of a search, in which it always happened.
    pub(super) is_counted_by_search: bool,
    /// Whether any run of the new version had it.
    pub(crate) has_recurred: bool,
    /// Whether that was this very failure, and not another one of its bug.
    pub(crate) has_same_symptom: bool,
    /// Its number in the project's list.
    pub bug: Option<u32>,
    pub(crate) observed: Observations,
}

/// Returns the lines that have started the tasks in the `text` of a cause. Without an exact pair, only that names them.
fn starts(text: &str) -> impl Iterator<Item = &str> {
    static START: LazyLock<Regex> = LazyLock::new(|| Regex::new(r" started at (.+?:[0-9]+)").expect("a valid pattern"));
    START.captures_iter(text).map(|captures| {
        let (_, [line]) = captures.extract();
        line
    })
}

/// Whether a failed run and its `deciding` choice place the bug in the program, and not in its tests.
fn is_bug_of_program(done: &Done, deciding: Option<&twin::Cause>, session: &Session) -> bool {
    let sources = schedules::sources(session.source_root());
    let is_program_line = |at: &str| !is_test_code(at, &sources);

    // A detector has proved the failure at a line of the program.
    if let Some((cause, _)) = &done.verdict.failure {
        let (_, line) = cause.finding();
        if !cause.is_assertion() && line.is_some_and(is_program_line) {
            return true;
        }
    }

    // A hang or an assertion can follow the panic of another task. Without a cause, that is the best evidence.
    let mut findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
    let has_crashed = findings
        .any(|finding| finding.detector == registry::TASK_PANICKED && finding.src().is_some_and(is_program_line));
    let Some(deciding) = deciding else { return has_crashed };
    if !deciding.is_race_in_program {
        return false;
    }

    // An order counts only between tasks that the test has started. The program need not promise when its own tasks run.
    let is_race_of_calls = deciding.kind == CauseKind::Order && !starts(&deciding.text).any(is_program_line);
    has_crashed || deciding.kind == CauseKind::Pause || is_race_of_calls
}

/// Returns the lines whose events violate one of the project's own rules, if that is why the run has failed.
fn lines_of_rule(done: &Done, session: &Session) -> Vec<String> {
    let Some((cause, _)) = &done.verdict.failure else { return Vec::new() };
    let (Some(detector), _) = cause.finding() else { return Vec::new() };
    if session.checks().thresholds.find_custom(detector).is_none() {
        return Vec::new();
    }
    let mut findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
    let Some(violation) = findings.find(|finding| finding.detector == detector) else { return Vec::new() };
    violation.witnesses.iter().filter_map(|witness| witness.src.clone()).collect()
}

impl Known {
    /// Returns the failure of `done`, or `None` if that run did not fail. If a search has examined the failure `earlier`, the
    /// run is only a replay, and the choice that decides the failure comes from that examination.
    pub(super) fn new(done: &Done, earlier: Option<&Examination>, session: &Session) -> Result<Option<Known>, Error> {
        let Some(saved) = done.to_any_saved(session)? else { return Ok(None) };
        let deciding = match earlier {
            Some(examination) => examination.deciding(),
            None => done.verdict.deciding.clone(),
        };
        Ok(Some(Known {
            saved,
            origin: done.origin(session),
            change: Change::default(),
            is_missed_by_new_tests: false,
            runs_to_find: 0,
            cause: done.verdict.cause(),
            provocation: done.verdict.provocation.clone(),
            is_in_program: is_bug_of_program(done, deciding.as_ref(), session),
            deciding,
            profile: Profile::of(&done.outcome),
            lines_of_rule: lines_of_rule(done, session),
            old: Tally::default(),
            new: Tally::default(),
            is_counted_by_search: false,
            has_recurred: false,
            has_same_symptom: false,
            bug: None,
            observed: Observations::default(),
        }))
    }

    /// Whether its cause suggests that a change to tests alone cannot fix it.
    pub(crate) fn may_be_in_program(&self) -> bool {
        if self.is_in_program {
            return true;
        }
        match &self.deciding {
            Some(deciding) => deciding.is_race_in_program,
            // Without a known cause, suspect the program, unless the test is flaky without any injection.
            None => !self.is_outside_points(),
        }
    }

    /// Whether `saved` is this very failure, or another one of its bug.
    pub fn is(&self, saved: &Saved) -> bool {
        let own = self.saved.failure().map(|failure| failure.identity());
        let other = saved.schedule.failure().map(|failure| failure.identity());
        let is_same_failure = own == other && !self.is_in_other_package(&saved.schedule);
        let is_same_bug = self.bug.is_some() && self.bug == saved.bug;
        is_same_failure || is_same_bug
    }

    fn is_in_other_package(&self, other: &Schedule) -> bool {
        let both = self.saved.failure().zip(other.failure());
        both.is_some_and(|(own, other)| Owner::of(own).is_in_other_package(&Owner::of(other)))
    }

    /// Whether the new program still has it with the old tests.
    pub(crate) fn fails_with_old_tests(&self) -> bool {
        self.observed.old_tests == OldTests::Fail
    }

    pub(crate) fn is_in_lab(&self) -> bool {
        self.profile == Profile::LAB
    }

    /// Whether some runs pass and others fail, although no line of the program has been found to decide that.
    fn is_outside_points(&self) -> bool {
        let is_flaky = self.old.any.failed < self.old.any.runs;
        self.deciding.is_none() && !self.is_in_program && self.provocation.needed == 0 && is_flaky
    }

    /// Whether it may come from the order of tasks, unlike the failure of a test that is merely short of time. That is not so
    /// if it was in real time, if every run has had it, or if a lab has had it without injections.
    pub(crate) fn is_race(&self) -> bool {
        let is_lab_without_injections = self.profile.relies_on_detectors && self.provocation.needed == 0;
        let needs_no_order = self.is_unconditional() || is_lab_without_injections;
        if !self.saved.is_simulated || needs_no_order {
            return false;
        }
        let may_be_order = self.deciding.is_none() || self.is_order();
        may_be_order || self.may_be_in_program()
    }

    pub(crate) fn is_order(&self) -> bool {
        self.deciding.as_ref().is_some_and(|cause| cause.kind == CauseKind::Order)
    }

    /// Whether every run of the old version has had it, and no choice decides it.
    pub(crate) fn is_unconditional(&self) -> bool {
        self.deciding.is_none() && self.provocation.needed == 0 && self.old.any.failed == self.old.any.runs
    }

    /// Whether its test has failed by itself. Otherwise only a detector has objected, and the test ran to its end.
    pub(crate) fn ends_its_test(&self) -> bool {
        self.provocation.failed_at_first
    }

    /// Whether the runs are evidence that this failure is gone, whatever other failures remain.
    pub(crate) fn is_gone(&self) -> bool {
        !self.has_recurred && self.old.gone_in(&self.new).is_some()
    }

    /// Whether this failure and `other` are certainly two bugs. Otherwise they may be two symptoms of one.
    pub(crate) fn is_other_bug_than(&self, other: &Known) -> bool {
        // A search has told them apart.
        let has_other_number = self.bug.zip(other.bug).is_some_and(|(own, other)| own != other);
        let has_other_detector = self.proved_by().zip(other.proved_by()).is_some_and(|(own, other)| own != other);
        // One hang can be a cycle in some runs, and a stuck task in others.
        let own_line = self.saved.failure().and_then(|failure| failure.at.as_ref());
        let other_line = other.saved.failure().and_then(|failure| failure.at.as_ref());
        let has_other_finding = has_other_detector && (own_line.is_none() || own_line != other_line);
        let own_test = self.saved.failure().map(|failure| &failure.test);
        let other_test = other.saved.failure().map(|failure| &failure.test);
        let always_fails_in_other_test = self.is_unconditional() && own_test != other_test;
        has_other_number || has_other_finding || always_fails_in_other_test || self.is_in_other_package(&other.saved)
    }

    /// Returns the detector that has proved it. A failed assertion or a panic has none.
    pub(crate) fn proved_by(&self) -> Option<&str> {
        self.saved.failure()?.detector.as_deref().filter(|detector| !causes::is_assertion(detector))
    }

    /// Returns the directed runs of the old and the new version that a report quotes.
    pub fn counts(&self) -> (Count, Count) {
        self.old.gone_in(&self.new).unwrap_or((self.old.same, self.new.same))
    }

    /// Returns the line of its assertion, if the change edits that.
    fn edited_assertion(&self) -> Option<String> {
        self.saved.failure()?.at.clone().filter(|at| self.change.edits_assertion(at))
    }

    /// Returns the line at which its test has called the helper with its assertion, if the change removes that call.
    fn dropped_check(&self) -> Option<String> {
        let failure = self.saved.failure().filter(|_| self.proved_by().is_none())?;
        let [test, _, helper, _] = failure.identity();
        // This leaves the name of the function, without that of a Go subtest or a Rust module.
        let test = test?.split('/').next()?.rsplit("::").next()?;
        let is_in_tests = is_test_code(failure.at.as_deref()?, &|name| self.change.before(name));
        self.change.drops_call(test, helper?).filter(|_| is_in_tests)
    }

    /// Notes which of its code the change edits, or the runs of the new version have not `seen`.
    pub(super) fn observe_code(&mut self, aim: &Aim, seen: &Seen) {
        let edited = self.edited_assertion();
        // A new assertion would be a call, so look for an added line with one. `_ = got` only keeps Go's compiler quiet.
        let gains_call =
            |at: &String| self.change.edits_around(at).iter().any(|line| line.starts_with('+') && line.contains('('));
        self.observed.removes_assertion = edited.as_ref().is_some_and(|at| !gains_call(at));
        self.observed.edited_assertion = edited;
        // As above, a flaky test may replace its check with another one.
        let may_be_replaced = |at: &String| gains_call(at) && !self.is_unconditional();
        self.observed.dropped_check = self.dropped_check().filter(|at| !may_be_replaced(at));
        self.observed.unreached_function = aim.not_reached(seen).map(str::to_owned);
        self.observed.unreached_line = aim.bypassed(seen).map(str::to_owned);
        let unchecked_rule = self.proved_by().and_then(|rule| seen.gap_of(rule));
        self.observed.unchecked = unchecked_rule.or_else(|| seen.unchecked_part());
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_cause_names_its_tasks_with_or_without_a_pair() {
        let held = "fails if the goroutine started at a_test.go:26 is held up at a.go:9 while other tasks go on";
        assert_eq!(Vec::from_iter(super::starts(held)), ["a_test.go:26"]);
        let pair = "the thread started at a b.rs:1 runs `lock` at a.rs:7 before the thread started at a.rs:20, too";
        assert_eq!(Vec::from_iter(super::starts(pair)), ["a b.rs:1", "a.rs:20"]);
    }
}
