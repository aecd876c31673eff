//! Writes a check's report as SARIF 2.1.0. Each finding is a result, with the events that prove it as a code flow. What
//! could not be checked becomes a notification.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;

use serde_json::{Value, json};

use super::paths::Paths;
use super::{Invocation, gaps, line, trace_of};
use crate::detect::finding::Severity;
use crate::detect::registry;
use crate::report::{Format, Group, Report, WitnessNote, write_json};

pub(crate) const FORMAT: Format =
    Format { name: "sarif", write: |report, out, _| write(report, out, &Invocation::default()) };

const SCHEMA: &str = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";

pub(crate) fn write(report: &Report, out: &mut dyn Write, invocation: &Invocation) -> io::Result<()> {
    let mut paths = Paths::new(&invocation.options);
    let groups = invocation.groups(report);
    let rules: BTreeSet<_> = groups.iter().map(|group| report.findings[group.shown].detector).collect();
    let rules: Vec<_> = rules.into_iter().map(rule).collect();
    let results: Vec<_> =
        groups.iter().map(|group| result(report, group, invocation.severity(report, group), &mut paths)).collect();
    let notification = |severity, text: &str| json!({"level": level(severity), "message": message(text)});
    let unreadable = invocation.unreadable.iter().map(|error| notification(Severity::Error, &line(error)));
    let gaps = gaps(report).into_iter().map(|gap| notification(invocation.gap_severity(), &gap));
    let notifications: Vec<_> = unreadable.chain(gaps).collect();
    let properties = json!({"clean": report.clean, "skipped": report.skipped, "suppressed": report.suppressed});
    write_run(out, [rules, results, notifications], properties)
}

pub(super) fn write_run(out: &mut dyn Write, lists: [Vec<Value>; 3], properties: Value) -> io::Result<()> {
    let [rules, results, notifications] = lists;
    let run = json!({
        "tool": {"driver": {"name": "Peerscope", "version": env!("CARGO_PKG_VERSION"), "rules": rules}},
        "invocations": [{
            "executionSuccessful": notifications.iter().all(|notification| notification["level"] != "error"),
            "toolExecutionNotifications": notifications,
        }],
        "results": results,
        "properties": properties,
    });
    write_json(out, &json!({"$schema": SCHEMA, "version": "2.1.0", "runs": [run]}))
}

fn rule(name: &str) -> Value {
    let Some(detector) = registry::find(name) else {
        return json!({
            "id": name,
            "shortDescription": message(&format!("custom invariant {name}")),
            "fullDescription": message("The run has broken an invariant that this project defines."),
            "help": message("See the invariant's definition, and the events that the result lists."),
        });
    };
    let explain = &detector.explain;
    json!({
        "id": name,
        "shortDescription": message(detector.summary),
        "fullDescription": message(explain.what_it_is),
        "help": message(&format!("{}\n\n{}", explain.why_it_matters, explain.how_to_fix)),
        "properties": {"tags": [detector.family()]},
    })
}

fn result(report: &Report, group: &Group, severity: Severity, paths: &mut Paths) -> Value {
    let finding = &report.findings[group.shown];
    let causes: Vec<_> = group.causes.iter().map(|cause| &*report.findings[*cause].id).collect();
    let mut text = line(&finding.title);
    let test = finding.test.as_deref().unwrap_or_default();
    let note = if group.is_unrelated { crate::report::text::UNRELATED } else { "" };
    for (label, value) in [("Test", test), ("Note", note), ("Caused by", &causes.join(", ")), ("Fix", &finding.fix)] {
        text.extend((!value.is_empty()).then(|| format!("\n{label}: {}", line(value))));
    }
    let trace = trace_of(report, group);
    let place = paths.of_finding(finding).unwrap_or_else(|| in_trace(report, finding.witnesses.last(), paths));
    let mut result = json!({
        "ruleId": finding.detector,
        "level": level(severity),
        "message": message(&text),
        "locations": [location(place)],
        "occurrenceCount": group.count,
        "properties": {"id": finding.id, "class": finding.class.name(), "peers": group.peers, "trace": trace},
    });
    if !finding.witnesses.is_empty() {
        let steps: Vec<_> = finding.witnesses.iter().map(|witness| step(report, witness, paths)).collect();
        result["codeFlows"] = json!([{"threadFlows": [{"locations": steps}]}]);
    }
    result
}

/// GitHub requires a location for every result and step, so the trace file stands in for an unknown source line.
fn in_trace(report: &Report, witness: Option<&WitnessNote>, paths: &Paths) -> (String, usize) {
    let path = report.traces.get(witness.map_or(0, |witness| witness.trace)).map(|trace| Path::new(&trace.path));
    let file = path.and_then(|path| paths.relative(path).or_else(|| Some(path.file_name()?.to_str()?.to_owned())));
    (file.unwrap_or_else(|| "trace".to_owned()), 1)
}

fn step(report: &Report, witness: &WitnessNote, paths: &mut Paths) -> Value {
    let place = witness.src.as_deref().and_then(|src| paths.of_src(src));
    let mut location = location(place.unwrap_or_else(|| in_trace(report, Some(witness), paths)));
    location["message"] = message(&line(&witness.text));
    json!({"location": location, "properties": {"event": witness.event, "ts": witness.ts, "peer": witness.peer}})
}

pub(super) fn location((file, line): (String, usize)) -> Value {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    let artifact = json!({"uri": file.bytes().map(encode).collect::<String>(), "uriBaseId": "%SRCROOT%"});
    json!({"physicalLocation": {"artifactLocation": artifact, "region": {"startLine": line}}})
}

/// Even in plain text, SARIF reads `{0}` as a placeholder and `[text](target)` as a link.
pub(super) fn message(text: &str) -> Value {
    json!({"text": text.replace('{', "{{").replace('}', "}}").replace("](", "] (")})
}

pub(super) fn level(severity: Severity) -> &'static str {
    if severity == Severity::Info { "note" } else { severity.name() }
}
