//! Places the story of a finding on the screen: gaps on the left, then the lanes, and each step's words on the right.
//!
//! The words of a step have a row to themselves. The labels of arrows and bars take the first free place along their shape.

use std::sync::Arc;

use eframe::egui::text::{LayoutJob, TextFormat};
use eframe::egui::{Align2, Color32, FontId, Galley, Painter, Pos2, Rangef, Rect, Vec2, pos2, vec2};
use peerscope_detect::finding::Severity;
use peerscope_report::words::story::{Arrow, ArrowKind, Bar, BarKind, Step, StepKind, Story};

use super::colors::Palette;
use super::paint::crosses;
use crate::data::words::{names, prose};

/// Sizes of text with the least height of a row, from the most comfortable. The first that fits is used.
const DENSITIES: [(f32, f32); 5] = [(14.0, 38.0), (13.0, 30.0), (13.0, 25.0), (12.0, 22.0), (11.0, 19.0)];
const SMALL_TEXT: f32 = 11.0;
pub(crate) const HEADING: f32 = 40.0;
const GAPS: f32 = 84.0;
const MARGIN: f32 = 8.0;
/// The lanes take at most this share of the width, and each at most this much.
const LANES_SHARE: f32 = 0.46;
const WIDEST_LANE: f32 = 200.0;
/// If the lanes and the words need more than this, the diagram scrolls sideways.
const NARROWEST_LANE: f32 = 62.0;
const NARROWEST_WORDS: f32 = 200.0;
/// How far before its lane a lost message ends, which is outside the hatching of a peer that is cut off.
const SHORT_OF_LANE: f32 = 24.0;
/// A label beside a bar keeps this far from other lanes, so that it is plain whose it is.
const CLEARANCE: f32 = 18.0;
/// The radius of a step's mark.
pub(crate) const MARK: f32 = 9.0;

/// A piece of text in its place.
pub(crate) struct Label {
    pub(crate) rect: Rect,
    pub(crate) galley: Arc<Galley>,
    /// Whether it lies among the lanes, and needs a background.
    pub(crate) is_on_lanes: bool,
}

/// The positions of a story's parts, from its top left corner.
pub(crate) struct Diagram {
    pub(crate) size: Vec2,
    pub(crate) lanes: Vec<f32>,
    pub(crate) rows: Vec<Rangef>,
    pub(crate) labels: Vec<Label>,
    pub(crate) headings: Vec<Label>,
}

impl Diagram {
    /// Lays out `story` for the width of `room`. It is higher than that only if the smallest text does not fit.
    pub(crate) fn new(painter: &Painter, story: &Story, room: Vec2, palette: Palette) -> Diagram {
        Diagram::with_times(painter, story, &[], room, palette)
    }

    /// The same with the time of each step on the left, in place of the gaps.
    pub(crate) fn with_times(
        painter: &Painter,
        story: &Story,
        times: &[String],
        room: Vec2,
        palette: Palette,
    ) -> Diagram {
        let times = Vec::from_iter(times.iter().map(|time| line(painter, time, SMALL_TEXT, room.x, palette.text())));
        let left = match times.iter().map(|time| time.size().x).reduce(f32::max) {
            Some(widest) => widest + 2.0 * MARGIN,
            None if story.steps.iter().any(|step| step.gap.is_some()) => GAPS,
            None => MARGIN,
        };
        let count = story.headings.len();
        // Beside times, the diagram has half of the window, and the words need most of that.
        let lanes_width = if times.is_empty() { room.x * LANES_SHARE } else { (room.x - left) * LANES_SHARE };
        let lane_width = (lanes_width / count as f32).clamp(NARROWEST_LANE, WIDEST_LANE);
        let lanes = (0..count).map(|lane| (left + (lane as f32 + 0.5) * lane_width).round()).collect();
        let band = Rangef::new(left, left + count as f32 * lane_width);
        let size = vec2(room.x.max(band.max + NARROWEST_WORDS), room.y);
        let mut diagram = Diagram { size, lanes, rows: Vec::new(), labels: Vec::new(), headings: Vec::new() };
        diagram.add_headings(painter, story, lane_width - 4.0, palette);
        diagram.headings = std::mem::take(&mut diagram.labels);
        // Small text gains nothing if the diagram has to scroll anyway.
        let [.., medium, _, (_, lowest)] = DENSITIES;
        // Diagrams with times are shown in pairs, which need the same size of text.
        let is_fixed = !times.is_empty() || story.steps.len() as f32 * lowest > room.y;
        let densities = if is_fixed { &[medium][..] } else { &DENSITIES };
        for &density in densities {
            diagram.set_rows(painter, story, band.max + MARGIN, density, palette);
            if diagram.size.y <= room.y {
                break;
            }
        }
        if times.is_empty() {
            diagram.label_gaps(painter, story, palette);
        }
        for (time, row) in times.into_iter().zip(diagram.rows.clone()) {
            diagram.put(time, Align2::RIGHT_CENTER, pos2(left - MARGIN, row.center()));
        }
        diagram.label_shapes(painter, story, band, palette);
        diagram
    }

