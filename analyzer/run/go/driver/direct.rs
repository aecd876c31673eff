//! Runs a prebuilt test binary as `go test` would. The `go` command takes longer than most simulated tests.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use peerscope_import::go::test_output::Line as GoLine;

use super::packages::Packages;
use super::{flags, narrow};
use crate::captured::{self, Tail};
use crate::os::Job;
use crate::scratch::Scratch;
use crate::session::Session;
use crate::supervisor::wait;
use crate::target::Run;
use crate::{cache, private};

/// A value of `-exec` that saves each test binary, and how Go calls it, in a directory below the one that [`CALLS`] names.
/// Packages can have the same name, so `go test -o` cannot do that.
pub(super) const SAVE_CALL: &str = concat!(
    r#"-exec=sh -c 'd=$(mktemp -d "$PEERSCOPE_CALLS/XXXXXX") && { ln "$1" "$d" 2>/dev/null || cp "$1" "$d"; } && "#,
    r#"printf "%s\0" "$PWD" "$PATH" "$@" >"$d/call"' sh"#
);
pub(super) const CALLS: &str = "PEERSCOPE_CALLS";

pub(crate) struct Direct {
    pub binary: PathBuf,
    arguments: Vec<String>,
    directory: String,
    /// Go adds its own directory to `PATH`.
    pub path: String,
    pub package: String,
}

impl Direct {
    /// Whether `go test` with these arguments and `GOFLAGS` does nothing but run the binary and print its result.
    pub(super) fn is_possible(arguments: &[OsString], inherited: &str) -> bool {
        const NEED_GO: [&str; 9] = ["json", "cover", "fuzz", "bench", "profile", "trace", "list", "exec", "artifacts"];
        let inherited = Vec::from_iter(inherited.split_whitespace().map(OsString::from));
        let mut all = flags::parse(arguments).into_iter().chain(flags::parse(&inherited));
        !all.any(|(name, _)| NEED_GO.iter().any(|part| name.contains(part)))
            && !arguments.iter().any(|word| word.to_str().is_none_or(|word| word.contains("{run}")))
    }

