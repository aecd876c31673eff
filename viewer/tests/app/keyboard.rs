//! End-to-end tests of using the viewer mainly by keyboard, from opening a file to inspecting a finding. They run
//! without a window.

use super::common::{CLEAN, Folder, TWO_LEADERS, TWO_LEADERS_PSCOPE, Viewer};
use eframe::egui::accesskit::Role;
use eframe::egui::{FontId, Key, Modifiers};
use egui_kittest::kittest::{NodeT, Queryable};
use peerscope_trace::model::EventId;
use peerscope_viewer::args::At;
use peerscope_viewer::command::{self, Command, sign};
use peerscope_viewer::state::Theme;

const FINDINGS: [&str; 3] = ["stale-reply-acted-on/1", "two-leaders-in-term/1", "self-deadlock/1"];

fn two_leaders() -> (Folder, Viewer) {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let viewer = Viewer::open(&[&trace], None);
    (folder, viewer)
}

#[test]
fn both_forms_of_a_trace_open_and_their_findings_are_listed() {
    let folder = Folder::new();
    let files = [folder.file("lab.jsonl", TWO_LEADERS), folder.file("lab.pscope", TWO_LEADERS_PSCOPE)];
    for file in files {
        let viewer = Viewer::open(&[&file], None);
        assert_eq!(viewer.app().message(), None);
        for id in FINDINGS {
            assert!(viewer.0.query_all_by_label_contains(id).next().is_some(), "{id} of {}", file.display());
        }
        assert!(viewer.0.query_all_by_label_contains("3 errors").next().is_some(), "the verdict is in the bar");
    }
}

#[test]
fn first_view_shows_the_root_cause_and_back_shows_the_whole_trace() {
    let (_folder, mut viewer) = two_leaders();
    let first = viewer.app().state.finding.expect("the root cause is selected");
    let loaded = viewer.app().loaded.as_ref().expect("it is open");
    let span = loaded.scene.span;
    assert_eq!(loaded.report.as_ref().expect("the run has a report").findings[first].id, FINDINGS[0]);
    assert!(viewer.app().state.view.length() < span.length());
    viewer.press(Key::Backspace);
    let view = viewer.app().state.view;
    assert!(view.begin <= span.begin && span.end <= view.end);
}

#[test]
fn findings_and_their_steps_are_walked_by_keys() {
    let (_folder, mut viewer) = two_leaders();
    let loaded = viewer.app().loaded.as_ref().expect("it is open");
    let findings = &loaded.report.as_ref().expect("the run has a report").findings;
    let second = findings.iter().position(|finding| finding.id == FINDINGS[1]).expect("it is found");

    viewer.press(Key::N);
    assert_eq!(viewer.app().state.finding, Some(second));
    viewer.press(Key::ArrowDown);
    let first = viewer.app().state.event;
    viewer.press(Key::ArrowDown);
    assert!(first.is_some() && viewer.app().state.event > first);
    viewer.press(Key::ArrowUp);
    assert_eq!(viewer.app().state.event, first);
    viewer.press(Key::Num0);
    let whole = viewer.app().state.view;
    viewer.press(Key::W);
    assert!(viewer.app().state.view.length() < whole.length());
    viewer.press(Key::Escape);
    assert_eq!((viewer.app().state.event, viewer.app().state.finding), (None, Some(second)));
    viewer.press(Key::Escape);
    assert_eq!((viewer.app().state.event, viewer.app().state.finding), (None, None));
    viewer.press(Key::Backspace);
    assert_eq!(viewer.app().state.finding, Some(second));
}

#[test]
fn modifiers_distinguish_shortcuts() {
    let (_folder, mut viewer) = two_leaders();
    viewer.press(Key::Num0);
    let whole = viewer.app().state.view;
    viewer.press(Key::N);
    let framed = viewer.app().state.view;
    viewer.press(Key::Backspace);
    assert_eq!(viewer.app().state.view, whole);
    viewer.press_with(Modifiers::SHIFT, Key::Backspace);
    assert_eq!(viewer.app().state.view, framed, "shift and backspace goes forward, not back");
    // The usual undo and redo shortcuts work too.
    viewer.press_with(Modifiers::COMMAND, Key::Z);
    assert_eq!(viewer.app().state.view, whole);
    viewer.press_with(Modifiers::COMMAND | Modifiers::SHIFT, Key::Z);
    assert_eq!(viewer.app().state.view, framed);
    viewer.press_with(Modifiers::COMMAND, Key::Z);
    viewer.press_with(Modifiers::COMMAND, Key::Y);
    assert_eq!(viewer.app().state.view, framed);
}

