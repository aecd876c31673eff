//! What the search of a suite knows about one test.
//!
//! The submodules change that knowledge after each run, and need nothing but the one test.

pub(super) mod agenda;
pub(super) mod beside;
pub(super) mod failures;
pub(super) mod observations;
mod operations;
mod screening;
pub(super) mod suspects;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use peerscope_detect::detect::registry;
use peerscope_explore::novelty::Novelty;
use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::generate::Part;
use peerscope_explore::schedule::Date;
use peerscope_explore::tuning::suite as tuning;
use peerscope_report::report::FindingNote;
use peerscope_report::report::verdicts::Verdict;
use peerscope_run::simulation::refusal;
use peerscope_run::target::TestId;

use self::operations::Operations;
use self::screening::Screening;
use super::focus::Relation;
use super::kind::RunKind;
use super::lost::LostRuns;
use super::memory::Tally;
use super::sightings::Sightings;
use crate::campaign::Done;
use crate::causes::Cause;
use crate::judge::excuse::{self, Ruling, ruling};
use crate::judge::history::{History, Opinion, Purpose, Shown, Suspect};
use crate::judge::inquiry::{self, Situation};
use crate::judge::run::shown_by;
use crate::judge::test::{Blame, TestResult, TestVerdict, verdict};
use crate::ledger::Ledger;
use crate::profile::Profile;
use crate::provoker::Provoker;

/// What an entry of a search stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Test,
    /// The tests of a binary, as the user's command runs them.
    Group,
    /// The short tests of a binary.
    Batch,
    /// The quick tests of a binary, in real time.
    Plain,
    /// All tests of a binary in real time, also those that are slow to simulate.
    Whole,
    /// A test with the race detector, if its other runs lack that.
    Race,
}

impl Role {
    pub(super) fn is_plain(self) -> bool {
        matches!(self, Role::Plain | Role::Whole)
    }
}

/// The seed and the injections that make up a run.
#[derive(Clone)]
pub(super) struct Recipe {
    pub(super) seed: u64,
    pub(super) injections: Vec<Injection>,
}

/// A root cause that a run has had beside the one that it was examined for, with what repeats that run.
pub(super) struct Beside {
    pub(super) cause: Cause,
    pub(super) recipe: Recipe,
    pub(super) date: Option<Date>,
}

/// An entry of a search. It is one test, or stands for several, as its role says.
pub struct Searched {
    pub id: TestId,
    pub(super) history: History,
    pub(crate) sightings: Sightings,
    pub(crate) screening: Screening,
    pub(super) operations: Operations,
    /// Which second opinions suit it.
    pub(super) situation: Situation,
    /// The seed and the plan with which it has just failed in a batch.
    pub(super) suspected: Option<Recipe>,
    /// Whether such a failure has not happened alone.
    pub(super) needs_own_process: bool,
    /// Its failed runs that a control run may excuse.
    pub(super) held: Vec<(Suspect, Done)>,
    /// The tests that ran beside its first run, if that is held.
    pub(super) neighbors: Vec<usize>,
    pub lost: LostRuns,
    /// How many of its runs were cut off, also by the end of the search.
    pub(crate) cut_off: u64,
    /// The longest of its runs that were cut off.
    pub stopped: Option<Done>,
    /// The seed and the plan of its [`RunKind::Overlong`]. It gets only one.
    pub(super) overlong: Option<Recipe>,
    pub ledger: Ledger,
    pub(super) beside: Vec<Beside>,
    /// The virtual time of its first run.
    pub(super) simulated_time: Duration,
    /// The warnings of its first run.
    pub warnings: Vec<FindingNote>,
    /// Why it is repeated in real time, if it is.
    pub(crate) real_time: Option<String>,
    /// Why it cannot be searched, if so.
    pub(crate) obstacle: Option<String>,
    pub(crate) relation: Relation,
    /// Whether another seed can change anything.
    pub(crate) has_choices: bool,
    /// Whether it has a second task or uses a clock. Otherwise a seed changes only values, such as the order of a map.
    pub(crate) is_concurrent: bool,
    /// Whether it is among the tests of a course that have all passed, so that scenarios get most of the time.
    pub(crate) has_left_time_to_scenarios: bool,
    /// Its runs in earlier searches of the same build.
    pub(crate) earlier: Tally,
    /// Whether other entries stand for it, such as its subtests.
    pub(super) is_replaced: bool,
    pub(super) role: Role,
    /// The index of its entry with [`Role::Race`].
    pub(super) race_entry: Option<usize>,
    /// How many of its failures came before its first passing run.
    pub(super) early_failures: usize,
    /// Whether a run that lists its subtests has been planned.
    pub(super) has_listed: bool,
    /// Of a group: whether some of its tests call `t.Parallel`.
    pub(super) has_parallel_tests: bool,
    pub(super) is_surveyed: bool,
    /// Whether a run has passed by its own assertions, whatever the detectors found.
    pub(super) has_passed_assertions: bool,
    /// Of a scenario: the last part of the lab that any of its runs has used.
    pub(super) used_part: Option<Part>,
    /// The runs that come before the usual ones.
    pub(super) planned: VecDeque<RunKind>,
    /// The number of usual runs that have begun.
    pub(super) position: u64,
    pub(super) provoker: Arc<Provoker>,
    pub(super) novelty: Novelty,
}