    /// Returns the middle of a row on a lane.
    pub(crate) fn at(&self, (row, lane): (usize, usize)) -> Pos2 {
        pos2(self.lanes[lane], self.rows[row].center())
    }

    /// Returns where `arrow` ends. A lost message stops short of its lane.
    pub(crate) fn end(&self, arrow: &Arrow) -> Pos2 {
        let from = self.at(arrow.from);
        let to = self.at(arrow.to);
        if arrow.kind == ArrowKind::Lost { to + (from - to).normalized() * SHORT_OF_LANE } else { to }
    }

    pub(crate) fn bar(&self, bar: &Bar) -> Rect {
        let (offset, width) = match bar.kind {
            BarKind::CutOff | BarKind::Stopped => (-17.0, 34.0),
            BarKind::Hold { depth, .. } => (8.0 * depth as f32, 7.0),
            BarKind::Wait => (-9.0, 8.0),
            BarKind::Pause => (-20.0, 11.0),
            _ => (-7.0, 14.0),
        };
        let top_of = |half: usize| match self.rows.get(half / 2) {
            Some(row) if half % 2 == 1 => row.center(),
            Some(row) => row.min,
            None => self.size.y,
        };
        let left = self.lanes[bar.lane] + offset;
        Rect::from_x_y_ranges(left..=left + width, top_of(bar.halves.start)..=top_of(bar.halves.end) - 1.0)
    }

    /// Returns the lines around a row. They have gaps for the labels that reach into the next row.
    pub(crate) fn frame(&self, row: usize) -> Vec<[Pos2; 2]> {
        let frame = Rect::from_x_y_ranges(0.0..=self.size.x, self.rows[row]).shrink(0.5);
        let mut lines = vec![[frame.left_top(), frame.left_bottom()], [frame.right_top(), frame.right_bottom()]];
        for y in [frame.top(), frame.bottom()] {
            let labels = self.labels.iter().filter(|label| label.is_on_lanes && label.rect.y_range().contains(y));
            let mut gaps = Vec::from_iter(labels.map(|label| label.rect.x_range().expand(2.0)));
            gaps.sort_by(|one, other| one.min.total_cmp(&other.min));
            let mut left = frame.left();
            for gap in gaps {
                lines.push([pos2(left, y), pos2(gap.min, y)]);
                left = gap.max;
            }
            lines.push([pos2(left, y), pos2(frame.right(), y)]);
        }
        lines
    }

    fn put(&mut self, galley: Arc<Galley>, align: Align2, at: Pos2) {
        self.labels.push(Label { rect: align.anchor_size(at, galley.size()), galley, is_on_lanes: false });
    }

