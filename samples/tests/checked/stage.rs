//! A helper for the tests of the `checked()` guard. It runs some of the example suites in a child process, as cargo
//! would, with a separate build folder.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

use peerscope_detect::finding::Severity;
use peerscope_report::report::{self, Options};
use peerscope_trace::model::Trace;
use peerscope_trace::read::read;
use tempfile::TempDir;

/// The environment variable that tells a child process to run the suites.
pub(crate) const PLAYS: &str = "PEERSCOPE_TEST_PLAYS";

/// A build folder, with this test program in it.
pub(crate) struct Stage {
    folder: TempDir,
    environment: Vec<(String, PathBuf)>,
}

/// The result of a run.
pub(crate) struct Ended {
    stage: Stage,
    status: ExitStatus,
    /// The run's output.
    pub(crate) text: String,
    /// The names of the traces that it left.
    pub(crate) files: Vec<String>,
}

impl Stage {
    pub(crate) fn new() -> Stage {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("CACHEDIR.TAG"), "as cargo marks it").expect("a file");
        fs::create_dir_all(folder.path().join("debug/deps")).expect("a folder");
        let stage = Stage { folder, environment: Vec::new() };
        let own = std::env::current_exe().expect("the path of this binary");
        // Fall back to a copy if the folder is on another file system.
        let linked = fs::hard_link(&own, stage.program());
        linked.or_else(|_| fs::copy(&own, stage.program()).map(drop)).expect("it can be copied");
        stage
    }

    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub(crate) fn env(mut self, name: &str, value: &Path) -> Stage {
        self.environment.push((name.to_owned(), value.to_owned()));
        self
    }

    fn program(&self) -> PathBuf {
        self.folder().join("debug/deps/checked-0123456789abcdef")
    }

    /// Runs all tests of the suites whose names begin with `part`, two at a time.
    pub(crate) fn run(self, part: &str) -> Ended {
        let mut command = Command::new(self.program());
        command.arg(format!("suites::{part}")).arg("--test-threads=2");
        command.env(PLAYS, "suites").env("RUST_BACKTRACE", "0").env_remove("PEERSCOPE_TRACE").env_remove("PWD");
        command.envs(self.environment.iter().map(|(name, value)| (name, value))).stdin(Stdio::null());
        let output = command.output().expect("the test binary starts");
        let text = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
        let traces = fs::read_dir(self.folder().join("peerscope")).into_iter().flatten();
        let mut files: Vec<_> =
            traces.map(|file| file.expect("a file").file_name().to_string_lossy().into_owned()).collect();
        files.sort();
        Ended { stage: self, status: output.status, text, files }
    }
}

impl Ended {
    pub(crate) fn has_passed(&self) -> bool {
        self.status.success() && !self.text.contains("0 passed")
    }

    /// Whether the harness ran to its end and reported a failure.
    pub(crate) fn has_failed_in_order(&self) -> bool {
        self.status.code() == Some(101) && self.text.contains("test result: FAILED")
    }

    pub(crate) fn was_aborted(&self) -> bool {
        self.status.code().is_none() && !self.text.contains("test result")
    }

    pub(crate) fn path(&self, trace: &str) -> PathBuf {
        self.stage.folder().join("peerscope").join(trace)
    }

    pub(crate) fn read(&self, trace: &str) -> Trace {
        read(&[self.path(trace)]).expect("it is a trace").0
    }

    /// Returns the root errors that `peerscope check` finds in a trace.
    pub(crate) fn errors_in(&self, trace: &str) -> Vec<String> {
        let (trace, problems) = read(&[self.path(trace)]).expect("it is a trace");
        let findings = report::check(&trace, &problems, &Options::default()).findings;
        let errors = findings.into_iter().filter(|it| it.severity == Severity::Error && it.caused_by.is_empty());
        errors.map(|finding| finding.id).collect()
    }
}

impl fmt::Display for Ended {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{}, with {:?}:\n{}", self.status, self.files, self.text)
    }
}

/// Returns the location of the line in `suite` that ends with `// line: MARK`.
pub(crate) fn marked(suite: &str, mark: &str) -> String {
    let text = include_str!("suites.rs");
    let (module, test) = suite.split_once("::").expect("a module and a test");
    let lines = text.lines().zip(1..);
    let module = lines.skip_while(|(line, _)| *line != format!("mod {module} {{"));
    let mut test = module.skip_while(|(line, _)| !line.contains(&format!("fn {test}()")));
    let found = test.find(|(line, _)| line.ends_with(&format!("// line: {mark}")));
    format!("suites.rs:{}", found.expect("there is such a line").1)
}
