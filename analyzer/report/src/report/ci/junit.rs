//! Writes a check's report as JUnit XML, with one test case for each detector and each test. The file contains a
//! failure or an error exactly if the check fails.

use std::collections::BTreeMap;
use std::io::{self, Write};

use super::paths::Paths;
use super::{Invocation, details, gaps, line};
use crate::detect::finding::{Severity, TEST_FAILED};
use crate::detect::registry;
use crate::report::{Format, Report};

pub(crate) const FORMAT: Format =
    Format { name: "junit", write: |report, out, _| write(report, out, &Invocation::default()) };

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

/// The test cases by class and name. Both are stable across runs, so that CI systems can show a case's history.
#[derive(Default)]
struct Cases<'r>(BTreeMap<(&'static str, &'r str), Case>);

impl<'r> Cases<'r> {
    /// A case keeps its worst outcome, with the first message for it.
    fn record(&mut self, key: (&'static str, &'r str), outcome: Outcome, message: &str) -> &mut Case {
        let case = self.0.entry(key).or_default();
        if outcome > case.outcome {
            (case.outcome, case.message) = (outcome, line(message));
        }
        case
    }
}

fn detector(name: &str) -> (&'static str, &str) {
    (registry::find(name).map_or("custom", |detector| detector.family()), name)
}

fn cases<'r>(report: &'r Report, invocation: &'r Invocation) -> io::Result<Cases<'r>> {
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
    let of_detectors = report.gaps.iter().filter(|gap| registry::find(gap.detector).is_some());
    of_detectors.for_each(|gap| skip(gap.detector, &format!("not checked: {}", gap.why)));
    report.idle.iter().for_each(|(name, why)| skip(name, &format!("not applicable: {why}")));
    report.told_elsewhere.iter().for_each(|name| skip(name, "covered by other findings"));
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

pub(crate) fn write(report: &Report, out: &mut dyn Write, invocation: &Invocation) -> io::Result<()> {
    let Cases(cases) = cases(report, invocation)?;
    let [skipped, failures, errors] = [Outcome::Skipped, Outcome::Failure, Outcome::Error]
        .map(|outcome| cases.values().filter(|case| case.outcome == outcome).count());
    let totals = format!(r#"name="peerscope" tests="{}" failures="{failures}" errors="{errors}""#, cases.len());
    writeln!(out, r#"<?xml version="1.0" encoding="UTF-8"?>"#)?;
    writeln!(out, "<testsuites {totals}>\n  <testsuite {totals} skipped=\"{skipped}\">")?;
    for ((class, name), case) in &cases {
        write!(out, r#"    <testcase classname="peerscope.{}" name="{}">"#, class.replace('/', "."), xml(&line(name)))?;
        let (message, details) = (xml(&case.message), xml(&case.details.join("\n\n")));
        match case.outcome {
            Outcome::Passed => {}
            Outcome::Skipped => write!(out, r#"<skipped message="{message}"/>"#)?,
            Outcome::Failure => write!(out, r#"<failure message="{message}">{details}</failure>"#)?,
            Outcome::Error => write!(out, r#"<error message="{message}">{details}</error>"#)?,
        }
        if case.outcome < Outcome::Failure && !details.is_empty() {
            write!(out, "<system-out>{details}</system-out>")?;
        }
        writeln!(out, "</testcase>")?;
    }
    writeln!(out, "  </testsuite>\n</testsuites>")
}

/// Escapes text whose only control characters are line feeds. XML cannot represent U+FFFE and U+FFFF.
pub(super) fn xml(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;");
    text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}