#[test]
fn help_shows_every_key_and_goes_away() {
    let (_folder, mut viewer) = two_leaders();
    viewer.press(Key::Questionmark);
    for title in ["Keyboard and mouse", "Next finding", "Show the whole trace"] {
        assert!(viewer.0.query_all_by_label_contains(title).next().is_some(), "{title}");
    }
    let signs: String = command::named().flat_map(|named| named.keys).map(|key| sign(key, false)).collect();
    for font in [FontId::proportional(12.0), FontId::monospace(12.0)] {
        assert!(viewer.0.ctx.fonts_mut(|fonts| fonts.has_glyphs(&font, &signs)), "{font:?} of {signs}");
    }
    let view = viewer.app().state.view;
    viewer.press(Key::W);
    assert_eq!(viewer.app().state.view, view, "keys do not reach the timeline under the help");
    viewer.press(Key::Escape);
    assert!(!viewer.app().state.help);
    assert!(viewer.app().state.finding.is_some(), "the key closed the help and nothing else");
}

#[test]
fn the_theme_is_switched() {
    let (_folder, mut viewer) = two_leaders();
    viewer.press(Key::T);
    assert_eq!(viewer.app().state.settings.theme, Theme::Light);
    assert!(!viewer.0.ctx.global_style().visuals.dark_mode);
    viewer.press(Key::T);
    assert!(viewer.0.ctx.global_style().visuals.dark_mode);
    viewer.0.get_by_label("View").click();
    viewer.0.run_ok();
    assert!(viewer.0.query_by_label_contains("now dark").is_some(), "the menu says which is on");
}

#[test]
fn path_can_be_typed_and_the_field_captures_the_keys() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::empty();
    viewer.0.run_ok();
    viewer.press_with(Modifiers::COMMAND, Key::O);
    let field = viewer.field();
    field.type_text(trace.to_str().expect("the path is UTF-8"));
    viewer.0.run_ok();
    viewer.press(Key::T);
    assert_eq!(viewer.app().state.settings.theme, Theme::System, "the field has the keys");
    viewer.press(Key::Enter);
    viewer.settle();
    assert!(viewer.app().loaded.is_some(), "{:?}", viewer.app().message());
}

#[test]
fn a_click_on_a_finding_selects_it() {
    let (_folder, mut viewer) = two_leaders();
    viewer
        .0
        .get_all_by_role(Role::Button)
        .find(|node| node.accesskit_node().label().is_some_and(|label| label.contains(FINDINGS[2])))
        .expect("its row is a button")
        .click_accesskit();
    viewer.0.run_ok();
    let loaded = viewer.app().loaded.as_ref().expect("it is open");
    let selected = viewer.app().state.finding.expect("one is selected");
    assert_eq!(loaded.report.as_ref().expect("the run has a report").findings[selected].id, FINDINGS[2]);
}

#[test]
fn enter_activates_the_focused_row() {
    let (_folder, mut viewer) = two_leaders();
    let is_second =
        |node: &egui_kittest::Node<'_>| node.accesskit_node().label().is_some_and(|l| l.contains(FINDINGS[1]));
    viewer.0.get_all_by_role(Role::Button).find(is_second).expect("its row is a button").focus();
    viewer.0.run_ok();
    viewer.press(Key::Enter);
    let loaded = viewer.app().loaded.as_ref().expect("it is open");
    let selected = viewer.app().state.finding.expect("one is selected");
    assert_eq!(loaded.report.as_ref().expect("the run has a report").findings[selected].id, FINDINGS[1]);
}

#[test]
fn a_menu_has_the_commands_with_their_keys_and_closes_by_escape() {
    let (_folder, mut viewer) = two_leaders();
    let finding = viewer.app().state.finding;
    viewer.0.get_by_label("View").click();
    viewer.0.run_ok();
    assert!(viewer.0.query_by_label_contains("Next time axis").is_some());
    viewer.press(Key::Escape);
    assert!(viewer.0.query_by_label_contains("Next time axis").is_none(), "the menu is closed");
    assert_eq!(viewer.app().state.finding, finding, "and nothing else happened");
    viewer.0.get_by_label("View").click();
    viewer.0.run_ok();
    viewer.0.get_by_label_contains("Show the whole trace").click();
    viewer.0.run_ok();
    let span = viewer.app().loaded.as_ref().expect("it is open").scene.span;
    assert!(viewer.app().state.view.length() > span.length());
}

