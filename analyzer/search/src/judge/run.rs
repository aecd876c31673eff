//! Decides whether one run has failed, and whether our injections may be to blame.
//!
//! A failure counts if the test must survive its delays, or if no limit of time decided it. `explore::fairness` finds such
//! a limit, by comparing the run with its twin.

use std::mem;
use std::time::Duration;

use peerscope_explore::Sources;
use peerscope_explore::aim::{Aim, Seen, test_timers};
use peerscope_explore::fairness::{self, Baseline, Doubt};
use peerscope_explore::plan::Fired;
use peerscope_explore::tuning::experiment::longest_pause_ns;
use peerscope_report::report::{FindingNote, Options, Report};
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::{End, ns};
use peerscope_trace::model::Trace;

use crate::causes::independent::Parts;
use crate::causes::{self, Cause};
use crate::experiment::trial::{Failed, Trial};
use crate::judge::history::Shown;
use crate::profile::Profile;

/// What the judge must know about the user's command.
pub struct Context<'a> {
    pub checks: &'a Options,
    pub sources: Sources<'a>,
    pub(crate) shuffles_tests: bool,
    pub(crate) has_time_limit: bool,
    pub(crate) is_test: bool,
}

/// Judges the runs of one search.
pub struct Judge {
    /// The longest pause that is no excuse for a failure.
    pub(crate) pause_ns: u64,
    /// The failures that counted when they were saved, perhaps with another `--pause`.
    pub saved: Vec<Aim>,
    /// The failures that a change is meant to fix.
    pub expected: Vec<Aim>,
    /// Whether it takes a run with any other failure for one that has passed.
    pub(crate) ignores_others: bool,
}

/// Returns what a run with this `cause` of failure adds to the history of its test.
pub(crate) fn shown_by(cause: &Cause, outcome: &Outcome) -> Shown {
    if !cause.is_assertion() {
        Shown::Proof
    } else if outcome.was_slowed && !Profile::of(outcome).tolerates_slowdown {
        Shown::SlowedFailure
    } else {
        Shown::Failure
    }
}

impl Judge {
    /// A test must survive any pause shorter than `pause`.
    pub fn new(pause: Duration) -> Judge {
        let pause_ns = longest_pause_ns(ns(pause));
        Judge { pause_ns, saved: Vec::new(), expected: Vec::new(), ignores_others: false }
    }

    /// Whether `cause` is that of a failure that the change is meant to fix. The same hang can suit another detector now.
    fn expects(&self, cause: &Cause) -> bool {
        let (detector, src) = cause.finding();
        let is_at = |aim: &Aim| !cause.is_assertion() && src.is_some_and(|src| aim.is_new_or_failing(src));
        self.expected.iter().any(|aim| aim.is_same(detector, src) || is_at(aim))
    }

    /// Whether the passing runs of a search say anything about this failure. Those of an old version do only if it had it.
    pub(crate) fn is_comparable(&self, cause: &Cause) -> bool {
        self.expected.is_empty() || self.expects(cause)
    }

    /// Sets whether `trial` has failed, and whether that counts. A run can have several independent bugs, which are
    /// judged one by one. `twin` is what clocks decided in the same run without its injections.
    pub(crate) fn assess(&self, trial: &mut Trial, context: &Context<'_>, twin: &Baseline) {
        let (parts, bugs) = Parts::of(&trial.outcome, context.checks);
        let mut failures = Vec::new();
        for part in &bugs {
            // A run with one bug keeps all its findings.
            let select = |report: &Report| if bugs.len() == 1 { report.clone() } else { parts.select(part, report) };
            let Some(failed) = self.failure(trial, &select, context, twin) else { continue };
            if !self.ignores_others || self.expects(&failed.cause) {
                failures.push(Failed { doubt: self.doubt(trial, &failed, context), ..failed });
            }
        }
        // The run is reported by a failure that counts, and preferably by one that no limit of time decided.
        failures.sort_by_key(|it| (it.doubt.is_some(), it.limit.is_some()));
        let mut failures = failures.into_iter();
        trial.failed = failures.next();
        trial.beside = failures.collect();
    }

