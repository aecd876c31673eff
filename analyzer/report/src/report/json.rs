//! Writes reports as JSON. The output has its own types (`*Dto`), so that internal types can change without changing
//! the released format.

use std::borrow::Cow;
use std::io::{self, Write};

use serde::Serialize;
use serde_json::ser::{CompactFormatter, Formatter, Serializer};

use super::counts::json::CountsDto;
use super::escape::is_unsafe;
use super::{ClockNote, Detail, FindingNote, Format, GapNote, Group, Logs, Report, TraceNote, WitnessNote};

/// The entry in [`super::FORMATS`]. JSON ignores the style.
pub(super) const FORMAT: Format = Format { name: "json", write: |report, out, _| report.write_json(out) };

/// The findings of a run.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "check"))]
pub struct CheckDto<'r> {
    version: u32,
    /// One for each file.
    traces: Vec<TraceDto<'r>>,
    /// Grouped, with causes before their consequences. With `--all`, they are not grouped.
    findings: Vec<FindingDto<'r>>,
    gaps: Vec<GapDto<'r>>,
    /// The detectors that had the events they need, and found nothing.
    clean: &'r [&'static str],
    /// The detectors that are not applicable.
    idle: Vec<&'static str>,
    /// The detectors whose findings another detector reports.
    reported_elsewhere: &'r [&'static str],
    /// The detectors that were skipped.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    skipped: &'r [&'static str],
    /// The number of findings that `allow!` has suppressed.
    suppressed: u64,
    /// Only for imported logs.
    #[serde(skip_serializing_if = "Option::is_none")]
    logs: Option<&'r Logs>,
}

/// A file, with the numbers of its events, peers and tasks.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Trace"))]
pub(super) struct TraceDto<'r> {
    path: &'r str,
    events: usize,
    peers: usize,
    tasks: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    clock: Option<ClockDto>,
    problems: Vec<ProblemDto<'r>>,
}

/// The clock correction applied to a file from another machine.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Clock"))]
struct ClockDto {
    offset_ns: i64,
    drift_ppb: i64,
    /// The bound of its error, or `None` if there is none.
    within_ns: Option<u64>,
}

/// A defect of a file.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Problem"))]
pub(super) struct ProblemDto<'r> {
    /// Such as `truncated`, `corrupt` or `lost`.
    pub(super) what: &'r str,
    pub(super) detail: &'r str,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Finding"))]
struct FindingDto<'r> {
    /// Such as `self-deadlock/1`.
    id: &'r str,
    detector: &'r str,
    /// `happened`, `predicted` or `suspected`.
    class: &'r str,
    /// `error`, `warning` or `info`.
    severity: &'r str,
    title: &'r str,
    /// How often it occurred.
    count: usize,
    test: Option<&'r str>,
    cluster: Option<&'r str>,
    peers: Cow<'r, [String]>,
    term: Option<u64>,
    phase: Option<&'r str>,
    ts: u64,
    /// The simulated time.
    #[serde(skip_serializing_if = "Option::is_none")]
    sim: Option<u64>,
    witnesses: Vec<WitnessDto<'r>>,
    /// The responsible source line.
    src: Option<&'r str>,
    /// The ids of its causes. It is empty for a root cause.
    caused_by: Vec<&'r str>,
    /// Whether its test has peers and failed, and no link to that failure was found.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unrelated: bool,
    fix: &'r str,
    /// For a failed Raft test without a cause.
    #[serde(skip_serializing_if = "Option::is_none")]
    counts: Option<CountsDto<'r>>,
    /// For a prediction: running each task up to these events reaches the bug.
    #[serde(skip_serializing_if = "<[u32]>::is_empty")]
    schedule: &'r [u32],
    /// The findings of its group, if there are several.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    occurrences: Vec<FindingDto<'r>>,
}

/// An event that proves a finding.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Witness"))]
struct WitnessDto<'r> {
    /// An index into `traces`.
    trace: usize,
    event: u32,
    ts: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    sim: Option<u64>,
    peer: Option<&'r str>,
    task: Option<&'r str>,
    /// For the kind `stack`, `src` is the line that the task has reached after the event.
    kind: &'r str,
    text: &'r str,
    src: Option<&'r str>,
    /// The lines in the setters and wrappers that `src` has called, outermost first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    via: Vec<&'r str>,
}

/// A detector that lacks events.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Gap"))]
struct GapDto<'r> {
    detector: &'r str,
    why: String,
    peers: &'r [String],
    /// Indexes into `traces`.
    #[serde(skip_serializing_if = "<[usize]>::is_empty")]
    traces: &'r [usize],
}

pub(super) fn check(report: &Report, out: &mut dyn Write, detail: Detail) -> io::Result<()> {
    write(out, &CheckDto::new(report, detail))
}

