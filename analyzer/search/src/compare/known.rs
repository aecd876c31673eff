//! What a comparison has learned about one failure of the old version, and what that says about a change.

use std::sync::LazyLock;

use peerscope_explore::aim::{Aim, Seen};
use peerscope_explore::change::Change;
use peerscope_explore::evidence::Count;
use peerscope_explore::is_test_code;
use peerscope_explore::schedule::Schedule;
use peerscope_run::Error;
use peerscope_run::session::Session;
use regex::Regex;

use super::observations::Observations;
use crate::campaign::Done;
use crate::causes::{self, Cause};
use crate::identity::Owner;
use crate::profile::Profile;
use crate::report::FindingNote;
use crate::report::twin::{self, CauseKind};
use crate::saved::{Examination, Saved};
use crate::schedules;
use crate::series::Tally;
use crate::verdict::Provocation;

/// How many changed lines of a test the answer shows, and how many warnings.
const MAX_EDITS: usize = 12;
const MAX_WARNINGS: usize = 5;

/// A failure of the old version.
pub struct Known {
    pub saved: Schedule,
    /// The plan that found it.
    pub(super) origin: Schedule,
    pub cause: String,
    pub provocation: Provocation,
    pub(crate) deciding: Option<twin::Cause>,
    /// Whether the runs place it in the program, so that no change to a test can fix it. A detector may have proved it from
    /// events of the program, or two calls of the test may fail only if they overlap inside the program.
    pub(crate) is_in_program: bool,
    pub(super) profile: Profile,
    /// The lines whose events violate one of the project's own rules, if that is the failure.
    lines_of_rule: Vec<String>,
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
    START.captures_iter(text).map(|it| it.extract::<1>().1[0])
}

impl Known {
    /// Returns `None` if the run did not fail. With the `earlier` examination of a search, it is only a replay.
    pub(super) fn new(done: &Done, earlier: Option<&Examination>, session: &Session) -> Result<Option<Known>, Error> {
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
        let deciding = earlier.map_or_else(|| done.verdict.deciding.clone(), Examination::deciding);
        let race = deciding.as_ref().filter(|it| it.is_race_in_program);
        let is_proved_in_program = is_proved_in_program
            || has_crashed && (deciding.is_none() || race.is_some())
            || race.is_some_and(|it| it.kind == CauseKind::Pause);
        // The program need not promise when its own tasks run.
        let is_race_of_calls =
            race.is_some_and(|it| it.kind == CauseKind::Order && !starts(&it.text).any(is_in_program));
        let detector = done.verdict.failure.as_ref().and_then(|(cause, _)| cause.finding().0);
        let rule = detector.filter(|name| session.checks().thresholds.find_custom(name).is_some());
        let violation = done.outcome.reports.iter().flat_map(|it| &it.findings).find(|it| Some(it.detector) == rule);
        let lines_of_rule = violation.iter().flat_map(|it| &it.witnesses).filter_map(|it| it.src.clone()).collect();
        Ok(done.to_any_saved(session)?.map(|saved| Known {
            saved,
            origin,
            cause,
            provocation,
            deciding,
            profile: Profile::of(&done.outcome),
            is_in_program: is_proved_in_program || is_race_of_calls,
            lines_of_rule,
            old,
            new,
            is_counted_by_search: false,
            has_recurred: false,
            has_same_symptom: false,
            bug: None,
            observed: Observations::default(),
        }))
    }

    /// Whether its cause suggests that a change to tests alone cannot fix it.
    pub(crate) fn may_be_in_program(&self) -> bool {
        self.is_in_program || self.deciding.as_ref().map_or(!self.is_outside_points(), |it| it.is_race_in_program)
    }

    pub fn is(&self, saved: &Saved) -> bool {
        let [own, other] = [&self.saved, &saved.schedule].map(|it| it.failure().map(|it| it.identity()));
        let is_same_failure = own == other && !self.is_in_other_package(&saved.schedule);
        is_same_failure || self.bug.is_some() && self.bug == saved.bug
    }

    fn is_in_other_package(&self, other: &Schedule) -> bool {
        let both = self.saved.failure().zip(other.failure());
        both.is_some_and(|(own, other)| Owner::of(own).is_in_other_package(&Owner::of(other)))
    }

    pub(crate) fn is_in_lab(&self) -> bool {
        self.profile == Profile::LAB
    }

    /// Whether some runs pass and others fail, although no line of the program has been found to decide that.
    fn is_outside_points(&self) -> bool {
        let is_flaky = self.old.any.failed < self.old.any.runs;
        self.deciding.is_none() && !self.is_in_program && self.provocation.needed == 0 && is_flaky
    }

    /// Whether it was simulated, and may come from the order of tasks, unlike a test that is merely short of time.
    pub(crate) fn is_race(&self) -> bool {
        let may_be_order = self.deciding.is_none() || self.is_order();
        let needs_no_order =
            self.is_unconditional() || self.profile.relies_on_detectors && self.provocation.needed == 0;
        self.saved.is_simulated && !needs_no_order && (may_be_order || self.may_be_in_program())
    }

