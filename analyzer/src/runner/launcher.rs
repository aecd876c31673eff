//! Builds a command once, then executes it any number of times, recorded and supervised.

mod built;
pub(crate) mod detailed;
mod parts;
mod refused;
mod rust;

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use peerscope_format::header::StopReason;

use self::rust::Rust;
use super::captured::{OUTPUT, Tail};
use super::cargo;
use super::go::direct::Direct;
use super::go::prebuilt::Prebuilt;
use super::go::{self, Overlay, Project, narrow};
use super::os::{self, Job, Signals};
use super::outcome::{Checker, Outcome};
use super::place::Place;
use super::program::Program;
use super::scratch::Scratch;
use super::simulation::hangs::{self, Watcher};
use super::simulation::left_out::{LeftOut, SELECTION, Selection};
use super::simulation::refusal::{self, Refusal};
use super::supervisor::{End, Supervisor};
use super::{Error, Observer, private, simulation};
use crate::explore::plan;
use crate::settings::Settings;

/// The options that apply to every run.
pub(crate) struct Options {
    pub(crate) stall: Duration,
    /// Does not count the build.
    pub(crate) time_limit: Option<Duration>,
    /// The number of the first run of a series. `None` for a single run, whose command is taken to be a test.
    pub(crate) first: Option<usize>,
    /// Build with the deterministic runtime. Each [`Run`] then needs a seed.
    pub(crate) simulate: bool,
    /// The options that `peerscope test` needs to check a run in the same way.
    pub(crate) repeated: Vec<OsString>,
    /// Whether a simulated Cargo command runs its doc tests, once and in real time.
    pub(crate) runs_doc_tests: bool,
    pub(crate) observer: &'static dyn Observer,
}

impl Options {
    /// The message for tests of `command` that cannot be simulated.
    fn refusal(&self, cause: &str, command: &[OsString]) -> String {
        refusal::message(cause, if self.first.is_some() { "soak" } else { "test" }, &self.repeated, command)
    }
}

/// One execution of the command.
#[derive(Default)]
pub(crate) struct Run<'a> {
    /// Replaces `{run}` in the arguments.
    pub(crate) number: Option<usize>,
    /// Determines a simulated run.
    pub(crate) seed: Option<u64>,
    /// Restricts the command to this test, or top-level Go test, if its arguments allow that.
    pub(crate) test: Option<&'a str>,
    /// Additional environment variables.
    pub(crate) variables: &'a [(&'a str, String)],
    /// Copy the output to the observer as it arrives.
    pub(crate) echo: bool,
    /// Is set when the build is over.
    pub(crate) has_started: Option<&'a AtomicBool>,
    /// Run the tests of a simulated suite in processes of their own, this many at a time. See [`Launcher::prepare_parts`].
    pub(crate) jobs: Option<usize>,
    /// Restricts the command to the package of this test binary.
    pub(crate) binary: Option<&'a Direct>,
    /// How much of the time limit other parts of the suite have used.
    pub(crate) spent: Duration,
}

impl Run<'_> {
    /// Whether the run follows a plan of injected preemptions or delays.
    fn is_provoked(&self) -> bool {
        self.variables.iter().any(|(name, _)| *name == plan::VARIABLE)
    }
}

/// One way to build the command.
#[derive(Default)]
struct Build {
    is_simulated: bool,
    overlay: Option<Overlay>,
    prebuilt: Option<Prebuilt>,
    /// One for each package with tests, if they can run without Go.
    binaries: Vec<Direct>,
    /// Replaces the time limit of the options.
    time_limit: Option<Duration>,
}

impl Build {
    /// The binary that `run` starts instead of the command.
    fn direct<'b>(&'b self, run: &Run<'b>) -> Option<&'b Direct> {
        run.binary.or(self.binaries.first().filter(|_| self.binaries.len() == 1))
    }
}

/// How one start of the command ended.
struct Attempt {
    end: End,
    /// The reasons why tests could not be simulated. If there are any, the attempt's traces must not be checked.
    refusals: Vec<Refusal>,
}

pub(crate) struct Launcher {
    command: Vec<OsString>,
    options: Options,
    project: Option<Project>,
    build: Build,
    /// A simulated Cargo command, whose binaries run without it.
    rust: Option<Rust>,
    /// The tests that any run so far has found impossible to simulate.
    left_out: Mutex<LeftOut>,
    checker: Checker,
    signals: Signals,
    /// Whether a signal has arrived. The lock lets only one thread fetch signals.
    is_interrupted: Mutex<bool>,
}

