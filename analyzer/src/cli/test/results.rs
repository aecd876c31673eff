//! The results of a test command: one line per test, the findings, the coverage gaps and the exit status.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use peerscope_analyzer::detect::finding::Severity;
use peerscope_analyzer::facts::WAITING_KINDS;
use peerscope_analyzer::model::Trace;
use peerscope_analyzer::report::escape::{Escaped, clip, quoted};
use peerscope_analyzer::report::verdicts::{self, TestResult, Verdict};
use peerscope_analyzer::report::{Options, Report, duration};
use peerscope_analyzer::settings::Settings;

use crate::cli::launch::captured::{OUTPUT, Tail};
use crate::cli::launch::go::races;
use crate::cli::launch::place::Place;
use crate::cli::launch::supervisor::End;
use crate::cli::{Exit, Failure, analysis, os, output};

struct Test {
    name: String,
    verdict: Verdict,
    notes: Vec<String>,
}

pub(super) struct Results {
    end: End,
    tail: Tail,
    tests: Vec<Test>,
    /// One for each independent run; empty if nothing was recorded.
    reports: Vec<Report>,
    races: Vec<PathBuf>,
    has_failure: bool,
}

impl Results {
    pub(super) fn check(place: &Place, end: End, settings: &Settings) -> Result<Results, Failure> {
        let (traces, races) = (place.traces(), races::convert(place, settings.options.source_root.as_deref())?);
        let tail = Tail::read(place.path());
        let (mut tests, mut reports) = (Vec::new(), Vec::new());
        if !traces.is_empty() || !races.is_empty() {
            let mut take = |trace: &Trace, report| {
                tests.extend(tests_of(trace, &report, end, &tail, &settings.options));
                reports.push(report);
            };
            analysis::check_tests(&traces, &races, settings, &mut take)
                .map_err(|error| Failure::Input(error.to_string()))?;
        }
        let has_failure = reports.iter().any(|report| report.fails(&settings.options))
            || tests.iter().any(|test| test.verdict == Verdict::Failed);
        // Findings of severity info are left to `check`, unless they may explain a failure.
        if !has_failure && end == End::Status(0) {
            let harmless = reports.iter_mut().filter(|report| report.worst() == Some(Severity::Info));
            harmless.for_each(|report| report.findings.clear());
        }
        Ok(Results { end, tail, tests, reports, races, has_failure })
    }