impl Searched {
    pub(super) fn new(id: TestId, planned: VecDeque<RunKind>, provoker: Arc<Provoker>) -> Searched {
        Searched {
            id,
            history: History::default(),
            sightings: Sightings::default(),
            screening: Screening::default(),
            operations: Operations::default(),
            situation: Situation::default(),
            suspected: None,
            needs_own_process: false,
            held: Vec::new(),
            neighbors: Vec::new(),
            cut_off: 0,
            lost: LostRuns::default(),
            stopped: None,
            overlong: None,
            ledger: Ledger::of_one_test(),
            beside: Vec::new(),
            simulated_time: Duration::ZERO,
            warnings: Vec::new(),
            real_time: None,
            obstacle: None,
            relation: Relation::RunsFunction,
            has_choices: true,
            is_concurrent: true,
            has_left_time_to_scenarios: false,
            earlier: Tally::default(),
            is_replaced: false,
            role: Role::Test,
            race_entry: None,
            early_failures: 0,
            has_listed: false,
            has_parallel_tests: false,
            is_surveyed: false,
            has_passed_assertions: false,
            used_part: None,
            planned,
            position: 0,
            provoker,
            novelty: Novelty::default(),
        }
    }

    /// An entry for several tests in one process.
    pub(super) fn of_binary(id: TestId, role: Role, provoker: Arc<Provoker>) -> Searched {
        Searched { role, is_replaced: true, ..Searched::new(id, VecDeque::new(), provoker) }
    }

    pub fn verdict(&self) -> TestVerdict {
        verdict(&self.history)
    }

    /// Returns the number of its independent runs outside batches.
    pub fn runs(&self) -> u64 {
        self.history
            .count(|purpose, shown| matches!(purpose, Purpose::Sample | Purpose::RealTime) && shown != Shown::Nothing)
    }

    /// Returns its runs in this search.
    pub(crate) fn tally(&self) -> Tally {
        let verdict = self.verdict();
        let full = verdict.runs.saturating_sub(self.batched() + self.screening.lean);
        // A replay or a run in real time can have failed too, and so can a run that did not end.
        let has_other_failure = self.has_counting_failure() || self.history.may_hang;
        let failed = verdict.failed.max(u64::from(has_other_failure));
        let excused = excuse::apply(&self.history).count(|_, shown| shown == Shown::Excused);
        Tally { runs: verdict.runs, full, failed, excused }
    }

    /// Returns the number of batches and surveys in which it has passed.
    pub(crate) fn batched(&self) -> u64 {
        self.history.count(|purpose, shown| purpose == Purpose::Batch && shown == Shown::Pass)
    }

