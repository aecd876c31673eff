//! Formats the clock time at a position on the time axis, with a precision that suits the zoom level. It also handles
//! axes that are not to scale.

use super::Timeline;
use crate::data::words;
use crate::time::timescale::TimeScale;

/// The distance over which the local time scale is measured, in points.
const BESIDE: f32 = 8.0;

/// Formats the clock time at the axis position `place`, with enough digits to distinguish it from its neighbors.
pub(super) fn at(timeline: &Timeline<'_>, scale: TimeScale, place: i64) -> String {
    let (scene, trace) = (&timeline.loaded.scene, timeline.loaded.run.trace());
    if !scene.axis().is_adjusted() {
        return words::moment_in(trace, place, scale.ns_per_point());
    }
    let moment = scene.moment(trace, place);
    let beside = scene.moment(trace, place.saturating_add(scale.ns(BESIDE)));
    words::moment_in(trace, moment, beside.saturating_sub(moment) as f64 / f64::from(BESIDE))
}