    /// Why tests could not be checked, if so.
    fn obstacle(&self) -> Option<&'static str> {
        match self.end {
            End::Status(0) if self.tests.is_empty() && self.tail.0.contains("no tests to run") => {
                Some("no test matches the filter, so nothing was checked")
            }
            End::Status(0) if self.reports.is_empty() => Some(
                "nothing was recorded, so nothing was checked: Rust tests must use the peerscope crate, and Go tests must \
                 be built by the command (for a script, pass `--go always`)",
            ),
            End::Status(1..) if self.tail.shows_build_failure() => Some("the build failed; fix the errors above"),
            _ => None,
        }
    }

    pub(super) fn exit(&self) -> Exit {
        match self.end {
            _ if self.has_failure => Exit::Found,
            _ if self.obstacle().is_some() => Exit::Unusable,
            End::Status(0) => Exit::Clean,
            End::Interrupted => Exit::Status(128 + os::SIGINT as u8),
            _ => Exit::Found,
        }
    }

    pub(super) fn need_attention(&self) -> bool {
        self.exit() != Exit::Clean || self.reports.iter().any(|report| !report.findings.is_empty())
    }

    /// Writes the results; `kept` is the run's directory, unless it was removed.
    pub(super) fn write(&self, out: &mut dyn Write, kept: Option<&Path>, verbose: bool) -> io::Result<()> {
        let is_explained = self.reports.iter().any(|report| report.worst() == Some(Severity::Error));
        if !verbose && (self.obstacle().is_some() || self.end != End::Status(0) && !is_explained) {
            kept.and_then(Tail::of_crash).as_ref().unwrap_or(&self.tail).write(out)?;
        }
        for Test { name, verdict, notes } in &self.tests {
            let notes = if notes.is_empty() { String::new() } else { format!(" ({})", notes.join(", ")) };
            writeln!(out, "{:<4}  {}{notes}", verdict.words().0, Escaped(clip(name, 200)))?;
        }
        for report in self.reports.iter().filter(|report| !report.findings.is_empty()) {
            writeln!(out)?;
            report.write_story(out, output::style())?;
        }
        writeln!(out)?;
        self.write_gaps(out, verbose)?;
        writeln!(out, "{}", self.summary())?;
        kept.map_or(Ok(()), |directory| self.write_paths(out, directory))
    }

    fn write_gaps(&self, out: &mut dyn Write, verbose: bool) -> io::Result<()> {
        const MAX_GAPS: usize = 5;
        let mut seen = BTreeSet::new();
        let gaps = self.reports.iter().flat_map(|report| &report.gaps);
        let mut gaps = gaps.filter(|gap| seen.insert(&gap.why));
        for gap in gaps.by_ref().take(if verbose { usize::MAX } else { MAX_GAPS }) {
            let separator = if gap.advice.is_empty() { "" } else { "; " };
            writeln!(out, "not checked: {}{separator}{}", Escaped(clip(&gap.why, 600)), gap.advice)?;
        }
        match gaps.count() {
            0 => Ok(()),
            more => writeln!(out, "not checked: {more} more (see --verbose)"),
        }
    }

    fn summary(&self) -> String {
        let mut counts: BTreeMap<Verdict, usize> = BTreeMap::new();
        self.tests.iter().for_each(|test| *counts.entry(test.verdict).or_default() += 1);
        let counts: Vec<_> = counts.iter().map(|(verdict, count)| format!("{count} {}", verdict.words().1)).collect();
        let end = self.obstacle().map(str::to_owned).unwrap_or_else(|| match self.end {
            End::Status(0) if self.has_failure => "the command passed, but the check failed".into(),
            End::Status(0) => "no errors found".into(),
            End::Status(_) if self.reports.is_empty() => {
                format!("the command failed ({}) and recorded nothing", self.end)
            }
            End::Status(_) => format!("the command failed ({})", self.end),
            end => format!("the command was stopped ({end}), so any later tests did not run"),
        });
        if counts.is_empty() { end } else { format!("{}; {end}", counts.join(", ")) }
    }

    fn write_paths(&self, out: &mut dyn Write, directory: &Path) -> io::Result<()> {
        writeln!(out, "output: {}", quoted(directory.join(OUTPUT)))?;
        for race in &self.races {
            writeln!(out, "races:  {}", quoted(race.with_extension("txt")))?;
        }
        if self.reports.len() == 1 {
            return writeln!(out, "open:   peerscope view {}", quoted(directory));
        }
        for report in self.reports.iter().filter(|report| !self.has_failure || !report.findings.is_empty()) {
            let files: Vec<_> = report.traces.iter().map(|trace| quoted(Path::new(&trace.path))).collect();
            writeln!(out, "open:   peerscope view {}", files.join(" "))?;
        }
        Ok(())
    }
}

/// The results that Rust's test harness printed; it does not record them.
fn cargo_verdicts(tail: &Tail) -> BTreeMap<&str, Verdict> {
    let verdicts = tail.0.lines().filter_map(|line| match line.strip_prefix("test ")?.split_once(" ... ")? {
        (name, "ok") => Some((name, Verdict::Passed)),
        (name, "FAILED") => Some((name, Verdict::Failed)),
        _ => None,
    });
    verdicts.collect()
}

/// Whether an error involves a wait, as every hang does.
fn shows_blocked_task(report: &Report) -> bool {
    let errors = report.findings.iter().filter(|finding| finding.severity == Severity::Error);
    errors
        .flat_map(|error| &error.witnesses)
        .any(|witness| WAITING_KINDS.iter().any(|kind| kind.name() == witness.kind))
}

fn tests_of(trace: &Trace, report: &Report, end: End, tail: &Tail, options: &Options) -> Vec<Test> {
    let printed = cargo_verdicts(tail);
    let test = |TestResult { id, recorded, findings }| {
        let name = trace.tests().name(id).into_owned();
        let (mut verdict, mut notes) = match recorded {
            Some((verdict, ns)) => (verdict, vec![duration::format(ns)]),
            None if end == End::Status(0) => (Verdict::Passed, Vec::new()),
            None => (printed.get(name.as_str()).copied().unwrap_or(Verdict::Unknown), Vec::new()),
        };
        let findings = findings.iter().map(|index| report.findings[*index].clone()).collect();
        let own = Report { findings, ..Report::default() };
        if let Some(finding) = own.first_failure(options) {
            if matches!(end, End::Hung(_)) && verdict == Verdict::Unknown && shows_blocked_task(&own) {
                notes.push("deadlock".into());
            }
            let prefix = if verdict == Verdict::Passed { "its assertions passed, but found " } else { "" };
            notes.push(format!("{prefix}{}", finding.detector));
            verdict = Verdict::Failed;
        } else if own.worst() == Some(Severity::Warning) {
            notes.push("with warnings".into());
        }
        Test { name, verdict, notes }
    };
    verdicts::of_tests(trace, report).into_iter().map(test).collect()
}
