//! Tests how message arrows are drawn when the lane of their sender or receiver is hidden.

use super::*;
use crate::render::arrangement::Arrangement;
use crate::render::picture::Cut;

/// The example trace with all lanes of `peer` hidden, and the groups in this `order`.
fn without(peer: u32, order: &[usize]) -> Fixture {
    let mut fixture = Fixture::new(TRACE, &[]);
    let hidden = fixture.scene.groups[fixture.group(peer)].lanes.clone().collect();
    let arranged = Arrangement { hidden: Arc::new(hidden), order: Arc::new(order.to_vec()), ..Arrangement::default() };
    fixture.layout = Layout::new(&fixture.scene, &Shown { arranged, ..Shown::default() });
    fixture
}

#[test]
fn message_to_a_hidden_peer_is_a_stub_towards_its_position() {
    let fixture = without(1, &[]);
    let picture = fixture.picture();
    let request = arrow(&picture, false, Fate::Arrived);
    assert_eq!((request.from, request.cut), ((300.0, fixture.y(3)), Some(Cut { event: EventId(4), is_sender: false })));
    assert!(request.to.0 == request.from.0 && request.to.1 > request.from.1, "down: {request:?}");
    let reply = arrow(&picture, true, Fate::Arrived);
    assert_eq!((reply.to, reply.cut), ((600.0, fixture.y(6)), Some(Cut { event: EventId(5), is_sender: true })));
    assert!(reply.from.0 == reply.to.0 && reply.from.1 > reply.to.1, " from below: {reply:?}");
    let lost = arrow(&picture, false, Fate::Unanswered);
    assert!(
        lost.cut.is_none() && lost.to.1 > lost.from.1,
        "a lost message has no other end, but still has a direction: {lost:?}"
    );
    // Each stub has an exit with the event at its hidden end.
    let exits: Vec<u32> = picture.exits.iter().map(|exit| exit.event.0).collect();
    assert_eq!(exits, [4, 5]);
    assert_eq!(picture.exits[0].at, request.to);
    // With the peers swapped, the stub points up.
    let moved = without(1, &[0, 2, 1]).picture();
    let request = arrow(&moved, false, Fate::Arrived);
    assert!(request.to.1 < request.from.1, "{request:?}");
}

#[test]
fn stub_is_drawn_only_if_its_remaining_end_is_in_view() {
    let fixture = without(1, &[]);
    let arrows = |visible, scroll, height| fixture.view(visible, scroll, height, &[]).arrows;
    let all = Span::new(0, 1_000);
    assert_eq!(arrows(all, 0.0, 800.0).len(), 3);
    assert_eq!(arrows(all, 500.0, 800.0), [], "it is scrolled away");
    assert_eq!(arrows(all, 0.0, 10.0), []);
    let late = arrows(Span::new(250, 800), 0.0, 800.0);
    assert!(late.iter().all(|arrow| arrow.leg.is_reply || arrow.leg.fate == Fate::Unanswered), "{late:?}");
    let hidden = (0..fixture.scene.lanes.len()).collect();
    let arranged = Arrangement { hidden: Arc::new(hidden), ..Arrangement::default() };
    let none = Fixture { layout: Layout::new(&fixture.scene, &Shown { arranged, ..Shown::default() }), ..fixture };
    assert_eq!(none.picture().arrows, []);
}

#[test]
fn hiding_one_lane_of_a_peer_keeps_its_messages() {
    let mut fixture = Fixture::new(TRACE, &[]);
    let task = fixture.scene.lane_of(&fixture.trace, EventId(4)).expect("a lane");
    let arranged = Arrangement { hidden: Arc::new([task].into_iter().collect()), ..Arrangement::default() };
    fixture.layout = Layout::new(&fixture.scene, &Shown { arranged, ..Shown::default() });
    assert_eq!(arrow(&fixture.picture(), false, Fate::Arrived).cut.map(|cut| cut.event), Some(EventId(4)));
}
