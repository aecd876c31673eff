//! Tests which lanes, blocks and arrows are highlighted while a finding is selected.

use super::*;
use crate::render::picture::Focus;

fn seen(fixture: &Fixture, visible: Span, scroll: f64, emphasis: Emphasis<'_>) -> Picture {
    let scale = TimeScale { visible, left: 100.0, width: 1_000.0 };
    let viewport = Viewport { scale, top: 50.0, height: 800.0, scroll };
    Picture::new(&fixture.trace, &fixture.scene, &fixture.layout, viewport, emphasis, &mut Kept::default())
}

fn focus(fixture: &Fixture, witnesses: &[EventId]) -> Focus {
    seen(fixture, Span::new(0, 1_001), 0.0, Emphasis { witnesses, ..Emphasis::default() }).focus
}

#[test]
fn no_lane_is_dimmed_without_a_finding() {
    let fixture = Fixture::new(TRACE, &[]);
    assert!(!focus(&fixture, &[]).steps_back(0));
    let of_peer_0 = focus(&fixture, &[EventId(2)]);
    assert!(!of_peer_0.steps_back(1) && of_peer_0.steps_back(2));
}

#[test]
fn role_of_a_collapsed_peer_is_not_dimmed() {
    let groups = [0, 1].map(|peer| Fixture::new(TRACE, &[]).group(peer));
    let fixture = Fixture::new(TRACE, &groups);
    let roles = groups.map(|group| fixture.scene.groups[group].lanes.start as u32);
    let task = fixture.scene.lane_of(&fixture.trace, EventId(3)).expect("a lane") as u32;
    assert_eq!(focus(&fixture, &[EventId(3)]).lanes, BTreeSet::from([roles[0], task]));
    assert_eq!(
        focus(&fixture, &[EventId(1)]).lanes,
        BTreeSet::from([roles[1]]),
        "its own, and not that of the peer above"
    );
}

#[test]
fn block_of_a_witness_is_framed_unless_it_is_instant_or_merged() {
    let fixture = Fixture::new(TRACE, &[]);
    let witnesses = [EventId(2), EventId(8)];
    let looks = |visible: Span| -> Vec<Look> {
        let picture = seen(&fixture, visible, 0.0, Emphasis { witnesses: &witnesses, ..Emphasis::default() });
        picture.focus.blocks.iter().map(|place| picture.blocks[*place].look).collect()
    };
    assert_eq!(looks(Span::new(0, 1_001)), [Look::Leader; 2], "the line of event 8 took no time");
    assert_eq!(looks(Span::new(0, 10_000_000)), [Look::Leader], "the role is merged with earlier blocks");
}

#[test]
fn messages_are_highlighted_by_their_send_or_receipt() {
    let fixture = Fixture::new(TRACE, &[]);
    let sent = |witness: u32| -> Vec<f32> {
        let witnesses = [EventId(witness)];
        let picture =
            seen(&fixture, Span::new(0, 1_000), 0.0, Emphasis { witnesses: &witnesses, ..Emphasis::default() });
        picture.focus.arrows.iter().map(|place| picture.arrows[*place].from.0).collect()
    };
    assert_eq!([sent(3), sent(4), sent(5), sent(7)], [[300.0], [300.0], [500.0], [700.0]]);
    assert_eq!(sent(8), [0.0; 0]);
}

#[test]
fn a_link_is_drawn_as_long_as_it_crosses_the_strip() {
    let fixture = Fixture::new(TRACE, &[]);
    let links = [(EventId(3), EventId(4))];
    let at = |scroll: f64| {
        let emphasis = Emphasis { witnesses: &[EventId(3)], links: &links, ..Emphasis::default() };
        seen(&fixture, Span::new(0, 1_000), scroll, emphasis).focus.links
    };
    let ends = |scroll: f64| at(scroll).iter().map(|link| (link.from_at.1, link.to_at.1)).collect::<Vec<_>>();
    assert_eq!(ends(0.0), [(fixture.y(3), fixture.y(4))]);
    let middle = fixture.y(3) - 50.0;
    assert_eq!(ends(f64::from(middle) + 5.0), [(50.0, fixture.y(4) - middle - 5.0)], "its upper end is out of sight");
    assert_eq!(ends(f64::from(fixture.y(4))), [], "both ends are out of view");
}

#[test]
fn the_two_accesses_of_a_race_are_joined() {
    let access = |at: u32, task: u32, kind: &str, var: &str| {
        format!("{{\"ts\":{at},\"peer\":0,\"task\":{task},\"kind\":\"var.{kind}\",\"var\":\"{var}\"}}\n")
    };
    let accesses = [
        access(100, 1, "read", "x"),
        access(200, 1, "write", "x"),
        access(300, 2, "write", "x"),
        access(400, 3, "read", "y"),
        access(500, 2, "read", "y"),
    ];
    let fixture = Fixture::new(&accesses.concat(), &[]);
    let all: Vec<EventId> = (0..5).map(EventId).collect();
    let races = focus(&fixture, &all).races;
    let [race] = races[..] else { panic!("one race: {races:?}") };
    assert_eq!(
        (race.from, race.to),
        (EventId(2), EventId(1)),
        "only the latest earlier access is linked, and two reads do not race"
    );
    assert_eq!((race.from_at.1, race.to_at.1), (fixture.y(2), fixture.y(1)), "on the lanes of both tasks");
    assert_eq!(focus(&fixture, &all[..2]).races, [], "accesses by one task do not race");
}
