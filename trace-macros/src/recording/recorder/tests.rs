//! Tests that need access to the recorder's internals. They check that recording an event acquires none of the
//! recorder's locks, and that the trace keeps space for its final event while the process exits.

use std::sync::mpsc;
use std::time::Duration;

use peerscope_format::header::TraceHeader;
use peerscope_format::wire::{ChunkRole, FILE_HEAD, FileHead, Overwritten, Tick};

use super::file::{CHUNK_SIZE, TraceFile};
use super::growing::Contents;
use super::{Builder, started};
use crate::sync::Mutex;
use crate::{Peer, dprintf, event, thread};

/// One thread holds all of the recorder's locks, and another still records events.
#[test]
fn no_event_waits_for_a_lock() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    Builder::new(folder.path().join("trace.pscope")).start().expect("a trace begins");
    let recorder = started().expect("it has begun");
    let (peer, state) = (Peer::new(1), Mutex::new(0_u64));
    let do_all = move || {
        let mut term = state.lock().expect("nobody panics");
        *term += 1;
        dprintf!(peer, vote, "term {term}, ask {} peers", 3, name = "candidate");
        event!(peer, Progress, of = 2, next = *term);
    };
    let (sender, receiver) = mpsc::channel();
    let (go_on, wait) = mpsc::channel();
    let talker = thread::spawn(move || {
        // Warm up: the first event of each call site, peer and thread may acquire locks.
        do_all();
        sender.send(()).expect("the receiver is alive");
        wait.recv().expect("it may go on");
        (0..50).for_each(|_| do_all());
        sender.send(()).expect("the receiver is alive");
    });
    receiver.recv().expect("it has begun");
    let locks = (recorder.definitions.lock(), recorder.pool(), recorder.slots.lock(), recorder.file.lock());
    go_on.send(()).expect("it waits");
    // The timeout expires only if the test fails.
    let has_done_it = receiver.recv_timeout(Duration::from_secs(60));
    drop(locks);
    assert_eq!(has_done_it, Ok(()), "an event waits for one of the recorder's locks");
    talker.join().expect("it ends well");
}

/// Fills a file of `limit` chunks until tick 100 and begins the exit. Another thread records until tick 200 before the
/// exiting one continues. Returns the latest overwritten tick.
fn exit_while_another_thread_records(limit: u64, ring: Option<u64>) -> u64 {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let head = FileHead {
        chunk_size: CHUNK_SIZE as u32,
        tick: Tick::Counter,
        header: TraceHeader::default(),
        lost_events: 0,
        lost_bytes: 0,
        chunks: None,
        newest: None,
        is_chained: true,
        overwritten: Overwritten::default(),
    };
    let bytes = |chunks: u64| FILE_HEAD as u64 + chunks * CHUNK_SIZE as u64;
    let path = folder.path().join("trace.pscope");
    let file = TraceFile::create(&path, &head, bytes(limit), ring.map(bytes), false).expect("a trace file");
    let fill = |ticks: u64| {
        if let Some(chunk) = file.take_chunk(ChunkRole::Events, (ticks, ticks)) {
            file.close_chunk(chunk, Contents { len: 0, records: 1, last_ticks: ticks });
        }
    };
    (1..=100).for_each(fill);
    file.reserve_exit_chunks();
    std::thread::scope(|scope| drop(scope.spawn(|| (101..=200).for_each(fill))));

    assert!(!file.is_full());
    assert!((0..2).all(|_| file.take_chunk(ChunkRole::Events, (201, 201)).is_some()), "no room for process.end");
    assert_eq!(u64::from(file.lock().used), ring.map_or(limit, |ring| 2 * ring) + 2);
    file.overwritten_until()
}

#[test]
fn a_ring_overwrites_nothing_that_was_recorded_during_the_exit() {
    assert_eq!(exit_while_another_thread_records(1000, Some(8)), 100);
}

#[test]
fn other_threads_do_not_take_the_chunks_reserved_for_the_exit() {
    assert_eq!(exit_while_another_thread_records(8, None), 0);
}
