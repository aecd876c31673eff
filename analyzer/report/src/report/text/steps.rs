//! Writes the witnesses of a finding as numbered steps in aligned columns, and quotes their source lines.

use std::io;

use peerscope_trace::text::duration::timestamp;
use peerscope_trace::text::enumerate;
use textwrap::core::display_width;

use super::MAX_TITLE;
use super::lanes::Lanes;
use crate::report::escape::clip;
use crate::report::style::{Ink, Pen, wrap};
use crate::report::{Report, WitnessNote};

/// The maximum width of a step, including its source location.
const STEP_WIDTH: usize = 120;
/// The minimum width of a step's text. A line may exceed the maximum width to keep this.
const MIN_TEXT: usize = 40;

/// Whether a step ends with the number of its event, which `peerscope log --around` takes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum EventNumbers {
    Shown,
    Hidden,
}

/// The layout of the witnesses of one finding.
pub(crate) struct Steps<'r> {
    report: &'r Report,
    witnesses: &'r [WitnessNote],
    lanes: Lanes<'r>,
    numbers: EventNumbers,
    indent: usize,
    stamp_width: usize,
    /// The column at which the texts begin.
    pub(crate) margin: usize,
    /// The wrapped text of each witness.
    texts: Vec<Vec<String>>,
    text_width: usize,
}

impl<'r> Steps<'r> {
    pub(crate) fn new(report: &'r Report, witnesses: &'r [WitnessNote], indent: usize, numbers: EventNumbers) -> Self {
        let lanes = Lanes::new(witnesses);
        let stamp_width = witnesses.iter().map(|it| stamp(report, it.ts, it.sim).len()).max().unwrap_or(0);
        let source_width = witnesses.iter().map(|it| source(it, numbers).chars().count()).max().unwrap_or(0);
        let file_width = if cites_files(report, numbers) { "[0] ".len() } else { 0 };
        let margin = indent + " 1  ".len() + stamp_width + 2 + file_width + lanes.width();

        let available = STEP_WIDTH.saturating_sub(margin + 2 + source_width).max(MIN_TEXT);
        let texts = Vec::from_iter(witnesses.iter().map(|it| wrap(&clip(&it.text, MAX_TITLE), available)));
        let text_width = texts.iter().flatten().map(|line| display_width(line)).max().unwrap_or(0);
        Steps { report, witnesses, lanes, numbers, indent, stamp_width, margin, texts, text_width }
    }

    /// Writes what happened between the witness at `index` and the one before it.
    pub(crate) fn write_lead_up(&self, pen: &mut Pen<'_>, index: usize) -> io::Result<()> {
        for step in &self.witnesses[index].lead_up {
            pen.paragraph(Ink::Faint, self.margin, STEP_WIDTH, step)?;
        }
        Ok(())
    }

    pub(crate) fn write_step(&self, pen: &mut Pen<'_>, index: usize) -> io::Result<()> {
        let Steps { indent, stamp_width, margin, .. } = *self;
        let witness = &self.witnesses[index];
        pen.plain(format_args!("{:indent$}{:>2}  ", "", index + 1))?;
        pen.put(Ink::Faint, format_args!("{:>stamp_width$}  ", stamp(self.report, witness.ts, witness.sim)))?;
        if cites_files(self.report, self.numbers) {
            pen.put(Ink::Faint, format_args!("[{}] ", witness.trace))?;
        }
        self.lanes.write(pen, witness)?;

        let ink = if witness.peer.is_some() { Ink::Peer(witness.colour) } else { Ink::Plain };
        let first = self.texts[index].first().map_or("", |first| first);
        pen.put(ink, first)?;
        let source = source(witness, self.numbers);
        if !source.is_empty() {
            let padding = self.text_width.saturating_sub(display_width(first));
            pen.put(Ink::Faint, format_args!("{:padding$}  {source}", ""))?;
        }
        pen.end()?;
        for line in self.texts[index].iter().skip(1) {
            pen.plain(format_args!("{:margin$}", ""))?;
            pen.line(ink, line)?;
        }
        Ok(())
    }

    /// Quotes the line of the witness at `index`, unless one of the `earlier` witnesses has quoted it.
    pub(crate) fn write_quote(&self, pen: &mut Pen<'_>, index: usize, earlier: &[usize]) -> io::Result<()> {
        let witness = &self.witnesses[index];
        let is_quoted = earlier.iter().any(|it| self.witnesses[*it].src == witness.src);
        if is_quoted { Ok(()) } else { self.write_excerpt(pen, witness.excerpt.as_deref()) }
    }

    /// The same for the lines that it has called. They fold into one, and only the innermost is quoted.
    pub(crate) fn write_calls(&self, pen: &mut Pen<'_>, index: usize, earlier: &[usize]) -> io::Result<()> {
        let witness = &self.witnesses[index];
        let (Some(src), Some(((innermost, excerpt), between))) = (&witness.src, witness.via.split_last()) else {
            return Ok(());
        };
        let is_same = |other: &WitnessNote| other.src == witness.src && other.via == witness.via;
        if earlier.iter().any(|it| is_same(&self.witnesses[*it])) {
            return Ok(());
        }
        let callers = between.iter().rev().map(|(caller, _)| caller).chain([src]);
        let callers = enumerate(&Vec::from_iter(callers.map(|caller| clip(caller, 120).into_owned())));
        let (margin, innermost) = (self.margin, clip(innermost, 120));
        // For a reply, it can be a comparison that an earlier line of the handler has called.
        if witness.kind == "rpc.reply" && between.is_empty() {
            pen.line(Ink::Faint, format_args!("{:margin$}by way of {innermost}", ""))?;
        } else {
            pen.line(Ink::Faint, format_args!("{:margin$}at {innermost}, called from {callers}", ""))?;
        }
        self.write_excerpt(pen, excerpt.as_deref())
    }

    fn write_excerpt(&self, pen: &mut Pen<'_>, excerpt: Option<&str>) -> io::Result<()> {
        let Some(line) = excerpt else { return Ok(()) };
        let margin = self.margin;
        let available = STEP_WIDTH.saturating_sub(margin + 2).max(MIN_TEXT);
        pen.line(Ink::Faint, format_args!("{:margin$}| {}", "", clip(line, available)))
    }
}

/// Formats the real or simulated time, or `no sim` if a simulated time is wanted but missing.
pub(crate) fn stamp(report: &Report, ts: u64, sim: Option<u64>) -> String {
    if report.simulated { sim.map_or_else(|| "no sim".into(), timestamp) } else { timestamp(ts) }
}

/// Whether each step has the number of its file. Only a report that shows the numbers of events lists the files.
fn cites_files(report: &Report, numbers: EventNumbers) -> bool {
    report.traces.len() > 1 && numbers == EventNumbers::Shown
}

fn source(witness: &WitnessNote, numbers: EventNumbers) -> String {
    let line = witness.src.as_deref().map(|src| clip(src, 120).into_owned());
    let event = (numbers == EventNumbers::Shown).then(|| format!("#{}", witness.event));
    Vec::from_iter(line.into_iter().chain(event)).join("  ")
}
