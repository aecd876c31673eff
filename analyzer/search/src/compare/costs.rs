//! What a change may cost or hide, although a failure is gone. These are the `but:` lines of an answer.

use peerscope_explore::change::Change;
use peerscope_explore::evidence::Count;
use peerscope_report::report::FindingNote;

use super::Known;

/// How many changed lines of a test the answer shows, and how many warnings.
const MAX_EDITS: usize = 12;
const MAX_WARNINGS: usize = 5;

impl Known {
    /// Describes what the change may cost or hide, even if the runs show a fix. Each text is a `but:` line of the answer.
    pub(crate) fn costs(&self) -> Vec<String> {
        let change = &self.change;
        let mut costs = self.unobserved_code(change);
        costs.extend(self.left_in_program(change));
        costs.extend(self.edited_test(change));
        let warnings = self.new.warnings.values().filter_map(|warning| self.describe_warning(warning, change));
        costs.extend(warnings.take(MAX_WARNINGS));
        costs.extend(invisible_to_runs(change));
        costs
    }

    /// Describes the code that took part in this failure, and that the runs may no longer reach or record.
    fn unobserved_code(&self, change: &Change) -> Vec<String> {
        let mut costs = Vec::new();
        // Undoing the change adds the lines that it has edited or removed.
        if let Some(at) = self.lines_of_rule.iter().find(|at| change.reversed().adds_line(at)) {
            costs.push(format!(
                "the change edits or removes {at}, whose event the rule checks; make sure that it is still recorded"
            ));
        }
        if let Some(at) = &self.observed.unreached_line
            && self.is_order()
        {
            costs.push(format!("the operation at {at} took part in the race, and no run reaches it now"));
        }
        // This is reliable only if the program is unchanged. A function that the change has edited may run without recording
        // anything.
        if let Some(name) = &self.observed.unreached_function
            && change.has_same_program()
        {
            costs.push(format!("no run reaches `{name}` now, which took part in the failure"));
        }
        costs
    }

    /// Describes what may remain of this failure in the program, if only the change to the tests has removed it.
    fn left_in_program(&self, change: &Change) -> Vec<String> {
        let mut costs = Vec::new();
        if self.fails_with_old_tests() {
            costs.push("the old test still fails with the new program".into());
        }
        let is_fixed_by_tests = change.has_same_program() || self.fails_with_old_tests();
        if is_fixed_by_tests && self.deciding.is_none() {
            costs.push("the cause of the old failure is unknown, so the program may still have it".into());
        }
        if is_fixed_by_tests && self.is_order() {
            costs.push(
                "the program still allows the order that failed; fix it too, if it promises the other one".into(),
            );
        }
        costs
    }

    /// Shows how `change` edits the assertion that has failed, or the test around it.
    ///
    /// Returns `None` if it edits neither, or if the failure has no line.
    fn edited_test(&self, change: &Change) -> Option<String> {
        let at = self.saved.failure()?.at.as_deref()?;
        let edits = change.edits_around(at);
        // A detector or a rule can blame any line of a test.
        let failing = if self.proved_by().is_some() { "line" } else { "assertion" };
        let what = if change.edits_assertion(at) {
            failing.to_owned()
        } else if !edits.is_empty() {
            format!("test around the {failing}")
        } else {
            return None;
        };
        let lines = String::from_iter(edits.iter().take(MAX_EDITS).map(|line| format!("\n{line}")));
        Some(format!("the {what} at {at} has changed; check that it still tests what it should{lines}"))
    }

    /// Describes a `warning` of the new version, if it is new, has moved to a new line, or is in a changed function.
    fn describe_warning(&self, warning: &FindingNote, change: &Change) -> Option<String> {
        let FindingNote { detector, title, .. } = warning;
        let at = warning.src().unwrap_or("?");
        if self.old.detectors.contains_key(detector) {
            change.adds_line(at).then(|| format!("the {detector} warning has moved to {at}: {title}"))
        } else if self.is_too_frequent_to_miss(detector) {
            Some(format!("new warning: {detector} at {at}: {title}"))
        } else if change.touched_lines().contains(at) {
            Some(format!("a changed function has a warning: {detector} at {at}: {title}"))
        } else {
            None
        }
    }

    /// Whether `detector` warns so often in the new version that the old runs would have shown it, if they had it too.
    fn is_too_frequent_to_miss(&self, detector: &'static str) -> bool {
        let warned = self.new.detectors.get(detector).copied().unwrap_or(0);
        let new = Count { failed: warned, runs: self.new.any.runs };
        // A rare warning may be missing from the old runs by chance, and a run that fails may end before it.
        let old = Count { failed: 0, runs: self.old.any.runs - self.old.any.failed };
        let is_in_every_run = new.failed == new.runs && old.runs > 0;
        is_in_every_run || new.is_gone_in(old)
    }
}

/// Describes the parts of `change` whose effect no run shows.
fn invisible_to_runs(change: &Change) -> Vec<String> {
    let mut costs = Vec::new();
    // A simulation has only one memory ordering, so no run shows the effect of a weaker one in Rust.
    if let Some(at) = change.adds_word(&["Relaxed", "Acquire", "Release", "AcqRel"])
        && at.contains(".rs:")
    {
        costs.push(format!("{at} has a weak memory ordering, which the search does not explore"));
    }
    // Go's recovered panics are not recorded.
    if let Some(at) = change.adds_word(&["recover", "catch_unwind"]) {
        costs.push(format!("panics are now recovered at {at}, so what caused them may still happen"));
    }
    if let Some(file) = change.hides_races() {
        costs.push(format!("the change hides a function in {file} from the race detector"));
    }
    costs
}
