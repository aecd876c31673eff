//! Tests the dimming of everything outside the selected event's causal past, and the chain of steps that leads to the
//! event.

use super::*;
use crate::analysis::past::Past;
use crate::render::picture;

/// The picture with the past of `event`, in points: 1 for each ns, from 100 on.
fn seen(told: &Told, event: u32) -> Picture {
    let past = Past::new(&told.trace, EventId(event));
    let scale = TimeScale { visible: Span::new(0, 1_000), left: 100.0, width: 1_000.0 };
    let viewport = Viewport { scale, top: 50.0, height: 800.0, scroll: 0.0 };
    let emphasis = Emphasis { past: Some(&past), only_past: true, ..Emphasis::default() };
    Picture::new(&told.trace, &told.scene, &told.layout, viewport, emphasis, &mut Kept::default())
}

fn past(picture: &Picture) -> &picture::Past {
    picture.past.as_ref().expect("it is to be seen")
}

#[test]
fn of_each_task_stays_what_the_event_can_know_of() {
    let told = Told::new(STORY, &[]);
    // Peer 1 answers: it knows of peer 0 up to the request.
    let picture = seen(&told, 5);
    let role = told.lane(|subject| subject == Subject::Role(told.scene.groups[told.group(0)].peer.expect("a peer")));
    let row = told.layout.row_of_lane(role).expect("its row");
    let (top, bottom) = (50.0 + row.top as f32, 50.0 + row.top as f32 + row.height);
    let of_role: Vec<_> = past(&picture).unknown.iter().filter(|rect| rect[1] == top).collect();
    assert_eq!(of_role, [&[301.0, top, 1_100.0, bottom]], "it led since 200, and asked at 300");
    assert!(past(&picture).lanes.contains(&(role as u32)));
    let known: Vec<_> = past(&picture).arrows.iter().map(|place| picture.arrows[*place].from.0).collect();
    assert_eq!(known, [300.0], "the request has arrived, its reply has not, and the next is not sent");
}

#[test]
fn a_task_that_it_never_heard_of_steps_back_as_a_whole() {
    let told = Told::new(STORY, &[]);
    let first = seen(&told, 0);
    let lane = |event: u32| told.scene.lane_of(&told.trace, EventId(event)).expect("a lane") as u32;
    assert!(first.focus.steps_back(lane(5)) && !first.focus.steps_back(lane(3)));
    let place = |event: u32| {
        let begun = |block: &Placed| {
            let track = &told.scene.lanes[block.lane as usize].tracks[usize::from(block.track)];
            track.block(block.piece.first as usize).begin == EventId(event) && block.look == Look::Leader
        };
        first.blocks.iter().position(begun).expect("such a block")
    };
    assert!(first.steps_back(place(2)), "it does not lead yet");
    assert!(seen(&told, 2).steps_back(place(2)), "it begins to: what comes of that is not known");
    assert!(!seen(&told, 3).steps_back(place(2)));
}

#[test]
fn the_way_leads_back_from_task_to_task() {
    let told = Told::new(STORY, &[]);
    let stops = |event: u32| -> Vec<(u32, (f32, f32), bool)> {
        let picture = seen(&told, event);
        picture.way.iter().map(|stop| (stop.event.0, stop.at, stop.is_told)).collect()
    };
    let at = |event: u32, x: f32| (x, told.y(event));
    let request = [(4, at(4, 400.0), true), (3, at(3, 300.0), false)];
    assert_eq!(stops(5), [&[(5, at(5, 500.0), false)], &request[..]].concat());
    assert_eq!(stops(4), request, "it is where the news came");
    assert_eq!(stops(3), [], "nobody told it anything");
    let all = [(6, at(6, 600.0), true), (5, at(5, 500.0), false)];
    assert_eq!(stops(6), [&all[..], &request].concat());
}
