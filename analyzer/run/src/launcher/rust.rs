//! Runs a simulated Cargo command: the processes that Cargo or nextest would start, several at a time, with the results
//! in order.

mod doc_tests;
mod groups;
mod unit;

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Mutex, MutexGuard, RwLock};
use std::time::{Duration, Instant};

use peerscope_explore::schedule::Package;
use peerscope_report::report::verdicts::Verdict;
use peerscope_trace::parallel::lock;
use peerscope_trace::read;

use self::unit::Execution;
use super::parts::files::Folders;
use crate::captured::{OUTPUT, Tail};
use crate::outcome::Outcome;
use crate::place::Place;
use crate::recording::{Missing, Unrecorded, listed};
use crate::rust::cargo;
use crate::rust::cargo::process::Ending;
use crate::rust::cargo::suite::{Suite, Unit};
use crate::session::Session;
use crate::simulation::refusal;
use crate::supervisor::End;
use crate::target::{Adaptation, Meeting, Presence, Run, Sharing, Target, TestId};
use crate::{Error, private};

/// The status with which Cargo fails.
const FAILED: End = End::Status(101);

pub struct RustTarget {
    session: Session,
    pub(super) suite: Suite,
    /// By the index of a unit.
    known: Vec<Mutex<Known>>,
    /// A unit that must run alone holds this for writing, and all others for reading.
    gate: RwLock<()>,
    /// How many units are running, and whether that has ever been more than one.
    running: AtomicUsize,
    has_overlapped: AtomicBool,
    has_run_doc_tests: AtomicBool,
    /// The key of each binary after the build.
    keys: Vec<Option<String>>,
}

/// What the runs so far have shown about a unit.
#[derive(Default)]
struct Known {
    /// Why it cannot be simulated.
    refusal: Option<String>,
    /// Whether it runs a scenario with nodes, which takes over its process.
    has_nodes: bool,
    /// Whether it has written outside its temporary directory.
    has_written: bool,
    /// Whether it has failed only beside other tests.
    runs_alone: bool,
    uses_files: bool,
}

impl Target for RustTarget {
    fn session(&self) -> &Session {
        &self.session
    }

    fn tests(&self) -> Result<Vec<TestId>, Error> {
        let id = |unit: &Unit| TestId {
            binary: Some(unit.binary),
            package: self.suite.unique_package(unit),
            name: unit.test.clone(),
        };
        Ok(self.suite.units.iter().filter(|unit| !unit.is_ignored).map(id).collect())
    }

    fn doc_tests(&self) -> Option<TestId> {
        self.suite.with_doc_tests.as_ref()?;
        let package = self.suite.units.first().map(|unit| self.suite.unique_package(unit)).unwrap_or_default();
        Some(TestId { binary: None, package, name: Some(TestId::DOC_TESTS.into()) })
    }

    fn presence(&self, name: &str) -> Presence {
        // Cargo lists only the tests that the command selects, so any argument may be the reason.
        let lists_all = self.session.command.len() == 2 && self.suite.build_failure.is_none();
        match self.has_test(name) {
            true => Presence::Selected,
            false if lists_all => Presence::Absent,
            false => Presence::LeftOut,
        }
    }

    fn package(&self, binary: usize) -> Option<Package> {
        self.suite.package_of(binary)
    }

    fn binaries_with(&self, test: &str) -> Option<Vec<usize>> {
        let units = self.suite.units.iter().filter(|unit| unit.test.as_deref() == Some(test));
        let binaries = Vec::from_iter(units.map(|unit| unit.binary));
        // A program, or a test binary with a harness of its own, has tests that Cargo does not list.
        if binaries.is_empty() { None } else { Some(binaries) }
    }

    fn run(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        if run.test == Some(TestId::DOC_TESTS) {
            return self.run_doc_tests(place, run);
        }
        let selected = self.selected(run);
        let outcome = match &self.groups(&selected, run)[..] {
            [group] if run.allowance.is_some() && (run.test.is_some() || group.len() == 1) => {
                self.run_single(group, place, run)
            }
            _ => self.run_any(place, run)?.unless_all_left_out(place),
        };
        self.check_binaries(&selected).and(outcome)
    }

    fn complete(&self, place: &Place, run: &Run<'_>, outcome: &mut Outcome) -> Result<(), Error> {
        self.finish_in_real_time(place, run, outcome)?;
        self.add_doc_tests(place.path(), outcome);
        Ok(())
    }

