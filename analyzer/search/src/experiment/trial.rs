//! One execution of a plan, and how it failed.

use std::collections::BTreeSet;

use peerscope_detect::course;
use peerscope_detect::detect::registry;
use peerscope_explore::choices::{Choice, is_at_midnight};
use peerscope_explore::fairness::{Baseline, Doubt};
use peerscope_explore::order;
use peerscope_explore::pair::Watch;
use peerscope_explore::plan::{self, Effect, Fired, Injection};
use peerscope_explore::scenario::{self, Outline};
use peerscope_report::report::Report;
use peerscope_run::outcome::{Outcome, Test};
use peerscope_run::place::Place;
use peerscope_run::supervisor::End;
use peerscope_trace::model::Trace;

use crate::causes::Cause;
use crate::identity;
use crate::profile::Profile;
use crate::verdict::Clarity;

/// A delay in the code is as hard to follow as this many steps of a scenario.
const STEPS_PER_DELAY: usize = 3;
/// The seeds of a search are consecutive, so those of an experiment are this far apart, modulo a prime.
const SEED_DISTANCE: u64 = 7_777_777;
const SEED_MODULUS: u64 = 1_000_000_007;
/// These detectors report some steps only if the test fails afterwards, so a later injection can be needed.
const NEED_A_FAILED_TEST: [&str; 2] = [registry::INVALID_STEP, registry::STALE_INDEX_FROM_REPLY];

/// How a trial failed.
pub(crate) struct Failed {
    pub cause: Cause,
    pub title: String,
    /// The ID of its test.
    pub test: Option<String>,
    /// Why our delays may have caused it. It then does not count.
    pub doubt: Option<Doubt>,
    /// The limit of time that our delays may have exceeded, even if they were so short that it counts.
    pub limit: Option<Doubt>,
}

/// What decides a run, apart from the injections that an experiment varies.
#[derive(Clone, Default, PartialEq)]
pub struct Setup {
    pub seed: u64,
    /// The rules that stay in the plan: those that make all choices of a kind, and a census.
    pub(crate) base: Vec<Injection>,
    /// As in a `Run`.
    pub test: Option<String>,
    pub others: Vec<String>,
    pub shuffle: Option<u64>,
    pub watch: Option<Watch>,
    /// Whether a scenario ends after its last step.
    pub(crate) skips_recovery: bool,
}

impl Setup {
    /// Whether a rule of its base makes the choices of this kind.
    fn has_rule_for(&self, wanted: Choice) -> bool {
        self.base.iter().any(|rule| matches!(rule.effect, Effect::Choose { kind, .. } if kind == wanted))
    }

    pub(crate) fn equals_but_for_seed(&self, other: &Setup) -> bool {
        Setup { seed: other.seed, ..self.clone() } == *other
    }
}

/// Returns `setup` with another seed, which is a different one for each `number`.
pub(crate) fn reseeded(setup: &Setup, number: u64) -> Setup {
    let seed = (setup.seed % SEED_MODULUS + SEED_DISTANCE * number) % SEED_MODULUS;
    Setup { seed, ..setup.clone() }
}

/// Returns `setup` with a seed under which each task runs until it blocks.
pub(super) fn calm(setup: &Setup) -> Setup {
    Setup { seed: order::calm_seed(setup.seed), ..setup.clone() }
}

/// Whether `trial` has the failure of `best`, and leaves no more doubt about it.
pub(super) fn fails_alike(trial: &Trial, best: &Trial) -> bool {
    let adds_doubt = best.failure_counts() && !trial.failure_counts();
    trial.cause() == best.cause() && !adds_doubt
}

pub(crate) struct Trial {
    pub setup: Setup,
    pub place: Place,
    pub outcome: Outcome,
    pub(crate) profile: Profile,
    /// Without the base.
    pub plan: Vec<Injection>,
    pub fired: Vec<Fired>,
    /// The effects of the base that have made a choice.
    chosen: BTreeSet<Effect>,
    /// Whether it has passed on an unused date, and then failed when it was repeated on that date.
    pub(crate) comes_from_leftovers: bool,
    /// `None` until the judge has found a failure.
    pub failed: Option<Failed>,
    /// Its other bugs, which are independent of that one.
    pub beside: Vec<Failed>,
}

impl Trial {
    /// Takes the `outcome` of a run with `setup` and `plan`, which has not been judged yet.
    pub(crate) fn new(setup: Setup, place: Place, outcome: Outcome, plan: Vec<Injection>) -> Trial {
        let all = outcome.traces.iter().flat_map(plan::fired);
        // The base has the rules that `setup` adds to every plan. They are numbered after those of `plan`, and are no
        // injections.
        let (fired, of_base): (Vec<_>, Vec<_>) = all.partition(|it| it.rule < plan.len());
        let chosen = of_base.iter().map(|it| it.exact.effect).collect();
        Trial {
            setup,
            place,
            profile: Profile::of(&outcome),
            outcome,
            plan,
            fired,
            chosen,
            comes_from_leftovers: false,
            failed: None,
            beside: Vec::new(),
        }
    }

