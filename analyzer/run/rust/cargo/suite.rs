//! Builds a Cargo command for simulation, and lists the processes that it would run.
//!
//! The command itself runs, unchanged, with a runner that only saves each call. So Cargo and nextest decide which
//! binaries and tests there are, and with which arguments, directory and environment.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::{env, fs};

use peerscope_explore::schedule::Package;
use peerscope_report::report::verdicts::Verdict;
use peerscope_report::settings::Settings;

use super::copies::Copies;
use super::executions::Executions;
use super::gaps::{Gap, MissingEdits};
use super::symbols::Symbols;
use super::toolchain::{self, TARGET, Toolchain};
use super::workspace::Workspace;
use super::{build_directory, command, nextest, rustflags, unused};
use crate::build_graph::BuildGraph;
use crate::captured::{OUTPUT, Tail};
use crate::os::listing;
use crate::rust::lab::rewrite::Course;
use crate::transcript::{Transcript, compiler};
use crate::{Error, Observer, cache, private};

/// The options of the test harness that change what a test does. The others select tests or format results.
const MODES: [&str; 4] = ["--ignored", "--include-ignored", "--bench", "--test"];

/// How many tests of a process run at a time by default. A simulated program sees as many processors.
const TEST_THREADS: &str = "4";

#[derive(Clone)]
pub struct Binary {
    pub(super) path: PathBuf,
    pub(super) symbols: Arc<Symbols>,
    directory: PathBuf,
    pub(super) gaps: Vec<Gap>,
    /// The version of its tokio, if our edits did not fit that.
    pub(super) unedited_tokio: Option<String>,
    /// Its package or a direct dependency, if the name shows that it is a Raft.
    pub(super) raft_crate: Option<String>,
}

impl Binary {
    /// Returns a key that changes whenever Cargo builds it again.
    pub fn key(&self) -> Option<String> {
        Some(cache::key((&self.path, self.path.metadata().ok()?.modified().ok()?)))
    }
}

/// One test, or a program that has no list of tests.
#[derive(Clone)]
pub struct Unit {
    /// An index into [`Suite::binaries`].
    pub binary: usize,
    /// `None` for the program of `cargo run`. A test binary with a harness of its own is one test.
    pub test: Option<String>,
    /// Whether Rust's own harness runs the test.
    pub(crate) has_harness: bool,
    /// Whether the user has asked for one test at a time.
    pub(crate) is_serial: bool,
    /// The user's `--test-threads`.
    test_threads: Option<OsString>,
    /// Whether the harness would only report it as ignored.
    pub(crate) is_ignored: bool,
    arguments: Vec<OsString>,
    /// What Cargo has added to our environment.
    variables: Vec<(OsString, OsString)>,
}

/// Rustdoc builds and runs doc tests in one step, so they run with the build, in real time.
#[derive(Default)]
pub struct DocTests {
    pub passed: usize,
    pub failed: Vec<String>,
    pub output: String,
    pub(crate) lacked_package: bool,
}

#[derive(Default)]
pub struct Suite {
    /// The workspace, to which source lines are relative.
    pub root: PathBuf,
    pub binaries: Vec<Binary>,
    pub units: Vec<Unit>,
    pub doc_tests: DocTests,
    /// The compiler's messages, if the build failed.
    pub build_failure: Option<String>,
    pub graph: BuildGraph,
    /// Of a lab that is built from an edited copy.
    pub course: Option<Course>,
    /// Where its one process records the lines that run, if a binary was edited for that.
    pub executions: Option<Executions>,
    /// Returns the Cargo command again, for its doc tests alone. Our wrapper writes to the given directory.
    /// The flag also builds the packages that seemed unused.
    pub(crate) with_doc_tests: Option<Box<CargoCall>>,
}

type CargoCall = dyn Fn(&Path, bool) -> Command + Send + Sync;

