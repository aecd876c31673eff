//! The reader's pipeline from loaded trace files to a finished trace.
//!
//! [`Scan`] decodes the events of each file, chunk by chunk. [`Scan::finish`] then finds the happens-before edges,
//! aligns the clocks, sorts the events, and collects the problems to report.

mod interleave;
mod pairing;

use std::ops::Range;

use peerscope_format::header::{StopReason, Stopped};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{self, Context, EventChunk, Tables};

use self::interleave::Interleave;
use super::align::align;
use super::decode::{Decoder, Run};
use super::freed::Freed;
use super::merge::{merge, settle};
use super::progress::{Progress, Stage};
use super::{Problem, ProblemKind, Reading, Unread, gaps, lives, runs};
use crate::model::{Correction, Draft, Order, Source, SourceId};

/// The state of a read: the events decoded so far, and the problems found.
pub(super) struct Scan {
    draft: Draft,
    /// The range of the draft's events that came from each file. Each range is in its file's order.
    runs: Vec<Range<u32>>,
    problems: Vec<Problem>,
    /// Whether any shape is `lost` or of an unknown kind. Only then are the events searched for these.
    has_rare: bool,
    /// Whether to align the clocks of different machines.
    aligns: bool,
    freed: Freed,
}

/// Maps the contexts of one file to scopes of the draft.
struct Rows<'i> {
    source: SourceId,
    tables: &'i Tables,
    /// By context id plus one, or 0 for none: the base scope of its latest events.
    bases: Vec<Option<u32>>,
    /// The context of events that name none.
    empty: Context,
}

impl Scan {
    pub(super) fn new() -> Self {
        Scan {
            draft: Draft::new(),
            runs: Vec::new(),
            problems: Vec::new(),
            has_rare: false,
            aligns: true,
            freed: Freed::default(),
        }
    }

    /// Creates a scan that does not align clocks. It is for a part of a run, which must not get a different time base
    /// than the other parts.
    pub(super) fn of_a_part() -> Self {
        Scan { aligns: false, ..Scan::new() }
    }

    /// Adds all events of `file`, unless the read is canceled.
    pub(super) fn image(&mut self, mut file: Unread, progress: &Progress) {
        let (problems, chunks) = (std::mem::take(&mut file.problems), std::mem::take(&mut file.image.chunks));
        self.chunks(&file, problems, chunks, progress);
    }

    /// As [`Scan::image`], with `chunks` and `problems` in place of the file's own. The chunks must refer to its
    /// tables.
    pub(super) fn chunks(
        &mut self,
        file: &Unread,
        problems: Vec<wire::Problem>,
        chunks: Vec<EventChunk>,
        progress: &Progress,
    ) {
        let Unread { name, image, begin_ns, .. } = file;
        let (clock, one_writer, tables) = (image.clock(), image.header.one_writer, &image.tables);
        let stopped = image.header.stopped();
        let source = self.draft.add_source(Source {
            name: name.clone(),
            header: image.header.clone(),
            begin_ns: *begin_ns,
            clock: Correction::NONE,
            events: 0,
            lost_events: image.lost_events,
            strings: tables.strings.clone(),
            was_running: file.is_running,
            is_imported: image.header.meta("imported").is_some(),
            time_of_day: Source::time_of_day_in(&image.header),
        });
        self.problems.extend(problems.into_iter().map(|problem| of_file(source, problem)));
        let is_rare = |kind: Option<Kind>| matches!(kind, None | Some(Kind::Lost));
        self.has_rare |= tables.shapes.iter().any(|(_, shape)| is_rare(shape.kind));
        let mut rows = Rows { source, tables, bases: vec![None; tables.contexts.len() + 1], empty: Context::default() };
        let (shapes, remaining_capacity) = (self.shapes(source, tables), self.draft.remaining_capacity());
        let decoder = Decoder { clock, tables, shapes, splits: one_writer, remaining_capacity };
        let (first, mut ended, mut broken) = (self.draft.len() as u32, false, Vec::new());
        // The chunks of a single writer are consecutive. Those of several writers overlap, and are opened in order of
        // start time.
        let mut numbered: Vec<(u32, EventChunk)> = (0..).zip(chunks).collect();
        if !one_writer {
            numbered.sort_by_key(|(_, chunk)| chunk.base_ticks);
        }
        self.draft.reserve(numbered.iter().map(|(_, chunk)| chunk.payload.len()).sum());
        let mut begins: Vec<(u32, Option<u64>)> = Vec::with_capacity(numbered.len());
        for (number, chunk) in &numbered {
            begins.last_mut().into_iter().for_each(|(_, next)| *next = Some(clock.ns(chunk.base_ticks)));
            begins.push((*number, None));
        }
        let (mut interleave, freed) = (Interleave::default(), &mut self.freed);
        decoder.each(numbered.into_iter().map(|(_, chunk)| chunk).collect(), |index, decoded| {
            if progress.is_stopped() {
                return false;
            }
            let scopes: Vec<_> = decoded.runs.iter().map(|run| (rows.row(&mut self.draft, run), run.count)).collect();
            let (number, next) = begins[index];
            interleave.open(number, decoded.part, &scopes);
            let until = next.filter(|_| !one_writer);
            interleave.take_before(until, |part, events, scope| self.draft.append(source, part, events, scope));
            ended |= decoded.ended;
            progress.advance(decoded.bytes as u64);
            freed.add(decoded.bytes);
            broken.extend(decoded.broken);
            true
        });
        if progress.is_stopped() {
            return;
        }
        self.runs.push(first..self.draft.len() as u32);
        broken.sort_by_key(|problem| problem.offset);
        self.problems.extend(broken.into_iter().map(|problem| of_file(source, problem)));
        if !ended {
            let detail = match stopped.filter(|stopped| stopped.why != StopReason::Observed) {
                Some(Stopped { at_ns, why, .. }) => {
                    format!("the run was terminated after {:.1} s (reason: {})", at_ns as f64 / 1e9, why.name())
                }
                None if image.header.meta("imported").is_some() => "the log does not show how the program ended".into(),
                None => "there is no process.end: the program was killed or is still running".into(),
            };
            self.problems.push(Problem { source: Some(source), kind: ProblemKind::CutOff, offset: None, detail });
        }
    }

