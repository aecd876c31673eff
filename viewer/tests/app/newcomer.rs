//! A newcomer's questions about a run, answered with the mouse alone in a window of 1280 × 720.

use std::fs;

use eframe::egui::{Event, Modifiers, PointerButton};
use egui_kittest::kittest::Queryable;

use super::common::{Folder, Viewer};

/// Peer 2 prints in three terms. One call is slow and one never returns. One hold is long, and one never ends.
const RUN: &str = r#"{"peerscope":1,"unit":"ms"}
{"ts":0,"peer":2,"task":"ticker","term":2,"kind":"log","msg":"timed out"}
{"ts":1,"peer":2,"task":"ticker","term":3,"kind":"log","msg":"asks for votes"}
{"ts":2,"peer":2,"task":"ticker","term":3,"kind":"rpc.send","rpc":1,"method":"Vote","to":0}
{"ts":3,"peer":0,"task":"server","term":3,"kind":"rpc.recv","rpc":1}
{"ts":3,"peer":0,"task":"server","term":3,"kind":"lock.acquire","lock":"state","seq":1}
{"ts":4,"peer":0,"task":"server","term":3,"kind":"log","msg":"votes"}
{"ts":4,"peer":0,"task":"server","term":3,"kind":"lock.release","lock":"state","seq":1}
{"ts":4,"peer":0,"task":"server","term":3,"kind":"rpc.reply","rpc":1}
{"ts":5,"peer":2,"task":"ticker","term":3,"kind":"rpc.return","rpc":1,"outcome":"ok"}
{"ts":6,"peer":2,"task":"ticker","term":3,"kind":"log","msg":"has won"}
{"ts":7,"peer":2,"task":"lost","term":3,"kind":"rpc.send","rpc":2,"method":"Append","to":1}
{"ts":100,"peer":0,"task":"applier","term":3,"kind":"lock.acquire","lock":"state","seq":2}
{"ts":110,"peer":2,"task":"ticker","term":3,"kind":"rpc.send","rpc":3,"method":"Append","to":0}
{"ts":111,"peer":0,"task":"server","term":3,"kind":"rpc.recv","rpc":3}
{"ts":150,"peer":0,"task":"applier","term":3,"kind":"lock.release","lock":"state","seq":2}
{"ts":151,"peer":0,"task":"server","term":3,"kind":"rpc.reply","rpc":3}
{"ts":152,"peer":2,"task":"ticker","term":3,"kind":"rpc.return","rpc":3,"outcome":"ok"}
{"ts":900,"peer":1,"task":"saver","term":4,"kind":"lock.acquire","lock":"disk","seq":1}
{"ts":905,"peer":2,"task":"ticker","term":4,"kind":"log","msg":"steps down"}
"#;

fn on_tab(title: &str) -> Viewer {
    let mut viewer = Viewer::laptop(RUN);
    viewer.tab(title);
    viewer
}

/// The first `cells` cells of each row of the table of durations.
fn table(viewer: &Viewer, cells: usize) -> Vec<String> {
    let rows = viewer.rows().into_iter().filter(|row| !row.starts_with("step ") && row.contains(", "));
    rows.map(|row| Vec::from_iter(row.split(", ").take(cells)).join(", ")).collect()
}

/// Double-clicks a row, and asserts that the timeline is zoomed to the time between these milliseconds.
fn assert_zooms(viewer: &mut Viewer, row: &str, begin: i64, end: i64) {
    let pos = viewer.0.get_by_label_contains(row).rect().center();
    let click =
        |pressed| Event::PointerButton { pos, button: PointerButton::Primary, pressed, modifiers: Modifiers::NONE };
    viewer.0.hover_at(pos);
    viewer.0.run_steps(4);
    viewer.0.input_mut().events.extend([true, false, true, false].map(click));
    viewer.settle();
    let state = &viewer.app().state;
    let trace = viewer.app().loaded.as_ref().expect("it is open").run.trace();
    let [begin, end] = [begin, end].map(|ms| ms * 1_000_000);
    assert_eq!(state.event.map(|event| trace.event(event).ts() as i64), Some(begin));
    assert!(state.view.contains(begin) && state.view.contains(end) && state.view.length() < 2 * (end - begin));
}

#[test]
fn what_did_peer_2_print_in_term_3() {
    let mut viewer = Viewer::laptop(RUN);
    viewer.click("in any term");
    viewer.click("in term 3");
    assert_eq!(viewer.rows(), ["peer 2: t3 asks for votes", "peer 0: t3 votes", "peer 2: t3 has won"]);
    viewer.click("Lines ▾");
    viewer.0.get_by_label("peer 2 (2)").click_secondary();
    viewer.0.run_ok();
    viewer.settle();
    assert_eq!(viewer.rows(), ["peer 2: t3 asks for votes", "peer 2: t3 has won"]);
    viewer.button("clear");
    assert_eq!(viewer.rows().len(), 5);
}

