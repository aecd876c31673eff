//! Opening, closing, moving and resizing tabs, and the menus, in a window of 1280 × 720.

use eframe::egui::accesskit::Role;
use eframe::egui::{Key, Pos2, Rect, pos2, vec2};
use egui_kittest::kittest::{NodeT, Queryable};

use super::common::{COMMIT, TWO_LEADERS, Viewer};

fn tab(viewer: &Viewer, title: &str) -> Option<Rect> {
    viewer.0.query_by_role_and_label(Role::Tab, title).map(|tab| tab.rect())
}

fn choose(viewer: &mut Viewer, menu: &str, entry: &str) {
    viewer.0.get_by_role_and_label(Role::Button, menu).click();
    viewer.0.run_ok();
    let is_entry = |label: String| label.trim_end_matches(|it: char| it == ' ' || it.is_ascii_digit()) == entry;
    let found = viewer.0.get_all_by_role(Role::Button).find(|it| it.accesskit_node().label().is_some_and(is_entry));
    found.expect(entry).click();
    viewer.0.run_ok();
    viewer.settle();
}

fn drag(viewer: &mut Viewer, from: Pos2, to: Pos2) {
    viewer.0.hover_at(from);
    viewer.0.step();
    viewer.0.drag_at(from);
    for share in [0.0, 0.2, 0.6, 1.0, 1.0] {
        viewer.0.hover_at(from.lerp(to, share));
        viewer.0.step();
    }
    viewer.0.drop_at(to);
    viewer.0.run_ok();
    viewer.settle();
}

#[test]
fn every_tab_closes_and_opens_again_in_its_place() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    for title in ["Events", "Wait-for graph", "Statistics", "Cluster state", "Source", "Details"] {
        assert_eq!(tab(&viewer, title), None);
        choose(&mut viewer, "Panels", title);
        assert!(tab(&viewer, title).is_some(), "{title}");
        viewer.click(&format!("Close {title}"));
        assert_eq!(tab(&viewer, title), None);
    }
    for title in ["Findings", "Story", "Timeline", "Log"] {
        let place = tab(&viewer, title).expect(title);
        viewer.click(&format!("Close {title}"));
        assert_eq!(tab(&viewer, title), None);
        choose(&mut viewer, "Panels", title);
        assert_eq!(tab(&viewer, title), Some(place), "{title}");
    }
}

#[test]
fn the_last_view_stays_open() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    for title in ["Story", "Log", "Timeline"] {
        viewer.click(&format!("Close {title}"));
    }
    assert!(tab(&viewer, "Timeline").is_some() && tab(&viewer, "Story").is_none());
    assert_eq!(viewer.app().message(), Some("one of the story, the timeline and the log stays open"));
}

#[test]
fn the_plus_of_a_group_opens_a_tab_there() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    let log = tab(&viewer, "Log").unwrap();
    viewer.0.get_all_by_label("+").find(|plus| plus.rect().left() >= log.right() - 1.0).unwrap().click();
    viewer.0.run_ok();
    viewer.click("Statistics");
    assert_eq!(tab(&viewer, "Statistics").unwrap().top(), log.top());
    assert!(viewer.shows("Sort by duration"));
    viewer.tab("Story");
    assert!(viewer.shows("step 1: ") && !viewer.shows("Sort by duration"));
}

#[test]
fn a_key_shows_a_covered_tab_before_it_closes_it() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    viewer.press(Key::Num5);
    viewer.press(Key::Num3);
    assert!(!viewer.shows("Sort by duration"));
    viewer.press(Key::Num5);
    assert!(viewer.shows("Sort by duration"));
    viewer.press(Key::Num5);
    assert!(tab(&viewer, "Statistics").is_none() && tab(&viewer, "Events").is_some());
}

#[test]
fn a_tab_is_dragged_beside_its_group_until_the_layout_is_reset() {
    // The upper point is nearer to the middle of the group, and the lower one to that of its content.
    for y in [330.0, 450.0] {
        let mut viewer = Viewer::laptop(COMMIT);
        viewer.tab("Timeline");
        let [log, timeline] = ["Log", "Timeline"].map(|title| tab(&viewer, title).unwrap());
        drag(&mut viewer, log.left_center() + vec2(12.0, 0.0), pos2(1100.0, y));
        let moved = tab(&viewer, "Log").unwrap();
        assert!(moved.left() > 750.0 && moved.top() == log.top(), "{moved}");
        assert_eq!(tab(&viewer, "Timeline"), Some(timeline));
        assert!(viewer.shows("peer 0: begins 7") && viewer.shows("Filter lanes"), "both can be seen");
        choose(&mut viewer, "Panels", "Reset layout");
        assert_eq!(tab(&viewer, "Log"), Some(log));
    }
}

#[test]
fn a_border_is_dragged() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    let border = tab(&viewer, "Story").unwrap().left() - 0.5;
    drag(&mut viewer, pos2(border, 400.0), pos2(500.0, 400.0));
    assert!((tab(&viewer, "Story").unwrap().left() - 500.0).abs() < 12.0);
}

#[test]
fn the_log_takes_the_whole_window_and_gives_it_back() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.tab("Log");
    viewer.click("Use the whole window");
    assert!(tab(&viewer, "Findings").is_none());
    viewer.click("Show the other panels");
    assert!(tab(&viewer, "Findings").is_some() && viewer.shows("peer 0: begins 7"));
}

#[test]
fn every_menu_fits() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    let buttons = |viewer: &Viewer| Vec::from_iter(viewer.0.get_all_by_role(Role::Button).map(|button| button.rect()));
    let others = buttons(&viewer);
    for menu in ["File", "View", "Lanes", "Go", "Step", "Show", "Code", "Panels", "Help"] {
        viewer.0.get_by_role_and_label(Role::Button, menu).click();
        viewer.0.run_ok();
        let entries = buttons(&viewer).into_iter().filter(|button| !others.contains(button));
        let area = entries.reduce(Rect::union).expect(menu);
        assert!(Rect::from_min_max(Pos2::ZERO, pos2(1280.0, 700.0)).contains_rect(area), "{menu}: {area}");
        viewer.press(Key::Escape);
    }
}
