//! Tests recording across `fork` and `exec`. Each process that records must get its own trace file, and no file may
//! have two writers.

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use peerscope::sync::Mutex;
use peerscope::{Builder, Peer, dprintf, thread};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;

use crate::common::stage::tell;
use crate::common::{Event, Stage, Trace, eventually};

/// Runs `child` in a forked process that ends with `exit`. Asserts that it succeeds, and returns its id.
fn forked(child: impl FnOnce()) -> u32 {
    // SAFETY: the child uses only code that must work after a fork, which is what these tests check.
    forked_by(|| unsafe { libc::fork() }, child)
}

fn forked_by(fork: impl FnOnce() -> libc::pid_t, child: impl FnOnce()) -> u32 {
    let id = fork();
    assert!(id >= 0, "it forks");
    if id == 0 {
        let ends_well = std::panic::catch_unwind(std::panic::AssertUnwindSafe(child)).is_ok();
        // Avoid `std::process::exit`, which takes a lock that another thread may have held at the fork.
        // SAFETY: this runs the exit handlers, and never returns.
        unsafe { libc::exit(if ends_well { 0 } else { 9 }) }
    }
    let mut status = 0;
    // SAFETY: `status` outlives the call.
    assert_eq!(unsafe { libc::waitpid(id, &raw mut status, 0) }, id);
    assert_eq!(status, 0, "the child ends well");
    id as u32
}

/// The trace of process `id`, beside that of its parent.
fn trace_of(stage: &Stage, id: u32) -> Trace {
    Trace::of(&stage.path(&format!("trace.{id}.pscope")))
}

/// Returns the process ids that the scenario sent to the test.
fn ids(stage: &Stage) -> Vec<u32> {
    let mut actor = stage.start();
    let told = actor.heard();
    let ended = actor.wait();
    assert!(ended.status.success(), "{}", ended.stderr);
    assert!(ended.stderr.is_empty(), "{}", ended.stderr);
    told.split(' ').map(|id| id.parse().expect("an id")).collect()
}

#[test]
fn a_forked_child_has_a_file_of_its_own_and_knows_what_it_holds() {
    let stage = Stage::new(|| {
        let peer = Peer::new(1);
        let _in = peer.enter();
        let lock = Mutex::named("held", ());
        let held = lock.lock().expect("nobody panics");
        dprintf!("before the fork");
        let child = forked(|| {
            assert!(peerscope::is_recording());
            (0..10_000).for_each(|number| dprintf!("child's line {number}"));
            drop(held);
            thread::spawn(|| dprintf!("child's thread")).join().expect("it ends well");
            tell(&format!("{} {}", std::process::id(), forked(|| dprintf!("of the third generation"))));
        });
        dprintf!("after the fork of {child}");
    });
    let ids = ids(&stage);
    let parent = Trace::of(&stage.trace_file());
    let begin = ["peer.start how=fresh", "lock.new lock=1 name=held", "lock.acquire lock=1 seq=1"];
    let after = format!("log msg=after the fork of {{child}} args={{child: {}}}", ids[0]);
    assert_eq!(parent.lines()[..3], begin);
    assert_eq!(parent.lines()[3..], ["log msg=before the fork", "lock.release lock=1 seq=1", &after]);

    let child = trace_of(&stage, ids[0]);
    assert_eq!(child.of_topic("log").len(), 10_001);
    let others: Vec<_> = child.lines().into_iter().filter(|line| !line.starts_with("log")).collect();
    let own = ["lock.new lock=1 name=held", "lock.acquire lock=1 seq=1", "lock.release lock=1 seq=1"];
    assert_eq!(others[..3], own, "as the parent had them");
    assert_eq!(
        others[3..].iter().filter(|line| !line.contains("join")).collect::<Vec<_>>(),
        ["task.spawn child=2", "task.end how=ok"]
    );
    assert_eq!(child.lines_of("process"), ["process.end how=exit 0"]);
    assert!(child.of_topic("log")[..10_000].iter().all(|line| line.whose() == "//1.0"), "attributed to the same peer");
    let header = |trace: &Trace| (trace.image.header.pid, trace.image.header.meta("parent").cloned());
    assert_eq!(header(&child), (Some(ids[0].into()), parent.image.header.pid.map(Value::U64)));
    assert_eq!(child.image.header.monotonic_start(), parent.image.header.monotonic_start(), "their times are the same");
    assert!(child.of_topic("log")[0].ticks > parent.of_topic("log")[0].ticks);

    let grandchild = trace_of(&stage, ids[1]);
    assert_eq!(grandchild.lines_of("log"), ["log msg=of the third generation"]);
    assert_eq!(header(&grandchild), (Some(ids[1].into()), Some(Value::U64(ids[0].into()))));
    assert_eq!(stage.files().len(), 3);
}

