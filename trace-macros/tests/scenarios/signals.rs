//! Tests events that are emitted from signal handlers. Each must be recorded or counted as lost, and must not corrupt
//! the record that the signal interrupted.

use std::fs::File;
use std::io::Read as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use peerscope::dprintf;
use peerscope::sync::Mutex;
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{FILE_HEAD, FileHead};

use crate::common::Stage;

static HANDLED: AtomicU64 = AtomicU64::new(0);

/// Installs `handler` for `SIGUSR1`.
fn handle(handler: extern "C" fn(i32)) {
    // SAFETY: the handler does what the recorder's documentation calls safe.
    assert_ne!(unsafe { libc::signal(libc::SIGUSR1, handler as *const () as usize) }, libc::SIG_ERR);
}

/// Runs `work`, and interrupts its thread with signals until it is done.
fn interrupted(work: impl FnOnce()) {
    let done = Arc::new(AtomicBool::new(false));
    // SAFETY: the call only returns the current thread's id.
    let target = unsafe { libc::pthread_self() };
    let seen = done.clone();
    let sender = std::thread::spawn(move || {
        for number in 0.. {
            if seen.load(Ordering::Acquire) {
                break;
            }
            // SAFETY: the thread lives until this one has ended.
            unsafe { libc::pthread_kill(target, libc::SIGUSR1) };
            // Pause, or the target would go from one handler to the next and never make progress.
            (0..number % 128).for_each(|_| std::hint::spin_loop());
        }
    });
    work();
    done.store(true, Ordering::Release);
    sender.join().expect("it ends well");
}

/// How many events this process has counted as lost.
fn lost() -> u64 {
    let (path, mut head) = (peerscope::trace_path().expect("the scenario is recorded"), [0; FILE_HEAD]);
    File::open(path).and_then(|mut file| file.read_exact(&mut head)).expect("the trace can be read");
    FileHead::decode(&head).expect("a head").lost_events
}

#[test]
fn an_event_of_a_handler_is_recorded_or_counted_and_never_tears_another() {
    const RECORDED: u64 = 100;
    extern "C" fn handler(_: i32) {
        let number = HANDLED.fetch_add(1, Ordering::Relaxed);
        dprintf!("handled {number}");
    }
    let stage = Stage::new(|| {
        // Use the call site once first, so that it does not allocate inside the handler.
        handler(0);
        handle(handler);
        let lock = Mutex::named("state", ());
        interrupted(|| {
            for number in 0_u64.. {
                if number % 1_024 == 0 {
                    let (lost, handled) = (lost(), HANDLED.load(Ordering::Relaxed));
                    if handled < lost + RECORDED {
                        // On a busy machine, this lets the signaling thread run, but only between two events.
                        std::thread::yield_now();
                    } else if lost > 0 {
                        break;
                    }
                }
                dprintf!("line {number}: {}", &"xxxxxxxxxxxxxxxxxxxx"[..(number % 21) as usize]);
                if number % 16 == 0 {
                    drop(lock.lock().expect("nobody panics"));
                }
            }
        });
        dprintf!("all in all {}", HANDLED.load(Ordering::Relaxed));
    });
    let trace = stage.record();
    let (mut next, mut handled, mut all) = (0, 0, 0);
    for line in trace.of_topic("log") {
        let number = |name: &str| match line.arg(name) {
            Some(Value::U64(number)) => Some(number),
            _ => None,
        };
        match (line.field::<&str>("msg"), number("number"), number("0")) {
            (Some("handled {number}"), Some(_), _) => handled += 1,
            (Some("all in all {0}"), _, Some(count)) => all = count,
            (_, Some(number), _) => {
                assert_eq!(number, next, "no line is missing, and none is torn");
                assert_eq!(line.arg("0"), Some(Value::Text("x".repeat((number % 21) as usize))));
                next += 1;
            }
            other => panic!("{other:?} is nobody's line"),
        }
    }
    assert_eq!(handled + trace.image.lost_events, all);
    assert!(handled >= RECORDED && trace.image.lost_events > 0, "{handled} of {all} were recorded");
    assert_eq!(trace.count(Kind::LockAcquire), trace.count(Kind::LockRelease));
}

/// A handler must not wait for one of the recorder's locks that the interrupted code holds.
#[test]
fn a_handler_does_not_wait_for_the_code_that_it_interrupted() {
    extern "C" fn handler(_: i32) {
        dprintf!("handled");
    }
    let stage = Stage::new(|| {
        let peers = [1, 2].map(peerscope::Peer::new);
        for peer in &peers {
            let _in = peer.enter();
            handler(0);
        }
        handle(handler);
        interrupted(|| {
            for number in 0..20_000_u64 {
                // Switching peers forces a context lookup each time, under a lock that `meta` takes too.
                let _in = peers[number as usize % 2].enter();
                peerscope::meta("number", number);
            }
        });
    });
    stage.record();
}

/// A handler that forks may have interrupted a record. The child must not finish it in the parent's file.
#[test]
fn a_handler_may_fork() {
    const LINES: u64 = 100_000;
    extern "C" fn handler(_: i32) {
        if HANDLED.fetch_add(1, Ordering::Relaxed) >= 200 {
            return;
        }
        // SAFETY: the child only records an event and exits.
        unsafe {
            let child = libc::fork();
            if child == 0 {
                dprintf!("a child of the handler");
                dprintf!("which goes on");
                libc::_exit(0);
            }
            libc::waitpid(child, std::ptr::null_mut(), 0);
        }
    }
    let stage = Stage::new(|| {
        dprintf!("begin");
        handle(handler);
        interrupted(|| (0..LINES).for_each(|number| dprintf!("line {number}")));
    });
    let trace = stage.record();
    let numbers: Vec<_> = trace.of_topic("log").iter().filter_map(|line| line.arg("number")).collect();
    assert!(numbers.into_iter().eq((0..LINES).map(Value::U64)), "every line is there, in its order");
}