#[test]
fn at_option_goes_to_a_position() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let viewer = Viewer::open(&[&trace], Some(At::Event(12)));
    assert_eq!(viewer.app().state.event, Some(EventId(12)));
    let viewer = Viewer::open(&[&trace], Some(At::Time(500_000)));
    assert!(viewer.app().state.view.contains(500_000));
    assert_eq!(viewer.app().state.moment, Some(500_000));
    assert_eq!(viewer.app().state.finding, None);
    let viewer = Viewer::open(&[&trace], Some(At::Finding(FINDINGS[2].into())));
    let loaded = viewer.app().loaded.as_ref().expect("it is open");
    let selected = viewer.app().state.finding.expect("one is selected");
    assert_eq!(loaded.report.as_ref().expect("the run has a report").findings[selected].id, FINDINGS[2]);

    let viewer = Viewer::open(&[&trace], Some(At::Finding("two-leaders/7".into())));
    let message = viewer.app().message().expect("an error is shown");
    assert!(FINDINGS.iter().all(|id| message.contains(id)), "{message}");
    let viewer = Viewer::open(&[&trace], Some(At::Event(9_999)));
    assert!(viewer.app().message().is_some_and(|message| message.contains("the trace has 21")));
}

#[test]
fn at_option_zooms_to_the_surrounding_events_of_a_long_trace() {
    let folder = Folder::new();
    let line = |at: u32| format!("{{\"ts\":{},\"task\":1,\"kind\":\"log\",\"msg\":\"x\"}}\n", at * 1_000);
    let header = "{\"peerscope\":1,\"unit\":\"ns\"}\n".to_owned();
    let jsonl: String = std::iter::once(header).chain((0..5_000).map(line)).collect();
    let trace = folder.file("long.jsonl", &jsonl);
    for at in [At::Event(2_500), At::Time(2_500_000)] {
        let mut viewer = Viewer::open(&[&trace], Some(at));
        let view = viewer.app().state.view;
        assert!(view.contains(2_500_000) && view.length() < 500_000, "{view:?} shows it among its neighbours");
        viewer.press(Key::Backspace);
        viewer.press(Key::Backspace);
        let view = viewer.app().state.view;
        assert!(view.length() > 4_999_000, "going back shows the whole trace, not {view:?}");
    }
}

#[test]
fn reload_during_the_check_keeps_the_selected_finding() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::open(&[&trace], Some(At::Finding(FINDINGS[2].into())));
    let selected_before = viewer.app().state.finding;
    assert!(selected_before.is_some());
    let context = viewer.0.ctx.clone();
    // Do not wait for the first reload.
    viewer.0.state_mut().apply(&context, &Command::Reload);
    viewer.0.step();
    viewer.0.state_mut().apply(&context, &Command::Reload);
    viewer.settle();
    assert_eq!(viewer.app().state.finding, selected_before);
}

#[test]
fn selection_clears_the_marked_time_and_a_time_past_the_end_is_refused() {
    let folder = Folder::new();
    let trace = folder.file("clean.jsonl", CLEAN);
    let mut viewer = Viewer::open(&[&trace], Some(At::Time(200)));
    assert_eq!(viewer.app().state.moment, Some(200));
    viewer.press(Key::W);
    assert_eq!(viewer.app().state.moment, Some(200), "zooming keeps it");
    viewer.press(Key::J);
    assert_eq!(viewer.app().state.moment, None);
    let viewer = Viewer::open(&[&trace], Some(At::Time(5_000_000_000)));
    let why = viewer.app().failure().expect("it is refused");
    assert!(why.contains("the trace ends at"), "{why}");
    assert!(viewer.app().state.moment <= Some(300), "the cursor stays inside the trace");
    let viewer = Viewer::open(&[&trace], Some(At::Finding("x".repeat(5_000))));
    assert!(viewer.app().failure().is_some_and(|why| why.len() < 200));
}

