//! The report formats for CI systems. `junit`, `sarif` and `github` each write one format; `check` and `suite` supply
//! the contents.

pub(super) mod check;
mod github;
mod junit;
mod paths;
mod sarif;
pub mod suite;

use std::collections::BTreeSet;
use std::io;

use peerscope_detect::finding::Severity;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::Trace;
use peerscope_trace::read::ProblemKind;
use peerscope_trace::text::count;

use super::escape::{clip, escape};
use super::{Detail, Group, Options, Report, text};

const MAX_LINE: usize = 1000;
/// If a gap affects more detectors than this, only their number is given.
const MAX_NAMES: usize = 8;

/// How a check was run. The CI formats need it to agree with the exit status and to locate source files.
#[derive(Clone, Debug, Default)]
pub struct Invocation {
    /// The options of the check.
    pub options: Options,
    /// How much to write.
    pub detail: Detail,
    /// Whether coverage gaps fail the check.
    pub strict: bool,
    /// One error message for each input that could not be read.
    pub unreadable: Vec<String>,
    pub(super) passed_tests: BTreeSet<String>,
    pub(super) skipped_tests: BTreeSet<String>,
}

impl Invocation {
    /// A check with these options.
    pub fn new(options: Options) -> Self {
        Invocation { options, ..Invocation::default() }
    }

    /// Records the tests that passed or were skipped in `trace`, which JUnit output lists.
    pub fn add_passed_tests(&mut self, trace: &Trace) {
        for end in trace.events_of(&[Kind::TestEnd]) {
            if let Body::TestEnd(body) = end.body()
                && let Some(verdict @ ("pass" | "skip")) = body.verdict
            {
                let name = end.test().map(|test| trace.tests().name(test).into_owned());
                let tests = if verdict == "pass" { &mut self.passed_tests } else { &mut self.skipped_tests };
                tests.extend(name.or(body.name.map(str::to_owned)));
            }
        }
    }

    pub(crate) fn groups(&self, report: &Report) -> Vec<Group> {
        if self.detail.all { report.ungrouped() } else { report.groups() }
    }

    /// The severity of `group`; an error if it is denied.
    pub(crate) fn severity(&self, report: &Report, group: &Group) -> Severity {
        let fails = group.occurrences.iter().any(|index| self.options.fails_on(&report.findings[*index]));
        if fails { Severity::Error } else { report.findings[group.shown].severity }
    }

    fn gap_severity(&self) -> Severity {
        if self.strict { Severity::Error } else { Severity::Warning }
    }
}

/// `text` as one line of bounded length without control characters.
fn line(text: &str) -> String {
    escape(&clip(text, MAX_LINE)).into_owned()
}

/// The finding as in the text report, followed by its trace file.
fn details(report: &Report, group: &Group) -> io::Result<String> {
    let mut out = Vec::new();
    text::group(report, group, &mut out, super::Style::Plain)?;
    let trace = trace_of(report, group).map_or_else(String::new, |path| format!("    trace: {}", line(path)));
    let note = group.missing_link().map(|note| format!("{note}:\n")).unwrap_or_default();
    Ok(format!("{note}{}{trace}", String::from_utf8_lossy(&out)))
}

fn trace_of<'r>(report: &'r Report, group: &Group) -> Option<&'r str> {
    Some(&report.traces.get(report.findings[group.shown].witnesses.last()?.trace)?.path)
}

/// One line for each reason why the check is incomplete. Empty exactly if [`Report::is_complete`].
pub(crate) fn gaps(report: &Report) -> Vec<String> {
    let mut lines = Vec::new();
    for (gap, detectors) in report.not_checked() {
        let trace = gap.traces.first().and_then(|trace| report.traces.get(*trace));
        let trace = trace.map_or_else(String::new, |trace| format!("{}: ", trace.path));
        let advice = if gap.advice.is_empty() { String::new() } else { format!("; {}", gap.advice) };
        let names = if detectors.len() > MAX_NAMES { count(detectors.len(), "detector") } else { detectors.join(", ") };
        lines.push(format!("{trace}not checked: {}{advice} ({names})", gap.why));
    }
    let problems = report.traces.iter().flat_map(|trace| trace.problems.iter().map(|problem| (&trace.path, problem)));
    // A tester that runs one process per peer kills hundreds of them.
    let (truncated, damaged): (Vec<_>, Vec<_>) = problems.partition(|(_, it)| it.what == ProblemKind::CutOff.name());
    let listed = damaged.iter().chain(truncated.first());
    lines.extend(listed.map(|(path, problem)| format!("{path}: {}", problem.sentence())));
    lines.extend((truncated.len() > 1).then(|| count(truncated.len() - 1, "more truncated file")));
    lines.iter().map(|text| line(text)).collect()
}