impl Launcher {
    /// Instruments and builds `command`. Call it before starting threads, because it blocks signals until
    /// [`Launcher::finish`].
    pub(crate) fn new(
        command: Vec<OsString>,
        go: go::Instrument,
        mut settings: Settings,
        mut options: Options,
    ) -> Result<Launcher, Error> {
        options.repeated.extend(go.words());
        let Options { simulate, runs_doc_tests, observer, .. } = options;
        let program = Program::prepare(&command, go.project(&command), &settings, simulate, runs_doc_tests, observer);
        let program = program.map_err(|failure| match failure {
            Error::Refused(cause) => Error::Other(options.refusal(&cause, &command)),
            other => other,
        })?;
        settings.options.source_root = program.source_root().or(settings.options.source_root);
        let (project, overlay, rust) = match program {
            Program::Go(project, overlay) => (Some(project), Some(overlay), None),
            Program::Simulated(suite) => (None, None, Some(Rust::new(suite))),
            Program::Plain => (None, None, None),
        };
        let checker = Checker {
            settings,
            packages: overlay.as_ref().map(|overlay| overlay.packages(&command)),
            is_test: options.first.is_none() || go::is_test(&command) || cargo::command::is_test(&command),
        };
        let signals = Signals::block(&[os::SIGINT, os::SIGTERM, os::SIGHUP, os::SIGQUIT]);
        let (left_out, is_interrupted) = (Mutex::default(), Mutex::new(false));
        let build = Build { is_simulated: options.simulate, overlay, ..Build::default() };
        let mut launcher =
            Launcher { command, options, project, build, rust, left_out, checker, signals, is_interrupted };
        if launcher.options.time_limit.is_some() {
            launcher.build_binaries();
        }
        Ok(launcher)
    }

    fn build_binaries(&mut self) {
        self.build.prebuilt = self.prebuild();
        if let Some((prebuilt, packages)) = self.build.prebuilt.as_ref().zip(self.checker.packages.as_ref()) {
            self.build.binaries = prebuilt.direct(packages);
        }
    }

    /// Returns `None` if the command is not a plain `go test` or its build fails; it then reports its own errors.
    fn prebuild(&self) -> Option<Prebuilt> {
        let overlay = self.build.overlay.as_ref()?;
        let is_direct = self.options.simulate && overlay.allows_direct(&self.command);
        let words = self.words(&Run { number: self.options.first, ..Run::default() });
        let (prebuilt, mut command) = Prebuilt::plan(overlay, &words, is_direct)?;
        let scratch = Scratch::apply(&mut command);
        command.stdin(Stdio::null()).stderr(Stdio::null());
        let job = Job::background(command, &self.signals).ok()?;
        let interrupt = || self.is_interrupted().then(|| job.kill());
        self.options.observer.phase("compiling", || wait(&job, interrupt));
        let status = job.finish();
        scratch.clear();
        (status.ok()? == 0).then_some(prebuilt)
    }

