//! Computes the tick marks of the time axis for one frame, including for axes that are not to scale. Also positions the
//! breaks where the compressed axis skips idle time.

use super::{Break, View};
use crate::time::timescale::Tick;

/// Breaks narrower than this many points are not drawn. The axis caption still shows that time is skipped.
const NARROWEST: f32 = 5.0;

/// Computes the ticks. On an axis that is not to scale, each is labeled with the clock time of what comes next.
pub(super) fn ticks(view: &View<'_>) -> Vec<Tick> {
    let (scene, scale) = (view.scene, view.viewport.scale);
    if !scene.axis().is_adjusted() {
        return view.trace.time_of_day().map_or_else(|| scale.ticks(), |at_start| scale.ticks_of_day(at_start));
    }
    scale.adjusted_ticks(view.trace.time_of_day(), |place| {
        let place = scene.next_place(view.trace, place);
        (place, scene.moment(view.trace, place))
    })
}

/// Computes the visible breaks.
pub(super) fn breaks(view: &View<'_>) -> Vec<Break> {
    let scale = view.viewport.scale;
    let Some(idle) = view.scene.idle() else { return Vec::new() };
    if idle.width() < scale.ns(NARROWEST) {
        return Vec::new();
    }
    let (left, right) = scale.edges();
    let x = |place: i64| scale.x(place).clamp(left, right);
    let seen = idle.within(view.visible()).iter();
    seen.map(|one| Break { left: x(one.at), right: x(one.at.saturating_add(idle.width())), length: one.real.length() })
        .collect()
}
