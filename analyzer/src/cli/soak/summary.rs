//! The result of a soak: the failure rate, and the failed runs grouped by root cause.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::PathBuf;

use peerscope_analyzer::report;
use peerscope_analyzer::report::escape::{Escaped, clip, quoted};
use peerscope_run::captured::OUTPUT;
use peerscope_run::recording::Unrecorded;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::supervisor::End;
use peerscope_search::Provocation;
use peerscope_search::causes::Cause;
use peerscope_search::schedules::SCHEDULE;
use serde::Serialize;

use super::journal::{Record, Records};
use super::layout;

pub(super) struct Summary {
    pub(super) folder: PathBuf,
    pub(super) records: Records,
    pub(super) is_interrupted: bool,
    pub(super) elapsed_ms: u64,
}

impl Summary {
    pub(super) fn new(folder: PathBuf, records: Records) -> Summary {
        let elapsed_ms = records.values().map(|record| record.elapsed_ms).max().unwrap_or(0);
        Summary { folder, records, is_interrupted: false, elapsed_ms }
    }

    pub(super) fn failed(&self) -> usize {
        self.records.values().filter(|record| record.cause.is_some()).count()
    }

    /// Whether tests ran, and no run recorded any.
    pub(super) fn is_untraced(&self) -> bool {
        self.records.values().any(|record| record.untraced)
            && self.records.values().all(|record| record.untraced || !record.recorded)
    }

    /// The tests that were not recorded, each with the runs in which that happened.
    pub(super) fn unrecorded(&self) -> BTreeMap<&Unrecorded, Vec<usize>> {
        let mut runs = BTreeMap::<_, Vec<_>>::new();
        for record in self.records.values() {
            record.unrecorded.iter().for_each(|tests| runs.entry(tests).or_default().push(record.run));
        }
        runs
    }

    /// The failure counts in words. A run that was not recorded in full cannot be said to have passed.
    pub(super) fn verdict(&self) -> String {
        let are_left_out = self.unrecorded().keys().all(|tests| tests.is_left_out());
        let tests = if are_left_out { "tests not run" } else { "unrecorded tests" };
        match (self.failed(), self.numbers(|record| !record.unrecorded.is_empty()).len()) {
            (0, 0) => "none failed".into(),
            (failed, 0) => format!("{failed} failed"),
            (0, incomplete) => format!("{incomplete} with {tests}"),
            (failed, incomplete) => format!("{failed} failed, {incomplete} with {tests}"),
        }
    }

    /// Runs without a verdict are left out.
    fn rate(&self) -> Option<Rate> {
        let is_recorded = |it: &Record| it.unrecorded.iter().all(Unrecorded::is_left_out);
        let has_verdict = |it: &Record| it.cause.is_some() || is_recorded(it) && it.excused().is_none();
        Rate::new(self.failed(), self.numbers(has_verdict).len())
    }

    /// The passing runs whose traces are kept.
    pub(super) fn kept_passing(&self) -> Vec<usize> {
        let has_passed = |it: &Record| it.cause.is_none() && it.recorded && it.excused().is_none();
        self.numbers(|it| has_passed(it) && layout::find(&self.folder, it.run).is_some())
    }

    pub(super) fn numbers(&self, select: impl Fn(&Record) -> bool) -> Vec<usize> {
        self.records.values().filter(|record| select(record)).map(|record| record.run).collect()
    }

    /// `None` if the runs were in real time.
    fn simulated_ms(&self) -> Option<u64> {
        self.records.values().filter_map(|record| record.simulated_ms).reduce(u64::saturating_add)
    }

    /// The runs whose replay gave the same events.
    fn verified(&self) -> Vec<usize> {
        self.numbers(|record| record.replay.as_ref().is_some_and(|replay| replay.verified))
    }

