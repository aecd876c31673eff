//! Tests of the trace reader on whole files: the order of merged events, and the handling of damaged input.

use std::fs;

use peerscope_format::header::TraceHeader;
use peerscope_format::value::{Id, Term, Value};
use peerscope_format::wire::{Context, EventHead, Image, ImageBuilder};
use peerscope_test_support::images::{Lines, lock, native};

use super::*;
use crate::order::Order;
use crate::testing::trace_and_problems;

fn merged(image: Image) -> (Trace, Vec<Problem>) {
    let (trace, mut problems) = from_images([("test".to_owned(), image)]);
    problems.retain(|problem| problem.kind != ProblemKind::CutOff);
    (trace, problems)
}

fn kinds(trace: &Trace) -> Vec<String> {
    let name = |event: crate::model::Event<'_>| {
        format!("{} {}", event.task().map_or("-".into(), |task| trace.tasks().name(task)), event.kind_name())
    };
    trace.events().map(name).collect()
}

#[test]
fn events_of_several_tasks_are_ordered_by_time() {
    let (trace, problems) = merged(native(&[
        vec![(1, "log", vec![]), (5, "log", vec![])],
        vec![(3, "log", vec![]), (5, "log", vec![]), (9, "log", vec![])],
    ]));
    assert_eq!(kinds(&trace), ["0 log", "1 log", "0 log", "1 log", "1 log"]);
    assert_eq!(trace.events().map(|event| event.ts()).collect::<Vec<_>>(), [1, 3, 5, 5, 9]);
    assert_eq!(problems, []);
}

#[test]
fn an_acquire_waits_for_the_release_that_it_followed() {
    // The second task's clock is behind: its acquire is stamped before the release that let it in.
    let (trace, problems) = merged(native(&[
        vec![(10, "lock.acquire", lock(1)), (50, "lock.release", lock(1)), (60, "log", vec![])],
        vec![(40, "lock.acquire", lock(2)), (45, "lock.release", lock(2)), (46, "log", vec![])],
        vec![(47, "log", vec![])],
    ]));
    let expected = ["0 lock.acquire", "2 log", "0 lock.release", "1 lock.acquire", "1 lock.release", "1 log", "0 log"];
    assert_eq!(kinds(&trace), expected);
    assert_eq!(problems, []);
}

#[test]
fn a_message_is_received_after_it_was_sent_across_files() {
    let (trace, problems) = trace_and_problems(&[
        r#"{"ts":100,"peer":0,"kind":"rpc.send","rpc":"x","to":1}
           {"ts":200,"peer":0,"kind":"rpc.return","rpc":"x"}
           {"ts":201,"kind":"process.end","how":"exit 0"}"#,
        r#"{"ts":20,"peer":1,"kind":"rpc.recv","rpc":"x","from":0}
           {"ts":900,"peer":1,"kind":"rpc.reply","rpc":"x","to":0}
           {"ts":901,"kind":"process.end","how":"exit 0"}"#,
    ]);
    assert_eq!(problems, []);
    let names: Vec<_> = trace.events().map(|event| event.kind_name()).collect();
    assert_eq!(names, ["rpc.send", "rpc.recv", "rpc.reply", "rpc.return", "process.end", "process.end"]);
}

