//! The wait-for graph panel. It draws tasks as boxes and their waits as arrows, as of the selected event. Clicking a
//! box goes to the event at which that wait began.

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{
    Color32, CornerRadius, CursorIcon, FontId, Id, Painter, Pos2, Rect, RichText, ScrollArea, Sense, Stroke,
    StrokeKind, TextFormat, Ui, Vec2, WidgetInfo, accesskit::Role, pos2, vec2,
};
use peerscope_detect::finding::Severity;
use peerscope_trace::model::EventId;

use super::focus;
use crate::analysis::waiting::{Node, Outlook, Waiting};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::lane::Look;
use crate::data::words::{moment, names};
use crate::render::colors::Palette;
use crate::ui::latest::Latest;

/// The size of a box, in points.
const WIDTH: f32 = 200.0;
const HEIGHT: f32 = 38.0;
/// The horizontal and vertical gap between boxes.
const BESIDE: f32 = 32.0;
const BELOW: f32 = 22.0;
/// The margin around a cycle.
const AROUND: f32 = 11.0;

/// The latest layout, keyed by its event and kept between frames.
type Kept = Arc<Mutex<Latest<EventId, Waiting>>>;

/// Shows the wait-for graph panel.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let Some(event) = state.cursor(loaded) else {
        ui.weak("the wait-for graph is available once the trace has loaded");
        return;
    };
    let Some((event, waiting)) = kept(ui, loaded, event) else {
        ui.weak("computing the wait-for graph…");
        return;
    };
    let at = loaded.scene.clock_times(loaded.run.trace()).at(event);
    ui.horizontal_wrapped(|ui| {
        ui.label(RichText::new(format!("Wait-for graph at {}", moment(at, 1_000.0))).size(12.0).strong());
        ui.label(RichText::new(summary(&waiting)).size(12.0).weak());
    });
    ScrollArea::both().id_salt("waiting").auto_shrink(false).show(ui, |ui| {
        draw(ui, state, &waiting, commands);
        focus::follow(ui);
    });
}

/// The layout at `event`, or the previous layout until that is ready, together with the event that it is for.
fn kept(ui: &Ui, loaded: &Loaded, event: EventId) -> Option<(EventId, Arc<Waiting>)> {
    let id = Id::unique("who waits for whom");
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Kept>(id)));
    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
    kept.of(ui.ctx(), &loaded.run, event, move |facts| Waiting::at(facts, event))
}

fn summary(waiting: &Waiting) -> String {
    let tasks = match waiting.tasks {
        0 => return "no task is waiting".into(),
        1 => "1 task waits".into(),
        several => format!("{} wait", names::count(several, "task")),
    };
    let (certain, possible): (Vec<_>, Vec<_>) = waiting.circles.iter().partition(|cycle| waiting.is_deadlock(cycle));
    let possible = match possible.len() {
        0 => String::new(),
        cycles => format!(", {}", names::count(cycles, "unconfirmed cycle")),
    };
    let deadlocks = match &certain[..] {
        [] => String::new(),
        [cycle] => format!(", {} of them in a deadlock cycle", cycle.len()),
        several => format!(", {} deadlock cycles", several.len()),
    };
    let more = if waiting.left_out == 0 { String::new() } else { format!("; {} are not drawn", waiting.left_out) };
    format!("{tasks}{deadlocks}{possible}{more}")
}

fn draw(ui: &mut Ui, state: &State, waiting: &Waiting, commands: &mut Vec<Command>) {
    let palette = Palette::of(ui.visuals());
    let columns = waiting.nodes.iter().map(|node| node.column + 1).max().unwrap_or(0) as f32;
    let rows = waiting.nodes.iter().map(|node| node.row + 1).max().unwrap_or(0) as f32;
    let size = vec2(columns * (WIDTH + BESIDE) + AROUND, rows * (HEIGHT + BELOW) + 2.0 * AROUND);
    let (all, _) = ui.allocate_exact_size(size, Sense::hover());
    let origin = all.min + vec2(AROUND, AROUND);
    let area = |node: &Node| {
        let at = vec2(node.column as f32 * (WIDTH + BESIDE), node.row as f32 * (HEIGHT + BELOW));
        Rect::from_min_size(origin + at, vec2(WIDTH, HEIGHT))
    };
    let painter = ui.painter().clone();
    let color_of = |cycle: &Range<usize>| {
        palette.severity(if waiting.is_deadlock(cycle) { Severity::Error } else { Severity::Info })
    };
    for cycle in &waiting.circles {
        let around = waiting.nodes[cycle.clone()].iter().map(area).fold(Rect::NOTHING, Rect::union);
        painter.rect_stroke(around.expand(AROUND - 1.0), 6.0, Stroke::new(1.5, color_of(cycle)), StrokeKind::Inside);
    }
    for (place, node) in waiting.nodes.iter().enumerate() {
        let cycle = waiting.circles.iter().find(|cycle| cycle.contains(&place));
        let color = cycle.map_or(palette.text_weak(), color_of);
        if let Some(blocker) = node.waits_for {
            arrow(&painter, area(node), area(&waiting.nodes[blocker]), Stroke::new(1.5, color));
        }
    }
    for (place, node) in waiting.nodes.iter().enumerate() {
        let rect = area(node);
        let response = ui.interact(rect, ui.scope_id().with(("task that waits", place)), Sense::click());
        let label = format!("{}: {}", node.name, node.deed);
        let is_selected = state.event == Some(node.event);
        response.widget_info(|| WidgetInfo::selected(Role::Button, true, is_selected, &label));
        if ui.is_rect_visible(rect) {
            let is_near = response.hovered() || response.has_focus();
            paint(&painter, palette, node, rect, is_selected, is_near);
        }
        if response.on_hover_text(label).on_hover_cursor(CursorIcon::PointingHand).clicked() {
            commands.push(Command::Select(node.event));
        }
    }
}