    /// The failed runs by cause, the largest group first.
    fn groups(&self) -> Vec<(&Cause, Vec<&Record>)> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (cause, record) in self.records.values().filter_map(|record| Some((record.cause.as_ref()?, record))) {
            groups.entry(cause).or_default().push(record);
        }
        let mut groups: Vec<_> = groups.into_iter().collect();
        groups.sort_by_key(|(_, group)| std::cmp::Reverse(group.len()));
        groups
    }

    pub(super) fn write_text(&self, out: &mut dyn Write) -> io::Result<()> {
        let (all, ms) = (self.records.len(), self.elapsed_ms);
        let folder = quoted(&self.folder);
        let verdict = self.verdict();
        let interrupted = if self.is_interrupted { ", then interrupted" } else { "" };
        writeln!(out, "{} in {}.{} s{interrupted}: {verdict}", runs(all), ms / 1000, ms % 1000 / 100)?;
        // A search aims at failures, so its share of them says nothing about ordinary runs.
        if let Some(Rate { estimate, low, high }) = self.rate().filter(|_| self.injected().is_none()) {
            let digits = all.ilog10().saturating_sub(1) as usize;
            let [estimate, low, high] = [estimate, low, high].map(|share| format!("{:.digits$}%", share * 100.0));
            writeln!(out, "failure rate: {estimate} (95% confidence interval: {low} to {high})")?;
        }
        if let Some(ms) = self.simulated_ms() {
            let verified = self.verified().len();
            let verified =
                if verified > 0 { format!("; {} replayed identically", runs(verified)) } else { String::new() };
            writeln!(out, "simulated time: {}{verified}", report::duration::format(ms.saturating_mul(1_000_000)))?;
        }
        let unrecorded = self.unrecorded();
        for (tests, runs) in &unrecorded {
            let what = if tests.is_left_out() { "not run" } else { "not recorded" };
            writeln!(out, "{what} in {}: {tests}", names(runs))?;
        }
        if all > 0 && unrecorded.is_empty() && !self.records.values().any(|record| record.recorded) {
            writeln!(out, "no traces, so only exit statuses were checked: is it instrumented with peerscope?")?;
        }
        let unchecked = self.numbers(|record| record.unchecked);
        if !unchecked.is_empty() {
            let what = "trace files in subdirectories or without a header";
            writeln!(out, "not checked: {what}, from {}; kept in {folder}", names(&unchecked))?;
        }
        if let Some((preemptions, delays)) = self.injected() {
            if preemptions > 0 {
                writeln!(out, "preemptions: {preemptions}")?;
            }
            writeln!(out, "delays injected: {delays}")?;
        }
        for (cause, group) in self.groups() {
            writeln!(out, "\n{}: {}", runs(group.len()), Escaped(cause))?;
            let example = simplest(&group);
            let first = layout::of_run(&self.folder, example.run);
            example.provoked.iter().try_for_each(|provoked| provoked.write(out, "  "))?;
            if !example.title.is_empty() {
                writeln!(out, "  {}", Escaped(clip(&example.title, 600)))?;
            }
            let ends: BTreeSet<_> = group.iter().map(|record| &*record.end_text).collect();
            let ends = Vec::from_iter(ends).join(", ");
            let is_redundant = matches!(cause, Cause::Ended(_)) || ends == End::Status(0).to_string();
            let ends = if is_redundant { String::new() } else { format!(" ({ends})") };
            writeln!(out, "  {}{}", names(&Vec::from_iter(group.iter().map(|record| record.run))), Escaped(ends))?;
            replay_of(&group).map_or(Ok(()), |replay| replay.write(out, "  "))?;
            match cause {
                Cause::Found { .. } => writeln!(out, "  next: peerscope check {}", quoted(&first))?,
                _ => writeln!(out, "  next: {}", Escaped(first.join(OUTPUT).display()))?,
            }
        }
        self.write_excused(out)?;
        if self.records.values().any(Record::has_failing_trace) && !self.kept_passing().is_empty() {
            writeln!(out, "\ncompare with passing runs: peerscope diff {folder}")?;
        }
        if self.is_interrupted && all > 0 {
            writeln!(out, "\nto continue, repeat the command with --resume -o {folder}")?;
        }
        Ok(())
    }

    /// The numbers of preemptions and delays, if the runs were provoked.
    fn injected(&self) -> Option<(usize, usize)> {
        let counts = self.records.values().filter_map(|record| record.provoked.as_ref());
        counts.map(|it| (it.preempted, it.injected)).reduce(|a, b| (a.0.saturating_add(b.0), a.1.saturating_add(b.1)))
    }

    /// The runs that fail only with delays, by cause. Each group begins with a run whose traces are kept.
    fn excused(&self) -> Vec<Vec<(&Record, &Provocation)>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for record in self.records.values() {
            if let Some(provoked) = record.provoked.as_ref().filter(|it| it.excused.is_some()) {
                groups.entry(&provoked.excused_cause).or_default().push((record, provoked));
            }
        }
        let mut groups = Vec::from_iter(groups.into_values());
        groups.iter_mut().for_each(|group| group.sort_by_key(|(_, it)| (!it.is_first_excused(), it.needed)));
        groups
    }

    fn write_excused(&self, out: &mut dyn Write) -> io::Result<()> {
        for group in self.excused() {
            let (record, provoked) = group[0];
            provoked.write_excused(out, &format!("{}: ", runs(group.len())), record.replay.as_ref())?;
            if provoked.is_first_excused() {
                writeln!(out, "  next: peerscope check {}", quoted(layout::of_run(&self.folder, record.run)))?;
            }
        }
        Ok(())
    }

    pub(super) fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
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
        let causes = self.groups().into_iter().map(|(cause, group)| {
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
            let schedule = layout::of_run(&self.folder, *run).join(SCHEDULE).display().to_string();
            let simplest = provoked.as_ref().map(|it| SimplestDto {
                run: *run,
                delay_count: it.needed,
                delays: &it.delays,
                schedule: (it.needed > 0).then_some(schedule),
                reproduced: it.reproduced,
            });
            CauseDto { detector, src, title, runs, simplest, replay: replay_of(&group) }
        });
        let only_with_delays = self.excused().into_iter().map(|group| ExcusedDto {
            title: group[0].1.excused.as_deref(),
            why: group[0].1.doubt.as_deref(),
            delays: &group[0].1.delays,
            runs: group.iter().map(|(record, _)| record.run).collect(),
            replay: group[0].0.replay.as_ref(),
        });
        let dto = Dto {
            runs: self.records.len(),
            failed: self.failed(),
            recorded: self.numbers(|record| record.recorded).len(),
            interrupted: self.is_interrupted,
            folder: self.folder.display().to_string(),
            causes: causes.collect(),
            failure_rate: self.rate(),
            kept_passing: self.kept_passing(),
            unchecked: self.numbers(|record| record.unchecked),
            unrecorded: self.unrecorded().into_iter().map(|(tests, runs)| UnrecordedDto { tests, runs }).collect(),
            provoked: self.injected().map(|(preemptions, delays)| ProvokedDto {
                preemptions,
                delays,
                excused: self.numbers(|it| it.excused().is_some()),
                only_with_delays: only_with_delays.collect(),
            }),
            simulated_ms: self.simulated_ms(),
            verified: self.verified(),
        };
        report::write_json(out, &dto)
    }
}

