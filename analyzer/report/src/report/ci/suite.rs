//! Converts the results of a suite's search for the writers of JUnit XML, SARIF and GitHub annotations.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use peerscope_detect::detect::registry;
use peerscope_detect::finding::Severity;
use serde_json::json;

use super::github::{self, Annotation};
use super::junit::{self, Element, Status, TestCase, TestSuite};
use super::paths::Paths;
use super::{line, sarif};
use crate::report::Options;

/// The results of a search, for the formats of CI systems.
pub struct Suite<'a> {
    /// The tests that were searched.
    pub cases: Vec<Case>,
    /// What the search did not check.
    pub gaps: Vec<String>,
    /// The folder that source paths are relative to.
    pub source_root: Option<&'a Path>,
}

/// One test.
pub struct Case {
    /// The package that has it.
    pub package: String,
    /// Its name in that package.
    pub name: String,
    /// How long it was searched.
    pub time: Duration,
    /// What its runs amount to.
    pub outcome: Outcome,
    /// Its distinct failures.
    pub failures: Vec<Failure>,
}

/// What the runs of a test amount to.
#[derive(PartialEq, Eq)]
pub enum Outcome {
    /// It passed in some runs, or in all if it has no failures.
    Passed,
    /// It failed in every run.
    AlwaysFails,
    /// With the reason.
    Unfinished(String),
    /// It skipped itself.
    Skipped,
}

/// One way in which a test fails.
pub struct Failure {
    /// A stable name for its kind, such as `flaky/map-order`.
    pub rule: String,
    /// A summary in one line.
    pub headline: String,
    /// Its only control characters are line feeds.
    pub details: String,
    /// The lines at which to show it, the best first.
    pub places: Vec<String>,
    /// Equal for the same failure in later versions.
    pub fingerprint: String,
    /// Whether it fails the job.
    pub counts: bool,
}

impl Failure {
    fn severity(&self) -> Severity {
        if self.counts { Severity::Error } else { Severity::Warning }
    }
}

impl Case {
    /// The element that decides how a JUnit reader shows it. As in nextest, a flaky test without one has passed.
    fn verdict(&self) -> Option<(Status, &str)> {
        match (self.failures.iter().find(|it| it.counts), &self.outcome) {
            (Some(failure), _) => Some((Status::Failure, &failure.headline)),
            (None, Outcome::Unfinished(why)) => Some((Status::Error, why)),
            (None, Outcome::AlwaysFails) => Some((Status::Skipped, "it is known to fail")),
            (None, Outcome::Skipped) => Some((Status::Skipped, "the test was skipped")),
            (None, Outcome::Passed) => None,
        }
    }

    fn to_junit(&self) -> TestCase<'_> {
        let mut elements = Vec::new();
        if let Some((status, message)) = self.verdict() {
            let details = Vec::from_iter(self.failures.iter().map(|it| &*it.details)).join("\n");
            elements.push(Element::Verdict { status, message, details: Some(details) });
        }
        if self.outcome == Outcome::Passed {
            for Failure { rule, headline, details, .. } in &self.failures {
                elements.push(Element::Flaky { kind: rule, message: headline, details });
            }
        }
        TestCase { class: self.package.clone(), name: &self.name, time: Some(self.time), elements }
    }
}

/// Describes a value of [`Failure::rule`] for SARIF.
fn rule(id: &str) -> sarif::Rule {
    if let Some(detector) = registry::find(id) {
        let help = format!("Run `peerscope explain {id}`.");
        return sarif::Rule { summary: id.into(), description: detector.summary.into(), help, tag: None };
    }
    let description = match id.split_once('/') {
        Some((_, kind)) => format!("The test fails in some runs. The kind of choice that decides it: {kind}."),
        None => "The test has failed in a search, which found no single choice that decides it.".into(),
    };
    let help = "Repeat the failure with the file in the Markdown report: `peerscope test --schedule FILE -- CMD`. \
        After a fix, run `peerscope confirm` with the same arguments.";
    sarif::Rule { summary: id.into(), description, help: help.into(), tag: None }
}