/// Paints a task's box with its name and activity. The bar at its left shows its state.
fn paint(painter: &Painter, palette: Palette, node: &Node, rect: Rect, is_selected: bool, is_near: bool) {
    let bar = match node.outlook {
        Outlook::Hopeless => palette.severity(Severity::Error),
        Outlook::Waits => palette.fill(Look::WaitsForLock, 0, 0).color,
        Outlook::Runs => palette.fill(Look::Held, 0, 0).color,
        Outlook::Sleeps | Outlook::Ended => palette.text_weak(),
    };
    let ground = if is_near { palette.hovered() } else { palette.raised() };
    painter.rect_filled(rect, CornerRadius::same(4), ground);
    let frame = if is_selected { Stroke::new(1.5, palette.accent()) } else { Stroke::new(1.0, palette.border()) };
    painter.rect_stroke(rect, CornerRadius::same(4), frame, StrokeKind::Inside);
    painter.rect_filled(Rect::from_min_size(rect.min, vec2(4.0, rect.height())), CornerRadius::same(2), bar);
    let at = rect.min + vec2(10.0, 3.0);
    line(painter, at, &node.name, 12.0, palette.text_strong());
    line(painter, at + vec2(0.0, 16.0), &node.deed, 11.0, palette.text());
}

/// Draws one line of `text`, truncated to the width of a box.
fn line(painter: &Painter, at: Pos2, text: &str, size: f32, color: Color32) {
    let mut job = LayoutJob::single_section(text.to_owned(), TextFormat::simple(FontId::proportional(size), color));
    job.wrap = TextWrapping::truncate_at_width(WIDTH - 16.0);
    painter.galley(at, painter.layout_job(job), color);
}

/// Draws an arrow from a waiter's box to its blocker's: straight if that is above, below or to the right, and otherwise
/// with a bend to the left.
fn arrow(painter: &Painter, from: Rect, to: Rect, stroke: Stroke) {
    let way = to.center() - from.center();
    let (path, way) = if way.x == 0.0 {
        // Offset the two directions, so that the arrows of a two-task cycle do not overlap.
        let (way, share) = if way.y > 0.0 { (Vec2::DOWN, 0.35) } else { (Vec2::UP, 0.65) };
        let x = from.left() + from.width() * share;
        let (begin, end) = if way.y > 0.0 { (from.bottom(), to.top()) } else { (from.top(), to.bottom()) };
        (vec![pos2(x, begin), pos2(x, end)], way)
    } else if way.y == 0.0 && way.x > 0.0 {
        (vec![from.right_center(), to.left_center()], Vec2::RIGHT)
    } else {
        let (begin, end) = (from.left_center(), to.right_center());
        let turn = end.x + BESIDE * 0.4;
        (vec![begin, pos2(turn, begin.y), pos2(turn, end.y), end], Vec2::LEFT)
    };
    let end = path.last().copied().unwrap_or(to.center());
    painter.line(path, stroke);
    head(painter, end, way, stroke.color);
}

/// Draws an arrowhead that points in the direction `way`.
fn head(painter: &Painter, at: Pos2, way: Vec2, color: Color32) {
    let (back, beside) = (at - way * 7.0, way.rot90() * 4.0);
    let corners = vec![at, back + beside, back - beside];
    painter.add(eframe::egui::Shape::convex_polygon(corners, color, Stroke::NONE));
}
