//! Renders what became of the elections, log entries and calls that a finding cites, for the HTML report.

use peerscope_detect::finding::Severity;
use peerscope_trace::model::EventId;

use super::Run;
use super::markup::Markup;
use crate::report::FindingNote;
use crate::words::answers::Answer;

/// The most witnesses of one finding that are looked up. Each may take a pass over the trace.
const MAX_WITNESSES: usize = 4;
const MAX_LINES: usize = 25;

pub(super) fn write(out: &mut Markup, run: &Run<'_, '_>, finding: &FindingNote) {
    if finding.severity != Severity::Error {
        return;
    }
    let witnesses = finding.responsible().into_iter().chain(finding.witnesses.iter().rev());
    let mut shown: Vec<Answer> = Vec::new();
    for answer in witnesses.take(MAX_WITNESSES).flat_map(|it| run.answers.about_protocol(EventId(it.event))) {
        if !shown.contains(&answer) {
            section(out, run, &answer);
            shown.push(answer);
        }
    }
}

fn section(out: &mut Markup, run: &Run<'_, '_>, answer: &Answer) {
    let time = |event| run.time(run.facts.trace().event(event));
    out.details(&answer.title, false, |out| {
        out.nest("ul", |out| {
            for line in answer.lines.iter().take(MAX_LINES) {
                let parts = Vec::from_iter(line.parts.iter().map(|part| part.in_words(time)));
                out.leaf("li", format_args!("{}: {}", line.subject, parts.join(", ")));
            }
        });
        if answer.lines.len() > MAX_LINES {
            out.omitted(format_args!("{} more lines", answer.lines.len() - MAX_LINES));
        }
    });
}
