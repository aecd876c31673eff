//! Finds the test commands inside another one, such as `make` or a script.
//!
//! The wrapper runs once, with stand-ins for `go` and `cargo` on its `PATH`. A stand-in waits while we deal with its
//! call, so whatever the wrapper has set up for those tests is still there.

mod call;
mod reply;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, io, thread};

pub use self::call::Call;
pub use self::reply::{Mark, Reply};
use super::captured::{OUTPUT, Tail};
use super::os::{self, Job, JobState, Trap};
use super::rust::cargo;
use super::{Error, Observer, cache, go, private, shell};

/// How long a wrapper gets to clean up before it is interrupted, and then before it is killed.
const GRACE: Duration = Duration::from_secs(10);
/// How many further test commands it may start on its way out.
const MAX_REFUSED: usize = 20;
const POLL: Duration = Duration::from_millis(5);

/// Whether the tests of `command` can only be found by running it.
pub fn is_wrapper(command: &[OsString]) -> bool {
    let is_go = go::program_name(command) == "go";
    cfg!(unix) && !is_go && !cargo::command::runs_binaries(command)
}

pub struct Wrapper {
    /// Its command line, for a shell.
    pub line: String,
    directory: cache::Temporary,
    /// `None` once it has ended.
    job: Option<Job>,
    trap: Trap,
    /// The file and the command of the call that waits for an answer.
    waiting: Option<(PathBuf, Vec<OsString>)>,
    /// How many test commands it has started.
    pub calls: usize,
    observer: &'static dyn Observer,
}

impl Wrapper {
    pub fn start(command: &[OsString], observer: &'static dyn Observer) -> Result<Wrapper, Error> {
        let directory = cache::Temporary::new("wrappers")?;
        let line = shell::shareable(command);
        let trap = Trap::block(&[os::SIGINT, os::SIGTERM, os::SIGHUP, os::SIGQUIT]);
        let job = spawn(command, directory.path()).map_err(|error| {
            trap.restore();
            Error::Other(format!("cannot run `{line}`: {error}"))
        })?;
        Ok(Wrapper { line, directory, job: Some(job), trap, waiting: None, calls: 0, observer })
    }

    /// Returns the next test command, or `None` once the wrapper has ended or we are interrupted. The previous one fails
    /// unless it has had an [`answer`](Wrapper::answer).
    pub fn next_call(&mut self) -> Option<Call> {
        self.next_call_within(Duration::MAX)
    }

    fn next_call_within(&mut self, time: Duration) -> Option<Call> {
        let (phase, begin) = (format!("running {}", self.line), Instant::now());
        self.observer.phase(&phase, || {
            while !self.is_interrupted() && begin.elapsed() < time {
                if let Some((_, command)) = &self.waiting {
                    self.answer(&Reply::not_run(command));
                }
                match self.take_call() {
                    Some(call) if call.runs_tests() => {
                        self.calls += 1;
                        return Some(call);
                    }
                    Some(_) => self.answer(&Reply::Run),
                    None if self.state() == JobState::Running => thread::sleep(POLL),
                    None => break,
                }
            }
            None
        })
    }

    /// Lets the current call end.
    pub fn answer(&mut self, reply: &Reply) {
        let Some((file, _)) = self.waiting.take() else { return };
        let write = |extension, text: &str| fs::write(file.with_extension(extension), text);
        let written = fs::remove_file(&file).and_then(|()| match reply {
            Reply::Run => write("answer", "run\n"),
            Reply::Exit { status, stdout, stderr } => {
                write("out", stdout)?;
                write("err", stderr)?;
                write("answer", &format!("{status}\n"))
            }
        });
        if let Err(error) = written {
            self.observer.note(&cache::unwritable(&file, &error).to_string());
            self.stop();
        }
    }

    /// Lets the real program execute the current call, for a wrapper that must continue although we have no result.
    pub fn pass_on(&mut self) {
        if let Some((_, command)) = &self.waiting {
            self.observer.note(&format!(
                "running `{}` as usual, so that `{}` can continue",
                shell::shareable(command),
                self.line
            ));
        }
        self.answer(&Reply::Run);
    }

    /// Whether Ctrl-C or another signal has asked us to stop.
    pub fn is_interrupted(&self) -> bool {
        self.trap.has_fired()
    }