/// Apple silicon rejects mappings that are not aligned to 16 KiB.
#[cfg(target_os = "linux")]
#[test]
fn a_child_remaps_several_chunks_of_slots_in_whole_16_kib_pages() {
    const HOLDERS: usize = 100;
    let stage = Stage::new(|| {
        for _ in 0..HOLDERS {
            let hold_forever = || std::mem::forget(Box::leak(Box::new(Mutex::new(()))).lock());
            thread::spawn(hold_forever).join().expect("no panic");
        }
        let child = forked(|| {
            dprintf!("child");
            let maps = std::fs::read_to_string("/proc/self/maps").expect("a system with /proc");
            let own = maps.lines().filter(|line| line.ends_with(&format!(".{}.pscope", std::process::id())));
            let offsets: Vec<_> =
                own.filter_map(|line| u64::from_str_radix(line.split(' ').nth(2)?, 16).ok()).collect();
            assert!(offsets.len() > 1 && offsets.iter().all(|offset| offset % (16 << 10) == 0), "{maps}");
        });
        tell(&child.to_string());
    });
    let child = ids(&stage)[0];
    for path in [stage.trace_file(), stage.path(&format!("trace.{child}.pscope"))] {
        let holds = Trace::of(&path).lines().into_iter().filter(|line| line.starts_with("lock.acquire"));
        assert_eq!(holds.count(), HOLDERS);
    }
}

#[test]
fn a_child_uses_the_inherited_path_pattern_or_its_own_path() {
    let stage = Stage::new(|| {
        dprintf!("parent");
        let named = forked(|| dprintf!("child"));
        let placed = forked(|| Builder::new("other.pscope").meta("seed", 7_u64).start().expect("it begins"));
        let moved = forked(|| {
            std::env::set_current_dir("/").expect("a daemon does so");
            dprintf!("moved");
        });
        tell(&format!("{} {named} {placed} {moved}", std::process::id()));
    })
    .env("PEERSCOPE_TRACE", "run.%p.pscope");
    let ids = ids(&stage);
    assert_eq!(Trace::of(&stage.path(&format!("run.{}.pscope", ids[0]))).lines(), ["log msg=parent"]);
    assert_eq!(Trace::of(&stage.path(&format!("run.{}.pscope", ids[1]))).lines(), ["log msg=child"]);
    assert_eq!(Trace::of(&stage.path(&format!("run.{}.pscope", ids[3]))).lines(), ["log msg=moved"]);
    let placed = Trace::of(&stage.path("other.pscope")).image.header;
    assert_eq!((placed.pid, placed.meta("seed")), (Some(ids[2].into()), Some(&Value::U64(7))));
    assert_eq!(stage.files().len(), 4);
}