impl Suite {
    /// Builds `command`. Call it before signals are blocked, so that Ctrl-C ends a long build.
    pub fn build(
        command: &[OsString],
        settings: &Settings,
        runs_doc_tests: bool,
        observer: &'static dyn Observer,
    ) -> Result<Suite, Error> {
        if let Some(other) = command::without_option(command, "--target").1.iter().find(|it| *it != TARGET) {
            return Err(toolchain::unsupported(&other.to_string_lossy()));
        }
        let toolchain = Toolchain::prepare(command::toolchain(command), observer)?;
        let toolchain_gap = toolchain.gap();
        let (command, own_directory) = command::without_option(command, "--target-dir");
        let workspace = match Workspace::of(&command).map_err(Error::at(command[0].as_ref()))? {
            Ok(workspace) => workspace,
            Err(messages) => return Ok(Suite { build_failure: Some(messages), ..Suite::default() }),
        };
        let graph = workspace.build_graph();
        let mut unused = unused::packages(&workspace, &command);
        let mut target = own_directory.last().map_or(workspace.target_directory.clone(), PathBuf::from);
        // Cargo would take the builds of two versions of one package in one directory for each other.
        if cache::original_of(&workspace.root)?.is_some() {
            let original = cache::original_of(&target)?.unwrap_or(target);
            target = workspace.root.join("target");
            build_directory::start_from(&original, &target).map_err(Error::at(&target))?;
        }
        let builds = build_directory::inside(&target).map_err(Error::at(&target))?;
        let mut copies = Copies::prepare(&workspace, (&toolchain, &builds), settings, observer)?;
        let flags = cache::key((&toolchain.directory, toolchain.has_atomics));
        let members = workspace.packages.iter().map(|it| (&*it.name, &*it.manifest_path));
        let host_flags = rustflags::of_host(&command, &toolchain)?;
        let directory = build_directory::prepare(&target, copies.course.is_some(), &host_flags, flags, members)
            .map_err(Error::at(&target))?;
        let variables = std::mem::take(&mut copies.variables);
        let call = move |words: &[OsString], calls: &Path, unused: &[String]| {
            let mut cargo = Command::new(&words[0]);
            cargo.args(&words[1..]).env("CARGO_TARGET_DIR", &directory).env("CARGO_BUILD_BUILD_DIR", &directory);
            cargo.envs(variables.iter().cloned()).env("PEERSCOPE_HOST_RUSTFLAGS", &host_flags);
            toolchain.apply(cargo.env("CARGO_TERM_COLOR", "never"), calls, unused);
            cargo
        };
        let redirected = nextest::redirect_junit(&command, &workspace.root)?;
        if redirected.is_some() {
            observer.note("nextest's JUnit file stays as it is; `peerscope search --report junit=FILE` writes one");
        }
        let (calls, cargo, status) = loop {
            let calls = cache::Temporary::new("calls")?;
            let mut cargo = call(redirected.as_ref().map_or(&command, |it| &it.command), calls.path(), &unused);
            cargo.envs((!runs_doc_tests).then_some(("RUSTDOC", "true")));
            let status = observer.phase("compiling", || run_captured(&mut cargo, calls.path()))?;
            if status.success() || unused.is_empty() || !toolchain::lacked_package(calls.path()) {
                break (calls, cargo, status);
            }
            unused.clear();
        };
        let doc_tests = DocTests::read(calls.path());
        let mut suite = Suite { root: workspace.root, doc_tests, graph, course: copies.course, ..Suite::default() };
        if suite.doc_tests.output.starts_with("   Doc-tests") {
            // Otherwise an edit would make Cargo replace the test binaries that are being searched.
            let mut words = command.clone();
            if !command::has_flag(&words, "--doc") {
                words.insert(words.iter().position(|word| word == "--").unwrap_or(words.len()), "--doc".into());
            }
            suite.with_doc_tests =
                Some(Box::new(move |calls, builds_all| call(&words, calls, if builds_all { &[] } else { &unused })));
        }
        if !status.success() && suite.doc_tests.failed.is_empty() {
            return Ok(Suite { build_failure: Some(compiler::cargo_errors(calls.path()).0), ..suite });
        }
        let mut files = listing::entries(calls.path()).map_err(Error::at(calls.path()))?;
        files.retain(|file| file.file_name().is_some_and(|it| it.to_string_lossy().starts_with("tmp.")));
        let mut all = Vec::new();
        for file in files {
            all.extend(Call::parse(&fs::read(&file).map_err(Error::at(&file))?, &cargo));
        }
        // Nextest makes its calls in parallel.
        all.sort_by_cached_key(|call| call.words.clone());
        all.into_iter().try_for_each(|call| suite.add(call, &command, &target))?;
        for binary in &mut suite.binaries {
            let missing = MissingEdits::of(&binary.path);
            binary.unedited_tokio = missing.tokio();
            let package = workspace.packages.iter().find(|it| it.manifest_path.parent() == Some(&binary.directory));
            binary.raft_crate = package.and_then(|it| it.raft_crate());
            binary.gaps = missing.gaps(copies.course);
            binary.gaps.extend(copies.gaps.get(&binary.directory).into_iter().flatten().cloned());
            binary.gaps.extend(toolchain_gap.clone());
        }
        // The traces have them too, but a gap may be the reason why there is nothing to run.
        for gap in BTreeSet::from_iter(suite.binaries.iter().flat_map(|binary| &binary.gaps)) {
            observer.note(&format!("not checked: {}", gap.text));
        }
        Ok(suite)
    }