    /// Adds the shapes of `tables` to the draft. Returns the row for each shape id, or `None` beyond the limit on
    /// shapes.
    fn shapes(&mut self, source: SourceId, tables: &Tables) -> Vec<Option<u32>> {
        let mut shapes = vec![None; tables.shapes.len()];
        for (id, shape) in tables.shapes.iter() {
            shapes[id as usize] = self.draft.add_shape(source, shape.clone());
        }
        shapes
    }

    /// Links and orders the events, and returns the trace. Returns `None` if the read was canceled.
    pub(super) fn finish(mut self, progress: &Progress) -> Option<Reading> {
        let len = self.draft.len() as u64;
        progress.begin(Stage::Connecting, len);
        let mut goes_on = |done: usize| progress.reach(done as u64);
        if !self.draft.connect(&mut goes_on) {
            return None;
        }
        let mut notes = if self.aligns { align(&mut self.draft, &self.runs) } else { Vec::new() };
        progress.begin(Stage::Ordering, len);
        let trace = self.draft.trace();
        let order = match trace.sources() {
            // A single file with a single writer keeps its order.
            [file] if file.header.one_writer => Order::Same,
            [_] => Order::Moved(settle(trace, self.draft.edges(), &mut goes_on)?),
            _ => Order::New(merge(trace, self.draft.edges(), &self.runs, &mut goes_on)?),
        };
        let (mut trace, contradicted) = self.draft.finish(order);
        let mut problems = self.problems;
        if contradicted > 0 {
            let detail = format!(
                "{contradicted} events have causal links that contradict the rest of the trace; these links are ignored"
            );
            problems.push(Problem { source: None, kind: ProblemKind::Contradictory, offset: None, detail });
        }
        if trace.sources().len() > 1 {
            let together = lives::Together::new(&trace);
            problems.extend(runs::unrelated(&trace, &together));
            problems.extend(lives::number(&mut trace, &together));
        }
        if self.has_rare {
            problems.extend(gaps::lost(&trace, &problems));
            notes.extend(gaps::unknown_kinds(&trace));
        }
        // These edges come last, because equal content does not show that two files are of one run.
        trace.set_pairs(pairing::pairs(&trace, &problems));
        progress.reach(len).then_some(Reading { trace, problems, notes })
    }
}

fn of_file(source: SourceId, problem: wire::Problem) -> Problem {
    let wire::Problem { kind, offset, detail } = problem;
    // Importers give this offset to gaps that concern the whole file.
    let has_place = offset > 0 || kind != wire::ProblemKind::Unexpected;
    Problem { source: Some(source), kind: kind.into(), offset: has_place.then_some(offset), detail }
}

impl Rows<'_> {
    /// Returns the row of the scope of the events in `run`.
    fn row(&mut self, draft: &mut Draft, run: &Run) -> u32 {
        let context = run.context.and_then(|id| self.tables.contexts.get(id.into())).unwrap_or(&self.empty);
        let latest = &mut self.bases[run.context.map_or(0, |id| id as usize + 1)];
        let base = latest.unwrap_or_else(|| draft.base(self.source, context));
        let base = draft.with_term(base, run.term);
        *latest = Some(base);
        draft.scope(base, context, run.task)
    }
}
