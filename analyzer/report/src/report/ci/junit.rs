//! Writes JUnit XML.

use std::io::{self, Write};
use std::time::Duration;

use super::line;
use crate::report::escape::markup;

pub(super) struct TestSuite<'a> {
    pub(super) name: &'a str,
    pub(super) cases: Vec<TestCase<'a>>,
}

pub(super) struct TestCase<'a> {
    pub(super) class: String,
    pub(super) name: &'a str,
    pub(super) time: Option<Duration>,
    pub(super) elements: Vec<Element<'a>>,
}

/// A child of a test case. The only control characters in its details are line feeds.
pub(super) enum Element<'a> {
    /// Decides how a reader shows the case. A case without one has passed.
    Verdict {
        status: Status,
        message: &'a str,
        details: Option<String>,
    },
    /// A failure in some runs, as nextest writes it.
    Flaky {
        kind: &'a str,
        message: &'a str,
        details: &'a str,
    },
    Output {
        details: String,
    },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    Skipped,
    Failure,
    Error,
}

pub(super) fn write(out: &mut dyn Write, suites: &[TestSuite<'_>]) -> io::Result<()> {
    writeln!(out, r#"<?xml version="1.0" encoding="UTF-8"?>"#)?;
    writeln!(out, r#"<testsuites name="peerscope" {}>"#, totals(suites))?;
    for suite in suites {
        let own = std::slice::from_ref(suite);
        let (name, skipped) = (attribute(suite.name), count(own, Status::Skipped));
        writeln!(out, r#"  <testsuite name="{name}" {} skipped="{skipped}">"#, totals(own))?;
        suite.cases.iter().try_for_each(|case| write_case(out, case))?;
        writeln!(out, "  </testsuite>")?;
    }
    writeln!(out, "</testsuites>")
}

fn totals(suites: &[TestSuite<'_>]) -> String {
    let tests: usize = suites.iter().map(|suite| suite.cases.len()).sum();
    let [failures, errors] = [Status::Failure, Status::Error].map(|status| count(suites, status));
    format!(r#"tests="{tests}" failures="{failures}" errors="{errors}""#)
}

fn count(suites: &[TestSuite<'_>], wanted: Status) -> usize {
    let elements = suites.iter().flat_map(|suite| &suite.cases).flat_map(|case| &case.elements);
    elements.filter(|element| matches!(element, Element::Verdict { status, .. } if *status == wanted)).count()
}

fn write_case(out: &mut dyn Write, case: &TestCase<'_>) -> io::Result<()> {
    let time = case.time.map_or_else(String::new, |time| format!(r#" time="{:.3}""#, time.as_secs_f64()));
    write!(out, r#"    <testcase classname="{}" name="{}"{time}>"#, attribute(&case.class), attribute(case.name))?;
    case.elements.iter().try_for_each(|element| write_element(out, element))?;
    writeln!(out, "</testcase>")
}

fn write_element(out: &mut dyn Write, element: &Element<'_>) -> io::Result<()> {
    match element {
        Element::Verdict { status, message, details } => {
            let tag = match status {
                Status::Skipped => "skipped",
                Status::Failure => "failure",
                Status::Error => "error",
            };
            let end = details.as_ref().map_or("/>".into(), |details| format!(">{}</{tag}>", markup(details)));
            write!(out, r#"<{tag} message="{}"{end}"#, attribute(message))
        }
        Element::Flaky { kind, message, details } => {
            let (kind, message) = (attribute(kind), attribute(message));
            write!(out, r#"<flakyFailure message="{message}" type="{kind}">{}</flakyFailure>"#, markup(details))
        }
        Element::Output { details } => write!(out, "<system-out>{}</system-out>", markup(details)),
    }
}

fn attribute(text: &str) -> String {
    markup(&line(text))
}
