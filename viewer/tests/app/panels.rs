//! End-to-end tests of the statistics and log panels, searching, copying to the clipboard, and opening a source line in
//! an editor.

use eframe::egui::{Event, Key, OutputCommand, Shape};
use egui_kittest::kittest::Queryable;
use peerscope_viewer::colors::Palette;

use super::common::{Folder, TWO_LEADERS, Viewer};

fn open(jsonl: &str) -> Viewer {
    let folder = Folder::new();
    Viewer::open(&[&folder.file("lab.jsonl", jsonl)], None)
}

/// The kind and the peer of the selected event.
fn selected(viewer: &Viewer) -> Option<String> {
    let trace = viewer.app().loaded.as_ref()?.run.trace();
    let event = trace.event(viewer.app().state.event?);
    Some(format!("{} of {}", event.kind_name(), trace.peers().name(event.peer()?)))
}

fn click(viewer: &mut Viewer, label: &str) {
    viewer.0.get_by_label(label).click();
    viewer.0.run_ok();
}

/// What the last frame put into the clipboard.
fn copied(viewer: &Viewer) -> Option<String> {
    viewer.0.output().platform_output.commands.iter().find_map(|command| match command {
        OutputCommand::CopyText(text) => Some(text.clone()),
        _ => None,
    })
}

#[test]
fn statistics_link_to_the_events_that_they_count() {
    let mut viewer = open(TWO_LEADERS);
    viewer.tab("Locks");
    viewer.click("Contention");
    viewer.0.get_by_label("1 wait unfinished");
    viewer.0.get_by_label("1 hold; 1 more unfinished");
    click(&mut viewer, "state  908 µs in 1 wait (unfinished); the longest 908 µs, held by task 22 of peer 2");
    assert_eq!(selected(&viewer).as_deref(), Some("lock.wait of 2"));
    let (state, loaded) = (&viewer.app().state, viewer.app().loaded.as_ref().expect("it is open"));
    assert_eq!(state.lane.map(|lane| loaded.scene.lanes[lane].label.as_str()), Some("state"));
    viewer.tab("Calls");
    viewer.click("Histogram");
    click(&mut viewer, "1 call of 20 µs to 50 µs");
    assert_eq!(selected(&viewer).as_deref(), Some("rpc.send of 0"));
    assert_eq!(viewer.app().state.found.len(), 1, "it is marked");
    // Filter by peer, and then by the visible range.
    click(&mut viewer, "of any peer ▾");
    click(&mut viewer, "of peer 2");
    assert!(viewer.0.query_by_label("1 call of 20 µs to 50 µs").is_none());
    click(&mut viewer, "of peer 2 ▾");
    click(&mut viewer, "of any peer");
    click(&mut viewer, "of the whole trace ▾");
    click(&mut viewer, "starting in the visible range");
    viewer.press(Key::End);
    (0..4).for_each(|_| viewer.press(Key::W));
    assert!(viewer.0.query_by_label("1 call of 20 µs to 50 µs").is_none(), "it was earlier");
    viewer.press(Key::Num0);
    viewer.0.get_by_label("1 call of 20 µs to 50 µs");
}

#[test]
fn selection_is_copied_as_text() {
    let mut viewer = open(TWO_LEADERS);
    let copy = |viewer: &mut Viewer| {
        viewer.0.event(Event::Copy);
        viewer.0.step();
        copied(viewer).expect("something is copied")
    };
    let finding = copy(&mut viewer);
    assert!(
        finding.starts_with("error [stale-reply-acted-on/1] raft.rs:60\n") && finding.contains("fix: "),
        "{finding}"
    );
    viewer.press(Key::ArrowDown);
    let event = copy(&mut viewer);
    assert!(event.starts_with('#') && event.contains("\n  peer: 0\n"), "{event}");
}

#[test]
fn source_that_cannot_be_opened_is_copied_with_a_reason() {
    // Tests run in the folder of the package.
    let log_line =
        |src: &str| format!("{{\"ts\":1,\"peer\":0,\"kind\":\"log\",\"msg\":\"hello\",\"src\":\"{src}\"}}\n");
    let lines = ["src/lib.rs:1", "../Cargo.toml:1"].map(log_line).concat();
    let mut viewer = open(&format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{lines}"));
    let mut refused = |key: Key, editor: &str| {
        viewer.press(key);
        viewer.0.state_mut().edit_with(editor);
        // Run exactly one frame, because the copied text is in that frame's output.
        viewer.0.key_down(Key::O);
        viewer.0.step();
        let copied = copied(&viewer).expect("the place is copied");
        viewer.0.key_up(Key::O);
        viewer.0.run_ok();
        (viewer.app().message().unwrap_or_default().to_owned(), copied)
    };
    let (why, copied) = refused(Key::Home, "vim");
    assert_eq!(copied, "src/lib.rs:1");
    assert_eq!(why, "`vim` needs a terminal, which the viewer cannot provide; copied src/lib.rs:1 to the clipboard");
    let (why, copied) = refused(Key::J, "code");
    assert_eq!(copied, "../Cargo.toml:1");
    assert!(why.starts_with("source file not found"), "{why}");
}

#[test]
fn search_matches_are_marked_until_the_search_is_closed() {
    let mut viewer = open(TWO_LEADERS);
    viewer.press(Key::Num0);
    let marks = |viewer: &Viewer| {
        let colors = [true, false].map(|dark| Palette::new(dark).found());
        let meshes = viewer.0.output().shapes.iter().filter_map(|clipped| match &clipped.shape {
            Shape::Mesh(mesh) => Some(mesh),
            _ => None,
        });
        meshes.flat_map(|mesh| &mesh.vertices).filter(|vertex| colors.contains(&vertex.color)).count() / 3
    };
    assert_eq!(marks(&viewer), 0);
    viewer.press(Key::Slash);
    viewer.field().type_text("kind:reply.used");
    viewer.0.run_ok();
    // The search runs on a thread, so poll for its result.
    while viewer.0.query_all_by_label("1 event").next().is_none() {
        viewer.0.step();
        std::thread::yield_now();
    }
    viewer.0.run_ok();
    assert_eq!(marks(&viewer), 3, "in the overview, on the axis and on its lane");
    viewer.press(Key::Escape);
    assert_eq!(marks(&viewer), 0);
}
