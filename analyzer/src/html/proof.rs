//! Draws the space-time diagram of a finding in the HTML report. Each peer or task has a vertical line, time runs down,
//! and each event that proves the finding is described beside its mark.
//!
//! Each row draws its own slice of the diagram in percentages, so the diagram stays aligned however the text wraps.

use peerscope_format::vocabulary::Kind;

use super::Run;
use super::bands::{COLORS, Legend, color};
use super::lanes::{Lane, Lanes};
use super::markup::Markup;
use super::steps::{Step, other_end, sources};
use crate::facts::{Mode, WaitOn};
use crate::model::{ClientId, Event, EventId, LockId, PeerId, TaskId};
use crate::report::{FindingNote, WitnessNote};
use crate::words::{event_text, names};

/// How many of a task's locks fit beside its line.
const MAX_HOLDS: usize = 4;

struct Diagram<'a, 't> {
    run: &'a Run<'a, 't>,
    lanes: &'a Lanes<'a>,
    steps: &'a [Step<'a>],
    /// Pairs of rows.
    arrows: Vec<(usize, usize)>,
    /// The client operations among the steps, each with its call and return.
    operations: Vec<(ClientId, EventId, Option<EventId>)>,
    /// The locks drawn so far. The position selects the color.
    locks: Vec<LockId>,
    legend: Legend,
}

pub(super) fn write(out: &mut Markup, run: &Run<'_, '_>, finding: &FindingNote, lanes: &Lanes<'_>, steps: &[Step<'_>]) {
    let trace = run.facts.trace();
    let (mut arrows, mut operations) = (Vec::new(), Vec::new());
    for (to, Step { event, .. }) in steps.iter().enumerate() {
        let sources = sources(run.facts, *event);
        let is_source = |from: Event<'_>| sources.contains(&from.id()) && lanes.column(from) != lanes.column(*event);
        arrows.extend((0..to).filter(|from| is_source(steps[*from].event)).map(|from| (from, to)));
        if let Some(client) = names::client_of(*event) {
            operations.push(match (event.kind(), other_end(trace, *event)) {
                (Some(Kind::OpCall), end) => (client, event.id(), end),
                (_, call) => (client, call.unwrap_or(event.id()), Some(event.id())),
            });
        }
    }
    let mut diagram = Diagram { run, lanes, steps, arrows, operations, locks: Vec::new(), legend: Legend::default() };
    let responsible = finding.responsible().map(|witness| witness.event);
    out.nest("div.scroll", |out| {
        out.nest(if lanes.cluster.is_some() { "table.proof" } else { "table.proof.tasks" }, |out| {
            out.nest("tr", |out| {
                out.leaf("th.time", "time");
                lanes.write_headings(out, trace, "th.lane");
                out.empty("th", &[]);
            });
            for (row, Step { event, witness }) in steps.iter().enumerate() {
                let selector = match witness {
                    Some(_) if responsible == Some(event.id().0) => "tr.responsible",
                    Some(_) => "tr",
                    None => "tr.context",
                };
                out.nest(selector, |out| {
                    out.leaf("td.time", run.time(*event));
                    out.element("td.slice", &[("colspan", &lanes.all.len())], |out| {
                        out.element("svg", &[("aria-hidden", &true)], |out| diagram.slice(out, row));
                    });
                    out.nest("td.step", |out| match witness {
                        Some((_, witness)) => describe(out, witness),
                        None => {
                            let lane = lanes.all[diagram.column(row)].name(trace);
                            let text = event_text(run.facts, event.id());
                            out.text(if text.starts_with(&lane) { text } else { format!("{lane}: {text}") });
                        }
                    });
                });
            }
        });
    });
    diagram.legend.write(out, "Numbered steps are the proof. Not to scale; events between steps are not drawn.");
}