/// The replay to show for a group: one whose verification was attempted, or else the first.
fn replay_of<'r>(group: &[&'r Record]) -> Option<&'r Replay> {
    if group[0].provoked.is_some() {
        return simplest(group).replay.as_ref();
    }
    let replays = group.iter().filter_map(|record| record.replay.as_ref());
    replays.min_by_key(|replay| (!replay.verified, replay.difference.is_none()))
}

/// The run that represents a group: the first of those that need the fewest delays, and one that was shrunk if equal.
fn simplest<'r>(group: &[&'r Record]) -> &'r Record {
    let effort = |record: &&Record| record.provoked.as_ref().map(|it| (it.needed, !it.shrunk));
    group.iter().copied().min_by_key(effort).unwrap_or(group[0])
}

/// A proportion with its 95% Wilson score interval, which is usable even when no run fails.
#[derive(Serialize)]
struct Rate {
    estimate: f64,
    low: f64,
    high: f64,
}

impl Rate {
    fn new(failed: usize, all: usize) -> Option<Rate> {
        const Z: f64 = 1.959_964;
        let (k, n) = (failed as f64, all as f64);
        let low = |k: f64| ((k + Z * Z / 2.0 - Z * (k * (n - k) / n + Z * Z / 4.0).sqrt()) / (n + Z * Z)).max(0.0);
        (all > 0).then(|| Rate { estimate: k / n, low: low(k), high: 1.0 - low(n - k) })
    }
}

fn runs(count: usize) -> String {
    if count == 1 { "1 run".into() } else { format!("{count} runs") }
}

fn names(runs: &[usize]) -> String {
    const NAMED: usize = 8;
    let named: Vec<_> = runs.iter().take(NAMED).map(usize::to_string).collect();
    let more = if runs.len() > NAMED { format!(" and {} more", runs.len() - NAMED) } else { String::new() };
    format!("{} {}{more}", if runs.len() == 1 { "run" } else { "runs" }, named.join(", "))
}