    /// Reads the calls and the output of the build in `folder`, in the order in which Go prints the packages.
    pub(super) fn read(folder: &Path, packages: &Packages) -> Option<Vec<Direct>> {
        let files = fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path());
        let calls = files.filter(|file| file.is_dir());
        let mut calls = calls.map(|call| Direct::of_call(&call)).collect::<Option<Vec<_>>>()?;
        let name = |line: captured::Line| match GoLine::parse(&line.text) {
            GoLine::Package(result) if !result.has_failed => result.path().map(str::to_owned),
            _ => None,
        };
        let mut all = Vec::new();
        for package in captured::lines(folder).filter_map(name) {
            let directory = packages.find(&package).and_then(|it| it.dir.canonicalize().ok());
            let is_only = all.is_empty() && calls.len() == 1;
            let at =
                calls.iter().position(|call| is_only || Path::new(&call.directory).canonicalize().ok() == directory)?;
            all.push(Direct { package, ..calls.swap_remove(at) });
        }
        calls.is_empty().then_some(all)
    }

    fn of_call(folder: &Path) -> Option<Direct> {
        let call = fs::read_to_string(folder.join("call")).ok()?;
        let mut words = call.split_terminator('\0').map(str::to_owned);
        let (directory, path) = (words.next()?, words.next()?);
        let binary = Some(folder.join(Path::new(&words.next()?).file_name()?)).filter(|binary| binary.is_file())?;
        Some(Direct { binary, arguments: words.collect(), directory, path, package: String::new() })
    }

    /// Returns a key that changes with the binary or its arguments. The start of the file has Go's hash of the rest.
    pub(crate) fn key(&self) -> Option<String> {
        let mut start = Vec::new();
        File::open(&self.binary).ok()?.take(1 << 16).read_to_end(&mut start).ok()?;
        Some(cache::key((start, &self.arguments, &self.directory)))
    }

    /// Whether [`Direct::command`] can select one test.
    pub(crate) fn can_narrow(&self) -> bool {
        narrow::with_filter(self.arguments.clone(), "").is_some()
    }

    /// The `-timeout` of the tests, which the wrapper of `go` has negated.
    pub(crate) fn timeout(&self) -> Option<Duration> {
        let text = self.arguments.iter().rev().find_map(|word| word.strip_prefix("-test.timeout="))?;
        Some(Duration::from_nanos(super::duration_ns(text.trim_start_matches('-')))).filter(|it| !it.is_zero())
    }

    /// Whether the user's command runs the tests in a random order.
    pub(crate) fn shuffles(&self) -> bool {
        self.arguments.iter().any(|word| narrow::shuffle_value(&word.into()).is_some_and(|value| value != "off"))
    }

    /// The call of the binary, for all selected tests or for those of `run`.
    pub(crate) fn command(&self, run: &Run<'_>) -> Command {
        let own = run.test.and_then(|test| narrow::with_filter(self.arguments.clone(), test));
        let flag = |word: &String| OsString::from(if word == "-run" { "-test.run" } else { word });
        let mut arguments = Vec::from_iter(own.as_ref().unwrap_or(&self.arguments).iter().map(flag));
        narrow::with_others(&mut arguments, run.test.unwrap_or_default(), run.others, run.shuffle);
        let mut command = Command::new(&self.binary);
        command.args(arguments);
        command.args(run.time_limit.filter(|_| run.is_plain).map(|it| format!("-test.timeout={}s", it.as_secs())));
        command.current_dir(&self.directory).env("PWD", &self.directory);
        command
    }

    /// Starts a [`Direct::command`]. The binary sees to it that it ends with this thread, because doing that here would
    /// take a `fork`, which costs as much as a small test.
    pub(crate) fn start(mut command: Command) -> io::Result<Job> {
        command.env("PEERSCOPE_END_WITH_PARENT", "1");
        Job::unprepared(command)
    }

    /// The tests, fuzz tests and examples in the binary. It is `None` if `TestMain` gets in the way.
    pub(crate) fn list(&self, session: &Session) -> Option<Vec<String>> {
        const PATIENCE: Duration = Duration::from_secs(5);
        let (mut command, folder) = (self.command(&Run::default()), cache::Temporary::new("runs").ok()?);
        let output = private::create(&folder.path().join(captured::OUTPUT)).ok()?;
        command.arg("-test.list=.").env("PATH", &self.path).env_remove("PEERSCOPE_TRACE");
        // A simulated binary does not start without a seed.
        command.env(crate::simulation::SEED, "0");
        command.stdin(Stdio::null()).stdout(output).stderr(Stdio::null());
        let _scratch = Scratch::apply(&mut command).disposable();
        let (job, begin) = (Job::background(command, &session.signals).ok()?, Instant::now());
        wait(&job, || (session.is_interrupted() || begin.elapsed() > PATIENCE).then(|| job.kill()));
        let is_name = |line: &String| {
            ["Test", "Fuzz", "Example"].iter().any(|start| line.starts_with(start))
                && line.chars().all(|c| c.is_alphanumeric() || c == '_')
        };
        (job.finish().ok()? == 0)
            .then(|| captured::lines(folder.path()).map(|line| line.text).filter(is_name).collect())
    }

    /// Adds the package's result to the `output` in `folder`, and returns the exit status of `go test`.
    pub(crate) fn finish(&self, status: i32, folder: &Path, mut output: &File) -> io::Result<i32> {
        let (package, tail) = (&self.package, Tail::read(folder).0);
        let is_empty = tail.lines().any(|line| GoLine::parse(line) == GoLine::NoTestsToRun);
        match status {
            0 => writeln!(output, "\nok  \t{package}\t(simulated){}", if is_empty { " [no tests to run]" } else { "" }),
            _ => writeln!(output, "\nexit status {status}\nFAIL\t{package}\t(simulated)"),
        }?;
        Ok(i32::from(status != 0))
    }

    /// The last lines of a binary that exits by itself, with those that [`Direct::finish`] adds.
    pub(crate) fn result(&self, has_failed: bool) -> String {
        let start = if has_failed { "FAIL\n\nexit status 1\nFAIL" } else { "PASS\n\nok  " };
        format!("{start}\t{}\t(simulated)\n", self.package)
    }

    /// The length of a finished `output` without the package's result.
    pub(crate) fn start_of_result(&self, output: &mut File) -> io::Result<u64> {
        let endings = [self.result(true), self.result(false), format!("FAIL\t{}\t(simulated)\n", self.package)];
        let (length, mut tail) = (output.metadata()?.len(), Vec::new());
        output.seek(SeekFrom::Start(length.saturating_sub(endings[0].len() as u64)))?;
        output.read_to_end(&mut tail)?;
        let ending = endings.iter().find(|ending| tail.ends_with(ending.as_bytes()));
        Ok(length.saturating_sub(ending.map_or(0, |it| it.len() as u64)))
    }
}