    pub(crate) fn is_order(&self) -> bool {
        self.deciding.as_ref().is_some_and(|it| it.kind == CauseKind::Order)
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

    /// Whether a search has told it from `other`, or they are in different packages, or different detectors
    /// have proved them, or they need no choice and are in different tests.
    ///
    /// Otherwise they may be two symptoms of one bug.
    pub(crate) fn is_other_bug_than(&self, other: &Known) -> bool {
        let [own_test, other_test] = [self, other].map(|it| it.saved.failure().map(|it| &it.test));
        self.bug.zip(other.bug).is_some_and(|(one, other)| one != other)
            || self.is_in_other_package(&other.saved)
            || self.proved_by().zip(other.proved_by()).is_some_and(|(one, other)| one != other)
            || self.is_unconditional() && own_test != other_test
    }

    pub(super) fn proved_by(&self) -> Option<&str> {
        self.saved.failure()?.detector.as_deref().filter(|detector| !causes::is_assertion(detector))
    }

    /// Returns the directed runs of the old and the new version that a report quotes.
    pub fn counts(&self) -> (Count, Count) {
        self.old.gone_in(&self.new).unwrap_or((self.old.same, self.new.same))
    }

    /// Returns the line of its assertion, if `change` edits that.
    pub(super) fn edited_assertion(&self, change: &Change) -> Option<String> {
        self.saved.failure()?.at.clone().filter(|at| change.edits_assertion(at))
    }

    /// Notes which of its code the change edits, or the runs of the new version have not `seen`.
    pub(super) fn observe_code(&mut self, aim: &Aim, change: &Change, seen: &Seen) {
        let edited = self.edited_assertion(change);
        // Any other assertion would be a call. `_ = got` only keeps Go's compiler quiet.
        let gains_call = |at: &String| change.edits_around(at).iter().any(|it| it.starts_with('+') && it.contains('('));
        self.observed.removes_assertion = edited.as_ref().is_some_and(|at| !gains_call(at));
        self.observed.edited_assertion = edited;
        self.observed.unreached_function = aim.not_reached(seen).map(str::to_owned);
        self.observed.unreached_line = aim.bypassed(seen).map(str::to_owned);
        let unchecked_rule = self.proved_by().and_then(|rule| seen.gap_of(rule));
        self.observed.unchecked = unchecked_rule.or_else(|| seen.unchecked_part());
    }

    /// What the change may cost or hide, even if the runs show a fix.
    pub(crate) fn costs(&self, change: &Change) -> Vec<String> {
        let edited = self.saved.failure().and_then(|it| it.at.as_deref()).and_then(|at| {
            let what = if change.edits_assertion(at) { "assertion" } else { "test around the assertion" };
            let lines =
                String::from_iter(change.edits_around(at).iter().take(MAX_EDITS).map(|line| format!("\n{line}")));
            let is_shown = change.edits_assertion(at) || !lines.is_empty();
            is_shown.then(|| format!("the {what} at {at} has changed; check that it still tests what it should{lines}"))
        });
        let describe = |warning: &FindingNote| {
            let (FindingNote { detector, title, .. }, at) = (warning, warning.src().unwrap_or("?"));
            // A rare warning may be missing from the old runs by chance, and a run that fails may end before it.
            let now = Count { failed: self.new.detectors.get(detector).copied().unwrap_or(0), ..self.new.any };
            let old_passes = self.old.any.runs - self.old.any.failed;
            let is_in_every_run = now.failed == now.runs && old_passes > 0;
            let is_new = is_in_every_run || now.is_gone_in(Count { failed: 0, runs: old_passes });
            match self.old.detectors.contains_key(detector) {
                false if !is_new && change.touched_lines().contains(at) => {
                    Some(format!("a changed function has a warning: {detector} at {at}: {title}"))
                }
                false if !is_new => None,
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
        let is_same_program = change.has_same_program() || self.observed.fails_with_old_tests;
        let unknown = (is_same_program && self.deciding.is_none())
            .then(|| "the cause of the old failure is unknown, so the program may still have it".into());
        let order = (is_same_program && self.is_order())
            .then(|| "the program still allows the order that failed; fix it too, if it promises the other one".into());
        let silenced = self.lines_of_rule.iter().find(|at| change.reversed().adds_line(at)).map(|at| {
            format!(
                "the change edits or removes {at}, whose event the rule checks; make sure that it is still recorded"
            )
        });
        let bypassed = self.observed.unreached_line.as_ref().filter(|_| self.is_order());
        let bypassed =
            bypassed.map(|at| format!("the operation at {at} took part in the race, and no run reaches it now"));
        let old_tests =
            self.observed.fails_with_old_tests.then(|| "the old test still fails with the new program".into());
        // A function that the change has edited may run without recording anything.
        let unreached = self.observed.unreached_function.as_ref().filter(|_| change.has_same_program());
        let unreached = unreached.map(|name| format!("no run reaches `{name}` now, which took part in the failure"));
        let hidden =
            change.hides_races().map(|file| format!("the change hides a function in {file} from the race detector"));
        let of_tests = [silenced, bypassed, unreached, old_tests, unknown, order, edited].into_iter().flatten();
        of_tests.chain(warnings).chain(ordering).chain(recovery).chain(hidden).collect()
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
