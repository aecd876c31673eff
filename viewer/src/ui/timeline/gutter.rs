//! Draws the gutter, the column of lane names on the left of the timeline. Each name has a tooltip, and an
//! accessibility node that describes the lane to screen readers.

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{
    Align2, Color32, CursorIcon, FontId, Painter, Pos2, Rect, Response, Role, Sense, Stroke, TextFormat, Ui,
    WidgetInfo, pos2, vec2,
};

use super::{Timeline, clipped, dragging, menu, moment};
use crate::control::command::Command;
use crate::data::lane::{Look, Place, Subject};
use crate::data::words;
use crate::render::layout::{HEADING, RowOf, extent, middle};
use crate::render::paint::Canvas;
use crate::render::picture::{Picture, Row};
use crate::time::axis::Axis;

/// The default width, in points.
const WIDTH: f32 = 180.0;
/// The maximum default share of a narrow timeline, and the minimum width in points.
const SHARE: f32 = 0.28;
const LEAST: f32 = 80.0;
/// The tooltip of the axis caption.
const NEXT: &str = "Click to switch the axis: real, simulated, compressed or causal";
/// How wide the edge is that can be dragged.
const EDGE: f32 = 6.0;

/// Returns the gutter's width within `all`, and lets the user drag its edge.
pub(super) fn width(ui: &mut Ui, all: Rect) -> f32 {
    let id = ui.scope_id().with("gutter width");
    let most = (all.width() * 0.5).max(LEAST);
    let mut width = ui.data(|data| data.get_temp(id)).unwrap_or((all.width() * SHARE).min(WIDTH)).clamp(LEAST, most);
    let edge = Rect::from_center_size(pos2(all.left() + width, all.center().y), vec2(EDGE, all.height()));
    let response =
        ui.interact(edge, id.with("edge"), Sense::drag()).on_hover_and_drag_cursor(CursorIcon::ResizeHorizontal);
    if response.dragged() {
        width = (width + response.drag_delta().x).clamp(LEAST, most);
        ui.data_mut(|data| data.insert_temp(id, width));
    }
    width
}

/// Shows the names of the visible rows.
pub(super) fn show(timeline: &Timeline<'_>, ui: &mut Ui, picture: &Picture, commands: &mut Vec<Command>) {
    let (gutter, palette) = (timeline.parts.gutter, timeline.palette);
    let painter = ui.painter_at(gutter);
    let mut ground = Canvas::new(&painter);
    ground.rect(gutter, palette.panel());
    ground.vertical(gutter.right() - 1.0, gutter.y_range(), 1.0, palette.border());
    ground.horizontal(gutter.x_range(), timeline.parts.strip.top() - 1.0, 1.0, palette.border());
    ground.paint(&painter);
    axis(timeline, ui, &painter, commands);
    let rows = Rect::from_min_max(pos2(gutter.left(), timeline.parts.strip.top()), gutter.max);
    let painter = ui.painter_at(rows);
    let sticky = sticky(timeline, picture, rows.top());
    for row in &picture.rows {
        let rect = Rect::from_min_size(pos2(gutter.left(), row.top), vec2(gutter.width() - 1.0, row.height));
        match row.of {
            // The sticky heading is drawn after this loop.
            RowOf::Group(group) if sticky.is_some_and(|(of, _)| of == group) => {}
            RowOf::Group(group) => heading(timeline, ui, &painter, group, rect, rows, commands),
            RowOf::Lane(lane) => name(timeline, ui, &painter, picture, row, lane, rect, rows, commands),
        }
    }
    if let Some((group, top)) = sticky {
        let rect = Rect::from_min_size(pos2(gutter.left(), top), vec2(gutter.width() - 1.0, HEADING));
        heading(timeline, ui, &painter, group, rect, rows, commands);
    }
}

