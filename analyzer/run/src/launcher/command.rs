//! The target for Go code, and for any other command that runs as it is: starts it, and supervises it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use peerscope_explore::scenario;
use peerscope_explore::schedule::Package;
use peerscope_format::header::StopReason;

use crate::captured::{OUTPUT, Tail};
use crate::go::direct::Direct;
use crate::go::prebuilt::Prebuilt;
use crate::go::{self, Overlay, Project, narrow, subtests};
#[cfg(target_os = "linux")]
use crate::launcher::batch::{Batches, Ended};
use crate::launcher::kept::{self, Source};
use crate::launcher::meter::Meter;
use crate::os::paths::relative;
use crate::os::{self, Job};
use crate::outcome::Outcome;
use crate::place::Place;
use crate::rust::cargo;
use crate::scratch::Scratch;
use crate::session::Session;
use crate::simulation::hangs::{self, Watcher};
use crate::simulation::left_out::{LeftOut, SELECTION, Selection};
use crate::simulation::refusal::{self, Refusal};
use crate::simulation::{self};
use crate::supervisor::{End, Supervisor, wait};
use crate::target::{Adaptation, Meeting, Presence, Run, Sharing, Target, TestId, followed};
use crate::{Error, cache, private};

const NEEDS_GO: &str = "cannot run these tests one by one; remove flags such as -bench, -fuzz, -exec, -o and -cpuprofile, \
    also from GOFLAGS, or repeat the whole command with `peerscope soak --simulate`";

/// Makes the run of a Go test lean.
const LEAN: &str = "PEERSCOPE_LEAN";

/// One way to build the command.
#[derive(Default)]
pub(super) struct Build {
    pub(super) is_simulated: bool,
    pub(super) overlay: Option<Overlay>,
    pub(super) prebuilt: Option<Prebuilt>,
    /// One for each package with tests, if they can run without Go.
    pub(super) binaries: Vec<Direct>,
    /// Replaces the time limit of the options.
    pub(super) time_limit: Option<Duration>,
}

impl Build {
    /// The binary that `run` starts instead of the command.
    fn direct(&self, run: &Run<'_>) -> Option<&Direct> {
        // A build in real time has only the package of its run.
        if let [only] = &self.binaries[..] { Some(only) } else { self.binaries.get(run.binary?) }
    }
}

/// How a further build differs from the simulated command.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Variant {
    RealTime,
    Plain,
    WithoutRace,
}

type BuildKey = (Option<usize>, Variant);

/// How one start of the command ended.
pub(super) struct Attempt {
    pub(super) end: End,
    /// The reasons why tests could not be simulated. If there are any, the attempt's traces must not be checked.
    pub(super) refusals: Vec<Refusal>,
}

pub struct CommandTarget {
    pub(super) session: Session,
    pub(super) project: Option<Project>,
    pub(super) build: Build,
    pub(super) has_tried_to_link: bool,
    /// The first message of `go vet`, if a search runs the tests in spite of it.
    pub(super) vet_failure: Option<String>,
    /// The messages of `go vet`, if it had to run apart from the build, and has failed.
    pub(super) rejection: Option<Tail>,
    /// Whether the builds are for a search, which goes on if a package fails `go vet` or does not compile.
    pub(super) is_search: bool,
    /// The tests that any run so far has found impossible to simulate.
    pub(super) left_out: Mutex<LeftOut>,
    /// Whether a test has turned out to need the other tests of its package.
    pub(super) keeps_together: AtomicBool,
    /// The further builds that runs of a simulated command have needed, by binary.
    pub(super) variants: Mutex<BTreeMap<BuildKey, Arc<Build>>>,
    #[cfg(target_os = "linux")]
    pub(super) batches: Batches,
}

impl Target for CommandTarget {
    fn session(&self) -> &Session {
        &self.session
    }

