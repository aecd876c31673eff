//! Reads and writes findings files, which store the violations of user-defined invariants as JSON.
//!
//! A file also stores the run's number of events, and the time and kind of each cited event. That lets loading detect a
//! file that was made from another run.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::Path;

use peerscope_detect::finding::{Severity, Witness};
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::read::as_utf8;
use serde::{Deserialize, Serialize};

use super::{Error, Invariant, Violation, validate};
use crate::report::escape::clip;

const SUFFIX: &str = "findings.json";
const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `version` and `invariants`")]
struct FileDto {
    version: u32,
    events: Option<usize>,
    invariants: Vec<InvariantDto>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `name` and `violations`")]
struct InvariantDto {
    name: String,
    #[serde(default = "default_severity", with = "SeverityDto")]
    severity: Severity,
    #[serde(default)]
    fix: String,
    violations: Vec<ViolationDto>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Severity", rename_all = "lowercase")]
enum SeverityDto {
    Error,
    Warning,
    Info,
}

fn default_severity() -> Severity {
    Severity::Error
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `message` and `witnesses`")]
struct ViolationDto {
    message: String,
    witnesses: Vec<WitnessDto>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `event`")]
struct WitnessDto {
    event: u32,
    #[serde(default)]
    label: String,
    ts: Option<u64>,
    kind: Option<String>,
}

/// Whether `path` names a findings file rather than a trace: its name ends in `findings.json`.
pub fn is_findings_file(path: &Path) -> bool {
    path.as_os_str().as_encoded_bytes().ends_with(SUFFIX.as_bytes())
}

/// Writes a findings file for `peerscope check TRACE FILE` and `peerscope view TRACE FILE`.
///
/// # Errors
/// If the name does not end in `findings.json`, an invariant is invalid, or the file cannot be written.
pub fn save(path: &Path, trace: &Trace, invariants: &[Invariant]) -> Result<(), Error> {
    if !is_findings_file(path) {
        return Err(Error(format!("invalid findings file `{}`: expected a name like run.{SUFFIX}", path.display())));
    }
    validate(trace, invariants, HashSet::new())?;
    let witness = |Witness { event, text }: Witness| {
        let (ts, kind) = (trace.event(event).ts(), trace.event(event).kind_name());
        WitnessDto { event: event.0, label: text, ts: Some(ts), kind: Some(kind.to_owned()) }
    };
    let violation = |it: Violation| ViolationDto {
        message: it.message,
        witnesses: it.witnesses.into_iter().map(witness).collect(),
    };
    let invariants = invariants.iter().cloned().map(|Invariant { name, fix, severity, violations }| InvariantDto {
        name,
        severity,
        fix,
        violations: violations.into_iter().map(violation).collect(),
    });
    let file = FileDto { version: VERSION, events: Some(trace.len()), invariants: invariants.collect() };
    let mut json = Vec::new();
    crate::report::write_json(&mut json, &file)
        .and_then(|()| fs::write(path, json))
        .map_err(|error| Error(format!("cannot write {}: {error}", path.display())))
}

/// Reads a findings file.
///
/// # Errors
/// If the file is unreadable or invalid, or was made from a run other than `trace`.
pub fn load(path: &Path, trace: &Trace) -> Result<Vec<Invariant>, Error> {
    read(path, trace).map_err(|why| Error(format!("{}: {}", path.display(), clip(&why, 400))))
}

fn read(path: &Path, trace: &Trace) -> Result<Vec<Invariant>, String> {
    let file = File::open(path).map_err(|error| format!("cannot be read: {error}"))?;
    parse(BufReader::new(as_utf8(file)), trace)
}

/// Reads the contents of a findings file.
///
/// # Errors
/// As [`load`].
pub fn parse(file: impl BufRead, trace: &Trace) -> Result<Vec<Invariant>, String> {
    let file: FileDto = serde_json::from_reader(file).map_err(|error| format!("invalid findings file: {error}"))?;
    if file.version != VERSION {
        return Err(format!("unsupported version {}: expected {VERSION}", file.version));
    }
    if let Some(why) = mismatch(&file, trace) {
        return Err(format!("belongs to another run ({why}); pass the traces it was made from, or create it again"));
    }
    let violation = |it: ViolationDto| Violation {
        message: it.message,
        witnesses: it.witnesses.into_iter().map(|it| Witness::new(EventId(it.event), it.label)).collect(),
    };
    let invariants = file.invariants.into_iter().map(|InvariantDto { name, severity, fix, violations }| Invariant {
        name,
        fix,
        severity,
        violations: violations.into_iter().map(violation).collect(),
    });
    let invariants: Vec<_> = invariants.collect();
    validate(trace, &invariants, HashSet::new()).map_err(|error| error.0)?;
    Ok(invariants)
}

fn mismatch(file: &FileDto, trace: &Trace) -> Option<String> {
    if let Some(events) = file.events.filter(|events| *events != trace.len()) {
        return Some(format!("{events} events instead of {}", trace.len()));
    }
    let witnesses = file.invariants.iter().flat_map(|it| &it.violations).flat_map(|it| &it.witnesses);
    let differing = witnesses.filter(|witness| (witness.event as usize) < trace.len()).find(|witness| {
        let event = trace.event(EventId(witness.event));
        witness.ts.is_some_and(|ts| ts != event.ts()) || witness.kind.as_ref().is_some_and(|it| it != event.kind_name())
    })?;
    Some(format!("event {} has a different time or kind", differing.event))
}