impl<'r> CheckDto<'r> {
    /// Returns `report` in the form that `peerscope check` writes.
    pub fn new(report: &'r Report, detail: Detail) -> Self {
        let mut groups = if detail.all { report.ungrouped() } else { report.groups() };
        // In this order every cause precedes its consequences.
        groups.sort_by_key(|group| group.occurrences[0]);
        CheckDto {
            version: 1,
            traces: report.traces.iter().map(TraceDto::from).collect(),
            findings: groups.into_iter().map(|group| grouped(report, group)).collect(),
            gaps: report.gaps.iter().map(GapDto::from).collect(),
            clean: &report.clean,
            idle: report.idle.iter().map(|(name, _)| *name).collect(),
            reported_elsewhere: &report.reported_elsewhere,
            skipped: &report.skipped,
            suppressed: report.suppressed,
            logs: report.logs.as_ref(),
        }
    }
}

fn grouped(report: &Report, group: Group) -> FindingDto<'_> {
    let occurrences = group.occurrences.iter().filter(|_| group.occurrences.len() > 1);
    FindingDto {
        count: group.count,
        peers: Cow::Owned(group.peers),
        unrelated: group.is_unrelated,
        caused_by: group.causes.iter().map(|cause| &*report.findings[*cause].id).collect(),
        occurrences: occurrences.map(|index| FindingDto::from(&report.findings[*index])).collect(),
        ..FindingDto::from(&report.findings[group.shown])
    }
}

impl<'r> From<&'r TraceNote> for TraceDto<'r> {
    fn from(note: &'r TraceNote) -> Self {
        let TraceNote { path, events, peers, tasks, clock, problems } = note;
        let clock =
            clock.map(|ClockNote { offset_ns, drift_ppb, within_ns }| ClockDto { offset_ns, drift_ppb, within_ns });
        let problems =
            problems.iter().map(|problem| ProblemDto { what: problem.what, detail: &problem.detail }).collect();
        TraceDto { path, events: *events, peers: *peers, tasks: *tasks, clock, problems }
    }
}

impl<'r> From<&'r FindingNote> for FindingDto<'r> {
    fn from(note: &'r FindingNote) -> Self {
        FindingDto {
            id: &note.id,
            detector: note.detector,
            class: note.class.name(),
            severity: note.severity.name(),
            title: &note.title,
            count: note.count,
            test: note.test.as_deref(),
            cluster: note.cluster.as_deref(),
            peers: Cow::Borrowed(&note.peers),
            term: note.term,
            phase: note.phase.as_deref(),
            ts: note.ts,
            sim: note.sim,
            witnesses: note.witnesses.iter().map(WitnessDto::from).collect(),
            src: note.src(),
            caused_by: note.caused_by.iter().map(String::as_str).collect(),
            unrelated: false,
            fix: &note.fix,
            counts: note.counts().map(CountsDto::from),
            schedule: &note.schedule,
            occurrences: Vec::new(),
        }
    }
}

impl<'r> From<&'r WitnessNote> for WitnessDto<'r> {
    fn from(note: &'r WitnessNote) -> Self {
        WitnessDto {
            trace: note.trace,
            event: note.event,
            ts: note.ts,
            sim: note.sim,
            peer: note.peer.as_deref(),
            task: note.task.as_deref(),
            kind: &note.kind,
            text: &note.text,
            src: note.src.as_deref(),
            via: note.via.iter().map(|(src, _)| src.as_str()).collect(),
        }
    }
}

impl<'r> From<&'r GapNote> for GapDto<'r> {
    fn from(note: &'r GapNote) -> Self {
        let why = if note.advice.is_empty() { note.why.clone() } else { format!("{}; {}", note.why, note.advice) };
        GapDto { detector: note.detector, why, peers: &note.peers, traces: &note.traces }
    }
}

/// Writes `value` as one line. Characters that a terminal would interpret are written as `\u` escapes, which is
/// lossless.
///
/// # Errors
/// If writing to `out` fails.
pub fn write(out: &mut dyn Write, value: &impl Serialize) -> io::Result<()> {
    let mut serializer = Serializer::with_formatter(&mut *out, Harmless(CompactFormatter));
    value.serialize(&mut serializer).map_err(io::Error::from)?;
    out.write_all(b"\n")
}

struct Harmless(CompactFormatter);

impl Formatter for Harmless {
    fn write_string_fragment<W: Write + ?Sized>(&mut self, writer: &mut W, fragment: &str) -> io::Result<()> {
        let mut rest = fragment;
        while let Some(place) = rest.find(is_unsafe) {
            let (harmless, from) = rest.split_at(place);
            self.0.write_string_fragment(writer, harmless)?;
            let mut units = [0; 2];
            let character = from.chars().next().unwrap_or_default();
            for unit in character.encode_utf16(&mut units) {
                write!(writer, "\\u{unit:04x}")?;
            }
            rest = &from[character.len_utf8()..];
        }
        self.0.write_string_fragment(writer, rest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped_and_round_trip() {
        let text = "a\u{9b}31m\u{202e}b\u{e0041}\x1b\n\"ü";
        let mut out = Vec::new();
        write(&mut out, &text).expect("writing to a Vec cannot fail");
        let out = String::from_utf8(out).expect("UTF-8");
        assert_eq!(out.trim_end(), r#""a\u009b31m\u202eb\udb40\udc41\u001b\n\"ü""#);
        assert_eq!(serde_json::from_str::<String>(&out).expect("JSON"), text);
    }
}
