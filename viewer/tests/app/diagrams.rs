//! The sequence diagrams that the user asks for.

use eframe::egui::epaint::TextShape;
use eframe::egui::{Key, Modifiers, Shape};
use egui_kittest::kittest::Queryable;

use super::common::{COMMIT, Viewer};

#[test]
fn a_log_line_leads_to_the_diagram_of_its_past() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.click("commit=true");
    viewer.click("What led to this?");
    let expected = [
        "step 1: peer 0 becomes leader in term 1",
        "step 2: peer 0 logs \"begins 7\"",
        "step 3: peer 0 sends Prepare to peer 1 (txn 7)",
        "step 4: peer 1 receives Prepare from peer 0",
        "step 5: peer 1: 2pc.decide txn=7 commit=true",
    ];
    assert_eq!(viewer.rows(), expected);
    viewer.press(Key::ArrowUp);
    viewer.tab("Log");
    viewer.tab("Story");
    assert_eq!(viewer.rows(), expected, "the tab leads back to the same diagram");
    viewer.click("Locks and tasks");
    assert!(viewer.shows("step 5: peer 1 acquires"));
}

#[test]
fn a_marked_range_is_drawn_under_the_filter() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.click("peer 0: t1 ballot: begins 7");
    viewer.0.get_by_label_contains("commit=false").click_modifiers(Modifiers::SHIFT);
    viewer.0.run_ok();
    viewer.press_with(Modifiers::SHIFT, Key::Z);
    assert!(viewer.shows("From 2.000 ms to 9.000 ms") && viewer.rows().len() == 6, "{:?}", viewer.rows());
    viewer.filter("topic:timer");
    assert_eq!(viewer.rows(), ["step 1: peer 2 logs \"reset\\u{1b}[2J\""]);
    viewer.filter("txn==8");
    assert!(viewer.shows("No event in this range"));
}

#[test]
fn a_long_past_opens_at_its_end_with_its_headings_and_has_pages() {
    let lines = (0..70).map(|n| format!("{{\"ts\":{n},\"peer\":0,\"kind\":\"tick\",\"n\":{n}}}\n"));
    let mut viewer = Viewer::laptop(&format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", String::from_iter(lines)));
    viewer.click("Enlarge");
    viewer.press(Key::End);
    assert!(viewer.painted("tick n=69").is_some());
    viewer.press(Key::Z);
    assert!(viewer.painted("peer 0: tick n=69").is_some());
    let is_heading =
        |text: &TextShape| text.galley.text() == "peer 0" && (36.0..170.0).contains(&text.pos.y) && text.pos.x < 900.0;
    assert!(viewer.0.output().shapes.iter().any(|it| matches!(&it.shape, Shape::Text(text) if is_heading(text))));
    viewer.click("Earlier");
    assert_eq!(viewer.rows().last().unwrap(), "step 9: peer 0: tick n=8");
}