#[test]
fn a_line_is_listed_under_the_term_that_it_states() {
    let own = r#""msg":"steps down","args":{"term":"Term { value: 3 }"}"#;
    let mut viewer = Viewer::laptop(&RUN.replace(r#""msg":"steps down""#, own));
    viewer.click("in any term");
    viewer.click("in term 3");
    assert!(viewer.rows().iter().any(|row| row.contains("steps down")), "{:?}", viewer.rows());
}

#[test]
fn a_term_without_printed_lines_lists_no_other_events() {
    let mut viewer = Viewer::laptop(&RUN.replace(r#""kind":"log","msg":"steps down""#, r#""kind":"task.end""#));
    viewer.click("in any term");
    viewer.click("in term 4");
    assert!(viewer.rows().is_empty());
}

#[test]
fn which_call_was_slowest() {
    let mut viewer = on_tab("Calls");
    let slow = "42 ms, Append, peer 2, peer 0";
    let quick = "3 ms, Vote, peer 2, peer 0";
    let open = "unknown, Append, peer 2, peer 1";
    assert_eq!(table(&viewer, 4), [slow, quick, open]);
    assert!(viewer.shows("3 calls, 1 unfinished") && viewer.painted("unfinished").is_some());
    viewer.click("Sort by duration");
    assert_eq!(table(&viewer, 4), [quick, slow, open]);
    viewer.click("Sort by start");
    assert_eq!(table(&viewer, 4), [quick, open, slow]);
    assert_zooms(&mut viewer, slow, 110, 152);
}

#[test]
fn which_calls_were_dropped_and_why() {
    let lost = r#"{"ts":910,"kind":"fault","what":"disconnect","peers":[0]}
{"ts":911,"peer":2,"task":"ticker","term":4,"kind":"rpc.send","rpc":4,"method":"Vote","to":0}
{"ts":931,"peer":2,"task":"ticker","term":4,"kind":"rpc.return","rpc":4,"outcome":"dropped"}
"#;
    let mut viewer = Viewer::laptop(&format!("{RUN}{lost}"));
    viewer.tab("Calls");
    viewer.click("Failed");
    assert_eq!(table(&viewer, 4), ["unknown, Append, peer 2, peer 1", "20 ms, Vote, peer 2, peer 0"]);
    assert!(viewer.shows("2 failed calls, 1 unfinished"));
    assert!(viewer.painted("request lost; peer 0 was disconnected").is_some());
}

#[test]
fn who_held_the_lock_longest() {
    let mut viewer = on_tab("Locks");
    let longest = "50 ms, state, peer 0, applier, released";
    assert_eq!(
        table(&viewer, 5),
        [longest, "≥ 5 ms, disk, peer 1, saver, unfinished", "1 ms, state, peer 0, server, released"]
    );
    assert_zooms(&mut viewer, longest, 100, 150);
    let lanes = &viewer.app().loaded.as_ref().expect("it is open").scene.lanes;
    assert_eq!(viewer.app().state.lane.map(|lane| lanes[lane].label.as_str()), Some("state"));
}

#[test]
fn a_narrow_table_still_names_the_holder() {
    let run = RUN.replace(r#""lock":"state""#, r#""src":"src/main.rs:5","lock":"Mutex<HashMap<String, Vec<u8>>>""#);
    let mut viewer = Viewer::laptop(&run);
    viewer.tab("Locks");
    assert!(viewer.shows("peer 0, applier, released"));
}

#[test]
fn the_log_switches_between_one_column_and_a_column_per_peer() {
    let mut viewer = Viewer::laptop(RUN);
    let is_aligned = |viewer: &Viewer| {
        let [one, other] = ["t3 votes", "t3 has won"].map(|text| viewer.painted(text).expect(text).left());
        (one - other).abs() < 3.0
    };
    assert!(!is_aligned(&viewer));
    viewer.choose_lines("One column");
    assert!(is_aligned(&viewer) && viewer.rows().len() == 5);
    viewer.choose_lines("Column per peer");
    assert!(!is_aligned(&viewer));
}

/// A folder with the logs of two servers.
pub(crate) fn folder_of_logs() -> Folder {
    let folder = Folder::new();
    fs::create_dir(folder.path("logs")).expect("a folder");
    folder.file("logs/a.log", "time=2026-03-01T10:00:00.001Z level=INFO msg=starts peer=0\n");
    folder.file("logs/b.log", "time=2026-03-01T10:00:00.002Z level=INFO msg=joins peer=1\n");
    folder
}

pub(crate) fn assert_has_both_logs(viewer: &Viewer) {
    assert_eq!(viewer.app().failure(), None);
    assert!(viewer.shows("peer 0: starts") && viewer.shows("peer 1: joins") && viewer.rows().len() == 2);
}

#[test]
fn a_folder_of_logs_opens_from_the_start_screen_and_from_the_menu() {
    let folder = folder_of_logs();
    for clicks in [&["Open a folder of traces or logs…"][..], &["File", "Open a folder… Ctrl+Shift+O"]] {
        let mut viewer = Viewer::of_size([1280.0, 720.0]);
        viewer.settle();
        clicks.iter().for_each(|label| viewer.button(label));
        assert!(viewer.0.state_mut().takes_dialog());
        let context = viewer.0.ctx.clone();
        viewer.0.state_mut().chose(&context, Some(vec![folder.path("logs")]));
        viewer.settle();
        assert_has_both_logs(&viewer);
    }
}

#[test]
fn a_reload_of_a_folder_finds_new_logs_and_names_the_skipped_files() {
    let folder = folder_of_logs();
    let mut viewer = Viewer::open(&[&folder.path("logs")], None);
    folder.file("logs/c.log", "time=2026-03-01T10:00:00.003Z level=INFO msg=leaves peer=2\n");
    folder.file("logs/README", "Three servers.");
    viewer.button("File");
    viewer.click("Reload");
    assert_eq!(viewer.app().loaded.as_ref().map(|loaded| loaded.run.trace().peers().len()), Some(3));
    assert!(viewer.shows("logs: read 3 logs, and skipped README"));
}
