//! Tests the trace after each way in which a process can end, such as an exit, a panic, an abort or a stack overflow.
//! All recorded events must be in the file, and the trace must show whether the process ended normally.

use peerscope::{dprintf, thread};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;

use crate::common::stage::{hear, tell};
use crate::common::{Stage, Trace, recorded};

#[test]
fn an_exit_is_recorded() {
    let stage = Stage::new(|| {
        dprintf!("before the end");
        std::process::exit(259);
    });
    assert_eq!(stage.run().status.code(), Some(3));
    let trace = Trace::of(&stage.trace_file());
    assert_eq!(trace.lines_of("log"), ["log msg=before the end"]);
    assert_eq!(trace.lines_of("process"), ["process.end how=exit 3"], "the status as the system passes it on");
}

/// A detached task keeps running while the process exits. Its events then come after the end of the trace.
#[test]
fn events_after_the_end_do_not_count_as_lost() {
    extern "C" fn speaks_late() {
        dprintf!("too late");
    }
    let stage = Stage::new(|| {
        // SAFETY: the function is valid until the exit. It runs after the recorder's hook, which registers later.
        assert_eq!(unsafe { libc::atexit(speaks_late) }, 0);
        dprintf!("before the end");
    });
    let trace = stage.record();
    assert_eq!(trace.lines_of("log"), ["log msg=before the end"]);
    let file = std::fs::read(stage.trace_file()).expect("the trace");
    let head = peerscope_format::wire::FileHead::decode(&file).expect("a head");
    assert_eq!(head.lost_events, 0);
}

#[test]
fn a_return_from_main_is_recorded() {
    let scenario = || dprintf!("before the end");
    let stage = Stage::returning(&scenario);
    if stage.plays() {
        return scenario();
    }
    let trace = stage.record();
    assert_eq!(trace.lines_of("log"), ["log msg=before the end"]);
    assert_eq!(trace.lines_of("process"), ["process.end how=exit 0"]);
}

#[test]
fn an_end_by_panic_is_recorded() {
    let stage = Stage::new(|| {
        dprintf!("before the end");
        panic!("the end");
    });
    let ended = stage.run();
    assert_eq!(ended.status.code(), Some(101));
    assert!(ended.stderr.contains("the end"), "{}", ended.stderr);
    let trace = Trace::of(&stage.trace_file());
    let panicked = "log msg=panicked: {message} args={message: \"the end\"}";
    assert_eq!(trace.lines_of("log"), ["log msg=before the end", panicked]);
    assert_eq!(trace.lines_of("process"), ["process.end how=exit 101"]);
}

#[test]
fn an_abort_records_no_end_but_keeps_earlier_events() {
    let stage = Stage::new(|| {
        (0..5_000).for_each(|number| dprintf!("line {number}"));
        #[allow(clippy::disallowed_methods, reason = "this is about an end that says nothing")]
        std::process::abort();
    });
    assert_eq!(stage.run().status.code(), None, "a signal ended it");
    let trace = Trace::of(&stage.trace_file());
    assert_eq!(trace.of_topic("log").len(), 5_000);
    assert_eq!(trace.count(Kind::ProcessEnd), 0);
}

/// The overflow may happen in the middle of a record.
#[test]
fn a_stack_overflow_loses_no_event() {
    fn go_deeper(depth: u64) {
        let frame = [depth; 8];
        dprintf!("level {depth}");
        if depth < u64::MAX {
            go_deeper(depth + 1);
        }
        // Use the frame after the call, so that the compiler cannot turn the recursion into a loop.
        std::hint::black_box(&frame);
    }
    let stage = Stage::new(|| go_deeper(0));
    let ended = stage.run();
    assert_eq!(ended.status.code(), None, "a signal ended it");
    assert!(ended.stderr.contains("overflowed its stack"), "the previous handler still runs: {}", ended.stderr);
    let trace = Trace::of(&stage.trace_file());
    let levels: Vec<_> = trace.of_topic("log").iter().map(|line| line.arg("depth")).collect();
    let expected = (0..levels.len() as u64).map(|depth| Some(Value::U64(depth)));
    assert!(levels.len() > 1_000 && levels.iter().cloned().eq(expected), "{} levels", levels.len());
}

#[test]
fn an_exit_that_skips_the_exit_handlers_records_no_end() {
    let stage = Stage::new(|| {
        dprintf!("before the end");
        // SAFETY: this ends the process without running any exit handlers.
        unsafe { libc::_exit(0) };
    });
    let trace = stage.record();
    assert_eq!(trace.lines(), ["log msg=before the end"]);
    assert_eq!(trace.count(Kind::ProcessEnd), 0);
}

#[test]
fn a_process_that_waits_can_be_read_and_killed() {
    let stage = Stage::new(|| {
        dprintf!("before the wait");
        tell("waiting");
        hear();
    });
    let mut actor = stage.start();
    assert_eq!(actor.heard(), "waiting");
    assert_eq!(Trace::of(&stage.trace_file()).lines(), ["log msg=before the wait"]);
    actor.kill();
    assert_eq!(Trace::of(&stage.trace_file()).lines(), ["log msg=before the wait"]);
}

#[test]
fn a_process_without_events_still_records_its_end() {
    let trace = recorded(|| assert!(peerscope::is_recording()));
    let says: Vec<_> = trace.events().iter().map(crate::common::Event::says).collect();
    assert_eq!(says, ["process.end how=exit 0"]);
    assert_eq!(trace.events()[0].whose_task(), None, "the end of the process belongs to no task");
}

/// A short run fills no chunk, so its partial chunks get their checksums when the process ends.
#[test]
fn damage_in_the_trace_of_a_process_that_ended_is_noticed_wherever_it_lies() {
    use peerscope_format::wire::{CHUNK_HEAD, ChunkHead, FILE_HEAD, FileHead, Image};
    let stage = Stage::new(|| {
        dprintf!("main {}", 1);
        thread::spawn(|| dprintf!("thread {}", 2)).join().expect("it ends well");
    });
    stage.run_ok();
    let whole = std::fs::read(stage.trace_file()).expect("the trace");
    let chunk_size = FileHead::decode(&whole).expect("a head").chunk_size as usize;
    let mut flipped = 0;
    for chunk in (FILE_HEAD..whole.len()).step_by(chunk_size) {
        let head = whole[chunk..chunk + CHUNK_HEAD].try_into().expect("a head");
        let Some(head) = ChunkHead::decode(&head, chunk_size as u32).expect("a whole head") else { continue };
        for byte in chunk + CHUNK_HEAD..chunk + CHUNK_HEAD + head.committed as usize {
            let mut damaged = whole.clone();
            damaged[byte] ^= 4;
            let (_, problems) = Image::read(&mut std::io::Cursor::new(damaged)).expect("the head is whole");
            assert!(!problems.is_empty(), "byte {byte}");
            flipped += 1;
        }
    }
    assert!(flipped > 200, "{flipped} bytes count");
}
