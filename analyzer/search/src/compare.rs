//! Compares how two versions of the same tests fail, which is the procedure of `confirm`.
//!
//! 1. `recurrence` replays the known failures in the new version. If all recur, that is the answer.
//! 2. `old` measures how often directed runs repeat each of the other failures in the old version.
//! 3. `new` gives the new version the same directed runs, and general ones. `remainder` adds runs for a flaky failure.
//!
//! If the new version then has another failure, `ease` looks for that in the old one. All steps share one limit of time.

mod costs;
mod ease;
mod known;
mod new;
mod observations;
mod old;
mod pauses;
mod plain_memory;
mod progress;
mod recurrence;
mod remainder;
mod whole;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use peerscope_explore::aim::{AddedWait, Aim};
use peerscope_explore::change::Change;
use peerscope_explore::network::Fault;
use peerscope_explore::scenario::generate::Part;
use peerscope_explore::schedule::{Failure, Schedule};
use peerscope_explore::tuning::confirm as tuning;
use peerscope_explore::tuning::experiment::longest_pause_ns;
use peerscope_run::Error;
use peerscope_run::session::Session;
use peerscope_run::supervisor::ns;
use peerscope_run::target::{Run, Target, TestId};

use super::campaign::Done;
use super::identity::Owner;
use super::judge::test::TestResult;
use super::ledger::SetAside;
use super::provoker::Provoker;
use super::saved::{Examination, Saved};
use super::schedules;
use super::series::Series;
use super::suite::{self, Suite};

pub use self::known::Known;
pub(crate) use self::observations::{OldTests, Races};
pub use self::progress::Progress;
pub(crate) use self::recurrence::Recurred;

/// What is the same for both versions.
#[derive(Clone)]
pub struct Comparison {
    /// The limit for all runs, and how much of it they have used.
    pub time: Duration,
    pub used: Duration,
    pub workers: usize,
    /// The limit of each step.
    pub most_runs: usize,
    pub seed: u64,
    /// The longest pause that a test must survive.
    pub pause: Duration,
    pub faults: Vec<Fault>,
    pub directory: PathBuf,
}

/// What the steps so far have shown.
#[derive(Default)]
pub struct Evidence {
    pub known: Vec<Known>,
    pub(crate) are_versions_equal: bool,
    /// Why no test of the old version was recorded.
    pub unrecorded: Option<String>,
    /// The runs in which the old version was searched for a failure.
    pub(crate) old_runs: u64,
    /// The first error of the old program with the new tests, if those do not build together.
    pub(crate) unbuilt_tests: Option<String>,
    /// The failures that the user has saved or found in a search, and the others of the old version.
    pub saved: Vec<Saved>,
    /// Those of them that the new version has too.
    pub(crate) recurred: Vec<Recurred>,
    /// What detectors have proved in the failed runs of the old version, as a root cause or beside one.
    proved_in_old: Vec<Failure>,
    /// The open bugs that could not be measured, each with the reason.
    pub(crate) unmeasured: Vec<(u32, String)>,
    /// Whether the program is the same in both versions.
    pub(crate) has_same_program: bool,
    /// How many runs the general search of the new version had.
    pub(crate) suite_runs: u64,
    /// Whether one of them has had a failure that does not count.
    pub(crate) has_excused_suite_run: bool,
    /// How many runs it has passed that reorder tasks near the flaky failures.
    pub(crate) reordered_runs: u64,
    /// Whether the time was over during the one run of all its tests. One of them may hang.
    pub(crate) is_suite_unfinished: bool,
    pub notes: Vec<String>,
    /// The failures that our delays may have caused.
    pub excused: Vec<Done>,
    /// The runs of the old and of the new version that could not finish.
    pub(crate) set_aside: [SetAside; 2],
    /// The sleeps and timers of the old version, as delays at their lines.
    old_waits: Option<Schedule>,
    /// Those that the change has added to the program, and the runs that have outlasted them.
    pub(crate) added_waits: Vec<AddedWait>,
    pub(crate) paused: Option<Paused>,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Paused {
    /// The runs that have passed, and those whose failure does not count. Others have not finished.
    pub passed: u64,
    pub excused: u64,
    /// The longest pause of a run that has passed.
    pub(crate) longest_ns: u64,
}

impl Paused {
    fn merge(&mut self, other: Paused) {
        self.passed += other.passed;
        self.excused += other.excused;
        self.longest_ns = self.longest_ns.max(other.longest_ns);
    }
}

impl Evidence {
    /// The positions of the two versions in `set_aside`.
    pub(crate) const OLD: usize = 0;
    pub(crate) const NEW: usize = 1;

    /// Whether the new version has shown this `saved` failure, or another one of its bug.
    pub(crate) fn has_recurred(&self, saved: &Saved) -> bool {
        self.recurred.iter().any(|recurred| recurred.saved.is_same_bug(saved))
    }