    /// Returns the way in which our own doing may have caused a failure, which then does not count. Returns `None` if it
    /// counts.
    fn doubt(&self, trial: &Trial, failed: &Failed, context: &Context<'_>) -> Option<Doubt> {
        let traces = || trial.outcome.traces.iter();
        if trial.comes_from_leftovers {
            Some(Doubt::Leftovers)
        } else if trial.setup.shuffle.is_some() && !context.shuffles_tests {
            // The user's own command never runs the tests in this order.
            Some(Doubt::Shuffled)
        } else if failed.cause.is_assertion() && traces().any(fairness::fails_on_killed_peer) {
            // A lab's tester has received an entry from a peer that it had killed, which no solution can prevent.
            Some(Doubt::KilledPeer)
        } else if traces().any(fairness::has_reordered_test) {
            // We have run async tasks in an order that a test on one thread may assume never happens.
            Some(Doubt::OneThread)
        } else {
            // Otherwise only a limit of time that our delays have exceeded can excuse it.
            let limit = failed.limit.as_ref()?;
            if self.must_survive(trial, failed, limit, context.sources) { None } else { Some(limit.clone()) }
        }
    }

    /// Whether the test has to pass with the delays of `trial`, although they have exceeded this `limit`.
    fn must_survive(&self, trial: &Trial, failed: &Failed, limit: &Doubt, sources: Sources<'_>) -> bool {
        let (detector, src) = failed.cause.finding();

        // A simulation adds the delays to the test's own `-timeout`, so a test that reaches it hangs.
        let Outcome { simulated_ns, end, .. } = trial.outcome;
        let is_virtual = simulated_ns > 0 && !matches!(end, End::TookTooLong(_)) && trial.profile.has_short_tests;
        let is_hang = *limit == Doubt::TimeLimit && is_virtual;

        // Only a hang, or a limit that assumes a fast machine, can be the test's own fault.
        if !limit.is_about_speed() && !is_hang {
            return false;
        }
        // Every test must survive a short pause. A fix must also survive one that outlasts a wait which it has added.
        let mut expected = self.expected.iter().filter(|aim| aim.is_same(detector, src));
        self.has_only_short_pauses(trial, &failed.cause)
            || expected.any(|aim| only_outlasts_added_wait(trial, aim, limit, sources))
    }

    /// Whether the delays of `trial` add up to no more than a test must survive, or than a saved failure with this `cause` had.
    fn has_only_short_pauses(&self, trial: &Trial, cause: &Cause) -> bool {
        let (detector, src) = cause.finding();
        let mut allowed_ns = self.pause_ns;
        for aim in self.saved.iter().filter(|aim| aim.is_same(detector, src)) {
            allowed_ns = allowed_ns.max(aim.saved_pause_ns(trial.setup.seed));
        }
        let is_short = allowed_ns > 0 && trial.paused_ns() <= allowed_ns;
        // A lost datagram has no duration, but is not like a short pause.
        let lacks_duration = |fired: &Fired| fired.exact.takes_time() && fired.exact.rule.duration_ns == 0;
        is_short && !trial.fired.iter().any(lacks_duration)
    }

    /// Returns how `trial` has failed, judging only by the findings that `select` keeps of a report, or `None` if it has
    /// not. A failure that no limit of time decided is preferred to one that a limit did. `twin` is what clocks decided
    /// in the same run without its injections.
    fn failure(
        &self,
        trial: &Trial,
        select: &dyn Fn(&Report) -> Report,
        context: &Context<'_>,
        twin: &Baseline,
    ) -> Option<Failed> {
        let options = context.checks;

        // 1. Separate the findings that a limit of time may have decided from the certain ones.
        let mut all = Report::default();
        let mut certain = Report::default();
        let mut limits = Vec::new();
        for (trace, report) in trial.traces() {
            let mut selected = select(report);
            all.append(selected.clone());
            for finding in mem::take(&mut selected.findings) {
                match self.limit_of_finding(trial, trace, report, &finding, context, twin) {
                    Some(limit) => limits.push((limit, finding.title)),
                    None => selected.findings.push(finding),
                }
            }
            certain.append(selected);
        }
        if let Some(limit) = self.limit_of_end(trial, context, twin) {
            limits.push((limit, trial.outcome.end.to_string()));
        }

        // 2. A limit matters only if the certain findings do not fail the run.
        let first_limit = if certain.fails(options) { None } else { limits.into_iter().next() };
        let (limit, title_of_limit) = first_limit.unzip();
        let report = if limit.is_some() { all } else { certain };
        let test = report.first_failure(options).and_then(|finding| finding.test.clone());
        let (cause, title) = causes::of(trial.outcome.end, Some(Ok(report)), options)?;
        Some(Failed { cause, title: title_of_limit.unwrap_or(title), test, doubt: None, limit })
    }