    fn add(&mut self, call: Call, command: &[OsString], target: &Path) -> Result<(), Error> {
        let Call { directory, words, variables } = call;
        let (path, arguments) = (directory.join(&words[0]), &words[1..]);
        if self.binaries.last().is_none_or(|last| last.path != path) {
            let symbols = Arc::new(Symbols::new(&path, &self.root, target));
            let gaps = Vec::new();
            self.binaries.push(Binary { path, symbols, directory, gaps, unedited_tokio: None, raft_crate: None });
        }
        let binary = self.binaries.len() - 1;
        let test_threads = test_threads([arguments, command], &variables).filter(|_| command::is_test(command));
        let unit = |test, has_harness, arguments| Unit {
            binary,
            test,
            has_harness,
            is_serial: test_threads.as_ref().is_some_and(|count| count == "1"),
            test_threads: test_threads.clone(),
            is_ignored: false,
            arguments,
            variables: variables.clone(),
        };
        let path = &self.binaries[binary].path;
        let whole = unit(None, false, arguments.to_vec());
        let has_harness = command::is_test(command) && has_harness(path);
        let names = match arguments.iter().skip_while(|word| *word != "--exact").nth(1) {
            _ if !command::is_test(command) => {
                self.units.push(whole);
                return Ok(());
            }
            Some(name) if command::is_nextest(command) => vec![name.to_string_lossy().into_owned()],
            _ if has_harness => self.list(&whole, &[])?,
            _ => vec![crate_name(path)],
        };
        let runs_ignored = arguments.iter().any(|word| word == "--ignored" || word == "--include-ignored");
        let may_ignore = has_harness && !runs_ignored && !command::is_nextest(command) && !names.is_empty();
        let ignored = if may_ignore { self.list(&whole, &["--ignored"])? } else { Vec::new() };
        for name in names {
            let arguments =
                if has_harness { harness_arguments(&[&name], "1".as_ref(), arguments) } else { arguments.to_vec() };
            self.units.push(Unit { is_ignored: ignored.contains(&name), ..unit(Some(name), has_harness, arguments) });
        }
        Ok(())
    }

