//! Tests of following a trace file while it is being written. Reading it incrementally must give the same events as
//! reading the finished file.

use std::fs::{self, File};
use std::io::{Seek, SeekFrom, Write};

use peerscope_format::wire::{CHUNK_HEAD, Image, chunk_offset};

use super::*;
use crate::read;
use crate::testing::synthetic::lab;

/// Simulates a recorder: it locks a complete trace file, and commits its chunks step by step.
struct Growing {
    folder: tempfile::TempDir,
    writer: File,
    /// For each event chunk: its offset, its length, and the offsets at which its records end.
    chunks: Vec<(u64, usize, Vec<usize>)>,
}

impl Growing {
    fn new(image: &Image) -> Growing {
        let folder = tempfile::tempdir().expect("a folder");
        let mut whole = Vec::new();
        image.write_to(&mut whole).expect("writing to a Vec cannot fail");
        let mut writer = File::create(folder.path().join("run.pscope")).expect("a file");
        writer.lock().expect("the file is not locked");
        writer.write_all(&whole).expect("the write succeeds");
        let (again, _) = Image::read(&mut std::io::Cursor::new(whole)).expect("a trace");
        let ends = |chunk| {
            let mut records = again.records(chunk);
            std::iter::from_fn(|| records.next().map(|_| records.position())).collect::<Vec<_>>()
        };
        let chunks = again.chunks.iter();
        let chunks = chunks.map(|chunk| (chunk.offset - CHUNK_HEAD as u64, chunk.payload.len(), ends(chunk))).collect();
        let mut growing = Growing { folder, writer, chunks };
        (0..growing.chunks.len()).for_each(|chunk| growing.commit(chunk, 0));
        growing
    }

    fn path(&self) -> PathBuf {
        self.folder.path().join("run.pscope")
    }

    /// Commits the first `bytes` bytes of a chunk. Committing all of them seals it.
    fn commit(&mut self, chunk: usize, bytes: usize) {
        let (offset, all, _) = self.chunks[chunk];
        for (place, value) in [(chunk_offset::COMMITTED, bytes as u32), (chunk_offset::SEALED, (bytes == all).into())] {
            self.writer.seek(SeekFrom::Start(offset + place as u64)).expect("a place in the file");
            self.writer.write_all(&value.to_le_bytes()).expect("the write succeeds");
        }
    }
}

/// The message of a log event without arguments, or else the kind and the fields.
fn describe(event: crate::model::Event<'_>) -> String {
    let fields = Vec::from_iter(event.record().fields().map(|(name, _, value)| format!("{name}={value}")));
    match event.field::<&str>("msg") {
        Some(message) if fields.len() == 1 => message.to_owned(),
        _ => format!("{} {}", event.kind_name(), fields.join(" ")),
    }
}

/// The time and description of each event.
fn messages(trace: &Trace) -> Vec<(u64, String)> {
    trace.events().map(|event| (event.ts(), describe(event))).collect()
}

#[test]
fn incremental_reads_return_all_events() {
    let image = lab(20_000);
    let mut growing = Growing::new(&image);
    let mut run = Follow::new(growing.path());
    assert!(run.next(None).expect("a trace").is_empty());
    assert_eq!(run.writers(), Writers::Running);
    let mut all = Vec::new();
    // The chunks grow in turn and by uneven steps.
    for step in 1..=7 {
        for chunk in 0..growing.chunks.len() {
            let ends = &growing.chunks[chunk].2;
            let records = if step == 7 { ends.len() } else { (ends.len() * step / 7).saturating_sub(chunk) };
            let bytes = records.checked_sub(1).map_or(0, |last| ends[last]);
            growing.commit(chunk, bytes);
        }
        all.extend(messages(&run.next(None).expect("a trace")));
    }
    let (trace, _) = read::read(&[growing.path()]).expect("a trace");
    let mut expected = messages(&trace);
    expected.sort();
    all.sort();
    assert!(all.len() > 20_000 && all == expected, "{} events of {}", all.len(), expected.len());
    assert!(run.next(None).expect("a trace").is_empty(), "each once");
    assert_eq!(run.writers(), Writers::Running);
    drop(growing.writer);
    run.next(None).expect("a trace");
    assert_eq!(run.writers(), Writers::Ended);
}

/// Builds a trace from JSON `lines`, with a known start time from which the age of events is computed.
fn image_of(lines: &str) -> Image {
    let text = format!("{{\"peerscope\":1,\"unit\":\"ns\",\"meta\":{{\"monotonic_start\":1000}}}}\n{lines}");
    peerscope_format::json::read(&mut text.as_bytes()).expect("a trace").0
}

