//! Answers a student's question: whether the course's tests fail, and what each bug does to them.

use peerscope_explore::evidence::Count;

use super::headline::plural;
use super::{Found, Summary, Test};
use crate::bugs::Group;
use crate::suite::sightings::Sighted;

/// How many tests a line names.
const MAX_NAMES: usize = 3;

pub(crate) struct Impact {
    pub group: Group,
    /// The runs that show it, for a list. Neither text is escaped.
    pub evidence: String,
    /// What the group means for this bug.
    pub sentence: String,
}

fn course_tests(summary: &Summary) -> impl Iterator<Item = &Test> {
    summary.tests.iter().filter(|test| !test.id.is_scenario() && test.stub.is_none())
}

impl Impact {
    /// Returns `None` unless these `failures` of one bug are in a lab.
    pub fn of(summary: &Summary, failures: &[(&Test, &Found)]) -> Option<Impact> {
        failures.iter().find(|(test, _)| test.is_lab)?;
        let seen = |group, count: fn(Sighted) -> Option<u64>| {
            let in_test = |test: &Test| {
                // The failures of two tests can only be compared by a line.
                let has_line = |found: &Found| found.saved.failure().is_some_and(|it| it.at.is_some());
                let own = failures.iter().filter(|(other, found)| other.id == test.id || has_line(found));
                own.filter_map(|(_, found)| count(test.sightings.of(&found.run.verdict))).max()
            };
            let tests = Vec::from_iter(course_tests(summary).filter_map(|test| Some((test, in_test(test)?))));
            let (clearest, _) = tests.iter().min_by_key(|(_, count)| std::cmp::Reverse(*count))?;
            let sentence = seen_in(clearest, group);
            Some(Impact { group, evidence: counts(tests, 1), sentence })
        };
        let unseen = || {
            let runs: u64 = course_tests(summary).map(|test| test.sightings.unfaulted.runs).sum();
            let mut sentence = "So far, it has happened only with faults that Peerscope added".to_owned();
            if runs > 0 {
                sentence += &format!(", and not in {} of the course's tests", plural(runs, "plain run"));
            }
            Impact { group: Group::NeedsFaults, evidence: String::new(), sentence: sentence + "." }
        };
        // Sightings cover only the runs of a single test.
        let among_others = || {
            let (test, found) =
                failures.iter().find(|it| !it.0.id.is_scenario() && !it.1.run.verdict.provocation.has_faults)?;
            let group = if found.results.has_failed_by_itself() { Group::FailsTest } else { Group::BreaksRule };
            Some(Impact { group, evidence: format!("{}, among other tests", test.id), sentence: seen_in(test, group) })
        };
        let impact =
            seen(Group::FailsTest, |it| it.fails_test).or_else(|| seen(Group::BreaksRule, |it| it.is_reported));
        Some(impact.or_else(among_others).unwrap_or_else(unseen))
    }
}

/// Says what a bug of this `group` does to a run of `test` to which Peerscope has added no fault.
fn seen_in(test: &Test, group: Group) -> String {
    match group {
        Group::FailsTest => format!("It appears in failed runs of {}, even if Peerscope adds no faults.", test.id),
        _ => format!("It breaks a rule in {}, even if Peerscope adds no faults.", test.id),
    }
}

/// Names the `most` tests with the highest counts of runs without faults.
fn counts(mut tests: Vec<(&Test, u64)>, most: usize) -> String {
    tests.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let describe = |(test, count): &(&Test, u64)| match (count, test.sightings.unfaulted) {
        (0, _) => format!("{} in a replay", test.id),
        (_, Count { runs: 1, .. }) => format!("{} in its one run", test.id),
        (_, Count { runs, .. }) => format!("{} in {count} of {runs} runs", test.id),
    };
    let more = if tests.len() > most { format!(", and {} more", tests.len() - most) } else { String::new() };
    Vec::from_iter(tests.iter().take(most).map(describe)).join(", ") + &more
}

/// Returns a few sentences on the course's tests, if the search is of a lab. It is not escaped.
pub(crate) fn of_all(summary: &Summary) -> Option<String> {
    course_tests(summary).find(|test| test.is_lab)?;
    // The entry of a bug and the last line already say all about a single test.
    if course_tests(summary).count() == 1 && summary.missed.is_empty() {
        return None;
    }
    let has_failed = |test: &&Test| {
        let is_own = |it: &Found| !it.run.verdict.provocation.has_faults && it.results.has_failed_by_itself();
        test.result.is_failure() && (test.sightings.unfaulted.failed > 0 || test.failures.iter().any(is_own))
    };
    let failed = Vec::from_iter(course_tests(summary).filter(has_failed).map(|it| (it, it.sightings.unfaulted.failed)));
    let finished =
        course_tests(summary).filter(|it| it.runs > 0 && it.sightings.unfaulted.failed == 0 || has_failed(it)).count();
    let of_all = plural(finished as u64, "course test");
    let mut line = match failed.len() {
        0 if finished == 0 => "No course test has a result yet.".to_owned(),
        0 => format!("Without added faults, no test has failed ({of_all} ran)."),
        count => format!("Without added faults, {count} of {of_all} failed: {}.", counts(failed, MAX_NAMES)),
    };
    let open = course_tests(summary).count() - finished;
    if finished > 0 && open > 0 {
        line += &format!(" There is no result yet for {open} more.");
    }
    if let Some(bug) = summary.missed.iter().find(|bug| bug.group == Some(Group::FailsTest)) {
        line += &format!(" Bug {} made a test fail in an earlier search.", bug.number);
    }
    Some(line)
}
