//! End-to-end tests of the recorder, the `checked()` test guard and process supervision, using only features that every
//! operating system has. `.ci/platforms` runs them under Wine. Each test runs its own program in another process of
//! this binary.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, process};

use peerscope::sync::Mutex;
use peerscope::{Current, dprintf, event};
use peerscope_analyzer::testing::checked;
use peerscope_trace::read;
use tempfile::TempDir;

/// Set in a process that runs the program of a test; its value is passed to the program.
const ROLE: &str = "PLATFORMS_ROLE";

struct Stage(TempDir);

impl Stage {
    /// In a process that the test started, runs `program` and returns `None`.
    fn new(program: impl FnOnce(&str)) -> Option<Stage> {
        env::var(ROLE).map(|role| program(&role)).is_err().then(|| Stage(tempfile::tempdir().unwrap()))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn peerscope(&self, args: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_peerscope"));
        command.args(args.split(' ')).current_dir(self.0.path()).env("PEERSCOPE_CACHE", self.path("cache"));
        command
    }

    /// `peerscope ARGS -- PROGRAM`.
    fn supervise(&self, args: &str, role: &str) -> Command {
        let (mut command, program) = (self.peerscope(args), program(role));
        command.arg("--").arg(program.get_program()).args(program.get_args()).env(ROLE, role);
        command
    }

    /// For each trace in a directory, whether its process is alive.
    fn alive(&self, directory: &str) -> Vec<bool> {
        let files = read::files(&[self.path(directory)]).map(|(files, _)| files).unwrap_or_default();
        files.iter().map(|file| read::is_being_written(file)).collect()
    }
}

/// The program of the calling test.
fn program(role: &str) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args([std::thread::current().name().unwrap(), "--exact", "--nocapture"]).env(ROLE, role);
    command
}

/// Runs `command`, checks its status and that it prints `expected`, and returns all that it printed.
#[track_caller]
fn expect(mut command: Command, status: i32, expected: &str) -> String {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.code() == Some(status) && text.contains(expected), "{command:?}: {}\n{text}", output.status);
    text
}

#[track_caller]
fn eventually(condition: impl Fn() -> bool) {
    let begin = Instant::now();
    while !condition() {
        assert!(begin.elapsed() < Duration::from_secs(60), "timed out");
        std::thread::sleep(Duration::from_millis(10));
    }
}

fn deadlock() {
    let lock = Mutex::named("state", ());
    let _guards = (lock.lock(), lock.lock());
}

fn wait_for_stdin() {
    dprintf!("waiting");
    std::io::stdin().read_line(&mut String::new()).unwrap();
    dprintf!("done");
}

#[test]
fn run_returns_the_status_and_leaves_a_complete_trace() {
    let Some(stage) = Stage::new(|role| {
        // More than the first mapping holds.
        (0..2000).for_each(|number| dprintf!("line {number} {}", format!("{number:0900}")));
        if role == "exit" {
            process::exit(7);
        }
    }) else {
        return;
    };
    // The second run replaces the first trace.
    for (role, status) in [("return", 0), ("exit", 7)] {
        expect(stage.supervise("run -o run.pscope", role), status, "1 process recorded");
        let report = expect(stage.peerscope("check run.pscope"), 0, "");
        assert!(!report.contains("truncated"), "{role}: {report}");
        let events = expect(stage.peerscope("convert run.pscope -"), 0, "01999");
        assert_eq!(events.matches("\"process.end\"").count(), 1, "{role}");
    }
    expect(stage.peerscope("run -- no-such-program"), 127, "no-such-program");
}

#[test]
fn exiting_while_threads_record_does_not_hang() {
    let Some(stage) = Stage::new(|_| {
        let ready = std::sync::Barrier::new(3);
        std::thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn(|| {
                    dprintf!("started");
                    ready.wait();
                    // Each new peer needs the recorder's locks.
                    (0..2000).for_each(|id| dprintf!(peerscope::Peer::new(id), "new"));
                });
            }
            dprintf!("started");
            ready.wait();
            process::exit(0)
        })
    }) else {
        return;
    };
    expect(stage.supervise("soak -n 6 --time-limit 60s -o runs", "any"), 0, "6 runs");
    assert!(!stage.path("runs").exists());
}

