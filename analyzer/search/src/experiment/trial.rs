//! One execution of a plan, and how it failed.

use std::collections::BTreeSet;

use peerscope_explore::choices::{Choice, is_at_midnight};
use peerscope_explore::fairness::{Baseline, Doubt};
use peerscope_explore::order;
use peerscope_explore::pair::Watch;
use peerscope_explore::plan::{self, Effect, Fired, Injection};
use peerscope_explore::scenario::{self, Story};
use peerscope_run::outcome::{Outcome, Test};
use peerscope_run::place::Place;
use peerscope_run::supervisor::End;

use crate::causes::Cause;
use crate::course;
use crate::model::Trace;
use crate::profile::Profile;
use crate::report::Report;

/// How a trial failed.
pub(crate) struct Failed {
    pub cause: Cause,
    pub title: String,
    /// The ID of its test.
    pub test: Option<String>,
    /// Why our delays may have caused it. It then does not count.
    pub doubt: Option<Doubt>,
    /// The same, even if the delays were so short that it counts.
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
}

impl Setup {
    pub(crate) fn equals_but_for_seed(&self, other: &Setup) -> bool {
        Setup { seed: other.seed, ..self.clone() } == *other
    }
}

/// `setup` with another seed. The seeds of a search are consecutive, so these are far from them.
pub(crate) fn reseeded(setup: &Setup, number: u64) -> Setup {
    Setup { seed: (setup.seed % 1_000_000_007 + 7_777_777 * number) % 1_000_000_007, ..setup.clone() }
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
    pub(crate) fails_only_on_used_date: bool,
    /// `None` until the judge has found a failure.
    pub failed: Option<Failed>,
    /// Its other bugs, which are independent of that one.
    pub beside: Vec<Failed>,
}

impl Trial {
    pub fn new(setup: Setup, place: Place, outcome: Outcome, plan: Vec<Injection>) -> Trial {
        let all = outcome.traces.iter().flat_map(plan::fired);
        let (fired, chosen): (Vec<_>, Vec<_>) = all.partition(|it| it.rule < plan.len());
        let chosen = chosen.iter().map(|it| it.exact.effect).collect();
        Trial {
            setup,
            place,
            profile: Profile::of(&outcome),
            outcome,
            plan,
            fired,
            chosen,
            fails_only_on_used_date: false,
            failed: None,
            beside: Vec::new(),
        }
    }

    /// The rules of the base that have made a choice. Midnight also moves the clock before the test, which no event shows.
    pub(crate) fn used_base(&self) -> Vec<Injection> {
        let is_midnight =
            |effect| matches!(effect, Effect::Choose { kind: Choice::Clock, salt } if is_at_midnight(salt));
        self.setup
            .base
            .iter()
            .filter(|it| self.chosen.contains(&it.effect) || is_midnight(it.effect))
            .cloned()
            .collect()
    }

    /// The lines of its events.
    pub fn lines(&self) -> BTreeSet<String> {
        let events = self.outcome.traces.iter().flat_map(Trace::events);
        BTreeSet::from_iter(events.filter_map(|event| event.src())).into_iter().map(str::to_owned).collect()
    }

    /// The lines at which a rule has made a choice whose result depends on the line.
    pub(crate) fn lines_of_choices(&self) -> BTreeSet<String> {
        let depends_on_line = |it: &Fired| {
            matches!(it.exact.effect, Effect::Choose { kind: Choice::MapOrder | Choice::Select | Choice::Random, .. })
        };
        let fired = self.outcome.traces.iter().flat_map(plan::fired);
        fired.filter(depends_on_line).filter_map(|it| it.exact.rule.at).collect()
    }

    /// The test that its failure belongs to.
    pub(crate) fn failed_test(&self) -> Option<&Test> {
        let id = self.failed.as_ref()?.test.as_ref()?;
        let namesakes = || self.outcome.tests.iter().filter(|test| test.id == *id);
        namesakes().find(|test| !test.findings.1.is_empty()).or_else(|| namesakes().next())
    }

    /// Whether the rules of its base have made all its choices, so that it is the same run with any seed.
    pub(crate) fn ignores_seed(&self) -> bool {
        // The seed also decides how much time passes.
        let is_made_by_base = |name: &&str| {
            let kind = Choice::from_name(name).filter(|kind| *kind != Choice::Clock);
            self.setup.base.iter().any(|it| matches!(it.effect, Effect::Choose { kind: own, .. } if Some(own) == kind))
        };
        self.outcome.choices().is_some_and(|names| names.iter().all(is_made_by_base))
    }

    /// The length of all its delays and pauses.
    pub(crate) fn paused_ns(&self) -> u64 {
        self.fired.iter().map(|it| it.exact.rule.duration_ns).fold(0, u64::saturating_add)
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.failed.is_none() && self.outcome.end == End::Status(0) && !self.outcome.reports.is_empty()
    }