    /// Returns the limit of time through which the delays of `trial` may have caused a `finding` that fails it.
    /// That finding is in the `report` on `trace`.
    ///
    /// Returns `None` if the run had no delays, or if the finding holds whatever the timing. `twin` is what clocks
    /// decided in the same run without the delays.
    fn limit_of_finding(
        &self,
        trial: &Trial,
        trace: &Trace,
        report: &Report,
        finding: &FindingNote,
        context: &Context<'_>,
        twin: &Baseline,
    ) -> Option<Doubt> {
        if trial.delays() == 0 || !causes::fails(finding, context.checks) {
            return None;
        }
        // A test that goes on after a failed assertion often waits for what has just failed to happen. That earlier
        // failure is then the one to judge.
        let deciding = match fairness::failure_before(trace, finding, &report.findings) {
            Some(earlier) => earlier,
            // A run is stopped as hung only if nothing can end its waits, not even the end of a delay.
            None if matches!(trial.outcome.end, End::Hung(_)) => return None,
            None => finding,
        };
        // A rule of the project says itself how it depends on time.
        if let Some(rule) = context.checks.thresholds.find_custom(deciding.detector) {
            fairness::doubt_of_rule(trace, rule.timing())
        } else {
            fairness::doubt(trace, deciding, twin, context.sources)
        }
    }

    /// Returns the limit of time through which the injections of `trial` may have ended its process.
    fn limit_of_end(&self, trial: &Trial, context: &Context<'_>, twin: &Baseline) -> Option<Doubt> {
        let traces = || trial.traces().map(|(trace, _)| trace);
        match trial.outcome.end {
            // Any injection costs real time, which may have exceeded a limit that the user has set. The search's own
            // limit allows for that cost, but not for delays.
            End::TookTooLong(_) => {
                let has_strained_users_limit = context.has_time_limit && !trial.fired.is_empty();
                (trial.delays() > 0 || has_strained_users_limit).then_some(Doubt::TimeLimit)
            }
            // A check for leaked tasks may have seen one that we were still holding.
            End::Status(1..) if traces().any(fairness::has_delay_after_tests) => Some(Doubt::Paused),
            // A program that is no test has only its exit status to report a wrong result with, so that always counts.
            End::Status(1..) if context.is_test => {
                traces().find_map(|trace| fairness::doubt_of_exit(trace, twin, context.sources))
            }
            _ => None,
        }
    }
}

/// Whether the delays of `trial` are just long enough to outlast a wait that the change has added, without outlasting the
/// test's own timers. That wait has then only made the known failure `aim` rarer, and has not fixed it.
fn only_outlasts_added_wait(trial: &Trial, aim: &Aim, limit: &Doubt, sources: Sources<'_>) -> bool {
    // The pause was meant for a sleep, but has outlasted the timeout that is the fix.
    if aim.needed_pause() && matches!(limit, Doubt::Timeout(_) | Doubt::Deadline(_)) {
        return false;
    }
    let mut seen = Seen::default();
    for (trace, _) in trial.traces() {
        seen.add(trace);
    }
    let allowed_ns = aim.longest_pause_ns(&aim.waits_of_change(&seen, sources));
    let longest_ns = trial.fired.iter().map(|it| it.exact.rule.duration_ns).max().unwrap_or(0);
    let is_in_proportion = allowed_ns > 0 && longest_ns <= allowed_ns;
    is_in_proportion && !trial.traces().any(|(trace, _)| test_timers::are_outlasted(trace, sources))
}
