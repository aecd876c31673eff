//! Answers a student's question: whether the course's tests fail, and what each bug does to them.

use std::cmp::Reverse;

use super::headline::plural;
use super::{Found, Summary, Test};
use crate::bugs::Group;

/// How many tests a line names.
const MAX_NAMES: usize = 3;

/// What one bug does to the course's tests.
pub(crate) struct Impact {
    pub group: Group,
    /// The runs that show it, for a list. Neither text is escaped.
    pub evidence: String,
    /// What the group means for this bug.
    pub sentence: String,
}

/// A test, and how many of its runs without faults have shown something. That is 0 if only a replay has.
struct Seen<'s> {
    test: &'s Test,
    runs: u64,
}

/// Returns the tests of the course and the student's own, apart from those that reach a stub.
fn lab_tests(summary: &Summary) -> impl Iterator<Item = &Test> {
    summary.tests.iter().filter(|test| !test.id.is_scenario() && test.stub.is_none())
}

impl Impact {
    /// Returns the worst that a bug with these `failures` does to the course's tests, or `None` outside a lab.
    pub(super) fn of(summary: &Summary, failures: &[(&Test, &Found)]) -> Option<Impact> {
        if !failures.iter().any(|(test, _)| test.is_lab) {
            return None;
        }
        for group in [Group::FailsTest, Group::BreaksRule] {
            if let Some(impact) = Impact::in_single_tests(summary, failures, group) {
                return Some(impact);
            }
        }
        // The counts above cover only the runs of a single test, so they miss a failure that happened among other tests.
        if let Some(impact) = Impact::among_other_tests(failures) {
            return Some(impact);
        }
        Some(Impact::only_in_our_runs(summary, failures))
    }

    /// Returns an impact of this `group`, if the runs of any course test without faults have shown that.
    fn in_single_tests(summary: &Summary, failures: &[(&Test, &Found)], group: Group) -> Option<Impact> {
        let mut seen = Vec::new();
        for test in lab_tests(summary) {
            if let Some(runs) = runs_with_bug(test, failures, group) {
                seen.push(Seen { test, runs });
            }
        }
        let clearest = seen.iter().min_by_key(|seen| Reverse(seen.runs))?;
        let sentence = seen_in(clearest.test, group);
        Some(Impact { group, evidence: name_most_frequent(seen, 1), sentence })
    }

    /// Returns the impact of the first of the `failures` that a course test has had without faults.
    fn among_other_tests(failures: &[(&Test, &Found)]) -> Option<Impact> {
        let (test, found) = failures.iter().find(|(test, found)| !test.id.is_scenario() && !needs_faults(found))?;
        let group = if found.results.has_failed_by_itself() { Group::FailsTest } else { Group::BreaksRule };
        Some(Impact { group, evidence: format!("{}, among other tests", test.id), sentence: seen_in(test, group) })
    }

    /// Returns the impact of `failures` that no plain run has had.
    ///
    /// It gives only counts, because the same defect may be behind another entry or a warning.
    fn only_in_our_runs(summary: &Summary, failures: &[(&Test, &Found)]) -> Impact {
        let in_scenarios = failures.iter().filter(|(test, _)| test.id.is_scenario()).count();
        let how = match in_scenarios {
            0 => "with faults that Peerscope added",
            _ if in_scenarios == failures.len() => "in Peerscope's scenarios",
            _ => "in Peerscope's scenarios or with its faults",
        };
        let mut sentence = format!("It was found {how}.");
        let runs: u64 = lab_tests(summary).map(|test| test.sightings.unfaulted.runs).sum();
        let failed: u64 = lab_tests(summary).map(|test| test.sightings.unfaulted.failed).sum();
        if runs > 0 {
            sentence += &format!(" The lab's tests failed in {failed} of {}.", plural(runs, "plain run"));
        }
        Impact { group: Group::NeedsFaults, evidence: String::new(), sentence }
    }
}

