//! Helpers for the tests that use running programs. They start `peerscope` alongside a program, poll until a condition
//! holds, and collect output.

use std::borrow::BorrowMut;
use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::{CommandExt as _, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use peerscope_trace::read;
use tempfile::TempDir;

use crate::programs::PLAYS;

/// Polls `ask` until it returns a value. The deadline is reached only if a test hangs.
pub(crate) fn eventually<T>(what: &str, mut ask: impl FnMut() -> Option<T>) -> T {
    let begin = Instant::now();
    loop {
        if let Some(answer) = ask() {
            return answer;
        }
        assert!(begin.elapsed() < DEADLINE, "timed out waiting for: {what}");
        std::thread::yield_now();
    }
}

/// Gives `command` the default signal dispositions, as at a terminal. The test runner may ignore some signals (`nohup`,
/// a background job), and children would inherit that.
fn with_plain_signals(command: &mut Command) {
    let plain = || {
        for signal in [libc::SIGHUP, libc::SIGINT, libc::SIGQUIT, libc::SIGTERM, libc::SIGUSR1, libc::SIGUSR2] {
            // SAFETY: `signal` may be called between fork and exec, and this installs no handler.
            if unsafe { libc::signal(signal, libc::SIG_DFL) } == libc::SIG_ERR {
                return Err(std::io::Error::last_os_error());
            }
        }
        Ok(())
    };
    // SAFETY: `plain` allocates nothing and takes no lock.
    unsafe { command.pre_exec(plain) };
}

/// A folder in which a program is run.
pub(crate) struct Stage {
    pub(crate) folder: TempDir,
}

impl Stage {
    pub(crate) fn new() -> Stage {
        Stage { folder: tempfile::tempdir().expect("a folder") }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// `peerscope` with these arguments, in this folder.
    pub(crate) fn peerscope(&self, args: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_peerscope"));
        command.args(args).current_dir(self.folder.path()).env_remove("PEERSCOPE_TRACE").env("RUST_BACKTRACE", "0");
        // The next day is 2027-03-01.
        command.env("PEERSCOPE_DATE", "1803859000");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        with_plain_signals(&mut command);
        command
    }

    /// `peerscope run` with these options, running `program` of this test binary.
    pub(crate) fn run(&self, options: &[&str], program: &str) -> Command {
        self.below("run", options, program)
    }

    /// Like [`Stage::run`], for the subcommand `name`.
    pub(crate) fn below(&self, name: &str, options: &[&str], program: &str) -> Command {
        let mut command = self.peerscope(&[name]);
        let own = std::env::current_exe().expect("the path of this binary");
        command.args(options).arg("--").arg(own);
        command.args(["programs::plays", "--exact", "--nocapture", "--test-threads=1"]).env(PLAYS, program);
        command
    }

    /// Runs `program` of this test binary without `peerscope`, and records it into `trace`.
    pub(crate) fn program(&self, program: &str, trace: &str) -> Command {
        let mut command = Command::new(std::env::current_exe().expect("the path of this binary"));
        command.args(["programs::plays", "--exact", "--nocapture", "--test-threads=1"]).current_dir(self.folder.path());
        command.env(PLAYS, program).env("PEERSCOPE_TRACE", self.path(trace));
        // The process is like one that a user starts by hand, and no part of this `cargo test`.
        command.env_remove("CARGO");
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        command
    }

    /// Blocks until the traces in `folder` show `waits` unfinished waits.
    pub(crate) fn shows_waits(&self, folder: &str, waits: usize) {
        let folder = self.path(folder);
        eventually("the program waits", || {
            let (trace, problems) = read::read(std::slice::from_ref(&folder)).ok()?;
            let facts = peerscope_detect::facts::Facts::new(&trace, &problems);
            (facts.waits().unfinished().count() == waits).then_some(())
        });
    }

    /// The names of the files in `folder`, sorted.
    pub(crate) fn files(&self, folder: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(folder)).expect("a folder");
        let mut names: Vec<_> =
            entries.map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    }
}

/// A running `peerscope` process. It is killed on drop.
pub(crate) struct Running {
    child: Child,
    printed: Receiver<String>,
}

/// The deadline for all waits. It is reached only if a test hangs.
const DEADLINE: Duration = Duration::from_secs(60);

impl Running {
    pub(crate) fn start(mut command: impl BorrowMut<Command>) -> Running {
        let command = command.borrow_mut();
        let mut child = command.spawn().expect("peerscope starts");
        let printed = line_channel(child.stderr.take().expect("stderr is a pipe"));
        Running { child, printed }
    }

    pub(crate) fn id(&self) -> i32 {
        self.child.id() as i32
    }

    pub(crate) fn send(&self, signal: i32) {
        send(self.id(), signal);
    }

    /// Like [`Running::start`], but captures stdout instead of stderr.
    pub(crate) fn start_and_hear_stdout(mut command: Command) -> Running {
        let mut child = command.spawn().expect("peerscope starts");
        let printed = line_channel(child.stdout.take().expect("stdout is a pipe"));
        Running { child, printed }
    }

    /// Closes its stdin.
    pub(crate) fn end_input(&mut self) {
        drop(self.child.stdin.take());
    }

    /// Reads the captured output up to and including the first line that contains `end`.
    pub(crate) fn reads_until(&mut self, end: &str) -> String {
        let mut text = String::new();
        loop {
            let line = self.printed.recv_timeout(DEADLINE);
            let line = line.unwrap_or_else(|why| panic!("it never said `{end}`, {why}; it said: {text}"));
            text.push_str(&line);
            if line.contains(end) {
                return text;
            }
        }
    }

    /// Waits for it to exit. Returns its status and the output that has not been read yet.
    pub(crate) fn ends(mut self) -> (i32, String) {
        let mut text = String::new();
        while let Ok(line) = self.printed.recv_timeout(DEADLINE) {
            text.push_str(&line);
        }
        let end = || self.child.try_wait().expect("it can be waited for");
        (code(eventually("it ends", end)), text)
    }

    /// Waits for it to exit, and returns the raw status, which includes the signal.
    pub(crate) fn end(&mut self) -> ExitStatus {
        self.child.wait().expect("it can be waited for")
    }
}

/// Sends each line of `pipe` to the returned channel.
fn line_channel(pipe: impl Read + Send + 'static) -> Receiver<String> {
    let (send, printed) = channel();
    let lines = BufReader::new(pipe).lines().map_while(Result::ok);
    // The thread ends when the pipe is closed or the receiver is dropped.
    std::thread::spawn(move || lines.map(|line| send.send(line + "\n")).all(|sent| sent.is_ok()));
    printed
}

impl Drop for Running {
    fn drop(&mut self) {
        // Errors are ignored, because the process may already have been reaped.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The exit code, or minus the signal number if a signal ended the process.
pub(crate) fn code(status: ExitStatus) -> i32 {
    status.code().unwrap_or_else(|| -status.signal().unwrap_or(0))
}

pub(crate) fn send(process: i32, signal: i32) {
    // SAFETY: `kill` takes no pointers. The process is a child or a grandchild of this one.
    assert_eq!(unsafe { libc::kill(process, signal) }, 0, "process {process} is there");
}

/// Whether a process exists and has not exited.
pub(crate) fn lives(process: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with('Z'))
}

/// The process ID in the name of a trace file, such as `program.4711.pscope`.
pub(crate) fn process_of(file: &str) -> i32 {
    let stem = Path::new(file).file_stem().expect("a name").to_string_lossy().into_owned();
    stem.rsplit_once('.').expect("a name with an id").1.parse().expect("an id")
}

/// The `file:line` of the line in `programs.rs` that carries `mark`.
pub(crate) fn marked(mark: &str) -> String {
    let source = include_str!("programs.rs");
    let line = source.lines().position(|line| line.ends_with(&format!("// line: {mark}"))).expect("the mark is there");
    format!("analyzer/tests/live/programs.rs:{}", line + 1)
}
