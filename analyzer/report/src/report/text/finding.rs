//! Writes one finding in the text report: its title, the events that prove it (its witnesses) with their source lines,
//! and the suggested fix.

use std::collections::BTreeSet;
use std::io;

use super::lanes::Lanes;
use super::{MAX_TITLE, WIDTH};
use crate::detect::finding::Severity;
use crate::report::escape::clip;
use crate::report::style::{Ink, Pen};
use crate::report::{FindingNote, Group, Report, WitnessNote};
use crate::text::duration::timestamp;
use crate::text::wrap;

/// The maximum width of a witness, including its source location.
const WITNESS_WIDTH: usize = 120;
/// The minimum width of a witness's text. A line may exceed the maximum width to keep this.
const MIN_TEXT: usize = 40;
/// By default, the middle of a longer proof is left out.
const MAX_WITNESSES: usize = 14;

/// `error [double-vote/1] raft.rs:88, 3 times, peers 0, 2`, and the title below it.
pub(super) fn title(pen: &mut Pen<'_>, report: &Report, group: &Group, indent: usize) -> io::Result<()> {
    let note = &report.findings[group.shown];
    pen.plain(format_args!("{:indent$}", ""))?;
    pen.put(Ink::Of(note.severity), note.severity.name())?;
    pen.put(Ink::Faint, format_args!(" [{}]", note.id))?;
    let location = location(report, group);
    if !location.is_empty() {
        pen.plain(format_args!(" {location}"))?;
    }
    pen.end()?;
    pen.paragraph(Ink::Strong, indent + 2, WIDTH, &clip(&note.title, MAX_TITLE))
}

/// `raft.rs:88, 3 times, peers 0, 2`.
pub(crate) fn location(report: &Report, group: &Group) -> String {
    let note = &report.findings[group.shown];
    let mut parts: Vec<String> = note.src().map(|src| clip(src, 120).into_owned()).into_iter().collect();
    if group.count > 1 {
        let tests: BTreeSet<_> = group.occurrences.iter().flat_map(|index| &report.findings[*index].test).collect();
        let tests = if tests.len() > 1 { format!(" in {} tests", tests.len()) } else { String::new() };
        parts.push(format!("{} times{tests}", group.count));
        parts.extend((group.peers.len() > 1).then(|| format!("peers {}", clip(&group.peers.join(", "), 40))));
    }
    parts.join(", ")
}

/// `happened, at 1.512 ms, test "election"`.
pub(crate) fn context(report: &Report, note: &FindingNote) -> String {
    let mut context = format!("{}, at {}", note.class.name(), stamp(report, note.ts, note.sim));
    for (what, name) in [("test", &note.test), ("cluster", &note.cluster), ("phase", &note.phase)] {
        context.extend(name.as_ref().map(|name| format!(", {what} \"{name}\"")));
    }
    context
}

/// The words between `group` and its causes. A warning may or may not explain a failed test.
pub(crate) fn relation(report: &Report, group: &Group) -> &'static str {
    let is_proven = group.causes.iter().any(|cause| report.findings[*cause].severity == Severity::Error)
        || super::has_proven_error(report, std::slice::from_ref(group));
    if is_proven { "caused by" } else { "possibly caused by" }
}

/// When and where the shown occurrence happened, and its witnesses.
pub(super) fn proof(pen: &mut Pen<'_>, report: &Report, group: &Group, indent: usize, in_full: bool) -> io::Result<()> {
    let note = &report.findings[group.shown];
    let mut context = context(report, note);
    if in_full && !group.causes.is_empty() {
        let causes: Vec<_> = group.causes.iter().map(|cause| &*report.findings[*cause].id).collect();
        context.push_str(&format!(", {} {}", relation(report, group), causes.join(", ")));
    }
    pen.paragraph(Ink::Faint, indent, WIDTH, &context)?;
    witnesses(pen, report, &note.witnesses, indent, if in_full { usize::MAX } else { MAX_WITNESSES })
}

pub(super) fn fix(pen: &mut Pen<'_>, note: &FindingNote, indent: usize) -> io::Result<()> {
    if note.fix.is_empty() {
        return Ok(());
    }
    pen.paragraph(Ink::Plain, indent, WIDTH, &format!("fix: {}", note.fix))
}

/// Formats the real or simulated time, or `no sim` if a simulated time is wanted but missing.
pub(super) fn stamp(report: &Report, ts: u64, sim: Option<u64>) -> String {
    if report.simulated { sim.map_or_else(|| "no sim".into(), timestamp) } else { timestamp(ts) }
}

