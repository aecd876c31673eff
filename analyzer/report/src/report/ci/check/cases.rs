//! Lists one JUnit test case for each detector and each test. There is a failure or an error exactly if the check fails.

use std::collections::BTreeMap;
use std::io;

use peerscope_detect::detect::registry;
use peerscope_detect::finding::{Severity, TEST_FAILED};

use crate::report::Report;
use crate::report::ci::junit::{Element, Status, TestCase};
use crate::report::ci::paths::Paths;
use crate::report::ci::{Invocation, details, gaps, line};

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    #[default]
    Passed,
    Skipped,
    Failure,
    Error,
}

#[derive(Default)]
struct Case {
    outcome: Outcome,
    message: String,
    details: Vec<String>,
}

impl Case {
    fn elements(&self) -> Vec<Element<'_>> {
        let details = self.details.join("\n\n");
        let verdict = |status, details| Element::Verdict { status, message: &self.message, details };
        let mut elements = match self.outcome {
            Outcome::Passed => Vec::new(),
            Outcome::Skipped => vec![verdict(Status::Skipped, None)],
            Outcome::Failure => return vec![verdict(Status::Failure, Some(details))],
            Outcome::Error => return vec![verdict(Status::Error, Some(details))],
        };
        if !details.is_empty() {
            elements.push(Element::Output { details });
        }
        elements
    }
}

/// The test cases by class and name. Both are stable across runs, so that CI systems can show a case's history.
#[derive(Default)]
pub(super) struct Cases<'r>(BTreeMap<(&'static str, &'r str), Case>);

impl<'r> Cases<'r> {
    /// A case keeps its worst outcome, with the first message for it.
    fn record(&mut self, key: (&'static str, &'r str), outcome: Outcome, message: &str) -> &mut Case {
        let case = self.0.entry(key).or_default();
        if outcome > case.outcome {
            (case.outcome, case.message) = (outcome, message.to_owned());
        }
        case
    }

    pub(super) fn to_junit(&self) -> Vec<TestCase<'_>> {
        let cases = self.0.iter().map(|((class, name), case)| {
            let class = format!("peerscope.{}", class.replace('/', "."));
            TestCase { class, name, time: None, elements: case.elements() }
        });
        cases.collect()
    }
}

fn detector(name: &str) -> (&'static str, &str) {
    (registry::find(name).map_or("custom", |detector| detector.family()), name)
}

pub(super) fn of<'r>(report: &'r Report, invocation: &'r Invocation) -> io::Result<Cases<'r>> {
    let (mut cases, mut paths) = (Cases::default(), Paths::new(&invocation.options));
    for group in &invocation.groups(report) {
        let finding = &report.findings[group.shown];
        let test = finding.test.as_deref().filter(|_| finding.detector == TEST_FAILED);
        let key = test.map_or_else(|| detector(finding.detector), |test| ("tests", test));
        let fails = invocation.severity(report, group) == Severity::Error;
        let location = paths.of_finding(finding).map_or_else(String::new, |(file, line)| format!("{file}:{line}: "));
        let outcome = if fails { Outcome::Failure } else { Outcome::Passed };
        cases.record(key, outcome, &format!("{location}{}", finding.title)).details.push(details(report, group)?);
    }
    // A group shows only one of the tests that failed in the same way.
    for finding in report.findings.iter().filter(|it| it.detector == TEST_FAILED && invocation.options.fails_on(it)) {
        if let Some(test) = &finding.test {
            cases.record(("tests", test), Outcome::Failure, &finding.title);
        }
    }
    for test in &invocation.passed_tests {
        cases.record(("tests", test), Outcome::Passed, "");
    }
    for test in invocation.skipped_tests.iter().filter(|test| !invocation.passed_tests.contains(*test)) {
        cases.record(("tests", test), Outcome::Skipped, "the test was skipped");
    }
    for name in &report.clean {
        cases.record(detector(name), Outcome::Passed, "");
    }
    let mut skip = |name: &'static str, why: &str| {
        cases.record(detector(name), Outcome::Skipped, why);
    };
    let of_detectors = report.gaps.iter().filter(|gap| invocation.options.knows(gap.detector));
    of_detectors.for_each(|gap| skip(gap.detector, &format!("not checked: {}", gap.why)));
    report.idle.iter().for_each(|(name, why)| skip(name, &format!("not applicable: {why}")));
    report.reported_elsewhere.iter().for_each(|name| skip(name, "covered by other findings"));
    report.skipped.iter().for_each(|name| skip(name, "disabled"));
    let incomplete = if invocation.strict { Outcome::Failure } else { Outcome::Skipped };
    for gap in gaps(report) {
        cases.record(("check", "coverage"), incomplete, &gap).details.push(gap);
    }
    for error in &invocation.unreadable {
        cases.record(("check", "input"), Outcome::Error, error).details.push(line(error));
    }
    Ok(cases)
}