    fn tests(&self) -> Result<Vec<TestId>, Error> {
        let packages = self.session.checker.packages.as_ref();
        if let Some(names) = packages.and_then(|it| go::map_reduce::tests(&self.session.command, it)) {
            return Ok(names.into_iter().map(|name| TestId { name: Some(name), ..TestId::default() }).collect());
        }
        let Some(packages) = packages.filter(|_| !self.build.binaries.is_empty()) else {
            let is_direct = self.build.overlay.as_ref().is_some_and(|it| it.allows_direct(&self.session.command));
            return match &self.build.prebuilt {
                // The program of `go run` is like one test.
                _ if !go::is_test(&self.session.command) => Ok(vec![TestId::default()]),
                Some(_) if is_direct => Ok(Vec::new()),
                _ if self.session.is_interrupted() => Ok(Vec::new()),
                _ => Err(Error::Other(NEEDS_GO.into())),
            };
        };
        let mut all = Vec::new();
        for (index, binary) in self.build.binaries.iter().enumerate() {
            let whole = TestId { binary: Some(index), package: binary.package.clone(), name: None };
            let (can_select, mut seen) = (packages.has_filter() && binary.can_narrow(), BTreeSet::new());
            match can_select
                .then(|| self.session.options.observer.phase("listing the tests", || binary.list(&self.session)))
                .and_then(|names| names.or_else(|| packages.selected(packages.find(&binary.package)?)))
            {
                Some(names) => all.extend(
                    names
                        .into_iter()
                        // A package and its external tests can have functions with the same name.
                        .filter(|name| packages.may_select(name) && seen.insert(name.clone()))
                        .map(|name| TestId { name: Some(name), ..whole.clone() }),
                ),
                None => all.push(whole),
            }
        }
        Ok(all)
    }

    fn scenarios(&self) -> Vec<TestId> {
        let mut scenarios = self.scenarios_named(scenario::TEST);
        let of_raft = self.scenarios_named(scenario::RAFT_TEST);
        // The Raft needs its scenarios once. If the command has its package, they are among the others.
        let has_package_of_raft = scenarios.len() > of_raft.len();
        if !has_package_of_raft {
            scenarios.extend(of_raft.into_iter().next());
        }
        scenarios
    }

    fn presence(&self, name: &str) -> Presence {
        if [scenario::TEST, scenario::RAFT_TEST].contains(&name) {
            return if self.scenarios_named(name).is_empty() { Presence::LeftOut } else { Presence::Selected };
        }
        let top = name.split('/').next().unwrap_or(name);
        match self.session.checker.packages.as_ref().filter(|packages| packages.may_select(top)) {
            Some(packages) if packages.has_test(top) => Presence::Selected,
            Some(_) => Presence::Absent,
            None => Presence::LeftOut,
        }
    }

    fn package(&self, binary: usize) -> Option<Package> {
        let package = self.session.checker.packages.as_ref()?.find(&self.build.binaries.get(binary)?.package)?;
        let root = self.session.source_root()?.canonicalize().ok()?;
        Some(Package::new(relative(&root, &package.dir.canonicalize().ok()?), None))
    }

    fn binaries_with(&self, test: &str) -> Option<Vec<usize>> {
        let packages = self.session.checker.packages.as_ref()?;
        let binaries = &self.build.binaries;
        if binaries.is_empty() {
            return None;
        }
        let top = test.split('/').next()?;
        let has_test = |package: &go::packages::Package| package.has_test(top) || package.has_scenario(top);
        Some(
            (0..binaries.len()).filter(|index| packages.find(&binaries[*index].package).is_none_or(has_test)).collect(),
        )
    }

    fn run(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        if run.is_plain {
            let build = if run.binary.is_some() && self.is_search { self.variant(run)? } else { Arc::default() };
            return Ok(Outcome::new(self.attempt(&build, &Selection::default(), place, run)?.end));
        }
        let binary = run.binary.or_else(|| self.only_binary_with(run.test?));
        self.run_any(place, &Run { binary, ..*run })?.unless_all_left_out(place)
    }

