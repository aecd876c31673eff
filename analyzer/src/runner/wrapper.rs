//! Finds the test commands inside another one, such as `make` or a script.
//!
//! The wrapper runs once, with stand-ins for `go` and `cargo` on its `PATH`. A stand-in waits while we deal with its
//! call, so whatever the wrapper has set up for those tests is still there.

mod call;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{env, fs, io, thread};

pub(crate) use self::call::Call;
use super::captured::{OUTPUT, Tail};
use super::{Error, Observer, cache, cargo, go, private, shell};

/// Whether the tests of `command` can only be found by running it.
pub(crate) fn is_wrapper(command: &[OsString]) -> bool {
    let is_go = go::program_name(command) == "go";
    cfg!(unix) && !is_go && !cargo::command::runs_binaries(command)
}

pub(crate) struct Wrapper {
    /// Its command line, for a shell.
    pub(crate) line: String,
    directory: cache::Temporary,
    process: Child,
    /// The file of the call that waits for an answer.
    waiting: Option<PathBuf>,
    /// How many test commands it has started.
    pub(crate) calls: usize,
    observer: &'static dyn Observer,
}

impl Wrapper {
    pub(crate) fn start(command: &[OsString], observer: &'static dyn Observer) -> Result<Wrapper, Error> {
        let directory = cache::Temporary::new("wrappers")?;
        let line = shell::line(command);
        let process =
            spawn(command, directory.path()).map_err(|error| Error::Other(format!("cannot run `{line}`: {error}")))?;
        Ok(Wrapper { line, directory, process, waiting: None, calls: 0, observer })
    }

    /// Lets the previous test command succeed. Returns the next one, or `None` once the wrapper has ended.
    pub(crate) fn next_call(&mut self) -> Option<Call> {
        self.answer("0");
        let phase = format!("running {}", self.line);
        self.observer.phase(&phase, || {
            while self.is_running() {
                match self.take_call() {
                    Some(call) if call.runs_tests() => {
                        self.calls += 1;
                        return Some(call);
                    }
                    _ => self.answer("run"),
                }
            }
            None
        })
    }

    /// Returns the options with which `peerscope test` gets to the current call.
    pub(crate) fn replay_options(&self, call: &Call) -> Vec<OsString> {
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

    /// Returns an error if the wrapper has failed or has run no tests. Call it after the last call.
    pub(crate) fn check(&mut self) -> Result<(), Error> {
        let line = &self.line;
        let status = self.process.wait().map_err(Error::at(Path::new(line)))?;
        if !status.success() {
            let _ = Tail::read(self.directory.path()).write(&mut self.observer.echo());
            return Err(Error::Other(format!(
                "`{line}` failed outside its tests ({status}); fix that, or give Peerscope the `go test` or `cargo test` itself"
            )));
        } else if self.calls == 0 {
            return Err(Error::Other(format!(
                "`{line}` ran no `go test` or `cargo test` from the PATH; give Peerscope that command, or repeat this one with `peerscope soak -- {line}`"
            )));
        }
        Ok(())
    }

    fn is_running(&mut self) -> bool {
        matches!(self.process.try_wait(), Ok(None))
    }

    /// Waits a moment if there is no call.
    fn take_call(&mut self) -> Option<Call> {
        let files = fs::read_dir(self.directory.path().join("calls")).into_iter().flatten().flatten();
        self.waiting =
            files.map(|entry| entry.path()).filter(|file| file.extension().is_some_and(|it| it == "call")).min();
        let Some(file) = &self.waiting else {
            thread::sleep(Duration::from_millis(20));
            return None;
        };
        Call::parse(&fs::read(file).ok()?, &fs::canonicalize(".").ok()?)
    }

    /// `answer` is an exit status, or `run` for the real program.
    fn answer(&mut self, answer: &str) {
        if let Some(file) = self.waiting.take() {
            let _ = fs::remove_file(&file);
            let _ = fs::write(file.with_extension("answer"), format!("{answer}\n"));
        }
    }
}

impl Drop for Wrapper {
    /// Skips the remaining tests, and waits until the wrapper has cleaned up.
    fn drop(&mut self) {
        // A wrapper may repeat its tests until they fail.
        for _ in 0..MAX_SKIPPED {
            if self.next_call().is_none() {
                return;
            }
        }
        self.answer("1");
    }
}

const MAX_SKIPPED: usize = 100;

fn spawn(command: &[OsString], directory: &Path) -> io::Result<Child> {
    let bin = directory.join("bin");
    fs::create_dir(&bin)?;
    fs::create_dir(directory.join("calls"))?;
    fs::write(directory.join("owner"), format!("{}\n", std::process::id()))?;
    let path = env::var_os("PATH").unwrap_or_default();
    for name in ["go", "cargo"] {
        fs::write(bin.join(name), include_str!("wrapper/stand_in.sh"))?;
        #[cfg(unix)]
        fs::set_permissions(bin.join(name), std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
    }
    let path = env::join_paths([bin].into_iter().chain(env::split_paths(&path))).map_err(io::Error::other)?;
    let output = private::create(&directory.join(OUTPUT))?;
    let mut wrapper = Command::new(&command[0]);
    wrapper.args(&command[1..]).env("PATH", path).stdin(Stdio::null());
    wrapper.stdout(output.try_clone()?).stderr(output).spawn()
}