impl Suite<'_> {
    /// Writes JUnit XML.
    pub fn write_junit(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut packages = BTreeMap::<&str, Vec<_>>::new();
        self.cases.iter().for_each(|case| packages.entry(&case.package).or_default().push(case.to_junit()));
        junit::write(out, &Vec::from_iter(packages.into_iter().map(|(name, cases)| TestSuite { name, cases })))
    }

    /// Each failure, with its place in the repository.
    fn located(&self) -> impl Iterator<Item = (&Failure, Option<(String, usize)>)> {
        let mut paths = Paths::new(&Options { source_root: self.source_root.map(Into::into), ..Options::default() });
        let failures = self.cases.iter().flat_map(|case| &case.failures);
        failures.map(move |failure| (failure, failure.places.iter().find_map(|src| paths.of_src(src))))
    }

    /// What is not about a line of source.
    fn notices(&self) -> impl Iterator<Item = (Severity, String)> {
        let unfinished = self.cases.iter().filter_map(|case| match &case.outcome {
            Outcome::Unfinished(why) => Some((Severity::Error, line(&format!("{} is unfinished: {why}", case.name)))),
            _ => None,
        });
        unfinished.chain(self.gaps.iter().map(|gap| (Severity::Info, line(&format!("not checked: {gap}")))))
    }

    /// Writes SARIF.
    pub fn write_sarif(&self, out: &mut dyn Write) -> io::Result<()> {
        let results = self.located().map(|(failure, place)| sarif::Finding {
            rule: &failure.rule,
            severity: failure.severity(),
            text: failure.details.clone(),
            place: place.unwrap_or((".".into(), 1)),
            flow: Vec::new(),
            occurrences: None,
            history: Some(sarif::History { fingerprint: &failure.fingerprint, is_new: failure.counts }),
            properties: None,
        });
        let run = sarif::Run {
            results: results.collect(),
            describe: rule,
            notifications: self.notices().collect(),
            properties: json!({"tests": self.cases.len()}),
        };
        sarif::write(out, &run)
    }

    /// Writes annotations for GitHub Actions.
    pub fn write_github(&self, out: &mut dyn Write) -> io::Result<()> {
        let failures = self.located().map(|(failure, location)| Annotation {
            severity: failure.severity(),
            location,
            title: &failure.rule,
            message: failure.details.clone(),
        });
        let notices = self.notices().map(|(severity, message)| Annotation {
            severity,
            location: None,
            title: "peerscope",
            message,
        });
        github::write(out, &Vec::from_iter(failures.chain(notices)), "the text report has all")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(write: fn(&Suite<'static>, &mut dyn Write) -> io::Result<()>) -> String {
        let case = |name: &str, outcome, counts: Option<bool>| {
            let failure = |counts| Failure {
                rule: "flaky/order".into(),
                headline: "a < b".into(),
                details: format!("{name}\n::error::{{0}}"),
                places: vec!["a.go:3".into()],
                fingerprint: name.into(),
                counts,
            };
            let failures = Vec::from_iter(counts.map(failure));
            Case { package: "p".into(), name: name.into(), time: Duration::ZERO, outcome, failures }
        };
        let cases = vec![
            case("New", Outcome::Passed, Some(true)),
            case("Old", Outcome::Passed, Some(false)),
            case("Broken", Outcome::AlwaysFails, Some(false)),
            case("Slow", Outcome::Unfinished("too long".into()), None),
        ];
        let mut out = Vec::new();
        write(&Suite { cases, gaps: Vec::new(), source_root: None }, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn junit_fails_only_for_what_fails_the_job() {
        let xml = written(Suite::write_junit);
        assert!(xml.contains(r#"<testsuite name="p" tests="4" failures="1" errors="1" skipped="1">"#), "{xml}");
        assert!(xml.contains(r#"name="New" time="0.000"><failure message="a &lt; b">"#), "{xml}");
        assert!(xml.contains(r#"name="Old" time="0.000"><flakyFailure "#), "{xml}");
    }

    #[test]
    fn annotations_and_results_have_a_line_and_a_level() {
        let commands = written(Suite::write_github);
        assert!(commands.starts_with("::error file=a.go,line=3,title=flaky/order::New%0A::error::{0}\n"), "{commands}");
        assert_eq!(commands.lines().filter(|line| line.starts_with("::warning ")).count(), 2);
        let sarif: serde_json::Value = serde_json::from_str(&written(Suite::write_sarif)).unwrap();
        let old = &sarif["runs"][0]["results"][1];
        assert_eq!([&old["level"], &old["message"]["text"]], ["warning", "Old\n::error::{{0}}"]);
    }
}
