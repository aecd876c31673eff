//! The JSON report of a soak.

use std::io::{self, Write};

use peerscope_run::recording::Unrecorded;
use peerscope_run::simulation::replay::Replay;
use serde::Serialize;

use crate::report;
use crate::results::soak::{Rate, Summary, replay_of, simplest};
use crate::schedules::SCHEDULE;
use crate::soak::journal::Record;
use crate::soak::layout;

#[derive(Serialize)]
struct Dto<'c> {
    runs: usize,
    failed: usize,
    recorded: usize,
    interrupted: bool,
    folder: String,
    causes: Vec<CauseDto<'c>>,
    failure_rate: Option<Rate>,
    kept_passing: Vec<usize>,
    unchecked: Vec<usize>,
    unrecorded: Vec<UnrecordedDto<'c>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    simulated_ms: Option<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    verified: Vec<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    provoked: Option<ProvokedDto<'c>>,
}

#[derive(Serialize)]
struct ProvokedDto<'c> {
    preemptions: usize,
    delays: usize,
    excused: Vec<usize>,
    only_with_delays: Vec<ExcusedDto<'c>>,
}

#[derive(Serialize)]
struct ExcusedDto<'c> {
    title: Option<&'c str>,
    why: Option<&'c str>,
    delays: &'c [String],
    runs: Vec<usize>,
    replay: Option<&'c Replay>,
}

#[derive(Serialize)]
struct SimplestDto<'c> {
    run: usize,
    delay_count: usize,
    delays: &'c [String],
    schedule: Option<String>,
    reproduced: Option<(usize, usize)>,
}

#[derive(Serialize)]
struct UnrecordedDto<'c> {
    #[serde(flatten)]
    tests: &'c Unrecorded,
    runs: Vec<usize>,
}

#[derive(Serialize)]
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
struct RunDto<'c> {
    run: usize,
    end: &'c str,
    #[serde(skip_serializing_if = "Option::is_none")]
    replay: Option<&'c str>,
}

pub(super) fn write(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let causes = summary.groups().into_iter().map(|(cause, group)| {
        let (detector, src) = cause.finding();
        let runs = group
            .iter()
            .map(|record| RunDto {
                run: record.run,
                end: &record.end,
                replay: record.replay.as_ref().map(|it| &*it.command),
            })
            .collect();
        let Record { run, title, provoked, .. } = simplest(&group);
        let schedule = layout::of_run(&summary.folder, *run).join(SCHEDULE).display().to_string();
        let simplest = provoked.as_ref().map(|it| SimplestDto {
            run: *run,
            delay_count: it.needed,
            delays: &it.delays,
            schedule: (it.needed > 0).then_some(schedule),
            reproduced: it.reproduced,
        });
        CauseDto { detector, src, title, runs, simplest, replay: replay_of(&group) }
    });
    let only_with_delays = summary.excused().into_iter().map(|group| ExcusedDto {
        title: group[0].1.excused.as_deref(),
        why: group[0].1.doubt.as_deref(),
        delays: &group[0].1.delays,
        runs: group.iter().map(|(record, _)| record.run).collect(),
        replay: group[0].0.replay.as_ref(),
    });
    let dto = Dto {
        runs: summary.records.len(),
        failed: summary.failed(),
        recorded: summary.numbers(|record| record.recorded).len(),
        interrupted: summary.is_interrupted,
        folder: summary.folder.display().to_string(),
        causes: causes.collect(),
        failure_rate: summary.rate(),
        kept_passing: summary.kept_passing(),
        unchecked: summary.numbers(|record| record.unchecked),
        unrecorded: summary.unrecorded().into_iter().map(|(tests, runs)| UnrecordedDto { tests, runs }).collect(),
        provoked: summary.injected().map(|(preemptions, delays)| ProvokedDto {
            preemptions,
            delays,
            excused: summary.numbers(|it| it.excused().is_some()),
            only_with_delays: only_with_delays.collect(),
        }),
        simulated_ms: summary.simulated_ms(),
        verified: summary.verified(),
    };
    report::write_json(out, &dto)
}