#[test]
fn a_child_without_events_leaves_no_file_and_unlocks_the_parent_trace() {
    let stage = Stage::new(|| {
        dprintf!("parent");
        forked(|| ());
        // With `pre_exec`, `Command` forks, and the child runs until it calls `exec`.
        let mut command = Command::new("true");
        // SAFETY: it does nothing.
        unsafe { command.pre_exec(|| Ok(())) };
        assert!(command.env_remove("PEERSCOPE_TRACE").status().is_ok_and(|status| status.success()));
        // SAFETY: a child that only waits, longer than its parent lives.
        let lives_on = unsafe { libc::fork() };
        if lives_on == 0 {
            // SAFETY: closing what the test reads, so that it does not wait for this process.
            assert!([0, 1, 2].iter().all(|stream| unsafe { libc::close(*stream) } == 0));
            eventually("the end of the test", || (!Path::new("here").exists()).then_some(()));
            // SAFETY: it ends the process.
            unsafe { libc::_exit(0) };
        }
    });
    std::fs::write(stage.path("here"), "").expect("a file");
    stage.run_ok();
    let file = std::fs::File::open(stage.trace_file()).expect("the trace");
    assert!(file.try_lock_shared().is_ok(), "the trace is no longer locked");
    std::fs::remove_file(stage.path("here")).expect("the file");
    assert_eq!(stage.files(), [stage.trace_file()]);
}

/// The parent's other threads do not exist in the child. They may have held any lock, or been in mid-record.
#[test]
fn a_process_may_fork_while_its_threads_record() {
    const FORKS: usize = 100;
    let stage = Stage::new(|| {
        let (done, locks) = (Arc::new(AtomicBool::new(false)), Arc::new(Mutex::named("shared", ())));
        let talkers: Vec<_> = (0..3_u64)
            .map(|talker| {
                let (done, locks) = (done.clone(), locks.clone());
                thread::spawn(move || {
                    let mut said = 0_u64;
                    while !done.load(Ordering::Relaxed) {
                        // Defining a new peer and lock each time takes the locks of the recorder's tables.
                        let _in = Peer::builder(said).cluster(talker).start().enter();
                        let own = Mutex::named("own", ());
                        let _both = (own.lock(), locks.lock());
                        dprintf!("line {said} of {talker}");
                        said += 1;
                        thread::spawn(|| ()).join().expect("it ends well");
                    }
                    said
                })
            })
            .collect();
        let children: Vec<_> = (0..FORKS)
            .map(|number| {
                let child = forked(|| {
                    let _in = Peer::new("child").enter();
                    dprintf!("child {number}");
                    drop(Mutex::named("of the child", ()).lock());
                });
                child.to_string()
            })
            .collect();
        done.store(true, Ordering::Relaxed);
        let said: u64 = talkers.into_iter().map(|talker| talker.join().expect("it ends well")).sum();
        dprintf!("they said {said}");
        tell(&children.join(" "));
    });
    let ids = ids(&stage);
    assert_eq!(ids.len(), FORKS);
    for (number, id) in ids.into_iter().enumerate() {
        let trace = trace_of(&stage, id);
        let lines = trace.lines();
        assert!(lines.contains(&format!("log msg=child {{number}} args={{number: {number}}}")), "{lines:?}");
        assert!(lines.iter().any(|line| line.ends_with("name=of the child")), "{lines:?}");
        assert_eq!(trace.count(Kind::ProcessEnd), 1);
    }
    let trace = Trace::of(&stage.trace_file());
    let Some(Value::U64(said)) = trace.of_topic("log").last().and_then(|last| last.arg("said")) else {
        panic!("a count")
    };
    assert_eq!(trace.of_topic("log").len() as u64, said + 1);
}

#[test]
fn a_lock_held_by_another_thread_at_the_fork_stays_held_in_the_child() {
    let stage = Stage::new(|| {
        let lock = Arc::new(Mutex::named("state", ()));
        let (held, path) = (lock.clone(), peerscope::trace_path().expect("it is recorded"));
        thread::Builder::new()
            .name("holder".into())
            .spawn(move || {
                let _held = held.lock().expect("nobody panics");
                std::thread::park();
            })
            .expect("a thread");
        eventually("the hold", || (Trace::of_slots(&path).count(Kind::LockAcquire) == 1).then_some(()));
        let child = forked(|| assert!(lock.try_lock().is_err(), "its holder does not exist here"));
        tell(&child.to_string());
    });
    let trace = trace_of(&stage, ids(&stage)[0]);
    let holder = trace.events().into_iter().find(|event| event.kind() == Kind::LockAcquire).expect("the hold");
    let of_holder: Vec<_> = trace.events().into_iter().filter(|event| event.task() == holder.task()).collect();
    assert_eq!(
        of_holder.iter().map(Event::says).collect::<Vec<_>>(),
        ["task.begin name=holder", "lock.new lock=1 name=state", "lock.acquire lock=1 seq=1"]
    );
}