#[test]
fn bar_reports_a_failed_test_and_links_to_its_end() {
    let folder = Folder::new();
    let jsonl = |verdict: &str| {
        let end = format!(r#"{{"ts":300,"test":"t","kind":"test.end","verdict":"{verdict}","why":"no agreement"}}"#);
        let begin = r#"{"ts":100,"test":"t","kind":"test.begin","name":"t"}"#;
        format!("{}\n{begin}\n{end}\n", r#"{"peerscope":1,"unit":"ns"}"#)
    };
    let passed = Viewer::open(&[&folder.file("pass.jsonl", jsonl("pass"))], None);
    assert!(passed.app().loaded.is_some() && passed.shows("passed, "));
    let mut viewer = Viewer::open(&[&folder.file("fail.jsonl", jsonl("fail"))], None);
    viewer.click("failed, 1 error");
    viewer.0.get_by_label("test failed: no agreement").click();
    viewer.0.run_ok();
    assert_eq!(viewer.app().state.event, Some(EventId(1)));
}

#[test]
fn a_clean_trace_has_no_findings() {
    let folder = Folder::new();
    let trace = folder.file("clean.jsonl", CLEAN);
    let viewer = Viewer::open(&[&trace], None);
    assert!(viewer.shows("no findings"));
    assert_eq!(viewer.app().state.finding, None);
}

#[test]
fn an_idle_window_asks_for_no_frames() {
    let (_folder, mut viewer) = two_leaders();
    viewer.0.run_ok();
    let output = viewer.0.output();
    let delay = output.viewport_output.values().map(|viewport| viewport.repaint_delay).min();
    assert!(delay.is_some_and(|delay| delay.as_secs() > 60), "{delay:?}");
}

#[test]
fn palette_finds_findings_and_commands_by_name() {
    let (_folder, mut viewer) = two_leaders();
    viewer.press_with(Modifiers::COMMAND, Key::P);
    viewer.field().type_text("two-leaders");
    viewer.0.run_ok();
    viewer.press(Key::Enter);
    let app = viewer.app();
    let finding = app.state.finding.and_then(|place| app.loaded.as_ref()?.report.as_ref()?.findings.get(place));
    assert_eq!(finding.map(|finding| finding.id.as_str()), Some(FINDINGS[1]));
    assert!(!app.state.palette, "the palette closes after a choice");
    viewer.press(Key::G);
    viewer.field().type_text("shortcuts");
    viewer.0.run_ok();
    viewer.press(Key::Enter);
    assert!(viewer.app().state.help, "commands are called by their titles");
}

#[test]
fn tab_and_enter_choose_a_palette_entry() {
    let (_folder, mut viewer) = two_leaders();
    viewer.press(Key::G);
    viewer.field().type_text("diagram");
    viewer.0.run_ok();
    [Key::Tab, Key::Tab, Key::Enter].into_iter().for_each(|key| viewer.press(key));
    assert!(viewer.shows("From "), "the second of two draws the range");
}

#[test]
fn wait_for_graph_is_shown_at_the_selection() {
    let (_folder, mut viewer) = two_leaders();
    viewer.tab("Tasks");
    viewer.press(Key::N);
    viewer.press(Key::N);
    assert!(viewer.0.query_all_by_label_contains("deadlock cycle: 1 task").next().is_some());
    let waits: Vec<_> = viewer.0.query_all_by_label_contains("task 22").collect();
    assert!(!waits.is_empty(), "the task that waits for its own lock is listed");
    viewer.press(Key::Y);
    assert!(viewer.0.query_all_by_label_contains("Wait-for graph at").next().is_none());
}

#[test]
fn search_finds_events_and_keys_step_through_them() {
    let (_folder, mut viewer) = two_leaders();
    viewer.press(Key::Slash);
    viewer.field().type_text("kind:vote peer:2");
    viewer.0.run_ok();
    // The search runs on a thread, so poll for its result.
    while viewer.0.query_all_by_label("2 events").next().is_none() {
        viewer.0.step();
        std::thread::yield_now();
    }
    let votes = |viewer: &Viewer| {
        let app = viewer.app();
        let trace = app.loaded.as_ref().expect("it is open").run.trace();
        let event = trace.event(app.state.event.expect("an event is selected"));
        (event.kind_name().to_owned(), event.term().map(|term| term.0))
    };
    viewer.press(Key::Enter);
    let first = votes(&viewer);
    viewer.press(Key::Enter);
    let second = votes(&viewer);
    assert_eq!([&first.0, &second.0], ["vote", "vote"]);
    assert_ne!(first, second);
    assert!(viewer.0.query_all_by_label_contains("of 2 events").next().is_some());
    viewer.press_with(Modifiers::SHIFT, Key::Enter);
    assert_eq!(votes(&viewer), first);
    viewer.press(Key::Escape);
    assert!(!viewer.shows("2 events"), "the filter is removed");
}

#[test]
fn causal_past_is_computed_after_a_selection() {
    let (_folder, mut viewer) = two_leaders();
    let known = |viewer: &Viewer| viewer.app().loaded.as_ref().and_then(|loaded| Some(loaded.past.as_ref()?.of()));
    viewer.press(Key::H);
    viewer.settle();
    let last = viewer.app().state.event;
    assert!(last.is_some() && known(&viewer) == last, "the finding's last witness is selected");
    viewer.press(Key::ArrowUp);
    viewer.settle();
    assert!(viewer.app().state.event < last && known(&viewer) == viewer.app().state.event);
    viewer.press(Key::Escape);
    assert_eq!(known(&viewer), None);
}