    pub fn traces(&self) -> impl Iterator<Item = (&Trace, &Report)> {
        self.outcome.traces.iter().zip(&self.outcome.reports)
    }

    /// What clocks have decided in it.
    pub fn baseline(&self) -> Baseline {
        let mut baseline = Baseline::default();
        self.outcome.traces.iter().for_each(|trace| baseline.add(trace));
        baseline
    }

    pub fn delays(&self) -> usize {
        self.fired.iter().filter(|it| it.exact.takes_time()).count()
    }

    /// Returns the steps of its scenario that had an effect.
    pub fn steps(&self) -> Vec<Injection> {
        self.by_arrival().into_iter().filter(Injection::is_step).collect()
    }

    pub(crate) fn is_scenario(&self) -> bool {
        // The schedule of a single run does not name its test.
        self.setup.test.as_deref().is_some_and(course::is_scenario)
            || self.outcome.has_nodes && self.outcome.tests.len() == 1
            || self.plan.iter().any(Injection::is_step)
    }

    /// Returns what has led to its failure, if it is a scenario.
    pub fn story(&self) -> Option<Story> {
        self.time_of_failure().filter(|_| self.is_scenario()).map(|(trace, ns)| Story::of(trace, ns))
    }

    /// Returns the number of steps and conditions that a reader of its story has to follow. A delay in the code is as
    /// hard to follow as several steps.
    pub(crate) fn story_length(&self) -> usize {
        self.story().map_or(0, |story| story.steps.len() + 3 * self.lines_besides_steps().len())
    }

    pub(crate) fn lines_besides_steps(&self) -> Vec<Injection> {
        self.by_line().into_iter().filter(|it| !it.is_step()).collect()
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
        let Some((trace, ns)) = self.time_of_failure() else { return self.by_arrival().into_iter() };
        let early = self.fired_in(trace).into_iter().filter(|it| trace.event(it.event).ts() <= ns);
        Vec::from_iter(early.map(|it| it.exact)).into_iter()
    }

    /// The part of `fired` whose events are in `trace`.
    pub(crate) fn fired_in(&self, trace: &Trace) -> Vec<Fired> {
        plan::fired(trace).into_iter().filter(|it| it.rule < self.plan.len()).collect()
    }

    /// Returns the trace that shows its failure, and when. In Rust, each test of a run has its own trace.
    fn time_of_failure(&self) -> Option<(&Trace, u64)> {
        let cause = self.cause()?.finding();
        let found = self.traces().find_map(|(trace, report)| {
            let mut findings = report.findings.iter().filter(|it| (Some(it.detector), it.src()) == cause);
            Some((trace, findings.find_map(|it| it.witnesses.iter().map(|witness| witness.ts).max())?))
        });
        found.or_else(|| Some((self.traces().next()?.0, u64::MAX)))
    }

    pub fn cause(&self) -> Option<&Cause> {
        self.failed.as_ref().map(|failed| &failed.cause)
    }

    /// Makes the first of its bugs that is wanted the one that it fails with. Returns whether there is one. A bug that
    /// counts never gives way to one in doubt.
    pub(crate) fn prefer(&mut self, is_wanted: impl Fn(&Cause) -> bool) -> bool {
        let Some(current) = &mut self.failed else { return false };
        if is_wanted(&current.cause) {
            return true;
        }
        let may_replace = |other: &Failed| other.doubt.is_none() || current.doubt.is_some();
        let Some(other) = self.beside.iter_mut().find(|other| is_wanted(&other.cause) && may_replace(other)) else {
            return false;
        };
        std::mem::swap(current, other);
        true
    }

    /// Returns the root causes of all its bugs that count.
    pub(crate) fn counting_causes(&self) -> Vec<Cause> {
        let all = self.failed.iter().chain(&self.beside);
        all.filter(|it| it.doubt.is_none()).map(|it| it.cause.clone()).collect()
    }

    /// Whether it has a failure that is the program's.
    pub fn counts(&self) -> bool {
        self.failed.as_ref().is_some_and(|failed| failed.doubt.is_none())
    }

    pub fn by_line(&self) -> Vec<Injection> {
        order::by_line(&self.plan, &self.fired)
    }

    pub(crate) fn by_arrival(&self) -> Vec<Injection> {
        self.fired.iter().map(|it| it.exact.clone()).collect()
    }

    /// The first `count` of the injections that fired, in words. Preemptions come first.
    pub fn describe(&self, count: usize) -> Vec<String> {
        let fired = self.traces().flat_map(|(trace, _)| plan::fired(trace).into_iter().map(move |it| (trace, it)));
        let fired = fired.filter(|(_, it)| it.rule < self.plan.len() && !it.exact.is_step());
        let (preemptions, delays): (Vec<_>, Vec<_>) = fired.partition(|(_, it)| it.exact.is_preemption());
        preemptions.iter().chain(&delays).take(count).map(|(trace, it)| order::describe(trace, it)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::{Options, check};
    use crate::testing::trace_from_jsonl;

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
    }
}
