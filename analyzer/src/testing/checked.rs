//! The guard that has a test judged by what it did: one line at its top.
//!
//! ```text
//! checked() ──> the recorder runs, the test has a scope ──> the test ──> drop: what it did is read and judged ──> pass, or the story
//!                                                             └── never ends? the watch tells the story and ends the process
//! ```
//!
//! One recorder writes what all tests of the process do; each guard reads what its own test did (`read/of_test.rs`).

mod ending;
mod places;
mod recording;
mod run;
mod story;
mod watch;

use std::fmt::Debug;
use std::panic::{AssertUnwindSafe, Location, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use peerscope::{__beside as beside, Test};

use self::ending::Ending;
use self::run::{Judged, Run};
use crate::detect::registry;
use crate::report::{Options, WARNING};

/// Has the test judged in which this is called: by what it, its threads, tasks and peers do from here on.
///
/// Keep what it returns: `let _checked = checked();`, not `let _ = ...`, which is over at once. When it is dropped, at the end of
/// the test, everything has been recorded, and a finding of severity error fails the test with its story. So does what never ends: a
/// deadlock is told, and the process aborted. See [`Checks`] for what else can be asked for, and the [module](super) for the rest.
///
/// ```
/// use peerscope::sync::Mutex;
/// use peerscope::thread;
/// use peerscope_analyzer::testing::checked;
///
/// # macro_rules! shown { ($($any:tt)*) => {} }
/// # shown! {
/// #[test]
/// # }
/// fn two_deposits_are_both_there() {
///     let _checked = checked();
///     let balance = Mutex::new(0);
///     thread::scope(|scope| {
///         scope.spawn(|| *balance.lock().unwrap() += 1);
///         scope.spawn(|| *balance.lock().unwrap() += 1);
///     });
///     assert_eq!(*balance.lock().unwrap(), 2);
/// }
/// # two_deposits_are_both_there();
/// ```
///
/// # Panics
/// If nothing can be recorded, since the test would pass unseen, or if the project's `peerscope.toml` makes no sense.
#[track_caller]
#[expect(clippy::test_attr_in_doctest, reason = "it shows where the line stands, and the example is run without it")]
pub fn checked() -> Checked {
    Checks::new().begin()
}

/// What a test is judged by.
///
/// ```
/// use peerscope_analyzer::testing::Checks;
///
/// let _checked = Checks::new().deny("warning").skip("polling-sleep").begin();
/// ```
///
/// What the project's `peerscope.toml` says holds as well ([`settings`](crate::settings)); what is asked for here goes before it.
#[derive(Clone, Debug)]
#[must_use = "nothing is checked before `begin`"]
pub struct Checks {
    options: Options,
    time_limit: Duration,
    patience: Duration,
}

impl Default for Checks {
    fn default() -> Self {
        Checks::new()
    }
}

impl Checks {
    /// What [`checked`] asks for: all detectors; findings of severity error fail the test.
    pub fn new() -> Checks {
        // As long as `go test` lets the tests of a package run.
        const TIME_LIMIT: Duration = Duration::from_secs(10 * 60);
        // When the harness says that a test has been running for long.
        const PATIENCE: Duration = Duration::from_secs(60);
        Checks { options: Options::default(), time_limit: TIME_LIMIT, patience: PATIENCE }
    }

    /// Fails the test by more than errors: by `"warning"`, all habits that are proved and have not hurt here; by the name of a detector, all
    /// that it finds.
    ///
    /// # Panics
    /// If there is no detector of this name.
    #[track_caller]
    pub fn deny(mut self, what: &str) -> Checks {
        self.options.deny.push(if what == WARNING { what.to_owned() } else { known(what) });
        self
    }

    /// Sets a number that a detector compares with (`peerscope explain thresholds` lists them).
    ///
    /// # Panics
    /// If there is none of this name.
    #[track_caller]
    pub fn threshold(mut self, name: &str, number: u64) -> Checks {
        let threshold = registry::threshold(name);
        let Some(threshold) = threshold else {
            panic!("there is no threshold `{name}`; all: peerscope explain thresholds")
        };
        self.options.thresholds.set(threshold, number);
        self
    }

    /// Leaves out one detector, by its name (`peerscope explain` lists them).
    ///
    /// # Panics
    /// If there is none of this name.
    #[track_caller]
    pub fn skip(mut self, detector: &str) -> Checks {
        self.options.skip.push(known(detector));
        self
    }

    /// Runs this detector only, and those that were named so before.
    ///
    /// # Panics
    /// If there is none of this name.
    #[track_caller]
    pub fn only(mut self, detector: &str) -> Checks {
        self.options.only.push(known(detector));
        self
    }

    /// Looks further for deadlocks and races that did not happen and could have. They are warnings; see [`Checks::deny`].
    pub fn predict(mut self) -> Checks {
        self.options.predict = true;
        self
    }

    /// A test that runs for longer than this is ended with its story, even if it moves: 10 minutes, if nothing else is said.
    pub fn time_limit(mut self, limit: Duration) -> Checks {
        self.time_limit = limit;
        self
    }

    /// A test that has stood still for so long is ended with its story: one minute, if nothing else is said. It stands still if
    /// each of its tasks waits, none of them for time to pass, and none has moved since. A deadlock is not waited for: it is told as
    /// soon as it is certain.
    pub fn patience(mut self, patience: Duration) -> Checks {
        self.patience = patience;
        self
    }

    /// Begins: see [`checked`].
    ///
    /// # Panics
    /// As [`checked`].
    #[track_caller]
    pub fn begin(self) -> Checked {
        let caller = Location::caller();
        let name = match thread::current().name() {
            // The harness calls the thread of a test after it; a test of the documentation runs in the main thread.
            Some(name) if name != "main" => name.to_owned(),
            _ => format!("{}:{}", caller.file(), caller.line()),
        };
        // A closure would hide the caller's location.
        let begun = match recording::start(&name) {
            Ok(trace) => Run::begin(self, name, caller, &trace),
            Err(why) => Err(why),
        };
        let (run, test) = begun.unwrap_or_else(|why| panic!("this test cannot be checked: {why}"));
        let run = Arc::new(run);
        watch::begin(&run);
        Checked { run, test: Some(test) }
    }
}

#[track_caller]
fn known(detector: &str) -> String {
    assert!(registry::is_known(detector), "{}", registry::unknown(detector));
    detector.to_owned()
}

/// A test that is judged when this is dropped; see [`checked`].
#[derive(Debug)]
#[must_use = "the test is judged when this is dropped: keep it until the end, as `let _checked = ...`"]
pub struct Checked {
    run: Arc<Run>,
    /// Until it is over.
    test: Option<Test>,
}

impl Checked {
    /// Ends the test with its own result, for tests that return one: if that is an error, the story is told beside it, and the trace
    /// kept. A guard that is merely dropped sees panics, and cannot see what a test returns.
    ///
    /// ```
    /// # fn elect() -> Result<u64, String> { Ok(1) }
    /// fn somebody_is_elected() -> Result<(), String> {
    ///     let checked = peerscope_analyzer::testing::checked();
    ///     let leader = elect();
    ///     checked.finish(leader.map(drop))
    /// }
    /// # somebody_is_elected().unwrap();
    /// ```
    ///
    /// # Errors
    /// That of `result`.
    ///
    /// # Panics
    /// With the story, if `result` is none and the test did something wrong all the same.
    pub fn finish<T, E: Debug>(mut self, result: Result<T, E>) -> Result<T, E> {
        self.end(result.as_ref().err().map(|error| format!("{error:?}")));
        result
    }

    /// Judges the test, which has failed by itself if there is a `failure`.
    fn end(&mut self, failure: Option<String>) {
        let Some(test) = self.test.take() else { return };
        watch::end(&self.run);
        // What still runs goes on, and is not judged by what it does later.
        let ending = Ending { at: beside::now().unwrap_or(u64::MAX), failure: failure.as_deref(), stop: None };
        let (verdict, story) = match self.run.judge(ending) {
            Ok(judged) => {
                let why = ending.failure.or(judged.guilty_of.as_deref());
                let story = why.map(|_| self.tell(&judged, Ending { failure: why, ..ending }, failure.is_some()));
                (why.map(str::to_owned), story)
            }
            Err(why) => {
                let story = format!("peerscope: this test could not be checked: {why}\n");
                (failure.clone().or(Some(why)), Some(story))
            }
        };
        beside::end_test(test, verdict.as_deref().map_or(Ok(()), Err));
        let Some(story) = story else { return };
        // By the macro, so that the harness shows it with the test.
        eprint!("{story}");
        if failure.is_none() {
            // The story has been told: no hook need tell it again, with a line of this file.
            resume_unwind(Box::new(story));
        }
    }

    fn tell(&self, judged: &Judged, ending: Ending<'_>, has_failed: bool) -> String {
        let kept = self.run.keep(judged, ending);
        if kept.is_ok() {
            recording::has_failed(self.run.kept_at(), has_failed);
        }
        story::of_end(&self.run, judged, has_failed, kept.err())
    }
}

impl Drop for Checked {
    fn drop(&mut self) {
        if thread::panicking() {
            // A second panic that left this would abort the process.
            let ended = catch_unwind(AssertUnwindSafe(|| self.end(Some(beside::panic_message()))));
            drop(ended);
        } else {
            self.end(None);
        }
    }
}
