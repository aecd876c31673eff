//! Computes the tick marks of the time axis for one frame, including for axes that are not to scale. Also positions the
//! breaks where the compressed axis skips idle time.

use super::{Break, View};
use crate::time::timescale::Tick;

/// Breaks that are narrower than this, in points, are too many to be told apart: that the axis leaves something out is said
/// beside it.
const NARROWEST: f32 = 5.0;

/// The lines. On an axis that is not to scale each says when that was which comes next there.
pub(super) fn ticks(view: &View<'_>) -> Vec<Tick> {
    let (scene, scale) = (view.scene, view.viewport.scale);
    if !scene.axis().is_adjusted() {
        return scale.ticks();
    }
    scale.ticks_that_say(|place| {
        let place = scene.next_place(view.trace, place);
        (place, scene.moment(view.trace, place))
    })
}

/// The breaks that can be seen.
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
