//! The options of one execution of a test command.

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use peerscope_explore::plan;
use peerscope_explore::schedule::Date;

use crate::place::Place;

/// One execution of a target.
#[derive(Clone, Copy, Default)]
pub struct Run<'a> {
    /// Its number in a soak, which replaces `{run}` in the arguments.
    pub number: Option<usize>,
    /// Determines a simulated run. Without it, the run is in real time.
    pub seed: Option<u64>,
    /// Replaces the command's date, to repeat a saved failure exactly.
    pub date: Option<Date>,
    /// Runs Go code as the user's command builds it, without a trace. Only its exit status is known then.
    pub is_plain: bool,
    /// Leaves locks, tasks, channels, timers and prints out of the trace of a scenario, if the target can.
    pub is_lean: bool,
    /// Lets the lean scenario of a lab run in the process of an earlier one.
    pub may_batch: bool,
    /// Leaves `TMPDIR` as the user has it, because a test can depend on that.
    pub keeps_tmpdir: bool,
    /// Leaves the `-race` out of `go test`.
    pub without_race: bool,
    /// Restricts the command to this test or Go subtest, if its arguments allow that.
    pub test: Option<&'a str>,
    /// Further tests of the same binary, which share a process with [`Run::test`] as under the user's command.
    pub others: &'a [String],
    /// Waits until no other process of a Rust suite is running, and keeps others from starting.
    pub is_alone: bool,
    /// Runs those tests in the order that this number selects, instead of the usual one.
    pub shuffle: Option<u64>,
    /// Restricts the command to the test binary with this number.
    pub binary: Option<usize>,
    /// Additional environment variables.
    pub variables: &'a [(&'a str, String)],
    /// Copy the output to the observer as it arrives.
    pub echo: bool,
    /// Reads the traces while they are being recorded.
    pub follower: Option<&'a dyn Follower>,
    /// Is set when the build is over.
    pub has_started: Option<&'a AtomicBool>,
    /// Run this many processes of a simulated suite at a time. Each test of a Go lab then has its own.
    pub jobs: Option<usize>,
    /// How much of the time limit other parts of the suite have used.
    pub spent: Duration,
    /// After this much real time, it has failed.
    pub time_limit: Option<Duration>,
    pub allowance: Option<Allowance>,
    /// Whether it only varies a failure that is already known. It then needs no check if it is cut off.
    pub is_experiment: bool,
    pub slice: Option<&'a dyn Slice>,
    pub subtests: Subtests,
    /// Whether it repeats a run that was cut back to a hang.
    pub may_hang: bool,
}

/// Lets a long simulated run take turns with others. Its clock is virtual, so it does not notice.
pub trait Slice: Sync {
    /// Returns the CPU time after which the run is to be suspended.
    fn end(&self) -> Duration;

    /// Blocks while the run is suspended. Returns whether it is to continue.
    fn wait(&self) -> bool;
}

/// Reads the traces of a run while they are being recorded.
pub trait Follower: Sync {
    /// Must call `work`, which records in `place`.
    fn follow(&self, place: &Place, work: &mut dyn FnMut());
}

/// Does `work`, which records in `place`, while the `follower` reads that.
pub fn followed<R>(follower: Option<&dyn Follower>, place: &Place, work: impl FnOnce() -> R) -> R {
    let Some(follower) = follower else { return work() };
    let mut work = Some(work);
    let mut result = None;
    follower.follow(place, &mut || result = work.take().map(|work| work()));
    result.expect("a follower calls the work that it follows")
}

impl Run<'_> {
    /// Whether the run follows a plan of injected preemptions or delays.
    pub(super) fn is_provoked(&self) -> bool {
        self.plan_file().is_some()
    }

    pub(super) fn plan_file(&self) -> Option<&str> {
        let (_, path) = self.variables.iter().rfind(|(name, _)| *name == plan::VARIABLE)?;
        Some(path)
    }

    /// Whether it simulates the steps of a scenario. Its plan says so in the same way in a search and in any replay.
    #[cfg(target_os = "linux")]
    pub(super) fn has_steps(&self) -> bool {
        let Some(path) = self.plan_file() else { return false };
        self.seed.is_some()
            && std::fs::read_to_string(path).is_ok_and(|text| peerscope_explore::scenario::has_steps(&text))
    }
}

/// The time that the search of a suite can spare for a run. A run that exceeds it is cut off.
///
/// Such a search also decides for itself which runs may overlap, and which failures need a second opinion. A target
/// therefore starts one process for the run, and returns `Error::Refused` if that cannot be simulated.
#[derive(Clone, Copy, Debug)]
pub struct Allowance {
    /// For each process. It is CPU time in a simulation.
    pub each: Duration,
    /// By the clock of the target.
    pub until: Duration,
}

/// What a run does about the subtests of a Go test.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Subtests {
    #[default]
    Run,
    /// It also puts their names into its outcome.
    RunAndList,
    /// It does that instead of running them.
    List,
}
