//! Computes the bands that replace the arrows of steady streams of messages, such as heartbeats. A band lies on top of its
//! receiver's first row, and reaches from the first message to the last.

use super::View;
use crate::data::scene::{Scene, Stream};
use crate::time::timescale::TimeScale;

/// Streams are bands while their messages are at most this many points apart.
const MAX_SPACING: f32 = 40.0;
/// The least width of a band, and the least mean distance at which its messages get a tick each, in points.
const NARROWEST: f32 = 2.0;
const TICKED: f32 = 4.0;
/// The space above a band, in points.
const MARGIN: f32 = 1.0;

/// A stream, with its screen position.
#[derive(Clone, Debug)]
pub(crate) struct Band<'a> {
    pub(crate) stream: &'a Stream,
    /// Edges in points: left, top, right, bottom. They are clamped to the strip's width.
    pub(crate) rect: [f32; 4],
    /// The x coordinates of the visible messages, unless they are too dense.
    pub(crate) ticks: Vec<f32>,
    /// Whether its end is in view, and well before that of the trace.
    pub(crate) stops: bool,
}

/// The band at a position, in points.
pub(crate) fn band_at<'a, 's>(bands: &'a [Band<'s>], x: f32, y: f32) -> Option<&'a Band<'s>> {
    bands.iter().find(|Band { rect: [left, top, right, bottom], .. }| {
        (*left..=*right).contains(&x) && (*top..=*bottom).contains(&y)
    })
}

/// Whether the streams are too dense for arrows at this zoom.
pub(super) fn are_dense(scene: &Scene, scale: TimeScale) -> bool {
    scene.streams().and_then(|streams| streams.spacing).is_some_and(|spacing| spacing <= scale.ns(MAX_SPACING))
}

/// The bands of all visible peers.
pub(super) fn place<'a>(view: &View<'_>, scene: &'a Scene) -> Vec<Band<'a>> {
    let mut bands = Vec::new();
    let (strip_top, strip_bottom) = view.strip();
    for (number, group) in scene.groups.iter().enumerate() {
        for (index, slot) in scene.streams().map_or(&[][..], |streams| streams.to(group.peer)).iter().enumerate() {
            let Some((top, height)) = view.layout.slot(scene, number, index) else { break };
            let top = view.on_screen(top);
            if top < strip_bottom && top + height > strip_top {
                place_slot(view, slot, (top + MARGIN, top + height), &mut bands);
            }
        }
    }
    bands
}

fn place_slot<'a>(view: &View<'_>, slot: &'a [Stream], (top, bottom): (f32, f32), bands: &mut Vec<Band<'a>>) {
    let scale = view.viewport.scale;
    let (min, max) = scale.edges();
    let mut later = &slot[slot.partition_point(|stream| stream.span.end < scale.visible.begin)..];
    while let Some((stream, rest)) = later.split_first()
        && stream.span.begin <= scale.visible.end
    {
        let left = scale.x(stream.span.begin).clamp(min, max);
        let right = scale.x(stream.span.end).clamp(min, max).max(left + NARROWEST);
        let stops = scale.visible.contains(stream.span.end) && stream.has_stopped_by(view.scene.time.end);
        bands.push(Band { stream, rect: [left, top, right, bottom], ticks: ticks(view, stream, right - left), stops });
        // Skipping the streams under this band bounds the work by the width of the strip.
        let covered = scale.at(right);
        later = &rest[rest.partition_point(|next| next.span.end <= covered)..];
    }
}

fn ticks(view: &View<'_>, stream: &Stream, width: f32) -> Vec<f32> {
    let scale = view.viewport.scale;
    let later = &stream.sends[stream.sends.partition_point(|send| view.times.at(*send) < scale.visible.begin)..];
    let visible = &later[..later.partition_point(|send| view.times.at(*send) <= scale.visible.end)];
    if visible.len() as f32 * TICKED > width {
        return Vec::new();
    }
    visible.iter().map(|send| scale.x(view.times.at(*send))).collect()
}