fn witnesses(
    pen: &mut Pen<'_>,
    report: &Report,
    witnesses: &[WitnessNote],
    indent: usize,
    limit: usize,
) -> io::Result<()> {
    let several = report.traces.len() > 1;
    let stamp = |witness: &WitnessNote| stamp(report, witness.ts, witness.sim);
    let stamps = witnesses.iter().map(|witness| stamp(witness).len()).max().unwrap_or(0);
    let sources = witnesses.iter().map(|witness| source(witness).chars().count()).max().unwrap_or(0);
    let lanes = Lanes::new(witnesses);
    let margin = indent + 4 + stamps + 2 + if several { 4 } else { 0 } + lanes.width();
    let available = WITNESS_WIDTH.saturating_sub(margin + 2 + sources).max(MIN_TEXT);
    let lines: Vec<Vec<String>> =
        witnesses.iter().map(|witness| wrap(&clip(&witness.text, MAX_TITLE), available)).collect();
    let width = lines.iter().flatten().map(|line| line.chars().count()).max().unwrap_or(0);
    let omitted = limit / 2..witnesses.len().saturating_sub(limit / 2);
    let mut quoted = Vec::new();
    for (number, (witness, lines)) in witnesses.iter().zip(&lines).enumerate() {
        if omitted.contains(&number) {
            if number == omitted.start {
                pen.line(Ink::Faint, format_args!("{:margin$}... {} more (see `check --verbose`)", "", omitted.len()))?;
            }
            continue;
        }
        witness.lead_up.iter().try_for_each(|step| pen.paragraph(Ink::Faint, margin, WITNESS_WIDTH, step))?;
        pen.plain(format_args!("{:indent$}{:>2}  ", "", number + 1))?;
        pen.put(Ink::Faint, format_args!("{:>stamps$}  ", stamp(witness)))?;
        if several {
            pen.put(Ink::Faint, format_args!("[{}] ", witness.trace))?;
        }
        lanes.write(pen, witness)?;
        let ink = if witness.peer.is_some() { Ink::Peer(witness.colour) } else { Ink::Plain };
        let first = lines.first().map_or("", |first| first);
        pen.put(ink, first)?;
        let missing = width.saturating_sub(first.chars().count());
        pen.line(Ink::Faint, format_args!("{:missing$}  {}", "", source(witness)))?;
        for line in lines.iter().skip(1) {
            pen.plain(format_args!("{:margin$}", ""))?;
            pen.line(ink, line)?;
        }
        excerpts(pen, witness, margin, &mut quoted)?;
    }
    Ok(())
}

/// Quotes the line of a witness and those that it called, unless they were `quoted` before.
fn excerpts<'w>(
    pen: &mut Pen<'_>,
    witness: &'w WitnessNote,
    margin: usize,
    quoted: &mut Vec<(&'w str, &'w str)>,
) -> io::Result<()> {
    let Some(src) = &witness.src else { return Ok(()) };
    let available = WITNESS_WIDTH.saturating_sub(margin + 2).max(MIN_TEXT);
    let mut caller = "";
    for (src, excerpt) in [(src, &witness.excerpt)].into_iter().chain(witness.via.iter().map(|(src, line)| (src, line)))
    {
        if !quoted.contains(&(caller, src)) {
            quoted.push((caller, src));
            if !caller.is_empty() {
                let (src, caller) = (clip(src, 120), clip(caller, 120));
                pen.line(Ink::Faint, format_args!("{:margin$}at {src}, called from {caller}", ""))?;
            }
            if let Some(line) = excerpt {
                pen.line(Ink::Faint, format_args!("{:margin$}| {}", "", clip(line, available)))?;
            }
        }
        caller = src;
    }
    Ok(())
}

/// The source location and event number of a witness.
fn source(witness: &WitnessNote) -> String {
    let src = witness.src.as_deref().map_or_else(String::new, |src| format!("{}  ", clip(src, 120)));
    format!("{src}#{}", witness.event)
}

#[cfg(test)]
mod tests {
    use crate::report::{self, Options, Style};
    use crate::testing::trace_from_jsonl;

    #[test]
    fn a_witness_shows_the_setters_that_its_line_called() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":1,"peer":2,"term":3,"kind":"vote","for":0,"src":"a.go:1","via":["b.go:2","c.go:3"]}
            {"ts":2,"peer":2,"term":3,"kind":"vote","for":1,"src":"a.go:1","via":["b.go:2","c.go:3"]}
            {"ts":3,"kind":"process.end","how":"exit 0"}
            "#,
        );
        let (report, mut text, mut json) = (report::check(&trace, &[], &Options::default()), Vec::new(), Vec::new());
        report.write_text(&mut text, Style::Plain).expect("text");
        report.write_json(&mut json).expect("JSON");
        let (text, json) = (String::from_utf8_lossy(&text), String::from_utf8_lossy(&json));
        for line in ["double-vote at a.go:1", "at b.go:2, called from a.go:1", "at c.go:3, called from b.go:2"] {
            assert_eq!(text.matches(line).count(), 1, "{text}");
        }
        assert_eq!(Vec::from_iter(report.lines_before_aside()), ["a.go:1", "b.go:2", "c.go:3"]);
        assert!(json.contains(r#""src":"a.go:1","via":["b.go:2","c.go:3"]"#), "{json}");
    }
}
