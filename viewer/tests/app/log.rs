//! Reading the user's log lines, and the details of an event, in a window of 1280 × 720.

use eframe::egui::Key;
use peerscope_trace::model::EventId;

use super::common::{COMMIT, Viewer};

#[test]
fn the_log_has_the_lines_of_five_peers() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.click("Enlarge");
    assert!(viewer.rows().len() == 6);
    let lines = [
        "t1 ballot: begins 7",
        "t1 2pc.decide txn=7 commit=true",
        "t2 timer: reset\\u{1b}[2J",
        "t3 2pc.decide txn=7 commit=false",
        "t3 timer: expired",
    ];
    for (peer, line) in lines.into_iter().enumerate() {
        let [heading, line] = [&format!("peer {peer}"), line].map(|text| viewer.painted(text).expect(text));
        assert!((heading.left() - line.left()).abs() < 3.0, "peer {peer}");
    }
    viewer.choose_lines("All events (14)");
    assert_eq!(viewer.rows().len(), 14);
}

#[test]
fn keys_step_through_the_filtered_log_and_show_the_details() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.filter("txn==7");
    viewer.press(Key::Home);
    assert!(["args.txn", "begins {txn}", "a.rs:3"].iter().all(|text| viewer.shows(text)));
    viewer.press(Key::ArrowDown);
    assert_eq!(viewer.app().state.event, Some(EventId(6)));
    viewer.filter("txn==7 peer:0");
    viewer.choose_lines("ballot (1)");
    assert!(viewer.rows().is_empty(), "a toggle does not switch to all events");
    viewer.filter("index=7");
    assert_eq!(viewer.rows(), ["peer 0: t1 commits up to 7"], "none of the user's lines matches");
}

#[test]
fn a_line_of_slog_is_listed_with_its_attributes_but_a_note_of_the_runtime_is_not() {
    let viewer = Viewer::laptop(
        r#"{"peerscope":1,"unit":"ms","meta":{"language":"go"}}
        {"ts":1,"peer":0,"kind":"log","topic":"decide","msg":"decided {seq}","args":{"seq":3,"value":"tea"}}
        {"ts":2,"peer":0,"kind":"log","topic":"service","msg":"a note"}
        "#,
    );
    assert_eq!(viewer.rows(), ["peer 0: decide: decided 3 value=tea"]);
}

#[test]
fn home_end_and_the_page_keys_move_through_the_log() {
    let lines = (0..70).map(|n| format!("{{\"ts\":{n},\"peer\":0,\"kind\":\"tick\",\"n\":{n}}}\n"));
    let end = r#"{"ts":70,"kind":"process.end","how":"exit 0"}"#;
    let mut viewer =
        Viewer::laptop(&format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}{end}\n", String::from_iter(lines)));
    viewer.filter("kind:tick");
    for (key, line) in [(Key::End, 69), (Key::ArrowUp, 68), (Key::PageUp, 48), (Key::Home, 0), (Key::PageDown, 20)] {
        viewer.press(key);
        assert_eq!(viewer.app().state.event, Some(EventId(line)));
        assert!(viewer.rows().contains(&format!("peer 0: tick n={line}")), "{key:?}");
    }
}

#[test]
fn the_default_lines_and_their_sentences_are_those_of_the_terminal() {
    let viewer = Viewer::laptop(
        r#"{"peerscope":1,"unit":"ms"}
        {"ts":1,"peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":3,"peer":0,"term":1,"task":1,"kind":"sleep","for":5}
        {"ts":4,"peer":1,"term":1,"kind":"log","topic":"vote","msg":"granted to {to}","args":{"to":0}}
        {"ts":5,"kind":"fault","what":"disconnect","peers":[0]}
        "#,
    );
    let lines = ["peer 0: t1 candidate", "peer 1: t1 vote: granted to 0", "no peer: disconnect of peer 0"];
    assert_eq!(viewer.rows(), lines);
}

#[test]
fn a_click_hides_all_lines_like_the_selected_one() {
    let mut viewer = Viewer::laptop(
        r#"{"peerscope":1,"unit":"ms"}
        {"ts":1,"peer":0,"kind":"log","msg":"heartbeat to S1"}
        {"ts":2,"peer":1,"kind":"log","msg":"timed out"}
        {"ts":3,"peer":1,"kind":"log","msg":"heartbeat to S0"}
        "#,
    );
    viewer.click("peer 0: heartbeat to S1");
    viewer.click("Hide lines like this");
    assert_eq!(viewer.rows(), ["peer 1: timed out"]);
    viewer.click("Show 2 hidden");
    assert_eq!(viewer.rows().len(), 3);
}