    /// Whether a run of the old version has already had this `failure` of the new one, even beside another root cause.
    pub(crate) fn is_proved_in_old(&self, failure: &Failure) -> bool {
        let line = failure.at.as_deref();
        self.proved_in_old.iter().any(|old| {
            let shares_bug = Owner::of(old).shares_bug(&Owner::of(failure), failure.detector.as_deref(), line);
            old.detector == failure.detector && is_at_same_code(old, failure) && shares_bug
        })
    }

    /// Whether the change to the tests is what has removed a failure, if that is gone.
    pub(crate) fn is_about_tests(&self, known: &Known) -> bool {
        let program_still_has_it = self.has_same_program || known.fails_with_old_tests();
        let has_edited_assertion = known.observed.edited_assertion.is_some();
        let new_tests_suffice = known.is_missed_by_new_tests && !known.may_be_in_program();
        program_still_has_it || has_edited_assertion || new_tests_suffice
    }
}

/// Whether two failures, perhaps of different versions, are at one line of code. Its number may have changed.
fn is_at_same_code(one: &Failure, other: &Failure) -> bool {
    let [_, _, function, text] = one.identity();
    let [_, _, other_function, other_text] = other.identity();
    // Without the source of a line, only its number tells.
    if text.is_none() {
        return one.at == other.at;
    }
    let file_of = |failure: &Failure| Some(failure.at.as_ref()?.rsplit_once(':')?.0.to_owned());
    file_of(one) == file_of(other) && function == other_function && text == other_text
}

/// The first run of each failure of the new version, with whether the old version is known to have that.
pub(crate) type FailedRuns = Vec<(Done, bool)>;

/// A general search of several tests, which is not directed at any failure.
struct GeneralSearch<'a> {
    tests: Vec<TestId>,
    /// The name of its directory.
    name: &'a str,
    seed: u64,
    /// When it ends at the latest, by the clock of its target.
    end: Duration,
    runs_per_test: u64,
    until_failure: bool,
    /// Limits the scenarios of a lab, if `tests` lacks those that show how far the solution has come.
    last_part: Option<Part>,
}

/// The results of a search of several tests.
#[derive(Default)]
struct Searched {
    failures: Vec<(Done, Examination)>,
    runs: u64,
    /// Those runs by the name of their test.
    by_test: BTreeMap<String, TestRuns>,
    /// The tests that have not finished a run.
    unfinished: Vec<TestId>,
}

impl Searched {
    fn runs_of(&self, test: Option<&str>) -> TestRuns {
        let Some(name) = test else { return TestRuns::default() };
        // A subtest has no entry of its own if it has run with its parent.
        let parent = name.split('/').next().unwrap_or(name);
        self.by_test.get(name).or(self.by_test.get(parent)).copied().unwrap_or_default()
    }
}

/// The runs of one test in a general search.
#[derive(Clone, Copy, Default)]
struct TestRuns {
    runs: u64,
    /// Whether every seed gives the same run, so that more would show nothing.
    is_deterministic: bool,
    /// Whether one has had a failure that does not count.
    has_excused_run: bool,
}

impl TestRuns {
    fn add(&mut self, more: TestRuns) {
        self.runs += more.runs;
        self.is_deterministic |= more.is_deterministic;
        self.has_excused_run |= more.has_excused_run;
    }
}

/// Finds the lines of a `failure` in the version of `session`, to which `change` has led, so that runs can be directed at
/// them. `origin` is the plan that found the failure, before it was shrunk.
fn locate(failure: &Schedule, origin: Option<&Schedule>, session: &Session, change: &Change) -> Aim {
    let sources = schedules::sources(session.source_root());
    let follow = |schedule: &Schedule| {
        let mut moved = schedule.clone();
        moved.follow_change(change, &sources);
        moved
    };
    Aim::new(&follow(failure), &sources, change).found_by(origin.map(follow).as_ref(), &sources)
}

/// Returns the end of a step that begins now, and may use this `share` of the time before `end`.
fn share(target: &dyn Target, end: Duration, share: f64) -> Duration {
    let now = target.now();
    now + end.saturating_sub(now).mul_f64(share)
}

/// Tells the user of each test that has neither passed nor failed in `suite`, with the reason.
fn note_open_verdicts(suite: &Suite<'_>, session: &Session) {
    let observer = session.options.observer;
    for test in &suite.state().tests {
        if let (TestResult::Undecided, Some(blame)) = (test.result(), test.verdict().blame) {
            observer.note(&format!("{} is undecided: {}", test.id, blame.reason()));
        } else if let Some(question) = test.verdict().question {
            observer.note(&format!("{} is unfinished: {}", test.id, question.reason()));
        }
    }
}

impl Comparison {
    /// Does a `step` with `target`, and charges its time. All runs stop when the whole time is over.
    pub fn timed<R>(&mut self, target: &dyn Target, step: impl FnOnce(&Comparison) -> R) -> R {
        let begin = target.now();
        let result = target.session().within(self.left(), || step(self));
        self.used += target.now() - begin;
        result
    }

    pub fn left(&self) -> Duration {
        self.time.saturating_sub(self.used)
    }