#[test]
fn events_are_held_back_until_they_are_a_little_old() {
    let image = image_of(
        r#"{"ts":1,"peer":1,"task":7,"kind":"task.begin","name":"ticker"}
{"ts":100000000,"peer":1,"task":7,"term":3,"kind":"log","msg":"old"}
{"ts":200000000,"peer":1,"task":7,"term":4,"kind":"log","msg":"young"}
{"ts":300000000,"peer":1,"task":7,"kind":"log","msg":"last"}
"#,
    );
    let mut growing = Growing::new(&image);
    let all = growing.chunks[0].1;
    growing.commit(0, all);
    let mut run = Follow::new(growing.path());
    let mut at = |ms: u64| {
        let trace = run.next(Some(1000 + ms * 1_000_000)).expect("a trace");
        let words = trace.events().map(|event| {
            let task = event.task().map(|task| trace.tasks().name(task).into_owned()).unwrap_or_default();
            let term = event.term().map(|term| term.0);
            (describe(event), task, term)
        });
        words.collect::<Vec<_>>()
    };
    let ticker = |what: &str, term| vec![(what.to_owned(), "ticker".to_owned(), term)];
    assert_eq!(at(40), [], "not even the first");
    let first = at(160);
    assert_eq!(first.len(), 2);
    assert_eq!(first[1], ticker("old", Some(3))[0]);
    assert_eq!(at(160), []);
    // The task and its name were recorded in events that an earlier call returned.
    assert_eq!(at(250), ticker("young", Some(4)));
    growing.writer.unlock().expect("it is locked");
    assert_eq!(at(251), ticker("last", None), "all events are returned once the writer has ended");
}

#[test]
fn a_file_may_come_later_and_an_invalid_one_is_reported() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("run.pscope");
    let mut run = Follow::new(&path);
    assert!(run.next(None).expect("it waits").is_empty());
    assert_eq!(run.writers(), Writers::NotYet);
    fs::write(&path, [0; 4096]).expect("a file");
    assert!(run.next(None).expect("its head is not written yet").is_empty());
    assert_eq!(run.writers(), Writers::NotYet);
    fs::write(&path, "{\"peerscope\":1}\n").expect("a file");
    let error = run.next(None).expect_err("it is of another form");
    assert!(error.to_string().contains("cannot be followed: not a Peerscope trace"), "{error}");

    // In a folder, the invalid file is ignored.
    let mut run = Follow::new(folder.path());
    assert!(run.next(None).expect("it waits").is_empty());
    let mut growing = Growing::new(&image_of("{\"ts\":5,\"task\":1,\"kind\":\"log\",\"msg\":\"here\"}\n"));
    let all = growing.chunks[0].1;
    growing.commit(0, all);
    fs::rename(growing.path(), folder.path().join("late.pscope")).expect("the same file system");
    assert_eq!(messages(&run.next(None).expect("a trace")), [(5, "here".to_owned())]);
    assert_eq!(run.files(), [folder.path().join("late.pscope")]);
}

#[test]
fn processes_are_in_the_order_of_their_starts_whatever_their_ids() {
    let folder = tempfile::tempdir().expect("a folder");
    for (name, start, message) in [("32767.pscope", 1000, "first"), ("301.pscope", 9000, "second")] {
        let header = format!(r#"{{"peerscope":1,"unit":"ns","meta":{{"monotonic_start":{start}}}}}"#);
        let text = format!("{header}\n{{\"ts\":5,\"task\":1,\"kind\":\"log\",\"msg\":\"{message}\"}}\n");
        let (image, _) = peerscope_format::json::read(&mut text.as_bytes()).expect("a trace");
        image.write_to(&mut File::create(folder.path().join(name)).expect("a file")).expect("the write succeeds");
    }
    let trace = Follow::new(folder.path()).next(None).expect("a trace");
    assert_eq!(messages(&trace), [(5, "first".to_owned()), (8005, "second".to_owned())]);
}

#[test]
fn damage_loses_only_the_unreadable_part() {
    let image = lab(3_000);
    let mut growing = Growing::new(&image);
    let (offset, all, _) = growing.chunks[0];
    growing.commit(0, all);
    // No shape has this number.
    growing.writer.seek(SeekFrom::Start(offset + CHUNK_HEAD as u64 + all as u64 / 2)).expect("a place");
    growing.writer.write_all(&[0xff; 9]).expect("the write succeeds");
    let mut run = Follow::new(growing.path());
    let first = run.next(None).expect("a trace").len();
    assert!(first > 0 && first < 3_000, "{first} events");
    assert!(run.next(None).expect("a trace").is_empty());
}

#[test]
fn growth_is_detected_without_decoding_events() {
    let mut growing = Growing::new(&lab(20_000));
    let paths = [growing.path()];
    let mut growth = read::Growth::new(&paths);
    let nothing = growth.look();
    assert!(nothing.goes_on);
    assert_eq!(growth.look(), nothing);
    let mut before = nothing.bytes;
    for chunk in 0..growing.chunks.len() {
        let (_, all, ends) = &growing.chunks[chunk];
        for bytes in [ends[0], *all] {
            growing.commit(chunk, bytes);
            let now = growth.look();
            assert!(now.bytes > before && now.goes_on, "{now:?}");
            before = now.bytes;
        }
    }
    // A new observer sees the same as one that has polled all along.
    assert_eq!(read::Growth::new(&paths).look(), growth.look());
    growing.writer.unlock().expect("it was locked");
    assert_eq!(growth.look(), read::Grown { bytes: before, goes_on: false });
}

#[test]
fn a_run_that_replaces_another_is_counted_from_its_start() {
    let folder = tempfile::tempdir().expect("a folder");
    let paths = [folder.path().join("run.pscope")];
    let write = |events: u64, pid: u64| {
        let mut image = lab(events);
        image.header.pid = Some(pid);
        image.write_to(&mut File::create(&paths[0]).expect("a file")).expect("the write succeeds");
    };
    write(20_000, 1);
    let mut growth = read::Growth::new(&paths);
    let before = growth.look();
    write(3_000, 2);
    let now = growth.look();
    assert_ne!(now.bytes, before.bytes);
    assert_eq!(now, read::Growth::new(&paths).look());
}

#[test]
fn missing_files_and_json_lines_may_grow() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("run.jsonl");
    let mut growth = read::Growth::new(&[folder.path().to_owned(), path.clone()]);
    assert_eq!(growth.look(), read::Grown { bytes: 0, goes_on: true });
    fs::write(&path, "{}\n").expect("the write succeeds");
    let begun = growth.look();
    fs::write(&path, "{}\n{}\n").expect("the write succeeds");
    let grown = growth.look();
    assert!(begun.bytes > 0 && grown.bytes > begun.bytes && grown.goes_on, "{begun:?} {grown:?}");
}

