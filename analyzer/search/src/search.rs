//! A whole search: what `peerscope search` does between reading its arguments and printing its report.

mod accepted;
mod gate;
mod open;
mod selection;
mod values;
mod wrapped;

use std::ffi::OsString;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use peerscope_explore::network::Fault;
use peerscope_explore::schedule::Date;
use peerscope_explore::tuning::suite as tuning;
use peerscope_report::settings::Settings;
use peerscope_run::go::{self, Instrument};
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::When;
use peerscope_run::session::{self, Session};
use peerscope_run::target::{Target, TestId};
use peerscope_run::{Error, Observer, Silent, cache, latest, wrapper};

use self::gate::Gate;
use self::selection::Selection;
use crate::bugs::{self, Revision};
use crate::compare::Comparison;
use crate::judge::account::{Account, Weight};
use crate::results::search::{Summary, inversions};
use crate::results::{self, Results, text};
use crate::saved;
use crate::suite::memory::Memory;
use crate::suite::{self, Suite};
use crate::versions::Base;

/// The default of `peerscope test`, so that a replay needs no option for it.
const STALL: Duration = Duration::from_secs(2);

/// What the user has asked for. Most fields are options of the command, which its `--help` describes.
#[derive(Clone)]
pub struct Request<'a> {
    pub command: Vec<OsString>,
    /// The options with which a replay gets to this command, if it is inside another.
    pub inside: Vec<OsString>,
    pub time: Duration,
    /// Whether each test first gets one whole run, before that time begins.
    pub runs_each_test_first: bool,
    pub runs: Option<usize>,
    pub until_failure: bool,
    pub workers: usize,
    pub scenarios: Scenarios,
    pub changed_since: Option<String>,
    pub baseline: Option<String>,
    pub shard: Option<(usize, usize)>,
    pub pause: Duration,
    pub faults: Vec<Fault>,
    pub seed: u64,
    /// Whether it continues earlier searches. With a given seed, its runs must not depend on them.
    pub uses_history: bool,
    pub date: Date,
    pub go: Instrument,
    pub save: bool,
    pub accept: bool,
    pub values: Option<When>,
    /// Reads the settings for the working directory, which differs for an old version and inside a wrapper.
    pub settings: &'a (dyn Fn() -> Result<Settings, Error> + Sync),
    /// The options that choose those settings, for a replay.
    pub repeated: Vec<OsString>,
    /// Where the failed runs are kept.
    pub directory: PathBuf,
    /// The files that the command itself writes. They are no part of a change.
    pub outputs: Vec<PathBuf>,
    pub observer: &'static dyn Observer,
}

/// Whether a lab gets our own scenarios.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Scenarios {
    Auto,
    Only,
    Never,
}

/// Gets the results so far if the check of a trace outlasts the time. That check cannot be stopped, so this must end the process.
pub(crate) type GiveUp<'a> = &'a (dyn Fn(Result<Summary, Error>) + Sync);

/// Returns `None` if the command has no tests.
pub fn run(request: &Request<'_>, give_up: GiveUp<'_>) -> Result<Option<Summary>, Error> {
    // The MapReduce lab's script is itself the test.
    let is_wrapper = wrapper::is_wrapper(&request.command) && !go::map_reduce::is_command(&request.command);
    if is_wrapper { wrapped::search(request) } else { search_command(request, Some(give_up)) }
}