    /// The rules that have made a choice in this run, among those that its setup adds to every plan.
    pub(crate) fn used_base(&self) -> Vec<Injection> {
        let mut used = self.setup.base.clone();
        used.retain(|rule| {
            // Midnight also moves the clock before the test, which no event shows.
            let is_midnight =
                matches!(rule.effect, Effect::Choose { kind: Choice::Clock, salt } if is_at_midnight(salt));
            is_midnight || self.chosen.contains(&rule.effect)
        });
        used
    }

    /// The source lines of its events.
    pub(crate) fn lines(&self) -> BTreeSet<String> {
        let events = self.outcome.traces.iter().flat_map(Trace::events);
        let lines = BTreeSet::from_iter(events.filter_map(|event| event.src()));
        lines.into_iter().map(str::to_owned).collect()
    }

    /// The lines at which a rule has made a choice whose result depends on the line.
    pub(crate) fn lines_of_choices(&self) -> BTreeSet<String> {
        let depends_on_line = |it: &Fired| {
            matches!(it.exact.effect, Effect::Choose { kind: Choice::MapOrder | Choice::Select | Choice::Random, .. })
        };
        let fired = self.outcome.traces.iter().flat_map(plan::fired);
        fired.filter(depends_on_line).filter_map(|it| it.exact.rule.at).collect()
    }

    /// The first test with the ID that its failure names.
    pub(super) fn named_test(&self) -> Option<&Test> {
        let id = self.failed.as_ref()?.test.as_ref()?;
        self.outcome.tests.iter().find(|test| test.id == *id)
    }

    /// The test that its failure belongs to. Among several with one ID, one that has findings is preferred.
    pub(crate) fn failed_test(&self) -> Option<&Test> {
        let first = self.named_test()?;
        let has_findings = |test: &Test| !test.findings.1.is_empty();
        let with_findings = self.outcome.tests.iter().find(|test| test.id == first.id && has_findings(test));
        Some(with_findings.unwrap_or(first))
    }

    /// Whether rules of its setup have made all its choices, so that it is the same run with any seed. The answer is no
    /// if the run has not reported its kinds of choice, or has made one of an unknown kind.
    pub(crate) fn ignores_seed(&self) -> bool {
        let Some(names) = self.outcome.choices() else { return false };
        names.iter().all(|name| match Choice::from_name(name) {
            // The seed also decides how much time passes.
            None | Some(Choice::Clock) => false,
            Some(kind) => self.setup.has_rule_for(kind),
        })
    }

    /// The length of all its delays and pauses.
    pub(crate) fn paused_ns(&self) -> u64 {
        self.fired.iter().map(|it| it.exact.rule.duration_ns).fold(0, u64::saturating_add)
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.failed.is_none() && self.outcome.end == End::Status(0) && !self.outcome.reports.is_empty()
    }

    /// Whether it has ended by itself, and was not stopped.
    pub(crate) fn has_exited(&self) -> bool {
        matches!(self.outcome.end, End::Status(_))
    }

    pub(crate) fn traces(&self) -> impl Iterator<Item = (&Trace, &Report)> {
        self.outcome.traces.iter().zip(&self.outcome.reports)
    }

    /// What clocks have decided in it.
    pub(crate) fn baseline(&self) -> Baseline {
        let mut baseline = Baseline::default();
        for trace in &self.outcome.traces {
            baseline.add(trace);
        }
        baseline
    }

    /// The number of its injections that took time.
    pub(crate) fn delays(&self) -> usize {
        self.fired.iter().filter(|it| it.exact.takes_time()).count()
    }

    /// Returns the steps of its scenario that had an effect.
    pub(crate) fn steps(&self) -> Vec<Injection> {
        self.rules_by_arrival().into_iter().filter(Injection::is_step).collect()
    }

    /// Whether its test executes the steps of a scenario.
    pub(crate) fn is_scenario(&self) -> bool {
        let is_named_so = self.setup.test.as_deref().is_some_and(course::is_scenario);
        let is_one_test_with_nodes = self.outcome.has_nodes && self.outcome.tests.len() == 1;
        // The schedule of a single run does not name its test.
        let has_steps = self.plan.iter().any(Injection::is_step);
        is_named_so || is_one_test_with_nodes || has_steps
    }

