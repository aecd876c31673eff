//! End-to-end tests of the cluster state panel, which shows each Raft peer's variables and log.

use egui_kittest::kittest::Queryable;
use peerscope_trace::model::EventId;
use peerscope_viewer::args::At;

use super::common::{CLEAN, Folder, TWO_LEADERS, Viewer};

/// Seven peers with 2,000 entries each; the leader of term 4 commits entry 700 of term 2.
fn old_term_committed() -> Viewer {
    let append = |peer| {
        let entries =
            (1..=2000).map(|index| if peer == 6 && index >= 1500 { r#"{"term":3}"# } else { r#"{"term":2}"# });
        format!(r#""peer":{peer},"kind":"log.append","first":1,"entries":[{}]"#, entries.collect::<Vec<_>>().join(","))
    };
    let rest = [
        r#""peer":0,"term":4,"kind":"role","role":"leader""#,
        r#""peer":0,"term":4,"kind":"role","role":"leader""#,
        r#""peer":0,"term":4,"kind":"log","msg":"tick""#,
        r#""peer":0,"term":4,"kind":"commit","index":700"#,
        r#""kind":"process.end","how":"exit 0""#,
    ];
    let mut lines = vec![r#"{"peerscope":1,"unit":"ns"}"#.to_owned()];
    let events = (0..7).map(append).chain(rest.map(String::from)).enumerate();
    lines.extend(events.map(|(ts, event)| format!(r#"{{"ts":{ts},"task":1,{event}}}"#)));
    let mut viewer = Viewer::of_size([1280.0, 720.0]);
    let at = At::Finding("commit-of-older-term-by-counting/1".into());
    viewer.load(&[&Folder::new().file("lab.jsonl", lines.join("\n"))], Some(at));
    viewer
}

#[test]
fn the_logs_of_seven_peers_and_their_divergence_fit_in_200_points() {
    let viewer = old_term_committed();
    let title = viewer.0.get_by_label_contains("Cluster at ").rect();
    let chips = ["peer 0: entries 1500 to 2000 of term 2", "peer 6: entries 1500 to 2000 of term 3"];
    let [first, last] = chips.map(|chip| viewer.0.get_by_label(chip).rect());
    assert_eq!(first.left(), last.left());
    assert!(last.bottom() < (title.top() + 200.0).min(720.0) && last.right() < 1280.0, "{last}");
}

#[test]
fn two_clicks_show_what_happened_to_an_entry_and_leave_the_cursor() {
    let mut viewer = old_term_committed();
    let title = |viewer: &Viewer| viewer.0.get_by_label_contains("Cluster at ").value();
    let before = title(&viewer);
    for label in ["peer 3: entries 1 to 1499 of term 2", "entry 8"] {
        viewer.0.get_by_label(label).click();
        viewer.0.run_ok();
    }
    viewer.0.get_by_label("Entry 8 of term 2: committed");
    assert_eq!((viewer.app().state.event, title(&viewer)), (Some(EventId(3)), before));
}

#[test]
fn a_run_without_raft_has_its_tasks_and_locks_instead() {
    for (trace, has_raft) in [(TWO_LEADERS, true), (CLEAN, false)] {
        let viewer = Viewer::open(&[&Folder::new().file("lab.jsonl", trace)], None);
        assert_eq!((viewer.shows("Cluster a"), viewer.shows("Wait-for graph at")), (has_raft, !has_raft));
    }
}

#[test]
fn the_table_says_when_events_are_missing() {
    let lines = [
        r#"{"peerscope":1,"unit":"ns"}"#,
        r#"{"ts":1,"peer":0,"term":4,"kind":"role","role":"leader"}"#,
        r#"{"ts":2,"kind":"lost","unread":true,"ongoing":true}"#,
        r#"{"ts":3,"peer":0,"kind":"log","msg":"later"}"#,
    ];
    let folder = Folder::new();
    let file = folder.file("cut.jsonl", lines.join("\n"));
    for (event, is_uncertain) in [(0, false), (2, true)] {
        let mut viewer = Viewer::of_size([1280.0, 720.0]);
        viewer.load(&[&file], Some(At::Event(event)));
        assert_eq!(viewer.shows("events are missing, may be out of date"), is_uncertain);
        assert_eq!(viewer.shows("so these values may be out of date"), is_uncertain);
    }
}