#[test]
fn one_writers_order_stays_as_it_is() {
    // The receive precedes the send. A single writer recorded both, so its order is kept.
    let (trace, problems) = trace_and_problems(&[r#"
        {"ts":1,"task":1,"kind":"msg.recv","msg":7}
        {"ts":2,"task":2,"kind":"msg.send","msg":7}
        {"ts":3,"kind":"process.end","how":"exit 0"}"#]);
    assert_eq!(kinds(&trace), ["1 msg.recv", "2 msg.send", "- process.end"]);
    assert_eq!(problems, []);
    assert!(!Order::new(&trace).before(crate::model::EventId(0), crate::model::EventId(1)));
}

#[test]
fn contradictory_input_is_merged_and_reported() {
    // Each task receives what the other sends only afterwards.
    let (trace, problems) = merged(native(&[
        vec![(1, "msg.recv", vec![("msg", 2)]), (2, "msg.send", vec![("msg", 1)]), (3, "log", vec![])],
        vec![(1, "msg.recv", vec![("msg", 1)]), (2, "msg.send", vec![("msg", 2)]), (3, "log", vec![])],
    ]));
    assert_eq!(trace.len(), 6);
    assert_eq!(problems.iter().map(|problem| problem.kind).collect::<Vec<_>>(), [ProblemKind::Contradictory]);
    assert!(problems[0].detail.starts_with("1 "), "{}", problems[0].detail);
}

#[test]
fn a_trace_without_events_is_valid() {
    let (trace, problems) = from_images([("test".to_owned(), native(&[]))]);
    assert!(trace.is_empty());
    assert_eq!(problems[0].kind, ProblemKind::CutOff);
    let (trace, _) = from_images([]);
    assert_eq!(trace.events().count(), 0);
}

#[test]
fn a_broken_record_costs_the_rest_of_its_chunk() {
    let mut image =
        native(&[vec![(1, "log", vec![]), (2, "log", vec![]), (3, "log", vec![])], vec![(2, "log", vec![])]]);
    let end = image.chunks[0].payload.len();
    image.chunks[0].payload[end - 2] = 0x7f;
    let (trace, problems) = merged(image);
    assert_eq!(trace.len(), 3);
    assert_eq!(problems[0].kind, ProblemKind::Corrupt);
    assert_eq!(problems[0].offset, Some(end as u64 - 2));
    assert!(problems[0].detail.ends_with("skipped the last 2 bytes of an event chunk"), "{:?}", problems[0]);
}

#[test]
fn files_are_known_by_their_content_and_folders_hold_files() {
    let folder = tempfile::tempdir().expect("a place for files");
    let path = |name: &str| folder.path().join(name);
    // Each file has the extension of the other format.
    fs::write(path("a.pscope"), "{\"peerscope\":1,\"unit\":\"ns\"}\n{\"ts\":5,\"kind\":\"log\"}\n").expect("written");
    let mut file = fs::File::create(path("b.jsonl")).expect("created");
    native(&[vec![(7, "log", vec![])]]).write_to(&mut file).expect("written");
    fs::write(path("notes.txt"), "not a trace").expect("written");
    let (trace, problems) = read(&[folder.path().to_owned()]).expect("a folder of traces");
    let times = trace.events().map(|event| (trace.source(event.source()).header.one_writer, event.ts()));
    assert_eq!(times.collect::<Vec<_>>(), [(true, 5), (false, 7)]);
    assert!(problems.iter().all(|problem| problem.kind == ProblemKind::CutOff && problem.source.is_some()));
    assert_eq!(problems.len(), 2);
}

#[test]
fn traces_and_logs_are_read_in_utf16() {
    let folder = tempfile::tempdir().unwrap();
    let trace = "{\"peerscope\":1,\"unit\":\"ns\"}\r\n{\"ts\":1,\"kind\":\"log\",\"msg\":\"é\"}\r\n";
    for (name, text) in [("a.jsonl", trace), ("go.log", "10:00:00.000123 raft.go:7: é\r\n"), ("bare.log", "é\r\n")] {
        let path = folder.path().join(name);
        fs::write(&path, Vec::from_iter(format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes))).unwrap();
        let (trace, _) = read(&[path]).unwrap();
        assert_eq!(Vec::from_iter(trace.events().map(|event| event.field::<&str>("msg"))), [Some("é")], "{name}");
    }
}

#[test]
fn an_empty_file_is_skipped_only_among_logs() {
    let folder = tempfile::tempdir().expect("a place for files");
    let paths = ["node1.log", "node2.log"].map(|name| folder.path().join(name));
    fs::write(&paths[0], "").expect("written");
    fs::write(&paths[1], "10:00:00 up\n").expect("written");
    assert!(open(&paths).expect("one log").notes[0].ends_with("node1.log: skipped an empty file"));
    let of_folder = open_meant(&[folder.path().to_owned()], &[], &Progress::new(), None).expect("a folder of logs");
    assert_eq!(of_folder.reading.trace.len(), 1);
    fs::write(&paths[1], "{\"ts\":1,\"kind\":\"log\"}\n").expect("written");
    assert!(open(&paths).is_err());
}

#[test]
fn a_file_that_is_not_a_trace_gets_an_error_with_advice() {
    let folder = tempfile::tempdir().expect("a place for files");
    let message = |path: &Path| read(&[path.to_owned()]).expect_err("no trace").to_string();
    assert!(message(folder.path()).ends_with(files::NO_RUN));
    let file = folder.path().join("x.pscope");
    assert!(message(&file).contains("x.pscope: cannot be opened"));
    fs::write(&file, "").expect("written");
    assert!(message(&file).contains("is empty; expected a trace file"));
    fs::write(&file, "MZ").expect("written");
    assert!(message(&file).contains("not a Peerscope trace"));
    fs::write(&file, b"\x89PScope\nand then nothing").expect("written");
    assert!(message(&file).contains("invalid .pscope file: the trace is truncated in its header"));
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_million_events_with_late_timestamps_follow_their_lock_order() {
    let tasks = 8_u64;
    let lines = |task: u64| {
        let turn = move |n: u64| {
            let (ts, seq) = ((n * tasks + task) * 10, n * tasks + task + 1);
            // Every other release is stamped late.
            [(ts, "lock.acquire", lock(seq)), (ts + 5 + n % 2 * 10, "lock.release", lock(seq))]
        };
        (0..62_500).flat_map(turn).collect::<Lines<'_>>()
    };
    let image = native(&(0..tasks).map(lines).collect::<Vec<_>>());
    let (trace, problems) = merged(image);
    assert_eq!((trace.len(), problems.len()), (1_000_000, 0));
    let seqs = trace.events().filter(|event| event.kind_name() == "lock.acquire").map(|event| {
        let peerscope_format::vocabulary::Body::LockAcquire(body) = event.body() else { panic!("an acquire") };
        body.seq
    });
    assert!(seqs.is_sorted(), "acquires follow the lock's sequence numbers");
}

/// Merges two files. The first events of the file that starts later have no simulated time.
#[test]
fn simulated_times_stay_with_their_events_when_files_are_merged() {
    let file = |task: u64, times: &[(u64, Option<u64>)]| {
        let mut builder = ImageBuilder::new(TraceHeader::default());
        for (ts, simulated) in times {
            builder.simulated(*simulated);
            let context = Context { task: Some(Value::U64(task)), ..Context::default() };
            let head = EventHead { ts: *ts, context, term: None };
            builder.event(&head, "log", &[]).expect("a small event");
        }
        (format!("file {task}"), builder.finish())
    };
    let one = file(1, &[(2, None), (4, Some(40)), (6, None), (8, None)]);
    let other = file(2, &[(1, None), (3, Some(30)), (5, Some(50)), (7, None)]);
    for files in [vec![one.clone(), other.clone()], vec![other, one]] {
        let (trace, _) = from_images(files);
        let times: Vec<_> = trace.events().map(|event| (event.ts(), event.sim())).collect();
        let simulated = [(3, 30), (4, 40), (5, 50)];
        let expected = (1..=8).map(|ts| (ts, simulated.iter().find(|(at, _)| *at == ts).map(|(_, ns)| *ns)));
        assert_eq!(times, expected.collect::<Vec<_>>());
    }
}

#[test]
fn tasks_keep_their_scopes_and_locks_while_thousands_of_others_run() {
    const OTHERS: u64 = 4_000;
    let mut tasks =
        vec![vec![(0, "lock.acquire", vec![("lock", 0), ("seq", 1)]), (OTHERS + 1, "lock.release", vec![("lock", 0)])]];
    let hold = |n| ["lock.acquire", "lock.release"].map(|kind| (n, kind, vec![("lock", 1), ("seq", n)])).to_vec();
    tasks.extend((1..=OTHERS).map(hold));
    tasks.push(vec![(OTHERS + 2, "lock.acquire", vec![("lock", 0), ("seq", 2)])]);
    let (trace, _) = from_images([("many".to_owned(), native(&tasks))]);
    assert_eq!((trace.scopes().len(), trace.line_count()), (tasks.len(), tasks.len()));
    let last: Vec<_> = trace.events().skip(trace.len() - 2).map(|event| event.id()).collect();
    assert!(Order::new(&trace).before(last[0], last[1]));
}

#[test]
fn many_short_tasks_share_contexts_and_keep_their_identity() {
    const TASKS: u64 = 1500;
    // Each task returns after it has left the reader's cache, on another peer and in another term. Some events have no task.
    let head = |ts: u64| ((!ts.is_multiple_of(7)).then_some(ts % TASKS), (ts / 5 + ts / TASKS) % 3, ts / 400);
    let line = |ts: u64| {
        let (task, peer, term) = head(ts);
        let task = task.map_or(String::new(), |task| format!(r#""task":{task},"#));
        format!(r#"{{"ts":{ts},{task}"peer":{peer},"term":{term},"kind":"log"}}"#)
    };
    let mut lines: Vec<_> = (0..2 * TASKS).map(line).collect();
    // Lines that are out of order are encoded a second time.
    for swapped in [1, 2] {
        lines.swap(1, swapped);
        let text = lines.join("\n");
        let (image, _) = peerscope_format::json::read(&mut text.as_bytes()).expect("valid lines");
        assert!(image.tables.contexts.len() < TASKS as usize);
        let (trace, _) = from_images([("tasks".to_owned(), image)]);
        assert_eq!(trace.len(), lines.len());
        for event in trace.events() {
            let (task, peer, term) = head(event.ts());
            assert_eq!(event.task().map(|task| trace.tasks().id(task)), task.map(Id::Number));
            assert_eq!(event.peer().map(|peer| trace.peers().id(peer)), Some(Id::Number(peer)));
            assert_eq!(event.term(), Some(Term(term)));
        }
    }
}

#[test]
fn a_cut_through_a_chunk_is_reported_once() {
    let mut bytes = Vec::new();
    crate::testing::synthetic::lab(1_000).write_to(&mut bytes).expect("a vector can grow");
    let read = |bytes: &[u8]| peerscope_format::wire::Image::read(&mut std::io::Cursor::new(bytes)).expect("a trace");
    let (folder, start) =
        (tempfile::tempdir().expect("a folder"), read(&bytes).0.chunks.last().expect("a chunk").offset);
    let path = folder.path().join("cut.pscope");
    for cut in (start as usize + 1..).take(40) {
        std::fs::write(&path, &bytes[..cut]).expect("written");
        let (_, problems) = super::read(std::slice::from_ref(&path)).expect("a trace");
        let kinds: Vec<_> = problems.iter().map(|problem| problem.kind).collect();
        assert_eq!(kinds, [ProblemKind::Truncated, ProblemKind::CutOff], "{problems:?}");
    }
}

#[test]
fn logs_whose_dates_lack_the_year_are_merged_by_their_days() {
    let folder = tempfile::tempdir().expect("a place for files");
    let paths = ["node1.log", "node2.log"].map(|name| folder.path().join(name));
    for [later, earlier] in [["0303", "0302"], ["0101", "1231"]] {
        fs::write(&paths[0], format!("I{later} 09:00:00.000000 81 raft.go:1] second\n")).expect("written");
        fs::write(&paths[1], format!("I{earlier} 10:00:00.000000 81 raft.go:1] first\n")).expect("written");
        let (trace, _) = read(&paths).expect("two logs");
        let times = Vec::from_iter(trace.events().map(|event| (event.source().0, event.ts() / 3_600_000_000_000)));
        assert_eq!(times, [(1, 10), (0, 33)]);
    }
}

#[test]
fn the_parts_of_a_long_log_have_the_events_of_the_whole() {
    let folder = tempfile::tempdir().expect("a place for files");
    let path = folder.path().join("long.log");
    let line = |at: usize| format!("2026/03/02 10:00:00.{at:06} S{} T1 {}\n", at % 3, "beat ".repeat(200));
    fs::write(&path, String::from_iter((0..1500).map(line))).expect("written");
    let heads = |trace: &Trace| Vec::from_iter(trace.events().map(|event| (event.ts(), event.field::<u64>("line"))));
    let parts = Vec::from_iter(Stream::open(&path, &[]).expect("a long log").map(|part| part.expect("a part")));
    let whole = open(std::slice::from_ref(&path)).expect("a log");
    assert_eq!(Vec::from_iter(parts.iter().flat_map(|part| heads(&part.trace))), heads(&whole.trace));
    assert!(parts.len() > 1);
    assert_eq!(Vec::from_iter(parts.iter().flat_map(|part| part.notes.clone())), whole.notes);

    fs::write(&path, line(0)).expect("written");
    assert!(Stream::open(&path, &[]).is_none());
}

#[test]
fn a_log_in_which_few_lines_have_the_zone_is_merged_with_any_other() {
    let folder = tempfile::tempdir().expect("a place for files");
    let paths = ["node1.log", "node2.log"].map(|name| folder.path().join(name));
    let mixed = "2026/03/02 10:00:01 a\n2026/03/02 10:00:03 b\n2026-03-02T10:00:05-0700 [INFO] c\n";
    fs::write(&paths[0], mixed).expect("written");
    for other in ["2026/03/02 10:00:02 d\n", "2026-03-02T10:00:02-0700 [INFO] d\n", "2026-03-02T17:00:02Z [INFO] d\n"] {
        fs::write(&paths[1], other).expect("written");
        let (trace, _) = read(&paths).expect("two logs");
        assert_eq!(String::from_iter(trace.events().filter_map(|it| it.field::<&str>("msg"))), "adbc", "{other}");
    }
}

#[test]
fn a_line_without_a_zone_keeps_its_time_after_a_long_pause() {
    let folder = tempfile::tempdir().expect("a place for files");
    let path = folder.path().join("node1.log");
    let zoned = |second| format!("2026-03-02T10:00:0{second}-0700 [INFO] zoned\n");
    let text = [&zoned(0), &zoned(1), "2026/03/02 10:00:02 near\n", &zoned(3), "2026/03/04 10:00:00 far\n"].concat();
    fs::write(&path, text).expect("written");
    let (trace, _) = read(&[path]).expect("a log");
    assert_eq!(Vec::from_iter(trace.events().map(|event| event.ts() / 1_000_000_000)), [0, 1, 2, 3, 2 * 86_400]);
}