    fn complete(&self, place: &Place, run: &Run<'_>, outcome: &mut Outcome) -> Result<(), Error> {
        self.finish_in_real_time(place, run, outcome)
    }

    fn command(&self, run: &Run<'_>) -> Option<Vec<OsString>> {
        let mut words = self.session.words(run);
        words.retain(|word| !(run.without_race && word == "-race"));
        if let Some((binary, packages)) = self.build.direct(run).zip(self.session.checker.packages.as_ref())
            && self.build.binaries.len() > 1
        {
            words = narrow::to_package(&words, &binary.package, packages);
        }
        if let Some(test) = run.test {
            words = narrow::to_test(&words, test)?;
            narrow::with_others(&mut words, test, run.others, run.shuffle);
        }
        Some(words)
    }

    fn meeting(&self) -> Meeting {
        match self.build.binaries.first().filter(|_| go::is_test(&self.session.command)) {
            Some(binary) if binary.shuffles() => Meeting::Shuffled,
            Some(_) => Meeting::InOrder,
            None => Meeting::Never,
        }
    }

    fn may_use(&self, binary: usize, files: &[std::path::PathBuf]) -> bool {
        let packages = self.session.checker.packages.as_ref();
        packages.is_none_or(|packages| packages.may_use(&self.build.binaries[binary].package, files))
    }

    fn build_key(&self, binary: usize) -> Option<String> {
        self.build.binaries.get(binary)?.key()
    }

    fn has_seed_per_test(&self) -> bool {
        self.session.is_go()
    }

    fn has_lean_runs(&self) -> bool {
        self.session.is_go() && self.build.is_simulated
    }

    fn adapt(&self, test: &str, adaptation: Adaptation) {
        let Adaptation::RealTime(cause) = adaptation else { return self.keeps_together.store(true, Relaxed) };
        for directory in self.session.checker.packages.iter().flat_map(|packages| packages.directories_of(test)) {
            self.left_out().add(&Refusal::of_test(directory, test, cause.clone()));
        }
    }

    fn sharing(&self) -> Sharing {
        let splits = self.may_split() && (self.build.binaries.is_empty() || self.parts().is_some());
        if splits { Sharing::WithoutJobs } else { Sharing::Always }
    }
}

impl CommandTarget {
    pub(super) fn new(session: Session, go: Option<(Project, Overlay)>) -> CommandTarget {
        let ((project, overlay), (left_out, variants, keeps_together)) = (go.unzip(), Default::default());
        let build = Build { is_simulated: session.options.simulate, overlay, ..Build::default() };
        let mut target = CommandTarget {
            session,
            project,
            build,
            has_tried_to_link: false,
            vet_failure: None,
            rejection: None,
            is_search: false,
            left_out,
            variants,
            keeps_together,
            #[cfg(target_os = "linux")]
            batches: Batches::default(),
        };
        if target.session.options.time_limit.is_some() {
            target.build_binaries();
        }
        target
    }

    /// Returns an entry for each binary in which our scenarios run under this name.
    fn scenarios_named(&self, name: &str) -> Vec<TestId> {
        let Some(packages) = &self.session.checker.packages else { return Vec::new() };
        let mut scenarios = Vec::new();
        for (index, binary) in self.build.binaries.iter().enumerate() {
            if packages.find(&binary.package).is_some_and(|package| package.has_scenario(name)) {
                let package = binary.package.clone();
                scenarios.push(TestId { binary: Some(index), package, name: Some(name.into()) });
            }
        }
        scenarios
    }

    /// Returns the binary that has this test, if there are several and only one does. Go would link them all in each run.
    fn only_binary_with(&self, test: &str) -> Option<usize> {
        let [only] = self.binaries_with(test)?[..] else { return None };
        (self.build.binaries[only].can_narrow() && self.build.binaries.len() > 1).then_some(only)
    }

