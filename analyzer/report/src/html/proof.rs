//! Draws the story of a finding in the HTML report. Each lane has a vertical line, and each step is described beside its mark.
//!
//! Each row draws its own slice of the diagram in percentages, so the diagram stays aligned however the text wraps.

use super::Run;
use super::bands::{COLORS, Legend};
use super::markup::Markup;
use crate::report::{FindingNote, WitnessNote};
use crate::words::story::bands::Band;
use crate::words::story::{Arrow, ArrowKind, Bar, BarKind, Owner, Step, StepKind, Story};

struct Diagram<'a> {
    story: &'a Story,
    legend: Legend,
}

pub(super) fn write(out: &mut Markup, run: &Run<'_, '_>, finding: &FindingNote, story: &Story) {
    let mut diagram = Diagram { story, legend: Legend::default() };
    let has_tasks = story.lanes.all.iter().any(|owner| matches!(owner, Owner::Task(_)));
    out.nest("div.scroll", |out| {
        out.nest(if has_tasks { "table.proof.tasks" } else { "table.proof" }, |out| {
            out.nest("tr", |out| {
                out.leaf("th.time", "time");
                headings(out, story, "th.lane");
                out.empty("th", &[]);
            });
            for (row, step) in story.steps.iter().enumerate() {
                out.nest(selector(step.kind), |out| {
                    out.nest("td.time", |out| {
                        if step.kind != StepKind::Passing {
                            out.text(run.time(run.facts.trace().event(step.event)));
                        }
                    });
                    out.element("td.slice", &[("colspan", &story.headings.len())], |out| {
                        out.element("svg", &[("aria-hidden", &true)], |out| diagram.slice(out, row));
                    });
                    out.nest("td.step", |out| words(out, step, finding));
                });
            }
        });
    });
    diagram.legend.write(out, "Numbered steps are the proof. Not to scale; events between steps are not drawn.");
}

pub(super) fn headings(out: &mut Markup, story: &Story, selector: &'static str) {
    for (name, detail) in &story.headings {
        out.nest(selector, |out| {
            out.text(name);
            out.leaf("small", detail);
        });
    }
}

fn selector(kind: StepKind) -> &'static str {
    match kind {
        StepKind::Responsible(_) => "tr.responsible",
        StepKind::Witness(_) | StepKind::Consequence => "tr",
        StepKind::Deciding | StepKind::Statement => "tr.responsible.deciding",
        StepKind::Passing => "tr.responsible.passing",
        StepKind::Context | StepKind::Log => "tr.context",
    }
}

fn words(out: &mut Markup, step: &Step, finding: &FindingNote) {
    step.gap.iter().for_each(|gap| out.leaf("b", format_args!("{gap}: ")));
    out.prose(&step.sentence());
    match step.kind.number() {
        Some(number) => source(out, &finding.witnesses[number - 1]),
        None if matches!(step.kind, StepKind::Deciding | StepKind::Statement) => {
            step.src.iter().for_each(|src| out.leaf("small", src))
        }
        None => {}
    }
}

/// The text, location and source line of a witness.
pub(super) fn describe(out: &mut Markup, witness: &WitnessNote) {
    out.prose(&witness.text);
    source(out, witness);
}

fn source(out: &mut Markup, witness: &WitnessNote) {
    out.nest("small", |out| {
        out.text(format_args!("{} #{} ", witness.src.as_deref().unwrap_or_default(), witness.event));
        witness.excerpt.iter().for_each(|line| out.leaf("code", line));
    });
}

fn percent(fraction: f64) -> String {
    format!("{}%", (fraction * 1000.0).round() / 10.0)
}

/// A vertical bar in the upper (0) or lower (1) half of a row, `x` pixels from the middle of its lane.
fn rectangle(out: &mut Markup, shape: &'static str, color: u64, half: usize, x: i32, width: i32) {
    let y = ["0", "50%"][half];
    out.empty(shape, &[("data-c", &color), ("x", &x), ("y", &y), ("width", &width), ("height", &"50%")]);
}

