//! Marks search matches in the overview bar and on the time axis. If few enough are in view, they are also marked on
//! their lanes.

use std::collections::BTreeSet;

use eframe::egui::{Painter, pos2};

use super::Timeline;
use crate::render::paint::Canvas;
use crate::time::timescale::TimeScale;

/// The spacing of marks in the overview and on the axis, in points.
const APART: f32 = 3.0;
/// If more matches than this are visible, they are marked only on the axis.
const MOST_ON_LANES: usize = 1_000;
/// Half the width of a mark, and its height, in points.
const HALF: f32 = 3.5;
const HIGH: f32 = 6.0;

/// Marks the matches in the overview, whose `scale` shows the whole trace.
pub(super) fn in_overview(timeline: &Timeline<'_>, canvas: &mut Canvas, scale: TimeScale) {
    let times = timeline.loaded.scene.times(timeline.loaded.run.trace());
    let floor = timeline.parts.overview.bottom();
    for x in timeline.state.found.places(times, scale, APART) {
        point(canvas, x, floor, timeline);
    }
}

pub(super) fn on_axis(timeline: &Timeline<'_>, axis: &Painter) {
    let times = timeline.loaded.scene.times(timeline.loaded.run.trace());
    let mut canvas = Canvas::new(axis);
    for x in timeline.state.found.places(times, timeline.scale, APART) {
        point(&mut canvas, x, timeline.parts.axis.bottom(), timeline);
    }
    canvas.paint(axis);
}

pub(super) fn on_lanes(timeline: &Timeline<'_>, strip: &Painter) {
    let (found, parts) = (&timeline.state.found, timeline.parts);
    let (trace, scene) = (timeline.loaded.run.trace(), &timeline.loaded.scene);
    let times = scene.times(trace);
    let Some(few) = found.few(times, timeline.scale.visible, MOST_ON_LANES) else { return };
    let mut canvas = Canvas::new(strip);
    let mut drawn = BTreeSet::new();
    for event in few {
        let row = scene.lane_of(trace, event).and_then(|lane| timeline.state.layout.row_of_lane(lane));
        let Some(row) = row else { continue };
        let bottom = row.top + f64::from(row.height) - timeline.state.scroll;
        let place = (timeline.scale.x(times.at(event)), parts.strip.top() + bottom as f32 - 1.0);
        // Draw marks at the same position only once.
        if parts.strip.y_range().contains(place.1) && drawn.insert((place.0.round() as i32, place.1.round() as i32)) {
            point(&mut canvas, place.0, place.1, timeline);
        }
    }
    canvas.paint(strip);
}

/// Draws a triangle that stands on `floor` and points up at `x`.
fn point(canvas: &mut Canvas, x: f32, floor: f32, timeline: &Timeline<'_>) {
    let corners =
        |more: f32| [pos2(x - HALF - more, floor), pos2(x, floor - HIGH - 1.5 * more), pos2(x + HALF + more, floor)];
    // The outline keeps it visible on any block.
    canvas.polygon(&corners(1.5), timeline.palette.background());
    canvas.polygon(&corners(0.0), timeline.palette.found());
}