    /// The tests that a call of a binary selects with these further `options`.
    fn list(&self, call: &Unit, options: &[&str]) -> Result<Vec<String>, Error> {
        let path = &self.binaries[call.binary].path;
        let done = self.command(call, &[], None).arg("--list").args(options).stdin(Stdio::null()).output();
        let done = done.map_err(Error::at(path))?;
        if !done.status.success() {
            let why = String::from_utf8_lossy(&done.stderr);
            return Err(Error::Other(format!("cannot list the tests of {}: {}", path.display(), why.trim())));
        }
        let name = |line: &str| line.strip_suffix(": test").or(line.strip_suffix(": benchmark")).map(str::to_owned);
        Ok(String::from_utf8_lossy(&done.stdout).lines().filter_map(name).collect())
    }

    /// The call of `unit`, as an argument of `prefix` if there is one. `number` replaces `{run}` in its arguments.
    pub fn command(&self, unit: &Unit, prefix: &[&str], number: Option<usize>) -> Command {
        let mut command = self.program(unit, prefix);
        command.args(unit.arguments.iter().map(|word| crate::numbered(word, number)));
        command
    }

    /// The same without its arguments.
    pub(super) fn program(&self, unit: &Unit, prefix: &[&str]) -> Command {
        let binary = &self.binaries[unit.binary];
        let mut words = prefix.iter().map(OsString::from).chain([binary.path.clone().into()]);
        let mut command = Command::new(words.next().unwrap_or_default());
        command.args(words).current_dir(&binary.directory).envs(unit.variables.iter().cloned());
        command
    }

    /// The call that runs the units at these indexes in one process. Several must be tests of one binary with the harness.
    pub(crate) fn command_of_group(&self, group: &[usize], number: Option<usize>) -> Command {
        let first = &self.units[group[0]];
        if group.len() == 1 {
            return self.command(first, &[], number);
        }
        let names = Vec::from_iter(group.iter().filter_map(|index| self.units[*index].test.as_deref()));
        let threads = first.test_threads.as_deref().unwrap_or(TEST_THREADS.as_ref());
        let arguments = harness_arguments(&names, threads, &first.arguments);
        self.command(&Unit { arguments, ..first.clone() }, &[], number)
    }

    /// The name of the Cargo target that `unit` belongs to.
    pub fn package(&self, unit: &Unit) -> String {
        crate_name(&self.binaries[unit.binary].path)
    }

    /// The same, after the directory of its package if another binary has that name too.
    pub(crate) fn unique_package(&self, unit: &Unit) -> String {
        let (name, directory) = (self.package(unit), &self.binaries[unit.binary].directory);
        let has_name = |other: &&Binary| crate_name(&other.path) == name;
        let is_shared = self.binaries.iter().filter(has_name).any(|other| other.directory != *directory);
        let prefix = directory.strip_prefix(&self.root).ok().filter(|_| is_shared).unwrap_or(Path::new(""));
        // A library and a program of one package can have the same name.
        match self.binaries[..unit.binary].iter().filter(has_name).filter(|it| it.directory == *directory).count() {
            0 => prefix.join(&name).display().to_string(),
            earlier => format!("{} ({})", prefix.join(&name).display(), earlier + 1),
        }
    }

    /// As [`Suite::unique_package`], but the same whichever other binaries the command builds.
    pub(crate) fn package_of(&self, binary: usize) -> Option<Package> {
        let Binary { path, directory, .. } = self.binaries.get(binary)?;
        let directory = directory.strip_prefix(&self.root).ok()?;
        Some(Package::new(directory.display().to_string(), Some(crate_name(path))))
    }

    /// Whether the binary at this index may depend on one of these files.
    pub fn may_use(&self, binary: usize, files: &[PathBuf]) -> bool {
        self.graph.may_use(&self.binaries[binary].directory, files)
    }

    /// What reports call `unit`.
    pub fn name(&self, unit: &Unit) -> String {
        unit.test.clone().unwrap_or_else(|| self.package(unit))
    }
}

