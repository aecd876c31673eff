//! Renders the summary sections of the HTML report: the overall result, the result of each test, and what the detectors
//! could and could not check.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use peerscope_detect::finding::{Severity, TEST_FAILED};

use super::markup::Markup;
use super::timeline::Extent;
use super::{LIST_BYTES, Page, Run, TESTS_BYTES, bands};
use crate::report::text::coverage::inapplicable;
use crate::report::verdicts::{self, Verdict};
use crate::report::{Invocation, Options, Report, TraceNote, ci, duration};
use crate::words::names::count;

/// How many timelines are expanded at first.
const MAX_OPEN: usize = 3;

pub(super) struct Test {
    name: String,
    file: String,
    /// `None` for the events outside any test.
    verdict: Option<Verdict>,
    notes: Vec<String>,
}

impl Test {
    pub(super) fn has_failed(&self) -> bool {
        self.verdict == Some(Verdict::Failed)
    }
}

/// The tests of a run, followed by the rest of the run if that has anything to show.
pub(super) fn tests(run: &Run<'_, '_>, options: &Options) -> Vec<(Test, Extent)> {
    let (trace, report) = (run.facts.trace(), run.report);
    let mut extents = BTreeMap::new();
    for (scope, seen) in trace.seen() {
        let extent = extents.entry(scope.test).or_insert(Extent { first: seen.first, ..Extent::default() });
        (extent.first, extent.last) = (extent.first.min(seen.first), extent.last.max(seen.last));
        extent.peers.extend(scope.peer);
    }
    for scope in trace.scopes() {
        extents.entry(scope.test).and_modify(|extent| extent.tasks.extend(scope.task));
    }
    let file = |extent: &Extent| trace.source(trace.event(extent.first).source()).name.clone();
    let mut tests = Vec::new();
    for result in verdicts::of_tests(trace, report) {
        let Some(extent) = extents.remove(&Some(result.id)) else { continue };
        let mut verdict = result.recorded.map_or(Verdict::Unknown, |(verdict, _)| verdict);
        let mut notes = Vec::from_iter(result.recorded.map(|(_, ns)| duration::format(ns)));
        let findings = || result.findings.iter().map(|index| &report.findings[*index]);
        let failures: BTreeSet<_> = findings().filter(|it| options.fails_on(it)).map(|it| it.detector).collect();
        if !failures.is_empty() {
            let prefix = if verdict == Verdict::Passed { "its assertions passed, but found" } else { "found" };
            let names: Vec<_> = failures.into_iter().filter(|name| *name != TEST_FAILED).collect();
            notes.extend((!names.is_empty()).then(|| format!("{prefix} {}", names.join(", "))));
            verdict = Verdict::Failed;
        } else if findings().any(|finding| finding.severity == Severity::Warning) {
            notes.push("with warnings".into());
        }
        let test =
            Test { name: trace.tests().name(result.id).into(), file: file(&extent), verdict: Some(verdict), notes };
        tests.push((test, Extent { findings: result.findings, ..extent }));
    }
    let findings: Vec<_> = (0..report.findings.len()).filter(|index| report.findings[*index].test.is_none()).collect();
    if let Some(extent) =
        extents.remove(&None).filter(|it| tests.is_empty() || !it.peers.is_empty() || !findings.is_empty())
    {
        let name = if tests.is_empty() { "Whole run" } else { "Outside any test" }.into();
        tests.push((
            Test { name, file: file(&extent), verdict: None, notes: Vec::new() },
            Extent { findings, ..extent },
        ));
    }
    tests
}

