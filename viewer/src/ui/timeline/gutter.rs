//! Draws the gutter, the column of lane names on the left of the timeline. Each name has a tooltip, and an
//! accessibility node that describes the lane to screen readers.

use eframe::egui::{
    Align2, Color32, CursorIcon, FontId, Painter, Pos2, Rect, Response, Role, Sense, Stroke, Ui, WidgetInfo, pos2, vec2,
};

use super::{Timeline, clipped, dragging, menu, moment};
use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::data::lane::{Lane, Place, Subject};
use crate::data::words;
use crate::render::layout::{HEADING, RowOf, extent, has_points_below};
use crate::render::paint::Canvas;
use crate::render::paint::elided;
use crate::render::picture::{Picture, Row};
use crate::time::axis::Axis;

/// The default share of the window's width: for peers, whose names are short, and for tasks and locks.
pub(super) const SHARE_FOR_PEERS: f32 = 0.1;
const SHARE_FOR_TASKS: f32 = 0.15;
/// The range of the default width, in points. The user may drag it down to the first.
const LEAST: f32 = 96.0;
const MOST: f32 = 220.0;
/// The left margin of a name, in points.
const INDENT: f32 = 18.0;
/// The tooltip of the axis caption.
const NEXT: &str = "Click to switch the axis: real, simulated, compressed or causal";
/// How wide the edge is that can be dragged.
const EDGE: f32 = 6.0;

/// Returns the gutter's width within `all`, and lets the user drag its edge.
pub(super) fn width(ui: &mut Ui, all: Rect, loaded: &Loaded) -> f32 {
    let id = ui.scope_id().with("gutter width");
    let most = (all.width() * 0.5).max(LEAST);
    let share = if loaded.run.trace().peers().is_empty() { SHARE_FOR_TASKS } else { SHARE_FOR_PEERS };
    let mut width = ui
        .data(|data| data.get_temp(id))
        .unwrap_or((ui.ctx().content_rect().width() * share).min(MOST))
        .clamp(LEAST, most);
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
    ground.rect(gutter, palette.background());
    ground.horizontal(gutter.x_range(), timeline.parts.strip.top() - 1.0, 1.0, palette.separator());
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
            RowOf::Group(group) => {
                heading(timeline, ui, &painter, group, rect, rows, commands);
                if let Some(band) = timeline.state.layout.lane_on(row.of) {
                    let node = ui.interact(rect.intersect(rows), ui.scope_id().with(("band", band)), Sense::hover());
                    node.widget_info(|| {
                        WidgetInfo::labeled(Role::Label, true, accessible_label(timeline, picture, band))
                    });
                }
            }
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
    let place =
        Align2::LEFT_CENTER.anchor_size(pos2(timeline.parts.gutter.left() + 8.0, axis.center().y), galley.size());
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
        RowOf::Group(_) if timeline.state.layout.is_folded(first.of) => return None,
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
    let scene = &timeline.loaded.scene;
    let palette = timeline.palette;
    let row = RowOf::Group(group);
    let Some(what) = scene.groups.get(group) else { return };
    let is_open = !timeline.state.collapsed.contains(&group);
    let band = timeline.state.layout.lane_on(row).map(|lane| &scene.lanes[lane]);
    let is_one_test = what.lanes.len() == 1 || timeline.state.arranged.test.is_some();
    let name = if timeline.state.arranged.test.is_some() { &what.name } else { &what.label };
    let (label, can_open) = match band.map(|band| band.subject) {
        Some(Subject::Test(_)) if is_one_test => ("test", false),
        Some(Subject::Role(_)) | None => (name.as_str(), true),
        Some(_) => (name.as_str(), what.lanes.len() > 1),
    };
    let response = ui.interact(rect.intersect(rows), ui.scope_id().with(("group", group)), Sense::click_and_drag());
    response
        .widget_info(|| WidgetInfo::selected(Role::DisclosureTriangle, true, is_open, format!("group {}", what.label)));
    // A sticky heading is lower than its row, and has only the name.
    let band = band.filter(|_| timeline.state.layout.place_of(row).is_some_and(|row| row.height == rect.height()));
    let room = |(top, bottom): (f32, f32)| {
        Rect::from_x_y_ranges(rect.left() + INDENT..=rect.right(), rect.top() + top..=rect.top() + bottom)
    };
    let title = room(band.map_or((0.0, rect.height()), |band| extent(band, Place::Main, rect.height())));
    let mut canvas = Canvas::new(painter);
    canvas.rect(rect, if response.hovered() && can_open { palette.hovered() } else { palette.background() });
    if can_open {
        triangle(&mut canvas, pos2(rect.left() + 9.0, title.center().y), is_open, palette.text_weak());
    }
    canvas.paint(painter);
    text(painter, title, label, 13.0, palette.text_strong());
    for (caption, edges) in band.map_or_else(Vec::new, |band| captions(band, rect.height(), is_open)) {
        text(painter, room(edges), caption, 10.0, palette.text_weak());
    }
    focus(painter, &response, rect, palette.accent());
    dragging::on(timeline, ui, group, &response, commands);
    menu::show(timeline, &response, row, commands);
    let response = response.on_hover_ui_at_pointer(|ui| {
        ui.strong(clipped(what.label.clone()));
        band.into_iter().for_each(|band| drop(ui.label(clipped(band.about.clone()))));
    });
    if can_open && response.on_hover_cursor(CursorIcon::PointingHand).clicked() {
        commands.push(Command::ToggleGroup(group));
    }
}