/// Searches one `go test` or `cargo test` command.
///
/// Returns `None` if it has no tests. The `base` is the older revision of `--changed-since` or `--baseline`, whose failures do
/// not count.
fn search_command(request: &Request<'_>, give_up: Option<GiveUp<'_>>) -> Result<Option<Summary>, Error> {
    // 1. Build the tests.
    let base = request.base()?;
    if request.changed_since.is_some() && base.as_ref().is_some_and(Base::is_unchanged) {
        return Ok(Some(without_change(request)));
    }
    let mut built = Built(request.build(&request.command)?);
    // Compare with the base again, because a file may have been edited before the build has read it.
    let base = base.map(|base| base.refreshed()).transpose()?;
    let broken_packages = built.0.prepare_search();
    let launcher = &built.0;
    let target = launcher.target();
    let session = launcher.session();

    // 2. Choose the tests.
    let mut selection = Selection::of(request, target, base.is_some())?;
    if selection.tests.is_empty() && broken_packages.is_empty() && !session.is_interrupted() {
        return Ok(None);
    }
    let may_have_no_tests = selection.has_only_doc_tests() && request.shard.is_none();
    // With `--changed-since`, the search focuses on the changed lines, and drops the tests that cannot depend on them.
    let (focus, unconcerned) = match &base {
        Some(base) if request.changed_since.is_some() => Some(selection.focus_on_change(base, target)),
        _ => None,
    }
    .unzip();
    let memory = request.memory(target, &selection.tests);
    let tests = selection::part_of(selection.tests, request.shard);

    // 3. Load the known failures, which their tests try first.
    let accepted = saved::accepted(session)?;
    let open =
        if request.uses_history { open::failures(target, &tests, &request.key_of_faults())? } else { Vec::new() };
    let mut known = [saved::find(session)?, accepted.clone(), open.clone()].concat();
    // Only a simulated failure can be repeated.
    known.retain(|failure| failure.schedule.is_simulated);

    // 4. Run the tests until the time is over. Each new failure is announced, shrunk and explained.
    let options = suite::Options {
        memory,
        focus,
        accepted: saved::aims(&accepted, session),
        // With a base, no bug is announced early, because only the later comparison shows whether it is new.
        on_failure: base.is_none().then(|| open::announcer(session, &open, &accepted)),
        // A Rust test that reaches a stub such as `todo!()` is left out. With a base or `--accept`, it must stay a failure, or
        // it could not be recognized as a known one.
        leaves_out_stubs: !session.is_go() && base.is_none() && !request.accept,
        has_plain_runs: selection.has_plain_runs,
        asks_for_scenarios: selection.asks_for_scenarios,
        ..request.options(session)
    };
    let suite = Suite::new(target, tests, &known, options);
    let summarize = || {
        suite.remember();
        let mut summary = Summary::new(&suite, launcher, request.seed)?;
        // The tests were searched, but the user's command cannot pass.
        if let Some(text) = launcher.vet_failure() {
            summary.gaps.add(Weight::Unchecked("the command as it is".into()), text);
        }
        summary.unconcerned = unconcerned.unwrap_or(0);
        summary.tried = open.iter().filter_map(|failure| failure.bug).collect();
        summary.gaps.add_lesser(launcher.gaps_from_edits());
        summary.gaps.merge(selection.gaps.clone());
        // The estimate is the time of one worker, and the workers run at once.
        summary.time_for_more /= request.workers as u32;
        for (package, message) in &broken_packages {
            summary.errors.push(format!("{package} does not compile: {message}"));
        }
        accepted::mark(&mut summary, &accepted, target);
        Ok(summary)
    };
    let on_overdue = || {
        // The time is over, and the check of a trace is still running. That takes an unknown time, so report without it. With a
        // base, wait unless the user has interrupted, because the comparison is still to come.
        let may_give_up = base.is_none() || session.is_interrupted();
        if may_give_up && let Some(give_up) = give_up {
            give_up(summarize().and_then(|summary| request.store(summary)));
        }
    };
    request.observer.showing(|| status(&suite, request.time), || suite.search(&on_overdue))?;

    // 5. Collect the results. A failure without a cause is replayed with its values.
    let mut summary = summarize()?;
    drop(suite);
    values::add(&mut summary, launcher, request.values);
    // Only a run shows whether the filter matches any doc test.
    if may_have_no_tests && summary.tests.is_empty() {
        return Ok(None);
    }

    // 6. Find out which failures the old version has too.
    if let Some(base) = &base {
        let gate = Gate {
            base,
            comparison: request.comparison()?,
            command: &request.command,
            observer: request.observer,
            build: &|command| request.build(command),
        };
        gate.mark(&mut summary, &mut built.0)?;
        inversions::leave_uncounted(&mut summary);
        let _ = fs::remove_dir_all(&gate.comparison.directory);
    }

    // 7. Save the failures in the project, if the user wants that.
    built.0.release();
    request.store(summary).map(Some)
}

/// Leaves the bugs of a search of this `revision` to later commands: in the project's list, and in an index for the viewer.
///
/// If the report `is_for_terminal`, it has the details of one bug, and the whole report is written to a file.
pub fn publish(
    request: &Request<'_>,
    summary: &mut Summary,
    revision: Option<&Revision>,
    is_for_terminal: bool,
) -> Result<(), Error> {
    let Request { directory, observer, .. } = request;
    let circumstances = bugs::circumstances(&go::without_reports(&request.command, &Silent));
    let listed = open::update(summary, revision, &request.key_of_faults(), &circumstances, *observer);
    if let Err(error) = &listed {
        observer.note(&format!("the list of bugs was not updated: {error}"));
    }

    let index = results::index(summary);
    latest::set(Some(summary.root()), directory, index.causes.first().map(|cause| &*cause.folder));
    if index.causes.is_empty() {
        return Ok(());
    }
    index.write(directory).map_err(Error::at(directory))?;

    // The short report refers to the list for its other bugs.
    if is_for_terminal && listed.is_ok() {
        let file = directory.join("report.txt");
        fs::write(&file, text::plain(Results::Search(summary))).map_err(Error::at(&file))?;
        summary.whole_report = Some(file);
    }
    Ok(())
}

/// A build that gives the signals back when it is dropped.
struct Built(Launcher);

impl Drop for Built {
    fn drop(&mut self) {
        self.0.release();
    }
}

fn without_change(request: &Request<'_>) -> Summary {
    let mut gaps = Account::default();
    gaps.add(Weight::NotAsked, "any test, because no file has changed");
    Summary { seed: request.seed, gaps, ..Summary::default() }
}

