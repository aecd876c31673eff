//! Tests the recorder when its trace file fails, for example because the disk is full or the file is truncated. The
//! program must continue, and lost events must be counted or reported.

use std::fs;
use std::path::PathBuf;

use peerscope::{dprintf, thread};
use peerscope_format::vocabulary::Kind;

use crate::common::stage::{Ended, hear, tell};
use crate::common::{Stage, Trace};

/// The number of lines per thread. They need more than the first stretch of the file.
const LINES: u64 = 150_000;

fn talk() {
    let talk = |talker: u64| move || (0..LINES).for_each(|number| dprintf!("line {number} of {talker}"));
    let talkers: Vec<_> = (0..2).map(|talker| thread::spawn(talk(talker))).collect();
    talkers.into_iter().for_each(|talker| talker.join().expect("it ends well"));
}

/// Makes this system call fail with `error`, for this thread and the threads that it spawns later.
fn refuse(call: libc::c_long, error: i32) {
    let step = |code: u32, jt, jf, k| libc::sock_filter { code: code as u16, jt, jf, k };
    let mut steps = [
        // The number of the call is the first word of what the filter sees.
        step(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0, 0),
        step(libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K, 0, 1, call as u32),
        step(libc::BPF_RET | libc::BPF_K, 0, 0, libc::SECCOMP_RET_ERRNO | error as u32),
        step(libc::BPF_RET | libc::BPF_K, 0, 0, libc::SECCOMP_RET_ALLOW),
    ];
    let program = libc::sock_fprog { len: steps.len() as u16, filter: steps.as_mut_ptr() };
    // SAFETY: the kernel copies the program.
    unsafe {
        assert_eq!(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
        assert_eq!(libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, &raw const program), 0);
    }
}

/// Asserts that every event of `talk` is in the trace or counted as lost, and that many are in the trace.
fn assert_counted(trace: &Trace) {
    let lost = trace.image.lost_events;
    let found = trace.events().len() as u64;
    // Per thread: spawn, begin, its lines, end, join, joined. Then the scenario's begin and end, and the process's end.
    assert_eq!(found + lost, 2 * (LINES + 5) + 3, "{lost} lost");
    assert!(lost > 0 && found > 5_000, "{lost} lost, {found} there");
}

fn assert_said_once(ended: &Ended, what: &str) {
    assert!(ended.status.success(), "the program continues: {} {}", ended.status, ended.stderr);
    assert!(ended.stderr.lines().count() == 1 && ended.stderr.contains(what), "{}", ended.stderr);
}

#[test]
fn a_file_system_that_cannot_preallocate_costs_nothing_but_time() {
    let stage = Stage::new(|| {
        refuse(libc::SYS_fallocate, libc::EOPNOTSUPP);
        talk();
    });
    let ended = stage.run();
    assert!(ended.status.success() && ended.stderr.is_empty(), "{}", ended.stderr);
    let trace = Trace::of(&stage.trace_file());
    assert_eq!((trace.count(Kind::Log) as u64, trace.image.lost_events), (2 * LINES, 0));
}

#[test]
fn out_of_disk_when_the_file_must_grow() {
    for call in [libc::SYS_fallocate, libc::SYS_pwritev] {
        let stage = Stage::new(|| {
            assert!(peerscope::is_recording());
            let call = std::env::var("CALL").expect("which call fails").parse().expect("a number");
            // The first stretch already exists. For `pwritev`, fill part of it before the failures start.
            if call == libc::SYS_pwritev {
                (0..5_000).for_each(|_| dprintf!("early"));
            }
            refuse(call, libc::ENOSPC);
            talk();
        })
        .env("CALL", call.to_string());
        assert_said_once(&stage.run(), "cannot grow: No space left on device");
        let trace = Trace::of(&stage.trace_file());
        if call == libc::SYS_fallocate {
            assert_counted(&trace);
        } else {
            assert!(trace.image.lost_events > LINES && trace.count(Kind::Log) >= 5_000);
        }
    }
}

