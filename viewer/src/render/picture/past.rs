//! Determines, lane by lane, which parts of a frame are in the causal past of the selected event, meaning that they
//! happened before it. The painter dims the rest.

use std::collections::BTreeSet;

use peerscope_trace::model::EventId;

use super::{Arrow, Placed, View};
use crate::analysis::past;
use crate::data::lane::{Lane, Place, Subject};

/// If less than this many points of a block are in the causal past, its label lies in the dimmed part.
const WORDS: f32 = 24.0;
/// The margin that is dimmed around a single event's mark, in points.
const AROUND: f32 = 6.0;

/// The parts of a picture that are in the selected event's causal past.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Past {
    /// The areas to dim on lanes that are partly in the causal past, and around marks: left, top, right, bottom, in
    /// points.
    pub unknown: Vec<[f32; 4]>,
    /// The blocks that are entirely or almost entirely outside the causal past, as indexes into
    /// [`super::Picture::blocks`].
    pub later: BTreeSet<usize>,
    /// The visible lanes that are partly in the causal past, as indexes into [`crate::data::scene::Scene::lanes`].
    pub lanes: BTreeSet<u32>,
    /// The messages whose receipt is in the causal past, or whose send is if they never arrived, as indexes into
    /// [`super::Picture::arrows`].
    pub arrows: BTreeSet<usize>,
}

impl Past {
    /// Determines which parts of `blocks` and `arrows` are in `past`.
    pub(super) fn new(view: &View<'_>, past: &past::Past, blocks: &[Placed], arrows: &[Arrow]) -> Past {
        let mut shown = Past::default();
        let mut first = 0;
        for blocks in blocks.chunk_by(|one, other| one.lane == other.lane) {
            if let Some(lane) = view.scene.lanes.get(blocks[0].lane as usize) {
                shown.lane(view, past, lane, blocks, first);
            }
            first += blocks.len();
        }
        let is_known = |arrow: &Arrow| past.contains(view.trace, arrow.leg.to.unwrap_or(arrow.leg.from));
        let known = arrows.iter().enumerate().filter(|(_, arrow)| is_known(arrow));
        shown.arrows = known.map(|(place, _)| place).collect();
        shown
    }

    /// Splits a lane's blocks, which start at the index `first`, into the parts inside and outside the causal past.
    fn lane(&mut self, view: &View<'_>, past: &past::Past, lane: &Lane, blocks: &[Placed], first: usize) {
        let number = blocks[0].lane;
        // These lanes are context for every event, so they are never dimmed.
        if matches!(lane.subject, Subject::Test(_) | Subject::Leaders) {
            self.lanes.insert(number);
            return;
        }
        let Some(row) = view.layout.row_of_lane(number as usize) else { return };
        let (top, bottom) = (view.on_screen(row.top), view.on_screen(row.top) + row.height);
        let place = |block: &Placed| lane.tracks.get(usize::from(block.track)).map(|track| track.place);
        let (mut known, mut unknown) = (Vec::new(), Vec::new());
        for (block, number) in blocks.iter().zip(first..).filter(|(block, _)| place(block) == Some(Place::Main)) {
            let until = known_until(view, past, lane, block).map_or(block.left, |x| x.clamp(block.left, block.right));
            if until <= block.left + WORDS {
                self.later.insert(number);
            }
            known.extend((until > block.left).then_some((block.left, until)));
            unknown.extend((until < block.right).then_some((until, block.right)));
        }
        let is_any = !known.is_empty();
        let mut back: Vec<[f32; 4]> =
            without(unknown, known).into_iter().map(|(left, right)| [left, top, right, bottom]).collect();
        let mut has_points = false;
        for point in blocks.iter().filter(|block| place(block) == Some(Place::Points)) {
            let is_covered = back.iter().any(|[left, _, right, _]| *left <= point.left && point.right <= *right);
            if known_until(view, past, lane, point).is_some() {
                has_points = true;
            } else if !is_covered {
                let (left, right) = (point.left - AROUND, point.right + AROUND);
                back.push([left, point.top - 1.0, right, point.bottom + 1.0]);
            }
        }
        if is_any || has_points {
            self.lanes.insert(number);
            self.unknown.extend(back);
        }
    }
}

/// The x coordinate up to which a block is in the causal past, or `None` if no part of it is.
fn known_until(view: &View<'_>, past: &past::Past, lane: &Lane, placed: &Placed) -> Option<f32> {
    let x = |event: EventId| view.viewport.scale.x(view.times.at(event)) + 1.0;
    let track = lane.tracks.get(usize::from(placed.track))?;
    // A role is in the causal past up to the peer's last event there.
    if let (Subject::Role(peer), Place::Main) = (lane.subject, track.place) {
        return past.last_of(peer).map(x);
    }
    let first = placed.piece.first as usize;
    let last = first + (placed.piece.count as usize).clamp(1, track.len().saturating_sub(first).max(1)) - 1;
    if first >= track.len() || !past.contains(view.trace, track.block(first).begin) {
        return None;
    }
    let last = track.block(last);
    let is_whole = past.contains(view.trace, last.end.unwrap_or(last.begin)) && last.end.is_some();
    if is_whole { Some(placed.right) } else { past.last_beside(view.trace, track.block(first).begin).map(x) }
}

/// Subtracts the ranges `others` from `parts`, and returns the remainder from left to right.
fn without(mut parts: Vec<(f32, f32)>, mut others: Vec<(f32, f32)>) -> Vec<(f32, f32)> {
    let by_left = |one: &(f32, f32), other: &(f32, f32)| one.0.total_cmp(&other.0);
    parts.sort_by(by_left);
    others.sort_by(by_left);
    let mut left: Vec<(f32, f32)> = Vec::new();
    let (mut from, mut next) = (f32::NEG_INFINITY, 0);
    for (begin, end) in parts {
        // Skip what earlier parts already covered.
        let mut begin = begin.max(from);
        while next < others.len() && others[next].1 <= begin {
            next += 1;
        }
        for other in others[next..].iter().take_while(|other| other.0 < end) {
            if begin < other.0 {
                left.push((begin, other.0));
            }
            begin = begin.max(other.1);
        }
        if begin < end {
            left.push((begin, end));
        }
        from = from.max(end);
    }
    left
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_subtracts_ranges() {
        let left = |parts: &[(f32, f32)], others: &[(f32, f32)]| without(parts.to_vec(), others.to_vec());
        assert_eq!(left(&[(0.0, 9.0)], &[]), [(0.0, 9.0)]);
        assert_eq!(left(&[(5.0, 9.0), (0.0, 2.0)], &[(1.0, 6.0)]), [(0.0, 1.0), (6.0, 9.0)]);
        assert_eq!(
            left(&[(0.0, 9.0), (2.0, 5.0)], &[(3.0, 4.0)]),
            [(0.0, 3.0), (4.0, 9.0)],
            "overlapping parts appear once"
        );
        assert_eq!(left(&[(0.0, 9.0)], &[(0.0, 9.0), (3.0, 4.0)]), []);
    }
}