impl DocTests {
    pub fn read(directory: &Path) -> DocTests {
        let (failed, passed): (Vec<_>, Vec<_>) =
            Transcript::read(directory).rust_tests.into_iter().partition(|(_, verdict)| *verdict == Verdict::Failed);
        let output = Tail::read(directory).0;
        let output = output.find("   Doc-tests ").map_or(&*output, |start| &output[start..]).to_owned();
        DocTests {
            passed: passed.len(),
            failed: failed.into_iter().map(|(name, _)| name).collect(),
            output,
            lacked_package: toolchain::lacked_package(directory),
        }
    }
}

/// How Cargo has called the runner.
struct Call {
    directory: PathBuf,
    words: Vec<OsString>,
    variables: Vec<(OsString, OsString)>,
}

impl Call {
    /// Leaves out the variables that we have given to `cargo`, in case the test runs Cargo too.
    fn parse(bytes: &[u8], cargo: &Command) -> Option<Call> {
        let text = String::from_utf8_lossy(bytes);
        let mut words = text.split_terminator('\0');
        let (directory, count) = (words.next()?.into(), words.next()?.parse().ok().filter(|count| *count > 0)?);
        let own = words.by_ref().take(count).map(OsString::from).collect();
        let is_new = |(name, value): &(&str, &str)| {
            cargo.get_envs().all(|(ours, _)| ours != *name)
                && env::var_os(name).is_none_or(|old| old.to_string_lossy() != *value)
        };
        let variables = words.filter_map(|entry| entry.split_once('=')).filter(is_new);
        Some(Call {
            directory,
            words: own,
            variables: variables.map(|(name, value)| (name.into(), value.into())).collect(),
        })
    }
}

/// The arguments with which the harness runs `tests`, in the [`MODES`] of the `original` ones.
fn harness_arguments(tests: &[&str], threads: &OsStr, original: &[OsString]) -> Vec<OsString> {
    let threads = format!("--test-threads={}", threads.to_string_lossy());
    let own = ["--exact"].into_iter().chain(tests.iter().copied()).chain(["--nocapture", &threads]);
    let modes = original.iter().filter(|word| MODES.iter().any(|mode| word == mode)).cloned();
    own.map(OsString::from).chain(modes).collect()
}

/// Runs `cargo` with its output in `directory`.
fn run_captured(cargo: &mut Command, directory: &Path) -> Result<ExitStatus, Error> {
    let output = private::create(&directory.join(OUTPUT)).map_err(Error::at(directory))?;
    cargo.stdin(Stdio::null()).stdout(output.try_clone().map_err(Error::at(directory))?).stderr(output);
    cargo.status().map_err(Error::at(cargo.get_program().as_ref()))
}

/// The option is that of the harness or of nextest. Cargo's configuration can set the variable.
fn test_threads(commands: [&[OsString]; 2], variables: &[(OsString, OsString)]) -> Option<OsString> {
    const VARIABLE: &str = "RUST_TEST_THREADS";
    let options = commands.into_iter().flat_map(|words| command::without_option(words, "--test-threads").1);
    let configured = variables.iter().filter(|(name, _)| name == VARIABLE).map(|(_, value)| value.clone());
    options.chain(configured).chain(env::var_os(VARIABLE)).next()
}

/// Whether a binary has Rust's test harness. Any other might run its tests when asked to list them.
fn has_harness(binary: &Path) -> bool {
    // Link-time optimization inlines these functions, and keeps the module `test::formatters`.
    let names = ["test_main_static", "test_main_env_args", "4test10formatters"];
    super::symbols::find_symbol(binary, |symbol| names.iter().any(|name| symbol.contains(name))).is_some()
}

/// The name of a binary without Cargo's hash.
pub(super) fn crate_name(binary: &Path) -> String {
    let name = binary.file_name().unwrap_or_default().to_string_lossy();
    name.rsplit_once('-').filter(|(_, hash)| hash.len() == 16).map_or(&*name, |(name, _)| name).to_owned()
}
