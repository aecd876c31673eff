//! Turns mouse input on the timeline's lanes into commands, with the same gestures as other trace viewers.
//!
//! A click selects and places the cursor, and dragging pans the view. Dragging with Shift marks a time range. The wheel
//! scrolls the lanes, or zooms if they all fit. With Ctrl it zooms at the pointer, and with Shift it pans through time.

use eframe::egui::{Pos2, Response, Ui};
use peerscope_trace::model::EventId;

use super::{Timeline, cursor, menu};
use crate::control::command::Command;
use crate::data::lane::{Lane, Subject, Track};
use crate::render::picture::{Picture, Placed};
use crate::time::timescale::Span;
use crate::ui::right_click::{self, Target};

/// The hit tolerances for arrows, markers and lines between tasks, in points.
pub(super) const NEAR_ARROW: f32 = 3.5;
pub(super) const NEAR_MARKER: f32 = 9.0;
pub(super) const NEAR_TIE: f32 = 2.5;
/// The wheel distance that doubles the visible range, in points.
const WHEEL_TO_DOUBLE: f32 = 120.0;
/// A drag shorter than this many points is treated as accidental, and marks no range.
const LEAST_MARKED: f32 = 3.0;

/// Handles mouse input on the strip.
pub(super) fn on_strip(
    timeline: &Timeline<'_>,
    ui: &Ui,
    picture: &Picture,

    strip: &Response,
    commands: &mut Vec<Command>,
) {
    wheel(timeline, ui, strip, commands);
    drag(timeline, ui, strip, commands);
    let Some(at) = strip.interact_pointer_pos() else { return };
    if strip.secondary_clicked() {
        right_click::offer(strip, || target(timeline, picture, at));
    }
    if !strip.clicked() {
        return;
    }
    if let Some(hidden) = hidden_at(picture, at) {
        let lane = timeline.loaded.scene.lane_of(timeline.loaded.run.trace(), hidden);
        return commands.extend(lane.map(|lane| Command::SelectOnLane { event: hidden, lane }));
    }
    let hit = hit_at(timeline, picture, at);
    commands.push(Command::Click { event: hit.map(|hit| hit.event), lane: hit.and_then(|hit| hit.lane) });
    if strip.double_clicked() && hit.is_some() {
        commands.push(Command::FitSelection);
    }
    // A click that misses a narrow mark by a pixel must not leave the cursor before its event.
    let clicked = cursor::within_run(timeline, timeline.scale.at(at.x));
    commands.push(Command::MoveCursor(hit.map_or(clicked, |hit| clicked.clamp(hit.times.0, hit.times.1))));
}

/// What a click selects.
#[derive(Clone, Copy)]
struct Hit {
    event: EventId,
    /// The lane, if it is a block.
    lane: Option<usize>,
    /// The first and the last position that it covers.
    times: (i64, i64),
}

/// What a right click at `at` is about.
fn target(timeline: &Timeline<'_>, picture: &Picture, at: Pos2) -> Target {
    let event = hit_at(timeline, picture, at).map(|hit| hit.event);
    let time = timeline.scale.at(at.x);
    let mut offers =
        vec![("Zoom in here", Command::ZoomAt { at: time, factor: 0.25 }), ("Show the whole trace", Command::Fit)];
    if event.is_none() {
        offers.push(("Bookmark this time…", Command::BookmarkAt(time)));
    }
    let y = f64::from(at.y - timeline.parts.strip.top()) + timeline.state.scroll;
    let rows = timeline.state.layout.rows();
    if let Some(row) = rows.iter().find(|row| (row.top..row.top + f64::from(row.height)).contains(&y)) {
        // The entries of an event are many, so it gets only those that hide its own row.
        let count = if event.is_some() { 2 } else { usize::MAX };
        offers.extend(menu::offers(timeline, row.of).into_iter().take(count));
    }
    Target::Timeline(event, offers)
}

/// The hidden end of the message at `at`, if it has one. Selecting it unhides its lane.
fn hidden_at(picture: &Picture, at: Pos2) -> Option<EventId> {
    let is_marker = picture.marker_at(at.x, at.y, NEAR_MARKER).is_some();
    let arrow = picture.arrow_at(at.x, at.y, NEAR_ARROW).filter(|_| !is_marker)?;
    arrow.cut.map(|cut| cut.event)
}

