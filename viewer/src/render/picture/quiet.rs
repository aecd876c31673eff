//! Finds a period without any events that fills more than a third of the visible time range, so that the timeline can
//! label it as idle.

use super::{Quiet, View};
use crate::time::timescale::Span;

/// The period must be longer than the visible range divided by this.
const SHARE: i64 = 3;

/// The longest visible period without events, if it fills more than a third of the view.
pub(super) fn quiet(view: &View<'_>) -> Option<Quiet> {
    let visible = view.visible();
    let found = &view.scene.quiet;
    let first = found.partition_point(|quiet| quiet.end <= visible.begin);
    let seen = found[first..].iter().take_while(|quiet| quiet.begin < visible.end);
    let visible_length = |quiet: &Span| quiet.end.min(visible.end) - quiet.begin.max(visible.begin);
    let longest = seen.max_by_key(|quiet| visible_length(quiet))?;
    let (left, right) = view.viewport.scale.edges();
    let x = |at: i64| view.viewport.scale.x(at).clamp(left, right);
    (visible_length(longest) > visible.length() / SHARE).then(|| Quiet {
        left: x(longest.begin),
        right: x(longest.end),
        length: longest.length(),
    })
}