/// Says how far a search of this `time` has come.
fn status(suite: &Suite<'_>, time: Duration) -> String {
    let phase = match suite.left() {
        Some(left) => format!("searching, {} of {} s", time.saturating_sub(left).as_secs(), time.as_secs()),
        None => format!("running each test once, {} s", suite.elapsed().as_secs()),
    };
    let state = suite.state();
    let runs: u64 = state.tests.iter().map(|test| test.verdict().runs).sum();
    let failed = state.tests.iter().filter(|test| test.result().is_failure()).count();
    format!("{phase}; runs: {runs}; tests that failed: {failed}")
}

impl Request<'_> {
    /// Returns the revision whose failures do not count, if there is one.
    fn base(&self) -> Result<Option<Base>, Error> {
        let (option, revision) = match (&self.changed_since, &self.baseline) {
            (Some(revision), _) => ("--changed-since", revision),
            (None, Some(revision)) => ("--baseline", revision),
            (None, None) => return Ok(None),
        };
        Base::new(revision, option, &self.outputs).map(Some)
    }

    /// Builds the tests in the working directory. A failed build is an error, unless Ctrl-C has ended it.
    fn build(&self, command: &[OsString]) -> Result<Launcher, Error> {
        let command = go::without_reports(command, self.observer);
        let mut settings = (self.settings)()?;
        // Except in instrumented Go, also look for the bugs that another order of the same events would cause.
        settings.options.predict |= self.go.project(&command).is_none();
        let options = session::Options {
            stall: STALL,
            time_limit: None,
            first: None,
            simulate: !go::map_reduce::is_command(&command),
            date: self.date,
            repeated: [self.repeated.clone(), self.inside.clone()].concat(),
            runs_doc_tests: false,
            observer: self.observer,
        };
        let mut launcher = Launcher::keeping_source(command, self.go, settings, options)?;
        launcher.prepare_search();
        // `go run` shows only in its first run whether it builds.
        let builds_later = launcher.session().is_go() && !go::is_test(&self.command);
        if builds_later || launcher.session().is_interrupted() {
            return Ok(launcher);
        }
        let Some(messages) = launcher.build_failure()? else { return Ok(launcher) };
        launcher.release();
        Err(Error::Build(messages.0))
    }

    /// Returns what earlier searches with the same options and rules have done with these tests. It is empty if the result must
    /// not depend on them.
    fn memory(&self, target: &dyn Target, tests: &[TestId]) -> Memory {
        if !self.uses_history {
            return Memory::default();
        }
        let session = target.session();
        let own_rules = Vec::from_iter(session.checks().thresholds.custom().iter().map(|rule| rule.summary()));
        Memory::load(target, tests, (self.pause, &self.faults, &session.options.repeated, own_rules))
    }

    /// Returns a key of the options that decide which faults a test must survive.
    fn key_of_faults(&self) -> String {
        cache::key((self.pause, &self.faults))
    }

    /// Returns those options of the suite that follow from the request alone.
    fn options(&self, session: &Session) -> suite::Options {
        let is_filtered_lab =
            session.checker.packages.as_ref().is_some_and(|packages| packages.is_lab() && packages.has_filter());
        let has_race_detector = self.command.iter().any(|word| word == "-race");
        suite::Options {
            time: self.time,
            first_runs: if self.runs_each_test_first { tuning::ALL_FIRST_RUNS } else { Duration::ZERO },
            workers: self.workers,
            most_runs: self.runs.map_or(u64::MAX, |runs| runs as u64),
            // In selected tests of a lab, only some runs get `-race`. With a number of runs, each has the flags of the command.
            separates_race: is_filtered_lab && has_race_detector && self.runs.is_none(),
            // With a number of runs, each is checked in full, and their order must not depend on the machine's speed.
            explores_first: self.runs.is_none(),
            until_failure: self.until_failure,
            seed: self.seed,
            pause: self.pause,
            faults: self.faults.clone(),
            directory: self.directory.clone(),
            ..suite::Options::default()
        }
    }

    fn comparison(&self) -> Result<Comparison, Error> {
        Ok(Comparison {
            time: self.time,
            used: Duration::ZERO,
            workers: self.workers,
            most_runs: self.runs.unwrap_or(usize::MAX),
            seed: self.seed,
            pause: self.pause,
            faults: self.faults.clone(),
            directory: std::path::absolute(self.directory.join("old")).map_err(Error::at(&self.directory))?,
        })
    }

    /// Carries out `--save` and `--accept`.
    fn store(&self, mut summary: Summary) -> Result<Summary, Error> {
        if self.save {
            let failures = summary.tests.iter().flat_map(|test| test.new_failures());
            // Only a simulated failure can be repeated.
            for found in failures.filter(|found| found.saved.is_simulated) {
                saved::save(summary.root(), &found.saved, self.observer)?;
            }
        }
        if self.accept {
            accepted::accept_all(&mut summary, self.observer)?;
        }
        Ok(summary)
    }
}