fn hit_at(timeline: &Timeline<'_>, picture: &Picture, at: Pos2) -> Option<Hit> {
    let scene = &timeline.loaded.scene;
    let times = scene.times(timeline.loaded.run.trace());
    let between = |event: EventId, end: EventId| Hit {
        event,
        lane: None,
        times: (times.at(event), times.at(end).max(times.at(event))),
    };
    if let Some(marker) = picture.marker_at(at.x, at.y, NEAR_MARKER) {
        return Some(between(marker.event, marker.event));
    }
    if let Some(arrow) = picture.arrow_at(at.x, at.y, NEAR_ARROW) {
        return Some(between(arrow.leg.from, arrow.leg.to.unwrap_or(arrow.leg.from)));
    }
    if let Some(line) = picture.tie_at(at.x, at.y, NEAR_TIE) {
        return Some(between(line.tie.from, line.tie.to));
    }
    let Some(placed) = picture.block_at(at.x, at.y) else {
        let shade = picture.shade_at(at.x, at.y)?;
        let event = shade.ending(scene).map_or(shade.events.0, |ending| ending.last);
        return Some(Hit { event, lane: None, times: (i64::MIN, i64::MAX) });
    };
    let (lane, track, index) = pointed_block(timeline, placed, at.x)?;
    let (begin, end) = track.times(times, index);
    let times = (begin, end.saturating_sub(1).max(begin));
    // A leader may regain its majority long after its election, which is what explains it.
    Some(match track.term_event(index).filter(|_| lane.subject == Subject::Leaders) {
        Some(event) => Hit { event, lane: None, times },
        None => Hit { event: track.block(index).begin, lane: Some(placed.lane as usize), times },
    })
}

/// The block that `placed` stands for at `x`, as its lane, its track and its index.
pub(super) fn pointed_block<'a>(
    timeline: &Timeline<'a>,
    placed: &Placed,
    x: f32,
) -> Option<(&'a Lane, &'a Track, usize)> {
    let scene = &timeline.loaded.scene;
    let lane = scene.lanes.get(placed.lane as usize)?;
    let track = lane.tracks.get(usize::from(placed.track))?;
    // A merged role has the color of its most important block, which is then the one that the user means.
    let index = match placed.piece.grade == 0 {
        true => track.nearest(scene.times(timeline.loaded.run.trace()), placed.piece, timeline.scale.at(x)),
        false => track.standing_for(placed.piece),
    };
    Some((lane, track, index))
}

fn wheel(timeline: &Timeline<'_>, ui: &Ui, strip: &Response, commands: &mut Vec<Command>) {
    let is_on_names = ui.rect_contains_pointer(timeline.parts.gutter);
    let pointer = if is_on_names { Some(timeline.parts.strip.left_center()) } else { strip.hover_pos() };
    let Some(pointer) = pointer else { return };
    let (zoom, scroll, shift) =
        ui.input(|input| (input.zoom_delta(), input.smooth_scroll_delta(), input.modifiers.shift));
    let at = timeline.scale.at(pointer.x);
    if zoom != 1.0 && zoom > 0.0 {
        commands.push(Command::ZoomAt { at, factor: f64::from(1.0 / zoom) });
        return;
    }
    let (mut along, mut down) = (scroll.x, scroll.y);
    if shift && along == 0.0 {
        (along, down) = (down, 0.0);
    }
    if along != 0.0 {
        commands.push(Command::PanBy(timeline.scale.distance(-along)));
    }
    if down != 0.0 && timeline.parts.scroll_bar.is_some() {
        commands.push(Command::ScrollBy(f64::from(-down)));
    } else if down != 0.0 {
        commands.push(Command::ZoomAt { at, factor: f64::from(-down / WHEEL_TO_DOUBLE).exp2() });
    }
}

fn drag(timeline: &Timeline<'_>, ui: &Ui, strip: &Response, commands: &mut Vec<Command>) {
    let id = strip.id.with("marked from");
    if strip.drag_started() {
        let origin = ui.input(|input| input.modifiers.shift.then(|| input.pointer.press_origin()).flatten());
        ui.data_mut(|data| data.insert_temp::<Option<Pos2>>(id, origin));
    }
    let origin = ui.data(|data| data.get_temp::<Option<Pos2>>(id)).flatten();
    let (Some(from), Some(to)) = (origin, strip.interact_pointer_pos()) else {
        if strip.dragged() {
            let by = strip.drag_delta();
            if by.x != 0.0 {
                commands.push(Command::PanBy(timeline.scale.distance(-by.x)));
            }
            if by.y != 0.0 && timeline.parts.scroll_bar.is_some() {
                commands.push(Command::ScrollBy(f64::from(-by.y)));
            }
        }
        return;
    };
    let (first, last) = timeline.scale.edges();
    let (left, right) = (from.x.min(to.x).max(first), from.x.max(to.x).min(last));
    let marked = Some(Span::new(timeline.scale.at(left), timeline.scale.at(right)));
    if right - left >= LEAST_MARKED && marked != timeline.state.range {
        commands.push(Command::Measure(marked));
    }
    if strip.drag_stopped() {
        ui.data_mut(|data| data.insert_temp::<Option<Pos2>>(id, None));
    }
}