    fn set_rows(&mut self, painter: &Painter, story: &Story, left: f32, (size, least): (f32, f32), palette: Palette) {
        self.rows.clear();
        self.labels.clear();
        self.size.y = HEADING;
        for step in &story.steps {
            let mut job = words(step, size, palette);
            job.wrap.max_width = (self.size.x - left - 2.0 * MARGIN).max(WIDEST_LANE / 2.0);
            let galley = painter.layout_job(job);
            let row = Rangef::new(self.size.y, self.size.y + (galley.size().y + 5.0).max(least).round());
            self.put(galley, Align2::LEFT_CENTER, pos2(left, row.center()));
            self.rows.push(row);
            self.size.y = row.max;
        }
    }

    fn label_gaps(&mut self, painter: &Painter, story: &Story, palette: Palette) {
        for (step, row) in story.steps.iter().zip(self.rows.clone()) {
            if let Some(gap) = &step.gap {
                let galley = line(painter, gap, SMALL_TEXT, GAPS - MARGIN, palette.text_strong());
                self.put(galley, Align2::LEFT_TOP, pos2(MARGIN, row.min + 2.0));
            }
        }
    }

    fn add_headings(&mut self, painter: &Painter, story: &Story, width: f32, palette: Palette) {
        for ((name, detail), x) in story.headings.iter().zip(self.lanes.clone()) {
            let bottom = if detail.is_empty() { HEADING - 6.0 } else { HEADING - 18.0 };
            self.put(line(painter, name, 13.0, width, palette.text_strong()), Align2::CENTER_BOTTOM, pos2(x, bottom));
            if !detail.is_empty() {
                let galley = line(painter, detail, SMALL_TEXT, width, palette.text_weak());
                self.put(galley, Align2::CENTER_TOP, pos2(x, bottom + 1.0));
            }
        }
    }

    fn label_shapes(&mut self, painter: &Painter, story: &Story, band: Rangef, palette: Palette) {
        let area = Rect::from_x_y_ranges(band, HEADING - 3.0..=self.size.y);
        let marks = story.steps.iter().enumerate().map(|(row, step)| self.at((row, step.lane)));
        let marks = marks.chain(story.arrows.iter().map(|arrow| self.end(arrow)));
        let mut taken = Vec::from_iter(marks.map(|it| Rect::from_center_size(it, Vec2::splat(2.0 * MARK))));
        let lines = Vec::from_iter(story.arrows.iter().map(|arrow| [self.at(arrow.from), self.end(arrow)]));
        let is_crossed = |rect: &Rect| lines.iter().any(|line| crosses(*line, *rect));
        let mut labels = Vec::new();
        let mut place = |text: &str, color: Color32, anchors: Vec<(Align2, Pos2)>, lane: Option<usize>| {
            // A label that fits nowhere loses its last part. The words of its step have everything.
            let shorter = text.rmatch_indices([',', ':']).map(|(end, _)| &text[..end]);
            for text in [text].into_iter().chain(shorter).filter(|text| !text.is_empty()) {
                let galley = line(painter, text, SMALL_TEXT, band.span(), color);
                let rects = anchors.iter().map(|(align, at)| align.anchor_size(*at, galley.size()));
                let mut free = rects.filter(|it| area.contains_rect(*it) && !taken.iter().any(|at| at.intersects(*it)));
                let is_clear = |rect: &Rect| lane.is_none_or(|lane| self.belongs_to(story, lane, *rect));
                if let Some(rect) = free.find(|it| !is_crossed(it) && is_clear(it)) {
                    taken.push(rect.expand2(vec2(4.0, 2.0)));
                    labels.push(Label { rect, galley, is_on_lanes: true });
                    break;
                }
            }
        };
        for arrow in &story.arrows {
            let along = [0.5, 0.35, 0.65, 0.2, 0.8].map(|share| self.at(arrow.from).lerp(self.end(arrow), share));
            let sides =
                [(Align2::CENTER_BOTTOM, -2.0), (Align2::CENTER_TOP, 2.0), (Align2::CENTER_BOTTOM, -MARK - 1.0)];
            let centered = sides.iter().flat_map(|(align, y)| along.map(|at| (*align, at + vec2(0.0, *y))));
            // A slanted arrow would cross a centered label, but passes two of these at their corner.
            let corners = [Align2::LEFT_BOTTOM, Align2::RIGHT_BOTTOM, Align2::LEFT_TOP, Align2::RIGHT_TOP];
            let beside = |at: Pos2| corners.map(|align| (align, at - 2.0 * align.to_sign()));
            let anchors = centered.chain(along.into_iter().flat_map(beside));
            place(&arrow.label, arrow_color(arrow.kind, palette), anchors.collect(), None);
        }
        let mut bars = Vec::from_iter(&story.bars);
        bars.sort_by_key(|bar| (!matches!(bar.kind, BarKind::Pause | BarKind::Operation), bar.halves.len()));
        for bar in bars {
            let rect = self.with_neighbors(story, bar);
            let heights = (0..=(rect.height() / 6.0) as usize).map(|step| rect.top() + 2.0 + 6.0 * step as f32);
            let mut sides = [(Align2::LEFT_TOP, rect.right() + 3.0), (Align2::RIGHT_TOP, rect.left() - 3.0)];
            // The outer side of a lane has no arrows.
            if 2 * bar.lane + 1 < self.lanes.len() {
                sides.reverse();
            }
            let mut anchors = Vec::from_iter(heights.clone().flat_map(|y| sides.map(|(side, x)| (side, pos2(x, y)))));
            anchors.extend(heights.map(|y| (Align2::CENTER_TOP, pos2(self.lanes[bar.lane], y))));
            let color =
                if bar.kind == BarKind::Pause { palette.severity(Severity::Warning) } else { palette.text_weak() };
            place(&bar.label, color, anchors, Some(bar.lane));
        }
        self.labels.extend(labels);
    }