/// A task that began before the fork ends in both processes, each in its own file.
#[test]
fn a_thread_that_forks_ends_twice() {
    let stage = Stage::new(|| {
        let thread = thread::spawn(|| {
            // SAFETY: the child uses only code that works after a fork.
            let child = unsafe { libc::fork() };
            dprintf!("goes on");
            child
        });
        // Only the parent has this joining thread. In the child, the process ends with its only thread.
        let child = thread.join().expect("it ends well");
        let mut status = 0;
        // SAFETY: `status` outlives the call.
        assert_eq!(unsafe { libc::waitpid(child, &raw mut status, 0) }, child);
        tell(&child.to_string());
    });
    let child = trace_of(&stage, ids(&stage)[0]);
    for trace in [Trace::of(&stage.trace_file()), child] {
        let own: Vec<_> = trace.events().into_iter().filter(|event| event.task() == 2).collect();
        assert_eq!(
            own.iter().map(Event::says).collect::<Vec<_>>(),
            ["task.begin", "log msg=goes on", "task.end how=ok"]
        );
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_child_by_a_bare_system_call_notices_and_records_nothing() {
    let stage = Stage::new(|| {
        dprintf!("parent");
        // SAFETY: as for `fork`. The raw system call bypasses the C library's fork handlers.
        let clone = || unsafe { libc::syscall(libc::SYS_clone, libc::SIGCHLD, 0, 0, 0, 0) as libc::pid_t };
        forked_by(clone, || {
            assert!(!peerscope::is_recording());
            (0..5_000).for_each(|number| dprintf!("child's line {number}"));
        });
        dprintf!("after");
    });
    stage.run_ok();
    assert_eq!(stage.files(), [stage.trace_file()]);
    assert_eq!(Trace::of(&stage.trace_file()).lines(), ["log msg=parent", "log msg=after"]);
}

#[test]
fn exec_keeps_the_old_trace_and_starts_a_new_one() {
    for pattern in ["trace.pscope", "run.%p.pscope", "run/"] {
        let stage = Stage::new(|| {
            let round: u32 = std::env::var("ROUND").map_or(0, |round| round.parse().expect("a number"));
            (0..3_000).for_each(|line| dprintf!("line {line} of round {round}"));
            if round < 2 {
                let mut args = std::env::args_os();
                let mut next = Command::new(args.next().expect("the program"));
                panic!("{}", next.args(args).env("ROUND", (round + 1).to_string()).exec());
            }
        })
        .traced_as(pattern);
        let ended = stage.run_ok();
        let folder = if pattern == "run/" { stage.path("run") } else { stage.path("") };
        let files: Vec<PathBuf> =
            std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("a file").path()).collect();
        let mut rounds: Vec<_> = files
            .iter()
            .map(|path| {
                let trace = Trace::of(path);
                assert_eq!(trace.image.header.pid, Some(ended.id.into()));
                let lines = trace.of_topic("log");
                let round = lines[0].arg("round");
                assert!(lines.len() == 3_000 && lines.iter().all(|line| line.arg("round") == round), "{path:?}");
                assert_eq!(trace.count(Kind::ProcessEnd), usize::from(round == Some(Value::U64(2))));
                format!("{round:?}")
            })
            .collect();
        rounds.sort();
        assert_eq!(rounds, [0, 1, 2].map(|round| format!("Some(U64({round}))")), "{files:?}");
    }
}