/// Says what a bug of this `group` does to a run of `test` to which Peerscope has added no fault.
fn seen_in(test: &Test, group: Group) -> String {
    match group {
        Group::FailsTest => format!("It appears in failed runs of {}, even if Peerscope adds no faults.", test.id),
        _ => format!("It breaks a rule in {}, even if Peerscope adds no faults.", test.id),
    }
}

/// Returns in how many runs of `test` without faults a bug with these `failures` had the effect that `group` names.
///
/// That is 0 if only a replay has shown the effect, and `None` if nothing has.
fn runs_with_bug(test: &Test, failures: &[(&Test, &Found)], group: Group) -> Option<u64> {
    let mut counts = Vec::new();
    for (failed_test, found) in failures {
        // The failures of two tests can only be compared by a line.
        let has_line = found.saved.failure().is_some_and(|failure| failure.at.is_some());
        if failed_test.id == test.id || has_line {
            let sighted = test.sightings.of(&found.run.verdict);
            let runs = if group == Group::FailsTest { sighted.failed_runs } else { sighted.reported_runs };
            counts.extend(runs);
        }
    }
    counts.into_iter().max()
}

/// Whether the schedule of a failure has a delay or a network fault.
fn needs_faults(found: &Found) -> bool {
    found.run.verdict.provocation.has_faults
}

/// Names the tests in which something was `seen` most often, each with its runs. It names `most` of them, and counts the rest.
fn name_most_frequent(mut seen: Vec<Seen<'_>>, most: usize) -> String {
    seen.sort_by_key(|seen| Reverse(seen.runs));
    let mut parts = Vec::new();
    for Seen { test, runs } in seen.iter().take(most) {
        let all_runs = test.sightings.unfaulted.runs;
        if *runs == 0 {
            parts.push(format!("{} in a replay", test.id));
        } else if all_runs == 1 {
            parts.push(format!("{} in its one run", test.id));
        } else {
            parts.push(format!("{} in {runs} of {all_runs} runs", test.id));
        }
    }
    if seen.len() > most {
        parts.push(format!("and {} more", seen.len() - most));
    }
    parts.join(", ")
}

/// Returns a few sentences on the course's tests. They are not escaped.
///
/// Returns `None` outside a lab, and for a single test unless an open bug has not recurred.
pub(crate) fn of_all(summary: &Summary) -> Option<String> {
    let tests = Vec::from_iter(lab_tests(summary));
    if !tests.iter().any(|test| test.is_lab) {
        return None;
    }
    // The entry of a bug and the last line already say all about a single test.
    if tests.len() == 1 && summary.missed.is_empty() {
        return None;
    }

    let mut failed = Vec::new();
    let mut passed = 0;
    for test in &tests {
        let failed_runs = test.sightings.unfaulted.failed;
        if fails_without_faults(test) {
            failed.push(Seen { test, runs: failed_runs });
        } else if test.runs > 0 && failed_runs == 0 {
            passed += 1;
        }
    }
    let finished = failed.len() + passed;
    let without_result = tests.len() - finished;

    let of_all = plural(finished as u64, "test");
    let mut line = match failed.len() {
        0 if finished == 0 => "No test of the lab has a result yet.".to_owned(),
        0 => format!("Without added faults, no test has failed its own checks ({of_all} ran)."),
        count => {
            format!("Without added faults, {count} of {of_all} failed: {}.", name_most_frequent(failed, MAX_NAMES))
        }
    };
    if finished > 0 && without_result > 0 {
        line += &format!(" There is no result yet for {without_result} more.");
    }
    if let Some(bug) = summary.missed.iter().find(|bug| bug.group == Some(Group::FailsTest)) {
        line += &format!(" Bug {} made a test fail in an earlier search.", bug.number);
    }
    Some(line)
}

/// Whether `test` itself, and not only a detector, has failed in a run to which Peerscope has added no fault.
fn fails_without_faults(test: &Test) -> bool {
    let in_independent_run = test.sightings.unfaulted.failed > 0;
    let in_kept_run = test.failures.iter().any(|found| !needs_faults(found) && found.results.has_failed_by_itself());
    test.result.is_failure() && (in_independent_run || in_kept_run)
}
