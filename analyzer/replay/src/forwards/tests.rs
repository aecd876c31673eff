//! Uses the recording of the small Go test in `tests/follow`, and traces of events.

use std::path::{Path, PathBuf};

use peerscope_trace::model::Trace;
use proptest::prelude::*;

use super::output::{Answer, Limit};
use super::*;
use crate::values::log::{Log, RECORD_BYTES};
use crate::values::program::Program;
use peerscope_report::report::Style;

const RECORDS: &[u8] = include_bytes!("../../tests/follow/values/values.records");
const TEXTS: &[u8] = include_bytes!("../../tests/follow/values/values.texts");

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/follow")
}

fn depot() -> Trace {
    peerscope_trace::read::read(&[root().join("values/depot.jsonl")]).unwrap().0
}

/// The trace of the depot, followed by these lines.
fn depot_with(lines: &str) -> Trace {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("depot.jsonl");
    std::fs::write(&file, include_str!("../../tests/follow/values/depot.jsonl").trim().to_owned() + lines).unwrap();
    peerscope_trace::read::read(&[file]).unwrap().0
}

fn recording(records: &[u8], texts: &[u8]) -> Option<Recording> {
    let statements = include_bytes!("../../tests/follow/values/values.statements");
    let program = Program::parse(statements, include_str!("../../tests/follow/values/values.types")).unwrap();
    Some(Recording {
        replay: Replay { log: Log::parse(program, records).ok()?, directory: Default::default() },
        texts: Texts::parse(texts),
    })
}

fn events(lines: &str) -> Trace {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("events.jsonl");
    let numbered =
        (1..).zip(lines.trim().lines()).map(|(ts, line)| format!("{{\"ts\":{ts}000000000,{}}}\n", line.trim()));
    std::fs::write(&file, format!("{{\"peerscope\":1}}\n{}", String::from_iter(numbered))).unwrap();
    peerscope_trace::read::read(&[file]).unwrap().0
}

fn history(trace: &Trace, recording: Option<&Recording>, value: &str, until: u64) -> History {
    follow(&Facts::new(trace, &[]), recording, Question { sought: &Sought::parse(value).unwrap(), until, tests: &[] })
}

fn in_depot(value: &str) -> History {
    history(&depot(), recording(RECORDS, TEXTS).as_ref(), value, u64::MAX)
}

fn steps(history: &History) -> Vec<String> {
    let describe = |step: &Step| format!("{:?} {}", step.action, step.place.as_deref().unwrap_or_default());
    history.steps.iter().map(|step| describe(step).trim().to_owned()).collect()
}

fn copies(history: &History) -> Vec<&str> {
    history.copies.iter().map(|copy| &*copy.place).collect()
}

