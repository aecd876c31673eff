//! Tests that every mark lies at the time of its events, and which messages get arrows.

use proptest::prelude::*;

use super::*;
use crate::data::lane::Place;
use crate::render::picture::Reason;
use crate::test_support::seeded;

/// A run of three peers. Each step is a pause in ns, a peer and what it does.
fn run(steps: &[(u32, u32, u8)]) -> String {
    let (mut jsonl, mut ts) = (String::new(), 0_u64);
    for (number, (pause, peer, action)) in steps.iter().enumerate() {
        ts += u64::from(*pause);
        let other = (peer + 1 + number as u32 % 2) % 3;
        let send = (*peer, format!(r#""msg.send","msg":{number},"to":{other}"#));
        let role = |role: &str| vec![(*peer, format!(r#""role","role":"{role}","term":{number}"#))];
        let fault = |what: &str| vec![(*peer, format!(r#""fault","what":"{what}","peers":[{peer}]"#))];
        let events = match action {
            0 => role("follower"),
            1 => role("candidate"),
            2 => role("leader"),
            3 => fault("disconnect"),
            4 => fault("connect"),
            5 | 6 => ["acquire", "release"].map(|kind| (*peer, format!(r#""lock.{kind}","lock":{peer}"#))).into(),
            7 | 8 => vec![send, (*peer, format!(r#""msg.drop","msg":{number}"#))],
            _ => vec![send, (other, format!(r#""msg.recv","msg":{number}"#))],
        };
        for (peer, event) in events {
            jsonl += &format!("{{\"ts\":{ts},\"peer\":{peer},\"task\":{peer},\"kind\":{event}}}\n");
            ts += u64::from(*pause) % 50;
        }
    }
    jsonl
}

fn collapsed(jsonl: &str) -> Fixture {
    Fixture::new(jsonl, &Vec::from_iter(0..8))
}

fn check_marks(fixture: &Fixture, visible: Span) {
    let (scene, times) = (&fixture.scene, fixture.scene.times(&fixture.trace));
    let picture = fixture.view(visible, 0.0, 2_000.0, &[]);
    let x = |at: i64| TimeScale { visible, left: 100.0, width: 1_000.0 }.x(at);
    let is_near = |drawn: f32, at: i64| (drawn - x(at).clamp(100.0, 1_100.0)).abs() <= 1.001;
    for placed in &picture.blocks {
        let track = &scene.lanes[placed.lane as usize].tracks[usize::from(placed.track)];
        let own = placed.piece.first as usize..(placed.piece.first + placed.piece.count) as usize;
        let spans = Vec::from_iter(own.map(|index| track.times(times, index)));
        assert!(is_near(placed.left, spans[0].0) && is_near(placed.right, spans[spans.len() - 1].1), "{placed:?}");
        let has_gap = spans.windows(2).any(|pair| x(pair[1].0) - x(pair[0].1) > 2.001);
        let is_in_heading =
            !matches!(fixture.layout.row_of_lane(placed.lane as usize).map(|row| row.of), Some(RowOf::Lane(_)));
        assert!(!(has_gap && is_in_heading), "a heading fills a time without events: {placed:?}");
    }
    for arrow in &picture.arrows {
        let ends = [arrow.leg.from, arrow.leg.to.unwrap_or(arrow.leg.from)].map(|event| x(times.at(event)));
        assert_eq!([arrow.from.0, arrow.to.0], ends);
    }
    for shade in picture.shades.iter().filter(|shade| shade.count == 1) {
        assert!(is_near(shade.rect[0], times.at(shade.events.0)) && is_near(shade.rect[2], times.end(shade.events.1)));
    }
    // No message in view lacks its tick.
    for route in &scene.routes {
        let lane = scene.lane_of_role(route.from.expect("a sender")).expect("its lane");
        for leg in route.legs.iter().filter(|leg| visible.contains(times.at(leg.from))) {
            let place = Place::Messages { is_lost: leg.fate.is_lost() };
            let mut ticks = picture.blocks.iter().filter(|tick| {
                tick.lane as usize == lane && scene.lanes[lane].tracks[usize::from(tick.track)].place == place
            });
            assert!(ticks.any(|tick| (tick.left - 1.0..=tick.right + 1.0).contains(&x(times.at(leg.from)))), "{leg:?}");
        }
    }
}

/// Bursts, with pauses of all lengths between them.
fn pauses() -> impl Strategy<Value = u32> {
    prop_oneof![20 => 0..200_u32, 2 => 0..5_000_u32, 1 => 0..200_000_u32]
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn every_mark_lies_within_a_pixel_of_the_time_of_its_events(
        steps in prop::collection::vec((pauses(), 0..3_u32, 0..16_u8), 1..300),
        begin in 0.0..1.0_f64,
        zoom in 0..12_u32,
        is_collapsed: bool,
    ) {
        let fixture = if is_collapsed { collapsed(&run(&steps)) } else { Fixture::new(&run(&steps), &[]) };
        let whole = fixture.scene.span;
        let begin = whole.begin + (whole.length() as f64 * begin) as i64;
        check_marks(&fixture, whole.fit());
        check_marks(&fixture, Span::new(begin, begin + (whole.length() >> zoom)));
    }
}

#[test]
fn a_dense_strip_is_one_mark_and_keeps_its_silences() {
    let steps = Vec::from_iter((0..6_000).map(|step| (if step == 3_000 { 5_000 } else { 50 }, 0, 9)));
    let fixture = collapsed(&run(&steps));
    let picture = fixture.view(fixture.scene.span.fit(), 0.0, 800.0, &[]);
    assert_eq!(
        Vec::from_iter(picture.blocks.iter().filter(|block| block.look == Look::Sent).map(|block| block.piece.count)),
        [3_000, 3_000]
    );
}

#[test]
fn among_many_messages_only_those_of_the_selection_have_arrows() {
    let fixture = collapsed(&run(&[(110, 0, 9); 200]));
    let reasons = |end: i64, emphasis: Emphasis<'_>| {
        let scale = TimeScale { visible: Span::new(0, end), left: 100.0, width: 1_000.0 };
        let viewport = Viewport { scale, top: 50.0, height: 800.0, scroll: 0.0 };
        let picture =
            Picture::new(&fixture.trace, &fixture.scene, &fixture.layout, viewport, emphasis, &mut Kept::default());
        Vec::from_iter(picture.arrows.iter().map(|arrow| (arrow.leg.from.0, arrow.reason)))
    };
    let selected = Emphasis { exchange: &[EventId(2)], ..Emphasis::default() };
    assert_eq!(reasons(30_000, Emphasis::default()), []);
    assert_eq!(reasons(30_000, selected), [(2, Reason::Selected)]);
    assert_eq!(reasons(30_000, Emphasis { witnesses: &[EventId(5)], ..Emphasis::default() }), [(4, Reason::Witness)]);
    assert_eq!(reasons(300, selected), [(2, Reason::Selected), (0, Reason::InView)]);
    assert_eq!(reasons(300, Emphasis { is_election: true, ..selected }), [(2, Reason::Selected)]);
}
