//! Converts a check's report for the writers of JUnit XML, SARIF and GitHub annotations.

mod cases;

use std::io::{self, Write};
use std::path::Path;

use peerscope_detect::detect::registry;
use peerscope_detect::finding::Severity;
use peerscope_trace::text::count;
use serde_json::json;

use super::github::{self, Annotation};
use super::paths::Paths;
use super::{Invocation, details, gaps, junit, line, sarif, trace_of};
use crate::report::{Format, Group, Report, WitnessNote};

pub(crate) const JUNIT: Format =
    Format { name: "junit", write: |report, out, _| write_junit(report, out, &Invocation::default()) };
pub(crate) const GITHUB: Format =
    Format { name: "github", write: |report, out, _| write_github(report, out, &Invocation::default()) };
pub(crate) const SARIF: Format =
    Format { name: "sarif", write: |report, out, _| write_sarif(report, out, &Invocation::default()) };

pub(crate) fn write_junit(report: &Report, out: &mut dyn Write, invocation: &Invocation) -> io::Result<()> {
    let cases = cases::of(report, invocation)?;
    junit::write(out, &[junit::TestSuite { name: "peerscope", cases: cases.to_junit() }])
}

/// Each finding and coverage gap becomes an annotation.
pub(crate) fn write_github(report: &Report, out: &mut dyn Write, invocation: &Invocation) -> io::Result<()> {
    let mut paths = Paths::new(&invocation.options);
    let (groups, gaps) = (invocation.groups(report), gaps(report));
    let mut all = Vec::new();
    for group in &groups {
        let finding = &report.findings[group.shown];
        let (severity, location) = (invocation.severity(report, group), paths.of_finding(finding));
        all.push(Annotation { severity, location, title: finding.detector, message: details(report, group)? });
    }
    let general = |severity, title, message| Annotation { severity, location: None, title, message };
    all.extend(invocation.unreadable.iter().map(|error| general(Severity::Error, "unreadable trace", line(error))));
    all.extend(gaps.iter().map(|gap| general(invocation.gap_severity(), "coverage gap", gap.clone())));
    github::write(out, &all, "run `peerscope check --verbose` for all")?;
    let findings = if report.checked_nothing() { "nothing was checked".into() } else { count(groups.len(), "finding") };
    let gaps = count(gaps.len(), "coverage gap");
    writeln!(out, "peerscope: {findings}, {gaps}, {} clean", count(report.clean.len(), "detector"))
}

/// Each finding is a result, with the events that prove it as a code flow. What could not be checked is a notification.
pub(crate) fn write_sarif(report: &Report, out: &mut dyn Write, invocation: &Invocation) -> io::Result<()> {
    let mut paths = Paths::new(&invocation.options);
    let groups = invocation.groups(report);
    let results = groups.iter().map(|group| result(report, group, invocation.severity(report, group), &mut paths));
    let unreadable = invocation.unreadable.iter().map(|error| (Severity::Error, line(error)));
    let gaps = gaps(report).into_iter().map(|gap| (invocation.gap_severity(), gap));
    let run = sarif::Run {
        results: results.collect(),
        describe: rule,
        notifications: unreadable.chain(gaps).collect(),
        properties: json!({"clean": report.clean, "skipped": report.skipped, "suppressed": report.suppressed}),
    };
    sarif::write(out, &run)
}

fn rule(name: &str) -> sarif::Rule {
    let Some(detector) = registry::find(name) else {
        return sarif::Rule {
            summary: format!("custom invariant {name}"),
            description: "The run has broken an invariant that this project defines.".into(),
            help: "See the invariant's definition, and the events that the result lists.".into(),
            tag: None,
        };
    };
    let explain = &detector.explain;
    sarif::Rule {
        summary: detector.summary.into(),
        description: explain.what_it_is.into(),
        help: format!("{}\n\n{}", explain.why_it_matters, explain.how_to_fix),
        tag: Some(detector.family()),
    }
}

fn result<'r>(report: &'r Report, group: &Group, severity: Severity, paths: &mut Paths) -> sarif::Finding<'r> {
    let finding = &report.findings[group.shown];
    let causes: Vec<_> = group.causes.iter().map(|cause| &*report.findings[*cause].id).collect();
    let mut text = line(&finding.title);
    let test = finding.test.as_deref().unwrap_or_default();
    let note = group.missing_link().unwrap_or_default();
    for (label, value) in [("Test", test), ("Note", note), ("Caused by", &causes.join(", ")), ("Fix", &finding.fix)] {
        text.extend((!value.is_empty()).then(|| format!("\n{label}: {}", line(value))));
    }
    let trace = trace_of(report, group);
    let place = paths.of_finding(finding).unwrap_or_else(|| in_trace(report, finding.witnesses.last(), paths));
    let properties = json!({"id": finding.id, "class": finding.class.name(), "peers": group.peers, "trace": trace});
    sarif::Finding {
        rule: finding.detector,
        severity,
        text,
        place,
        flow: finding.witnesses.iter().map(|witness| step(report, witness, paths)).collect(),
        occurrences: Some(group.count),
        history: None,
        properties: Some(properties),
    }
}

/// GitHub requires a location for every result and step, so the trace file stands in for an unknown source line.
fn in_trace(report: &Report, witness: Option<&WitnessNote>, paths: &Paths) -> (String, usize) {
    let path = report.traces.get(witness.map_or(0, |witness| witness.trace)).map(|trace| Path::new(&trace.path));
    let file = path.and_then(|path| paths.relative(path).or_else(|| Some(path.file_name()?.to_str()?.to_owned())));
    (file.unwrap_or_else(|| "trace".to_owned()), 1)
}

fn step(report: &Report, witness: &WitnessNote, paths: &mut Paths) -> sarif::FlowStep {
    let place = witness.src.as_deref().and_then(|src| paths.of_src(src));
    sarif::FlowStep {
        place: place.unwrap_or_else(|| in_trace(report, Some(witness), paths)),
        text: line(&witness.text),
        properties: json!({"event": witness.event, "ts": witness.ts, "peer": witness.peer}),
    }
}
