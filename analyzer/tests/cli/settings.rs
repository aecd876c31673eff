//! Tests that a project's `peerscope.toml` configures the check, that unknown settings are reported, and that each
//! threshold can be listed and changed.

use super::common::{Folder, TWO_LEADERS, peerscope_in};

#[test]
fn a_project_configures_once_how_its_traces_are_checked() {
    let folder = Folder::new();
    folder.file("run.jsonl", TWO_LEADERS);
    let check = |more: &[&str]| peerscope_in(folder.0.path(), &[&["check", "run.jsonl"], more].concat());
    let usual = check(&[]);
    assert_eq!((usual.status, &*usual.err), (1, ""));
    assert!(
        usual.out.contains("[two-leaders-in-term/1]") && usual.out.contains("[stale-reply-acted-on/1]"),
        "{}",
        usual.out
    );

    // A term may now have several leaders by design, but the reply is still stale.
    folder.file("peerscope.toml", "[raft]\nleader-id = \"term,peer\"\n");
    let several = check(&[]);
    assert!(!several.out.contains("[two-leaders-in-term/1]"), "{}", several.out);
    assert!(several.out.contains("[stale-reply-acted-on/1]"), "{}", several.out);
    assert!(several.err.contains("using settings from") && several.err.contains("peerscope.toml"), "{}", several.err);

    // The report names the skipped detectors, because its reader may not have the settings file.
    folder.file("peerscope.toml", "skip = [\"two-leaders-in-term\", \"stale-reply-acted-on\"]\n");
    let skipped = check(&[]);
    assert_eq!(skipped.status, 0, "{}", skipped.out);
    assert!(skipped.out.contains("skipped: stale-reply-acted-on, two-leaders-in-term"), "{}", skipped.out);

    // The command line overrides the settings file.
    assert_eq!(check(&["--only", "two-leaders-in-term"]).status, 1);
    let none = check(&["--settings", "none"]);
    assert_eq!((none.out, &*none.err), (usual.out, ""));
}

#[test]
fn unknown_settings_are_not_ignored() {
    let folder = Folder::new();
    folder.file("run.jsonl", TWO_LEADERS);
    folder.file("peerscope.toml", "skip = [\n  \"two-leader-in-term\",\n]\n");
    let run = peerscope_in(folder.0.path(), &["check", "run.jsonl"]);
    assert_eq!((run.status, &*run.out), (2, ""));
    let expected = "peerscope.toml:2: unknown detector `two-leader-in-term`; did you mean `two-leaders-in-term`?";
    assert!(run.err.contains(expected), "{}", run.err);
}

#[test]
fn each_threshold_is_listed_and_can_be_changed() {
    let folder = Folder::new();
    let all = peerscope_in(folder.0.path(), &["explain", "thresholds"]);
    assert!(all.out.contains("busy-wait.looks = 100\n  minimum number of"), "{}", all.out);
    folder.file("run.jsonl", TWO_LEADERS);
    for (threshold, expected) in [
        ("busy-wait.look=3", "unknown threshold `busy-wait.look`"),
        ("busy-wait.looks", "integer, as in busy-wait.looks=100"),
        ("busy-wait.looks=-1", "expected a non-negative integer"),
    ] {
        let run = peerscope_in(folder.0.path(), &["check", "run.jsonl", "--threshold", threshold]);
        assert_eq!(run.status, 2);
        assert!(run.err.contains(expected), "{}", run.err);
    }
    assert_eq!(peerscope_in(folder.0.path(), &["check", "run.jsonl", "--threshold", "busy-wait.looks=3"]).status, 1);
}