    /// Returns the area of `bar`, widened by the marks and the other bars that its lane has beside it.
    fn with_neighbors(&self, story: &Story, bar: &Bar) -> Rect {
        let own = self.bar(bar);
        let marks = Rangef::point(self.lanes[bar.lane]).expand(MARK);
        let of_lane = story.bars.iter().filter(|other| other.lane == bar.lane).map(|other| self.bar(other));
        let beside = of_lane.filter(|other| other.y_range().intersects(own.y_range()));
        let all = beside.fold(Rect::from_x_y_ranges(marks, own.y_range()), Rect::union);
        Rect::from_x_y_ranges(all.x_range(), own.y_range())
    }

    /// Whether a label at `rect` can only be read as one of `lane`: it lies on that lane, or far from all others.
    fn belongs_to(&self, story: &Story, lane: usize, rect: Rect) -> bool {
        let surroundings = rect.expand2(vec2(CLEARANCE, 0.0));
        let is_near_line = |(other, x): (usize, &f32)| other != lane && surroundings.x_range().contains(*x);
        let is_near_bar = |bar: &Bar| bar.lane != lane && surroundings.intersects(self.bar(bar));
        let is_near_other = self.lanes.iter().enumerate().any(is_near_line) || story.bars.iter().any(is_near_bar);
        rect.x_range().contains(self.lanes[lane]) || !is_near_other
    }
}

pub(crate) fn arrow_color(kind: ArrowKind, palette: Palette) -> Color32 {
    if matches!(kind, ArrowKind::Blocked | ArrowKind::Lost) {
        palette.severity(Severity::Error)
    } else {
        palette.text_strong()
    }
}

/// Lays out one line, which is cut off at `width`.
fn line(painter: &Painter, text: &str, size: f32, width: f32, color: Color32) -> Arc<Galley> {
    let mut job = LayoutJob::simple_singleline(text.into(), FontId::proportional(size), color);
    job.wrap = eframe::egui::text::TextWrapping::truncate_at_width(width);
    painter.layout_job(job)
}

