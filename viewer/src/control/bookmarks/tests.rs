//! Tests that bookmarks find their events again after a reload, that invalid bookmark files are rejected, and that
//! concurrent saves lose no notes.

use std::fs;
use std::path::{Path, PathBuf};

use peerscope_trace::testing::trace_from_jsonl;
use proptest::prelude::*;

use super::*;
use crate::data::run::Run;
use crate::time::axis::Axis;

const TRACE: &str = r#"
    {"ts":100,"peer":"a","task":1,"kind":"vote","for":0}
    {"ts":200,"peer":"a","task":1,"kind":"log","msg":"one"}
    {"ts":200,"peer":"a","task":2,"kind":"log","msg":"one"}
    {"ts":300,"peer":"b","task":3,"kind":"log","msg":"two"}
"#;

/// Bookmarks the event `of` of [`TRACE`], and returns where the bookmark is found in the trace `jsonl`.
fn again(of: u32, jsonl: &str) -> Option<u32> {
    let mut bookmark = Bookmark::on(&trace_from_jsonl(TRACE), EventId(of));
    bookmark.event = None;
    bookmark.find(&trace_from_jsonl(jsonl));
    assert_eq!(bookmark.is_lost(), bookmark.event.is_none());
    bookmark.event.map(|event| event.0)
}

#[test]
fn bookmark_finds_its_event_after_its_index_or_time_changed() {
    assert_eq!((0..4).map(|event| again(event, TRACE)).collect::<Vec<_>>(), [0, 1, 2, 3].map(Some));
    let first = r#"{"ts":1,"task":9,"kind":"log","msg":"new"}"#;
    assert_eq!(again(2, &format!("{first}{TRACE}")), Some(3));
    assert_eq!(again(2, &TRACE.replace("\"ts\":200", "\"ts\":250")), Some(2));
    let twice = format!(r#"{TRACE}{{"ts":900,"peer":"b","task":3,"kind":"log","msg":"two"}}"#);
    assert_eq!(again(3, &twice), Some(3), "of two equal events, the one at the bookmark's time is chosen");
}

#[test]
fn bookmark_of_a_missing_event_matches_no_other() {
    let changes = [("\"for\":0", "\"for\":1"), ("vote", "term"), ("\"peer\":\"a\"", "\"peer\":\"c\"")];
    for (from, to) in changes {
        assert_eq!(again(0, &TRACE.replace(from, to)), None, "{to}");
    }
    assert_eq!(again(0, ""), None);
    let trace = trace_from_jsonl(TRACE);
    let mut time = Bookmark { at: 150, ..Bookmark::default() };
    time.find(&trace);
    assert!(time.event.is_none() && !time.is_lost(), "a time bookmark is never lost");
}

#[test]
fn bookmark_position_is_right_on_both_clocks() {
    let line =
        |ts: u64| format!("{{\"ts\":{ts},\"sim\":{},\"task\":1,\"kind\":\"log\",\"msg\":\"{ts}\"}}\n", ts * 1_000);
    let run = Run::new(trace_from_jsonl(&[100, 200, 300].map(line).concat()), Vec::new());
    let trace = run.trace();
    let [real, simulated] = [Axis::Real, Axis::Simulated].map(|axis| run.facts(|facts| Scene::on(axis, facts)));
    let event = Bookmark::on(trace, EventId(1));
    assert_eq!([&real, &simulated].map(|scene| event.on_axis(trace, scene)), [200, 200_000]);
    assert_eq!(Bookmark::at(trace, &real, 150).at, 150);
    let time = Bookmark::at(trace, &simulated, 150_000);
    assert_eq!(
        [&real, &simulated].map(|scene| time.on_axis(trace, scene)),
        [200, 200_000],
        "it snaps to the next event"
    );
    assert_eq!(
        Bookmark { event: Some(EventId(9)), ..event }.on_axis(trace, &real),
        200,
        "an out-of-range event falls back to the time"
    );
}

#[test]
fn file_is_next_to_the_trace_or_folder() {
    let file = |path: &str| file::of(&[PathBuf::from(path), PathBuf::from("/other")]).expect("it has a name");
    assert_eq!(file("/runs/a.pscope"), Path::new("/runs/a.pscope.marks.toml"));
    assert_eq!(file("/runs/17/"), Path::new("/runs/17.marks.toml"));
    let here = std::env::current_dir().expect("there is one");
    let own = here.file_name().expect("it has a name").to_string_lossy().into_owned();
    assert_eq!(file("."), here.with_file_name(format!("{own}.marks.toml")));
    assert!(file::of(&[PathBuf::from("/")]).is_err() && file::of(&[]).is_err());
}

#[test]
fn bookmarks_round_trip_and_leave_no_other_files() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("a.marks.toml");
    assert_eq!(file::read(&path).expect("no file, no bookmarks"), []);
    let one = Bookmark { at: -5, what: Some("peer 1: vote \"x\" \\".into()), note: "Ä → \"b\"".into(), event: None };
    let two = Bookmark { at: i64::MAX, ..Bookmark::default() };
    for bookmarks in [vec![one.clone()], vec![one, two]] {
        file::update(&path, &file::read(&path).expect("read"), &bookmarks).expect("written");
        assert_eq!(file::read(&path).expect("read"), bookmarks);
    }
    assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 1);
    let all = file::read(&path).expect("read");
    file::update(&path, &all, &[]).expect("removed");
    file::update(&path, &all, &[]).expect("it is gone already");
    assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 0);
    assert!(file::update(&folder.path().join("none/a.marks.toml"), &[], &[Bookmark::default()]).is_err());
}

