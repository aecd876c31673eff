//! Turns mouse input on the timeline's lanes into commands, with the same gestures as other trace viewers.
//!
//! A click selects, and dragging pans the view. Dragging with Shift marks a time range. The wheel scrolls the lanes, or
//! zooms if they all fit. With Ctrl it zooms at the pointer, and with Shift it pans through time.

use eframe::egui::{Pos2, Response, Ui};
use peerscope_trace::model::EventId;

use super::hover::worst;
use super::{Timeline, menu};
use crate::control::command::Command;
use crate::render::picture::{Band, Picture, band_at};
use crate::time::timescale::Span;
use crate::ui::right_click::{self, Target};

/// The hit tolerances for arrows, markers, bundles and lines between tasks, in points.
pub(super) const NEAR_ARROW: f32 = 3.5;
pub(super) const NEAR_MARKER: f32 = 9.0;
pub(super) const NEAR_BUNDLE: f32 = 6.0;
pub(super) const NEAR_TIE: f32 = 2.5;
/// The distance between the messages of a band after a click on it, in points.
const ZOOMED_SPACING: f32 = 100.0;
/// The wheel distance that doubles the visible range, in points.
const WHEEL_TO_DOUBLE: f32 = 120.0;
/// A drag shorter than this many points is treated as accidental, and marks no range.
const LEAST_MARKED: f32 = 3.0;

/// Handles mouse input on the strip.
pub(super) fn on_strip(
    timeline: &Timeline<'_>,
    ui: &Ui,
    picture: &Picture,
    bands: &[Band<'_>],
    strip: &Response,
    commands: &mut Vec<Command>,
) {
    wheel(timeline, ui, strip, commands);
    drag(timeline, ui, strip, commands);
    let Some(at) = strip.interact_pointer_pos() else { return };
    if strip.secondary_clicked() {
        right_click::offer(strip, || target(timeline, picture, at));
    }
    // A band or a bundle is not an event, so a click zooms in on its messages.
    if strip.clicked()
        && let Some(span) = around_band(timeline, picture, bands, at).or_else(|| bundle_at(picture, at))
    {
        commands.push(Command::Show(span));
    } else if strip.double_clicked() {
        if let Some((event, lane)) = event_at(timeline, picture, at) {
            commands.push(Command::Click { event: Some(event), lane });
            commands.push(Command::FitSelection);
        }
    } else if strip.clicked() {
        let (event, lane) = event_at(timeline, picture, at).unzip();
        let click = Command::Click { event, lane: lane.flatten() };
        commands.push(hidden_at(picture, at).map_or(click, Command::Select));
    }
}

/// What a right click at `at` is about.
fn target(timeline: &Timeline<'_>, picture: &Picture, at: Pos2) -> Target {
    let event = event_at(timeline, picture, at).map(|(event, _)| event);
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

/// A time range around `at` in which the band there is drawn as arrows, unless a marker is there too.
fn around_band(timeline: &Timeline<'_>, picture: &Picture, bands: &[Band<'_>], at: Pos2) -> Option<Span> {
    if band_at(bands, at.x, at.y).is_none() || picture.marker_at(at.x, at.y, NEAR_MARKER).is_some() {
        return None;
    }
    let spacing = timeline.loaded.scene.streams()?.spacing?;
    let factor = spacing as f64 / timeline.scale.ns(ZOOMED_SPACING) as f64;
    Some(timeline.scale.visible.zoomed(timeline.scale.at(at.x), factor))
}

/// The time range of the bundle at `at`, unless a marker or an arrow is there too.
fn bundle_at(picture: &Picture, at: Pos2) -> Option<Span> {
    let is_other =
        picture.marker_at(at.x, at.y, NEAR_MARKER).is_some() || picture.arrow_at(at.x, at.y, NEAR_ARROW).is_some();
    picture.bundle_at(at.x, at.y, NEAR_BUNDLE).filter(|_| !is_other).map(|bundle| bundle.span)
}

/// The event that a click at `at` selects, and its lane if a block was clicked.
fn event_at(timeline: &Timeline<'_>, picture: &Picture, at: Pos2) -> Option<(EventId, Option<usize>)> {
    if let Some(marker) = picture.marker_at(at.x, at.y, NEAR_MARKER) {
        return Some((marker.event, None));
    }
    if let Some(arrow) = picture.arrow_at(at.x, at.y, NEAR_ARROW) {
        let route = timeline.loaded.scene.route(arrow.route)?;
        return worst(route, arrow).map(|leg| (leg.from, None));
    }
    if let Some(line) = picture.tie_at(at.x, at.y, NEAR_TIE) {
        return Some((line.tie.from, None));
    }
    let Some(block) = picture.block_at(at.x, at.y) else {
        let shade = picture.shade_at(at.x, at.y)?;
        return Some((shade.ending(&timeline.loaded.scene).map_or(shade.events.0, |ending| ending.last), None));
    };
    let lane = timeline.loaded.scene.lanes.get(block.lane as usize)?;
    let track = lane.tracks.get(usize::from(block.track))?;
    Some((track.block(block.piece.longest as usize).begin, Some(block.lane as usize)))
}

fn wheel(timeline: &Timeline<'_>, ui: &Ui, strip: &Response, commands: &mut Vec<Command>) {
    let Some(pointer) = strip.hover_pos() else { return };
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
