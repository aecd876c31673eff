//! Marks the listed executions of a line with squares, on the heading of each peer and in the overview. A square is
//! hollow if the line's condition was false.
//!
//! Executions that are closer than a square's width share one, which a binary search finds. So the cost of a frame
//! depends on the width of the timeline, and not on their number.

use eframe::egui::{Pos2, Rect, Sense, Ui, Vec2, WidgetInfo, accesskit::Role, pos2};

use super::Timeline;
use crate::control::command::Command;
use crate::data::lane::Subject;
use crate::data::words::names;
use crate::input::ask::executions::{ByOutcome, Executions};
use crate::render::layout::RowOf;
use crate::render::paint::Canvas;
use crate::time::timescale::TimeScale;

/// Half the width of a square, and of the selected one, in points.
const RADIUS: f32 = 3.0;
const SELECTED_RADIUS: f32 = 5.0;
/// The executions in a column of this many points share a square.
const APART: f32 = 7.0;

/// A square.
struct Mark {
    center: Pos2,
    /// The index of its first execution.
    first: usize,
    count: usize,
}

/// Marks the executions of all peers in the overview, whose `scale` shows the whole trace.
pub(super) fn in_overview(timeline: &Timeline<'_>, canvas: &mut Canvas, scale: TimeScale) {
    let Some(executions) = timeline.loaded.answers.executions() else { return };
    for mark in marks(timeline, executions, &executions.of_all_peers, scale, timeline.parts.overview.center().y) {
        square(timeline, canvas, mark.center, RADIUS, executions.all[mark.first].outcome);
    }
}

/// Marks the executions at their peers, and handles a click on a mark. Returns whether the pointer is on one.
pub(super) fn on_peers(timeline: &Timeline<'_>, ui: &Ui, commands: &mut Vec<Command>) -> bool {
    let Some(executions) = timeline.loaded.answers.executions() else { return false };
    let Timeline { state, loaded, scale, .. } = *timeline;
    let strip = timeline.parts.strip;
    let selected = state.execution(loaded).map(|index| &executions.all[index]);
    let painter = ui.painter_at(strip);
    let mut canvas = Canvas::new(&painter);
    let mut all = Vec::new();
    for row in state.layout.visible(state.scroll, state.scroll + f64::from(strip.height())) {
        let RowOf::Group(group) = row.of else { continue };
        let group = &loaded.scene.groups[group];
        // The groups of the tests and of the leaders have no peer either.
        if matches!(loaded.scene.lanes[group.lanes.start].subject, Subject::Test(_) | Subject::Leaders) {
            continue;
        }
        let Some(own) = executions.by_peer.get(&group.peer) else { continue };
        // The middle of a collapsed peer's heading has the name of its role.
        let y = strip.top() + (row.top - state.scroll) as f32 + row.height - RADIUS - 1.0;
        for mark in marks(timeline, executions, own, scale, y) {
            square(timeline, &mut canvas, mark.center, RADIUS, executions.all[mark.first].outcome);
            all.push(mark);
        }
        if let Some(selected) = selected.filter(|selected| selected.peer == group.peer) {
            let center = pos2(scale.x(selected.place(&loaded.scene, loaded.run.trace())), y);
            canvas.rect(around(center, SELECTED_RADIUS + 3.0), timeline.palette.selection());
            square(timeline, &mut canvas, center, SELECTED_RADIUS, selected.outcome);
        }
    }
    canvas.paint(&painter);
    let Some(pointer) = ui.ctx().pointer_hover_pos().filter(|at| strip.contains(*at)) else { return false };
    let distance = |mark: &Mark| mark.center.distance(pointer);
    let nearest = all.iter().min_by(|one, other| distance(one).total_cmp(&distance(other)));
    let Some(mark) = nearest.filter(|mark| distance(mark) <= SELECTED_RADIUS) else { return false };
    let area = around(mark.center, SELECTED_RADIUS);
    let response = ui.interact(area, ui.scope_id().with("execution"), Sense::CLICK);
    let text = match mark.count {
        1 => "An execution of the listed line. Click to select it.".to_owned(),
        count => format!("{} of the listed line. Click to select the first.", names::count(count, "execution")),
    };
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &text));
    if response.on_hover_text(text).clicked() {
        commands.push(Command::SelectExecution(mark.first));
    }
    true
}

/// The visible marks of some executions, at the height `y`. The hollow ones come first, so that they are below.
fn marks(timeline: &Timeline<'_>, executions: &Executions, some: &ByOutcome, scale: TimeScale, y: f32) -> Vec<Mark> {
    let place = |index: usize| executions.all[index].place(&timeline.loaded.scene, timeline.loaded.run.trace());
    let mut marks = merged(&some.false_ones, place, scale, y);
    marks.extend(merged(&some.others, place, scale, y));
    marks
}

/// One mark for each column that has any of the executions with these `indexes`.
fn merged(indexes: &[usize], place: impl Fn(usize) -> i64, scale: TimeScale, y: f32) -> Vec<Mark> {
    let first_since = |at: i64| indexes.partition_point(|index| place(*index) < at);
    let mut next = first_since(scale.visible.begin);
    let end = first_since(scale.visible.end.saturating_add(1));
    let mut marks = Vec::new();
    while next < end {
        let x = scale.x(place(indexes[next]));
        let column = ((x - scale.left) / APART).max(0.0).floor();
        // In a very short range, the next column can start in the same nanosecond.
        let next_column = scale.at(scale.left + (column + 1.0) * APART).max(place(indexes[next]).saturating_add(1));
        let following = first_since(next_column).clamp(next + 1, end);
        marks.push(Mark { center: pos2(x, y), first: indexes[next], count: following - next });
        next = following;
    }
    marks
}

fn square(timeline: &Timeline<'_>, canvas: &mut Canvas, center: Pos2, radius: f32, outcome: Option<bool>) {
    // The outline keeps it visible on any block.
    canvas.rect(around(center, radius + 1.0), timeline.palette.background());
    canvas.rect(around(center, radius), timeline.palette.execution());
    if outcome == Some(false) {
        canvas.rect(around(center, radius - 1.0), timeline.palette.background());
    }
}

/// The center is on a whole point, so that all squares have the same size on the screen.
fn around(center: Pos2, radius: f32) -> Rect {
    Rect::from_center_size(center.round(), Vec2::splat(2.0 * radius))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::time::timescale::Span;

    #[test]
    fn the_work_depends_on_the_width_and_no_execution_is_lost() {
        let indexes = Vec::from_iter(0..100_000);
        // Spread over the view, all at one time, and all at one time in a view with fewer nanoseconds than columns.
        for (step, end) in [(10, 1_000_000), (0, 1_000_000), (0, 3)] {
            let scale = TimeScale { visible: Span::new(0, end), left: 50.0, width: 600.0 };
            let lookups = Cell::new(0);
            let place = |index: usize| {
                lookups.set(lookups.get() + 1);
                index as i64 * step
            };
            let marks = merged(&indexes, place, scale, 0.0);
            assert!(marks.len() <= 200 && lookups.get() < 5_000, "{} marks, {lookups:?}", marks.len());
            assert_eq!(marks.iter().map(|mark| mark.count).sum::<usize>(), indexes.len());
        }
    }
}
