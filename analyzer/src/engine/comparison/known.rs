//! What a comparison has learned about one failure of the old version, and what that says about a change.

use crate::engine::campaign::Done;
use crate::engine::causes::{self, Cause};
use crate::engine::schedules;
use crate::engine::series::Tally;
use crate::engine::verdict::Provocation;
use crate::explore::change::Change;
use crate::explore::evidence::Count;
use crate::explore::is_test_code;
use crate::explore::schedule::Schedule;
use crate::report::FindingNote;
use crate::report::twin::{self, CauseKind};
use crate::runner::Error;
use crate::runner::session::Session;

/// How many changed lines of a test the answer shows, and how many warnings.
const MAX_EDITS: usize = 12;
const MAX_WARNINGS: usize = 5;

/// A failure of the old version.
pub(crate) struct Known {
    pub(crate) saved: Schedule,
    /// The plan that found it.
    pub(super) origin: Schedule,
    pub(crate) cause: String,
    pub(crate) provocation: Provocation,
    pub(crate) deciding: Option<twin::Cause>,
    /// Whether a detector has proved it from events of the program, so that no change to a test can fix it.
    is_proved_in_program: bool,
    /// The lines whose events violate one of the project's own rules, if that is the failure.
    lines_of_rule: Vec<String>,
    /// Whether the old test fails if the task that was late never continues.
    pub(in crate::engine) needs_late_task: bool,
    /// Its directed runs in each version.
    pub(crate) old: Tally,
    pub(crate) new: Tally,
    /// Whether any run of the new version had it.
    pub(crate) has_recurred: bool,
    /// Whether the user has asked about it. Without a failure of the user's, that holds for all.
    pub(crate) is_asked: bool,
}

impl Known {
    /// Returns `None` if the run did not fail.
    pub(super) fn new(done: &Done, session: &Session) -> Result<Option<Known>, Error> {
        let (cause, provocation, origin) =
            (done.verdict.cause(), done.verdict.provocation.clone(), done.origin(session));
        let (old, new) = Default::default();
        let sources = schedules::sources(session.source_root());
        let is_in_program = |at: &str| !is_test_code(at, &sources);
        let is_proved = |cause: &Cause| !cause.is_assertion() && cause.finding().1.is_some_and(is_in_program);
        let is_proved_in_program = done.verdict.failure.as_ref().is_some_and(|(cause, _)| is_proved(cause));
        // A hang or an assertion can follow the panic of another task. Without a cause, that is the best evidence.
        let is_crash = |it: &FindingNote| it.detector == "task-panicked" && it.src().is_some_and(is_in_program);
        let has_crashed = done.outcome.reports.iter().flat_map(|report| &report.findings).any(is_crash);
        let is_proved_in_program = is_proved_in_program || has_crashed && done.verdict.deciding.is_none();
        let detector = done.verdict.failure.as_ref().and_then(|(cause, _)| cause.finding().0);
        let rule = detector.filter(|name| session.checks().thresholds.find_custom(name).is_some());
        let violation = done.outcome.reports.iter().flat_map(|it| &it.findings).find(|it| Some(it.detector) == rule);
        let lines_of_rule = violation.iter().flat_map(|it| &it.witnesses).filter_map(|it| it.src.clone()).collect();
        Ok(done.to_any_saved(session)?.map(|saved| Known {
            saved,
            origin,
            cause,
            provocation,
            deciding: done.verdict.deciding.clone(),
            is_proved_in_program,
            lines_of_rule,
            needs_late_task: false,
            old,
            new,
            has_recurred: false,
            is_asked: true,
        }))
    }

    /// Whether a detector or an experiment has placed it in the program.
    pub(crate) fn is_bug_of_program(&self) -> bool {
        self.is_proved_in_program || self.deciding.as_ref().is_some_and(|cause| cause.is_race_in_program)
    }

    /// Whether a change to tests alone cannot be shown to fix it.
    pub(crate) fn needs_other_program(&self) -> bool {
        self.is_bug_of_program() || self.deciding.is_none() && !self.is_outside_points()
    }

    /// Whether some runs pass and others fail, although no line of the program has been found to decide that.
    fn is_outside_points(&self) -> bool {
        let is_flaky = self.old.any.failed < self.old.any.runs;
        self.deciding.is_none() && !self.is_proved_in_program && self.provocation.needed == 0 && is_flaky
    }

