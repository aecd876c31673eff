//! What all runs of one command share, in any language: the options, the checks, signals and a clock.

pub(super) mod snapshot;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::{Duration, Instant};

use peerscope_explore::schedule::Date;
use peerscope_report::report;
use peerscope_trace::parallel::{self, lock};

use self::snapshot::{Built, Snapshot};
use super::os::{self, Signals};
use super::outcome::Checker;
use super::run::Run;
use super::simulation::refusal;
use super::supervisor::End;
use super::{Error, Observer};

static HAS_TAKEN_SIGNAL: AtomicBool = AtomicBool::new(false);

/// Whether any session of this process has been interrupted. A command with several builds has a session for each.
pub fn was_any_interrupted() -> bool {
    HAS_TAKEN_SIGNAL.load(Relaxed)
}

/// The options that apply to every run.
pub struct Options {
    pub stall: Duration,
    /// Does not count the build.
    pub time_limit: Option<Duration>,
    /// The number of the first run of a series. `None` for a single run, whose command is taken to be a test.
    pub first: Option<usize>,
    /// Build with the deterministic runtime. A [`Run`] is then simulated if it has a seed.
    pub simulate: bool,
    pub date: Date,
    /// The options that `peerscope test` needs to check a run in the same way.
    pub repeated: Vec<OsString>,
    /// Whether a simulated Cargo command runs its doc tests, once and in real time.
    pub runs_doc_tests: bool,
    pub observer: &'static dyn Observer,
}

impl Options {
    /// Adds to the `cause` for which `command` cannot be simulated how to run it in real time.
    pub(super) fn advise(&self, cause: &str, command: &[OsString]) -> String {
        refusal::advise(cause, if self.first.is_some() { "soak" } else { "test" }, &self.repeated, command)
    }
}

pub struct Session {
    /// The user's program and arguments.
    pub command: Vec<OsString>,
    pub options: Options,
    pub checker: Checker,
    /// The version of the source that all builds of a search use.
    pub snapshot: Option<Snapshot>,
    pub(crate) built: Option<Built>,
    pub examined: Mutex<Examined>,
    /// The tests that have left the simulation because they pass only in real time.
    pub undecided: Mutex<BTreeSet<String>>,
    pub(super) signals: Signals,
    /// Whether a signal has arrived. The lock lets only one thread fetch signals.
    is_interrupted: Mutex<bool>,
    /// By its clock, when all runs stop as they do for a signal.
    deadline: Mutex<Duration>,
    clock: Mutex<Clock>,
    time_of_builds: Mutex<Duration>,
}

/// The failed tests that have had second opinions, and how many of those have changed the way in which a test runs.
#[derive(Default)]
pub struct Examined {
    pub tests: BTreeSet<String>,
    pub adaptations: usize,
}

struct Clock {
    /// The time that had passed when it last stopped.
    earlier: Duration,
    /// `None` while it stands still.
    started: Option<Instant>,
}

pub(super) struct StoppedClock<'s> {
    session: &'s Session,
    since: Instant,
}

impl Drop for StoppedClock<'_> {
    fn drop(&mut self) {
        *lock(&self.session.time_of_builds) += self.since.elapsed();
        lock(&self.session.clock).started = Some(Instant::now());
    }
}

impl Session {
    /// Call it before starting threads, because it blocks signals until [`Session::release`].
    pub fn new(command: Vec<OsString>, options: Options, checker: Checker) -> Session {
        let signals = Signals::block(&[os::SIGINT, os::SIGTERM, os::SIGHUP, os::SIGQUIT]);
        let clock = Mutex::new(Clock { earlier: Duration::ZERO, started: Some(Instant::now()) });
        Session {
            time_of_builds: Mutex::default(),
            command,
            options,
            checker,
            snapshot: None,
            built: None,
            examined: Mutex::default(),
            undecided: Mutex::default(),
            signals,
            is_interrupted: Mutex::new(false),
            deadline: Mutex::new(Duration::MAX),
            clock,
        }
    }

    /// Lets signals end the process again.
    pub fn release(&self) {
        self.signals.restore();
    }

