//! Runs a test's *scenario*, the code that records a trace, in a child process.
//!
//! A process can record only one trace, so each scenario needs its own. The test binary runs itself again with only the
//! current test selected, and with an environment variable that tells it to run the scenario instead of the assertions.

use std::any::type_name;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};

use tempfile::TempDir;

use super::Trace;

/// The environment variable that names the test whose scenario this process runs.
const PLAYS: &str = "PEERSCOPE_TEST_PLAYS";

/// Runs `scenario` in a child process, which must succeed, and returns its trace.
pub(crate) fn recorded<F: FnOnce()>(scenario: F) -> Trace {
    Stage::new(scenario).record()
}

/// A temporary directory, and the settings for the child processes that run a scenario in it.
pub(crate) struct Stage {
    path: PathBuf,
    /// Only the parent process owns the directory.
    _dir: Option<TempDir>,
    test: &'static str,
    environment: Vec<(String, Option<String>)>,
}

impl Stage {
    /// Prepares to run `scenario`, a closure in the test. In the child process, this call does not return: it runs the
    /// scenario and exits with status 0.
    pub(crate) fn new<F: FnOnce()>(scenario: F) -> Self {
        let stage = Self::returning(&scenario);
        if stage.plays() {
            scenario();
            std::process::exit(0);
        }
        stage
    }

    /// For a test that checks [`Stage::plays`] itself, because its scenario does not end by `exit`.
    pub(crate) fn returning<F>(_of_the_test: &F) -> Self {
        // The type name is `binary::module::test::{{closure}}`. Its middle part is the test's name in the harness.
        let test = type_name::<F>().strip_suffix("::{{closure}}").and_then(|path| path.split_once("::"));
        let (_, test) = test.expect("the scenario is a closure right in the test");
        let dir = std::env::var_os(PLAYS).is_none().then(|| tempfile::tempdir().expect("a temporary folder"));
        let path = dir
            .as_ref()
            .map_or_else(|| std::env::current_dir().expect("the stage's folder"), |dir| dir.path().to_owned());
        let trace = path.join("trace.pscope").to_string_lossy().into_owned();
        Stage { path, _dir: dir, test, environment: vec![("PEERSCOPE_TRACE".into(), Some(trace))] }
    }

    /// Whether this is the child process that runs the scenario.
    pub(crate) fn plays(&self) -> bool {
        std::env::var(PLAYS).is_ok_and(|plays| plays == self.test)
    }

    /// Sets an environment variable for the child processes.
    pub(crate) fn env(mut self, name: &str, value: impl Into<String>) -> Self {
        self.environment.push((name.to_owned(), Some(value.into())));
        self
    }

    /// Removes `PEERSCOPE_TRACE` from the child processes' environment.
    pub(crate) fn untraced(mut self) -> Self {
        self.environment.push(("PEERSCOPE_TRACE".into(), None));
        self
    }

    /// Records into a path within the stage's folder, which may contain `%p` and `%n`.
    pub(crate) fn traced_as(self, pattern: &str) -> Self {
        let path = self.path(pattern).to_string_lossy().into_owned();
        self.env("PEERSCOPE_TRACE", path)
    }

    /// A path in the stage's folder.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Returns the default path of a child process's trace.
    pub(crate) fn trace_file(&self) -> PathBuf {
        self.path("trace.pscope")
    }

    /// All traces in the stage's folder, in the order of their names.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(&self.path).expect("the stage's folder is there");
        let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
        files.sort();
        files
    }

    /// Starts a child process. The scenario talks to the returned handle with [`tell`] and [`hear`].
    pub(crate) fn start(&self) -> Actor {
        self.start_with(&[])
    }

    /// As [`Stage::start`], with further variables.
    pub(crate) fn start_with(&self, environment: &[(&str, &str)]) -> Actor {
        let mut command = Command::new(std::env::current_exe().expect("the path of this binary"));
        command.args([self.test, "--exact", "--quiet", "--nocapture", "--test-threads=1"]);
        command.current_dir(&self.path);
        command.env(PLAYS, self.test).env("RUST_BACKTRACE", "0").env_remove("RUST_LOG");
        // Each process is like one that a user starts by hand, and no part of this `cargo test`.
        command.env_remove("CARGO");
        for (name, value) in &self.environment {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        command.envs(environment.iter().copied());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("the test binary starts");
        let mut heard = BufReader::new(child.stdout.take().expect("stdout is a pipe"));
        // A name that matches no test would run nothing and exit 0.
        let banner = (&mut heard).lines().map_while(Result::ok).find(|line| line.starts_with("running "));
        assert_eq!(banner.as_deref(), Some("running 1 test"), "no test is called {}", self.test);
        Actor { child, heard }
    }

    /// As [`Stage::run`], recording into `path` within the stage's folder; nothing is recorded if that is empty.
    pub(crate) fn run_traced_as(&self, path: &str) -> Ended {
        self.start_with(&[("PEERSCOPE_TRACE", path)]).wait()
    }

    /// Starts a process and waits for its end.
    pub(crate) fn run(&self) -> Ended {
        self.start().wait()
    }

    /// As [`Stage::run`], and asserts that the process succeeds.
    #[track_caller]
    pub(crate) fn run_ok(&self) -> Ended {
        let ended = self.run();
        assert!(ended.status.success(), "the scenario ended with {}:\n{}", ended.status, ended.stderr);
        ended
    }

    /// As [`Stage::run_ok`], and reads the trace.
    #[track_caller]
    pub(crate) fn record(&self) -> Trace {
        self.run_ok();
        Trace::of(&self.trace_file())
    }
}

/// A child process that runs a scenario. It is killed if the test drops it.
pub(crate) struct Actor {
    child: Child,
    heard: BufReader<std::process::ChildStdout>,
}

/// How a child process ended, and its stderr.
pub(crate) struct Ended {
    pub(crate) id: u32,
    pub(crate) status: ExitStatus,
    pub(crate) stderr: String,
}

impl Actor {
    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends a line that the scenario waits for with [`hear`].
    pub(crate) fn say(&mut self, line: &str) {
        let stdin = self.child.stdin.as_mut().expect("stdin is a pipe");
        writeln!(stdin, "{line}").expect("the actor listens");
    }

    /// Waits for the next line that the scenario sends with [`tell`].
    pub(crate) fn heard(&mut self) -> String {
        loop {
            let mut line = String::new();
            let read = self.heard.read_line(&mut line).expect("the actor's output is text");
            assert!(read > 0, "the scenario ended without sending a line");
            if let Some((_, told)) = line.split_once("> ") {
                return told.trim_end().to_owned();
            }
        }
    }

    /// Kills the process, as `kill -9` does.
    pub(crate) fn kill(mut self) -> Ended {
        self.child.kill().expect("the actor is still there");
        self.wait()
    }

    pub(crate) fn wait(mut self) -> Ended {
        drop(self.child.stdin.take());
        let mut stderr = String::new();
        let mut errors = self.child.stderr.take().expect("stderr is a pipe");
        errors.read_to_string(&mut stderr).expect("stderr is text");
        let status = self.child.wait().expect("the actor can be waited for");
        Ended { id: self.child.id(), status, stderr }
    }
}

impl Drop for Actor {
    fn drop(&mut self) {
        // Both fail if it has ended and was waited for, which is fine.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// In a scenario, sends a line to the test.
pub(crate) fn tell(line: &str) {
    println!("> {line}");
}

/// In a scenario: waits for a line from the test.
pub(crate) fn hear() -> String {
    let mut line = String::new();
    std::io::stdin().read_line(&mut line).expect("the test speaks text");
    line.trim_end().to_owned()
}
