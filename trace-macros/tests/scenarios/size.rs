//! Tests the limits on the size of a trace and of one event. Events that do not fit must be counted, so that recorded
//! and lost events add up to the total.

use std::collections::BTreeMap;

use peerscope::{Builder, LogEntry, Peer, Test, dprintf, invariant, log_append, thread};
use peerscope_format::value::{Entries, Value};
use peerscope_format::vocabulary::Kind;

use crate::common::stage::{Ended, hear, tell};
use crate::common::{Stage, Trace, recorded};

/// How often the program has said that its trace is full.
fn warnings(ended: &Ended) -> usize {
    ended.stderr.matches("trace.pscope has reached its size limit").count()
}

/// Fills a trace of 256 KiB with events, and the rest of its definitions with metadata.
fn fill() {
    (0..60_000).for_each(|number| dprintf!("line {number}"));
    (0..5_000_u64).for_each(|number| peerscope::meta("filler", number));
}

/// How many events of the trace contain all of `words`.
fn count(trace: &Trace, words: &[&str]) -> usize {
    trace.events().iter().map(|event| event.says()).filter(|says| words.iter().all(|word| says.contains(word))).count()
}

#[test]
fn a_full_trace_takes_failures_and_its_ending() {
    let stage = Stage::new(|| {
        // Ordinary events after a failure must not use up the space of the next.
        for _ in 0..6 {
            fill();
            invariant!("balanced", true);
            invariant!("balanced", false);
            thread::spawn(|| panic!("ledger is torn")).join().expect_err("it panics");
            Test::begin("audit").end(Err("wrong sum"));
        }
        std::process::exit(3);
    })
    .env("PEERSCOPE_LIMIT", "256KiB");
    assert_eq!(warnings(&stage.run()), 1);
    let trace = Trace::of(&stage.trace_file());
    assert_eq!((trace.count(Kind::Invariant), count(&trace, &["invariant", "holds=false"])), (6, 6));
    assert_eq!(count(&trace, &["panicked", "ledger is torn"]), 6);
    assert_eq!(count(&trace, &["task.end", "panic: ledger is torn"]), 6);
    assert_eq!(count(&trace, &["test.end", "wrong sum"]), 6);
    assert_eq!(trace.count(Kind::ProcessEnd), 1);
    assert!(trace.count(Kind::Log) < 60_000, "the trace was full before the first failure");
}

#[test]
fn floods_of_failures_are_bounded_and_leave_room_for_worse() {
    let stage = Stage::new(|| {
        let why = "x".repeat(1_000);
        fill();
        (0..100_000).for_each(|_| _ = invariant!("balanced", false));
        std::panic::catch_unwind(|| panic!("ledger is torn")).expect_err("it panics");
        (0..2_000).for_each(|_| Test::begin("audit").end(Err(&why)));
    })
    .env("PEERSCOPE_LIMIT", "256KiB");
    assert_eq!(warnings(&stage.run()), 1);
    let trace = Trace::of(&stage.trace_file());
    assert!((1_000..100_000).contains(&trace.count(Kind::Invariant)));
    assert_eq!(count(&trace, &["panicked", "ledger is torn"]), 1);
    assert!((100..2_000).contains(&trace.count(Kind::TestEnd)));
    assert_eq!(trace.count(Kind::ProcessEnd), 1);
    assert!(trace.bytes.len() <= (256 + 512) << 10, "{} bytes", trace.bytes.len());
}

#[test]
fn a_panic_in_a_full_trace_survives_a_kill() {
    let stage = Stage::new(|| {
        fill();
        std::thread::spawn(|| panic!("ledger is torn")).join().expect_err("it panics");
        tell("panicked");
        hear();
    })
    .env("PEERSCOPE_LIMIT", "256KiB");
    let mut actor = stage.start();
    assert_eq!(actor.heard(), "panicked");
    actor.kill();
    assert_eq!(count(&Trace::of(&stage.trace_file()), &["panicked", "ledger is torn"]), 1);
}

