//! Tests the positions and hit testing of timeline items that are at the edge of the view or almost too small to see.

use super::*;

/// The picture of `fixture` with this scroll offset and strip height.
fn scrolled(fixture: &Fixture, scroll: f64, height: f64) -> Picture {
    fixture.view(Span::new(0, 1_000), scroll, height as f32, &[])
}

/// The upper and the lower edge of the row of the lane of an event, in points below the first row's upper edge.
fn row(fixture: &Fixture, event: u32) -> (f64, f64) {
    let lane = fixture.scene.lane_of(&fixture.trace, EventId(event)).expect("a lane");
    let row = fixture.layout.row_of_lane(lane).expect("a row");
    (row.top, row.top + f64::from(row.height))
}

#[test]
fn the_end_of_the_trace_is_drawn_only_where_it_is_in_sight() {
    let fixture = Fixture::new(TRACE, &[]);
    let end = |begin, end| fixture.view(Span::new(begin, end), 0.0, 800.0, &[]).end;
    assert_eq!([end(0, 900), end(500, 1_500), end(1_100, 2_000)], [None, Some(600.0), None]);
}

#[test]
fn an_arrow_is_seen_as_long_as_one_of_its_ends_is() {
    let fixture = Fixture::new(TRACE, &[]);
    // Only the row of peer 1's task and those below it are visible.
    let below = scrolled(&fixture, row(&fixture, 4).0, 800.0);
    let request = arrow(&below, false, Fate::Arrived);
    assert_eq!((request.from.1, request.to.1), (50.0, fixture.y(4) - row(&fixture, 4).0 as f32));
    // Only the row of peer 0's task and those above it are visible.
    let above = scrolled(&fixture, 0.0, row(&fixture, 3).1);
    let request = arrow(&above, false, Fate::Arrived);
    assert_eq!((request.from.1, request.to.1), (fixture.y(3), 50.0 + row(&fixture, 3).1 as f32));
    // Both ends below the strip: nothing crosses it, though the role of peer 0 is in it.
    assert_eq!(scrolled(&fixture, 0.0, row(&fixture, 2).1).arrows, []);
}

#[test]
fn lost_message_to_the_same_peer_is_a_stub() {
    let jsonl = r#"{"ts":0,"peer":0,"task":1,"kind":"log","msg":""}
        {"ts":500,"peer":0,"task":1,"kind":"rpc.send","rpc":"a","to":0}"#;
    let picture = Fixture::new(jsonl, &[]).picture();
    let lost = arrow(&picture, false, Fate::Unanswered);
    assert_eq!(lost.to, (600.0, lost.from.1 + 16.0));
}

#[test]
fn heading_shows_the_role_without_event_marks() {
    let jsonl = r#"{"ts":0,"peer":0,"term":1,"kind":"role","role":"follower"}
        {"ts":500,"peer":0,"term":1,"kind":"vote","for":0}
        {"ts":900,"peer":0,"term":1,"kind":"vote","for":0}"#;
    let looks = |collapsed: &[usize]| -> Vec<Look> {
        Fixture::new(jsonl, collapsed).picture().blocks.iter().map(|block| block.look).collect()
    };
    assert_eq!(looks(&[0]), [Look::Follower]);
    assert_eq!(looks(&[]), [Look::Follower, Look::Vote, Look::Vote]);
}

#[test]
fn hatches_that_touch_become_one_that_spans_them_whatever_their_order() {
    let mut fixture = Fixture::new(TRACE, &[]);
    let mut hatches = |missing: &[(i64, i64, bool)], visible: Span| -> Vec<(u32, u32, bool, f32, f32)> {
        let missing = missing.iter().map(|(begin, end, is_placed)| Missing {
            peer: None,
            lane: None,
            is_placed: *is_placed,
            span: Span::new(*begin, *end),
            why: "lost".into(),
        });
        fixture.scene.missing = missing.collect();
        let hatches = fixture.view(visible, 0.0, 800.0, &[]).hatches;
        let found =
            hatches.iter().map(|hatch| (hatch.missing, hatch.count, hatch.is_faint, hatch.rect[0], hatch.rect[2]));
        found.collect()
    };
    let all = Span::new(0, 1_000);
    assert_eq!(hatches(&[(300, 400, true), (100, 350, true)], all), [(0, 2, false, 200.0, 500.0)]);
    assert_eq!(hatches(&[(100, 500, true), (200, 300, true)], all), [(0, 2, false, 200.0, 600.0)]);
    assert_eq!(hatches(&[(102, 110, true), (100, 101, true)], all), [(0, 2, false, 200.0, 210.0)]);
    assert_eq!(hatches(&[(300, 301, true)], all), [(0, 1, false, 400.0, 404.0)], "short, but seen");
    // Certain and uncertain gaps are not merged, and gaps out of view are not drawn.
    assert_eq!(
        hatches(&[(100, 200, true), (150, 250, false)], all),
        [(0, 1, false, 200.0, 300.0), (1, 1, true, 250.0, 350.0)]
    );
    assert_eq!(hatches(&[(100, 200, true), (900, 950, true)], Span::new(300, 800)), []);
}

