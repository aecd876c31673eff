//! Recognizes Go commands and computes the environment that instruments them.

pub(super) mod direct;
mod executables;
pub mod flags;
pub mod map_reduce;
pub(super) mod narrow;
pub mod packages;
pub(super) mod prebuilt;
pub mod races;
pub mod stamps;
pub mod subtests;
mod toolchain;
pub(super) mod unchecked;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::{env, fs};

use peerscope_format::header::{StopReason, Stopped};
use peerscope_format::vocabulary::Kind;
use peerscope_report::settings::Settings;
use peerscope_trace::read;
use peerscope_trace::text::duration;

use self::executables::Journal;
use self::packages::Packages;
use self::toolchain::Toolchain;
use super::captured::Tail;
use super::place::Place;
use super::processes::Process;
use super::simulation::refusal;
use super::supervisor::End;
use super::{Error, Observer, cache};

/// How Go reports a package of which no file has the right build tags.
pub const NO_GO_FILES: &str = "build constraints exclude all Go files";

const PRINT_MAPPING: &str = "-print-mapping";
const VALUES: &str = "-values";
const PRINT: &str = "-print";

/// Tells the simulated runtime that the command is not `go`, and so may start programs that prepare a build.
const IN_SCRIPT: &str = "PEERSCOPE_IN_SCRIPT";

/// Whether to instrument the Go code that a command builds.
#[derive(Clone, Copy)]
pub enum Instrument {
    /// If the command is `go test`, `go run`, or `make` in a Go project.
    Auto,
    Always,
    Never,
}

impl Instrument {
    /// This choice as words of a command line.
    pub fn words(self) -> Vec<OsString> {
        match self {
            Instrument::Auto => Vec::new(),
            Instrument::Always => vec!["--go".into(), "always".into()],
            Instrument::Never => vec!["--go".into(), "never".into()],
        }
    }

    /// The Go project that `command` builds, if it is to be instrumented.
    pub fn project(self, command: &[OsString]) -> Option<Project> {
        let project = Project::of(command);
        let wanted = match (self, program_name(command)) {
            (Instrument::Always, _) => true,
            (Instrument::Auto, "go") => command.iter().take(4).any(|word| word == "test" || word == "run"),
            (Instrument::Auto, "make" | "gmake") => project.has_go_sources(),
            (Instrument::Auto, _) => map_reduce::is_command(command),
            (Instrument::Never, _) => false,
        };
        wanted.then_some(project)
    }
}

/// Whether `command` is `go test`.
pub fn is_test(command: &[OsString]) -> bool {
    program_name(command) == "go" && flags::start_of_test_flags(&command[1..]).is_some()
}

/// Returns `command` without the flags of `go test` that a search has no use for, and notes those.
pub fn without_reports(command: &[OsString], observer: &dyn Observer) -> Vec<OsString> {
    if !is_test(command) {
        return command.to_vec();
    }
    let (command, removed) = flags::without_reports(command);
    if !removed.is_empty() {
        observer.note(&format!("ignoring {}, because a search writes its own report", removed.join(" ")));
    }
    command
}

/// `command` with the race detector, if it is `go test` without a word on that.
pub fn with_race_detector(command: &[OsString]) -> Option<Vec<OsString>> {
    let is_open = flags::parse(command.get(1..)?).iter().all(|(name, _)| *name != "race");
    if is_open { with_flag(command, "-race") } else { None }
}

/// Returns `command` with a flag before its own, if it is `go test`.
pub(super) fn with_flag(command: &[OsString], flag: &str) -> Option<Vec<OsString>> {
    let start = 1 + flags::start_of_test_flags(command.get(1..)?).filter(|_| is_test(command))?;
    Some([&command[..start], &[flag.into()], &command[start..]].concat())
}

pub(super) fn program_name(command: &[OsString]) -> &str {
    let name = command.first().and_then(|program| Path::new(program).file_name()?.to_str()).unwrap_or_default();
    name.strip_suffix(env::consts::EXE_SUFFIX).unwrap_or(name)
}