#[test]
fn processes_share_a_clock() {
    let Some(stage) = Stage::new(|role| {
        if role == "read" {
            event!(Current, OpCall, client = 2, model = "register", op = "read");
            event!(Current, OpReturn, client = 2, outcome = "ok", result = 1);
            return;
        }
        for value in [1, 2] {
            event!(Current, OpCall, client = 1, model = "register", op = "write", args = value);
            event!(Current, OpReturn, client = 1, outcome = "ok");
        }
        expect(program("read"), 0, "1 passed");
    }) else {
        return;
    };
    expect(stage.supervise("run -o traces", "write"), 0, "2 processes recorded");
    expect(stage.peerscope("check traces"), 1, "error [not-linearizable");

    // Without the boot ID, the stale read cannot be proved.
    for (index, file) in read::files(&[stage.path("traces")]).unwrap().0.iter().enumerate() {
        let lines = String::from_utf8(stage.peerscope("convert").arg(file).arg("-").output().unwrap().stdout).unwrap();
        fs::write(stage.path(&format!("{index}.jsonl")), lines.replace("\"boot\"", "\"other\"")).unwrap();
    }
    expect(stage.peerscope("check --strict 0.jsonl 1.jsonl"), 3, "no common clock");
}

#[test]
fn a_reused_process_id_does_not_replace_a_trace_of_the_same_run() {
    let Some(stage) = Stage::new(|role| {
        std::io::stdin().read_line(&mut String::new()).unwrap();
        dprintf!("from {role}");
    }) else {
        return;
    };
    let start = |role, trace| {
        let mut command = program(role);
        command.env("PEERSCOPE_TRACE", stage.path(trace)).env("PEERSCOPE_RUN", "same");
        command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap()
    };
    start("first", "first.pscope").wait().unwrap();
    let (mut image, _) = read::image(&stage.path("first.pscope")).unwrap();
    let mut second = start("second", "traces/%p.pscope");
    image.header.pid = Some(second.id().into());
    fs::create_dir(stage.path("traces")).unwrap();
    image.write_to(&mut fs::File::create(stage.path(&format!("traces/{}.pscope", second.id()))).unwrap()).unwrap();
    second.wait().unwrap();
    assert!(expect(stage.peerscope("log traces"), 0, "from first").contains("from second"));
}

#[test]
fn a_trace_can_be_followed_while_it_is_recorded() {
    let Some(stage) = Stage::new(|_| wait_for_stdin()) else { return };
    let mut run = stage.supervise("run -o traces", "any").stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    eventually(|| stage.alive("traces") == [true]);
    // Windows refuses to read locked bytes. Wine does not, but it refuses to lock them again.
    #[cfg(windows)]
    {
        use std::os::windows::io::AsRawHandle;
        use windows_sys::Win32::Storage::FileSystem::LockFileEx;
        const SHARED_WITHOUT_WAITING: u32 = 1;
        let file = fs::File::open(&read::files(&[stage.path("traces")]).unwrap().0[0]).unwrap();
        // SAFETY: the handle is open and synchronous.
        let locked =
            unsafe { LockFileEx(file.as_raw_handle(), SHARED_WITHOUT_WAITING, 0, 1, 0, &mut Default::default()) };
        assert_ne!(locked, 0, "the recorder has locked the contents");
    }
    let mut log = stage.peerscope("log --follow traces").stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(log.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.contains("waiting")));
    assert!(run.wait().unwrap().success());
    assert!(lines.any(|line| line.contains("done")));
    assert!(log.wait().unwrap().success());
}

#[test]
fn checked_reads_the_trace_of_its_own_process() {
    let Some(stage) = Stage::new(|role| {
        let _checked = checked();
        for id in 0..role.parse::<u64>().unwrap() {
            let peer = peerscope::Peer::new(id);
            peerscope::term!(peer, 1_u64);
            peerscope::role!(peer, "leader");
        }
    }) else {
        return;
    };
    expect(program("1"), 0, "1 passed");
    expect(program("2"), 101, "two-leaders-in-term");
    expect(stage.supervise("test", "2"), 1, "two-leaders-in-term");
}

#[test]
fn test_finds_a_hang_in_a_grandchild_and_kills_it() {
    let Some(stage) = Stage::new(|role| match role {
        "parent" => drop(program("hang").status()),
        "hang" => deadlock(),
        _ => dprintf!("fine"),
    }) else {
        return;
    };
    expect(stage.supervise("test -v", "pass"), 0, "test result: ok");
    expect(stage.supervise("test --stall 200ms -o traces", "parent"), 1, "error [self-deadlock");
    eventually(|| stage.alive("traces") == [false]);
}

#[test]
fn soak_keeps_a_hung_run_and_resumes() {
    let Some(stage) = Stage::new(|_| match env::var("PEERSCOPE_SOAK_RUN").unwrap().as_str() {
        "2" => deadlock(),
        _ => dprintf!("fine"),
    }) else {
        return;
    };
    expect(stage.supervise("soak -n 2 -j 2 --stall 200ms -o runs", "any"), 1, "self-deadlock");
    expect(stage.supervise("soak -n 3 --resume -o runs", "any"), 1, "3 runs");
    for kept in ["runs/passed/1", "runs/2", "runs/passed/3"] {
        assert_eq!(stage.alive(kept), [false], "{kept}");
    }
}