/// Shows the axis caption, highlighted if the axis is not to scale. A click switches to the next axis.
fn axis(timeline: &Timeline<'_>, ui: &Ui, painter: &Painter, commands: &mut Vec<Command>) {
    if timeline.loaded.is_outline() {
        return;
    }
    // Under `--simulate`, the recorded times are themselves simulated.
    let is_simulated = timeline.loaded.has_simulated_clock();
    let shown = match timeline.loaded.scene.axis() {
        Axis::Real if is_simulated => Axis::Simulated,
        axis => axis,
    };
    let words = shown.words();
    let (axis, palette) = (timeline.parts.axis, timeline.palette);
    let color = if shown.is_adjusted() { palette.accent() } else { palette.text_weak() };
    let written = |words: &str| painter.layout_no_wrap(words.to_owned(), FontId::proportional(11.0), color);
    let whole = written(words);
    let is_narrow = whole.size().x + 14.0 > timeline.parts.gutter.width();
    let galley = if is_narrow { written(shown.brief()) } else { whole };
    let place = Align2::RIGHT_CENTER.anchor_size(pos2(axis.left() - 10.0, axis.center().y), galley.size());
    let response = ui.interact(place.expand(4.0), ui.scope_id().with("axis"), Sense::click());
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, format!("time axis: {words}")));
    if response.hovered() {
        painter.rect_filled(place.expand2(vec2(4.0, 1.0)), 3.0, palette.hovered());
    }
    painter.galley(place.min.round(), galley, color);
    focus(painter, &response, place.expand(3.0), palette.accent());
    let response = response.on_hover_cursor(CursorIcon::PointingHand).on_hover_text(NEXT);
    if response.clicked() {
        commands.push(Command::NextAxis);
    }
}

/// Returns the topmost visible group if its heading is at least partly scrolled out of view, and the y coordinate for
/// its sticky heading. That is the top, unless the next heading pushes it up.
pub(super) fn sticky(timeline: &Timeline<'_>, picture: &Picture, top: f32) -> Option<(usize, f32)> {
    let first = picture.rows.first().filter(|row| row.top < top || matches!(row.of, RowOf::Lane(_)))?;
    let scene = &timeline.loaded.scene;
    let group = match first.of {
        RowOf::Group(group) if timeline.state.collapsed.contains(&group) => return None,
        RowOf::Group(group) => group,
        RowOf::Lane(lane) => scene.groups.partition_point(|group| group.lanes.end <= lane),
    };
    let next = picture.rows.iter().find(|row| matches!(row.of, RowOf::Group(of) if of != group));
    Some((group, next.map_or(top, |next| top.min(next.top - HEADING))))
}

fn heading(
    timeline: &Timeline<'_>,
    ui: &mut Ui,
    painter: &Painter,
    group: usize,
    rect: Rect,
    rows: Rect,
    commands: &mut Vec<Command>,
) {
    let Some(what) = timeline.loaded.scene.groups.get(group) else { return };
    let palette = timeline.palette;
    let is_open = !timeline.state.collapsed.contains(&group);
    let response = ui.interact(rect.intersect(rows), ui.scope_id().with(("group", group)), Sense::click_and_drag());
    response
        .widget_info(|| WidgetInfo::selected(Role::DisclosureTriangle, true, is_open, format!("group {}", what.label)));
    let mut canvas = Canvas::new(painter);
    canvas.rect(rect, if response.hovered() { palette.hovered() } else { palette.raised() });
    // The lower part shows the peer's log progress.
    let (title, below) = rect
        .split_top_bottom_at_y(rect.top() + 2.0 * middle(&timeline.loaded.scene, RowOf::Group(group), rect.height()));
    triangle(&mut canvas, pos2(rect.left() + 12.0, title.center().y), is_open, palette.text_weak());
    canvas.paint(painter);
    let room = |rect: Rect| Rect::from_min_max(pos2(rect.left() + 22.0, rect.top()), rect.max);
    let label = if timeline.state.arranged.test.is_some() { &what.name } else { &what.label };
    text(painter, room(title), label, 13.0, palette.text_strong());
    let band = timeline.state.layout.lane_on(RowOf::Group(group)).filter(|_| below.height() > 0.0);
    let below = below.with_max_y(below.bottom().min(below.top() + HEADING));
    if let Some(levels) = band.and_then(|lane| levels(timeline, lane)) {
        text(painter, room(below), &levels, 10.0, palette.text_weak());
    }
    focus(painter, &response, rect, palette.accent());
    dragging::on(timeline, ui, group, &response, commands);
    menu::show(timeline, &response, RowOf::Group(group), commands);
    if response.on_hover_cursor(CursorIcon::PointingHand).clicked() {
        commands.push(Command::ToggleGroup(group));
    }
}

