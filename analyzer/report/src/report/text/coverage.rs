//! Writes the last section of the text report, which lists what the check could not cover: skipped detectors, damaged
//! data and coverage gaps. It tells the reader how far the absence of findings can be trusted.

use std::io;

use peerscope_trace::read::ProblemKind;
use peerscope_trace::text::{count, either};

use super::{MAX_TITLE, WIDTH};
use crate::report::escape::clip;
use crate::report::style::{Ink, Pen};
use crate::report::{GapNote, Report};

/// How many lines the coverage takes by default.
const MAX_LINES: usize = 3;
/// How many detectors are named in such a line.
const MAX_NAMES: usize = 2;

pub(super) fn write(pen: &mut Pen<'_>, report: &Report, verbose: bool) -> io::Result<()> {
    let mut lines = Vec::new();
    if !report.skipped.is_empty() {
        lines.push(format!("skipped: {}", report.skipped.join(", ")));
    }
    for trace in &report.traces {
        // A truncation that matters is listed as a gap.
        for problem in trace.problems.iter().filter(|problem| verbose || problem.what != ProblemKind::CutOff.name()) {
            lines.push(format!("{}: {}", trace.path, clip(&problem.sentence(), MAX_TITLE)));
        }
    }
    lines.extend(report.not_checked().iter().map(|(note, detectors)| gap(note, detectors, verbose)));
    if verbose || report.findings.is_empty() && report.clean.is_empty() {
        lines.extend(inapplicable(report, verbose));
    }
    if verbose {
        for (what, names) in [("covered by other findings", &report.reported_elsewhere), ("clean", &report.clean)] {
            lines.extend((!names.is_empty()).then(|| format!("{what}: {}", names.join(", "))));
        }
        return lines.iter().try_for_each(|line| pen.hanging(Ink::Plain, 0, WIDTH, line));
    }
    if lines.len() > MAX_LINES {
        let hidden = lines.split_off(MAX_LINES - 1).len();
        lines.push(format!("and {hidden} more limits of this check (see `check --verbose`)"));
    }
    lines.iter().try_for_each(|line| pen.line(Ink::Plain, line))
}

fn gap(gap: &GapNote, detectors: &[&str], verbose: bool) -> String {
    let files: Vec<_> = gap.traces.iter().map(usize::to_string).collect();
    let files = if files.is_empty() { String::new() } else { format!(" [{}]", files.join(", ")) };
    let advice = if gap.advice.is_empty() { String::new() } else { format!("; {}", gap.advice) };
    let detectors =
        if verbose || detectors.len() <= MAX_NAMES { detectors.join(", ") } else { count(detectors.len(), "detector") };
    format!("not checked: {}{files}{advice} ({detectors})", clip(&gap.why, MAX_TITLE))
}

/// The detectors that do not apply to this trace, by reason.
pub(crate) fn inapplicable(report: &Report, verbose: bool) -> Vec<String> {
    let mut reasons: Vec<(&str, Vec<&str>)> = Vec::new();
    for (name, why) in &report.idle {
        match reasons.iter_mut().find(|(other, _)| other == why) {
            Some((_, names)) => names.push(name),
            None => reasons.push((why, vec![name])),
        }
    }
    if !verbose && reasons.len() > MAX_LINES && !report.unseen.is_empty() {
        let unseen: Vec<_> = report.unseen.iter().map(|thing| (*thing).to_owned()).collect();
        return vec![format!("not applicable: the trace has no {}", either(&unseen))];
    }
    reasons.iter().map(|(why, names)| format!("not applicable: {why} ({})", names.join(", "))).collect()
}