#[test]
fn hit_testing_includes_the_edges() {
    let fixture = Fixture::new(TRACE, &[]);
    let picture = fixture.picture();
    let leader = picture.blocks.iter().find(|block| block.look == Look::Leader).expect("it leads");
    let y = (leader.top + leader.bottom) / 2.0;
    assert_eq!(picture.block_at(leader.right, y), Some(leader));
    let [first, second] = picture.rows[..2] else { panic!("two rows") };
    assert_eq!((picture.row_at(first.top), picture.row_at(second.top)), (Some(&first), Some(&second)));
    // An arrow is not hit beyond its ends.
    let request = arrow(&picture, false, Fate::Arrived);
    let on = |share: f32| {
        let along = |from: f32, to: f32| from + (to - from) * share;
        picture.arrow_at(along(request.from.0, request.to.0), along(request.from.1, request.to.1), 1.0)
    };
    assert_eq!([on(0.0), on(1.0), on(1.5), on(-0.5)], [Some(request), Some(request), None, None]);
    // An arrow of zero length is hit at its position.
    let point = Arrow { to: request.from, ..*request };
    let alone = Picture { arrows: vec![point], ..Picture::default() };
    assert_eq!(alone.arrow_at(request.from.0, request.from.1 + 1.0, 2.0), Some(&point));
}

#[test]
fn markers_out_of_sight_are_not_drawn_and_a_number_is_easier_to_hit() {
    let mut fixture = Fixture::new(TRACE, &[]);
    let lane = fixture.scene.lane_of(&fixture.trace, EventId(6)).expect("a lane") as u32;
    let mark = |event: u32| Mark { event: EventId(event), lane, severity: Severity::Error };
    fixture.mark([3, 6, 7].map(mark).to_vec());
    let late = fixture.view(Span::new(550, 1_000), 0.0, 800.0, &[EventId(6), EventId(7)]);
    assert_eq!(late.markers.iter().map(|marker| (marker.event.0, marker.number)).collect::<Vec<_>>(), [(7, Some(2))]);
    // Of the row only the lower quarter is in sight: its middle is not.
    let (top, bottom) = row(&fixture, 6);
    assert_eq!(scrolled(&fixture, top + (bottom - top) * 0.75, 800.0).markers, []);
    // 7 has a number, 6 has none and is nearer to the pointer.
    let near = fixture.view(Span::new(0, 20_000), 0.0, 800.0, &[EventId(7)]);
    let [other, numbered] =
        [6, 7].map(|event| near.markers.iter().find(|marker| marker.event.0 == event).expect("drawn"));
    assert_eq!((other.at.0, numbered.at.0), (125.0, 130.0));
    assert_eq!(near.marker_at(126.0, fixture.y(6), 9.0), Some(numbered));
}

#[test]
fn marks_of_a_role_lie_below_it_and_those_of_a_task_over_it() {
    let fixture = Fixture::new(
        r#"{"ts":0,"peer":0,"term":1,"kind":"role","role":"follower"}
        {"ts":500,"peer":0,"term":1,"kind":"vote","for":0}
        {"ts":600,"peer":0,"task":1,"kind":"log","msg":""}
        {"ts":700,"peer":1,"term":1,"kind":"role","role":"follower"}"#,
        &[],
    );
    let height = |event: u32| row(&fixture, event).1 - row(&fixture, event).0;
    assert_eq!([0, 2, 3].map(height), [36.0, 18.0, 36.0]);
    let picture = fixture.picture();
    let block = |look: Look| picture.blocks.iter().find(|block| block.look == look).expect("it is drawn");
    assert!(block(Look::Follower).bottom < block(Look::Vote).top);
    assert!(block(Look::Alive).top <= block(Look::Line).top && block(Look::Line).bottom <= block(Look::Alive).bottom);
}

#[test]
fn the_lines_of_a_plain_log_lie_in_the_heading_of_their_peer() {
    let picture = Fixture::new(r#"{"ts":5,"peer":0,"kind":"log","msg":""}"#, &[]).picture();
    assert_eq!(Vec::from_iter(picture.rows.iter().map(|row| row.of)), [RowOf::Group(0)]);
    assert_eq!(Vec::from_iter(picture.blocks.iter().map(|block| block.look)), [Look::Line]);
}
