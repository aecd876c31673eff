//! Tests the exit status of `check` for real processes that fail in various ways, or only seem to. Each is recorded
//! whole, in a full trace and in a ring.

use std::panic::catch_unwind;
use std::process::{abort, exit};
use std::sync::mpsc::channel;

use peerscope::sync::Mutex;
use peerscope::{Test, dprintf, invariant, thread};

use crate::common::{Stage, send};

/// Begins the names of this file's programs.
pub(crate) const PREFIX: &str = "failure: ";

/// Runs a program on a thread that belongs to no test, like the main thread of a server.
pub(crate) fn play(program: &str) {
    let program = program[PREFIX.len()..].to_owned();
    let _ = std::thread::spawn(move || serve(&program)).join();
}

#[expect(clippy::disallowed_methods, reason = "these programs end without saying how")]
fn serve(program: &str) -> ! {
    let balance = Mutex::named("balance", 0);
    let check = |broken: bool| {
        let _held = balance.lock().unwrap();
        invariant!("balanced", !broken);
    };
    let glance = |broken: bool| invariant!("balanced", !broken);
    check(false);
    if program == "glances during an update" {
        glance(false);
    }
    overflow();
    match program {
        "violates an invariant" => check(true),
        "violates an unlocked invariant" => _ = invariant!("sorted", false),
        "aborts at a violation" => {
            let _held = balance.lock().unwrap();
            glance(true);
            abort();
        }
        "glances during an update" => {
            let _held = balance.lock().unwrap();
            thread::scope(|scope| _ = scope.spawn(|| glance(true)));
        }
        "catches a panic" => _ = catch_unwind(|| panic!("boom")),
        "catches a panic and aborts" => {
            let _ = catch_unwind(|| panic!("boom"));
            dprintf!(log, "gives up");
            abort();
        }
        "exits in a panic hook" => {
            let before = std::panic::take_hook();
            std::panic::set_hook(Box::new(move |panic| {
                before(panic);
                exit(1);
            }));
            panic!("boom");
        }
        "is killed while a thread unwinds" => {
            let (unwinds, has_unwound) = channel();
            thread::spawn(move || {
                let _last = Blocks(unwinds);
                let state = Mutex::named("state", ());
                let _held = state.lock();
                panic!("boom");
            });
            has_unwound.recv().unwrap();
            kill();
        }
        "loses an untracked thread" => {
            let _ = std::thread::spawn(|| panic!("boom")).join();
            kill();
        }
        "fails a test" => Test::begin("sums").end(Err("boom")),
        "exits like a failed test" => exit(101),
        "exits with its own status" => exit(7),
        "is killed" => kill(),
        "is killed long after a panic" => {
            let _ = thread::spawn(|| panic!("boom")).join();
            overflow();
            kill();
        }
        _ => unreachable!("{program}"),
    }
    exit(0)
}

/// Records more than a small trace can keep.
fn overflow() {
    for line in 0..40_000 {
        dprintf!(log, "line {line}");
    }
}

fn kill() -> ! {
    send(std::process::id() as i32, libc::SIGKILL);
    unreachable!("it was killed")
}

/// When dropped, it reports that and never returns.
struct Blocks(std::sync::mpsc::Sender<()>);

impl Drop for Blocks {
    fn drop(&mut self) {
        self.0.send(()).unwrap();
        loop {
            std::thread::park();
        }
    }
}

const WHOLE: (&str, &str) = ("PEERSCOPE_LIMIT", "1GiB");
const FULL: (&str, &str) = ("PEERSCOPE_LIMIT", "128KiB");
const RING: (&str, &str) = ("PEERSCOPE_RING", "128KiB");

/// Records the programs one after another as one run. Returns the status and the report of `check`.
fn check(programs: &[&str], (variable, size): (&str, &str)) -> (i32, String) {
    let stage = Stage::new();
    for program in programs {
        let mut command = stage.program(&format!("{PREFIX}{program}"), "traces/");
        command.env(variable, size).env("PEERSCOPE_RUN", "one").output().expect("it runs");
    }
    let output = stage.peerscope(&["check", "--verbose", "traces"]).output().expect("it runs");
    let report = String::from_utf8(output.stdout).expect("text");
    assert_eq!(report.contains("were lost"), (variable, size) != WHOLE, "{programs:?} {variable}: {report}");
    (output.status.code().expect("it exits"), report)
}

#[test]
fn a_recorded_failure_never_exits_with_0() {
    for (program, expected) in [
        ("violates an invariant", "`balanced` does not hold"),
        ("violates an unlocked invariant", "`sorted` does not hold"),
        ("aborts at a violation", "`balanced` does not hold"),
        ("exits in a panic hook", "panicked: boom"),
        ("fails a test", "test `sums` failed: boom"),
        ("exits like a failed test", "exited with status 101"),
    ] {
        for size in [WHOLE, FULL, RING] {
            // The next process ends well.
            let (status, report) = check(&[program, "catches a panic"], size);
            assert!(status == 1 && report.contains(expected), "{program}, {size:?}: {report}");
        }
    }
}

#[test]
fn a_thread_that_may_have_died_is_a_warning() {
    let dead = [WHOLE, FULL, RING].map(|size| ("loses an untracked thread", size));
    for (program, size) in dead.into_iter().chain([("is killed while a thread unwinds", WHOLE)]) {
        let (status, report) = check(&[program], size);
        let is_warning = report.contains("warning [task-panicked/1]") && report.contains("panicked: boom");
        assert!(status == 0 && is_warning, "{program}, {size:?}: {report}");
    }
}

#[test]
fn other_endings_are_no_failures() {
    for size in [WHOLE, FULL, RING] {
        let programs = ["is killed", "catches a panic", "catches a panic and aborts", "exits with its own status"];
        let (status, report) = check(&programs, size);
        assert_eq!(status, 0, "{size:?}: {report}");
    }
}

#[test]
fn a_check_that_is_made_without_the_lock_stays_unconfirmed_in_a_full_trace() {
    for size in [WHOLE, FULL] {
        let (status, report) = check(&["glances during an update"], size);
        assert!(status == 0 && report.contains("possibly temporary"), "{size:?}: {report}");
    }
}

#[test]
fn a_ring_that_may_have_overwritten_a_panic_is_not_called_clean() {
    let (_, report) = check(&["is killed long after a panic"], RING);
    assert!(report.contains("were lost"), "{report}");
}
