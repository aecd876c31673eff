//! Hit testing for the timeline: finds the block, arrow, marker or row at a screen position, for tooltips and clicks.

use super::{Arrow, Marker, Picture, Placed, Row, TieLine};

/// The distance within which the pointer hits a thin block, in points.
const NEAR: f32 = 3.0;

impl Picture {
    /// The topmost block at a position, or else the nearest within a few points.
    pub fn block_at(&self, x: f32, y: f32) -> Option<&Placed> {
        let distance =
            |block: &Placed| (block.left - x).max(x - block.right).max(block.top - y).max(y - block.bottom).max(0.0);
        let near = self.blocks.iter().rev().filter(|block| distance(block) <= NEAR);
        near.min_by(|one, other| distance(one).total_cmp(&distance(other)))
    }

    /// The arrow nearest to a position, within `tolerance` points. A role hides the arrows that pass behind it.
    pub fn arrow_at(&self, x: f32, y: f32, tolerance: f32) -> Option<&Arrow> {
        let role = self.role_at(x, y);
        let is_hidden = |arrow: &Arrow| role.is_some_and(|role| arrow.passes(role.top, role.bottom));
        let distances = self
            .arrows
            .iter()
            .filter(|arrow| !is_hidden(arrow))
            .map(|arrow| (arrow, distance((x, y), arrow.from, arrow.to)));
        let near = distances.filter(|(_, distance)| *distance <= tolerance);
        near.min_by(|(_, one), (_, other)| one.total_cmp(other)).map(|(arrow, _)| arrow)
    }

    fn role_at(&self, x: f32, y: f32) -> Option<&Placed> {
        let has = |block: &Placed| (block.top..=block.bottom).contains(&y) && (block.left..=block.right).contains(&x);
        self.blocks.iter().find(|block| block.look.is_role() && has(block))
    }

    /// The line between tasks that is nearest to a position, within `tolerance` points.
    pub fn tie_at(&self, x: f32, y: f32, tolerance: f32) -> Option<&TieLine> {
        let distances = self.ties.iter().map(|tie| (tie, distance((x, y), tie.from, tie.to)));
        let near = distances.filter(|(_, distance)| *distance <= tolerance);
        near.min_by(|(_, one), (_, other)| one.total_cmp(other)).map(|(tie, _)| tie)
    }

    /// The row at the screen coordinate `y`.
    pub fn row_at(&self, y: f32) -> Option<&Row> {
        self.rows.iter().find(|row| row.top <= y && y < row.top + row.height)
    }

    /// The marker nearest to a position, within `tolerance` points. Numbered markers have priority.
    pub fn marker_at(&self, x: f32, y: f32, tolerance: f32) -> Option<&Marker> {
        let distances = self.markers.iter().map(|marker| (marker, (marker.disc.0 - x).hypot(marker.disc.1 - y)));
        let near = distances.filter(|(_, distance)| *distance <= tolerance);
        let key = |(marker, distance): &(&Marker, f32)| (marker.number.is_none(), *distance);
        near.min_by(|one, other| key(one).0.cmp(&key(other).0).then(key(one).1.total_cmp(&key(other).1)))
            .map(|(marker, _)| marker)
    }
}

impl Arrow {
    /// Whether it runs from above `top` to below `bottom`, or the other way.
    pub(crate) fn passes(&self, top: f32, bottom: f32) -> bool {
        self.from.1.min(self.to.1) < top && bottom < self.from.1.max(self.to.1)
    }
}

/// The distance from `point` to the line segment between `from` and `to`.
fn distance(point: (f32, f32), from: (f32, f32), to: (f32, f32)) -> f32 {
    let (dx, dy) = (to.0 - from.0, to.1 - from.1);
    let length = dx * dx + dy * dy;
    let share = if length > 0.0 { ((point.0 - from.0) * dx + (point.1 - from.1) * dy) / length } else { 0.0 };
    let share = share.clamp(0.0, 1.0);
    (point.0 - from.0 - share * dx).hypot(point.1 - from.1 - share * dy)
}