    /// Returns the options with which `peerscope test` gets to the current call.
    pub fn replay_options(&self, call: &Call) -> Vec<OsString> {
        let line = match env::current_dir() {
            Ok(here) if call.directory.is_some() => format!("cd {} && {}", shell::line(&[here.into()]), self.line),
            _ => self.line.clone(),
        };
        let mut options = vec!["--inside".into(), line.into()];
        if self.calls > 1 {
            options.extend(["--call".into(), self.calls.to_string().into()]);
        }
        options
    }

    /// Ends the wrapper after its last call, and returns whether it has succeeded. It is an error if it has run no tests,
    /// or if it has failed and `may_fail` is false.
    pub fn finish(&mut self, may_fail: bool) -> Result<bool, Error> {
        let needs_terminal = self.state() == JobState::NeedsTerminal;
        let status = self.stop();
        let line = &self.line;
        let remedy = "or give Peerscope the `go test` or `cargo test` itself";
        let problem = if needs_terminal {
            format!("tried to use the terminal; do that step first, {remedy}")
        } else if status != 0 && self.file_with("answer").is_some() {
            format!("killed a test command during its search; raise its time limit, {remedy}")
        } else if status != 0 && !may_fail {
            let _ = Tail::read(self.directory.path()).write(&mut self.observer.echo());
            format!("failed outside the searched tests (exit status {status}); fix that, {remedy}")
        } else if self.calls == 0 {
            format!(
                "ran no `go test` or `cargo test` from the PATH; give Peerscope that command, or repeat this one with `peerscope soak -- {line}`"
            )
        } else {
            return Ok(status == 0);
        };
        Err(Error::Other(format!("`{line}` {problem}")))
    }

    /// Interrupts the wrapper if it is still running, kills what is left of it, and returns its exit status.
    pub fn stop(&mut self) -> i32 {
        let Some(job) = self.job.take() else { return 1 };
        self.waiting = None;
        if job.state() != JobState::Exited {
            job.interrupt();
        }
        // Without this file, each stand-in ends its own process group.
        let _ = fs::remove_file(self.directory.path().join("owner"));
        let begin = Instant::now();
        while job.state() == JobState::Running && begin.elapsed() < GRACE {
            thread::sleep(POLL);
        }
        job.finish().unwrap_or(1)
    }

    fn state(&self) -> JobState {
        self.job.as_ref().map_or(JobState::Exited, Job::state)
    }

    fn file_with(&self, extension: &str) -> Option<PathBuf> {
        let files = fs::read_dir(self.directory.path().join("calls")).ok()?.flatten();
        files.map(|entry| entry.path()).filter(|file| file.extension().is_some_and(|it| it == extension)).min()
    }

    fn take_call(&mut self) -> Option<Call> {
        self.job.as_ref()?;
        let file = self.file_with("call")?;
        let call = Call::parse(&fs::read(&file).unwrap_or_default(), &fs::canonicalize(".").unwrap_or_default());
        // A call that cannot be read must get an answer too.
        self.waiting = Some((file, call.as_ref().map_or_else(|| vec![OsString::new()], |it| it.command.clone())));
        call
    }
}

impl Drop for Wrapper {
    /// Fails the remaining test commands, so that the wrapper cleans up, and then ends it.
    fn drop(&mut self) {
        let begin = Instant::now();
        for _ in 0..MAX_REFUSED {
            if self.next_call_within(GRACE.saturating_sub(begin.elapsed())).is_none() {
                break;
            }
        }
        self.stop();
        self.trap.restore();
    }
}

fn spawn(command: &[OsString], directory: &Path) -> io::Result<Job> {
    let bin = directory.join("bin");
    fs::create_dir(&bin)?;
    fs::create_dir(directory.join("calls"))?;
    fs::write(directory.join("owner"), format!("{}\n", std::process::id()))?;
    let path = env::var_os("PATH").unwrap_or_default();
    // Scripts check which of these two the system has.
    let is_installed = |name: &&str| which::which(name).is_ok();
    for name in ["timeout", "gtimeout"].into_iter().filter(is_installed).chain(["go", "cargo"]) {
        fs::write(bin.join(name), include_str!("wrapper/stand_in.sh"))?;
        #[cfg(unix)]
        fs::set_permissions(bin.join(name), std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
    }
    let path = env::join_paths([bin].into_iter().chain(env::split_paths(&path))).map_err(io::Error::other)?;
    let output = private::create(&directory.join(OUTPUT))?;
    let mut wrapper = Command::new(&command[0]);
    wrapper.args(&command[1..]).env("PATH", path).stdin(Stdio::null());
    wrapper.stdout(output.try_clone()?).stderr(output);
    Job::guarded(wrapper)
}