#[cfg(any(target_os = "linux", windows))]
#[test]
fn run_reports_a_hang_and_takes_the_program_along_when_killed() {
    let Some(stage) = Stage::new(|_| deadlock()) else { return };
    let mut command = stage.supervise("run --stall 200ms -o traces", "any");
    let mut run = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(run.stderr.take().unwrap()).lines().map(Result::unwrap);
    let is_reported = lines.any(|line| line.contains("`state`"));
    run.kill().unwrap();
    run.wait().unwrap();
    assert!(is_reported);
    eventually(|| stage.alive("traces") == [false]);
}

#[cfg(any(target_os = "linux", windows))]
#[test]
fn run_lets_a_daemon_outlive_the_program() {
    let Some(stage) = Stage::new(|role| match role {
        "parent" => drop(program("daemon").spawn().unwrap()),
        _ => wait_for_stdin(),
    }) else {
        return;
    };
    let mut command = stage.supervise("run -o traces", "parent");
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(fs::File::create(stage.path("stderr")).unwrap());
    let mut run = command.spawn().unwrap();
    let stdin = run.stdin.take();
    assert!(run.wait().unwrap().success());
    let stderr = fs::read_to_string(stage.path("stderr")).unwrap();
    assert!(stderr.contains("still running"), "{stderr}");
    eventually(|| stage.alive("traces") == [true]);
    drop(stdin);
    eventually(|| stage.alive("traces") == [false]);
    expect(stage.peerscope("log traces"), 0, "done");
}

/// macOS discards a blocked SIGCHLD that has no handler, and `run` would then wait forever.
#[cfg(target_os = "linux")]
#[test]
fn run_has_a_handler_for_sigchld() {
    let Some(stage) = Stage::new(|_| {
        let status = fs::read_to_string(format!("/proc/{}/status", std::os::unix::process::parent_id())).unwrap();
        let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:\t")).unwrap();
        assert_eq!(u64::from_str_radix(caught, 16).unwrap() >> (libc::SIGCHLD - 1) & 1, 1);
    }) else {
        return;
    };
    expect(stage.supervise("run", "any"), 0, "1 passed");
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
fn supervision_works_with_the_system_calls_of_macos() {
    let Some(stage) = Stage::new(|role| match role {
        "parent" => drop(program("hang").status()),
        "hang" => deadlock(),
        _ => {
            let suspend = "kill -s STOP $PPID; sleep 0.3; kill -s CONT $PPID";
            assert!(Command::new("sh").args(["-c", suspend]).status().unwrap().success());
            dprintf!("resumed");
        }
    }) else {
        return;
    };
    let mut compiler = Command::new("cc");
    compiler
        .args([concat!(env!("CARGO_MANIFEST_DIR"), "/tests/platforms/as_macos.c"), "-o"])
        .arg(stage.path("as-macos"));
    expect(compiler, 0, "");
    let as_macos = |args, role| {
        let (mut outer, inner) = (Command::new(stage.path("as-macos")), stage.supervise(args, role));
        outer.arg(inner.get_program()).args(inner.get_args()).current_dir(stage.0.path());
        outer.envs(inner.get_envs().map(|(name, value)| (name, value.unwrap())));
        outer
    };
    expect(as_macos("test -v", "suspended"), 0, "test result: ok");
    expect(as_macos("run", "suspended"), 0, "1 process recorded");
    expect(as_macos("test --stall 200ms -o traces", "parent"), 1, "error [self-deadlock");
    eventually(|| stage.alive("traces") == [false]);
}

#[cfg(windows)]
#[test]
fn ctrl_break_is_not_recorded_as_a_normal_exit() {
    #[link(name = "kernel32", kind = "raw-dylib")]
    unsafe extern "system" {
        /// The console runs this on a new thread of each attached process.
        safe fn CtrlRoutine(event: usize) -> u32;
    }
    let Some(stage) = Stage::new(|_| {
        dprintf!("started");
        std::thread::spawn(|| CtrlRoutine(1)).join().unwrap();
    }) else {
        return;
    };
    stage.supervise("run -o run.pscope", "any").output().unwrap();
    assert!(!expect(stage.peerscope("convert run.pscope -"), 0, "started").contains("\"process.end\""));
}

#[cfg(windows)]
#[test]
fn statuses_of_windows_stay_failures() {
    let Some(stage) = Stage::new(|role| process::exit(role.parse().unwrap())) else { return };
    expect(stage.supervise("run", "256"), 255, "recorded nothing");
    expect(stage.peerscope("test -- go.exe test"), 2, "WSL");
}