pub(super) fn header(out: &mut Markup, report: &Report, invocation: &Invocation, headline: &str, tests: &[Test]) {
    let (level, status) = match report.is_complete() {
        _ if !invocation.unreadable.is_empty() => ("error", "unreadable input"),
        _ if report.fails(&invocation.options) => ("error", "check failed"),
        false if invocation.strict => ("error", "check failed: incomplete"),
        false => ("warning", "check incomplete"),
        true if report.worst() == Some(Severity::Warning) => ("warning", "check passed with warnings"),
        true if !report.has_clean_detector() && report.findings.is_empty() => ("warning", "no detector applies"),
        true => ("ok", "check passed"),
    };
    bands::definitions(out);
    out.element("header", &[("data-level", &level)], |out| {
        out.nest("p.heading", |out| {
            out.leaf("span.badge", status);
            out.leaf("span", concat!("Peerscope ", env!("CARGO_PKG_VERSION")));
        });
        out.leaf("h1", headline);
        out.nest("p.heading", |out| {
            match &report.traces[..] {
                [trace] => out.leaf("span", describe(trace)),
                traces => out.leaf("span", count(traces.len(), "file")),
            }
            let mut counts = BTreeMap::new();
            tests.iter().filter_map(|test| test.verdict).for_each(|it| *counts.entry(it).or_insert(0) += 1);
            let counts: Vec<_> = counts.iter().rev().map(|(it, number)| format!("{number} {}", it.words().1)).collect();
            let text = if counts.is_empty() { "Timeline".into() } else { format!("Tests: {}", counts.join(", ")) };
            out.leaf_with("a", &[("href", &"tests")], text);
            let gaps = if report.is_complete() { "no gaps" } else { "incomplete" };
            let skipped =
                (!report.skipped.is_empty()).then(|| format!(", {} skipped", count(report.skipped.len(), "detector")));
            let only =
                (!invocation.options.only.is_empty()).then(|| format!(", only {}", invocation.options.only.join(", ")));
            let text = format!("Coverage: {gaps}{}{}", skipped.unwrap_or_default(), only.unwrap_or_default());
            out.leaf_with("a", &[("href", &"coverage")], text);
        });
        out.bounded(&invocation.unreadable, LIST_BYTES, "unreadable file", |out, error| out.leaf("p.gap", error));
    });
}

fn describe(trace: &TraceNote) -> String {
    let sizes = [(trace.events, "event"), (trace.peers, "peer"), (trace.tasks, "task")];
    format!("{}: {}", trace.path, sizes.map(|(number, noun)| count(number, noun)).join(", "))
}

/// The tests with their timelines, the worst first.
pub(super) fn write_tests(out: &mut Markup, page: &Page, with_files: bool) {
    let mut tests: Vec<_> = page.tests.iter().enumerate().collect();
    tests.sort_by_key(|(_, test)| Reverse(test.verdict));
    out.element("section.card", &[("id", &"tests")], |out| {
        out.leaf("h2", if page.tests.iter().any(|test| test.verdict.is_some()) { "Tests" } else { "Timeline" });
        let mut written = 0;
        out.bounded(&tests, TESTS_BYTES, "test", |out, (index, test)| {
            written += 1;
            out.element("details", if written <= MAX_OPEN { &[("open", &"")] } else { &[] }, |out| {
                out.nest("summary", |out| {
                    if let Some(verdict) = test.verdict {
                        let (level, text) = match verdict {
                            Verdict::Passed => ("ok", "passed"),
                            Verdict::Skipped => ("info", "skipped"),
                            Verdict::Unknown => ("warning", "no result"),
                            Verdict::Failed => ("error", "failed"),
                        };
                        out.leaf_with("span.badge", &[("data-level", &level)], text);
                    }
                    out.text(format_args!(" {} ", test.name));
                    let notes: Vec<_> = test.notes.iter().chain(with_files.then_some(&test.file)).cloned().collect();
                    out.leaf("span.faint", notes.join("; "));
                });
                match page.timelines.get(*index) {
                    Some(timeline) => out.append(timeline),
                    None => out.omitted("the timeline"),
                }
            });
        });
    });
}

pub(super) fn coverage(out: &mut Markup, report: &Report) {
    out.element("section.card", &[("id", &"coverage"), ("data-level", &"warning")], |out| {
        out.leaf("h2", "Coverage");
        out.leaf("p.faint", "The check covers only the recorded events. Another run may show other bugs.");
        out.bounded(&ci::gaps(report), LIST_BYTES, "gap", |out, gap| out.nest("p.gap", |out| out.prose(gap)));
        let lists = [
            ("skipped", &report.skipped),
            ("clean", &report.clean),
            ("covered by other findings", &report.reported_elsewhere),
        ];
        for (what, names) in lists.iter().filter(|(_, names)| !names.is_empty()) {
            out.details(format_args!("{} {what}", count(names.len(), "detector")), false, |out| {
                out.nest("div.names", |out| {
                    out.bounded(names, LIST_BYTES / 3, "detector", |out, name| out.leaf("div", name));
                });
            });
        }
        if !report.idle.is_empty() {
            out.details(format_args!("{} not applicable", count(report.idle.len(), "detector")), false, |out| {
                inapplicable(report, true).iter().for_each(|line| out.nest("p", |out| out.prose(line)));
            });
        }
        if report.traces.len() > 1 {
            out.details(count(report.traces.len(), "file"), false, |out| {
                out.bounded(&report.traces, LIST_BYTES, "file", |out, trace| out.leaf("p", describe(trace)));
            });
        }
    });
}
