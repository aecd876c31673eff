//! Tests ring-buffer mode, in which a trace keeps only its latest events.
//!
//! The file must stay bounded however long the program runs, and be complete from some point on. It must also still
//! show the held locks and waits that began before that point.

use std::collections::BTreeSet;
use std::sync::Arc;

use peerscope::sync::{Mutex, Shared, mpsc};
use peerscope::{Builder, Peer, dprintf, event, thread};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::{Body, Kind};

use crate::common::stage::{hear, tell};
use crate::common::{Event, Stage, Trace, eventually};

const RING: u64 = 256 << 10;
const LINES: u64 = 30_000;

/// Returns the range of each thread's line numbers in the trace, and asserts that it has no gaps.
fn lines(trace: &Trace) -> Vec<(u64, std::ops::Range<u64>)> {
    let mut all: Vec<(u64, std::ops::Range<u64>)> = Vec::new();
    for event in trace.of_topic("log") {
        let (Some(Value::U64(number)), Some(Value::U64(talker))) = (event.arg("number"), event.arg("talker")) else {
            continue;
        };
        match all.iter_mut().find(|(other, _)| *other == talker) {
            Some((_, range)) => {
                assert_eq!(range.end, number, "talker {talker} has a hole");
                range.end += 1;
            }
            None => all.push((talker, number..number + 1)),
        }
    }
    all.sort_by_key(|(talker, _)| *talker);
    all
}

fn talk(talker: u64) {
    (0..LINES).for_each(|number| dprintf!("line {number} of {talker}"));
}

#[test]
fn the_latest_events_are_whole_and_the_others_are_counted() {
    const TALKERS: u64 = 3;
    let stage = Stage::new(|| {
        Builder::new("trace.pscope").ring(RING).start().expect("a trace begins");
        let talkers: Vec<_> = (0..TALKERS).map(|talker| thread::spawn(move || talk(talker))).collect();
        talkers.into_iter().for_each(|talker| talker.join().expect("it ends well"));
    })
    .untraced();
    let ended = stage.run();
    assert!(ended.status.success() && ended.stderr.is_empty(), "{}", ended.stderr);
    let trace = Trace::of(&stage.trace_file());
    let Body::Lost(lost) = trace.the(Kind::Lost).body() else { panic!("a loss") };
    // Per thread: spawn, begin, its lines, end, join, joined. Then the scenario's begin and end, and the process's end.
    let emitted = TALKERS * (LINES + 5) + 3;
    let kept = trace.events().len() as u64 - 1;
    assert_eq!(lost.events.map(|lost| lost + kept), Some(emitted), "{kept} kept");
    assert_eq!(trace.image.lost_events, 0);
    assert_eq!(trace.the(Kind::ProcessEnd).says(), "process.end how=exit 0");
    let last = lines(&trace);
    assert!(last.iter().all(|(_, range)| range.end == LINES), "each thread's last line is kept: {last:?}");
    assert!(kept > 5_000, "{kept} events in {RING} bytes");
    assert!(trace.bytes.len() as u64 <= RING + (160 << 10), "{} bytes", trace.bytes.len());
}

/// A ring's size does not depend on how many channels ever existed. Those in its events still have names.
#[test]
fn dropped_objects_do_not_grow_the_ring() {
    let stage = Stage::new(|| {
        let state = Mutex::named("state", 0);
        *state.lock().expect("nobody panics") += 1;
        for number in 0..LINES {
            let (sender, receiver) = mpsc::channel();
            sender.send(number).expect("the receiver is alive");
            assert_eq!(receiver.recv(), Ok(number));
        }
        *state.lock().expect("nobody panics") += 1;
    })
    .env("PEERSCOPE_RING", "256KiB");
    let trace = stage.record();
    assert!(trace.bytes.len() as u64 <= RING + (192 << 10), "{} bytes", trace.bytes.len());
    let lock = trace.lines_of("lock");
    assert_eq!(
        lock,
        ["lock.new lock=1 name=state data=true", "lock.acquire lock=1 seq=2", "lock.release lock=1 seq=2"]
    );
    let channels = trace.of_topic("chan");
    assert!(channels.len() > 5_000, "{} events", channels.len());
    let mut named = BTreeSet::new();
    for event in channels {
        let id = event.field::<u64>("chan").expect("every event names its channel");
        assert_eq!(event.kind() == Kind::ChanNew, named.insert(id), "{} comes first, and once", event.says());
    }
}

