//! The JSON report of one run of a test command.

use std::borrow::Cow;
use std::path::Path;

use peerscope_report::report::provenance::Provenance;
use peerscope_report::report::{CheckDto, Detail};
use peerscope_run::simulation::replay::Replay;
use serde::Serialize;

use crate::results::run::{RunResults, Tested};

/// The results of `peerscope test`.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "test"))]
pub(super) struct TestedDto<'r> {
    version: u32,
    #[serde(flatten)]
    run: RunDto<'r>,
    /// The whole text report.
    text: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Run"))]
pub(super) struct RunDto<'r> {
    /// The exit status.
    status: u8,
    /// The summary line.
    summary: String,
    tests: Vec<TestDto<'r>>,
    /// One for each group of processes that has findings.
    reports: Vec<CheckDto<'r>>,
    story: Option<&'r Provenance>,
    /// How to repeat each failure.
    replays: &'r [Replay],
    /// The directory of the run, unless it was removed.
    folder: Option<Cow<'r, str>>,
    /// The directory to which source lines are relative.
    source_root: Option<Cow<'r, str>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "TestOfRun"))]
struct TestDto<'r> {
    name: &'r str,
    /// In words.
    result: &'static str,
    notes: &'r [String],
}

pub(super) fn of_tested(tested: &Tested, text: String) -> TestedDto<'_> {
    let mut run = of(&tested.run, tested.kept.as_deref());
    // A schedule that has not fired changes the status.
    run.status = tested.exit.status();
    TestedDto { version: super::VERSION, run, text }
}

/// Returns the results of a run. `kept` is its directory, unless that was removed.
pub(super) fn of<'r>(results: &'r RunResults, kept: Option<&'r Path>) -> RunDto<'r> {
    let tests =
        results.lines.iter().map(|line| TestDto { name: &line.name, result: line.result(), notes: &line.notes });
    let reports_with_findings = results.outcome.reports.iter().filter(|report| !report.findings.is_empty());
    RunDto {
        status: results.exit().status(),
        summary: results.summary(),
        tests: tests.collect(),
        reports: reports_with_findings.map(|report| CheckDto::new(report, Detail::default())).collect(),
        story: results.provenance(),
        replays: &results.replays,
        folder: kept.map(Path::to_string_lossy),
        source_root: results.source_root.as_deref().map(Path::to_string_lossy),
    }
}
