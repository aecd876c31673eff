//! Decides whether a failure is the program's, or our own doing. No other module makes that decision.
//!
//! We can cause a failure in two ways, and each has an experiment:
//!
//! - We inject delays. The [`Judge`] counts a failure if its delays are within the pause that a test must survive, or
//!   if no limit of time decided it. `explore::fairness` finds such a limit, by comparing the run with its twin.
//! - We run a test in another way than the user's command does. An [`inquiry`] undoes one difference at a time.

pub(crate) mod inquiry;
pub(crate) mod rerun;

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::causes::{self, Cause};
use super::schedules;
use super::trial::{Failed, Trial};
use crate::explore::aim::{Aim, Seen};
use crate::explore::fairness::{self, Baseline, Doubt};
use crate::explore::margin;
use crate::explore::plan::Fired;
use crate::report::{FindingNote, Report};
use crate::runner::session::Session;
use crate::runner::supervisor::End;
use crate::runner::target::{Meeting, Target};

/// Judges the runs of one search.
#[derive(Default)]
pub(super) struct Judge {
    /// The longest pause that a test must survive. With it, failures are reduced to their deciding choice.
    pub(super) pause_ns: Option<u64>,
    /// The failures that a change is meant to fix.
    pub(super) expected: Vec<Aim>,
    /// Whether it takes a run with any other failure for one that has passed.
    pub(super) ignores_others: bool,
    /// Whether any run has passed. Until then, a failure has no choice that decides it.
    has_passed: AtomicBool,
}

impl Judge {
    pub(super) fn has_passed(&self) -> bool {
        self.has_passed.load(Relaxed)
    }

    pub(super) fn assume_passing(&self) {
        self.has_passed.store(true, Relaxed);
    }

    /// Whether `cause` is that of a failure that the change is meant to fix. The same hang can suit another detector now.
    fn expects(&self, cause: &Cause) -> bool {
        let (detector, src) = cause.finding();
        let is_at = |aim: &Aim| !cause.is_assertion() && src.is_some_and(|src| aim.is_new_or_failing(src));
        self.expected.iter().any(|aim| aim.is_same(detector, src) || is_at(aim))
    }

    /// Whether a test with this failure is known to pass in other simulated runs, of this version or of the old one.
    fn knows_as_flaky(&self, cause: &Cause) -> bool {
        self.has_passed() && (self.expected.is_empty() || self.expects(cause))
    }

    /// Sets whether `trial` has failed, and whether that counts. `twin` is what clocks decided without its injections.
    pub(super) fn assess(&self, trial: &mut Trial, target: &dyn Target, twin: &Baseline) {
        let failed = self.failure(trial, target.session(), twin);
        trial.failed = failed.filter(|it| !self.ignores_others || self.expects(&it.cause)).map(|failed| {
            let is_unusual = trial.setup.shuffle.is_some() && target.meeting() != Meeting::Shuffled;
            let doubt = failed.limit.clone().filter(|limit| !self.must_survive(trial, &failed, limit));
            let has_reordered_test = trial.traces().any(|(trace, _)| fairness::has_reordered_test(trace));
            let doubt = has_reordered_test.then_some(Doubt::OneThread).or(doubt);
            Failed { doubt: if is_unusual { Some(Doubt::Shuffled) } else { doubt }, ..failed }
        });
        self.has_passed.fetch_or(trial.has_passed(), Relaxed);
    }

    /// Whether the test has to pass with the delays of `trial`, although they have exceeded this `limit`.
    fn must_survive(&self, trial: &Trial, failed: &Failed, limit: &Doubt) -> bool {
        // A lost datagram has no duration, but is not like a short pause.
        let is_timed = |it: &Fired| !it.exact.takes_time() || it.exact.rule.duration_ns > 0;
        let is_short = self.pause_ns.is_some_and(|ns| trial.paused_ns() <= ns && ns > 0);
        if is_short && trial.fired.iter().all(is_timed) && limit.is_about_speed() {
            return true;
        }
        // A change that only adds a wait has narrowed its failure, however long the wait is.
        let longest = trial.fired.iter().map(|it| it.exact.rule.duration_ns).max().unwrap_or(0);
        let (detector, src) = failed.cause.finding();
        self.expected.iter().filter(|aim| aim.is_same(detector, src)).any(|aim| {
            let mut seen = Seen::default();
            trial.traces().for_each(|(trace, _)| seen.add(trace));
            aim.dismisses(limit, longest, &seen)
                || trial.traces().any(|(trace, _)| aim.dismisses_after(limit, &margin::outlasted(trace), &seen))
        })
    }

    /// How `trial` has failed. A failure that no limit of time decided is preferred to one that a limit did.
    fn failure(&self, trial: &Trial, session: &Session, twin: &Baseline) -> Option<Failed> {
        let (options, end) = (session.checks(), trial.outcome.end);
        let sources = schedules::sources(session.source_root());
        let (mut all, mut certain, mut limits) = (Report::default(), Report::default(), Vec::new());
        let doubt_of = if self.pause_ns.is_some() { fairness::doubt_with_margins } else { fairness::doubt };
        for (trace, report) in trial.traces() {
            all.append(report.clone());
            let doubt = |finding: &FindingNote| {
                // A run is stopped as hung only if nothing can end its waits, not even the end of a delay.
                let own = Some(finding).filter(|_| !matches!(end, End::Hung(_)));
                let deciding = fairness::failure_before(trace, finding, &report.findings).or(own)?;
                doubt_of(trace, deciding, twin, &sources)
            };
            let mut report = report.clone();
            report.findings.retain(|finding: &FindingNote| {
                let fails = || Report { findings: vec![finding.clone()], ..Report::default() }.fails(options);
                let limit = (trial.delays() > 0 && fails()).then(|| doubt(finding)).flatten();
                limit.map(|limit| limits.push((limit, finding.title.clone()))).is_none()
            });
            certain.append(report);
        }
        // Injections also cost real time.
        if matches!(end, End::TookTooLong(_)) && !trial.fired.is_empty() {
            limits.push((Doubt::TimeLimit, end.to_string()));
        }
        if matches!(end, End::Status(1..)) && trial.traces().any(|(trace, _)| fairness::has_delay_after_tests(trace)) {
            limits.push((Doubt::Paused, end.to_string()));
        }
        let (limit, own_title) = limits.into_iter().next().filter(|_| !certain.fails(options)).unzip();
        let report = if limit.is_some() { all } else { certain };
        let test = report.first_failure(options).and_then(|finding| finding.test.clone());
        let (cause, title) = causes::of(end, Some(Ok(report)), options).filter(|_| end != End::Interrupted)?;
        Some(Failed { cause, title: own_title.unwrap_or(title), test, doubt: None, limit })
    }
}