#[expect(clippy::too_many_arguments, reason = "the name of a lane is drawn from all of them")]
fn name(
    timeline: &Timeline<'_>,
    ui: &mut Ui,
    painter: &Painter,
    picture: &Picture,
    row: &Row,
    lane: usize,
    rect: Rect,
    rows: Rect,
    commands: &mut Vec<Command>,
) {
    let Some(what) = timeline.loaded.scene.lanes.get(lane) else { return };
    let palette = timeline.palette;
    let is_site = matches!(what.subject, Subject::Site { .. });
    let is_open = !timeline.state.layout.is_folded(row.of);
    let sense = if is_site { Sense::click() } else { Sense::CLICK };
    let response = ui.interact(rect.intersect(rows), ui.scope_id().with(("lane", lane)), sense);
    response.widget_info(|| match is_site {
        true => {
            WidgetInfo::selected(Role::DisclosureTriangle, true, is_open, accessible_label(timeline, picture, lane))
        }
        false => WidgetInfo::labeled(Role::Label, true, accessible_label(timeline, picture, lane)),
    });
    let mut canvas = Canvas::new(painter);
    if response.hovered() {
        canvas.rect(rect, palette.hovered());
    }
    canvas.horizontal(rect.x_range(), row.top + row.height - 1.0, 1.0, palette.separator());
    if is_site {
        triangle(&mut canvas, pos2(rect.left() + 15.0, rect.center().y), is_open, palette.text_weak());
        commands.extend(response.clicked().then_some(Command::ToggleSite(lane)));
    }
    canvas.paint(painter);
    focus(painter, &response, rect, palette.accent());
    let is_member = timeline.loaded.scene.site_of(lane).is_some_and(|site| !timeline.state.layout.is_collapsed(site));
    let indent = if is_member { 32.0 } else { 22.0 };
    let levels = levels(timeline, lane);
    let mut room = Rect::from_min_max(pos2(rect.left() + indent, rect.top()), rect.max);
    if let Some((levels, (top, bottom))) = levels.zip(Some(extent(what, Place::Levels))) {
        let below = Rect::from_min_max(pos2(room.left(), rect.top() + top), pos2(room.right(), rect.top() + bottom));
        text(painter, below, &levels, 10.0, palette.text_weak());
        room.max.y = below.top();
    }
    let stands_out = matches!(what.subject, Subject::Role(_)) || picture.focus.lanes.contains(&(lane as u32));
    text(painter, room, &what.label, 12.0, if stands_out { palette.text() } else { palette.text_weak() });
    menu::show(timeline, &response, RowOf::Lane(lane), commands);
    response.on_hover_ui_at_pointer(|ui| {
        ui.strong(clipped(what.label.clone()));
        ui.label(clipped(what.about.clone()));
    });
}

