//! What the search of a suite knows about one test, and what it tries next with it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, mem};

use peerscope_format::value::Value;

use super::focus::Relation;
use crate::detect::finding::{Class, Severity};
use crate::engine::blame::inquiry::{Blame, Inquiry, Opinion};
use crate::engine::campaign::Done;
use crate::engine::provoker::Provoker;
use crate::explore::novelty::Novelty;
use crate::explore::plan::Injection;
use crate::explore::shares::Ending;
use crate::explore::tuning::suite as tuning;
use crate::report::FindingNote;
use crate::report::verdicts::Verdict;
use crate::runner::outcome::Outcome;
use crate::runner::target::TestId;

/// What a run of a test is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Shows what the test does without injections.
    First,
    /// Tries the saved failure with this index.
    Saved(usize),
    Search,
    /// Repeats the failure with this index, which can be examined now that the test has passed.
    Again(usize),
    /// Runs several tests in one process.
    Together,
    /// The same with injections, to screen short tests.
    Batch,
    /// Repeats alone what has failed in a batch.
    Suspected,
    /// Lists the subtests of a test that has not got through them.
    List,
    /// A second opinion on a test that has only failed.
    Opinion(Opinion),
    /// Repeats a test that cannot be simulated.
    Repeat,
}

/// What an entry of a search stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Test,
    /// The tests of a binary, as the user's command runs them.
    Group,
    /// The short tests of a binary.
    Batch,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TestResult {
    /// It failed in every run.
    Fails,
    Flaky,
    /// No run has finished, or none could be checked.
    Unfinished,
    Passed,
    Skipped,
}

impl TestResult {
    pub(crate) fn name(self) -> &'static str {
        match self {
            TestResult::Fails => "fails",
            TestResult::Flaky => "flaky",
            TestResult::Unfinished => "unfinished",
            TestResult::Passed => "passed",
            TestResult::Skipped => "skipped",
        }
    }
}

pub(crate) struct Searched {
    pub(crate) id: TestId,
    /// The runs that finished, and those of them that failed or passed. The rest failed only with delays.
    pub(crate) runs: u64,
    pub(crate) failed: u64,
    passed: u64,
    /// The further runs that it has passed in batches.
    pub(crate) batched: u64,
    /// The seed and the plan with which it has just failed in a batch.
    pub(super) suspected: Option<(u64, Vec<Injection>)>,
    /// Whether such a failure has not happened alone.
    pub(super) needs_own_process: bool,
    /// The runs that took far longer than its others, or that could not be simulated unlike those.
    pub(crate) set_aside: u64,
    /// The first run of each failure that counts, and of each that our delays may have caused.
    pub(crate) failures: Vec<Done>,
    pub(crate) excused: Vec<Done>,
    /// Its failures in simulation, if it passes in real time.
    pub(crate) differences: Vec<Done>,
    /// The virtual time of its first run.
    pub(super) simulated_time: Duration,
    /// The warnings of its first run.
    pub(crate) warnings: Vec<FindingNote>,
    /// Why it is repeated in real time, if it is.
    pub(crate) real_time: Option<String>,
    pub(crate) inquiry: Inquiry,
    /// What the inquiry has blamed, while a further seed may still pass.
    pub(super) suspect: Option<Blame>,
    /// Why it cannot be searched, if so.
    pub(crate) obstacle: Option<String>,
    pub(crate) relation: Relation,
    /// Whether the search of a change has given up on finding out that relation.
    pub(super) is_too_long_for_change: bool,
    /// Whether another seed can change anything.
    pub(crate) has_choices: bool,
    /// Whether other entries stand for it, such as its subtests.
    pub(super) is_replaced: bool,
    pub(super) role: Role,
    /// How many of its failures came before its first passing run.
    early_failures: usize,
    is_skipped: bool,
    has_listed: bool,
    has_asked: bool,
    /// The runs that come before the usual ones.
    pub(super) steps: VecDeque<Step>,
    /// The number of usual runs that have begun.
    pub(super) position: u64,
    pub(super) provoker: Arc<Provoker>,
    novelty: Novelty,
}