    /// Whether Ctrl-C or another signal has asked to stop all runs.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.is_interrupted.lock().map_or(true, |mut is_interrupted| {
            *is_interrupted |= self.signals.wait(Duration::ZERO).is_some();
            *is_interrupted
        })
    }

    /// Executes the command once with its traces and output in `place`, and checks them. Runs may overlap.
    ///
    /// Tests that cannot be simulated are in [`Outcome::left_out`]. It is an error if that leaves nothing to run.
    pub(crate) fn run(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        let outcome = self.execute_and_check(place, run)?;
        match outcome.left_out.first() {
            Some(tests) if outcome.tests.is_empty() && outcome.end == End::Status(0) => {
                refused::remove_files(place, &[]);
                Err(Error::Other(tests.cause.clone()))
            }
            _ => Ok(outcome),
        }
    }

    /// As [`Launcher::run`], even if all tests are left out.
    pub(crate) fn execute_and_check(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        if let Some(rust) = &self.rust {
            return self.simulate_rust(rust, place, run);
        }
        match run.jobs.filter(|_| run.test.is_none()).and_then(|_| self.parts()) {
            Some(parts) => self.run_parts(&parts, place, run),
            None => self.check(place, self.execute(place, run)?),
        }
    }

    /// The second half of [`Launcher::run`]. A simulated run is first cut back to its first hang.
    pub(crate) fn check(&self, place: &Place, end: End) -> Result<Outcome, Error> {
        let (mut outcome, stall) = (self.checker.check(place, end)?, self.options.stall);
        let may_be_cut = self.options.simulate && end != End::Interrupted;
        if may_be_cut && hangs::settle(&outcome, stall, end.is_failure() && go::ended_asleep(place)) {
            // The output still names the tests that ran after the hang.
            outcome = Outcome { unrecorded: outcome.unrecorded, ..self.checker.check(place, End::Hung(stall))? };
        }
        self.list_left_out(&mut outcome);
        Ok(outcome)
    }

    pub(crate) fn options(&self) -> &Options {
        &self.options
    }

    pub(crate) fn is_go(&self) -> bool {
        self.build.overlay.is_some()
    }

    /// Whether each test has a process of its own in every run, as in a simulated Cargo command.
    pub(crate) fn always_splits(&self) -> bool {
        self.rust.is_some()
    }

    pub(crate) fn is_simulated(&self) -> bool {
        self.options.simulate
    }

    /// The directory to which source lines are relative, if it is not the working directory.
    pub(crate) fn source_root(&self) -> Option<&std::path::Path> {
        self.checker.settings.options.source_root.as_deref()
    }

    pub(crate) fn checker(&self) -> &Checker {
        &self.checker
    }

    /// Removes the build's files, and lets signals end the process again. No run can follow.
    pub(crate) fn release(&mut self) {
        self.build.prebuilt = None;
        self.signals.restore();
    }

    /// As [`Launcher::release`].
    pub(crate) fn finish(mut self) -> Checker {
        self.release();
        self.checker
    }

    /// The first half of [`Launcher::run`].
    pub(crate) fn execute(&self, place: &Place, run: &Run<'_>) -> Result<End, Error> {
        match self.options.simulate {
            true => self.simulate(place, run),
            false => self.attempt(&self.build, &Selection::default(), place, run).map(|attempt| attempt.end),
        }
    }

    /// Starts the command, and waits for it.
    fn attempt(&self, build: &Build, selection: &Selection, place: &Place, run: &Run<'_>) -> Result<Attempt, Error> {
        let path = place.path().join(OUTPUT);
        let unusable = |error: io::Error| Error::Other(format!("{}: {error}", path.display()));
        let mut command = self.command(build, place, run)?;
        let selected = std::path::absolute(place.path().join("selection.txt")).map_err(unusable)?;
        if !selection.0.is_empty() {
            fs::write(&selected, &selection.0).map_err(unusable)?;
            command.env(SELECTION, &selected);
        }
        let output = private::create(&path).map_err(unusable)?;
        // The lock protects a running test from the cleanup of old runs.
        let _ = os::try_lock(&output);
        let mut echo = run.echo.then(|| File::open(&path)).transpose().map_err(unusable)?;
        command.stdin(Stdio::null());
        command.stdout(output.try_clone().map_err(unusable)?).stderr(output.try_clone().map_err(unusable)?);
        // Other programs may share files through the temporary directory, from one run to the next.
        let is_isolated = self.checker.is_test || build.overlay.is_some();
        let scratch = if is_isolated { Scratch::apply(&mut command) } else { Scratch::default() };
        let job = Job::background(command, &self.signals).map_err(|error| {
            let _ = fs::remove_file(&path);
            let program = self.command[0].display();
            let subject = if run.number.is_some() { program.to_string() } else { format!("cannot run `{program}`") };
            Error::Other(format!("{subject}: {error}"))
        })?;
        let (mut watcher, mut has_killed) = (build.is_simulated.then(|| Watcher::new(self.options.stall)), false);
        let mut copy_output = || {
            // A closed stderr does not stop the tests.
            let _ = echo.as_mut().map(|output| io::copy(output, &mut self.options.observer.echo()));
        };
        let stopped = self.supervise(build, &job, place, run, &mut || {
            copy_output();
            has_killed |= watcher.as_mut().is_some_and(|watcher| watcher.enforce(place, &job));
        });
        let status = job.finish().map_err(unusable)?;
        let _ = fs::remove_file(selected);
        let status = match build.direct(run) {
            Some(direct) if stopped.is_none() => direct.finish(status, place.path(), &output).map_err(unusable)?,
            _ => status,
        };
        copy_output();
        let find = || refusal::find(place.path(), self.checker.packages.as_ref(), self.source_root());
        let refusals = if build.is_simulated { find() } else { Vec::new() };
        let end = stopped.unwrap_or(End::Status(status));
        if go::record_timeout(place, end) || stopped.is_some() || has_killed || !refusals.is_empty() {
            scratch.clear();
        }
        Ok(Attempt { end, refusals })
    }

    /// Waits until the command has exited. Returns why it was killed, if it was.
    fn supervise(
        &self,
        build: &Build,
        job: &Job,
        place: &Place,
        run: &Run<'_>,
        each_time: &mut dyn FnMut(),
    ) -> Option<End> {
        let (begin, mut build_time) = (Instant::now(), None);
        let time_limit = build.time_limit.or(self.options.time_limit).unwrap_or(Duration::MAX);
        // The stall time of a simulated run is virtual.
        let stall = (!build.is_simulated).then_some(self.options.stall);
        let mut supervisor = Supervisor::new(stall, self.options.observer).announcing(self.options.first.is_none());
        wait(job, || {
            each_time();
            if self.is_interrupted() {
                supervisor.kill(place, job, StopReason::Signal);
                return Some(End::Interrupted);
            }
            if build_time.is_none() && self.is_built(build, place, begin.elapsed()) {
                build_time = Some(begin.elapsed());
                run.has_started.inspect(|flag| flag.store(true, Relaxed));
            }
            let left = time_limit.saturating_sub(run.spent);
            match supervisor.enforce(place, job, build_time.map_or(Duration::MAX, |it| it.saturating_add(left))) {
                Some(End::TookTooLong(_)) => Some(End::TookTooLong(time_limit)),
                end => end,
            }
        })
    }

    /// Whether the command has finished building. One that never shows it is given a generous allowance.
    fn is_built(&self, build: &Build, place: &Place, elapsed: Duration) -> bool {
        let is_cargo = cargo::command::is_test(&self.command);
        let allowance = match &build.prebuilt {
            Some(_) => Duration::from_secs(5),
            None if build.overlay.is_some() || is_cargo => Duration::from_secs(20 * 60),
            None => Duration::ZERO,
        };
        let starts_tests = |line: &str| {
            line.starts_with("=== RUN")
                || is_cargo && ["running ", "Starting "].iter().any(|it| line.trim_start().starts_with(it))
        };
        elapsed >= allowance || !place.files().is_empty() || Tail::read(place.path()).0.lines().any(starts_tests)
    }

    /// The program and the arguments of `run`.
    pub(super) fn words(&self, run: &Run<'_>) -> Vec<OsString> {
        let arguments = self.command[1..].iter().map(|word| super::numbered(word, run.number));
        let words: Vec<_> = self.command[..1].iter().cloned().chain(arguments).collect();
        run.test.and_then(|test| self.narrowed(&words, test)).unwrap_or(words)
    }

    /// The command `words` for one of its tests, if it can select that.
    pub(super) fn narrowed(&self, words: &[OsString], test: &str) -> Option<Vec<OsString>> {
        match &self.rust {
            Some(rust) if rust.suite.units.len() == 1 => Some(words.to_vec()),
            Some(rust) => rust.has_test(test).then(|| cargo::command::to_test(words, test)),
            None => narrow::to_test(words, test),
        }
    }

    fn command(&self, build: &Build, place: &Place, run: &Run<'_>) -> Result<Command, Error> {
        let with_go = || {
            let mut arguments = self.words(run);
            let mut command = Command::new(build.overlay.as_ref().map_or(&*arguments[0], |it| it.program(&arguments)));
            arguments.remove(0);
            if let Some(prebuilt) = &build.prebuilt {
                prebuilt.apply(&mut arguments);
            }
            command.args(arguments);
            command
        };
        let mut command = build.direct(run).map_or_else(with_go, |direct| direct.command(run.test));
        command.envs(place.variables().map_err(Error::Other)?);
        if let Some(overlay) = &build.overlay {
            overlay.apply(&mut command, place);
        }
        command.envs(build.direct(run).map(|direct| ("PATH", &direct.path))).envs(simulation::variables(run.seed));
        command.envs(run.variables.iter().map(|(name, value)| (name, value)));
        Ok(command)
    }
}

/// Waits until `job` has exited, without reaping it. Calls `poll` regularly, which returns a reason if it killed the job.
fn wait<R>(job: &Job, mut poll: impl FnMut() -> Option<R>) -> Option<R> {
    const PAUSE: Duration = Duration::from_millis(20);
    let (running, exited) = mpsc::channel::<()>();
    let wait = move || {
        job.wait();
        drop(running);
    };
    let watch = || loop {
        let reason = poll();
        if reason.is_some() || exited.recv_timeout(PAUSE) != Err(RecvTimeoutError::Timeout) {
            return reason;
        }
    };
    crate::parallel::both(wait, watch).1
}
