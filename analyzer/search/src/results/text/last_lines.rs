//! The last lines that the failed tests of a run have logged.

use std::io::{self, Write};

use peerscope_report::prints;
use peerscope_report::report::Style;
use peerscope_report::report::escape::{Escaped, clip, quoted};
use peerscope_report::report::verdicts::Verdict;
use peerscope_run::outcome::{Outcome, Test};
use peerscope_trace::text::count;

use crate::results::limits::MAX_NAME;
use crate::results::run::RunResults;
use crate::schedules;

const MAX_LINES: usize = 10;
/// One bug can fail all tests of a lab, and each trace must be read again.
const MAX_TESTS: usize = 3;

pub(super) fn write(results: &RunResults, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let failed = Vec::from_iter(results.failed_tests());
    let mut has_written = false;
    for test in failed.iter().take(MAX_TESTS) {
        has_written |= write_of(test, &results.outcome, style, out)?;
    }
    if has_written && failed.len() > MAX_TESTS {
        let others = count(failed.len() - MAX_TESTS, "more failed test");
        writeln!(out, "\nThe lines of {others} are not shown; --log prints those of all tests.")?;
    }
    Ok(())
}

/// Returns whether the test has logged anything.
fn write_of(test: &Test, outcome: &Outcome, style: Style, out: &mut dyn Write) -> io::Result<bool> {
    let report = &outcome.reports[test.findings.0];
    let Some(trace) = schedules::trace_of(report) else { return Ok(false) };
    let id = trace.tests().ids().find(|id| trace.tests().id(*id).to_string() == test.id);
    let Some(last) = id.and_then(|id| prints::last_lines(&trace, id, MAX_LINES, style)) else { return Ok(false) };

    let name = Escaped(clip(&test.name, MAX_NAME));
    if last.shown == last.total && !last.has_later {
        write!(out, "\nThe lines of {name}:\n{}", last.text)?;
        return Ok(true);
    }
    let which =
        if last.shown == last.total { String::new() } else { format!("last {} of {} ", last.shown, last.total) };
    let until = if last.has_later { " before its failure" } else { "" };
    write!(out, "\nThe {which}lines of {name}{until}:\n{}", last.text)?;
    // A run with one report has all its traces in one folder, and there can be hundreds of them.
    let folder = report.traces.first().and_then(|it| std::path::Path::new(&it.path).parent());
    let paths = match folder {
        Some(folder) if outcome.reports.len() == 1 => vec![quoted(folder)],
        _ => report.traces.iter().map(|it| quoted(&it.path)).collect(),
    };
    let filter = if trace.tests().ids().count() > 1 { only(test) } else { String::new() };
    writeln!(out, "  all: peerscope log {} --prints --columns{filter}", paths.join(" "))?;
    Ok(true)
}

/// The option that selects a test, unless its name is no single word of a filter.
fn only(test: &Test) -> String {
    let is_word = test.name.chars().all(|it| it.is_alphanumeric() || "_:/.-".contains(it));
    if is_word { format!(" --where test=={}", test.name) } else { String::new() }
}

impl RunResults {
    /// The first repetition of each test that the report lists as failed.
    fn failed_tests(&self) -> impl Iterator<Item = &Test> {
        let failed = self.lines.iter().filter(|line| line.verdict == Verdict::Failed);
        failed.filter_map(|line| Some(&self.outcome.tests[line.first?]))
    }
}