/// Names may be long, and objects that the program declares itself have no known lifetime.
#[test]
fn object_names_do_not_grow_the_file_without_bound() {
    type Answer = Result<Option<Vec<u64>>, Box<dyn std::error::Error + Send + Sync>>;
    let stage = Stage::new(|| {
        let (peer, term) = (Peer::new(1), Shared::named("term", 0));
        for number in 0..LINES {
            let (sender, _receiver) = mpsc::channel::<Vec<(Answer, Answer, Answer)>>();
            sender.send(Vec::new()).expect("the receiver is alive");
            event!(peer, LockNew, lock = number, name = "a lock of the program's own");
            term.set(number);
        }
    })
    .env("PEERSCOPE_RING", "256KiB");
    let trace = stage.record();
    assert!(trace.bytes.len() as u64 <= RING * 5 / 4 + (192 << 10), "{} bytes", trace.bytes.len());
    let channel = trace.lines_of("chan").pop().expect("the last one");
    assert!(channel.starts_with("chan.close"), "{channel}");
    let named = trace.of_topic("chan").into_iter().rfind(|event| event.kind() == Kind::ChanNew);
    assert!(named.is_some_and(|event| event.field::<&str>("name").is_some_and(|name| name.len() > 150)));
    let locks = trace.of_topic("lock");
    let is_there = |number: u64| locks.iter().any(|event| event.field::<u64>("lock") == Some(number));
    assert!(
        is_there(0) && !is_there(LINES / 2) && is_there(LINES - 1),
        "the first stay, and the last are not gone yet"
    );
    let last = LINES - 1;
    assert_eq!(trace.lines_of("var").pop(), Some(format!("var.write var=1 name=term value={last} version={LINES}")));
}

/// One task has held a lock, and another has waited for it, since long before the ring's oldest event.
fn stuck_since_before_the_ring(end: impl FnOnce() -> Trace) {
    let trace = end();
    let lost = trace.the(Kind::Lost).field::<u64>("events");
    assert!(lost.is_some_and(|lost| lost > LINES), "the ring wrapped: {lost:?}");
    assert_eq!(
        trace.lines_of("lock"),
        ["lock.new lock=1 name=state", "lock.acquire lock=1 seq=1", "lock.wait lock=1"],
        "all other locks were released"
    );
    let of = |kind: Kind| trace.of_topic("lock").into_iter().find(|event| event.kind() == kind).expect("it is there");
    assert_eq!(of(Kind::LockAcquire).whose(), "//1.0");
    assert_eq!(of(Kind::LockWait).whose(), "//2.0");
    let before: Vec<_> = trace.events().iter().map(Event::kind).take_while(|kind| *kind != Kind::Lost).collect();
    assert_eq!(before, [Kind::LockNew], "declarations precede the loss, and holds follow it");
}

fn get_stuck() -> (Arc<Mutex<()>>, u64) {
    let lock = Arc::new(Mutex::named("state", ()));
    let in_peer = |number: u64, lock: Arc<Mutex<()>>| {
        thread::spawn(move || {
            let _in = Peer::new(number).enter();
            let _guard = lock.lock().expect("nobody panics");
            std::thread::park();
        });
    };
    in_peer(1, lock.clone());
    let path = peerscope::trace_path().expect("the scenario is recorded");
    eventually("the hold", || (Trace::of_slots(&path).count(Kind::LockAcquire) == 1).then_some(()));
    in_peer(2, lock.clone());
    eventually("the wait", || (Trace::of_slots(&path).count(Kind::LockWait) == 1).then_some(()));
    (lock, 3)
}

#[test]
fn blocked_tasks_are_known_after_the_ring_wraps() {
    let stage = Stage::new(|| {
        let (_lock, talker) = get_stuck();
        (0..5).for_each(|_| talk(talker));
        tell("look");
        hear();
    })
    .env("PEERSCOPE_RING", "256KiB");
    let mut actor = stage.start();
    assert_eq!(actor.heard(), "look");
    stuck_since_before_the_ring(|| Trace::of(&stage.trace_file()));
    actor.kill();
    stuck_since_before_the_ring(|| Trace::of(&stage.trace_file()));
}

#[test]
fn a_ring_can_be_read_while_it_wraps() {
    let stage = Stage::new(|| {
        for talker in 0..2 {
            thread::spawn(move || (0..u64::MAX).for_each(|number| dprintf!("line {number} of {talker}")));
        }
        hear();
    })
    .env("PEERSCOPE_RING", "256KiB");
    let actor = stage.start();
    let (mut rounds, mut before) = (0, 0);
    while rounds < 30 {
        // Events that were overwritten during the read are left out, and the rest have no gaps.
        let Ok(trace) = Trace::try_of(&stage.trace_file()) else { continue };
        let last = lines(&trace).iter().map(|(_, range)| range.end).max().unwrap_or(0);
        if last > before + 1_000 {
            (rounds, before) = (rounds + 1, last);
        }
    }
    actor.kill();
    lines(&Trace::of(&stage.trace_file()));
}

#[test]
fn an_invalid_size_is_reported_and_ignored() {
    let stage = Stage::new(|| dprintf!("here")).env("PEERSCOPE_RING", "lots").env("PEERSCOPE_LIMIT", "1MiB");
    let ended = stage.run();
    assert_eq!(
        ended.stderr,
        "peerscope: PEERSCOPE_RING: ignoring invalid size `lots`; expected a size such as 64MiB\n"
    );
    assert_eq!(Trace::of(&stage.trace_file()).lines(), ["log msg=here"]);
}