/// Where a command builds Go code, and with which `go`.
#[derive(Clone)]
pub struct Project {
    pub directory: PathBuf,
    go: PathBuf,
    /// The flags of the command that the rewriter needs to see the same files.
    flags: Vec<String>,
    /// The packages to instrument, with their imports; all if it is empty.
    patterns: Vec<String>,
    /// Whether the command has a flag such as `-race`, so that it cannot reuse what the rewriter compiles.
    has_build_flags: bool,
    /// Whether the command is another one than `go`.
    is_script: bool,
    /// An overlay file with an earlier version of the files that have been edited.
    kept: Option<PathBuf>,
    /// A file with the lines and expressions to print.
    question: Option<PathBuf>,
}

impl Project {
    pub fn of(command: &[OsString]) -> Project {
        let name = program_name(command);
        let mut directory = PathBuf::from(".");
        if matches!(name, "go" | "make" | "gmake") {
            let mut words = command.iter().map(|word| word.to_str().unwrap_or_default());
            while let Some(word) = words.next() {
                let changed = match word {
                    "-C" | "--directory" => words.next(),
                    _ => ["-C=", "--directory=", "-C"].iter().find_map(|flag| word.strip_prefix(flag)),
                };
                directory.extend(changed);
                // Go takes `-C` only as its first flag; a later one belongs to the user's program.
                if name == "go" && word != command[0] && !matches!(word, "test" | "run") {
                    break;
                }
            }
        }
        let explicit = command.first().filter(|program| name == "go" && *program != "go");
        let go = explicit.and_then(|go| std::path::absolute(go).ok()).unwrap_or_else(|| "go".into());
        let flags = if name == "go" { flags::selecting_sources(&command[1..]) } else { Vec::new() };
        Project {
            directory: fs::canonicalize(&directory).unwrap_or(directory),
            go,
            flags,
            patterns: Vec::new(),
            has_build_flags: name == "go" && flags::has_build_flags(&command[1..]),
            is_script: name != "go",
            kept: None,
            question: None,
        }
    }

    /// Leaves out the packages that the tests of `command` do not import.
    pub(super) fn select(&mut self, command: &[OsString]) {
        if is_test(command) {
            self.patterns = flags::patterns(&command[1..]).unwrap_or_default();
        }
    }

    /// The directory that recorded paths are relative to: the working directory, unless `-C` leaves it.
    pub fn source_root(&self) -> PathBuf {
        let current = fs::canonicalize(".").ok().filter(|current| self.directory.starts_with(current));
        current.unwrap_or_else(|| self.directory.clone())
    }

    /// Returns the project with the files of this overlay in place of those in the working tree.
    pub(super) fn restored(&self, kept: Option<PathBuf>) -> Project {
        Project { kept, ..self.clone() }
    }

    /// Returns the user's `GOFLAGS`. Unlike the environment, `go env` includes what was set with `go env -w`.
    pub(super) fn inherited_flags(&self) -> String {
        let own = Command::new(&self.go).args(["env", "GOFLAGS"]).output().map(|done| done.stdout).unwrap_or_default();
        String::from_utf8_lossy(&own).trim().to_owned()
    }

    fn has_go_sources(&self) -> bool {
        let mut files = fs::read_dir(&self.directory).into_iter().flatten().flatten();
        self.directory.ancestors().any(|directory| directory.join("go.mod").is_file())
            || files.any(|file| file.path().extension() == Some(OsStr::new("go")))
    }

    /// Rewrites the project into an overlay in the cache; with `simulate`, one that includes the deterministic runtime.
    pub fn instrument(
        &self,
        settings: &Settings,
        simulate: bool,
        observer: &'static dyn Observer,
    ) -> Result<Overlay, Error> {
        self.overlay(settings, simulate.then_some("-simulate"), observer)
    }

