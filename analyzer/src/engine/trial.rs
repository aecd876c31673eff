//! One execution of a plan, and whether its failure is the program's.

use std::collections::BTreeSet;

use super::causes::{self, Cause};
use super::schedules;
use crate::explore::fairness::{self, Baseline, Doubt};
use crate::explore::order;
use crate::explore::plan::{self, Effect, Fired, Injection};
use crate::model::Trace;
use crate::report::{FindingNote, Report};
use crate::runner::outcome::Outcome;
use crate::runner::place::Place;
use crate::runner::session::Session;
use crate::runner::supervisor::End;

/// How a trial failed.
pub(super) struct Failed {
    pub(super) cause: Cause,
    pub(super) title: String,
    /// The ID of its test.
    pub(super) test: Option<String>,
    /// Why our delays may have caused it. It then does not count.
    pub(super) doubt: Option<Doubt>,
    /// The same, even if the delays were so short that it counts.
    pub(super) limit: Option<Doubt>,
}

/// What decides a run, apart from the injections that an experiment varies.
#[derive(Clone, Default)]
pub(super) struct Setup {
    pub(super) seed: u64,
    /// The rules that stay in the plan: those that make all choices of a kind, and a census.
    pub(super) base: Vec<Injection>,
    /// As in a `Run`.
    pub(super) test: Option<String>,
    pub(super) others: Vec<String>,
    pub(super) shuffle: Option<u64>,
}

pub(super) struct Trial {
    pub(super) setup: Setup,
    pub(super) place: Place,
    pub(super) outcome: Outcome,
    /// Without the base.
    pub(super) plan: Vec<Injection>,
    pub(super) fired: Vec<Fired>,
    /// The effects of the base that have made a choice.
    chosen: BTreeSet<Effect>,
    /// `None` until [`Trial::assess`] has found a failure.
    pub(super) failed: Option<Failed>,
}

impl Trial {
    pub(super) fn new(setup: Setup, place: Place, outcome: Outcome, plan: Vec<Injection>) -> Trial {
        let all = outcome.traces.iter().flat_map(plan::fired);
        let (fired, chosen): (Vec<_>, Vec<_>) = all.partition(|it| it.rule < plan.len());
        let chosen = chosen.iter().map(|it| it.exact.effect).collect();
        Trial { setup, place, outcome, plan, fired, chosen, failed: None }
    }

    /// The rules of the base that have made a choice.
    pub(super) fn used_base(&self) -> Vec<Injection> {
        self.setup.base.iter().filter(|it| self.chosen.contains(&it.effect)).cloned().collect()
    }

    /// The length of all its delays and pauses.
    pub(super) fn paused_ns(&self) -> u64 {
        self.fired.iter().map(|it| it.exact.rule.duration_ns).fold(0, u64::saturating_add)
    }

    pub(super) fn has_passed(&self) -> bool {
        self.failed.is_none() && self.outcome.end == End::Status(0) && !self.outcome.reports.is_empty()
    }

    pub(super) fn traces(&self) -> impl Iterator<Item = (&Trace, &Report)> {
        self.outcome.traces.iter().zip(&self.outcome.reports)
    }

    pub(super) fn delays(&self) -> usize {
        self.fired.iter().filter(|it| it.exact.takes_time()).count()
    }

    pub(super) fn cause(&self) -> Option<&Cause> {
        self.failed.as_ref().map(|failed| &failed.cause)
    }

    /// Whether it has a failure that is the program's.
    pub(super) fn counts(&self) -> bool {
        self.failed.as_ref().is_some_and(|failed| failed.doubt.is_none())
    }

    pub(super) fn by_line(&self) -> Vec<Injection> {
        order::by_line(&self.plan, &self.fired)
    }

    pub(super) fn by_arrival(&self) -> Vec<Injection> {
        self.fired.iter().map(|it| it.exact.clone()).collect()
    }

    /// The first `count` of the injections that fired, in words. Preemptions come first.
    pub(super) fn describe(&self, count: usize) -> Vec<String> {
        let fired = self.traces().flat_map(|(trace, _)| plan::fired(trace).into_iter().map(move |it| (trace, it)));
        let fired = fired.filter(|(_, it)| it.rule < self.plan.len());
        let (preemptions, delays): (Vec<_>, Vec<_>) = fired.partition(|(_, it)| it.exact.is_preemption());
        preemptions.iter().chain(&delays).take(count).map(|(trace, it)| order::describe(trace, it)).collect()
    }

    /// Sets `failed`. A failure that is beyond doubt is preferred to one that is not. A test must survive delays of
    /// `pause_ns` in all, so those leave no doubt.
    pub(super) fn assess(&mut self, session: &Session, baseline: &Baseline, pause_ns: u64) {
        let (options, end) = (session.checks(), self.outcome.end);
        let (sources, has_delays) = (schedules::sources(session.source_root()), self.delays() > 0);
        let (mut all, mut certain, mut doubts) = (Report::default(), Report::default(), Vec::new());
        for (report, trace) in self.outcome.reports.iter().zip(&self.outcome.traces) {
            all.append(report.clone());
            let mut report = report.clone();
            report.findings.retain(|finding: &FindingNote| {
                let fails = || Report { findings: vec![finding.clone()], ..Report::default() }.fails(options);
                // A run is stopped as hung only if nothing can end its waits, not even the end of a delay.
                let is_open = has_delays && !matches!(end, End::Hung(_)) && fails();
                let trace = Some(trace).filter(|_| is_open);
                let doubt = trace.and_then(|trace| fairness::doubt(trace, finding, baseline, &sources));
                doubt.map(|doubt| doubts.push((doubt, finding.title.clone()))).is_none()
            });
            certain.append(report);
        }
        // Injections also cost real time.
        if matches!(end, End::TookTooLong(_)) && !self.fired.is_empty() {
            doubts.push((Doubt::TimeLimit, end.to_string()));
        }
        let doubt = doubts.into_iter().next().filter(|_| !certain.fails(options));
        let report = if doubt.is_some() { all } else { certain };
        let test = report.first_failure(options).and_then(|finding| finding.test.clone());
        let failure = causes::of(end, Some(Ok(report)), options).filter(|_| end != End::Interrupted);
        // A lost datagram has no duration, but is not like a short pause.
        let is_timed = |it: &Fired| !it.exact.takes_time() || it.exact.rule.duration_ns > 0;
        let is_short = self.paused_ns() <= pause_ns && pause_ns > 0 && self.fired.iter().all(is_timed);
        let (limit, own_title) = doubt.unzip();
        let doubt = limit.clone().filter(|limit| !(is_short && limit.is_about_speed()));
        self.failed =
            failure.map(|(cause, title)| Failed { cause, title: own_title.unwrap_or(title), test, doubt, limit });
    }
}
