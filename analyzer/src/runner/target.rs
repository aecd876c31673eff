//! The interface between a search and the tests that it runs.

use std::ffi::OsString;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use super::Error;
use super::outcome::Outcome;
use super::place::Place;
use super::session::Session;
use crate::explore::plan;

/// Tests that are built, and can be run any number of times. Runs may overlap.
pub(crate) trait Target: Sync {
    fn session(&self) -> &Session;

    /// The smallest parts of the command that are known to run by themselves. A run can show smaller ones.
    fn tests(&self) -> Result<Vec<TestId>, Error>;

    /// Whether the command runs a test with this name.
    fn presence(&self, name: &str) -> Presence;

    /// Executes `run` with its traces and output in `place`, and checks them.
    ///
    /// Tests that cannot be simulated are in [`Outcome::left_out`]. It is an error if that leaves nothing to run.
    fn run(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error>;

    /// Adds to the `outcome` of a simulated run what only runs in real time: the tests left out, and doc tests.
    fn complete(&self, place: &Place, run: &Run<'_>, outcome: &mut Outcome) -> Result<(), Error>;

    /// The user's command for the tests of `run`. It is `None` if the command cannot select those.
    fn command(&self, run: &Run<'_>) -> Option<Vec<OsString>>;

    /// Which tests share a process if a run has several.
    fn sharing(&self) -> Sharing;

    /// How the tests of one binary meet under the user's own command.
    fn meeting(&self) -> Meeting {
        Meeting::Never
    }

    /// A clock that stands still during builds.
    fn now(&self) -> Duration {
        self.session().now()
    }
}

/// A test, a Go subtest, or a group of tests that run together.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TestId {
    /// The number of its test binary; `None` if the command decides which binaries run.
    pub(crate) binary: Option<usize>,
    /// The Go package or the Cargo target of that binary.
    pub(crate) package: String,
    /// `None` for all tests.
    pub(crate) name: Option<String>,
}

impl TestId {
    /// The group that runs this test among others.
    pub(crate) fn parent(&self) -> Option<TestId> {
        let name = self.name.as_ref()?.rsplit_once('/').map(|(parent, _)| parent.to_owned());
        Some(TestId { name, ..self.clone() })
    }
}

impl fmt::Display for TestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name.as_deref().unwrap_or("(all tests)"))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    Selected,
    /// The command does not run it, but another one might.
    LeftOut,
    /// The command would run it if there were such a test.
    Absent,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sharing {
    /// Those of one binary do, as under `go test`.
    Always,
    /// The same, unless [`Run::jobs`] is set.
    WithoutJobs,
    Never,
}

/// How the tests of one binary meet under the user's own command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Meeting {
    /// Each has its own process.
    Never,
    /// They run one after another in one process, always in the same order.
    InOrder,
    /// The same, in a random order.
    Shuffled,
    /// They run in parallel in one process.
    AtOnce,
}

/// One execution of a target.
#[derive(Clone, Copy, Default)]
pub(crate) struct Run<'a> {
    /// Its number in a soak, which replaces `{run}` in the arguments.
    pub(crate) number: Option<usize>,
    /// Determines a simulated run. Without it, the run is in real time.
    pub(crate) seed: Option<u64>,
    /// Runs Go code as the user's command builds it, without a trace. Only its exit status is known then.
    pub(crate) is_plain: bool,
    /// Restricts the command to this test or Go subtest, if its arguments allow that.
    pub(crate) test: Option<&'a str>,
    /// Further tests of the same binary, which share a process with [`Run::test`] as under the user's command.
    pub(crate) others: &'a [String],
    /// Keeps all selected tests of a binary in one process.
    pub(crate) is_together: bool,
    /// Runs those tests in the order that this number selects, instead of the usual one.
    pub(crate) shuffle: Option<u64>,
    /// Restricts the command to the test binary with this number.
    pub(crate) binary: Option<usize>,
    /// Additional environment variables.
    pub(crate) variables: &'a [(&'a str, String)],
    /// Copy the output to the observer as it arrives.
    pub(crate) echo: bool,
    /// Is set when the build is over.
    pub(crate) has_started: Option<&'a AtomicBool>,
    /// Run the tests of a simulated suite in processes of their own, this many at a time.
    pub(crate) jobs: Option<usize>,
    /// How much of the time limit other parts of the suite have used.
    pub(crate) spent: Duration,
    pub(crate) allowance: Option<Allowance>,
    pub(crate) subtests: Subtests,
}

impl Run<'_> {
    /// Whether the run asks for its tests to share a process.
    pub(super) fn shares_process(&self) -> bool {
        self.is_together || !self.others.is_empty()
    }

    /// Whether the run follows a plan of injected preemptions or delays.
    pub(super) fn is_provoked(&self) -> bool {
        self.variables.iter().any(|(name, _)| *name == plan::VARIABLE)
    }
}

/// The time that the search of a suite can spare for a run. A run that exceeds it is stopped, and is not checked.
///
/// Such a search also decides for itself which runs may overlap, and which failures need a second opinion. A target
/// therefore starts one process for the run, and returns [`Error::Refused`] if that cannot be simulated.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Allowance {
    /// For each process.
    pub(crate) each: Duration,
    /// By [`Target::now`].
    pub(crate) until: Duration,
}

/// What a run does about the subtests of a Go test.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Subtests {
    #[default]
    Run,
    /// It also puts their names into [`Outcome::subtests`].
    RunAndList,
    /// It does that instead of running them.
    List,
}