/// Describes a peer's log progress, such as "log 7 · commit 5 · applied 5". This is at the cursor if it is in view, and
/// otherwise at the end of the view.
fn levels(timeline: &Timeline<'_>, lane: usize) -> Option<String> {
    let (scene, trace) = (&timeline.loaded.scene, timeline.loaded.run.trace());
    let (times, visible) = (scene.times(trace), timeline.scale.visible);
    let selected = timeline.state.cursor(timeline.loaded).map(|event| times.at(event));
    let at = selected.filter(|at| visible.contains(*at)).unwrap_or(visible.end.min(scene.span.end));
    let levels = scene.lanes.get(lane)?.tracks.iter().filter(|track| track.place == Place::Levels);
    let mut indexes: Vec<(Look, u32)> =
        levels.filter_map(|track| Some((track.block(0).look, track.level_at(times, at)?))).collect();
    indexes.sort_unstable();
    let words = indexes.iter().map(|(look, index)| match look {
        Look::LogLength => format!("log {index}"),
        Look::Committed => format!("commit {index}"),
        _ => format!("applied {index}"),
    });
    (!indexes.is_empty()).then(|| words.collect::<Vec<_>>().join(" · "))
}

/// The lane's label for screen readers: "lane role, peer 0, 3 blocks, at 0.8 ms: leader, term 2". It describes the time
/// of the selected event, or else the start of the view.
fn accessible_label(timeline: &Timeline<'_>, picture: &Picture, lane: usize) -> String {
    let (scene, run) = (&timeline.loaded.scene, &timeline.loaded.run);
    let Some(what) = scene.lanes.get(lane) else { return String::new() };
    let group = scene.groups.partition_point(|group| group.lanes.end <= lane);
    let group = scene.groups.get(group).map_or("", |group| &group.label);
    let visible = timeline.scale.visible;
    let selected = timeline.state.event.filter(|event| (event.0 as usize) < run.trace().len());
    let selected = selected.map(|event| scene.times(run.trace()).at(event)).filter(|at| visible.contains(*at));
    let at = selected.unwrap_or(visible.begin);
    let x = timeline.scale.x(at);
    let own = picture.blocks.iter().filter(|block| block.lane as usize == lane);
    let mut main = own.clone().filter(|block| {
        let track = what.tracks.get(usize::from(block.track));
        block.piece.count == 1 && track.is_some_and(|track| track.place == Place::Main)
    });
    let there = main.rfind(|block| block.left <= x && x < block.right).and_then(|block| {
        let block = what.tracks.get(usize::from(block.track))?.block(block.piece.longest as usize);
        run.facts(|facts| words::block_labels(facts, what, block)).into_iter().next()
    });
    let there = there.map_or_else(String::new, |words| {
        format!(", at {}: {}", moment::at(timeline, timeline.scale, at), words.replace(" · ", ", "))
    });
    format!("lane {}, {group}, {} blocks{there}", what.label, own.count())
}

/// Draws one line of text in `room`, truncated to fit.
fn text(painter: &Painter, room: Rect, text: &str, size: f32, color: Color32) {
    let format = TextFormat::simple(FontId::proportional(size), color);
    let mut job = LayoutJob::single_section(clipped(text.to_owned()), format);
    job.wrap = TextWrapping::truncate_at_width((room.width() - 4.0).max(1.0));
    let galley = painter.layout_job(job);
    let at = pos2(room.left(), room.center().y - galley.size().y / 2.0);
    painter.galley(at.round(), galley, color);
}

fn triangle(canvas: &mut Canvas, middle: Pos2, is_open: bool, color: Color32) {
    let corners = if is_open {
        [vec2(-4.0, -2.0), vec2(4.0, -2.0), vec2(0.0, 3.0)]
    } else {
        [vec2(-2.0, -4.0), vec2(3.0, 0.0), vec2(-2.0, 4.0)]
    };
    canvas.polygon(&corners.map(|corner| middle + corner), color);
}

fn focus(painter: &Painter, response: &Response, rect: Rect, color: Color32) {
    if response.has_focus() {
        painter.rect_stroke(rect.shrink(1.0), 2.0, Stroke::new(1.0, color), eframe::egui::StrokeKind::Inside);
    }
}