    /// The same comparison, with its runs in a directory below this one.
    pub fn within(&self, name: &str) -> Comparison {
        Comparison { directory: self.directory.join(name), ..self.clone() }
    }

    /// Returns a provoker, which plans and judges the runs of a version. `aims` are the failures that it is meant to fix.
    fn provoker(&self, aims: &[Aim]) -> Provoker {
        let provoker = Provoker::new(self.pause, self.faults.clone());
        let provoker = provoker.shrinking_for(self.time.mul_f64(tuning::SHRINK_SHARE));
        provoker.expecting(aims)
    }

    /// Starts a series of runs in the directory `name`. It sets aside the directed runs that cannot be simulated.
    fn series<'t>(&self, target: &'t dyn Target, name: &str, provoker: Provoker) -> Series<'t> {
        let seed = target.session().options.simulate.then_some(self.seed);
        let series = Series::new(target, provoker, self.directory.join(name), Run { seed, ..Run::default() });
        series.with(self.workers, self.most_runs).setting_aside()
    }

    /// Locates a `known` failure in the version of `session`, for directed runs with the longest pause that counts.
    fn aim(&self, known: &Known, session: &Session, change: &Change) -> Aim {
        locate(&known.saved, Some(&known.origin), session, change).pausing(longest_pause_ns(ns(self.pause)))
    }

    /// Runs a general `search` in one version, as `peerscope search` would.
    fn search(&self, target: &dyn Target, search: GeneralSearch<'_>) -> Result<Searched, Error> {
        let options = suite::Options {
            time: search.end.saturating_sub(target.now()),
            workers: self.workers,
            most_runs: search.runs_per_test.min(self.most_runs as u64),
            until_failure: search.until_failure,
            last_part: search.last_part,
            // Only the command of a Rust lab has our scenarios among its tests.
            leaves_out_stubs: search.tests.iter().any(TestId::is_scenario),
            seed: search.seed,
            pause: self.pause,
            faults: self.faults.clone(),
            directory: self.directory.join(search.name),
            ..suite::Options::default()
        };
        let no_saved_failures: &[Saved] = &[];
        let suite = Suite::new(target, search.tests, no_saved_failures, options);
        suite.search(&|| {})?;

        let runs = suite.state().tests.iter().map(|test| test.runs()).sum();
        note_open_verdicts(&suite, target.session());
        let failures = suite.take_failures();
        let tests = &suite.state().tests;
        let unfinished = tests.iter().filter(|test| test.result() == TestResult::Unfinished && test.is_listed(tests));
        let unfinished = unfinished.map(|test| test.id.clone()).collect();

        // A name can be that of several entries, such as namesakes in two packages. The one with the fewest runs counts.
        let mut by_test = BTreeMap::<String, TestRuns>::new();
        for test in tests {
            let Some(name) = &test.id.name else { continue };
            if by_test.get(name).is_none_or(|other| test.runs() < other.runs) {
                let has_excused_run = test.tally().excused > 0;
                let runs = TestRuns { runs: test.runs(), is_deterministic: !test.has_choices, has_excused_run };
                by_test.insert(name.clone(), runs);
            }
        }
        Ok(Searched { failures, runs, by_test, unfinished })
    }

    /// Gives these `tests` the short general search that looks for what a change has broken.
    fn search_tests_briefly(&self, target: &dyn Target, tests: Vec<TestId>) -> Result<Searched, Error> {
        let search = GeneralSearch {
            tests,
            name: "suite",
            seed: self.seed,
            end: target.now() + self.time.mul_f64(tuning::GENERAL_SHARE),
            runs_per_test: tuning::GENERAL_RUNS,
            until_failure: false,
            last_part: None,
        };
        self.search(target, search)
    }

    /// The same for all tests of `target`. Returns the first run of each failure.
    pub(crate) fn search_briefly(&self, target: &dyn Target) -> Result<Vec<Done>, Error> {
        let searched = self.search_tests_briefly(target, target.tests()?)?;
        Ok(searched.failures.into_iter().map(|(done, _)| done).collect())
    }

    /// Estimates how much more time would show that one of the `known` failures is gone, for the one that needs least.
    /// Returns `None` if there is no estimate.
    pub(crate) fn time_still_needed(&self, known: &[Known]) -> Option<Duration> {
        let time_for = |known: &Known| {
            let runs = known.old.same.runs_still_needed(known.new.same)?;
            let time_per_run = known.new.time_per_run.max(known.old.time_per_run);
            // Runs in real time do not overlap.
            let workers = if known.saved.is_simulated { self.workers } else { 1 };
            Some(time_per_run.mul_f64(runs as f64 / workers as f64))
        };
        known.iter().filter_map(time_for).min().filter(|time| !time.is_zero())
    }

    /// How to get more evidence.
    pub fn advice(&self) -> &'static str {
        if self.most_runs == usize::MAX {
            "allow more time with --for"
        } else {
            "allow more runs with -n, and enough time for them"
        }
    }
}
