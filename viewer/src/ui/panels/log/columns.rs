//! Which peers have a column in view, if not all of them fit.

use std::ops::Range;

use peerscope_trace::model::{Dense, EventId, PeerId};

/// The minimum column width, in points. A line runs on through the columns to its right.
pub(super) const LEAST: f32 = 72.0;

/// The order of the peers' columns and their scroll position, kept between frames.
#[derive(Debug, Default)]
pub(super) struct Columns {
    /// The peers, from left to right.
    pub(super) peers: Vec<PeerId>,
    /// The column index of each peer.
    places: Vec<usize>,
    /// The number of characters of the longest name.
    pub(super) longest_name: usize,
    first: usize,
    /// The wheel movement that has not yet added up to a whole column, in points.
    rest: f32,
    /// The event whose column was last scrolled into view. The user can then scroll away from it.
    followed: Option<EventId>,
}

impl Columns {
    pub(super) fn new(peers: Vec<PeerId>, longest_name: usize) -> Columns {
        let mut places = vec![0; peers.iter().map(|peer| peer.index() + 1).max().unwrap_or(0)];
        peers.iter().enumerate().for_each(|(place, peer)| places[peer.index()] = place);
        Columns { peers, places, longest_name, ..Columns::default() }
    }

    pub(super) fn place_of(&self, peer: PeerId) -> usize {
        self.places.get(peer.index()).copied().unwrap_or(0)
    }

    /// Returns the visible columns, given that `room` columns fit and the wheel has moved by `turned` points. If
    /// `event` was just selected, its peer's column is scrolled into view.
    pub(super) fn visible(&mut self, room: usize, turned: f32, event: Option<(EventId, PeerId)>) -> Range<usize> {
        self.rest -= turned;
        let whole = (self.rest / LEAST).trunc();
        self.rest -= whole * LEAST;
        self.first = self.first.saturating_add_signed(whole as isize);
        if let Some((event, peer)) = event.filter(|(event, _)| self.followed != Some(*event)) {
            self.followed = Some(event);
            let place = self.place_of(peer);
            if !(self.first..self.first + room).contains(&place) {
                self.first = place.saturating_sub(room / 2);
            }
        }
        self.first = self.first.min(self.peers.len().saturating_sub(room));
        self.first..(self.first + room).min(self.peers.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selected_column_is_scrolled_into_view_once() {
        let mut columns = Columns::new((0..20).rev().map(PeerId::from_index).collect(), 0);
        let event = |event: u32, peer: usize| Some((EventId(event), PeerId::from_index(peer)));
        assert_eq!(columns.visible(4, 0.0, None), 0..4);
        assert_eq!(columns.visible(4, 0.0, event(7, 9)), 8..12, "peer 9 has the column at 10");
        assert_eq!(columns.visible(4, 2.0 * LEAST, event(7, 9)), 6..10, "the user can scroll away");
        assert_eq!(columns.visible(4, -1e6, event(7, 9)), 16..20);
        assert_eq!(columns.visible(40, 0.0, None), 0..20);
    }
}
