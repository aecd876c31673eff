//! What the search of a suite knows about one test, and what it tries next with it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, mem};

use super::focus::Relation;
use super::lost::{Loss, LostRuns};
use super::sightings::Sightings;
use crate::detect::finding::{Class, Severity};
use crate::detect::registry;
use crate::engine::campaign::Done;
use crate::engine::causes::Cause;
use crate::engine::history::{History, Opinion, Purpose, Shown, Suspect};
use crate::engine::judge::excuse;
use crate::engine::judge::inquiry::{self, Situation};
use crate::engine::judge::run::shown_by;
use crate::engine::judge::test::{Blame, TestResult, TestVerdict, verdict};
use crate::engine::profile::Profile;
use crate::engine::provoker::Provoker;
use crate::explore::novelty::Novelty;
use crate::explore::plan::Injection;
use crate::explore::scenario::kinds;
use crate::explore::schedule::Date;
use crate::explore::shares::Ending;
use crate::explore::tuning::suite as tuning;
use crate::report::FindingNote;
use crate::report::verdicts::Verdict;
use crate::runner::outcome::Outcome;
use crate::runner::supervisor::End;
use crate::runner::target::TestId;

/// What a run of a test is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Shows what the test does without injections.
    First,
    /// Tries the saved failure with this index.
    Saved(usize),
    /// A directed run at that failure, with its number.
    Near(usize, u32),
    Search,
    /// Repeats the failure with this index, which can be examined now that the test has passed.
    Again(usize),
    /// Repeats a run for another of its bugs, which has this index.
    Beside(usize),
    /// Runs several tests in one process.
    Together,
    /// The same with injections, to screen short tests.
    Batch,
    /// Gives several tests their first run in one process.
    Survey,
    /// Repeats alone what has failed in a batch.
    Suspected,
    /// Repeats a run that was set aside although nothing had delayed it, for long enough to show a hang.
    Overlong,
    /// Lists the subtests of a test that has not got through them.
    List,
    /// A second opinion on a test that has only failed.
    Opinion(Opinion),
    /// Repeats a test that cannot be simulated.
    Repeat,
    /// Runs quick tests as the user's command does, without the simulator.
    Plain,
}

impl Step {
    pub(super) fn is_in_real_time(self) -> bool {
        self == Step::Repeat || matches!(self, Step::Opinion(opinion) if opinion.is_in_real_time())
    }

    /// Whether its run is meant to add to what the search knows about one test.
    pub(super) fn tests_alone(self) -> bool {
        matches!(self.purpose(), Purpose::Sample | Purpose::RealTime | Purpose::Saved)
    }

    pub(super) fn purpose(self) -> Purpose {
        match self {
            Step::First | Step::Search | Step::Suspected | Step::Overlong => Purpose::Sample,
            Step::Batch | Step::Survey => Purpose::Batch,
            Step::Repeat => Purpose::RealTime,
            Step::Plain => Purpose::Plain,
            Step::Saved(_) | Step::Near(..) => Purpose::Saved,
            Step::Again(_) | Step::Beside(_) | Step::Together | Step::List => Purpose::Experiment,
            Step::Opinion(opinion) => Purpose::Opinion(opinion),
        }
    }
}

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

pub(crate) struct Searched {
    pub(crate) id: TestId,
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
    pub(crate) lost: LostRuns,
    /// How many of its runs were cut off, also by the end of the search.
    pub(crate) cut_off: u64,
    /// The longest of its runs that were cut off.
    pub(crate) stopped: Option<Done>,
    /// The seed and the plan of its [`Step::Overlong`]. It gets only one.
    pub(super) overlong: Option<(u64, Vec<Injection>)>,
    /// The first run of each failure that counts, and of each that our delays may have caused.
    pub(crate) failures: Vec<Done>,
    pub(crate) excused: Vec<Done>,
    pub(super) beside: Vec<Beside>,
    /// The virtual time of its first run.
    pub(super) simulated_time: Duration,
    /// The warnings of its first run.
    pub(crate) warnings: Vec<FindingNote>,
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
    early_failures: usize,
    pub(super) has_listed: bool,
    /// Of a group: whether some of its tests call `t.Parallel`.
    pub(super) has_parallel_tests: bool,
    pub(super) is_surveyed: bool,
    /// Whether a run has passed by its own assertions, whatever the detectors found.
    pub(super) has_passed_assertions: bool,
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
            failures: Vec::new(),
            excused: Vec::new(),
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