    /// As a simulated [`Project::instrument`], with all statements and values recorded.
    pub(super) fn instrument_values(
        &self,
        settings: &Settings,
        observer: &'static dyn Observer,
    ) -> Result<Overlay, Error> {
        self.overlay(settings, Some(VALUES), observer)
    }

    /// As a simulated [`Project::instrument`], with the prints that the file `question` describes.
    pub(super) fn instrument_prints(
        &self,
        question: &Path,
        settings: &Settings,
        observer: &'static dyn Observer,
    ) -> Result<Overlay, Error> {
        Project { question: Some(question.into()), ..self.clone() }.overlay(settings, Some(PRINT), observer)
    }

    /// Instruments the project in the same way as for `other`.
    pub(super) fn instrument_like(
        &self,
        other: &Overlay,
        settings: &Settings,
        observer: &'static dyn Observer,
    ) -> Result<Overlay, Error> {
        self.overlay(settings, other.mode, observer)
    }

    fn overlay(
        &self,
        settings: &Settings,
        mode: Option<&'static str>,
        observer: &'static dyn Observer,
    ) -> Result<Overlay, Error> {
        let toolchain = self.toolchain(observer)?;
        let (printed, directory) = self.rewrite(&toolchain, settings, mode, observer)?;
        let mut variables: BTreeMap<_, _> = printed.lines().filter_map(variable).collect();
        // Go does not run a test whose result is cached. The user's own `-count` comes later and wins.
        variables.entry("GOFLAGS".into()).or_default().insert_str(0, "-count=1 ");
        if mode.is_some() {
            // The race detector sleeps for a real second at each exit, in which no simulated goroutine runs.
            let own = variables.remove("GORACE").or_else(|| env::var("GORACE").ok()).unwrap_or_default();
            variables.insert("GORACE".into(), format!("atexit_sleep_ms=0 {own}"));
            variables.extend(self.is_script.then(|| (IN_SCRIPT.into(), "1".into())));
        }
        let journal = Arc::new(Journal::open(toolchain.rewriter, &self.directory)?);
        Ok(Overlay { variables, directory, mode, journal })
    }

    /// The lines that describe the Raft state mapping.
    pub fn mapping(&self, settings: &Settings, observer: &'static dyn Observer) -> Result<Vec<String>, Error> {
        let (printed, _) = self.rewrite(&self.toolchain(observer)?, settings, Some(PRINT_MAPPING), observer)?;
        Ok(printed.lines().filter(|line| variable(line).is_none()).map(str::to_owned).collect())
    }

    fn toolchain(&self, observer: &'static dyn Observer) -> Result<Toolchain, Error> {
        if cfg!(windows) {
            return Err(Error::Other("Go instrumentation requires Linux or macOS; run peerscope and Go in WSL".into()));
        }
        if !self.directory.is_dir() {
            return Err(Error::Other(format!("{}: no such directory", self.directory.display())));
        }
        observer.phase("building the rewriter", || Toolchain::prepare(&self.go, &self.directory, observer))
    }

