//! Tests the dimming of everything outside the selected event's causal past, and the chain of steps that leads to the
//! event.

use super::*;
use crate::analysis::past::Past;
use crate::render::picture;

/// The picture with the causal past of `event`, at one point per ns from x = 100.
fn seen(fixture: &Fixture, event: u32) -> Picture {
    let past = Past::new(&fixture.trace, EventId(event));
    let scale = TimeScale { visible: Span::new(0, 1_000), left: 100.0, width: 1_000.0 };
    let viewport = Viewport { scale, top: 50.0, height: 800.0, scroll: 0.0 };
    let emphasis = Emphasis { past: Some(&past), only_past: true, ..Emphasis::default() };
    Picture::new(&fixture.trace, &fixture.scene, &fixture.layout, viewport, emphasis, &mut Kept::default())
}

fn past(picture: &Picture) -> &picture::Past {
    picture.past.as_ref().expect("it is to be seen")
}

#[test]
fn lanes_are_dimmed_after_their_last_event_in_the_causal_past() {
    let fixture = Fixture::new(TRACE, &[]);
    // Peer 1's reply depends on peer 0 only up to the request.
    let picture = seen(&fixture, 5);
    let role =
        fixture.lane(|subject| subject == Subject::Role(fixture.scene.groups[fixture.group(0)].peer.expect("a peer")));
    let row = fixture.layout.row_of_lane(role).expect("its row");
    let (top, bottom) = (50.0 + row.top as f32, 50.0 + row.top as f32 + row.height);
    let of_role: Vec<_> = past(&picture).unknown.iter().filter(|rect| rect[1] == top).collect();
    assert_eq!(of_role, [&[301.0, top, 1_100.0, bottom]], "it leads from x = 200, and sends the request at x = 300");
    assert!(past(&picture).lanes.contains(&(role as u32)));
    let known: Vec<_> = past(&picture).arrows.iter().map(|place| picture.arrows[*place].from.0).collect();
    assert_eq!(known, [300.0], "the request has arrived, its reply has not, and the next is not sent");
}

#[test]
fn task_outside_the_causal_past_is_dimmed_entirely() {
    let fixture = Fixture::new(TRACE, &[]);
    let first = seen(&fixture, 0);
    let lane = |event: u32| fixture.scene.lane_of(&fixture.trace, EventId(event)).expect("a lane") as u32;
    assert!(first.focus.steps_back(lane(5)) && !first.focus.steps_back(lane(3)));
    let place = |event: u32| {
        let begun = |block: &Placed| {
            let track = &fixture.scene.lanes[block.lane as usize].tracks[usize::from(block.track)];
            track.block(block.piece.first as usize).begin == EventId(event) && block.look == Look::Leader
        };
        first.blocks.iter().rposition(begun).expect("such a block")
    };
    assert!(first.steps_back(place(2)), "it does not lead yet");
    assert!(seen(&fixture, 2).steps_back(place(2)), "the role only begins at this event");
    assert!(!seen(&fixture, 3).steps_back(place(2)));
}

#[test]
fn causal_chain_leads_back_from_task_to_task() {
    let fixture = Fixture::new(TRACE, &[]);
    let stops = |event: u32| -> Vec<(u32, (f32, f32), bool)> {
        let picture = seen(&fixture, event);
        picture.way.iter().map(|stop| (stop.event.0, stop.at, stop.is_told)).collect()
    };
    let at = |event: u32, x: f32| (x, fixture.y(event));
    let request = [(4, at(4, 400.0), true), (3, at(3, 300.0), false)];
    assert_eq!(stops(5), [&[(5, at(5, 500.0), false)], &request[..]].concat());
    assert_eq!(stops(4), request, "the event is itself the receipt");
    assert_eq!(stops(3), [], "it depends on no other task");
    let all = [(6, at(6, 600.0), true), (5, at(5, 500.0), false)];
    assert_eq!(stops(6), [&all[..], &request].concat());
}