fn words(step: &Step, size: f32, palette: Palette) -> LayoutJob {
    let color = match step.kind {
        StepKind::Context => palette.text(),
        StepKind::Log => palette.accent(),
        StepKind::Consequence => palette.severity(Severity::Error),
        _ => palette.text_strong(),
    };
    let mut job = LayoutJob::default();
    for (part, is_code) in prose(&step.text) {
        let font = if is_code { FontId::monospace(size - 1.0) } else { FontId::proportional(size) };
        job.append(part, 0.0, TextFormat::simple(font, color));
    }
    if !step.fields.is_empty() {
        job.append(&format!(" ({})", step.fields), 0.0, TextFormat::simple(FontId::proportional(size), palette.text()));
    }
    if let Some(loss) = &step.loss {
        job.append(&format!(": {loss}"), 0.0, TextFormat::simple(FontId::proportional(size), palette.loss()));
    }
    let src = step.src.as_deref().map(names::file_name);
    if let Some(src) = src.filter(|src| step.kind != StepKind::Context && !step.text.contains(src)) {
        job.append(&format!("  {src}"), 0.0, TextFormat::simple(FontId::proportional(SMALL_TEXT), palette.text_weak()));
    }
    job
}

#[cfg(test)]
mod tests {
    use egui_kittest::Harness;
    use peerscope_detect::facts::Facts;
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    /// Peer 1 is cut off, between two that are not.
    const RUN: &str = r#"
        {"ts":1,"peer":0,"term":26,"kind":"role","role":"follower"}
        {"ts":2,"peer":1,"term":23,"kind":"role","role":"leader"}
        {"ts":3,"peer":2,"term":26,"kind":"role","role":"leader"}
        {"ts":4,"kind":"fault","what":"disconnect","peers":[1]}
        {"ts":5,"peer":0,"kind":"log","msg":"one"}
        {"ts":6,"peer":2,"kind":"log","msg":"two"}
        {"ts":7,"peer":0,"term":27,"kind":"role","role":"candidate"}
        {"ts":8,"peer":2,"kind":"log","msg":"three"}
        {"ts":9,"peer":2,"kind":"log","msg":"four"}
    "#;

    /// Calls `check` with the diagram at several widths.
    fn at_each_width(check: impl Fn(&Story, &Diagram)) {
        let trace = trace_from_jsonl(RUN);
        let story = Story::of_short_run(&Facts::new(&trace, &[])).unwrap();
        Harness::new_ui(|ui| {
            for width in (500..1300).step_by(50) {
                let room = vec2(width as f32, 300.0);
                check(&story, &Diagram::new(ui.painter(), &story, room, Palette::of(ui.visuals())));
            }
        });
    }

    #[test]
    fn the_label_of_a_bar_is_on_its_lane_or_far_from_the_others() {
        at_each_width(|story, diagram| {
            let lane = story.bars.iter().find(|bar| bar.kind == BarKind::CutOff).unwrap().lane;
            let label = diagram.labels.iter().find(|label| label.galley.text() == "disconnected").unwrap().rect;
            let is_on_own_lane = label.x_range().contains(diagram.lanes[lane]);
            let mut others = story.bars.iter().filter(|bar| bar.lane != lane).map(|bar| diagram.bar(bar));
            let is_far = others.all(|bar| !bar.intersects(label.expand2(vec2(CLEARANCE, 0.0))));
            assert!(is_on_own_lane || is_far, "{label:?} among {:?}", diagram.lanes);
        });
    }

    #[test]
    fn the_frame_of_a_row_crosses_no_label() {
        at_each_width(|_, diagram| {
            let lines = Vec::from_iter((0..diagram.rows.len()).flat_map(|row| diagram.frame(row)));
            for label in &diagram.labels {
                assert!(!lines.iter().any(|line| crosses(*line, label.rect)), "{}", label.galley.text());
            }
        });
    }
}