impl Searched {
    pub(super) fn new(id: TestId, steps: VecDeque<Step>, provoker: Arc<Provoker>) -> Searched {
        Searched {
            id,
            runs: 0,
            failed: 0,
            passed: 0,
            batched: 0,
            suspected: None,
            needs_own_process: false,
            set_aside: 0,
            failures: Vec::new(),
            excused: Vec::new(),
            differences: Vec::new(),
            simulated_time: Duration::ZERO,
            warnings: Vec::new(),
            real_time: None,
            inquiry: Inquiry::default(),
            suspect: None,
            obstacle: None,
            relation: Relation::RunsFunction,
            is_too_long_for_change: false,
            has_choices: true,
            is_replaced: false,
            role: Role::Test,
            early_failures: 0,
            is_skipped: false,
            has_listed: false,
            has_asked: false,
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

    /// How often it has run, alone or in a batch.
    pub(crate) fn all_runs(&self) -> u64 {
        if self.role == Role::Test { self.runs + self.batched } else { 0 }
    }

    pub(super) fn with(self, relation: Relation) -> Searched {
        Searched { relation, ..self }
    }

    /// Whether the search of a change has no reason to look at it.
    pub(crate) fn is_out_of_focus(&self) -> bool {
        self.relation >= Relation::Unknown && self.failed == 0
    }

    pub(crate) fn result(&self) -> TestResult {
        match (self.failed, self.passed) {
            (0, _) if self.is_skipped => TestResult::Skipped,
            (0, 0) => TestResult::Unfinished,
            (0, _) => TestResult::Passed,
            (_, 0) => TestResult::Fails,
            _ => TestResult::Flaky,
        }
    }

    /// Whether a report lists it. A subtest that has not run by itself is covered by its parent, if that is listed.
    pub(crate) fn is_listed(&self, all: &[Searched]) -> bool {
        let parent = self.id.parent();
        let is_covered = || all.iter().any(|it| Some(&it.id) == parent.as_ref() && !it.is_replaced && it.runs > 0);
        !self.is_replaced && (self.runs > 0 || !is_covered())
    }

    pub(super) fn is_settled(&self, most_runs: u64) -> bool {
        let always_fails = self.passed == 0 && self.failed >= tuning::RUNS_OF_FAILING_TEST;
        self.is_replaced
            || self.is_skipped
            || self.is_out_of_focus() && (self.runs > 0 || self.is_too_long_for_change)
            || self.obstacle.is_some()
            || self.steps.is_empty() && (!self.has_choices || always_fails || self.runs >= most_runs)
    }

    /// Whether it has a failure that no second opinion will take back, and that further runs are unlikely to explain.
    pub(super) fn has_certain_failure(&self) -> bool {
        let is_explained = self.real_time.is_some() || self.failures.iter().any(|it| it.verdict.deciding.is_some());
        self.steps.is_empty()
            && match self.result() {
                TestResult::Flaky => is_explained || self.runs >= tuning::RUNS_TO_EXPLAIN,
                TestResult::Fails if self.real_time.is_some() => self.runs >= tuning::RUNS_BEFORE_OPINION,
                TestResult::Fails => self.has_asked && self.suspect.is_none(),
                _ => false,
            }
    }

    pub(super) fn next_step(&mut self) -> Step {
        if self.role != Role::Test {
            self.position += 1;
            return if self.role == Role::Group { Step::Together } else { Step::Batch };
        }
        self.steps.pop_front().unwrap_or(if self.real_time.is_some() { Step::Repeat } else { Step::Search })
    }

    /// Learns what a run that has finished shows, apart from its result.
    pub(super) fn observe(&mut self, step: Step, done: &Done) -> Ending {
        let outcome = &done.outcome;
        self.needs_own_process |= step == Step::Suspected && done.verdict.replay.is_none();
        if step == Step::First {
            self.simulated_time = Duration::from_nanos(outcome.simulated_ns);
            self.has_choices = choices(outcome).is_none_or(|choices| !choices.is_empty());
            // The names of subtests can differ from run to run.
            self.is_replaced = outcome.matches_nothing()
                || self.is_subtest() && outcome.subtests.is_empty() && !done.verdict.has_failed();
        }
        if self.runs == 0 && !done.verdict.has_failed() {
            self.is_skipped =
                !outcome.tests.is_empty() && outcome.tests.iter().all(|test| test.verdict == Verdict::Skipped);
            let findings = outcome.reports.iter().flat_map(|report| &report.findings);
            let warnings = findings.filter(|it| it.severity == Severity::Warning && it.class != Class::Predicted);
            self.warnings = warnings.cloned().collect();
            let unrecorded = outcome.unrecorded.first().map(|tests| format!("it was not recorded: {}", tests.cause));
            self.obstacle = outcome.unreadable.as_ref().map(ToString::to_string).or(unrecorded);
        }
        let new = outcome.traces.iter().filter(|trace| self.novelty.add(trace)).count();
        if new > 0 { Ending::New } else { Ending::Familiar }
    }

    /// The smaller tests of a run that deserve a search of their own. The cases of a sequential table do not.
    pub(super) fn parts(&self, step: Step, outcome: &Outcome) -> Vec<String> {
        let left_out = outcome.left_out.iter().flat_map(|tests| &tests.tests);
        match &self.id.name {
            _ if step != Step::First || self.has_listed || self.is_subtest() => Vec::new(),
            _ if self.relation == Relation::Unrelated => Vec::new(),
            None => outcome.tests.iter().map(|test| &test.name).chain(left_out).cloned().collect(),
            Some(_) if choices(outcome).is_some_and(|choices| !choices.contains("order")) => Vec::new(),
            Some(_) => outcome.subtests.clone(),
        }
    }

    /// Counts a run that has finished. Returns it, unless it is the first with its failure.
    pub(super) fn count(&mut self, done: Done) -> Option<Done> {
        let is_late = done.run.seed.is_some() && self.real_time.is_some();
        if self.obstacle.is_some() || is_late {
            return Some(done);
        }
        let (provocation, has_failed) = (&done.verdict.provocation, done.verdict.has_failed());
        self.runs += 1;
        self.failed += u64::from(has_failed);
        // The twin of a failure is a run that passed.
        let has_twin = self.passed == 0 && done.verdict.deciding.is_some();
        self.passed += u64::from(!has_failed && provocation.excused.is_none() || has_twin);
        self.runs += u64::from(has_twin);
        if self.passed == 0 {
            self.early_failures = self.failures.len() + usize::from(has_failed);
        }
        if has_failed {
            // Of two runs that end at once, the one that was not shrunk ends first.
            match self.failures.iter_mut().find(|other| other.verdict.cause() == done.verdict.cause()) {
                Some(other) if done.verdict.improves_on(&other.verdict) => {
                    let _ = fs::remove_dir_all(mem::replace(other, done).folder);
                }
                Some(_) => return Some(done),
                None => self.failures.push(done),
            }
        } else if provocation.is_first_excused() {
            self.excused.push(done);
        } else {
            return Some(done);
        }
        None
    }

    /// Plans to repeat the failures from before its first passing run, which had nothing to be compared with.
    pub(super) fn repeat_early_failures(&mut self) {
        if self.passed > 0 && self.real_time.is_none() {
            let early = 0..mem::take(&mut self.early_failures).min(self.failures.len());
            self.steps.extend(early.filter(|index| self.failures[*index].verdict.deciding.is_none()).map(Step::Again));
        }
    }

    pub(super) fn is_subtest(&self) -> bool {
        self.id.name.as_ref().is_some_and(|name| name.contains('/'))
    }

    pub(super) fn list_subtests(&mut self) {
        if self.id.name.is_some() && !self.is_subtest() && !mem::replace(&mut self.has_listed, true) {
            self.steps.push_front(Step::List);
        }
    }

    /// Notes that a run could not be simulated. Returns whether the test now runs in real time because of that.
    pub(super) fn refused(&mut self, step: Step, cause: String, may_have_subtests: bool) -> bool {
        if let Step::Opinion(_) = step {
            self.plan_next_opinion();
        }
        if step != Step::First {
            self.set_aside += u64::from(matches!(step, Step::Search | Step::Saved(_)) && self.real_time.is_none());
            return false;
        }
        (self.real_time, self.steps) = (Some(cause), VecDeque::new());
        if may_have_subtests {
            self.list_subtests();
        }
        true
    }

    /// Whether it has only failed so far. To call it `fails` takes more runs, and the second opinions.
    pub(super) fn awaits_opinions(&self) -> bool {
        self.result() == TestResult::Fails && self.real_time.is_none() && (!self.has_asked || self.suspect.is_some())
    }

    /// Plans the runs that can show that a test which has only failed owes that to the way in which we run it.
    pub(super) fn ask_for_opinions(&mut self, has_group: bool, is_go: bool) {
        if !self.awaits_opinions() || self.has_asked {
            return;
        }
        self.has_asked = true;
        let is_comparable = self.failures.iter().all(is_unproved);
        let real = is_go.then_some(Opinion::Plain).into_iter().chain([Opinion::InRealTime]).filter(|_| is_comparable);
        // The group of a subtest is cheap to run, but that of a test is its whole package.
        let group = (has_group && self.id.name.is_some()).then_some(Opinion::InGroup);
        let (before, after) = if self.is_subtest() { (group, None) } else { (None, group) };
        self.inquiry = Inquiry::new(before.into_iter().chain(real).chain(after));
        self.plan_next_opinion();
    }

    pub(super) fn plan_next_opinion(&mut self) {
        self.steps.extend(self.inquiry.next().map(Step::Opinion));
    }

    /// Takes back the failures of a test that has just passed among the tests around it.
    pub(super) fn needs_its_group(&mut self) {
        self.failures.drain(..).for_each(|done| _ = fs::remove_dir_all(done.folder));
        (self.runs, self.failed, self.passed, self.steps) = (1, 0, 1, VecDeque::new());
        self.obstacle = Some("it fails by itself, and passes among the other tests of its package".into());
    }

    /// Takes back the failures of a test that has just passed under the user's own command.
    pub(super) fn differs_when_recorded(&mut self) {
        self.differences = mem::take(&mut self.failures);
        (self.runs, self.failed, self.passed) = (1, 0, 1);
        self.obstacle = Some("it fails whenever Peerscope records it, and passes otherwise".into());
    }

    /// Takes back the failures of a test that has only failed its own checks while the simulator slowed it down, unless it
    /// has failed in real time too. The labs' testers allow for that.
    pub(super) fn excuse_slowdown(&mut self) {
        let is_ours = |done: &Done| done.outcome.was_slowed && is_unproved(done) && !done.outcome.is_lab();
        if self.result() == TestResult::Fails && self.failures.iter().all(is_ours) && !self.inquiry.fails_in_real_time {
            self.excused.append(&mut self.failures);
            (self.runs, self.failed) = (0, 0);
            let why = "it is so busy that the simulation slows it down, and it then fails";
            self.obstacle = Some(format!("{why}; no run in real time has finished"));
        }
    }

    /// Takes back the failures of a test that has passed only without the simulator, but has had too few seeds to show that
    /// all of them fail.
    pub(super) fn leave_undecided(&mut self) {
        if self.suspect.take().is_some() && self.result() == TestResult::Fails {
            self.differences = mem::take(&mut self.failures);
            (self.runs, self.failed) = (0, 0);
            let why =
                "it has failed in simulation and passed in real time, in too few runs to tell whether it is flaky";
            self.obstacle = Some(format!("{why}; allow more time with --for"));
        }
    }

    /// Takes back the failures of a test that has passed in real time.
    pub(super) fn differs_in_simulation(&mut self, provoker: Arc<Provoker>) {
        self.differences = mem::take(&mut self.failures);
        self.steps.clear();
        self.real_time = Some("it fails in every simulated run, so the simulation differs".into());
        (self.runs, self.failed, self.passed, self.has_choices, self.provoker) = (1, 0, 1, true, provoker);
    }
}

/// What a detector proves from the events is a bug even if a real machine seldom shows it. A failed assertion may be ours.
fn is_unproved(done: &Done) -> bool {
    done.verdict.failure.as_ref().is_none_or(|(cause, _)| cause.is_assertion())
}

/// Removes the failures of each test that one of its subtests has by itself, so that a report has each failure once.
pub(super) fn leave_failures_to_subtests(tests: &mut [Searched]) {
    let failures = tests.iter().flat_map(|test| test.failures.iter().map(move |done| (test, done)));
    let of_subtests = Vec::from_iter(
        failures.filter(|(test, _)| test.is_subtest()).map(|(test, done)| (test.id.parent(), done.verdict.cause())),
    );
    for test in tests.iter_mut().filter(|test| !test.failures.is_empty()) {
        let id = Some(test.id.clone());
        let repeated = test.failures.extract_if(.., |done| of_subtests.contains(&(id.clone(), done.verdict.cause())));
        repeated.for_each(|done| _ = fs::remove_dir_all(done.folder));
        test.is_replaced |= test.failures.is_empty();
    }
}

/// The kinds of choice that the seed has made in a run, if the simulator has recorded them.
fn choices(outcome: &Outcome) -> Option<BTreeSet<&str>> {
    let mut all = BTreeSet::new();
    for source in outcome.traces.iter().flat_map(|trace| trace.sources()) {
        let Value::Text(kinds) = source.header.meta("choices")? else { return None };
        all.extend(kinds.split_whitespace());
    }
    (!outcome.traces.is_empty()).then_some(all)
}
