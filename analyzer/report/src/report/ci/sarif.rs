//! Writes SARIF 2.1.0.

use std::collections::BTreeSet;
use std::io::{self, Write};

use peerscope_detect::finding::Severity;
use serde_json::{Value, json};

use crate::report::write_json;

const SCHEMA: &str = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";

pub(super) struct Run<'a> {
    pub(super) results: Vec<Finding<'a>>,
    /// Describes a value of [`Finding::rule`].
    pub(super) describe: fn(&str) -> Rule,
    /// What is not about a line of source. An error marks the run as unsuccessful.
    pub(super) notifications: Vec<(Severity, String)>,
    pub(super) properties: Value,
}

pub(super) struct Rule {
    pub(super) summary: String,
    pub(super) description: String,
    pub(super) help: String,
    pub(super) tag: Option<&'static str>,
}

pub(super) struct Finding<'a> {
    pub(super) rule: &'a str,
    pub(super) severity: Severity,
    pub(super) text: String,
    /// The file and line. GitHub requires them for every result.
    pub(super) place: (String, usize),
    pub(super) flow: Vec<FlowStep>,
    pub(super) occurrences: Option<usize>,
    pub(super) history: Option<History<'a>>,
    pub(super) properties: Option<Value>,
}

pub(super) struct FlowStep {
    pub(super) place: (String, usize),
    pub(super) text: String,
    pub(super) properties: Value,
}

/// Relates a result to those of other versions.
pub(super) struct History<'a> {
    pub(super) fingerprint: &'a str,
    pub(super) is_new: bool,
}

pub(super) fn write(out: &mut dyn Write, run: &Run<'_>) -> io::Result<()> {
    let ids = BTreeSet::from_iter(run.results.iter().map(|finding| finding.rule));
    let rules = Vec::from_iter(ids.into_iter().map(|id| rule(id, &(run.describe)(id))));
    let notifications =
        run.notifications.iter().map(|(severity, text)| json!({"level": level(*severity), "message": message(text)}));
    let run = json!({
        "tool": {"driver": {"name": "Peerscope", "version": env!("CARGO_PKG_VERSION"), "rules": rules}},
        "invocations": [{
            "executionSuccessful": run.notifications.iter().all(|(severity, _)| *severity != Severity::Error),
            "toolExecutionNotifications": Vec::from_iter(notifications),
        }],
        "results": Vec::from_iter(run.results.iter().map(result)),
        "properties": run.properties,
    });
    write_json(out, &json!({"$schema": SCHEMA, "version": "2.1.0", "runs": [run]}))
}

fn rule(id: &str, rule: &Rule) -> Value {
    let mut value = json!({
        "id": id,
        "shortDescription": message(&rule.summary),
        "fullDescription": message(&rule.description),
        "help": message(&rule.help),
    });
    if let Some(tag) = rule.tag {
        value["properties"] = json!({"tags": [tag]});
    }
    value
}

fn result(finding: &Finding<'_>) -> Value {
    let mut result = json!({
        "ruleId": finding.rule,
        "level": level(finding.severity),
        "message": message(&finding.text),
        "locations": [location(&finding.place)],
    });
    if let Some(count) = finding.occurrences {
        result["occurrenceCount"] = json!(count);
    }
    if let Some(history) = &finding.history {
        result["partialFingerprints"] = json!({"peerscope/v1": history.fingerprint});
        result["baselineState"] = json!(if history.is_new { "new" } else { "unchanged" });
    }
    if let Some(properties) = &finding.properties {
        result["properties"] = properties.clone();
    }
    if !finding.flow.is_empty() {
        let steps = Vec::from_iter(finding.flow.iter().map(step));
        result["codeFlows"] = json!([{"threadFlows": [{"locations": steps}]}]);
    }
    result
}

fn step(step: &FlowStep) -> Value {
    let mut location = location(&step.place);
    location["message"] = message(&step.text);
    json!({"location": location, "properties": step.properties})
}

fn location((file, line): &(String, usize)) -> Value {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    let artifact = json!({"uri": file.bytes().map(encode).collect::<String>(), "uriBaseId": "%SRCROOT%"});
    json!({"physicalLocation": {"artifactLocation": artifact, "region": {"startLine": line}}})
}

/// Even in plain text, SARIF reads `{0}` as a placeholder and `[text](target)` as a link.
fn message(text: &str) -> Value {
    json!({"text": text.replace('{', "{{").replace('}', "}}").replace("](", "] (")})
}

fn level(severity: Severity) -> &'static str {
    if severity == Severity::Info { "note" } else { severity.name() }
}