    /// Returns the steps that have led to its failure, in words, if it is a scenario.
    pub(crate) fn scenario(&self) -> Option<Outline> {
        if !self.is_scenario() {
            return None;
        }
        let (trace, failed_at_ns) = self.time_of_failure()?;
        Some(Outline::of(trace, failed_at_ns))
    }

    /// Returns the number of steps and conditions that a reader of its scenario has to follow.
    pub(crate) fn scenario_length(&self) -> usize {
        let Some(scenario) = self.scenario() else { return 0 };
        scenario.steps.len() + STEPS_PER_DELAY * self.lines_besides_steps().len()
    }

    /// Returns how well its scenario shows its failure.
    pub(crate) fn clarity(&self) -> Clarity {
        let mut clarity = Clarity { length: self.scenario_length(), advice: String::new() };
        let (detector, src) = self.cause().map(Cause::finding).unwrap_or_default();
        // A line of the Raft already tells its bugs apart, and the advice for it can name the indexes of one run.
        if !identity::blames_raft(detector, src) {
            let mut findings = self.outcome.reports.iter().flat_map(|report| &report.findings);
            let root = findings.find(|finding| Some(finding.detector) == detector && finding.src() == src);
            clarity.advice = root.map(|finding| finding.fix.to_string()).unwrap_or_default();
        }
        clarity
    }

    /// Returns a rule for each line with injections, apart from the steps of a scenario.
    pub(crate) fn lines_besides_steps(&self) -> Vec<Injection> {
        self.rules_by_line().into_iter().filter(|it| !it.is_step()).collect()
    }

    pub(crate) fn steps_before_failure(&self) -> Vec<Injection> {
        self.before_failure().filter(Injection::is_step).collect()
    }

    /// Returns its steps, apart from those with a fault that the course's tester lacks.
    pub(crate) fn steps_within_course(&self) -> Vec<Injection> {
        let Some((trace, _)) = self.time_of_failure() else { return Vec::new() };
        let is_kept = |it: &Fired| it.exact.is_step() && scenario::beyond_course(trace.event(it.event)).is_none();
        self.fired_in(trace).into_iter().filter(is_kept).map(|it| it.exact).collect()
    }

    /// Returns the injections of a scenario that came before its failure.
    pub(crate) fn before_failure(&self) -> impl Iterator<Item = Injection> {
        let Some((trace, failed_at_ns)) = self.time_of_failure() else { return self.rules_by_arrival().into_iter() };
        let early = self.fired_in(trace).into_iter().filter(|it| trace.event(it.event).ts() <= failed_at_ns);
        Vec::from_iter(early.map(|it| it.exact)).into_iter()
    }

    /// The part of `fired` whose events are in `trace`.
    pub(crate) fn fired_in(&self, trace: &Trace) -> Vec<Fired> {
        plan::fired(trace).into_iter().filter(|it| it.rule < self.plan.len()).collect()
    }

    /// Returns the trace that shows its failure, and the time of the last event that proves it. In Rust, each test of a
    /// run has its own trace. Returns `None` if it has not failed, or has no trace.
    fn time_of_failure(&self) -> Option<(&Trace, u64)> {
        let (detector, src) = self.cause()?.finding();
        for (trace, report) in self.traces() {
            for finding in &report.findings {
                let is_cause = Some(finding.detector) == detector && finding.src() == src;
                if is_cause && let Some(last_ns) = finding.witnesses.iter().map(|witness| witness.ts).max() {
                    return Some((trace, last_ns));
                }
            }
        }
        // Without a finding that has a time, the whole first trace has led to the failure.
        let (first_trace, _) = self.traces().next()?;
        Some((first_trace, u64::MAX))
    }

    pub(crate) fn cause(&self) -> Option<&Cause> {
        self.failed.as_ref().map(|failed| &failed.cause)
    }

    /// Makes the first of its bugs that is wanted the one that it fails with. Returns whether there is one. A bug that
    /// counts never gives way to one in doubt.
    pub(crate) fn prefer(&mut self, is_wanted: impl Fn(&Cause) -> bool) -> bool {
        let Some(current) = &mut self.failed else { return false };
        if is_wanted(&current.cause) {
            return true;
        }
        let may_replace = |candidate: &Failed| candidate.doubt.is_none() || current.doubt.is_some();
        let Some(candidate) =
            self.beside.iter_mut().find(|candidate| is_wanted(&candidate.cause) && may_replace(candidate))
        else {
            return false;
        };
        std::mem::swap(current, candidate);
        true
    }

    /// Returns the root causes of all its bugs that count.
    pub(crate) fn counting_causes(&self) -> Vec<Cause> {
        let all = self.failed.iter().chain(&self.beside);
        all.filter(|it| it.doubt.is_none()).map(|it| it.cause.clone()).collect()
    }