    /// Runs the rewriter and returns its standard output, preceded by the mapping if that is requested, and the
    /// overlay's directory.
    fn rewrite(
        &self,
        toolchain: &Toolchain,
        settings: &Settings,
        mode: Option<&str>,
        observer: &'static dyn Observer,
    ) -> Result<(String, PathBuf), Error> {
        let base = self.source_root();
        let print_mapping = mode == Some(PRINT_MAPPING);
        let variant = (&self.flags, &self.patterns, settings.go_mapping(), mode.filter(|_| !print_mapping));
        let key = cache::key((&toolchain.rewriter, &self.directory, &base, variant));
        let out = match &self.kept {
            // Another command may be instrumenting the working tree.
            Some(kept) => kept.with_file_name(key),
            None => cache::directory(&format!("overlays/{key}"))?,
        };
        fs::create_dir_all(&out).map_err(Error::at(&out))?;
        let _lock = cache::lock(&out)?;
        let mut command = Command::new(&toolchain.rewriter);
        command.arg("-out").arg(&out).arg("-runtime").arg(&toolchain.runtime).args(mode).args(&self.question);
        if let Some(kept) = &self.kept {
            command.arg("-kept").arg(kept);
        }
        if base != self.directory {
            command.arg("-base").arg(base);
        }
        for (key, expression) in settings.go_mapping() {
            command.arg("-map").arg(format!("{key}={expression}"));
        }
        if self.has_build_flags {
            command.arg("-build-flags");
        }
        command.args(&self.patterns);
        if !self.flags.is_empty() {
            command.env("GOFLAGS", format!("{} {}", self.inherited_flags(), self.flags.join(" ")));
        }
        if let Some(bin) = self.go.parent().filter(|bin| bin.is_absolute()) {
            let path = [bin.into(), env::var_os("PATH").unwrap_or_default()];
            command.env("PATH", path.join(OsStr::new(":")));
        }
        let done = observer.phase("instrumenting", || command.current_dir(&self.directory).output());
        let done = done.map_err(|error| Error::Other(format!("{}: {error}", toolchain.rewriter.display())))?;
        let [printed, notes] = [&done.stdout, &done.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        if print_mapping && done.status.success() {
            return Ok((notes + &printed, out));
        }
        if let Some((_, cause)) = notes.split_once(refusal::PREFIX).filter(|_| !done.status.success()) {
            return Err(Error::Refused(cause.lines().next().unwrap_or_default().into()));
        }
        if mode == Some(PRINT) {
            // Its only error is about the user's line or expression.
            return if done.status.success() {
                Ok((printed, out))
            } else {
                Err(Error::Other(last_line(&notes).into()))
            };
        }
        // The first build has printed the other notes.
        let notes = notes.lines().filter(|line| mode != Some(VALUES) || line.contains("the values of"));
        notes.for_each(|line| observer.note(&line.trim_start_matches("peerscope: ").replace('\t', "    ")));
        if !done.status.success() {
            return Err(Error::Other(format!("cannot instrument the Go code in {}", self.directory.display())));
        }
        Ok((printed, out))
    }
}

fn last_line(text: &str) -> &str {
    text.lines().next_back().unwrap_or_default()
}

/// Marks the trace of a test that exceeded `go test -timeout`, which the runtime cannot observe. Returns whether one did.
pub(super) fn record_timeout(place: &Place, end: End) -> bool {
    let crash = (end != End::Status(0)).then(|| Tail::of_crash(place.path())).flatten();
    let Some(limit) = crash.as_ref().and_then(|it| it.0.lines().next()?.strip_prefix("panic: test timed out")) else {
        return false;
    };
    // A virtual clock jumps straight to the limit, so no census is taken before the timeout.
    let limit_ns = duration_ns(limit.trim_start_matches(" after "));
    let testers = place.files().into_iter().filter(|file| Process::read(file.clone()).parent().is_none());
    let unfinished = testers.filter_map(|file| {
        let (trace, _) = read::read(std::slice::from_ref(&file)).ok()?;
        let is_simulated = trace.sources().iter().any(|source| source.header.meta("simulated").is_some());
        let at_ns = trace.times().max()?.max(if is_simulated { limit_ns } else { 0 });
        (trace.count_of(&[Kind::TestBegin]) > trace.count_of(&[Kind::TestEnd])).then_some((file, at_ns))
    });
    // If several processes were cut off, or the mark cannot be written, the command's output still explains the failure.
    if let [(path, at_ns)] = &unfinished.collect::<Vec<_>>()[..]
        && let Ok(mut file) = fs::File::options().read(true).write(true).open(path)
    {
        let _ = Stopped::new(*at_ns, StopReason::TimeLimit).write_to(&mut file);
    }
    true
}

/// Parses a duration as Go prints it, such as `1h2m0.5s` or `300ms`. Anything else is 0.
fn duration_ns(text: &str) -> u64 {
    let sum = || text.split_inclusive(['h', 'm', 's']).filter_map(duration::parse).fold(0, u64::saturating_add);
    duration::parse(text).unwrap_or_else(sum)
}

/// Whether Go ended the program because no goroutine could run any more.
pub(super) fn ended_asleep(place: &Place) -> bool {
    Tail::of_crash(place.path()).is_some_and(|crash| crash.0.starts_with("fatal error: all goroutines are asleep"))
}

/// Parses `NAME=VALUE`.
fn variable(line: &str) -> Option<(String, String)> {
    let (name, value) = line.split_once('=')?;
    let is_name = !name.is_empty() && name.bytes().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'_'));
    is_name.then(|| (name.to_owned(), value.to_owned()))
}