    fn command(&self, run: &Run<'_>) -> Option<Vec<OsString>> {
        let words = self.session.words(run);
        match run.test.filter(|_| self.suite.units.len() != 1) {
            Some(test) if !run.others.is_empty() => {
                let tests = Vec::from_iter([test].into_iter().chain(run.others.iter().map(String::as_str)));
                let has_test = |name: &str| self.has_test(name);
                tests.iter().all(|name| has_test(name)).then(|| cargo::command::to_tests(&words, &tests, has_test))
            }
            Some(test) => self.has_test(test).then(|| cargo::command::to_test(&words, test)),
            None => Some(words),
        }
    }

    fn adapt(&self, test: &str, adaptation: Adaptation) {
        for index in (0..self.known.len()).filter(|index| self.suite.units[*index].test.as_deref() == Some(test)) {
            match &adaptation {
                Adaptation::RealTime(cause) => self.known(index).refusal = Some(cause.clone()),
                _ => self.known(index).runs_alone = true,
            }
        }
    }

    fn sharing(&self) -> Sharing {
        if self.meeting() == Meeting::Never { Sharing::Never } else { Sharing::Always }
    }

    fn may_use(&self, binary: usize, files: &[PathBuf]) -> bool {
        self.suite.may_use(binary, files)
    }

    fn build_key(&self, binary: usize) -> Option<String> {
        self.keys.get(binary)?.clone()
    }

    fn meeting(&self) -> Meeting {
        match self.suite.units.iter().find(|unit| unit.has_harness) {
            // The runtime of a lab knows one network.
            Some(_) if self.suite.course.is_some() => Meeting::Never,
            Some(_) if cargo::command::is_nextest(&self.session.command) => Meeting::Never,
            Some(unit) if unit.is_serial => Meeting::InOrder,
            Some(_) => Meeting::AtOnce,
            None => Meeting::Never,
        }
    }
}

impl RustTarget {
    pub(super) fn new(session: Session, suite: Suite) -> RustTarget {
        let (gate, running, has_overlapped) = Default::default();
        RustTarget {
            session,
            known: suite.units.iter().map(|_| Mutex::default()).collect(),
            keys: suite.binaries.iter().map(|binary| binary.key()).collect(),
            suite,
            gate,
            running,
            has_overlapped,
            has_run_doc_tests: AtomicBool::default(),
        }
    }

    /// Fails if the binary of one of these units is no longer of the version that the search has kept.
    fn check_binaries(&self, units: &[usize]) -> Result<(), Error> {
        let Some(snapshot) = &self.session.snapshot else { return Ok(()) };
        let mut binaries = units.iter().map(|index| self.suite.units[*index].binary);
        if binaries.any(|it| self.suite.binaries[it].key() != self.keys[it]) && !snapshot.touched().is_empty() {
            let why = "another Peerscope command has rebuilt the tests from edited source during the search";
            return Err(Error::Other(format!("{why}; search again, or give each command its own --target-dir")));
        }
        Ok(())
    }