    pub(super) fn build_failure(&self) -> Result<Option<Tail>, Error> {
        if self.build.prebuilt.is_some() {
            return Ok(None);
        }
        let scratch = cache::Temporary::new("runs")?;
        let place = Place::new(Some(scratch.path()), Path::new("")).map_err(Error::Other)?;
        // The tests need not run.
        let run = Run { seed: Some(1), test: Some("TestNone"), ..Run::default() };
        Ok(self.session.options.observer.phase("compiling", || self.run_any(&place, &run))?.build_failure)
    }

    pub(super) fn run_any(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        if let Some(Tail(messages)) = self.rejection.as_ref().filter(|_| !self.is_search) {
            fs::write(place.path().join(OUTPUT), messages).map_err(Error::at(place.path()))?;
            return Ok(Outcome { build_failure: Some(Tail(messages.clone())), ..Outcome::new(End::Status(1)) });
        }
        if let Some(parts) = run.jobs.filter(|_| run.test.is_none()).and_then(|_| self.parts()) {
            return self.run_parts(&parts, place, run);
        }
        #[cfg(target_os = "linux")]
        if let Some(outcome) = self.run_in_batch(place, run)? {
            return Ok(outcome);
        }
        let end = self.execute(place, run)?;
        let mut outcome = match end {
            End::Interrupted if run.allowance.is_some() => self.session.checker.check_cut_off(place, run)?,
            _ => self.check(place, end, run)?,
        };
        outcome.subtests = subtests::take(place, run.subtests);
        if self.builds_in_each_run() && matches!(end, End::Status(1..)) && place.files().is_empty() {
            outcome.build_failure.get_or_insert_with(|| Tail::read(place.path()));
        }
        Ok(outcome)
    }

    /// Executes `run` in a batch, and checks it. Returns `None` if it needs a process of its own.
    #[cfg(target_os = "linux")]
    fn run_in_batch(&self, place: &Place, run: &Run<'_>) -> Result<Option<Outcome>, Error> {
        let is_lean_lab_scenario = run.is_lean && matches!(run.test, Some(scenario::TEST | scenario::RAFT_TEST));
        // All scenarios of a process have one date.
        if !run.may_batch || !is_lean_lab_scenario || run.date.is_some() {
            return Ok(None);
        }
        let variant = run.without_race.then(|| self.variant(run)).transpose()?;
        let build = variant.as_deref().unwrap_or(&self.build);
        let Some(binary) = build.direct(run) else { return Ok(None) };
        let command = || self.process(build, &Source::unchanged(build.overlay.as_ref()), place, run);

        let Ended { end, has_followed_others } = self.batches.execute(&self.session, binary, place, run, command)?;
        if end.is_failure()
            && let Some(refusal) = self.refusals(place).into_iter().next()
        {
            return Err(Error::Refused(refusal.cause));
        }
        let outcome = match end {
            End::Interrupted => self.session.checker.check_cut_off(place, run)?,
            _ => self.check(place, end, run)?,
        };
        Ok(Some(Outcome { has_followed_others, ..outcome }))
    }

    /// In a search without simulation, each run begins with the command's own build.
    fn builds_in_each_run(&self) -> bool {
        self.is_search && !self.build.is_simulated
    }

    /// The second half of a run. A simulated run is first cut back to its first hang.
    pub(super) fn check(&self, place: &Place, end: End, run: &Run<'_>) -> Result<Outcome, Error> {
        let (checker, stall) = (&self.session.checker, self.session.options.stall);
        let mut outcome = checker.check(place, end)?;
        let may_be_cut = run.seed.is_some() && end != End::Interrupted;
        if may_be_cut && hangs::settle(&outcome, stall, end.is_failure() && go::ended_asleep(place)) {
            // The output still names the tests that ran after the hang.
            outcome = Outcome { unrecorded: outcome.unrecorded, ..checker.check(place, End::Hung(stall))? };
        }
        if !is_single(run) {
            self.list_left_out(&mut outcome);
        }
        Ok(outcome.with_traces_for(run))
    }

