//! What the search of a suite knows about one test.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use peerscope_explore::novelty::Novelty;
use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::generate::Part;
use peerscope_explore::schedule::Date;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::target::TestId;

use super::focus::Relation;
use super::lost::LostRuns;
use super::sightings::Sightings;
use super::step::Step;
use crate::campaign::Done;
use crate::causes::Cause;
use crate::detect::registry;
use crate::judge::excuse;
use crate::judge::history::{History, Purpose, Shown, Suspect};
use crate::judge::inquiry::Situation;
use crate::judge::run::shown_by;
use crate::judge::test::{Blame, TestResult, TestVerdict, verdict};
use crate::ledger::Ledger;
use crate::profile::Profile;
use crate::provoker::Provoker;
use crate::report::FindingNote;
use crate::report::verdicts::Verdict;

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
    /// The same for all its tests, which can be slow to simulate.
    Whole,
    /// A test with the race detector, if its other runs lack that.
    Race,
}

impl Role {
    pub(super) fn is_plain(self) -> bool {
        matches!(self, Role::Plain | Role::Whole)
    }
}

/// A root cause that a run has had beside the one that it was examined for, with what repeats that run.
pub(super) struct Beside {
    pub(super) cause: Cause,
    pub(super) seed: u64,
    pub(super) date: Option<Date>,
    pub(super) plan: Vec<Injection>,
}

pub struct Searched {
    pub id: TestId,
    pub(super) history: History,
    pub(crate) sightings: Sightings,
    /// Which second opinions suit it.
    pub(super) situation: Situation,
    /// The seed and the plan with which it has just failed in a batch.
    pub(super) suspected: Option<(u64, Vec<Injection>)>,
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
    /// The seed and the plan of its [`Step::Overlong`]. It gets only one.
    pub(super) overlong: Option<(u64, Vec<Injection>)>,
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
    /// Whether other entries stand for it, such as its subtests.
    pub(super) is_replaced: bool,
    pub(super) role: Role,
    /// The index of its entry with [`Role::Race`].
    pub(super) race_entry: Option<usize>,
    /// How many of its failures came before its first passing run.
    pub(super) early_failures: usize,
    pub(super) has_listed: bool,
    /// Of a group: whether some of its tests call `t.Parallel`.
    pub(super) has_parallel_tests: bool,
    pub(super) is_surveyed: bool,
    /// Whether a run has passed by its own assertions, whatever the detectors found.
    pub(super) has_passed_assertions: bool,
    /// Of a scenario: the last part of the lab that any of its runs has used.
    pub(super) used_part: Option<Part>,
    /// The runs that come before the usual ones.
    pub(super) steps: VecDeque<Step>,
    /// The number of usual runs that have begun.
    pub(super) position: u64,
    pub(super) provoker: Arc<Provoker>,
    pub(super) novelty: Novelty,
}

impl Searched {
    pub(super) fn new(id: TestId, steps: VecDeque<Step>, provoker: Arc<Provoker>) -> Searched {
        Searched {
            id,
            history: History::default(),
            sightings: Sightings::default(),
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
            is_replaced: false,
            role: Role::Test,
            race_entry: None,
            early_failures: 0,
            has_listed: false,
            has_parallel_tests: false,
            is_surveyed: false,
            has_passed_assertions: false,
            used_part: None,
            steps,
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

    pub(crate) fn batched(&self) -> u64 {
        self.history.count(|purpose, shown| purpose == Purpose::Batch && shown == Shown::Pass)
    }

    /// Returns the number of its plain runs in real time, and how many of them have failed.
    pub(crate) fn plain_runs(&self) -> (u64, u64) {
        let plain = [Purpose::Plain, Purpose::Opinion(self.situation.plain_opinion())];
        let all = self.history.count(|purpose, shown| plain.contains(&purpose) && shown != Shown::Nothing);
        (all, excuse::apply(&self.history).count(|purpose, shown| plain.contains(&purpose) && shown.is_failure()))
    }

    /// Whether it has a failure, but none with a replay yet.
    pub(super) fn fails_only_in_plain_runs(&self) -> bool {
        !self.ledger.failures.is_empty() && self.ledger.failures.iter().all(|done| done.run.is_plain)
    }

    pub(super) fn with(self, relation: Relation) -> Searched {
        Searched { relation, ..self }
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
        (self.has_only_failed() && self.batched() == 0).then_some(line)
    }

    pub(super) fn has_only_failed(&self) -> bool {
        matches!(self.result(), TestResult::Fails | TestResult::Undecided)
    }

    /// Whether a report lists it. A subtest that has not run by itself is covered by its parent, if that is listed.
    pub(crate) fn is_listed(&self, all: &[Searched]) -> bool {
        let parent = self.id.parent();
        let is_covered = || all.iter().any(|it| Some(&it.id) == parent.as_ref() && !it.is_replaced && it.runs() > 0);
        let verdict = self.verdict();
        let has_own_failure = !self.ledger.failures.is_empty() && verdict.result <= TestResult::Undecided;
        if has_own_failure || verdict.question.is_some() {
            return true;
        }
        !self.is_replaced && (self.runs() > 0 || !is_covered())
    }

    pub(super) fn is_settled(&self, most_runs: u64) -> bool {
        // The next scenario can still reach another bug, and so can a run that goes on after it has broken a rule.
        let may_have_other_bug = self.id.is_scenario() || self.has_passed_assertions && self.breaks_own_rule();
        let always_fails = self.has_only_failed() && !may_have_other_bug && self.runs() >= tuning::RUNS_OF_FAILING_TEST;
        // Lost runs do not count towards the limit, so it alone would not end a search that loses all of them.
        let has_enough = self.runs() >= most_runs || self.lost.count() >= most_runs.max(tuning::FEW_RUNS);
        self.is_replaced
            || self.result() == TestResult::Skipped
            || self.verdict().blame == Some(Blame::Isolation)
            || self.obstacle.is_some()
            || self.steps.is_empty() && (!self.has_choices || always_fails || has_enough)
    }

    fn breaks_own_rule(&self) -> bool {
        let mut detectors = self.ledger.failures.iter().filter_map(|done| done.verdict.root_cause()?.finding().0);
        detectors.any(|name| registry::find(name).is_none())
    }

    /// Whether it has a failure that no second opinion will take back, and that further runs are unlikely to explain.
    pub(super) fn has_certain_failure(&self) -> bool {
        let is_explained = self.real_time.is_some()
            || self.is_scenario()
            || self.ledger.failures.iter().any(|it| it.verdict.deciding.is_some());
        self.steps.is_empty()
            && !self.awaits_control()
            && match self.result() {
                _ if self.stub().is_some() => false,
                TestResult::Flaky => is_explained || self.runs() >= tuning::RUNS_TO_EXPLAIN,
                TestResult::Fails if self.real_time.is_some() => self.runs() >= tuning::RUNS_BEFORE_OPINION,
                TestResult::Fails => self.next_opinion().is_none(),
                _ => false,
            }
    }

    pub fn is_subtest(&self) -> bool {
        self.id.name.as_ref().is_some_and(|name| name.contains('/'))
    }
}

pub(super) fn shown_in(done: &Done) -> Shown {
    let tests = &done.outcome.tests;
    match &done.verdict.failure {
        Some((cause, _)) => shown_by(cause, &done.outcome),
        None if done.verdict.provocation.excused.is_some() => Shown::Excused,
        None if !tests.is_empty() && tests.iter().all(|test| test.verdict == Verdict::Skipped) => Shown::Skip,
        None => Shown::Pass,
    }
}