    /// Whether Ctrl-C, another signal or the deadline has asked to stop all runs.
    pub fn is_interrupted(&self) -> bool {
        let mut is_interrupted = lock(&self.is_interrupted);
        if self.signals.wait(Duration::ZERO).is_some() {
            *is_interrupted = true;
            HAS_TAKEN_SIGNAL.store(true, Relaxed);
        }
        *is_interrupted || self.now() >= *lock(&self.deadline)
    }

    /// Does `work`, and stops its runs after this `time`.
    pub fn within<R>(&self, time: Duration, work: impl FnOnce() -> R) -> R {
        *lock(&self.deadline) = self.now().saturating_add(time);
        let result = work();
        *lock(&self.deadline) = Duration::MAX;
        result
    }

    /// Acts as if a signal had arrived.
    pub fn interrupt(&self) {
        *lock(&self.is_interrupted) = true;
    }

    pub(super) fn now(&self) -> Duration {
        let clock = lock(&self.clock);
        clock.earlier + clock.started.map_or(Duration::ZERO, |it| it.elapsed())
    }

    /// Stops the clock during `build`. Calls must not overlap.
    pub(super) fn untimed<R>(&self, build: impl FnOnce() -> R) -> R {
        let _stopped = self.stop_clock();
        build()
    }

    /// The same, until the result is dropped.
    pub(super) fn stop_clock(&self) -> StoppedClock<'_> {
        let earlier = self.now();
        *lock(&self.clock) = Clock { earlier, started: None };
        StoppedClock { session: self, since: Instant::now() }
    }

    /// Returns how long the clock has stood still for builds.
    pub fn time_of_builds(&self) -> Duration {
        *lock(&self.time_of_builds)
    }

    /// The day on which the wall clock of `run` starts, if it is simulated.
    pub fn date(&self, run: &Run<'_>) -> Date {
        run.date.unwrap_or(self.options.date)
    }

    /// The options of the checks.
    pub fn checks(&self) -> &report::Options {
        &self.checker.settings.options
    }

    pub fn is_go(&self) -> bool {
        self.checker.packages.is_some()
    }

    /// The directory to which source lines are relative, if it is not the working directory.
    pub fn source_root(&self) -> Option<&Path> {
        self.checks().source_root.as_deref()
    }

    /// The user's command, with the number of `run` in its arguments.
    pub(super) fn words(&self, run: &Run<'_>) -> Vec<OsString> {
        let arguments = self.command[1..].iter().map(|word| super::numbered(word, run.number));
        self.command[..1].iter().cloned().chain(arguments).collect()
    }

    /// Calls `run_one` for each of `count` parts, on as many threads as `run` allows. Returns the results of those that
    /// were started, which are the first ones.
    pub(super) fn run_each<R: Send>(
        &self,
        count: usize,
        run: &Run<'_>,
        begin: Option<Instant>,
        run_one: impl Fn(usize) -> Result<R, Error> + Sync,
    ) -> Result<Vec<R>, Error> {
        let next = AtomicUsize::new(0);
        let take = || {
            let index = self.reason_to_stop(begin).is_none().then(|| next.fetch_add(1, Relaxed))?;
            (index < count).then(|| (index, run_one(index).inspect_err(|_| next.store(count, Relaxed))))
        };
        let workers = run.jobs.unwrap_or(1).min(count);
        let done = parallel::repeat(workers, || Vec::from_iter(std::iter::from_fn(take)));
        let mut done = Vec::from_iter(done.into_iter().flatten());
        done.sort_by_key(|(index, _)| *index);
        done.into_iter().map(|(_, outcome)| outcome).collect()
    }

    /// Who gets the output of `run` as it arrives.
    pub(super) fn echo(&self, run: &Run<'_>) -> Option<&'static dyn Observer> {
        run.echo.then_some(self.options.observer)
    }

    /// `begin` is when the time limit of the whole run began, if it has one.
    pub(super) fn reason_to_stop(&self, begin: Option<Instant>) -> Option<End> {
        let limit = self.options.time_limit.filter(|limit| begin.is_some_and(|it| it.elapsed() >= *limit));
        self.is_interrupted().then_some(End::Interrupted).or(limit.map(End::TookTooLong))
    }
}
