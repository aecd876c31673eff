//! The fixed screen: where its parts are, and that they stay there.

use eframe::egui::accesskit::Role;
use eframe::egui::{Key, Pos2, Rect, pos2};
use egui_kittest::kittest::{NodeT, Queryable};
use peerscope_viewer::command::Command;
use peerscope_viewer::tab::Tab;

use super::common::{CLEAN, COMMIT, Folder, TWO_LEADERS, Viewer};

const TABS: [&str; 6] = ["Log", "Story", "Source", "Calls", "Locks", "Tasks"];

/// Two tasks take two locks in opposite orders.
const DEADLOCK: &str = r#"{"peerscope":1,"unit":"ms"}
{"ts":1,"task":"left","kind":"lock.acquire","lock":"a","seq":1}
{"ts":2,"task":"right","kind":"lock.acquire","lock":"b","seq":1}
{"ts":3,"task":"left","kind":"lock.wait","lock":"b"}
{"ts":4,"task":"right","kind":"lock.wait","lock":"a"}
{"ts":9000,"kind":"process.end","how":"exit 1"}
"#;

fn tab(viewer: &Viewer, title: &str) -> Rect {
    viewer.0.get_by_role_and_label(Role::Tab, title).rect()
}

/// The places of the tabs and of the timeline's rows.
fn places(viewer: &Viewer) -> impl PartialEq + std::fmt::Debug + use<> {
    let state = &viewer.app().state;
    (TABS.map(|title| tab(viewer, title)), state.strip, state.scroll, state.layout.rows().to_vec())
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
}

#[test]
fn the_bar_has_four_menus_that_fit_in_the_window() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    let name = viewer.0.get_by_label("lab.jsonl").rect();
    let is_menu = |button: &Rect| button.right() < name.left() && button.top() < name.bottom();
    let buttons = |viewer: &Viewer| Vec::from_iter(viewer.0.get_all_by_role(Role::Button).map(|button| button.rect()));
    let others = buttons(&viewer);
    assert_eq!(others.iter().copied().filter(is_menu).count(), 4);
    for menu in ["File", "View", "Go", "Help"] {
        viewer.0.get_by_role_and_label(Role::Button, menu).click();
        viewer.0.run_ok();
        let area = buttons(&viewer).into_iter().filter(|button| !others.contains(button)).reduce(Rect::union);
        assert!(area.is_some_and(|area| area.bottom() < 400.0), "{menu}: {area:?}");
        viewer.press(Key::Escape);
    }
}

#[test]
fn no_click_on_a_tab_or_a_row_moves_anything() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    viewer.press(Key::Num0);
    let before = places(&viewer);
    let mut clicks = 0;
    for title in TABS {
        viewer.tab(title);
        let open = viewer.app().state.tab;
        for row in 0..viewer.rows().len().min(4) {
            viewer.0.get_all_by_role(Role::Row).nth(row).expect("it is counted").click_accesskit();
            viewer.0.run_ok();
            viewer.settle();
            assert_eq!(viewer.app().state.tab, open);
            clicks += 1;
        }
        assert_eq!(places(&viewer), before, "{title}");
    }
    assert!(clicks > 10, "{clicks}");
}

#[test]
fn an_error_and_an_invalid_filter_move_nothing() {
    let mut viewer = Viewer::laptop(COMMIT);
    let before = places(&viewer);
    viewer.press(Key::F8);
    viewer.filter("term:x");
    assert!(viewer.shows("stepping needs") && viewer.shows("invalid term filter"));
    assert_eq!(places(&viewer), before);
}

#[test]
fn findings_take_room_only_if_there_are_some_and_then_stay_in_view() {
    let clean = Viewer::laptop(COMMIT);
    assert!(!clean.shows("Findings") && clean.app().state.strip.0 > 1000.0);
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    let list = |viewer: &Viewer| {
        ["root cause: ⊗ stale-reply", "led to ⊗ two-leaders", "⊗ self-deadlock"].map(|it| viewer.painted(it))
    };
    let before = list(&viewer);
    assert!(before.iter().all(Option::is_some), "{before:?}");
    for click in ["step 1: ", "⊗ self-deadlock", "Tasks", "Enlarge"] {
        viewer.click(click);
        assert_eq!(list(&viewer), before, "{click}");
    }
}