/// Appends to a file, which need not exist.
fn append(path: &Path, text: &str) {
    use std::io::Write;
    File::options().create(true).append(true).open(path).unwrap().write_all(text.as_bytes()).unwrap();
}

fn next_lines(run: &mut Follow) -> Vec<String> {
    let trace = run.next(None).expect("a part");
    let peer = |event: crate::model::Event<'_>| event.peer().map(|peer| trace.peers().name(peer)).unwrap_or_default();
    trace.events().filter_map(|event| Some(format!("{} {}", peer(event), event.field::<&str>("msg")?))).collect()
}

#[test]
fn a_folder_of_logs_is_followed_through_new_files_torn_lines_and_truncation() {
    let folder = tempfile::tempdir().expect("a folder");
    let [one, two] = ["node1.log", "node2.log"].map(|name| folder.path().join(name));
    let mut run = Follow::with_logs(&[folder.path().to_owned()], &[]);
    assert_eq!((next_lines(&mut run).len(), run.writers()), (0, Writers::NotYet));

    append(&one, "2026/03/02 10:00:02 second\n2026/03/02 10:00:03 th");
    append(&two, "2026/03/02 10:00:01 first\n");
    assert_eq!(next_lines(&mut run), ["2 first", "1 second"]);
    append(&one, "ird\n");
    assert_eq!(next_lines(&mut run), ["1 third"]);

    std::fs::write(&one, "2026/03/02 10:00:04 again\n").expect("written");
    assert_eq!(next_lines(&mut run), ["1 again"]);
    std::fs::copy(&one, one.with_extension("log.1")).expect("a copy");
    std::fs::write(&one, "2026/03/02 10:00:05 a longer run\n").expect("written");
    assert_eq!(next_lines(&mut run), ["1 a longer run"]);
    assert_eq!((next_lines(&mut run).len(), run.writers()), (0, Writers::Running));
    assert!(Follow::new(folder.path()).next(None).expect("a part").is_empty());
}

#[test]
fn json_lines_are_followed_until_their_process_ends() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("run.jsonl");
    append(&path, "{\"ts\":1,\"peer\":0,\"kind\":\"log\",\"msg\":\"up\"}\n");
    let mut run = Follow::with_logs(std::slice::from_ref(&path), &[]);
    assert_eq!((next_lines(&mut run), run.writers()), (vec!["0 up".to_owned()], Writers::Running));
    append(&path, "{\"ts\":2,\"kind\":\"process.end\",\"how\":\"exit 0\"}\n");
    assert_eq!((run.next(None).expect("a part").len(), run.writers()), (1, Writers::Ended));
}

#[test]
fn a_log_in_utf16_is_followed() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("node1.log");
    let text = "\u{feff}2026/03/02 10:00:01 first\n2026/03/02 10:00:02 second\n";
    let bytes = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    let mut run = Follow::with_logs(std::slice::from_ref(&path), &[]);
    for (length, expected) in [(bytes.len() - 5, "1 first"), (bytes.len(), "1 second")] {
        std::fs::write(&path, &bytes[..length]).expect("written");
        assert_eq!(next_lines(&mut run), [expected]);
    }
}