    /// Whether it was simulated, and may come from the order of tasks, unlike a test that is merely short of time.
    pub(crate) fn is_race(&self) -> bool {
        let may_be_order = self.deciding.is_none() || self.is_order();
        self.saved.is_simulated && (may_be_order || self.needs_other_program())
    }

    pub(in crate::engine) fn is_order(&self) -> bool {
        self.deciding.as_ref().is_some_and(|it| it.kind == CauseKind::Order)
    }

    /// Whether every run of the old version has had it, and no choice decides it.
    pub(crate) fn is_unconditional(&self) -> bool {
        self.deciding.is_none() && self.provocation.needed == 0 && self.old.any.failed == self.old.any.runs
    }

    /// Whether the runs are evidence that this failure is gone, whatever other failures remain.
    pub(crate) fn is_gone(&self) -> bool {
        !self.has_recurred && self.old.gone_in(&self.new).is_some()
    }

    /// Whether different detectors have proved it and `other`. A change can then fix one of them and leave the other.
    pub(crate) fn is_other_bug_than(&self, other: &Known) -> bool {
        self.proved_by().zip(other.proved_by()).is_some_and(|(one, other)| one != other)
    }

    pub(super) fn proved_by(&self) -> Option<&str> {
        self.saved.failure()?.detector.as_deref().filter(|detector| !causes::is_assertion(detector))
    }

    /// Returns the directed runs of the old and the new version that a report quotes.
    pub(crate) fn counts(&self) -> (Count, Count) {
        self.old.gone_in(&self.new).unwrap_or((self.old.same, self.new.same))
    }

    /// Returns the line of its assertion, if `change` edits that.
    pub(super) fn edited_assertion(&self, change: &Change) -> Option<String> {
        self.saved.failure()?.at.clone().filter(|at| change.edits_assertion(at))
    }

    /// What the change costs, even if it is a fix.
    pub(super) fn costs(&self, change: &Change) -> Vec<String> {
        let edited = self.saved.failure().and_then(|it| it.at.as_deref()).and_then(|at| {
            let what = if change.edits_assertion(at) { "assertion" } else { "test around the assertion" };
            let lines =
                String::from_iter(change.edits_around(at).iter().take(MAX_EDITS).map(|line| format!("\n{line}")));
            let is_shown = change.edits_assertion(at) || !lines.is_empty();
            is_shown.then(|| format!("the {what} at {at} has changed; check that it still tests what it should{lines}"))
        });
        let describe = |warning: &FindingNote| {
            let (FindingNote { detector, title, .. }, at) = (warning, warning.src().unwrap_or("?"));
            match self.old.errors.contains(detector) || self.old.warnings.keys().any(|(old, _)| old == detector) {
                false => Some(format!("new warning: {detector} at {at}: {title}")),
                true => change.adds_line(at).then(|| format!("the {detector} warning has moved to {at}: {title}")),
            }
        };
        let warnings = self.new.warnings.values().filter_map(describe).take(MAX_WARNINGS);
        // No run shows these two: a simulation has one memory ordering, and Go's recovered panics are not recorded.
        let ordering = change.adds_word(&["Relaxed", "Acquire", "Release", "AcqRel"]).filter(|at| at.contains(".rs:"));
        let ordering = ordering.map(|at| format!("{at} has a weak memory ordering, which the search does not explore"));
        let recovery = change.adds_word(&["recover", "catch_unwind"]);
        let recovery =
            recovery.map(|at| format!("panics are now recovered at {at}, so what caused them may still happen"));
        let unknown = (change.has_same_program() && self.is_outside_points())
            .then(|| "the cause of the old failure is unknown, so the program may still have it".into());
        let order = (change.has_same_program() && self.is_order())
            .then(|| "the program still allows the order that failed; fix it too, if it promises the other one".into());
        let silenced = self.lines_of_rule.iter().find(|at| change.reversed().adds_line(at)).map(|at| {
            format!(
                "the change edits or removes {at}, whose event the rule checks; make sure that it is still recorded"
            )
        });
        let of_tests = [silenced, unknown, order, edited].into_iter().flatten();
        of_tests.chain(warnings).chain(ordering).chain(recovery).collect()
    }
}