/// The text, location and source line of a witness.
pub(super) fn describe(out: &mut Markup, witness: &WitnessNote) {
    out.prose(&witness.text);
    out.nest("small", |out| {
        out.text(format_args!("{} #{} ", witness.src.as_deref().unwrap_or_default(), witness.event));
        witness.excerpt.iter().for_each(|line| out.leaf("code", line));
    });
}

fn percent(fraction: f64) -> String {
    format!("{}%", (fraction * 1000.0).round() / 10.0)
}

/// A vertical bar in the upper (0) or lower (1) half of a row, `x` pixels from the middle of its lane.
fn bar(out: &mut Markup, shape: &'static str, color: u64, half: usize, x: i32, width: i32) {
    let y = ["0", "50%"][half];
    out.empty(shape, &[("data-c", &color), ("x", &x), ("y", &y), ("width", &width), ("height", &"50%")]);
}

impl Diagram<'_, '_> {
    fn column(&self, row: usize) -> usize {
        self.lanes.column(self.steps[row].event).unwrap_or(self.lanes.all.len() - 1)
    }

    fn x(&self, column: f64) -> String {
        percent((column + 0.5) / self.lanes.all.len() as f64)
    }

    fn slice(&mut self, out: &mut Markup, row: usize) {
        let Step { event, witness } = self.steps[row];
        // The upper half shows the state before the step, and the lower half the state after it.
        let moments = [event.id().0.checked_sub(1).map(EventId), Some(event.id())];
        for (column, lane) in self.lanes.all.iter().enumerate() {
            out.element("svg", &[("x", &self.x(column as f64))], |out| {
                out.empty("line.life", &[("y2", &"100%")]);
                for (half, at) in moments.iter().enumerate().filter_map(|(half, at)| Some((half, (*at)?))) {
                    match *lane {
                        Lane::Peer(peer) => self.peer(out, peer, row, half, at),
                        Lane::Task(task) => self.task(out, task, half, at),
                        Lane::Client(client) => self.client(out, client, half, at),
                        Lane::Other => {}
                    }
                }
            });
        }
        self.messages(out, row);
        let x = self.x(self.column(row) as f64);
        for column in self.blockers(event).into_iter().filter(|column| Some(*column) != self.lanes.column(event)) {
            self.legend.add("line.blocked", COLORS, "blocked by");
            out.empty(
                "line.blocked.head",
                &[("x1", &x), ("x2", &self.x(column as f64)), ("y1", &"50%"), ("y2", &"50%")],
            );
        }
        out.empty("circle", &[("cx", &x), ("cy", &"50%"), ("r", &if witness.is_some() { 9 } else { 4 })]);
        if let Some((number, _)) = witness {
            out.leaf_with("text.inverse", &[("x", &x), ("y", &"50%")], number);
        }
    }

    fn peer(&mut self, out: &mut Markup, peer: PeerId, row: usize, half: usize, at: EventId) {
        let band = self.run.bands.at(peer, at);
        self.legend.add_band(band);
        // A peer without a step is drawn thin, so that it does not distract from the proof.
        let radius = if self.steps.iter().any(|step| step.event.peer() == Some(peer)) { 15 } else { 3 };
        if let Some(shape) = band.fault_shape() {
            bar(out, shape, COLORS, half, -radius - 8, 2 * radius + 16);
        }
        let Some(shape) = band.shape() else { return };
        bar(out, shape, color(band.term), half, -radius, 2 * radius);
        let above = match half {
            0 => row.checked_sub(1).map(|row| self.steps[row].event.id()),
            _ => at.0.checked_sub(1).map(EventId),
        };
        if above.is_none_or(|above| self.run.bands.at(peer, above).label() != band.label()) {
            let ((y, top), label) = ([("0", 0), ("100%", -14)][half], band.label());
            let radius = (4 * label.len() as i32).max(15);
            out.element("svg", &[("y", &y), ("data-c", &color(band.term))], |out| {
                out.empty(shape, &[("x", &-radius), ("y", &top), ("width", &(2 * radius)), ("height", &14)]);
                out.leaf_with(band.text_shape(), &[("y", &(top + 7))], label);
            });
        }
    }