impl Diagram<'_> {
    fn x(&self, lane: f64) -> String {
        percent((lane + 0.5) / self.story.headings.len() as f64)
    }

    fn slice(&mut self, out: &mut Markup, row: usize) {
        let story = self.story;
        for lane in 0..story.headings.len() {
            out.element("svg", &[("x", &self.x(lane as f64))], |out| {
                out.empty("line.life", &[("y2", &"100%")]);
                for half in [2 * row, 2 * row + 1] {
                    let bars = story.bars.iter().filter(|bar| bar.lane == lane && bar.halves.contains(&half));
                    bars.for_each(|bar| self.bar(out, bar, half % 2, half == bar.halves.start));
                }
            });
        }
        self.arrows(out, row);
        let x = self.x(story.steps[row].lane as f64);
        let number = story.steps[row].kind.number();
        out.empty("circle", &[("cx", &x), ("cy", &"50%"), ("r", &if number.is_some() { 9 } else { 4 })]);
        number.iter().for_each(|number| out.leaf_with("text.inverse", &[("x", &x), ("y", &"50%")], number));
    }

    fn bar(&mut self, out: &mut Markup, bar: &Bar, half: usize, is_start: bool) {
        let (shape, color, x, width) = match bar.kind {
            BarKind::Role(role, term) => return self.role(out, Band { role, term, fault: None }, half, is_start),
            BarKind::CutOff => ("rect.offline", COLORS, -23, 46),
            BarKind::Stopped => ("rect.stopped", COLORS, -23, 46),
            BarKind::Hold { lock, depth } => ("rect.hold", lock as u64, -4 + 9 * depth as i32, 8),
            BarKind::Wait => ("rect.waiting", COLORS, -15, 10),
            BarKind::Pause => ("rect.paused", COLORS, -26, 10),
            BarKind::Operation => ("rect.hold", bar.halves.start as u64 / 2 % COLORS, -4, 8),
        };
        self.legend.add(shape, color, &bar.label);
        rectangle(out, shape, color, half, x, width);
    }

    fn role(&mut self, out: &mut Markup, band: Band<'_>, half: usize, is_start: bool) {
        let Some(shape) = band.shape() else { return };
        self.legend.add_band(band);
        rectangle(out, shape, band.color(), half, -15, 30);
        if is_start {
            let ((y, top), label) = ([("0", 0), ("100%", -14)][half], band.label());
            let radius = (4 * label.len() as i32).max(15);
            out.element("svg", &[("y", &y), ("data-c", &band.color())], |out| {
                out.empty(shape, &[("x", &-radius), ("y", &top), ("width", &(2 * radius)), ("height", &14)]);
                out.leaf_with(band.text_shape(), &[("y", &(top + 7))], label);
            });
        }
    }

    /// A lost message, which ends in a cross before the lane that it is for.
    fn lost(&mut self, out: &mut Markup, arrow: &Arrow) {
        let from = arrow.from.1 as f64;
        let to = arrow.to.1 as f64;
        let (x1, x2) = (self.x(from), self.x(to - 0.3 * (to - from).signum()));
        self.legend.add("line.lost", COLORS, "lost message");
        out.empty("line.lost", &[("x1", &x1), ("y1", &"50%"), ("x2", &x2), ("y2", &"50%")]);
        out.element("svg", &[("x", &x2), ("y", &"50%")], |out| {
            for y in [-4, 4] {
                out.empty("line.lost", &[("x1", &-4), ("y1", &y), ("x2", &4), ("y2", &-y)]);
            }
        });
    }

    /// The parts of the arrows that cross this row.
    fn arrows(&mut self, out: &mut Markup, row: usize) {
        let story = self.story;
        // The usual row heights in the style sheet. An arrow bends slightly at a row whose text wraps.
        let height = |row: usize| if selector(story.steps[row].kind) == "tr.context" { 36.0 } else { 48.0 };
        let offset = |row: usize, y: f64| (0..row).map(height).sum::<f64>() + y * height(row);
        for arrow in story.arrows.iter().filter(|arrow| (arrow.from.0..=arrow.to.0).contains(&row)) {
            let (line, head, meaning) = match arrow.kind {
                ArrowKind::Blocked => ("line.blocked", "line.blocked.head", "blocked by"),
                ArrowKind::Guess => ("line.arrow.guess", "line.arrow.guess.head", "message, guessed from its content"),
                ArrowKind::Lost => {
                    self.lost(out, arrow);
                    continue;
                }
                ArrowKind::Before => ("line.arrow", "line.arrow.head", "happens before"),
                ArrowKind::Message | ArrowKind::Reply => ("line.arrow", "line.arrow.head", "message"),
            };
            self.legend.add(line, COLORS, meaning);
            let top = offset(arrow.from.0, 0.5);
            let point = |(end_row, end_lane): (usize, usize), y: f64| {
                if end_row == row {
                    return (self.x(end_lane as f64), percent(0.5));
                }
                let progress = (offset(row, y) - top) / (offset(arrow.to.0, 0.5) - top);
                (self.x(arrow.from.1 as f64 * (1.0 - progress) + arrow.to.1 as f64 * progress), percent(y))
            };
            let (x1, y1) = point(arrow.from, 0.0);
            let (x2, y2) = point(arrow.to, 1.0);
            out.empty(
                if row == arrow.to.0 { head } else { line },
                &[("x1", &x1), ("y1", &y1), ("x2", &x2), ("y2", &y2)],
            );
        }
    }
}
