//! What the search of a suite has learned so far, and which runs are in progress.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use peerscope_detect::detect::detectors::joined_orders::JoinedOrders;
use peerscope_explore::scenario::kinds::{self, FaultKind};
use peerscope_explore::shares::{Share, Shares, Turn};
use peerscope_run::target::TestId;

use super::backlog::Backlog;
use super::gaps::DetectorGaps;
use super::kind::RunKind;
use super::rules::RuleGaps;
use super::test::{Role, Searched};
use crate::campaign::{Job, Sought};
use crate::causes::Cause;
use crate::experiment::effort::Effort;
use crate::judge::account::Account;

pub struct State {
    /// The entries, in the order of the target's list, with subtests at the end. `shares` has the same order.
    pub tests: Vec<Searched>,
    pub(crate) shares: Shares,
    pub(super) backlog: Backlog,
    /// What the runs could not check.
    pub gaps: Account,
    pub(super) detectors: DetectorGaps,
    pub(super) rules: RuleGaps,
    pub(crate) lock_orders: JoinedOrders<TestId>,
    /// The number of runs so far, which names their directories.
    pub(super) begun: usize,
    /// By binary.
    pub(super) surveys: BTreeMap<Option<usize>, Surveys>,
    /// The runs in progress, by their directories.
    pub(super) open: BTreeMap<PathBuf, Open>,
}

/// A run that has begun. The campaign hands this back when the run is suspended or has finished.
pub struct Begun {
    pub(super) turn: Turn,
    pub(super) kind: RunKind,
    /// When it began.
    pub(super) at: Duration,
    pub(super) folder: PathBuf,
}

/// What the state knows of a run in progress, with indexes into [`State::tests`].
#[derive(Default)]
pub(super) struct Open {
    pub(super) test: usize,
    /// The tests that have run at the same time.
    pub(super) neighbors: BTreeSet<usize>,
    /// Those of its plan, which a run that is refused does not return.
    pub(super) faults: BTreeSet<FaultKind>,
    /// The root cause for which it repeats an earlier run.
    pub(super) sought: Option<Cause>,
}

/// What is known about the surveys of one binary, which give many tests their first run in one process.
#[derive(Default)]
pub(super) struct Surveys {
    /// The time of its shortest first run, which bounds that of starting a process.
    pub(super) start: Option<Duration>,
    /// The time of its shortest test in earlier searches.
    pub(super) earlier_start: Option<Duration>,
    pub(super) is_running: bool,
    /// How many have not got through most of their tests.
    pub(super) lost: u32,
}

impl Surveys {
    /// Notes how long the first run of one of the binary's tests `took`.
    pub(super) fn add_first_run(&mut self, took: Duration) {
        let shortest = self.start.unwrap_or(Duration::MAX);
        self.start = Some(shortest.min(took));
    }

    /// Notes how long one of the binary's tests `took` in an earlier search.
    pub(super) fn add_earlier_run(&mut self, took: Duration) {
        let shortest = self.earlier_start.unwrap_or(Duration::MAX);
        self.earlier_start = Some(shortest.min(took));
    }
}

impl State {
    pub(super) fn new(time: Duration, workers: usize, effort: &Effort) -> State {
        State {
            tests: Vec::new(),
            shares: Shares::new(time, workers),
            backlog: Backlog::new(time, effort.limit_for_scenario(), workers),
            gaps: Account::default(),
            detectors: DetectorGaps::default(),
            rules: RuleGaps::default(),
            lock_orders: JoinedOrders::default(),
            begun: 0,
            surveys: BTreeMap::new(),
            open: BTreeMap::new(),
        }
    }

    /// Adds an entry with a share of this `weight`, and returns its index.
    ///
    /// With a `guess` of how long a run takes, it gets no first run ahead of the others.
    pub(super) fn add(&mut self, entry: Searched, weight: f64, guess: Option<Duration>) -> usize {
        self.tests.push(entry);
        self.shares.add(weight, guess);
        self.tests.len() - 1
    }

    /// Returns each entry with its share of the time.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&Searched, &Share)> {
        self.tests.iter().zip(&self.shares.tests)
    }

    pub(super) fn entries_of(&self, binary: Option<usize>) -> impl Iterator<Item = &Searched> {
        self.tests.iter().filter(move |test| test.id.binary == binary)
    }

    /// Returns the index of the test with this name in a binary.
    pub(super) fn position(&self, binary: Option<usize>, name: &str) -> Option<usize> {
        self.tests.iter().position(|test| test.id.binary == binary && test.id.name.as_deref() == Some(name))
    }

    /// Whether any test still needs runs by itself. Otherwise the user waits only for the runs of several tests.
    pub(super) fn is_searching(&self) -> bool {
        self.entries().any(|(test, share)| test.role == Role::Test && !share.is_settled)
    }

    /// Notes that `job` begins for the entry at index `test`. It becomes a neighbor of the other entries that are running.
    pub(super) fn open_run(&mut self, test: usize, job: &Job) {
        let mut neighbors = BTreeSet::new();
        for running in self.open.values_mut() {
            if running.test != test {
                running.neighbors.insert(test);
                neighbors.insert(running.test);
            }
        }
        let faults = match &job.plan {
            Some(plan) => kinds::in_plan(&plan.injections),
            None => BTreeSet::new(),
        };
        let sought = match job.plan.as_ref().and_then(|plan| plan.handling.sought.as_ref()) {
            Some(Sought::Cause(cause)) => Some(cause.clone()),
            Some(Sought::Known(_)) | None => None,
        };
        self.open.insert(job.folder.clone(), Open { test, neighbors, faults, sought });
    }

    /// Notes that a run is no longer in progress, and returns what was known of it.
    pub(super) fn close_run(&mut self, begun: &Begun) -> Open {
        if begun.kind == RunKind::Survey {
            let binary = self.tests[begun.turn.test].id.binary;
            self.surveys.entry(binary).or_default().is_running = false;
        }
        self.open.remove(&begun.folder).unwrap_or_default()
    }
}
