//! Writes one finding in the text report: its title, the events that prove it (its witnesses) with their source lines,
//! and the suggested fix.

use std::collections::BTreeSet;
use std::io;

use peerscope_detect::finding::Severity;
use peerscope_detect::kinds::FixKind;

use super::steps::{EventNumbers, Steps, stamp};
use super::{MAX_TITLE, WIDTH};
use crate::report::escape::clip;
use crate::report::style::{Ink, Pen};
use crate::report::{FindingNote, Group, Report, WitnessNote};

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
    witnesses(pen, report, &note.witnesses, indent, if in_full { usize::MAX } else { MAX_WITNESSES })?;
    crate::report::counts::write(pen, note, indent)
}

pub(crate) fn fix(pen: &mut Pen<'_>, note: &FindingNote, indent: usize) -> io::Result<()> {
    let Some(advice) = advice(note) else { return Ok(()) };
    // What follows "cause unknown" is a fact, and no advice.
    let label = if note.is_cause_unknown() { "cause unknown;" } else { "fix:" };
    pen.paragraph(Ink::Plain, indent, WIDTH, &format!("{label} {advice}"))
}

/// Returns what `note` advises. That its cause is unknown is in the headline.
pub(crate) fn advice(note: &FindingNote) -> Option<&str> {
    let advice = if let FixKind::CauseUnknown(fact) = note.fix.kind() { fact.as_str() } else { &*note.fix };
    (!advice.is_empty()).then_some(advice)
}

fn witnesses(
    pen: &mut Pen<'_>,
    report: &Report,
    witnesses: &[WitnessNote],
    indent: usize,
    limit: usize,
) -> io::Result<()> {
    let steps = Steps::new(report, witnesses, indent, EventNumbers::Shown);
    let omitted = limit / 2..witnesses.len().saturating_sub(limit / 2);
    let mut written = Vec::new();
    for index in 0..witnesses.len() {
        if !omitted.contains(&index) {
            steps.write_lead_up(pen, index)?;
            steps.write_step(pen, index)?;
            steps.write_quote(pen, index, &written)?;
            steps.write_calls(pen, index, &written)?;
            written.push(index);
        } else if index == omitted.start {
            let margin = steps.margin;
            pen.line(Ink::Faint, format_args!("{:margin$}... {} more (see `check --verbose`)", "", omitted.len()))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use crate::report::{self, Options, Style};

    #[test]
    fn the_line_of_a_reply_is_not_said_to_call_the_comparison_before_it() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":1,"peer":2,"term":3,"kind":"vote","for":0,"src":"a.go:1"}
            {"ts":2,"peer":2,"term":3,"kind":"vote","for":1,"src":"a.go:2","via":["b.go:3"]}
            "#,
        );
        let mut report = report::check(&trace, &[], &Options::default());
        report.findings[0].witnesses[1].kind = "rpc.reply".into();
        let mut text = Vec::new();
        report.write_text(&mut text, Style::Plain).expect("text");
        let text = String::from_utf8_lossy(&text);
        assert!(text.contains("by way of b.go:3") && !text.contains("called from"), "{text}");
    }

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
        for line in ["double-vote at a.go:1", "at c.go:3, called from b.go:2 and a.go:1"] {
            assert_eq!(text.matches(line).count(), 1, "{text}");
        }
        assert_eq!(Vec::from_iter(report.lines_before_aside()), ["a.go:1", "b.go:2", "c.go:3"]);
        assert!(json.contains(r#""src":"a.go:1","via":["b.go:2","c.go:3"]"#), "{json}");
    }
}
