//! Answers a student's question: whether the course's tests fail, and what each bug does to them.

use super::summary::{Found, Summary, Test};
use crate::engine::bugs::Group;
use crate::engine::suite::sightings::Sighted;
use crate::explore::evidence::Count;

/// How many tests a line names.
const MAX_NAMES: usize = 3;

pub(super) struct Impact {
    pub(super) group: Group,
    /// The runs that show it. This is not escaped.
    pub(super) evidence: String,
}

fn course_tests(summary: &Summary) -> impl Iterator<Item = &Test> {
    summary.tests.iter().filter(|test| !test.id.is_scenario() && test.stub.is_none())
}

impl Impact {
    /// Returns `None` unless these `failures` of one bug are in a lab.
    pub(super) fn of(summary: &Summary, failures: &[(&Test, &Found)]) -> Option<Impact> {
        failures.iter().find(|(test, _)| test.is_lab)?;
        let seen = |group, count: fn(Sighted) -> Option<u64>| {
            let in_test = |test: &Test| {
                // The failures of two tests can only be compared by a line.
                let has_line = |found: &Found| found.saved.failure().is_some_and(|it| it.at.is_some());
                let own = failures.iter().filter(|(other, found)| other.id == test.id || has_line(found));
                own.filter_map(|(_, found)| count(test.sightings.of(&found.run.verdict))).max()
            };
            let tests = Vec::from_iter(course_tests(summary).filter_map(|test| Some((test, in_test(test)?))));
            (!tests.is_empty()).then(|| Impact { group, evidence: counts(tests, 1) })
        };
        let unseen = || {
            let evidence = match course_tests(summary).map(|test| test.sightings.unfaulted.runs).sum() {
                0_u64 => "the course's tests have not run without them".into(),
                runs => format!("0 of {runs} runs of the course's tests"),
            };
            Impact { group: Group::NeedsFaults, evidence }
        };
        // Sightings cover only the runs of a single test.
        let among_others = || {
            let (test, found) =
                failures.iter().find(|it| !it.0.id.is_scenario() && !it.1.run.verdict.provocation.has_faults)?;
            let group = if found.results.has_failed_by_itself() { Group::FailsTest } else { Group::BreaksRule };
            Some(Impact { group, evidence: format!("{}, among other tests", test.id) })
        };
        let impact =
            seen(Group::FailsTest, |it| it.fails_test).or_else(|| seen(Group::BreaksRule, |it| it.is_reported));
        Some(impact.or_else(among_others).unwrap_or_else(unseen))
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

/// Returns one line on the course's tests, if the search is of a lab. It is not escaped.
pub(super) fn of_all(summary: &Summary) -> Option<String> {
    course_tests(summary).find(|test| test.is_lab)?;
    let has_failed = |test: &&Test| {
        let is_own = |it: &Found| !it.run.verdict.provocation.has_faults && it.results.has_failed_by_itself();
        test.result.is_failure() && (test.sightings.unfaulted.failed > 0 || test.failures.iter().any(is_own))
    };
    let failed = Vec::from_iter(course_tests(summary).filter(has_failed).map(|it| (it, it.sightings.unfaulted.failed)));
    let finished =
        course_tests(summary).filter(|it| it.runs > 0 && it.sightings.unfaulted.failed == 0 || has_failed(it)).count();
    let mut line = format!("the course's tests, without Peerscope's faults: {} of {finished} failed", failed.len());
    if !failed.is_empty() {
        line += &format!(" ({})", counts(failed, MAX_NAMES));
    }
    if let open @ 1.. = course_tests(summary).count() - finished {
        line += &format!("; no result for {open} more");
    }
    if let Some(bug) = summary.missed.iter().find(|bug| bug.group == Some(Group::FailsTest)) {
        line += &format!("; bug {} has failed one in an earlier search", bug.number);
    }
    Some(line)
}
