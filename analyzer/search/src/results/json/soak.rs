//! The JSON report of a soak.

use std::io::{self, Write};

use peerscope_report::report;
use peerscope_run::recording::Unrecorded;
use peerscope_run::simulation::replay::Replay;
use serde::Serialize;

use crate::causes::Cause;
use crate::results::soak::{Injected, Rate, Summary, replay_of, simplest};
use crate::schedules::SCHEDULE;
use crate::soak::journal::Record;
use crate::soak::layout;

/// The results of a soak.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "soak"))]
pub(super) struct SoakDto<'c> {
    runs: usize,
    failed: usize,
    /// How many runs wrote a trace.
    recorded: usize,
    /// Whether a signal ended the soak.
    interrupted: bool,
    folder: String,
    /// The one with the most runs comes first.
    causes: Vec<CauseDto<'c>>,
    failure_rate: Option<Rate>,
    /// The passing runs whose traces are kept.
    kept_passing: Vec<usize>,
    /// The runs with files that were not checked.
    unchecked: Vec<usize>,
    unrecorded: Vec<UnrecordedDto<'c>>,
    /// With `--simulate`: the total virtual time.
    #[serde(skip_serializing_if = "Option::is_none")]
    simulated_ms: Option<u64>,
    /// The runs whose replay gave the same events.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    verified: Vec<usize>,
    /// Only with `--provoke`.
    #[serde(skip_serializing_if = "Option::is_none")]
    provoked: Option<ProvokedDto<'c>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Provoked"))]
struct ProvokedDto<'c> {
    preemptions: usize,
    delays: usize,
    /// The runs that fail only with delays.
    excused: Vec<usize>,
    /// The same runs, grouped.
    only_with_delays: Vec<ExcusedDto<'c>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Excused"))]
struct ExcusedDto<'c> {
    title: Option<&'c str>,
    /// Why it does not count.
    why: Option<&'c str>,
    delays: &'c [String],
    runs: Vec<usize>,
    replay: Option<&'c Replay>,
}

/// The run of a cause with the fewest preemptions and delays.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Simplest"))]
struct SimplestDto<'c> {
    run: usize,
    delay_count: usize,
    /// The first five, in words.
    delays: &'c [String],
    /// The path of its schedule.
    schedule: Option<String>,
    /// In real time: the failures, and the runs, with that schedule.
    reproduced: Option<(usize, usize)>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "UnrecordedTests"))]
struct UnrecordedDto<'c> {
    #[serde(flatten)]
    tests: &'c Unrecorded,
    runs: Vec<usize>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "SoakCause"))]
struct CauseDto<'c> {
    detector: Option<&'c str>,
    src: Option<&'c str>,
    title: &'c str,
    runs: Vec<RunDto<'c>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    simplest: Option<SimplestDto<'c>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    replay: Option<&'c Replay>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "SoakRun"))]
struct RunDto<'c> {
    run: usize,
    end: &'c str,
    #[serde(skip_serializing_if = "Option::is_none")]
    replay: Option<&'c str>,
}

/// Writes the whole report.
pub(super) fn write(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let dto = SoakDto {
        runs: summary.records.len(),
        failed: summary.failed(),
        recorded: summary.numbers(|record| record.recorded).len(),
        interrupted: summary.is_interrupted,
        folder: summary.folder.display().to_string(),
        causes: summary.groups().into_iter().map(|(cause, group)| of_cause(summary, cause, &group)).collect(),
        failure_rate: summary.rate(),
        kept_passing: summary.kept_passing(),
        unchecked: summary.numbers(|record| record.unchecked),
        unrecorded: summary.unrecorded().into_iter().map(|(tests, runs)| UnrecordedDto { tests, runs }).collect(),
        provoked: of_provoked_runs(summary),
        simulated_ms: summary.simulated_ms(),
        verified: summary.verified(),
    };
    report::write_json(out, &dto)
}

/// Describes a `group` of runs that have failed with one `cause`.
fn of_cause<'c>(summary: &Summary, cause: &'c Cause, group: &[&'c Record]) -> CauseDto<'c> {
    let (detector, src) = cause.finding();
    let mut runs = Vec::new();
    for record in group {
        let replay = record.replay.as_ref().map(|replay| replay.command.as_str());
        runs.push(RunDto { run: record.run, end: &record.end, replay });
    }
    let example = simplest(group);
    CauseDto {
        detector,
        src,
        title: &example.title,
        runs,
        simplest: of_simplest(summary, example),
        replay: replay_of(group),
    }
}

/// Describes the injections of the simplest run of a cause. Returns `None` if the run was not provoked.
fn of_simplest<'c>(summary: &Summary, record: &'c Record) -> Option<SimplestDto<'c>> {
    let provoked = record.provoked.as_ref()?;
    let schedule = layout::of_run(&summary.folder, record.run).join(SCHEDULE);
    Some(SimplestDto {
        run: record.run,
        delay_count: provoked.needed,
        delays: &provoked.delays,
        // A failure that needs no injection has no schedule to name.
        schedule: if provoked.needed > 0 { Some(schedule.display().to_string()) } else { None },
        reproduced: provoked.reproduced,
    })
}

/// Describes the injections of a soak, and the failures that they may have caused. Returns `None` if it was not provoked.
fn of_provoked_runs(summary: &Summary) -> Option<ProvokedDto<'_>> {
    let Injected { preemptions, delays } = summary.injected()?;
    let mut only_with_delays = Vec::new();
    for group in summary.excused() {
        let (first, provoked) = group[0];
        only_with_delays.push(ExcusedDto {
            title: provoked.excused.as_deref(),
            why: provoked.doubt.as_deref(),
            delays: &provoked.delays,
            runs: group.iter().map(|(record, _)| record.run).collect(),
            replay: first.replay.as_ref(),
        });
    }
    let excused = summary.numbers(|record| record.excused().is_some());
    Some(ProvokedDto { preemptions, delays, excused, only_with_delays })
}
