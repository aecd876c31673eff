//! Merges the stub arrows of messages that never arrived or that end on a hidden lane. Where several such stubs would
//! overlap, one is kept and labeled with their count.

use std::collections::BTreeMap;

use super::Arrow;
use crate::data::scene::Fate;

/// Stubs that end within this many points to the right of another are merged into it, which leaves room for the count.
const ROOM: f32 = 18.0;

/// The key of stubs that can merge: the bits of their start and end y coordinates, their outcome, and which end is
/// hidden.
type MergeKey = (u32, u32, Fate, Option<bool>);

/// Removes the stubs that another one represents, keeping the order. Complete arrows and those that a finding cites
/// always stay.
pub(super) fn thin(arrows: Vec<Arrow>) -> Vec<Arrow> {
    let mut crowds: BTreeMap<MergeKey, Vec<usize>> = BTreeMap::new();
    for (place, arrow) in arrows.iter().enumerate().filter(|(_, arrow)| may_join(arrow)) {
        let cut = arrow.cut.map(|cut| cut.is_sender);
        crowds.entry((arrow.from.1.to_bits(), arrow.to.1.to_bits(), arrow.fate, cut)).or_default().push(place);
    }
    // For each arrow, how many other messages it represents, or `None` if it was merged into another.
    let mut stands_for = vec![Some(0_u32); arrows.len()];
    for mut places in crowds.into_values() {
        places.sort_by(|one, other| arrows[*one].to.0.total_cmp(&arrows[*other].to.0).then(one.cmp(other)));
        let mut first = places[0];
        for place in places.into_iter().skip(1) {
            if arrows[place].to.0 - arrows[first].to.0 > ROOM {
                first = place;
                continue;
            }
            stands_for[place] = None;
            stands_for[first] = stands_for[first].map(|others| others.saturating_add(arrows[place].piece.count));
        }
    }
    let left = arrows.into_iter().zip(stands_for);
    left.filter_map(|(arrow, others)| Some(Arrow { others: others?, ..arrow })).collect()
}

fn may_join(arrow: &Arrow) -> bool {
    let is_lost = matches!(arrow.fate, Fate::Dropped | Fate::Unanswered) && !arrow.arrived;
    (is_lost || arrow.cut.is_some()) && arrow.piece.worst.is_none() && arrow.to.0.is_finite()
}

#[cfg(test)]
mod tests {
    use peerscope_detect::finding::Severity;
    use peerscope_trace::model::EventId;

    use super::*;
    use crate::data::fold::Piece;
    use crate::render::picture::Cut;

    fn lost(x: f32, route: u32, count: u32) -> Arrow {
        let piece = Piece { first: 0, count, begin: 0, end: 0, longest: 0, busy: 0, worst: None, grade: 5 };
        let (from, to) = ((x, 100.0), (x + 14.0, 120.0));
        Arrow { route, piece, fate: Fate::Dropped, is_reply: false, from, to, arrived: false, others: 0, cut: None }
    }

    /// The start x coordinate of each remaining arrow, and how many other messages it represents.
    fn thinned(arrows: Vec<Arrow>) -> Vec<(f32, u32)> {
        thin(arrows).iter().map(|arrow| (arrow.from.0, arrow.others)).collect()
    }

    #[test]
    fn nearby_lost_messages_merge_across_routes() {
        let arrows = vec![lost(10.0, 0, 1), lost(50.0, 0, 1), lost(10.0, 1, 3), lost(28.0, 0, 1), lost(29.0, 0, 1)];
        assert_eq!(thinned(arrows), [(10.0, 4), (50.0, 0), (29.0, 0)]);
    }

    #[test]
    fn differing_cited_and_delivered_arrows_do_not_merge() {
        let one = lost(10.0, 0, 1);
        let up = Arrow { to: (24.0, 80.0), ..one };
        let unanswered = Arrow { fate: Fate::Unanswered, ..one };
        let witness = Arrow { piece: Piece { worst: Some(Severity::Error), ..one.piece }, ..one };
        let arrived = Arrow { arrived: true, ..one };
        let stale = Arrow { fate: Fate::Late, ..one };
        let all = vec![one, up, unanswered, witness, arrived, stale];
        assert_eq!(thin(all.clone()), all);
    }

    #[test]
    fn stubs_merge_only_if_the_same_end_is_hidden() {
        let cut = |is_sender: bool, x: f32| {
            let cut = Some(Cut { event: EventId(0), is_sender });
            Arrow { fate: Fate::Arrived, arrived: true, cut, ..lost(x, 0, 1) }
        };
        let whole = Arrow { fate: Fate::Arrived, arrived: true, ..lost(13.0, 0, 1) };
        let arrows = vec![cut(false, 10.0), cut(false, 12.0), cut(true, 14.0), whole, cut(false, 90.0)];
        assert_eq!(thinned(arrows), [(10.0, 1), (14.0, 0), (13.0, 0), (90.0, 0)]);
    }

    #[test]
    fn non_finite_coordinates_and_huge_counts_are_handled() {
        let arrows =
            vec![lost(f32::NAN, 0, 1), lost(f32::NAN, 0, 1), lost(f32::INFINITY, 0, 1), lost(5.0, 0, u32::MAX)];
        assert_eq!(thin(arrows).len(), 4);
        assert_eq!(thinned(vec![lost(5.0, 0, 1), lost(5.0, 0, u32::MAX), lost(5.0, 0, 9)]), [(5.0, u32::MAX)]);
    }
}