    fn known(&self, index: usize) -> MutexGuard<'_, Known> {
        lock(&self.known[index])
    }

    fn has_test(&self, name: &str) -> bool {
        self.suite.units.iter().any(|unit| unit.test.as_deref() == Some(name))
    }

    /// The refused ones of these units, grouped by their `cause`.
    fn by_cause(&self, units: &[usize], cause: impl Fn(&str) -> String) -> Vec<Unrecorded> {
        let entry = |index: &usize| {
            let tests = vec![self.suite.name(&self.suite.units[*index])];
            Some(Unrecorded {
                cause: cause(self.known(*index).refusal.as_ref()?),
                tests,
                packages: Vec::new(),
                kind: Missing::Refused,
            })
        };
        Unrecorded::by_cause(units.iter().filter_map(entry).collect())
    }

    /// The units that `run` selects.
    fn selected(&self, run: &Run<'_>) -> Vec<usize> {
        let test = run.test.filter(|test| self.has_test(test));
        let is_selected = |unit: &Unit| {
            let is_other = unit.test.as_ref().is_some_and(|name| run.others.contains(name));
            (test.is_none() || unit.test.as_deref() == test || is_other)
                && run.binary.is_none_or(|binary| binary == unit.binary)
        };
        self.suite.units.iter().enumerate().filter(|(_, unit)| is_selected(unit)).map(|(index, _)| index).collect()
    }

    /// Starts one process for the units of `group`, whatever becomes of it.
    fn run_single(&self, group: &[usize], place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        let (index, others) = (group[0], &group[1..]);
        let limit = run.time_limit.unwrap_or(Duration::MAX);
        let execution = Execution { target: self, suite: &self.suite, index, others, place, run, limit };
        let ending = if run.is_alone { execution.run() } else { execution.once() };
        let mut outcome = match ending.map_err(Error::at(place.path()))? {
            Ending::Refused(cause) => return Err(Error::Refused(cause)),
            Ending::Recorded(End::Interrupted) => self.session.checker.check_cut_off(place, run)?,
            Ending::Recorded(end) => self.session.checker.check(place, end)?,
        };
        outcome.has_written = self.known(index).has_written || self.suite.units[index].is_serial;
        Ok(outcome)
    }

    /// The units of the one process of `run` that has written one of these `traces`.
    pub(super) fn only_group(&self, run: &Run<'_>, traces: &[PathBuf]) -> Result<Vec<usize>, Error> {
        if let Some(messages) = &self.suite.build_failure {
            return Err(Error::Build(messages.clone()));
        }
        let mut selected = self.selected(run);
        selected.retain(|index| !self.suite.units[*index].is_ignored);
        // The original run may have left tests out of that process, which it has found to need another one.
        let originals = (selected.len() > 1).then(|| read::read(traces).ok()).flatten().map(|(trace, _)| trace);
        let ran = Vec::from_iter(originals.iter().flat_map(|it| it.tests().ids().map(|id| it.tests().name(id))));
        if !ran.is_empty() && ran.iter().all(|name| self.has_test(name)) {
            selected
                .retain(|index| self.suite.units[*index].test.as_deref().is_some_and(|it| ran.contains(&it.into())));
        }
        let mut groups = self.groups(&selected, run);
        // Two binaries can have tests with the same name. The name of a trace begins with that of its binary.
        let binaries = Vec::from_iter(traces.iter().filter_map(|trace| trace.file_name()?.to_str()?.split('.').next()));
        if groups.len() > 1 {
            groups.retain(|group| binaries.contains(&&*self.suite.package(&self.suite.units[group[0]])));
        }
        match <[_; 1]>::try_from(groups) {
            Ok([group]) => Ok(group),
            Err(_) => Err(Error::Other(
                "cannot tell which test binary to replay; run the test again with `-p PACKAGE` and `--lib` or `--test NAME`".into(),
            )),
        }
    }

    /// Runs `group` with the binaries of another `suite`, and does not check its trace.
    pub(super) fn run_in(&self, suite: &Suite, group: &[usize], place: &Place, run: &Run<'_>) -> Result<End, Error> {
        let limit = run.time_limit.unwrap_or(Duration::MAX);
        let execution = Execution { target: self, suite, index: group[0], others: &group[1..], place, run, limit };
        match execution.once().map_err(Error::at(place.path()))? {
            Ending::Refused(cause) => Err(Error::Refused(cause)),
            Ending::Recorded(end) => Ok(end),
        }
    }

    /// Simulates the tests that `run` selects, apart from those that cannot be simulated.
    pub(super) fn run_any(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        if let Some(messages) = &self.suite.build_failure {
            fs::write(place.path().join(OUTPUT), messages).map_err(Error::at(place.path()))?;
            return Ok(Outcome { build_failure: Some(Tail(messages.clone())), ..Outcome::new(FAILED) });
        }
        run.has_started.inspect(|flag| flag.store(true, Relaxed));
        let selected = self.selected(run);
        let inputs = place.entries();
        let mut outcome = loop {
            let mut possible = selected.clone();
            possible.retain(|index| self.known(*index).refusal.is_none());
            let (outcome, must_regroup) = self.run_groups(&self.groups(&possible, run), place, run)?;
            if !must_regroup || self.session.is_interrupted() {
                break outcome;
            }
            place.clear(&inputs);
            private::create(&place.path().join(OUTPUT)).map_err(Error::at(place.path()))?;
            if run.echo || run.follower.is_some() {
                self.session.options.observer.note("starting again, because some tests need another process");
            }
        };
        let advice = match self.session.checker.is_test {
            true => "; leave it out with `-- --skip NAME`",
            false => "; run it without --simulate",
        };
        outcome.left_out = self.by_cause(&selected, |cause| format!("{}{cause}{advice}", refusal::PREFIX));
        if selected.is_empty() && self.suite.doc_tests.passed + self.suite.doc_tests.failed.len() == 0 {
            outcome.unrecorded.push(Unrecorded::no_match());
        }
        Ok(outcome)
    }

    /// Runs the tests that were left out of `outcome` in real time, and adds them to it.
    fn finish_in_real_time(&self, place: &Place, run: &Run<'_>, outcome: &mut Outcome) -> Result<(), Error> {
        let units = Vec::from_iter((0..self.known.len()).filter(|index| self.known(*index).refusal.is_some()));
        if units.is_empty() || self.session.is_interrupted() {
            return Ok(());
        }
        let run = Run { seed: None, variables: &[], ..*run };
        let (real, _) = self.run_groups(&self.groups(&units, &run), place, &run)?;
        if real.has_run_all {
            outcome.left_out.clear();
            outcome.real_time = self.by_cause(&units, |cause| format!("{}{cause}", refusal::PREFIX));
        }
        outcome.has_run_all &= real.has_run_all;
        outcome.is_split |= !outcome.reports.is_empty();
        outcome.append(real);
        Ok(())
    }

    /// Adds the result of the doc tests, which have run with the build, to the run in `directory`.
    pub(super) fn add_doc_tests(&self, directory: &Path, outcome: &mut Outcome) {
        let doc_tests = &self.suite.doc_tests;
        if std::mem::replace(&mut outcome.has_doc_tests, true) {
            return;
        }
        if !doc_tests.failed.is_empty() {
            outcome.without_events.extend(doc_tests.failed.iter().map(|name| (name.clone(), Verdict::Failed)));
            outcome.notes.push(format!("{} failed in real time", listed(&doc_tests.failed, "doc test")));
            outcome.append(Outcome::new(FAILED));
            let file = File::options().append(true).open(directory.join(OUTPUT));
            let _ = file.and_then(|mut file| file.write_all(doc_tests.output.as_bytes()));
        } else if doc_tests.passed > 0 {
            let cause = format!("doc tests are not simulated; {} passed", doc_tests.passed);
            outcome.real_time.push(Unrecorded { cause, ..Unrecorded::default() });
        }
    }

    /// Runs and checks a process for each of these `groups` of units, in real time if `run` has no seed, and leaves their
    /// files in `place`. Also returns whether a group lacks its result, because some of its tests must leave it.
    fn run_groups(&self, groups: &[Vec<usize>], place: &Place, run: &Run<'_>) -> Result<(Outcome, bool), Error> {
        let must_regroup = AtomicBool::new(false);
        let folders = Folders::appending(place, groups.len(), self.session.echo(run))?;
        // A soak or a search has its limit to end a test that hangs. In a large suite it would hit an arbitrary test.
        let is_limit_per_test = self.session.options.first.is_some() || run.is_provoked();
        let begin = (!is_limit_per_test).then(Instant::now);
        let run_one = |position: usize| {
            let (own, index, others) = (folders.create(position)?, groups[position][0], &groups[position][1..]);
            let spent = begin.map_or(Duration::ZERO, |it| it.elapsed());
            let limit = self.session.options.time_limit.map_or(Duration::MAX, |it| it.saturating_sub(spent));
            let ending = Execution { target: self, suite: &self.suite, index, others, place: &own, run, limit }.run();
            // A run that names its tests is about just that group.
            let may_regroup = !others.is_empty() && run.others.is_empty() && run.seed.is_some();
            let end = match ending.map_err(Error::at(own.path()))? {
                Ending::Recorded(_) if may_regroup && self.find_scenarios(&groups[position], &own) => None,
                Ending::Recorded(end) => Some(end),
                Ending::Refused(cause) if may_regroup => {
                    self.find_refused(&groups[position], &cause, &own, run)?;
                    None
                }
                Ending::Refused(cause) if !others.is_empty() => return Err(Error::Refused(cause)),
                Ending::Refused(cause) => {
                    self.known(index).refusal = Some(cause);
                    None
                }
            };
            if end.is_none() {
                must_regroup.fetch_or(may_regroup, Relaxed);
                own.clear(&[]);
                private::create(&own.path().join(OUTPUT)).map_err(Error::at(own.path()))?;
            }
            // The trace of a Rust test is written when its process has ended.
            crate::target::followed(run.follower, &own, || ());
            let outcome =
                end.map(|end| self.session.checker.check(&own, end)).transpose()?.map(|it| it.with_traces_for(run));
            folders.add_output(position, end.unwrap_or(End::Status(0)))?;
            Ok(outcome)
        };
        let outcomes = self.session.run_each(groups.len(), run, begin, run_one)?;
        let stop = self.session.reason_to_stop(begin).filter(|_| outcomes.len() < groups.len());
        let is_split = outcomes.iter().flatten().count() > 1;
        let mut all = Outcome { is_split, has_run_all: stop.is_none(), ..Outcome::new(End::Status(0)) };
        for (position, mut outcome) in outcomes.into_iter().enumerate().filter_map(|(at, it)| Some((at, it?))) {
            folders.adopt(position, &mut outcome)?;
            let group = &groups[position];
            let ran_alone = group.len() == 1;
            let uses_files = self.known(group[0]).uses_files;
            let runs_alone = group.iter().any(|index| self.known(*index).runs_alone);
            let may_be_disturbed = uses_files && !runs_alone && self.has_overlapped.load(Relaxed);
            outcome.tests.iter_mut().for_each(|it| (it.ran_alone, it.may_be_disturbed) = (ran_alone, may_be_disturbed));
            all.append(outcome);
        }
        Ok((Outcome { end: stop.unwrap_or(all.end), ..all }, must_regroup.into_inner()))
    }
}