    /// The first half of a run.
    pub(super) fn execute(&self, place: &Place, run: &Run<'_>) -> Result<End, Error> {
        let all = Selection::default();
        match run.seed {
            None if self.build.is_simulated => Ok(self.attempt(&*self.variant(run)?, &all, place, run)?.end),
            None => Ok(self.attempt(&self.build, &all, place, run)?.end),
            Some(_) if is_single(run) => {
                let variant = run.without_race.then(|| self.variant(run)).transpose()?;
                let Attempt { end, refusals } =
                    self.attempt(variant.as_deref().unwrap_or(&self.build), &all, place, run)?;
                refusals.into_iter().next().map_or(Ok(end), |refusal| Err(Error::Refused(refusal.cause)))
            }
            Some(_) => self.simulate(place, run),
        }
    }

    /// Starts the command, and waits for it.
    pub(super) fn attempt(
        &self,
        build: &Build,
        selection: &Selection,
        place: &Place,
        run: &Run<'_>,
    ) -> Result<Attempt, Error> {
        if build.direct(run).is_some() || self.session.snapshot.is_none() {
            return self.attempt_once((build, &Source::unchanged(build.overlay.as_ref())), selection, place, run);
        }
        kept::with_source(
            &self.session,
            self.project.as_ref(),
            build.overlay.as_ref(),
            kept::afresh(place, |source| self.attempt_once((build, source), selection, place, run)),
        )
    }

    fn attempt_once(
        &self,
        (build, source): (&Build, &Source),
        selection: &Selection,
        place: &Place,
        run: &Run<'_>,
    ) -> Result<Attempt, Error> {
        let path = place.path().join(OUTPUT);
        let unusable = |error: io::Error| Error::Other(format!("{}: {error}", path.display()));
        let inputs = place.entries();
        let mut command = self.process(build, source, place, run)?;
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
        let is_isolated = self.session.checker.is_test || build.overlay.is_some();
        let mut scratch = if is_isolated { Scratch::of_run(&mut command, run) } else { Scratch::default() };
        let job = match build.direct(run) {
            Some(_) if build.is_simulated => Direct::start(command),
            _ => Job::background(command, &self.session.signals),
        };
        let job = job.map_err(|error| {
            let _ = fs::remove_file(&path);
            let program = self.session.command[0].display();
            let subject = if run.number.is_some() { program.to_string() } else { format!("cannot run `{program}`") };
            Error::Other(format!("{subject}: {error}"))
        })?;
        let (mut watcher, mut has_killed) =
            (build.is_simulated.then(|| Watcher::new(self.session.options.stall)), false);
        let mut copy_output = || {
            // A closed stderr does not stop the tests.
            let _ = echo.as_mut().map(|output| io::copy(output, &mut self.session.options.observer.echo()));
        };
        let mut has_overflowed = false;
        let mut each_time = || {
            if scratch.overflows(self.session.options.observer) {
                has_overflowed = true;
                job.kill();
            }
            copy_output();
            has_killed |= watcher.as_mut().is_some_and(|watcher| watcher.enforce(place, &job));
        };
        let (stopped, status) = followed(run.follower, place, || {
            let stopped = self.supervise(build, &job, place, run, &mut each_time);
            // The follower also gets the result that is added to the output.
            let status = job.finish().and_then(|status| match build.direct(run) {
                Some(direct) if stopped.is_none() && !run.is_plain => direct.finish(status, place.path(), &output),
                _ => Ok(status),
            });
            (stopped, status)
        });
        let status = status.map_err(unusable)?;
        go::stamps::restore(place);
        if has_overflowed {
            drop(scratch);
            place.clear(&inputs);
            return self.attempt_once((build, source), selection, place, run);
        }
        if !selection.0.is_empty() {
            let _ = fs::remove_file(selected);
        }
        copy_output();
        let refusals = if build.is_simulated { self.refusals(place) } else { Vec::new() };
        let end = stopped.unwrap_or(End::Status(status));
        if go::record_timeout(place, end) || stopped.is_some() || has_killed || !refusals.is_empty() {
            scratch.clear();
        }
        Ok(Attempt { end, refusals })
    }