    pub(crate) fn verdict(&self) -> TestVerdict {
        verdict(&self.history)
    }

    /// Returns the number of its independent runs outside batches.
    pub(crate) fn runs(&self) -> u64 {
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
        !self.failures.is_empty() && self.failures.iter().all(|done| done.run.is_plain)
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

    pub(crate) fn result(&self) -> TestResult {
        self.verdict().result
    }

    /// Returns the line of a stub, if all its runs have failed by reaching one. A search then leaves it out.
    pub(crate) fn stub(&self) -> Option<String> {
        let line = self.provoker.stub()?;
        (self.has_only_failed() && self.batched() == 0).then_some(line)
    }

    fn has_only_failed(&self) -> bool {
        matches!(self.result(), TestResult::Fails | TestResult::Undecided)
    }

    /// Whether a report lists it. A subtest that has not run by itself is covered by its parent, if that is listed.
    pub(crate) fn is_listed(&self, all: &[Searched]) -> bool {
        let parent = self.id.parent();
        let is_covered = || all.iter().any(|it| Some(&it.id) == parent.as_ref() && !it.is_replaced && it.runs() > 0);
        let verdict = self.verdict();
        let has_own_failure = !self.failures.is_empty() && verdict.result <= TestResult::Undecided;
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
        let mut detectors = self.failures.iter().filter_map(|done| done.verdict.root_cause()?.finding().0);
        detectors.any(|name| registry::find(name).is_none())
    }

    /// Whether it has a failure that no second opinion will take back, and that further runs are unlikely to explain.
    pub(super) fn has_certain_failure(&self) -> bool {
        let is_explained = self.real_time.is_some()
            || self.is_scenario()
            || self.failures.iter().any(|it| it.verdict.deciding.is_some());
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

    pub(super) fn next_step(&mut self) -> Step {
        if !matches!(self.role, Role::Test | Role::Race) {
            self.position += 1;
            return match self.role {
                Role::Group => Step::Together,
                Role::Plain | Role::Whole => Step::Plain,
                _ => Step::Batch,
            };
        }
        let usual = match inquiry::repeated(&self.history, self.situation) {
            _ if self.real_time.is_some() => Step::Repeat,
            Some(opinion) => Step::Opinion(opinion),
            None => Step::Search,
        };
        self.steps.pop_front().unwrap_or(usual)
    }

    /// Learns what a run that has finished shows, apart from its result.
    pub(super) fn observe(&mut self, step: Step, done: &Done) -> Ending {
        let outcome = &done.outcome;
        self.has_passed_assertions |= outcome.end == End::Status(0);
        self.needs_own_process |= step == Step::Suspected && done.verdict.replay.is_none();
        if step == Step::First {
            // Nodes exist only in a simulation, so no second opinion is possible.
            let usual = if outcome.has_nodes { Situation::default() } else { self.situation };
            self.situation = Situation { profile: Profile::of(outcome), ..usual };
            self.simulated_time = Duration::from_nanos(outcome.simulated_ns);
            self.has_choices = outcome.choices().is_none_or(|choices| !choices.is_empty());
            // The names of subtests can differ from run to run.
            self.is_replaced = outcome.matches_nothing()
                || self.is_subtest() && outcome.subtests.is_empty() && !done.verdict.has_failed();
        }
        self.is_replaced |= self.id.is_doc_tests() && outcome.matches_nothing();
        if self.runs() == 0 && !done.verdict.has_failed() {
            let findings = outcome.reports.iter().flat_map(|report| &report.findings);
            let warnings = findings.filter(|it| it.severity == Severity::Warning && it.class != Class::Predicted);
            self.warnings = warnings.cloned().collect();
            self.obstacle = self.obstacle_in(done);
        }
        let new = outcome.traces.iter().filter(|trace| self.novelty.add(trace)).count();
        if new > 0 { Ending::New } else { Ending::Familiar }
    }

    /// Returns why its first finished run, which has not failed, is no check of it.
    fn obstacle_in(&self, done: &Done) -> Option<String> {
        let outcome = &done.outcome;
        // Outside a simulation, Go does not build a test with nodes, and Rust skips its scenario.
        let is_skipped_by_us = shown_in(done) == Shown::Skip && outcome.unchecked_in_tests().next().is_some();
        let is_absent = self.id.binary.is_some() && (outcome.matches_nothing() || outcome.files.is_empty());
        if self.real_time.is_some() && (is_skipped_by_us || is_absent) {
            return self.lacks_simulation();
        }
        let unrecorded = outcome.unrecorded.first().map(|tests| format!("it was not recorded: {}", tests.cause));
        outcome.unreadable.as_ref().map(ToString::to_string).or(unrecorded)
    }

    /// Returns the obstacle of a test that was refused, and does not run in real time either.
    pub(super) fn lacks_simulation(&self) -> Option<String> {
        let cause = self.real_time.as_ref()?;
        Some(format!("it runs only in a simulation, but {cause}; avoid that in the test"))
    }

    /// The smaller tests of a run that deserve a search of their own. The cases of a sequential table do not.
    pub(super) fn parts(&self, step: Step, outcome: &Outcome) -> Vec<String> {
        let left_out = outcome.left_out.iter().flat_map(|tests| &tests.tests);
        match &self.id.name {
            _ if step != Step::First || self.has_listed || self.is_subtest() || self.role == Role::Race => Vec::new(),

            None => outcome.tests.iter().map(|test| &test.name).chain(left_out).cloned().collect(),
            Some(name) if is_sequential(outcome, name) => Vec::new(),
            Some(_) if outcome.choices().is_some_and(|choices| !choices.contains("order")) => Vec::new(),
            Some(_) => outcome.subtests.clone(),
        }
    }

    /// Counts a run that has finished. Returns it, unless it is the first with its failure.
    pub(super) fn count(&mut self, step: Step, done: Done) -> Option<Done> {
        let is_late = done.run.seed.is_some() && self.real_time.is_some();
        if (self.obstacle.is_some() || is_late) && !done.verdict.has_failed() {
            self.history.add(step.purpose(), Shown::Nothing);
            return Some(done);
        }
        let provocation = &done.verdict.provocation;
        let has_failed = done.verdict.has_failed();
        let faults = kinds::in_plan(&done.origin);
        match done.outcome.flaw_of_recording() {
            Some(flaw) if !has_failed && step.tests_alone() => {
                self.history.add(step.purpose(), Shown::Nothing);
                self.lost.add(Loss::Unrecorded(flaw), &faults);
                return Some(done);
            }
            _ => self.lost.add_checked(faults),
        }
        let is_real = step == Step::Together && self.real_time.is_some();
        self.history.add(if is_real { Purpose::RealTime } else { step.purpose() }, shown_in(&done));
        if has_failed && done.verdict.deciding.is_some() {
            // Its twin.
            self.history.add(Purpose::Experiment, Shown::Pass);
        }
        if self.has_only_failed() {
            self.early_failures = self.failures.len() + usize::from(has_failed);
        }
        if has_failed {
            self.steps.retain(|next| (step, *next) != (Step::Repeat, Step::Repeat));
            self.follow_other_bugs(&done);
            return self.keep_failure(done);
        } else if !provocation.is_first_excused() {
            return Some(done);
        }
        self.excused.push(done);
        None
    }

    /// Keeps a failed run that is in the history. Returns it if another one shows its failure as well.
    pub(super) fn keep_failure(&mut self, done: Done) -> Option<Done> {
        // A plain run has no cause to compare, so any failure with a replay takes its place.
        if done.run.is_plain && !self.failures.is_empty() {
            return Some(done);
        }
        let plain = self.failures.extract_if(.., |other| other.run.is_plain && done.run.seed.is_some());
        plain.for_each(|other| _ = fs::remove_dir_all(other.folder));
        // Of two runs that end at once, the one that was not shrunk ends first.
        match self.failures.iter_mut().find(|other| other.verdict.cause() == done.verdict.cause()) {
            Some(other) if is_clearer(&done, other) => {
                let _ = fs::remove_dir_all(mem::replace(other, done).folder);
            }
            Some(_) => return Some(done),
            None => self.failures.push(done),
        }
        None
    }

    /// Plans to repeat the failures from before its first passing run, which had nothing to be compared with.
    pub(super) fn repeat_early_failures(&mut self) {
        if self.result() == TestResult::Flaky && self.real_time.is_none() && !self.is_scenario() {
            self.provoker.assume_passing();
            let early = 0..mem::take(&mut self.early_failures).min(self.failures.len());
            let is_proved = |done: &Done| self.situation.profile.relies_on_detectors && shown_in(done) == Shown::Proof;
            let is_open = |done: &Done| done.verdict.deciding.is_none() && !is_proved(done);
            self.steps.extend(early.filter(|index| is_open(&self.failures[*index])).map(Step::Again));
        }
    }

    pub(in crate::engine) fn is_subtest(&self) -> bool {
        self.id.name.as_ref().is_some_and(|name| name.contains('/'))
    }

    /// Plans to list its subtests. Returns false if it cannot have any, or has had its list.
    pub(super) fn list_subtests(&mut self) -> bool {
        let is_due = self.id.name.is_some() && !self.is_subtest() && !mem::replace(&mut self.has_listed, true);
        if is_due {
            self.steps.push_front(Step::List);
        }
        is_due
    }

    /// Notes that a run could not be simulated. Returns whether the test now runs in real time because of that.
    pub(super) fn refused(&mut self, step: Step, cause: String, may_have_subtests: bool) -> bool {
        // Only a later scenario may reach the part of a lab that its driver cannot use.
        if step != Step::First && !(self.id.is_scenario() && cause.contains("--scenarios")) {
            self.history.add(step.purpose(), Shown::Nothing);
            // Only real time can show how such a run ends. It may hang in the call that we do not simulate.
            let is_quick = self.simulated_time < tuning::QUICK && self.situation.profile.has_short_tests;
            if step == Step::Search && self.situation.repeats_in_real_time && is_quick {
                self.steps.extend([Step::Repeat; tuning::REPEATS_AFTER_REFUSAL]);
            }
            return false;
        }
        if self.id.is_scenario() {
            self.obstacle = Some(format!("scenarios cannot run: {cause}"));
            return false;
        }
        (self.real_time, self.steps) = (Some(cause), VecDeque::new());
        if may_have_subtests {
            self.list_subtests();
        }
        true
    }

    /// Returns the next run that can show whether a test which has only failed owes that to the way in which we run it.
    pub(super) fn next_opinion(&self) -> Option<Opinion> {
        if self.real_time.is_some() || self.awaits_control() {
            return None;
        }
        inquiry::pending(&self.history, self.situation).first().copied()
    }
}

/// Whether `done` shows a failure better than `other` does. A replay matters most.
fn is_clearer(done: &Done, other: &Done) -> bool {
    match [done, other].map(|it| it.run.seed.is_some()) {
        [is_simulated, was_simulated] if is_simulated != was_simulated => is_simulated,
        _ => done.verdict.improves_on(&other.verdict),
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

/// Removes the failures of each test that one of its subtests has by itself, so that a report has each failure once.
pub(super) fn leave_failures_to_subtests(tests: &mut [Searched]) {
    let failures = tests.iter().flat_map(|test| test.failures.iter().map(move |done| (test, done)));
    let of_subtests = Vec::from_iter(
        failures
            .filter(|(test, _)| test.result() <= TestResult::Undecided)
            .map(|(test, done)| (test.id.parent(), done.verdict.cause(), test.result().is_failure())),
    );
    for test in tests.iter_mut().filter(|test| !test.failures.is_empty()) {
        let id = Some(test.id.clone());
        let counts = test.result().is_failure();
        // A plain run has no trace, and so no cause to compare.
        let is_repeated = |done: &mut Done| {
            let mut own = of_subtests.iter().filter(|(parent, _, also_counts)| *parent == id && *also_counts == counts);
            own.any(|(_, cause, _)| done.run.is_plain || *cause == done.verdict.cause())
        };
        let repeated = test.failures.extract_if(.., is_repeated);
        repeated.for_each(|done| _ = fs::remove_dir_all(done.folder));
        test.is_replaced |= test.failures.is_empty();
    }
}

/// Whether the test with this name has made no choice of its own, unlike the code that ran before it.
pub(super) fn is_sequential(outcome: &Outcome, name: &str) -> bool {
    let key = format!("sequential.{name}");
    outcome.traces.iter().flat_map(|trace| trace.sources()).any(|source| source.header.meta(&key).is_some())
}
