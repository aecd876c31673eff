//! Draws the timeline of a whole test, to scale, in the HTML report. It has one lane per peer with its roles and faults
//! or, if there are no roles, one per task with its waits and held locks.
//!
//! Each lane is rasterized first, so its size depends on the width of the figure and not on the length of the run.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

use peerscope_detect::facts::WaitOn;
use peerscope_trace::model::{EventId, PeerId, TaskId};

use super::Run;
use super::bands::{COLORS, Legend};
use super::markup::Markup;
use crate::report::duration;
use crate::report::escape::clip;
use crate::report::log::by_column;
use crate::words::names::count;
use crate::words::story::Owner;
use crate::words::story::bands::Band;

const WIDTH: usize = 1000;
const MARGIN: usize = 150;
const ROW: usize = 28;
const MAX_LANES: usize = 12;

/// What belongs to one test, or to no test.
#[derive(Default)]
pub(super) struct Extent {
    pub(super) first: EventId,
    pub(super) last: EventId,
    pub(super) peers: BTreeSet<PeerId>,
    pub(super) tasks: BTreeSet<TaskId>,
    /// Indexes into the findings of the run.
    pub(super) findings: Vec<usize>,
}

struct Timeline<'a, 't> {
    run: &'a Run<'a, 't>,
    /// The times at both ends, in ns.
    span: Range<u64>,
    is_simulated: bool,
    legend: Legend,
}

pub(super) fn write(out: &mut Markup, run: &Run<'_, '_>, extent: &Extent) {
    let (trace, lanes) = (run.facts.trace(), lanes(run, extent));
    if lanes.is_empty() || trace.event(extent.first).ts() == trace.event(extent.last).ts() {
        return out.leaf("p.caption", "There is no timeline: it needs roles or tasks, and timestamps.");
    }
    let mut simulated = (extent.first.0..=extent.last.0).filter_map(|id| trace.event(EventId(id)).sim());
    let simulated = run.report.simulated.then(|| Some(simulated.next()?..simulated.next_back()?)).flatten();
    let span = simulated.clone().unwrap_or(trace.event(extent.first).ts()..trace.event(extent.last).ts());
    let mut timeline = Timeline { run, span, is_simulated: simulated.is_some(), legend: Legend::default() };
    let height = lanes.len().min(MAX_LANES) * ROW;
    let view = format!("-{MARGIN} -14 {} {}", MARGIN + WIDTH + 30, height + 36);
    out.nest("div.scroll", |out| {
        out.element("svg.timeline", &[("viewBox", &view), ("role", &"img"), ("aria-label", &"Timeline")], |out| {
            timeline.axis(out, height);
            for (row, lane) in lanes.iter().take(MAX_LANES).enumerate() {
                out.element("svg", &[("y", &(row * ROW))], |out| {
                    let mut name = lane.name(trace);
                    match *lane {
                        Owner::Peer(peer) => {
                            let cluster = trace.peers().scope(peer).cluster.filter(|_| trace.clusters().len() > 1);
                            name.extend(cluster.map(|cluster| format!(" of {}", trace.clusters().name(cluster))));
                            timeline.peer(out, peer);
                        }
                        Owner::Task(task) => {
                            // The peer comes first, because a long name is clipped.
                            if let Some(peer) = run.facts.peer_of_task(task) {
                                name = format!("{}: {name}", Owner::Peer(peer).name(trace));
                            }
                            timeline.task(out, task);
                        }
                        _ => {}
                    }
                    out.leaf_with("text.name", &[("x", &-8), ("y", &(ROW / 2))], clip(&name, 22));
                });
            }
            timeline.findings(out, &extent.findings, height);
        });
    });
    let mut note = String::from(if extent.findings.is_empty() { "" } else { "Triangles mark findings. " });
    if lanes.len() > MAX_LANES {
        note.push_str(&format!("Not drawn: {}.", count(lanes.len() - MAX_LANES, "more lane")));
    }
    timeline.legend.write(out, &note);
}

/// The peers if any has a role. Otherwise the tasks: those of the first finding, then the busiest.
fn lanes(run: &Run<'_, '_>, extent: &Extent) -> Vec<Owner> {
    let trace = run.facts.trace();
    if extent.peers.iter().flat_map(|peer| run.stories.bands.of(*peer)).any(|(_, band)| band.shape().is_some()) {
        return by_column(trace, extent.peers.iter().copied()).into_iter().map(Owner::Peer).collect();
    }
    let witnesses = extent.findings.iter().take(1).flat_map(|index| &run.report.findings[*index].witnesses);
    let involved: BTreeSet<_> = witnesses.filter_map(|witness| trace.event(EventId(witness.event)).task()).collect();
    let mut tasks = Vec::from_iter(extent.tasks.iter().copied());
    tasks.sort_by_key(|task| Reverse((involved.contains(task), trace.task_events(*task).len())));
    tasks[..extent.tasks.len().min(MAX_LANES)].sort();
    tasks.into_iter().map(Owner::Task).collect()
}

/// The stretches of equal pixels, each with its start and width.
fn stretches<T: Copy + PartialEq>(pixels: &[T]) -> impl Iterator<Item = (T, usize, usize)> {
    pixels.chunk_by(T::eq).scan(0, |end, chunk| {
        *end += chunk.len();
        Some((chunk[0], *end - chunk.len(), chunk.len()))
    })
}

fn block(out: &mut Markup, shape: &'static str, color: u64, x: usize, width: usize, height: usize) {
    out.empty(
        shape,
        &[("data-c", &color), ("x", &x), ("y", &((ROW - height) / 2)), ("width", &width), ("height", &height)],
    );
}

