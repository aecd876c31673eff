//! End-to-end tests of the cluster state panel, which shows each Raft peer's variables and log.

use eframe::egui::{Key, Modifiers};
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

fn is_open(viewer: &Viewer) -> bool {
    viewer.0.query_by_label_contains("Cluster after event").is_some()
}

#[test]
fn a_log_finding_shows_its_entry_on_seven_peers_in_200_points() {
    let mut viewer = old_term_committed();
    let title = viewer.0.get_by_label_contains("Cluster after event #10 ").rect();
    for entry in ["peer 0: entry 700 of term 2", "peer 6: entry 700 of term 2", "peer 6: entry 1500 of term 3"] {
        let rect = viewer.0.get_by_label_contains(entry).rect();
        assert!(rect.bottom() < (title.top() + 200.0).min(720.0) && rect.right() < 1280.0, "{entry}: {rect}");
    }
    viewer.0.get_by_label_contains("peer 6: entry 1500 ").click();
    viewer.0.run_ok();
    assert_eq!(viewer.app().state.event, Some(EventId(6)));
    viewer.press(Key::Num7);
    assert!(!is_open(&viewer));
}

#[test]
fn keys_skip_events_that_change_nothing() {
    let mut viewer = old_term_committed();
    for (key, event) in [(Key::K, 7), (Key::K, 6), (Key::J, 7), (Key::J, 10), (Key::J, 10)] {
        viewer.press_with(Modifiers::SHIFT, key);
        viewer.0.get_by_label_contains(&format!("Cluster after event #{event} "));
    }
}

#[test]
fn other_runs_show_it_on_request() {
    for (trace, label) in [(TWO_LEADERS, "Cluster after event"), (CLEAN, "no Raft state")] {
        let mut viewer = Viewer::open(&[&Folder::new().file("lab.jsonl", trace)], None);
        assert!(viewer.0.query_by_label_contains(label).is_none());
        viewer.press(Key::Num7);
        viewer.0.get_by_label_contains(label);
    }
}