fn text(trace: &Trace, history: &History, value: &str, limit: Option<Limit>) -> String {
    let sought = &Sought::parse(value).unwrap();
    let answer = Answer { trace, sought, history, peers: &[], from: 0, limit, notes: &[], source_root: Some(&root()) };
    let mut out = Vec::new();
    answer.write_text(&mut out, Style::Plain).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn a_string_is_followed_through_slices_channels_maps_and_encodings() {
    let history = in_depot("v26");
    let expected = [
        "Appeared value",
        "Stored d.log[1].Command.Value",
        "Received Command.Value",
        r#"Stored d.shards[Slot{…}].Data["k"]"#,
        "Stored d.last[1]",
        r#"Changed d.shards[Slot{…}].Data["k"]"#,
        "Overwritten d.last[1]",
        "Overwritten d.log[1].Command.Value",
        r#"Deleted d.shards[{Shard:0 Epoch:1}].Data["k"]"#,
        r#"Stored d.shards[{Shard:0 Epoch:2}].Data["k"]"#,
        r#"Encoded d.shards[{Shard:0 Epoch:2}].Data["k"]"#,
        "Stored d.disk (encoded)",
        r#"Decoded shards[{Shard:0 Epoch:2}].Data["k"]"#,
    ];
    assert_eq!(steps(&history), expected);
    assert_eq!(copies(&history), ["d.disk (encoded)", r#"d.shards[{Shard:0 Epoch:2}].Data["k"]"#]);
    assert_eq!(history.gaps, []);
    let text = text(&depot(), &history, "v26", None);
    assert!(text.contains("depot.go:39  d.last[op.Seq%2] = op.Value\n"), "{text}");
    assert!(text.contains(r#"overwrites d.last[1], which had it, with "v260""#), "{text}");
}

#[test]
fn an_encoder_drops_an_unexported_field() {
    let history = in_depot("unexported");
    let place = "d.shards[{Shard:0 Epoch:2}].note";
    assert_eq!(steps(&history), ["Appeared note".into(), format!("Stored {place}"), format!("Overwritten {place}")]);
    assert!(history.copies.is_empty());
}

#[test]
fn a_number_is_followed_unless_it_is_quoted() {
    assert_eq!(copies(&in_depot("700")), ["d.log[0].Command.Seq"]);
    assert_eq!(steps(&in_depot("701")).last().unwrap(), "Overwritten d.log[1].Command.Seq");
    assert!(in_depot("\"700\"").steps.is_empty());
}

#[test]
fn the_middle_of_a_long_string_needs_its_text() {
    assert!(copies(&in_depot("first")).contains(&"d.log[0].Command.Value"));
    let without = history(&depot(), recording(RECORDS, &[]).as_ref(), "first", u64::MAX);
    assert!(without.steps.is_empty());
    assert_eq!(without.gaps, [Gap::ShortenedStrings(2)]);
}

#[test]
fn the_copies_are_those_at_the_end_of_the_time() {
    let stored = in_depot("v26").steps[1].ts;
    assert_eq!(
        copies(&history(&depot(), recording(RECORDS, TEXTS).as_ref(), "v26", stored)),
        ["d.log[1].Command.Value"]
    );
}

#[test]
fn a_string_that_is_put_together_in_a_map_is_stored_by_its_last_part() {
    for (value, earlier_steps) in [("part v26", 1), ("part v260 and", 2)] {
        let history = in_depot(value);
        assert_eq!(steps(&history)[0], r#"Stored d.shards[Slot{…}].Data["k"]"#, "{value}");
        assert_eq!(history.steps[0].src.as_deref(), Some("depot.go:38"));
        assert_eq!(copies(&history), ["d.disk (encoded)", r#"d.shards[{Shard:0 Epoch:2}].Data["k"]"#]);
        let appends = history.steps.iter().filter(|step| step.src.as_deref() == Some("depot.go:38"));
        assert_eq!(earlier_steps + appends.count(), 3, "{value}");
    }
    assert!(in_depot("part v27").steps.is_empty());
}

#[test]
fn only_a_match_that_crosses_the_seam_counts() {
    let sought = Sought::parse("v26").unwrap();
    assert!(sought.is_across("éév2", "6éé") && sought.is_across("v", "26"));
    assert!(!sought.is_across("v2", "60") && !sought.is_across("a", "v260") && !sought.is_across("", ""));
    assert_eq!(sought.ends_of("é".repeat(100)), "éé…éé");
}

#[test]
fn a_ring_that_has_lost_its_start_is_reported() {
    // The ring ends with the records of the test, as if it had been filled once before.
    let window = crate::values::log::WINDOW;
    let count = RECORDS.len() / RECORD_BYTES - 1;
    let mut records = RECORDS.to_vec();
    records.resize((window + 1) * RECORD_BYTES, 0);
    records[..8].copy_from_slice(&((window + count) as u64).to_le_bytes());
    let history = history(&depot(), recording(&records, TEXTS).as_ref(), "v26", u64::MAX);
    assert!(history.gaps.iter().any(|gap| matches!(gap, Gap::StartLost(_))), "{:?}", history.gaps);
    assert!(text(&depot(), &history, "v26", None).contains("note: the ring has lost the statements before"));
}

#[test]
fn before_the_start_of_the_ring_the_copies_are_those_of_the_events_or_unknown() {
    let trace = events(LOST_WRITE);
    let until = 14_000_000_000;
    let start = 19_000_000_000;
    let question = Question { sought: &Sought::parse("v26").unwrap(), until, tests: &[] };
    let of_events = super::events::follow(&Facts::new(&trace, &[]), question, &[]);
    let mut history = merged(History { gaps: vec![Gap::StartLost(start)], ..History::default() }, of_events, until);
    assert_eq!(copies(&history), ["entry 1 of its log, applied", r#"data["a"]"#]);
    assert_eq!(history.unrecorded_start(), Some(start));
    let incomplete = text(&trace, &history, "v26", None);
    assert!(incomplete.contains("  unknown for peer 1: there may be a copy") && !incomplete.contains("none"));

    history.gaps = vec![Gap::StartLost(1)];
    assert_eq!(history.unrecorded_start(), None);
    history.gaps.clear();
    assert!(text(&trace, &history, "v26", None).contains("  none known on peer 1\n"));
}

#[test]
fn a_recording_that_ends_with_the_asked_time_has_no_gap() {
    let handler = r#"{"ts":9000000000,"test":"TestDepot","peer":1,"task":"3","kind":"rpc.recv","rpc":1}"#;
    let trace = depot_with(&format!("\n{}", [handler; 9].join("\n")));
    let gaps = |until| history(&trace, recording(RECORDS, TEXTS).as_ref(), "v26", until).gaps;
    assert_eq!(gaps(8_000_000_000), []);
    assert!(matches!(gaps(9_000_000_000)[..], [Gap::EndLost(_)]));
}

#[test]
fn events_follow_a_stored_entry_to_peers_whose_statements_do_not_show_it() {
    // The line that stores 701 appends an entry, which reaches another peer through a socket.
    let appends = r#"
{"ts":2000,"test":"TestDepot","peer":0,"task":"2","kind":"log.append","first":1,"entries":[{"digest":"a"}],"src":"depot.go:32"}
{"ts":2001,"test":"TestDepot","peer":0,"task":"2","kind":"log.append","first":2,"entries":[{"digest":"b"}],"src":"depot.go:32"}
{"ts":2002,"test":"TestDepot","peer":1,"task":"3","kind":"log.append","first":1,"entries":[{"digest":"a"}],"src":"depot.go:9"}
"#;
    let trace = depot_with(appends);
    let history = history(&trace, recording(RECORDS, TEXTS).as_ref(), "701", u64::MAX);
    assert_eq!(copies(&history), ["entry 1 of its log", "entry 1 of its log"]);
}

#[test]
fn crashes_are_listed_even_if_only_a_client_shows_the_value() {
    let unlinked = Vec::from_iter(LOST_WRITE.lines().filter(|line| !line.contains("service")));
    let history = history(&events(&unlinked.join("\n")), None, "v26", u64::MAX);
    assert_eq!(steps(&history), ["Requested", "Completed", "Stopped", "DiskFault", "Restarted", "Missed"]);
}

#[test]
fn a_longer_number_does_not_have_the_value() {
    let sought = Sought::parse("v26").unwrap();
    assert!(sought.is_in("v25v26v27") && sought.is_in("v260 v26") && !sought.is_in("v260"));
    assert!(!Sought::parse("26").unwrap().is_in("126"));
    assert!(Sought::parse("\"\"").is_err());
    let long = format!("{0}v26{0}v26", "é".repeat(50));
    assert_eq!(sought.quote(&long), format!("\"…{0}v26{0}…\" (206 bytes, with it 2 times)", "é".repeat(16)));
}

const LOST_WRITE: &str = r#"
    "kind":"peer.start","peer":0,"how":"fresh"
    "kind":"peer.start","peer":1,"how":"fresh"
    "kind":"log.append","peer":0,"first":1,"entries":[]
    "kind":"log.append","peer":1,"first":1,"entries":[]
    "kind":"op.call","client":7,"model":"kv","op":"put","key":"a","args":"v26"
    "kind":"log","peer":0,"service":"start","msg":"submits","args":{"index":1,"digest":"d","command":{"Value":"v26"}}
    "kind":"log.append","peer":0,"term":1,"first":1,"entries":[{"term":1,"digest":"d"}]
    "kind":"rpc.send","peer":0,"rpc":1,"method":"AppendEntries","to":1,"prev_index":0,"count":1
    "kind":"log.append","peer":1,"term":1,"first":1,"entries":[{"term":1,"digest":"d"}]
    "kind":"persist","peer":1,"last_index":1
    "kind":"apply","peer":0,"index":1,"digest":"d"
    "kind":"log","peer":0,"service":"write","msg":"writes","args":{"field":"data","key":"a","value":"v26"}
    "kind":"op.return","client":7,"outcome":"ok"
    "kind":"log.append","peer":1,"term":2,"first":1,"entries":[{"term":2,"digest":"e"}]
    "kind":"peer.stop","peer":0,"how":"crashed"
    "kind":"fault","peer":0,"what":"disk","detail":"the write of wal is lost"
    "kind":"peer.start","peer":0,"inc":1,"how":"restarted"
    "kind":"log.append","peer":0,"inc":1,"first":1,"entries":[],"restored":true
    "kind":"op.call","client":7,"model":"kv","op":"get","key":"a"
    "kind":"op.return","client":7,"outcome":"ok","result":""
"#;

#[test]
fn events_show_how_an_acknowledged_write_is_lost() {
    let trace = events(LOST_WRITE);
    let all = history(&trace, None, "v26", u64::MAX);
    let expected = [
        "Requested",
        "Submitted entry 1",
        "Appended entry 1",
        "Sent entry 1",
        "Appended entry 1",
        "Persisted entry 1",
        "Applied entry 1",
        r#"Stored data["a"]"#,
        "Completed",
        "Truncated entry 1",
        "Stopped",
        "DiskFault",
        "Restarted",
        "NotRestored entry 1",
        "Missed",
    ];
    assert_eq!(steps(&all), expected);
    assert!(all.copies.is_empty());
    assert_eq!(all.gaps, [Gap::OnlyEvents]);

    let text = text(&trace, &history(&trace, None, "v26", 15_000_000_000), "v26", None);
    assert!(text.contains("appends entry 1, which has it  (2 times on peers 0 and 1, last at 9 s)"), "{text}");
    let holders = "  peer 0 (stopped at 15 s): entry 1 of its log, applied; data[\"a\"]\n  unknown for peer 1: ";
    assert!(text.contains(holders), "{text}");
}

#[test]
fn no_loss_is_claimed_that_the_events_do_not_show() {
    let trace = events(
        r#"
        "kind":"op.call","client":1,"model":"kv","op":"get","key":"a"
        "kind":"op.call","client":2,"model":"kv","op":"append","key":"a","args":"v26"
        "kind":"log.append","peer":0,"first":1,"entries":[{"term":26,"digest":"q"}]
        "kind":"log","peer":0,"service":"write","msg":"writes","args":{"field":"data","value":"v26"}
        "kind":"op.return","client":2,"outcome":"ok"
        "kind":"op.return","client":1,"outcome":"ok","result":""
        "kind":"log","peer":0,"service":"write","msg":"writes","args":{"field":"data","value":"99:…only its end"}
        "#,
    );
    let followed = history(&trace, None, "v26", u64::MAX);
    assert_eq!(steps(&followed), ["Requested", "Stored data", "Completed"]);
    assert!(followed.copies.is_empty());
    assert_eq!(followed.gaps, [Gap::OnlyEvents, Gap::UnknownEntry]);
    assert_eq!(history(&trace, None, "unseen", u64::MAX).gaps, [Gap::OnlyEvents, Gap::UnknownEntry]);
    assert_eq!(steps(&history(&trace, None, "q", u64::MAX)), ["Appended entry 1"]);
}

#[test]
fn a_snapshot_covers_only_an_entry_that_was_applied() {
    let trace = events(
        r#"
        "kind":"log.append","peer":0,"first":1,"entries":[{"term":1,"digest":5},{"term":1,"digest":6}]
        "kind":"apply","peer":0,"index":1,"digest":5
        "kind":"snapshot","peer":0,"last_index":3,"last_term":2,"how":"installed"
        "#,
    );
    assert_eq!(history(&trace, None, "5", u64::MAX).copies.len(), 1);
    assert_eq!(history(&trace, None, "6", u64::MAX).copies, []);
}

#[test]
fn a_long_history_is_shortened_with_a_count() {
    let line = |number| format!(r#""kind":"log","peer":0,"msg":"got v26","src":"a.go:{}""#, number % 40);
    let write = r#""kind":"var.write","peer":0,"var":1,"name":"x","value":"v26""#;
    let lines = Vec::from_iter((0..20).map(line).chain([write.into()]).chain((20..80).map(line)));
    let trace = events(&lines.join("\n"));
    let history = history(&trace, None, "v26", u64::MAX);
    let folded = text(&trace, &history, "v26", None);
    assert!(folded.lines().count() <= 50, "{folded}");
    assert!(folded.contains("stores it in x") && folded.contains("not shown: 38 steps"), "{folded}");
    assert_eq!(text(&trace, &history, "v26", Some(Limit::Last(30))).matches("logs \"got v26\"").count(), 30);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_recording_never_panics(changes in prop::collection::vec((16..RECORDS.len(), any::<u8>()), 1..200), length in 0..TEXTS.len()) {
        let mut records = RECORDS.to_vec();
        for (index, byte) in changes {
            records[index] = byte;
        }
        let trace = depot();
        let recording = recording(&records, &TEXTS[..length]).unwrap();
        for value in ["v26", "701"] {
            let history = history(&trace, Some(&recording), value, u64::MAX);
            prop_assert!(text(&trace, &history, value, None).contains(value));
        }
    }
}