impl Timeline<'_, '_> {
    fn length(&self) -> u64 {
        self.span.end.saturating_sub(self.span.start).max(1)
    }

    fn pixel(&self, ns: u64) -> usize {
        ((ns.saturating_sub(self.span.start) as f64 / self.length() as f64 * WIDTH as f64) as usize).min(WIDTH - 1)
    }

    fn x(&self, event: EventId) -> usize {
        let trace = self.run.facts.trace();
        // An event without a simulated time takes that of the nearest earlier event.
        let simulated = || (0..=event.0).rev().take(1000).find_map(|id| trace.event(EventId(id)).sim()).unwrap_or(0);
        self.pixel(if self.is_simulated { simulated() } else { trace.event(event).ts() })
    }

    fn range(&self, begin: EventId, end: Option<EventId>) -> Range<usize> {
        let start = self.x(begin);
        start..end.map_or(WIDTH, |end| self.x(end).max(start))
    }

    fn axis(&self, out: &mut Markup, height: usize) {
        let mut steps = (3..19).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
        let step = steps.find(|step| self.length() / step < 9).unwrap_or(u64::MAX);
        for ns in (self.span.start.div_ceil(step)..=self.span.end / step).map(|tick| tick * step) {
            let x = self.pixel(ns);
            out.empty("line.life", &[("x1", &x), ("x2", &x), ("y2", &(height + 4))]);
            out.leaf_with(
                "text.tick",
                &[("x", &x), ("y", &(height + 13))],
                duration::timestamp(ns).replace(".000 ", " "),
            );
        }
    }

    fn peer(&mut self, out: &mut Markup, peer: PeerId) {
        let (changes, mut pixels) = (self.run.stories.bands.of(peer), [Band::default(); WIDTH]);
        for (index, (begin, band)) in changes.iter().enumerate() {
            pixels[self.range(*begin, changes.get(index + 1).map(|(end, _)| *end))].fill(*band);
        }
        // Even the shortest crash or leadership stays visible.
        for (begin, band) in changes.iter().filter(|(_, band)| band.fault == Some("stopped")) {
            pixels[self.x(*begin)] = *band;
        }
        for role in self.run.facts.roles().of_peer(peer).filter(|role| &*role.role == "leader") {
            pixels[self.x(role.begin)] = self.run.stories.bands.at(peer, role.begin);
        }
        stretches(&pixels).for_each(|(band, ..)| self.legend.add_band(band));
        for (shape, x, width) in stretches(&pixels.map(Band::fault_shape)) {
            shape.into_iter().for_each(|shape| block(out, shape, COLORS, x, width, ROW - 2));
        }
        for (band, x, width) in stretches(&pixels.map(|band| Band { fault: None, ..band })) {
            let Some(shape) = band.shape() else { continue };
            block(out, shape, band.color(), x, width, 14);
            if width > 7 * band.label().len() {
                out.leaf_with(band.text_shape(), &[("x", &(x + width / 2)), ("y", &(ROW / 2))], band.label());
            }
        }
    }

    fn task(&mut self, out: &mut Markup, task: TaskId) {
        let facts = self.run.facts;
        let (life, mut states, mut holds) = (facts.trace().lifetime(task), [None; WIDTH], [false; WIDTH]);
        let Some((first, last)) = life.first.zip(life.last) else { return };
        states[self.x(first)..=self.x(last).max(self.x(first))].fill(Some(("rect.candidate", "active")));
        let ending = facts.trace().endings().of(facts.trace().tasks().scope(task)).map(|ending| ending.nearest);
        let waits = facts.trace().task_events(task).iter().filter_map(|event| facts.waits().began_at(event));
        for wait in waits.filter(|wait| facts.waits().is_certain(wait)) {
            let state = if let WaitOn::Sleep { .. } = wait.on {
                ("rect.follower", "sleeps")
            } else {
                ("rect.waiting", "waits")
            };
            states[self.range(wait.begin, wait.lost.or(wait.end).or(ending))].fill(Some(state));
        }
        for hold in facts.holds().of_task(task) {
            holds[self.range(hold.acquire, hold.lost.or(hold.release).or(ending))].fill(true);
        }
        for (state, x, width) in stretches(&states) {
            let Some((shape, text)) = state else { continue };
            self.legend.add(shape, COLORS, text);
            block(out, shape, COLORS, x, width, 18);
        }
        for (_, x, width) in stretches(&holds).filter(|(is_held, ..)| *is_held) {
            self.legend.add("rect.hold", 0, "holds a lock");
            block(out, "rect.hold", 0, x, width, 6);
        }
    }

    /// Marks the most severe finding in each stretch of a marker's width.
    fn findings(&self, out: &mut Markup, findings: &[usize], height: usize) {
        let findings = findings.iter().map(|index| &self.run.report.findings[*index]);
        let mut marks: Vec<_> =
            findings.filter_map(|it| Some((self.x(EventId(it.responsible()?.event)), it))).collect();
        marks.sort_by_key(|(x, finding)| (x / 10, finding.severity));
        marks.dedup_by_key(|(x, _)| *x / 10);
        for (x, finding) in marks {
            let path = format!("M{x} -3l-4 -8h8zV{height}");
            out.element("path.mark", &[("d", &path), ("data-level", &finding.severity.name())], |out| {
                out.leaf("title", format_args!("{}: {}", finding.detector, clip(&finding.title, 200)));
            });
        }
    }
}