#[test]
fn out_of_address_space() {
    let stage = Stage::new(|| {
        assert!(peerscope::is_recording());
        // Allocate the threads' stacks before limiting the address space.
        thread::spawn(|| ()).join().expect("it ends well");
        let pages = fs::read_to_string("/proc/self/statm").expect("a system with /proc");
        let pages: u64 = pages.split(' ').next().and_then(|pages| pages.parse().ok()).expect("a number");
        let room = pages * 4096 + (40 << 20);
        let limit = libc::rlimit { rlim_cur: room, rlim_max: room };
        // SAFETY: the pointer leads to a valid `rlimit`.
        assert_eq!(unsafe { libc::setrlimit(libc::RLIMIT_AS, &raw const limit) }, 0);
        // Use up the address space that the recorder would need.
        // SAFETY: these are new mappings that nothing uses.
        let taken = (0..64).filter(|_| unsafe {
            let (access, sort) = (libc::PROT_NONE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
            libc::mmap(std::ptr::null_mut(), 1 << 20, access, sort, -1, 0) != libc::MAP_FAILED
        });
        assert!(taken.count() < 64, "the limit holds");
        (0..2 * LINES).for_each(|number| dprintf!("line {number}"));
    });
    assert_said_once(&stage.run(), "cannot grow: Cannot allocate memory");
    let trace = Trace::of(&stage.trace_file());
    assert!(trace.image.lost_events > 10_000 && trace.count(Kind::Log) > 5_000);
}

/// Events are lost and counted while the disk is full, and are recorded again afterwards.
#[test]
fn out_of_disk_for_a_while() {
    let stage = Stage::new(|| {
        assert!(peerscope::is_recording());
        // Only this thread and its children see a full disk.
        let full = thread::spawn(|| {
            refuse(libc::SYS_fallocate, libc::ENOSPC);
            talk();
        });
        full.join().expect("no panic");
        (0..LINES).for_each(|number| dprintf!(topic: recovered, "line {number}"));
    });
    assert_said_once(&stage.run(), "cannot grow: No space left on device");
    let trace = Trace::of(&stage.trace_file());
    let missing = 3 * LINES - trace.count(Kind::Log) as u64;
    assert!(missing > 10_000 && trace.image.lost_events >= missing, "{missing} lines are missing");
    let topic = peerscope_format::vocabulary::Common::Topic;
    let recovered =
        trace.events().iter().filter(|event| event.text(topic).is_some_and(|topic| topic == "recovered")).count();
    assert_eq!(recovered as u64, LINES);
}

#[test]
fn truncating_the_trace_file_does_not_crash_the_program() {
    for len in [0, 5_000, 200_000] {
        let stage = Stage::new(|| {
            (0..10_000).for_each(|number| dprintf!("line {number}"));
            tell("cut it");
            hear();
            talk();
        });
        let mut actor = stage.start();
        assert_eq!(actor.heard(), "cut it");
        let file = fs::File::options().write(true).open(stage.trace_file()).expect("the trace");
        file.set_len(len).expect("it is cut");
        actor.say("go on");
        assert_said_once(&actor.wait(), "was truncated or replaced");
        assert_eq!(file.metadata().expect("the file").len(), len, "the file does not grow");
    }
}

#[test]
fn a_replaced_trace_file_is_left_unchanged() {
    let stage = Stage::new(|| {
        dprintf!("begin");
        tell("replace it");
        hear();
        talk();
    });
    let mut actor = stage.start();
    assert_eq!(actor.heard(), "replace it");
    let thesis = "a thesis, copied to the wrong place. ".repeat(100);
    fs::write(stage.trace_file(), &thesis).expect("it is written");
    actor.say("go on");
    assert_said_once(&actor.wait(), "was truncated or replaced");
    assert_eq!(fs::read_to_string(stage.trace_file()).expect("a text"), thesis);
}

/// Causes a SIGBUS, by storing into a mapping of the program's own file beyond its end.
fn fault(path: PathBuf) {
    let file = fs::File::options().read(true).write(true).create_new(true).open(path).expect("a file");
    file.set_len(4096).expect("a page");
    let map = memmap2::MmapOptions::new().len(4096).map_raw(&file).expect("a mapping");
    file.set_len(0).expect("it is cut");
    // SAFETY: the mapping is valid. The fault from its missing file contents is intended.
    unsafe { map.as_mut_ptr().write_volatile(1) };
}

#[test]
fn a_sigbus_of_the_program_is_handled_as_without_the_recorder() {
    extern "C" fn handler(_: i32) {
        // SAFETY: `_exit` is async-signal-safe.
        unsafe { libc::_exit(42) };
    }
    let mut stage = Stage::new(|| {
        let case = std::env::var("CASE").expect("what to do");
        if case.starts_with("handled") {
            // SAFETY: the handler is async-signal-safe.
            unsafe { libc::signal(libc::SIGBUS, handler as *const () as usize) };
        }
        dprintf!("the recorder begins");
        match &*case {
            // SAFETY: a signal to this thread.
            "sent" | "handled, sent" => drop(unsafe { libc::raise(libc::SIGBUS) }),
            _ => fault("own".into()),
        }
        dprintf!("not reached");
    });
    for case in ["fault", "sent", "handled", "handled, sent"] {
        stage = stage.env("CASE", case);
        let mut ends = ["", "trace.pscope"].map(|trace| {
            let _ = fs::remove_file(stage.path("own"));
            stage.run_traced_as(trace).status.to_string()
        });
        assert_eq!(ends[0], ends[1], "{case}: as if nothing were recorded");
        let expected = if case.starts_with("handled") { "exit status: 42" } else { "signal: 7 (SIGBUS) (core dumped)" };
        // The standard library's own handler swallows a signal that was sent.
        if case != "sent" {
            assert_eq!(
                std::mem::take(&mut ends[0]).replace(" (core dumped)", ""),
                expected.replace(" (core dumped)", "")
            );
        }
        assert_eq!(Trace::of(&stage.trace_file()).lines()[0], "log msg=the recorder begins");
    }
}