#[test]
fn beyond_the_size_limit_events_are_counted() {
    const LIMIT: u64 = 400_000;
    const TALKERS: u64 = 3;
    const LINES: u64 = 30_000;
    let stage = Stage::new(|| {
        Builder::new("trace.pscope").size_limit(LIMIT).start().expect("a trace begins");
        let talk = |talker: u64| move || (0..LINES).for_each(|number| dprintf!("line {number} of {talker}"));
        let talkers: Vec<_> = (0..TALKERS).map(|talker| thread::spawn(talk(talker))).collect();
        talkers.into_iter().for_each(|talker| talker.join().expect("it ends well"));
        // A call site, a thread and a peer that come too late to be defined.
        dprintf!("too late");
        thread::spawn(|| drop(Peer::new(1))).join().expect("it ends well");
    })
    .untraced();
    let ended = stage.run();
    assert!(ended.status.success() && warnings(&ended) == 1, "{}", ended.stderr);
    let trace = Trace::of(&stage.trace_file());

    // Per thread: spawn, begin, its lines, end, join, joined. The late thread has the same, with one peer instead of
    // lines. The main task has its begin, the late line, its end and the process's end.
    let emitted = TALKERS * (LINES + 5) + (1 + 5) + 4;
    assert_eq!(trace.events().len() as u64 + trace.image.lost_events, emitted);
    assert!(trace.image.lost_events > 0 && trace.image.lost_bytes > 0);
    // The start of the late peer takes one chunk beyond the limit.
    assert!(trace.bytes.len() as u64 <= LIMIT + (32 << 10), "{} bytes", trace.bytes.len());
    assert!(trace.bytes.len() as u64 > LIMIT - (64 << 10), "the file is filled first");
    let mut last: BTreeMap<u64, u64> = BTreeMap::new();
    for event in trace.of_topic("log") {
        let Some(Value::U64(number)) = event.arg("number") else { continue };
        assert!(last.insert(event.task(), number).is_none_or(|last| last < number), "still in order");
    }
}

#[test]
fn an_event_that_is_larger_than_a_chunk_is_counted_and_costs_no_other() {
    let trace = recorded(|| {
        dprintf!("before");
        let long = "x".repeat(8 << 10);
        dprintf!("{long} {long2} {}{}{}{}{}{}{}", long, long, long, long, long, long, long, long2 = long);
        dprintf!("after");
    });
    assert_eq!(trace.lines_of("log"), ["log msg=before", "log msg=after"]);
    assert_eq!(trace.image.lost_events, 1);
    assert!(trace.image.lost_bytes > 32_000, "its size is known: {}", trace.image.lost_bytes);
}

/// A restarted peer reads back a log of any length.
#[test]
fn a_long_log_becomes_several_events_that_follow_each_other() {
    let trace = recorded(|| {
        let peer = Peer::new(1);
        log_append!(peer, 7, (0..10_000).map(|index| LogEntry { term: 1, digest: index }));
        log_append!(peer, 1, (0..0).map(|index: u64| LogEntry { term: 1, digest: index }));
    });
    let appends: Vec<_> = trace.events().into_iter().filter(|event| event.kind() == Kind::LogAppend).collect();
    let (empty, pieces) = appends.split_last().expect("the last one has no entry");
    assert_eq!(empty.says(), "log.append first=1 entries=[]");
    assert!(pieces.len() > 10, "{} pieces", pieces.len());
    let mut next = 7;
    for piece in pieces {
        assert_eq!(piece.field::<u64>("first"), Some(next));
        next += piece.field::<Entries<'_>>("entries").expect("entries").len() as u64;
    }
    assert_eq!((next, trace.image.lost_events), (10_007, 0));
}

/// A list's maximum length must not overflow, because the recorder relies on it.
#[test]
fn a_huge_list_of_zero_sized_items_is_counted_as_lost() {
    let trace = recorded(|| {
        let peer = Peer::new(1);
        let list: Vec<[u64; 0]> = vec![[]; usize::MAX / 8];
        peerscope::fault!(peer, "delay", list);
        peerscope::apply!(peer, 1, 1, vec![1_u8; 3_000]);
    });
    assert_eq!(trace.image.lost_events, 1);
    assert_eq!(trace.count(Kind::Apply), 1, "a list of bytes is no longer than it is");
}