#[test]
fn invalid_file_is_refused_with_a_reason() {
    let folder = tempfile::tempdir().expect("a folder");
    let why = |text: &str| {
        let path = folder.path().join("a.marks.toml");
        fs::write(&path, text).expect("written");
        let error = file::read(&path).expect_err("it is refused").to_string();
        error.rsplit_once("; ").expect("a remedy follows the cause").0.to_owned()
    };
    assert!(why("\n\n[[bookmark]\n").starts_with("line 3: "));
    assert_eq!(why("bookmark = 3"), "line 1: expected [[bookmark]]");
    assert_eq!(why("[[bookmark]]\nat = 5\n[[bookmark]]\nnote = \"x\"\n"), "line 3: expected `at`, a time in ns");
    assert_eq!(why(&format!("#{}", "x".repeat(1 << 20))), "the file is larger than 1 MiB");
    assert!(why(&"[[bookmark]]\nat = 1\n".repeat(1_001)).contains("the limit is 1000"));
    assert!(!why(&format!("bookmark = {}", "[".repeat(500_000))).is_empty());
    assert_eq!(file::read(folder.path()).expect_err("a folder").to_string(), "not a regular file; move it away");
}

fn noted(at: i64, note: &str) -> Bookmark {
    Bookmark { at, note: note.to_owned(), ..Bookmark::default() }
}

#[test]
fn conflicting_changes_lose_no_note() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("a.marks.toml");
    let base = [noted(1, "both edit"), noted(2, "one edits, one deletes"), noted(3, "one deletes")];
    file::update(&path, &[], &base).expect("written");
    file::update(&path, &base, &[noted(1, "first"), noted(2, "edited")]).expect("written");
    let merged = file::update(&path, &base, &[noted(1, "second"), noted(3, "one deletes")]).expect("written");
    assert_eq!(merged, [noted(1, "first"), noted(1, "second"), noted(2, "edited")]);
}

#[test]
fn simultaneous_writers_lose_nothing() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = &folder.path().join("a.marks.toml");
    let all: Vec<_> = (0..24).map(|at| noted(at, "")).collect();
    std::thread::scope(|scope| {
        for own in all.chunks(6) {
            scope.spawn(move || {
                for bookmark in own.chunks(1) {
                    // A slow disk can outlast the wait for the lock.
                    assert!((0..10).any(|_| file::update(path, &[], bookmark).is_ok()));
                }
            });
        }
    });
    assert_eq!(file::read(path).expect("read"), all);
}

#[test]
fn a_full_or_locked_file_is_left_unchanged() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("a.marks.toml");
    let full = file::update(&path, &[], &vec![noted(1, ""); MOST]).expect("written");
    let error = || file::update(&path, &[], &[noted(2, "")]).expect_err("refused").to_string();
    assert!(error().ends_with("delete some bookmarks"));
    fs::File::create_new(folder.path().join("a.marks.toml.lock")).expect("the lock was released");
    assert!(error().ends_with("delete a.marks.toml.lock"));
    assert_eq!(file::update(&path, &[], &[]).expect("reading needs no lock"), full);
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn any_note_round_trips_escaped(note in any::<String>(), what in any::<Option<String>>(), at in any::<i64>()) {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("a.marks.toml");
        let bookmark = Bookmark { at, what: what.clone(), note: note.clone(), event: None };
        file::update(&path, &[], &[bookmark]).expect("written");
        let read = file::read(&path).expect("read");
        let safe = |text: &str| names::safe(text, MAX_NOTE);
        prop_assert_eq!(&read, &[Bookmark { at, what: what.as_deref().map(safe), note: safe(&note), event: None }]);
        // Escaping is idempotent, so a second round trip changes nothing.
        fs::remove_file(&path).expect("removed");
        file::update(&path, &[], &read).expect("written");
        prop_assert_eq!(file::read(&path).expect("read"), read);
    }
}