    /// Returns how many plain runs (in real time, without injections) it has finished, and how many of them have a failure
    /// that is not excused. A second opinion that ran in the same way counts as one.
    pub(crate) fn plain_runs(&self) -> (u64, u64) {
        let purposes = [Purpose::Plain, Purpose::Opinion(self.situation.plain_opinion())];
        let all = self.history.count(|purpose, shown| purposes.contains(&purpose) && shown != Shown::Nothing);
        let after_excuses = excuse::apply(&self.history);
        let failed = after_excuses.count(|purpose, shown| purposes.contains(&purpose) && shown.is_failure());
        (all, failed)
    }

    /// Whether it has a failure, but none with a replay yet.
    pub(super) fn fails_only_in_plain_runs(&self) -> bool {
        !self.ledger.failures.is_empty() && self.ledger.failures.iter().all(|done| done.run.is_plain)
    }

    pub(crate) fn is_lab(&self) -> bool {
        self.situation.profile == Profile::LAB
    }

    /// Whether its first run has started nodes.
    pub(crate) fn has_nodes(&self) -> bool {
        self.situation.profile.has_nodes
    }

    /// Whether its runs get the steps of a scenario.
    pub(crate) fn is_scenario(&self) -> bool {
        self.id.is_scenario() || self.has_nodes()
    }

    pub fn result(&self) -> TestResult {
        self.verdict().result
    }

    /// Returns the line of a stub, if all its runs have failed by reaching one. A search then leaves it out.
    pub(crate) fn stub(&self) -> Option<String> {
        let line = self.provoker.stub()?;
        let has_never_passed = self.has_only_failed() && self.batched() == 0;
        has_never_passed.then_some(line)
    }

    /// Returns the obstacle of a test that was refused, and does not run in real time either.
    pub(super) fn lacks_simulation(&self) -> Option<String> {
        let cause = self.real_time.as_ref()?;
        Some(format!("it runs only in a simulation, but {cause}; {}", refusal::remedy(cause)))
    }

    /// Whether its result is a failure, and not only because it reaches a stub.
    pub(super) fn has_counting_failure(&self) -> bool {
        self.result().is_failure() && self.stub().is_none()
    }

    pub(super) fn has_only_failed(&self) -> bool {
        matches!(self.result(), TestResult::Fails | TestResult::Undecided)
    }

    /// Whether a report lists it. An entry with a failure or an open question always is listed. Otherwise it is left out if
    /// other entries stand for it, or if it is a subtest that has run only as a part of its parent.
    pub(crate) fn is_listed(&self, all: &[Searched]) -> bool {
        let verdict = self.verdict();
        // The results up to `Undecided` are those with a failed run: `Fails`, `Flaky` and `Undecided`.
        let has_own_failure = !self.ledger.failures.is_empty() && verdict.result <= TestResult::Undecided;
        if has_own_failure || verdict.question.is_some() {
            return true;
        }
        if self.is_replaced {
            return false;
        }
        self.runs() > 0 || !self.is_covered_by_parent(all)
    }

    /// Whether its parent is among `all` entries, has run, and stands for itself in the report.
    fn is_covered_by_parent(&self, all: &[Searched]) -> bool {
        let Some(parent) = self.id.parent() else { return false };
        all.iter().any(|entry| entry.id == parent && !entry.is_replaced && entry.runs() > 0)
    }

    /// Whether it needs no more runs, in a search that gives each test `most_runs`.
    pub(super) fn is_settled(&self, most_runs: u64) -> bool {
        // Other entries stand for it, or it cannot be searched.
        if self.is_replaced || self.obstacle.is_some() {
            return true;
        }
        let verdict = self.verdict();
        let fails_only_alone = verdict.blame == Some(Blame::Isolation);
        if verdict.result == TestResult::Skipped || fails_only_alone {
            return true;
        }
        if !self.planned.is_empty() {
            return false;
        }
        let has_enough_runs = self.runs() >= most_runs;
        // Lost runs do not count towards the limit, so it alone would not end a search that loses all of them.
        let has_lost_too_many = self.lost.count() >= most_runs.max(tuning::FEW_RUNS);
        // Without choices, every seed gives the same run.
        !self.has_choices || has_enough_runs || has_lost_too_many || self.would_only_fail_again()
    }