    /// Whether it has a failure that is the program's.
    pub(crate) fn failure_counts(&self) -> bool {
        self.failed.as_ref().is_some_and(|failed| failed.doubt.is_none())
    }

    /// The injections that fired, with one rule for each source line.
    pub(crate) fn rules_by_line(&self) -> Vec<Injection> {
        order::by_line(&self.plan, &self.fired)
    }

    /// The injections that fired, with one rule for each of them.
    pub(crate) fn rules_by_arrival(&self) -> Vec<Injection> {
        self.fired.iter().map(|it| it.exact.clone()).collect()
    }

    /// Returns the injections that can have led to its failure, apart from the steps of a scenario. Preemptions come first.
    pub(crate) fn possible_causes(&self) -> Vec<(&Trace, Fired)> {
        let mut causes = Vec::new();
        for (trace, _) in self.traces() {
            let injections = self.fired_in_time(trace).into_iter().filter(|it| !it.exact.is_step());
            causes.extend(injections.map(|fired| (trace, fired)));
        }
        causes.sort_by_key(|(_, fired)| !fired.exact.is_preemption());
        causes
    }

    /// The part of `fired` whose events are in `trace`, and not too late to have led to its failure.
    pub(super) fn fired_in_time(&self, trace: &Trace) -> Vec<Fired> {
        let broken_at_ns = self.time_of_broken_rule().unwrap_or(u64::MAX);
        let mut fired = self.fired_in(trace);
        fired.retain(|it| trace.event(it.event).ts() <= broken_at_ns);
        fired
    }

    /// Returns when a safety rule of Raft was broken, if that is its failure. Shrinking can keep a later injection that only
    /// decides which finding of the run comes first. For a hang or a stall, a later injection can be the cause.
    fn time_of_broken_rule(&self) -> Option<u64> {
        let (name, _) = self.cause()?.finding();
        let detector = registry::find(name?)?;
        let is_safety_rule = detector.matches("raft") && !detector.matches("raft/liveness");
        if !is_safety_rule || NEED_A_FAILED_TEST.contains(&detector.name) {
            return None;
        }
        let (_, broken_at_ns) = self.time_of_failure()?;
        Some(broken_at_ns)
    }
}

#[cfg(test)]
mod tests {
    use peerscope_report::report::{Options, check};
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn the_injections_before_a_failure_come_from_the_trace_that_failed() {
        let passing = r#"{"peerscope":1}
            {"ts":1,"test":"a","task":1,"kind":"test.begin","name":"a"}"#;
        let failing = r#"{"peerscope":1}
            {"ts":1,"peer":2,"term":1,"kind":"vote","for":0,"src":"raft.rs:9"}
            {"ts":2,"task":2,"kind":"fault","what":"delay","point":"lock","for":1,"rule":0,"src":"raft.rs:1"}
            {"ts":3,"peer":2,"term":1,"kind":"vote","for":1,"src":"raft.rs:9"}
            {"ts":4,"task":2,"kind":"fault","what":"delay","point":"lock","for":1,"rule":0,"src":"raft.rs:2"}"#;
        let traces = Vec::from([passing, failing].map(trace_from_jsonl));
        let reports = traces.iter().map(|trace| check(trace, &[], &Options::default())).collect();
        let outcome = Outcome { traces, reports, ..Outcome::new(End::Status(0)) };
        let directory = tempfile::tempdir().unwrap();
        let place = Place::new(Some(directory.path()), "test".as_ref()).unwrap();
        let mut trial = Trial::new(Setup::default(), place, outcome, vec![Injection::everywhere(Effect::Delay)]);
        let cause = Cause::Found { detector: "double-vote".into(), src: Some("raft.rs:9".into()) };
        trial.failed = Some(Failed { cause, title: String::new(), test: None, doubt: None, limit: None });
        assert_eq!(Vec::from_iter(trial.before_failure().filter_map(|it| it.rule.at)), ["raft.rs:1"]);
        let possible_causes = trial.possible_causes().into_iter().filter_map(|(_, fired)| fired.exact.rule.at);
        assert_eq!(Vec::from_iter(possible_causes), ["raft.rs:1"]);

        // The later delay may be what fails the test, without which this detector would report nothing.
        let mut findings = trial.outcome.reports.iter_mut().flat_map(|report| &mut report.findings);
        findings.find(|it| it.detector == "double-vote").unwrap().detector = "invalid-step";
        let cause = Cause::Found { detector: "invalid-step".into(), src: Some("raft.rs:9".into()) };
        trial.failed.as_mut().unwrap().cause = cause;
        assert_eq!(trial.possible_causes().len(), 2);
    }
}