    fn task(&mut self, out: &mut Markup, task: TaskId, half: usize, at: EventId) {
        let facts = self.run.facts;
        let holds: Vec<_> = facts.holds().held_by_task_at(task, at).take(MAX_HOLDS).collect();
        for (depth, hold) in holds.iter().rev().enumerate() {
            if !self.locks.contains(&hold.lock) {
                self.locks.push(hold.lock);
            }
            let color = self.locks.iter().take_while(|lock| **lock != hold.lock).count() as u64;
            let owner = facts.holds().owner(hold.lock).map(|peer| format!(" of {}", names::peer(facts.trace(), peer)));
            let text = format!("holds {}{}", names::lock(facts, hold.lock), owner.unwrap_or_default());
            self.legend.add("rect.hold", color, &text);
            bar(out, "rect.hold", color, half, -4 + 9 * depth as i32, 8);
        }
        let last = facts.trace().task_events(task).before(EventId(at.0 + 1));
        // A wait on a condition variable is followed by the release of its lock.
        let mut waits = last.iter().rev().take(2).filter_map(|event| facts.waits().began_at(event));
        if waits.any(|wait| wait.covers(at) && facts.waits().is_certain(&wait)) {
            self.legend.add("rect.waiting", COLORS, "waits or sleeps");
            bar(out, "rect.waiting", COLORS, half, -15, 10);
        }
    }

    fn client(&mut self, out: &mut Markup, client: ClientId, half: usize, at: EventId) {
        if self
            .operations
            .iter()
            .any(|(own, call, end)| *own == client && *call <= at && end.is_none_or(|end| at < end))
        {
            self.legend.add("rect.hold", COLORS, "operation in progress");
            bar(out, "rect.hold", COLORS, half, -4, 8);
        }
    }

    /// The parts of the arrows that cross this row.
    fn messages(&mut self, out: &mut Markup, row: usize) {
        // The usual row heights in the style sheet. An arrow bends slightly at a row whose text wraps.
        let height = |row: usize| if self.steps[row].witness.is_some() { 48.0 } else { 36.0 };
        let offset = |row: usize, y: f64| (0..row).map(height).sum::<f64>() + y * height(row);
        for &(from, to) in self.arrows.iter().filter(|(from, to)| (*from..=*to).contains(&row)) {
            self.legend.add(
                "line.arrow",
                COLORS,
                if self.lanes.cluster.is_some() { "message" } else { "happens before" },
            );
            let (start, end) = (self.column(from) as f64, self.column(to) as f64);
            let point = |y: f64| {
                let progress = (offset(row, y) - offset(from, 0.5)) / (offset(to, 0.5) - offset(from, 0.5));
                (self.x(start + (end - start) * progress), percent(y))
            };
            let (x1, y1) = point(if row == from { 0.5 } else { 0.0 });
            let (x2, y2) = point(if row == to { 0.5 } else { 1.0 });
            let shape = if row == to { "line.arrow.head" } else { "line.arrow" };
            out.empty(shape, &[("x1", &x1), ("y1", &y1), ("x2", &x2), ("y2", &y2)]);
        }
    }

    /// The columns of the tasks that hold up the wait which begins at `event`.
    fn blockers(&self, event: Event<'_>) -> Vec<usize> {
        let facts = self.run.facts;
        let tasks = match facts.waits().began_at(event.id()).map(|wait| wait.on) {
            Some(WaitOn::Lock(lock)) => {
                let (holds, mode) = (facts.holds(), Mode::of(event.field("mode")));
                let holders = holds.holders_at(lock, event.id());
                holders
                    .filter(|hold| !holds.mode_at(hold, event.id()).goes_with(mode))
                    .filter_map(|hold| hold.task)
                    .collect()
            }
            Some(WaitOn::Join(task)) => vec![task],
            _ => Vec::new(),
        };
        tasks.into_iter().filter_map(|task| self.lanes.position(Lane::Task(task))).collect()
    }
}