/// The names of the strips of a heading's `band`, each with its upper and lower edge.
fn captions(band: &Lane, height: f32, is_open: bool) -> Vec<(&'static str, (f32, f32))> {
    /// Two names need this distance, in points.
    const LINE: f32 = 10.0;
    if matches!(band.subject, Subject::Test(_)) {
        return Vec::from_iter((band.strips() > 0).then(|| ("network", extent(band, Place::Strip(0), height))));
    }
    let [sent, lost] = [false, true].map(|is_lost| extent(band, Place::Messages { is_lost }, height));
    let upper = (sent.0, lost.1);
    let lower = extent(band, Place::Locks, height);
    let has_messages = band.has(|place| matches!(place, Place::Messages { .. }));
    let third = match is_open {
        true => has_points_below(band).then_some(("events", "messages, events")),
        false => band.has(|place| place == Place::Locks).then_some(("locks", "messages, locks")),
    };
    let is_tight = (lower.0 + lower.1 - upper.0 - upper.1) / 2.0 < LINE;
    match third {
        Some((_, both)) if has_messages && is_tight => vec![(both, (upper.0, lower.1))],
        _ => has_messages
            .then_some(("messages", upper))
            .into_iter()
            .chain(third.map(|(name, _)| (name, lower)))
            .collect(),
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

    if is_site {
        triangle(&mut canvas, pos2(rect.left() + 11.0, rect.center().y), is_open, palette.text_weak());
        commands.extend(response.clicked().then_some(Command::ToggleSite(lane)));
    }
    canvas.paint(painter);
    focus(painter, &response, rect, palette.accent());
    let is_member = timeline.loaded.scene.site_of(lane).is_some_and(|site| !timeline.state.layout.is_collapsed(site));
    let room = rect.with_min_x(rect.left() + if is_member { INDENT + 6.0 } else { INDENT });
    let stands_out = picture.focus.lanes.contains(&(lane as u32));
    text(painter, room, &what.label, 11.0, if stands_out { palette.text() } else { palette.text_weak() });
    menu::show(timeline, &response, RowOf::Lane(lane), commands);
    response.on_hover_ui_at_pointer(|ui| {
        ui.strong(clipped(what.label.clone()));
        ui.label(clipped(what.about.clone()));
    });
}

/// The lane's label for screen readers: "lane role, peer 0, 3 blocks, at 0.8 ms: leader, term 2". It describes the time
/// of the cursor, or else the start of the view.
fn accessible_label(timeline: &Timeline<'_>, picture: &Picture, lane: usize) -> String {
    let (scene, run) = (&timeline.loaded.scene, &timeline.loaded.run);
    let Some(what) = scene.lanes.get(lane) else { return String::new() };
    let group = scene.groups.partition_point(|group| group.lanes.end <= lane);
    let group = scene.groups.get(group).map_or("", |group| &group.label);
    let visible = timeline.scale.visible;
    let at = timeline.state.cursor_place(timeline.loaded).filter(|at| visible.contains(*at)).unwrap_or(visible.begin);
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

/// Draws one line of text in `room`, shortened to fit.
fn text(painter: &Painter, room: Rect, text: &str, size: f32, color: Color32) {
    let galley = elided(painter, &clipped(text.to_owned()), FontId::proportional(size), color, room.width() - 4.0);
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
