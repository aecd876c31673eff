//! Finds the message arrows that have only one end in view, because the other is earlier, later or on a hidden lane.
//! For each, it computes where the arrow leaves the view and which event it leads to, so that the UI can put a link
//! there.

use super::{Arrow, Exit, Focus, Reason, View};
use crate::data::scene::Fate;

/// The maximum number of exits at the edges, and their minimum vertical distance in points.
const MOST: usize = 4;
const APART: f32 = 16.0;
/// The maximum number of exits to hidden lanes, and their minimum horizontal distance in points.
const MOST_CUT: usize = 20;
const APART_CUT: f32 = 70.0;

/// Finds where arrows leave the view, omitting exits that would overlap. The selected finding's messages have priority,
/// then failed ones, and then the rest from top to bottom.
pub(super) fn exits(view: &View<'_>, arrows: &[Arrow], focus: &Focus) -> Vec<Exit> {
    // Many arrows may leave at the edges, and only those of the selection get a label there.
    let is_labeled = |arrow: &Arrow| arrow.reason != Reason::InView || (arrow.cut.is_some() && focus.lanes.is_empty());
    let labeled = arrows.iter().enumerate().filter(|(_, arrow)| is_labeled(arrow));
    let mut found: Vec<Exit> = labeled.filter_map(|(place, arrow)| exit(view, place, arrow)).collect();
    let is_cut = |exit: &Exit| arrows[exit.arrow].cut.is_some();
    let rank =
        |exit: &Exit| (!focus.arrows.contains(&exit.arrow), is_cut(exit), arrows[exit.arrow].leg.fate == Fate::Arrived);
    found.sort_by(|one, other| rank(one).cmp(&rank(other)).then(one.at.1.total_cmp(&other.at.1)));
    let mut shown: Vec<Exit> = Vec::new();
    let mut room = [MOST, MOST_CUT];
    for exit in found {
        let is_beside = |other: &Exit| match is_cut(&exit) {
            true => (other.at.0 - exit.at.0).abs() < APART_CUT || other.event == exit.event,
            false => other.at.0 == exit.at.0,
        };
        let is_free = |other: &Exit| !is_beside(other) || (other.at.1 - exit.at.1).abs() >= APART;
        let room = &mut room[usize::from(is_cut(&exit))];
        if *room > 0 && shown.iter().all(is_free) {
            *room -= 1;
            shown.push(exit);
        }
    }
    shown
}

fn exit(view: &View<'_>, place: usize, arrow: &Arrow) -> Option<Exit> {
    if let Some(cut) = arrow.cut {
        let at = if cut.is_sender { arrow.from } else { arrow.to };
        return Some(Exit { arrow: place, at, event: cut.event });
    }
    let leg = arrow.leg;
    let (left, right) = view.viewport.scale.edges();
    let is_in = |(x, _): (f32, f32)| left <= x && x <= right;
    let (inside, outside, event) = match (is_in(arrow.from), is_in(arrow.to)) {
        (true, false) => (arrow.from, arrow.to, leg.to?),
        (false, true) => (arrow.to, arrow.from, leg.from),
        _ => return None,
    };
    let edge = if outside.0 > right { right } else { left };
    let share = (edge - inside.0) / (outside.0 - inside.0);
    let at = (edge, inside.1 + (outside.1 - inside.1) * share);
    at.1.is_finite().then_some(Exit { arrow: place, at, event })
}
