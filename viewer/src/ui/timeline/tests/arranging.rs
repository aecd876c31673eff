//! Tests mouse gestures on the timeline: dragging a group's heading to reorder it, dragging with Shift to measure time,
//! and clicking a message that leads to a hidden peer.

use super::*;

#[test]
fn dragging_a_heading_moves_its_group() {
    let mut desk = Desk::new(LARGE);
    let strip = desk.parts().strip;
    let headings = desk.state.layout.rows().iter().filter(|row| matches!(row.of, RowOf::Group(_)));
    let tops: Vec<f32> = headings.map(|row| strip.top() + row.top as f32).collect();
    let grip = |top: f32| pos2(60.0, top + 8.0);
    let mut drag = |from: f32, to: f32| desk.drag(grip(from), pos2(60.0, to), Modifiers::NONE);
    assert_eq!(drag(tops[0], tops[2] + 3.0), [Command::PutGroup { group: 0, before: Some(2) }]);
    assert_eq!(drag(tops[2], tops[0] - 30.0), [Command::PutGroup { group: 2, before: Some(0) }]);
    assert_eq!(drag(tops[0], strip.bottom() - 5.0), [Command::PutGroup { group: 0, before: None }]);
    desk.frame(vec![Event::PointerMoved(grip(tops[1])), button(grip(tops[1]), true, Modifiers::NONE)]);
    (0..2).for_each(|step| drop(desk.frame(vec![Event::PointerMoved(grip(tops[2] + step as f32))])));
    assert!(desk.has(desk.palette().accent()), "a line shows the drop position");
}

#[test]
fn dragging_a_heading_past_the_edge_scrolls() {
    let mut desk = Desk::new(LOW);
    desk.state.apply(&Command::ToggleAllGroups, Some(&desk.loaded));
    let strip = desk.parts().strip;
    let commands = desk.drag(pos2(60.0, strip.top() + 8.0), pos2(60.0, strip.bottom() + 40.0), Modifiers::NONE);
    assert!(commands.iter().any(|command| matches!(command, Command::ScrollBy(by) if *by > 0.0)), "{commands:?}");
    assert!(matches!(commands.last(), Some(Command::PutGroup { group: 0, .. })), "{commands:?}");
}

#[test]
fn dragging_with_shift_measures_a_time_in_either_direction() {
    let mut desk = Desk::new(LARGE);
    let strip = desk.parts().strip;
    let scale = TimeScale { visible: desk.state.view, left: strip.left(), width: strip.width() };
    let near = |a: i64, b: i64| (a - b).abs() <= scale.ns(2.0);
    let (left, right) = (strip.center(), strip.center() + vec2(200.0, 0.0));
    for (from, to) in [(left, right), (right, left)] {
        let commands = desk.drag(from, to, Modifiers::SHIFT);
        let Some(Command::Measure(Some(span))) = commands.last() else { panic!("{commands:?}") };
        assert!(near(span.begin, scale.at(left.x)) && near(span.end, scale.at(right.x)), "{span:?}");
        assert!(commands.iter().all(|command| matches!(command, Command::Measure(_))), "{commands:?}");
    }
    let (event, lane) = (None, None);
    let still =
        desk.drag(pos2(left.x, strip.bottom() - 3.0), pos2(left.x + 1.0, strip.bottom() - 3.0), Modifiers::SHIFT);
    assert!(still.len() == 2 && still[0] == Command::Click { event, lane }, "a tiny drag marks no range");
    desk.state.apply(&Command::Measure(Some(Span::new(10_000, 40_000))), Some(&desk.loaded));
    let words = desk.words_at(Pos2::ZERO);
    assert!(words.iter().any(|words| words == "30 µs, 7 events, 233 333 per second"), "{words:?}");
}

#[test]
fn a_message_to_a_hidden_peer_names_it_and_a_click_goes_there() {
    let mut desk = Desk::new(LARGE);
    let group = desk.loaded.scene.groups.iter().position(|group| group.label == "peer 2").expect("it is there");
    // Remove the witness markers, which would cover the arrow.
    desk.loaded.scene.marks = Default::default();
    let commands = [Command::Hide(RowOf::Group(group)), Command::Show(Span::new(0, 100_000))];
    commands.iter().for_each(|command| drop(desk.state.apply(command, Some(&desk.loaded))));
    desk.frame(Vec::new());
    let picture = desk.picture();
    let request = picture.arrows.iter().find(|arrow| arrow.cut.is_some_and(|cut| !cut.is_sender)).expect("it is cut");
    let there = request.cut.expect("it is cut").event;
    let (from, to) = (pos2(request.from.0, request.from.1), pos2(request.to.0, request.to.1));
    let texts = desk.words_at(from + (to - from) * 0.5);
    assert!(texts.contains(&"→ peer 2".to_owned()) && texts.contains(&"← peer 2".to_owned()), "{texts:?}");
    assert!(texts.iter().any(|line| line.contains("on a hidden lane")), "{texts:?}");
    assert_eq!(desk.click(from + (to - from) * 0.5), [go_to(&desk, there)], "on the line");
    let beside = [0.0, 10.0, -10.0, 20.0, -20.0].map(|down| desk.click(to + vec2(20.0, down)));
    assert!(beside.contains(&vec![go_to(&desk, there)]), "on the name: {beside:?}");
    desk.state.apply(&go_to(&desk, there), Some(&desk.loaded));
    assert!(
        desk.picture().arrows.iter().any(|arrow| arrow.cut.is_none() && arrow.leg.to.is_some()),
        "it is whole again"
    );
}