/// An instrumented project, usable for any number of runs.
#[derive(Clone)]
pub struct Overlay {
    variables: BTreeMap<String, String>,
    directory: PathBuf,
    /// The flag of the rewriter.
    mode: Option<&'static str>,
    journal: Arc<Journal>,
}

impl Overlay {
    /// Returns the directories of the project's packages, and of the dependencies that the user can edit.
    pub(super) fn source_directories(&self) -> Vec<PathBuf> {
        let replaced = self.stamped("Replaced").into_iter().map(PathBuf::from);
        Packages::read(&self.directory, None).directories().map(Path::to_owned).chain(replaced).collect()
    }

    /// A list in the file in which the rewriter describes the overlay.
    fn stamped(&self, key: &str) -> Vec<String> {
        let stamp = fs::read(self.directory.join("stamp")).unwrap_or_default();
        let mut stamp: serde_json::Map<_, _> = serde_json::from_slice(&stamp).unwrap_or_default();
        stamp.remove(key).and_then(|list| serde_json::from_value(list).ok()).unwrap_or_default()
    }

    /// The table of statements that [`Project::instrument_values`] has written.
    pub(super) fn statements(&self) -> PathBuf {
        self.directory.join("statements.json")
    }

    /// The instrumented packages, with the tests that `command` selects.
    pub(super) fn packages(&self, command: &[OsString]) -> Packages {
        let inherited = self.variables.get("GOFLAGS").into_iter().flat_map(|flags| flags.split_whitespace());
        let arguments: Vec<_> = inherited.map(OsString::from).chain(command[1..].iter().cloned()).collect();
        Packages::read(&self.directory, is_test(command).then_some(&arguments))
    }

    /// The executable to start for `command`. The overlay's `PATH` leads to the same `go`, or to a wrapper of it.
    pub fn program<'c>(&self, command: &'c [OsString]) -> &'c OsStr {
        if program_name(command) == "go" && self.variables.contains_key("PATH") { "go".as_ref() } else { &command[0] }
    }

    /// Whether the test binary of `command` can be run without Go.
    pub(super) fn allows_direct(&self, command: &[OsString]) -> bool {
        direct::Direct::is_possible(&command[1..], self.variables.get("GOFLAGS").map_or("", |flags| flags))
    }

    /// Precedes a run with another build, for which make would call the executables of this one up to date.
    pub(super) fn take_back_executables(&self) -> Result<(), Error> {
        self.journal.undo()
    }

    /// Makes `command` build the instrumented code, and write its race reports to `place`.
    pub fn apply(&self, command: &mut Command, place: &Place) {
        let options = self.variables.get("GORACE").cloned().or_else(|| env::var("GORACE").ok()).unwrap_or_default();
        command.envs(&self.variables).env(stamps::VARIABLE, stamps::list(place));
        command.env(executables::VARIABLE, &self.journal.directory);
        command.env("GORACE", format!("{options} log_path=\"{}\"", races::log_prefix(place).display()));
    }
}