    /// Whether it has failed in each of many runs, so that further ones would show nothing new.
    fn would_only_fail_again(&self) -> bool {
        // The next scenario can still reach another bug, and so can a run that goes on after it has broken a rule.
        let goes_on_after_failure = self.has_passed_assertions && self.breaks_own_rule();
        if self.id.is_scenario() || goes_on_after_failure {
            return false;
        }
        self.has_only_failed() && self.runs() >= tuning::RUNS_OF_FAILING_TEST
    }

    /// Whether one of its failures is a finding of the project's own rules, and not of our detectors.
    fn breaks_own_rule(&self) -> bool {
        self.ledger.failures.iter().any(|done| {
            let Some(cause) = done.verdict.root_cause() else { return false };
            let (detector, _line) = cause.finding();
            detector.is_some_and(|name| registry::find(name).is_none())
        })
    }

    /// Whether it has a failure that no second opinion will take back, and that further runs are unlikely to explain.
    ///
    /// A second opinion runs the test in another way, to see whether our way of running it is what breaks it.
    pub(super) fn has_certain_failure(&self) -> bool {
        // A planned run or a control run may still change the result, and a test that only reaches a stub is left out.
        if !self.planned.is_empty() || self.awaits_control() || self.stub().is_some() {
            return false;
        }
        let is_in_real_time = self.real_time.is_some();
        match self.result() {
            TestResult::Flaky => {
                let has_cause = self.ledger.failures.iter().any(|done| done.verdict.deciding.is_some());
                let is_explained = has_cause || is_in_real_time || self.is_scenario();
                is_explained || self.runs() >= tuning::RUNS_TO_EXPLAIN
            }
            // A test in real time gets no second opinion, so it must have failed in enough runs.
            TestResult::Fails if is_in_real_time => self.runs() >= tuning::RUNS_BEFORE_OPINION,
            TestResult::Fails => self.next_opinion().is_none(),
            _ => false,
        }
    }

    /// Returns the next run that can show whether a test which has only failed owes that to the way in which we run it.
    pub(super) fn next_opinion(&self) -> Option<Opinion> {
        if self.real_time.is_some() || self.awaits_control() {
            return None;
        }
        inquiry::pending(&self.history, self.situation).first().copied()
    }

    /// Whether it has a failure that a further run may still excuse.
    pub(super) fn awaits_control(&self) -> bool {
        let is_excused = |suspect| matches!(ruling(&self.history, suspect), Ruling::Excused(_));
        self.held.iter().any(|(suspect, _)| !is_excused(*suspect))
    }

    /// Whether its runs in real time use the user's `TMPDIR`, because ours may break it.
    pub(super) fn keeps_tmpdir(&self) -> bool {
        matches!(ruling(&self.history, Suspect::Tmpdir), Ruling::NeedsControl | Ruling::Excused(_))
    }

    pub fn is_subtest(&self) -> bool {
        self.id.name.as_ref().is_some_and(|name| name.contains('/'))
    }

    /// Whether it is a top-level test whose subtests have not been listed yet.
    pub(super) fn can_list_subtests(&self) -> bool {
        self.id.name.is_some() && !self.is_subtest() && !self.has_listed
    }
}

/// Returns what a finished run shows about its test: a failure that counts, one that our injections excuse, a skip or a pass.
pub(super) fn shown_in(done: &Done) -> Shown {
    if let Some((cause, _)) = &done.verdict.failure {
        return shown_by(cause, &done.outcome);
    }
    if done.verdict.provocation.excused.is_some() {
        return Shown::Excused;
    }
    let tests = &done.outcome.tests;
    let are_all_skipped = !tests.is_empty() && tests.iter().all(|test| test.verdict == Verdict::Skipped);
    if are_all_skipped { Shown::Skip } else { Shown::Pass }
}
