//! Formats the clock time at a position on the time axis, with a precision that suits the zoom level. It also handles
//! axes that are not to scale.

use super::Timeline;
use crate::data::words;
use crate::time::timescale::{Span, TimeScale, ruler_time};

/// The distance over which the local time scale is measured, in points.
const BESIDE: f32 = 8.0;

/// Formats the clock time at the axis position `place`, with enough digits to distinguish it from its neighbors.
pub(super) fn at(timeline: &Timeline<'_>, scale: TimeScale, place: i64) -> String {
    let (scene, trace) = (&timeline.loaded.scene, timeline.loaded.run.trace());
    let clock = |place: i64| scene.moment(trace, place);
    let moment = clock(place);
    let ns_per_point = match scene.axis().is_adjusted() {
        true => clock(place.saturating_add(scale.ns(BESIDE))).saturating_sub(moment) as f64 / f64::from(BESIDE),
        false => scale.ns_per_point(),
    };
    if trace.time_of_day().is_some() {
        return words::moment_in(trace, moment, ns_per_point);
    }
    // It has the unit of the ruler, unless it lies far beyond the view.
    let largest = Span::new(clock(scale.visible.begin), clock(scale.visible.end)).largest();
    ruler_time(moment.into(), (ns_per_point as u64).max(1).ilog10(), largest.max(i128::from(moment).abs()))
}