    /// Returns why tests could not be simulated, by the output in `place`.
    fn refusals(&self, place: &Place) -> Vec<Refusal> {
        refusal::find(place.path(), self.session.checker.packages.as_ref(), self.session.source_root())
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
        // A plain binary enforces the run's limit itself, and then prints where it hangs.
        let own_limit = run.time_limit.filter(|_| !(run.is_plain && build.direct(run).is_some()));
        let time_limit = own_limit.or(build.time_limit).or(self.session.options.time_limit).unwrap_or(Duration::MAX);
        // The stall time of a simulated run is virtual.
        let stall = (!build.is_simulated).then_some(self.session.options.stall);
        let mut supervisor = Supervisor::new(stall, self.session.options.observer)
            .announcing(self.session.options.first.is_none() && run.allowance.is_none());
        let mut meter = Meter::new(&self.session, run);
        let mut building = self.builds_in_each_run().then(|| self.session.stop_clock());
        wait(job, || {
            each_time();
            if meter.must_stop(job, build_time.map_or(Duration::ZERO, |it| begin.elapsed() - it)) {
                supervisor.kill(place, job, StopReason::Signal);
                return Some(End::Interrupted);
            }
            if build_time.is_none() && self.is_built(build, run, place, begin.elapsed()) {
                build_time = Some(begin.elapsed());
                building.take();
                run.has_started.inspect(|flag| flag.store(true, Relaxed));
            }
            let left = time_limit.saturating_sub(run.spent).saturating_add(meter.suspended);
            match supervisor.enforce(place, job, build_time.map_or(Duration::MAX, |it| it.saturating_add(left))) {
                Some(End::TookTooLong(_)) => Some(End::TookTooLong(time_limit)),
                end => end,
            }
        })
    }

    /// Whether the command has finished building. One that never shows it is given a generous allowance.
    fn is_built(&self, build: &Build, run: &Run<'_>, place: &Place, elapsed: Duration) -> bool {
        let is_cargo = cargo::command::is_test(&self.session.command);
        let allowance = match &build.prebuilt {
            _ if build.direct(run).is_some() => Duration::ZERO,
            Some(_) => Duration::from_secs(5),
            None if build.overlay.is_some() || run.is_plain || is_cargo => Duration::from_secs(20 * 60),
            None => Duration::ZERO,
        };
        let starts_tests = |line: &str| {
            line.starts_with("=== RUN")
                || is_cargo && ["running ", "Starting "].iter().any(|it| line.trim_start().starts_with(it))
        };
        elapsed >= allowance || !place.files().is_empty() || Tail::read(place.path()).0.lines().any(starts_tests)
    }

    /// The program and the arguments of `run`, for more tests if the command cannot select its own.
    pub(super) fn words(&self, run: &Run<'_>) -> Vec<OsString> {
        self.command(run).unwrap_or_else(|| self.session.words(run))
    }

    fn process(&self, build: &Build, source: &Source, place: &Place, run: &Run<'_>) -> Result<Command, Error> {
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
        let mut command = build.direct(run).map_or_else(with_go, |direct| direct.command(run));
        command.envs(place.variables().map_err(Error::Other)?);
        source.apply(&mut command);
        if let Some(overlay) = &source.overlay {
            overlay.apply(&mut command, place);
        }
        command.envs(build.direct(run).map(|direct| ("PATH", &direct.path))).envs(simulation::variables(
            run.seed,
            self.session.date(run),
            run.number,
        ));
        command.envs(subtests::variables(place, run.subtests));
        if run.is_lean {
            command.env(LEAN, "1");
        }
        command.envs(run.variables.iter().map(|(name, value)| (name, value)));
        Ok(command)
    }
}

/// Whether `run` is of one test in the search of a suite, so that nothing is left if that cannot be simulated.
fn is_single(run: &Run<'_>) -> bool {
    run.allowance.is_some() && run.test.is_some()
}
