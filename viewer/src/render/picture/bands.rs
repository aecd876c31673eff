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
/// A slot with more streams than this in view is crowded. Each of its bands then also covers the streams that end
/// within this many points of its start.
const CROWDED: usize = 100;
const MERGED: f32 = 48.0;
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
    let later = &slot[slot.partition_point(|stream| stream.span.end < scale.visible.begin)..];
    let mut visible = &later[..later.partition_point(|stream| stream.span.begin <= scale.visible.end)];
    let reach = if visible.len() > CROWDED { MERGED } else { NARROWEST };
    while let Some((stream, rest)) = visible.split_first() {
        let left = scale.x(stream.span.begin).clamp(min, max);
        // Skipping the streams under this band bounds the work by the width of the strip.
        let until = scale.at(left + reach);
        let (covered, rest) = rest.split_at(rest.partition_point(|next| next.span.end <= until));
        let last = covered.last().unwrap_or(stream);
        let right = scale.x(last.span.end).clamp(min, max).max(left + NARROWEST);
        let has_stopped = scale.visible.contains(stream.span.end) && stream.has_stopped_by(view.scene.time.end);
        let is_alone = covered.is_empty();
        let ticks = if is_alone { ticks(view, stream) } else { Vec::new() };
        bands.push(Band { stream, rect: [left, top, right, bottom], ticks, stops: is_alone && has_stopped });
        visible = rest;
    }
}

fn ticks(view: &View<'_>, stream: &Stream) -> Vec<f32> {
    let scale = view.viewport.scale;
    if stream.span.length() / (stream.sends.len() as i64) < scale.ns(TICKED) {
        return Vec::new();
    }
    let later = &stream.sends[stream.sends.partition_point(|send| *send < scale.visible.begin)..];
    let visible = &later[..later.partition_point(|send| *send <= scale.visible.end)];
    visible.iter().map(|send| scale.x(*send)).collect()
}
