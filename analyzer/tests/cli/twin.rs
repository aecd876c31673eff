//! Tests `peerscope check` on the directory of a flaky failure, which has a cause and a passing twin.

use std::fs;

use serde_json::json;

use crate::common::{Folder, peerscope};
use crate::html::{MARKUP, page, texts, trace};

/// The runs part after eight events, at a choice.
fn flaky(text: &str) -> Folder {
    let folder = Folder::new();
    fs::create_dir(folder.path("passing")).unwrap();
    for (name, salt, verdict) in [("run.jsonl", 1, "fail"), ("passing/run.jsonl", 2, "pass")] {
        let common = (0..8).map(|step| json!({"kind": "log", "msg": format!("step {step}")}));
        let msg = format!("gave {salt} first {text}");
        let own = [
            json!({"kind": "log", "topic": "choice", "choice": "map-order", "salt": salt, "msg": msg, "src": "q.go:7"}),
            json!({"kind": "test.end", "name": "TestQuery", "verdict": verdict}),
        ];
        folder.file(name, trace(common.chain(own)));
    }
    let cause = json!({"version": 1, "kind": "map-order", "src": "q.go:7", "text": text, "remedy": text});
    folder.file("cause.json", cause.to_string());
    folder
}

#[test]
fn the_text_report_starts_with_the_cause() {
    let run = peerscope(&["check", &flaky("a\nb\x1b[2J").path("")]);
    let start = "flaky, map order: a\\nb\\u{1b}[2J\n  fix: a\\nb\\u{1b}[2J\n\n1 error; ";
    assert!(run.out.starts_with(start) && !run.out.contains("cause unknown"), "{}", run.out);
    assert_eq!((run.status, &*run.err), (1, ""));
}

#[test]
fn the_html_report_shows_both_runs_where_they_part() {
    let page = page(&[&flaky(MARKUP).path("")], 1);
    assert_eq!(texts(&page, "h1"), [format!("flaky, map order: {MARKUP}")]);
    assert_eq!(texts(&page, "twin skip"), ["3 earlier events"]);
    assert_eq!(texts(&page, "twin parting"), ["The runs part after 8 common events."]);
    let parting = texts(&page, "twin witness what");
    assert!(parting[0].contains("gave 1 first") && parting[1].contains("gave 2 first"), "{parting:?}");
    assert!(!page.contains("cause unknown") && !page.contains("<script"));
}

#[test]
fn a_damaged_cause_or_twin_leaves_the_rest_of_the_report() {
    let folder = flaky("the range");
    folder.file("passing/run.jsonl", "");
    let page = page(&[&folder.path("")], 1);
    assert!(texts(&page, "twin").is_empty() && texts(&page, "gap")[0].contains("passing"), "{page}");
    folder.file("cause.json", "{");
    let run = peerscope(&["check", &folder.path("")]);
    assert!(run.out.starts_with("1 error; ") && run.err.contains("cause.json: invalid cause file"), "{}", run.err);
}