#[test]
fn the_verdict_leads_to_the_coverage_gaps() {
    let mut viewer = Viewer::laptop(
        &CLEAN.replace(r#""kind":"lock.release","lock":"state","seq":1"#, r#""kind":"lost","events":7"#),
    );
    assert!(!viewer.shows("Coverage gaps ("));
    viewer.click("coverage gap");
    assert!(viewer.shows("Coverage gaps (") && viewer.shows("No findings, but not everything was checked."));
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.click("no findings");
    assert!(viewer.shows("Not applicable (") && !viewer.shows("not-linearizable"));
}

#[test]
fn a_deadlock_opens_on_its_cycle() {
    let role = r#"{"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}"#;
    let with_raft = DEADLOCK.replacen('\n', &format!("\n{role}\n"), 1);
    for (trace, tab) in [(DEADLOCK, Tab::Story), (&with_raft, Tab::Waiting)] {
        let viewer = Viewer::laptop(trace);
        assert_eq!(viewer.app().state.tab, tab);
        assert_eq!(viewer.0.query_all_by_label_contains("cycle: 2 tasks wait for each other").count(), 1);
    }
}

#[test]
fn the_waiting_option_goes_to_a_deadlock_that_is_not_the_first_finding() {
    let folder = Folder::new();
    let (_, deadlock) = DEADLOCK.split_once('\n').expect("it has a header");
    let later = deadlock.replace(r#""ts":"#, r#""ts":1000000"#);
    let trace =
        folder.file("lab.jsonl", format!("{}\n{later}", Vec::from_iter(TWO_LEADERS.lines().take(18)).join("\n")));
    assert_eq!(Viewer::open(&[&trace], None).app().state.tab, Tab::Story);
    let picture = folder.path("tasks.svg");
    let mut viewer = std::process::Command::new(env!("CARGO_BIN_EXE_peerscope-viewer"));
    assert!(viewer.arg(trace).args(["--waiting", "--diagram", "--svg"]).arg(&picture).status().unwrap().success());
    let svg = std::fs::read_to_string(picture).unwrap().to_lowercase();
    assert!(svg.contains("2 tasks wait for each other") && svg.contains(">left") && svg.contains(">right"));
}

#[test]
fn the_story_of_a_run_without_findings_starts_at_the_cursor() {
    let lines = (0..70).map(|n| format!("{{\"ts\":{n},\"peer\":0,\"kind\":\"tick\",\"n\":{n}}}\n"));
    let mut viewer = Viewer::laptop(&format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", String::from_iter(lines)));
    let context = viewer.0.ctx.clone();
    viewer.0.state_mut().apply(&context, &Command::MoveCursor(40));
    viewer.press(Key::Y);
    assert_eq!(viewer.rows()[0], "step 1: peer 0: tick n=40");
}

#[test]
fn the_dividers_are_dragged() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    let top = tab(&viewer, "Log").top();
    drag(&mut viewer, pos2(600.0, top), pos2(600.0, 450.0));
    assert!((tab(&viewer, "Log").top() - 450.0).abs() < 2.0);
    let right = |viewer: &Viewer| viewer.0.get_by_label("Enlarge").rect().right();
    let before = right(&viewer);
    drag(&mut viewer, pos2(before + 4.0, 600.0), pos2(before + 104.0, 600.0));
    assert!((right(&viewer) - before - 100.0).abs() < 2.0);
    viewer.0.state_mut().state.settings.timeline_share = Some(u16::MAX);
    viewer.0.run_ok();
    assert!(tab(&viewer, "Log").bottom() < 680.0, "a damaged setting leaves the tabs within reach");
}

#[test]
fn an_enlarged_tab_has_the_space_of_the_timeline_until_it_returns_it() {
    let mut viewer = Viewer::laptop(COMMIT);
    let before = places(&viewer);
    viewer.click("Enlarge");
    assert!(tab(&viewer, "Log").top() < 50.0 && !viewer.shows("group peer 0"));
    viewer.click("Show the timeline");
    assert_eq!(places(&viewer), before);
}

#[test]
fn a_small_window_still_has_every_part() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    for size in [[1000.0, 600.0], [800.0, 500.0], [640.0, 360.0]] {
        let mut viewer = Viewer::of_size(size);
        viewer.load(&[&trace], None);
        let window = Rect::from_min_size(Pos2::ZERO, size.into());
        for label in ["Help", "Share…", "Findings", "group peer 0", "Tasks"] {
            let part = viewer.0.get_by_label(label);
            assert!(window.contains_rect(part.rect()), "{:?} at {size:?}", part.accesskit_node().label());
        }
    }
}
