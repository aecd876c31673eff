//! Tests how message arrows are drawn when the lane of their sender or receiver is hidden.

use super::*;
use crate::render::arrangement::Arrangement;
use crate::render::picture::Cut;

/// The story with all lanes of a peer hidden; `order` is that of the groups.
fn without(peer: u32, order: &[usize]) -> Told {
    let mut told = Told::new(STORY, &[]);
    let hidden = told.scene.groups[told.group(peer)].lanes.clone().collect();
    let arranged = Arrangement { hidden: Arc::new(hidden), order: Arc::new(order.to_vec()), ..Arrangement::default() };
    told.layout = Layout::new(&told.scene, &Shown { arranged, ..Shown::default() });
    told
}

#[test]
fn a_message_to_a_hidden_peer_is_cut_and_points_to_where_that_would_stand() {
    let told = without(1, &[]);
    let picture = told.picture();
    let request = arrow(&picture, false, Fate::Arrived);
    assert_eq!((request.from, request.cut), ((300.0, told.y(3)), Some(Cut { event: EventId(4), is_sender: false })));
    assert!(request.to.0 > request.from.0 && request.to.1 > request.from.1, "later, and down: {request:?}");
    let reply = arrow(&picture, true, Fate::Arrived);
    assert_eq!((reply.to, reply.cut), ((600.0, told.y(6)), Some(Cut { event: EventId(5), is_sender: true })));
    assert!(reply.from.0 < reply.to.0 && reply.from.1 > reply.to.1, "from earlier, from below: {reply:?}");
    let lost = arrow(&picture, false, Fate::Unanswered);
    assert!(lost.cut.is_none() && lost.to.1 > lost.from.1, "what never came has no other end, but a way: {lost:?}");
    // Each says where it leads.
    let exits: Vec<u32> = picture.exits.iter().map(|exit| exit.event.0).collect();
    assert_eq!(exits, [4, 5]);
    assert_eq!(picture.exits[0].at, request.to);
    // If the peers change their places, up is where the other one would be.
    let moved = without(1, &[1, 0]).picture();
    let request = arrow(&moved, false, Fate::Arrived);
    assert!(request.to.1 < request.from.1, "{request:?}");
}

#[test]
fn what_is_cut_is_drawn_only_if_the_end_that_is_left_is_in_sight() {
    let told = without(1, &[]);
    let arrows = |visible, scroll, height| told.view(visible, scroll, height, &[]).arrows;
    let all = Span::new(0, 1_000);
    assert_eq!(arrows(all, 0.0, 800.0).len(), 3);
    assert_eq!(arrows(all, 500.0, 800.0), [], "it is scrolled away");
    assert_eq!(arrows(all, 0.0, 10.0), []);
    let late = arrows(Span::new(250, 800), 0.0, 800.0);
    assert!(late.iter().all(|arrow| arrow.is_reply || arrow.fate == Fate::Unanswered), "{late:?}");
    let hidden = (0..told.scene.lanes.len()).collect();
    let arranged = Arrangement { hidden: Arc::new(hidden), ..Arrangement::default() };
    let none = Told { layout: Layout::new(&told.scene, &Shown { arranged, ..Shown::default() }), ..told };
    assert_eq!(none.picture().arrows, []);
}

#[test]
fn a_hidden_lane_of_a_peer_that_is_seen_is_no_reason_to_lose_its_messages() {
    let mut told = Told::new(STORY, &[]);
    let task = told.scene.lane_of(&told.trace, EventId(4)).expect("a lane");
    let arranged = Arrangement { hidden: Arc::new([task].into_iter().collect()), ..Arrangement::default() };
    told.layout = Layout::new(&told.scene, &Shown { arranged, ..Shown::default() });
    assert_eq!(arrow(&told.picture(), false, Fate::Arrived).cut.map(|cut| cut.event), Some(EventId(4)));
}
