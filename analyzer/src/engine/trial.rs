//! One execution of a plan, and whether its failure is the program's.

use super::causes::{self, Cause};
use super::schedules;
use crate::explore::fairness::{self, Baseline, Doubt};
use crate::explore::order;
use crate::explore::plan::{self, Fired, Injection};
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
}

pub(super) struct Trial {
    pub(super) place: Place,
    pub(super) outcome: Outcome,
    pub(super) plan: Vec<Injection>,
    pub(super) fired: Vec<Fired>,
    /// `None` until [`Trial::assess`] has found a failure.
    pub(super) failed: Option<Failed>,
}

impl Trial {
    pub(super) fn new(place: Place, outcome: Outcome, plan: Vec<Injection>) -> Trial {
        let fired = outcome.traces.iter().flat_map(plan::fired).collect();
        Trial { place, outcome, plan, fired, failed: None }
    }

    pub(super) fn traces(&self) -> impl Iterator<Item = (&Trace, &Report)> {
        self.outcome.traces.iter().zip(&self.outcome.reports)
    }

    pub(super) fn delays(&self) -> usize {
        self.fired.iter().filter(|it| !it.exact.is_preemption()).count()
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
        let (preemptions, delays): (Vec<_>, Vec<_>) = fired.partition(|(_, it)| it.exact.is_preemption());
        preemptions.iter().chain(&delays).take(count).map(|(trace, it)| order::describe(trace, it)).collect()
    }

    /// Sets `failed`. A failure that is beyond doubt is preferred to one that is not.
    pub(super) fn assess(&mut self, session: &Session, baseline: &Baseline) {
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
        self.failed = failure.map(|(cause, title)| match doubt {
            Some((doubt, title)) => Failed { cause, title, test, doubt: Some(doubt) },
            None => Failed { cause, title, test, doubt: None },
        });
    }
}
