//! Decides whether one run has failed, and whether our injections may be to blame.
//!
//! A failure counts if the test must survive its delays, or if no limit of time decided it. `explore::fairness` finds such
//! a limit, by comparing the run with its twin.

use peerscope_explore::Sources;
use peerscope_explore::aim::{Aim, Seen, test_timers};
use peerscope_explore::fairness::{self, Baseline, Doubt};
use peerscope_explore::plan::Fired;
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::End;

use super::Policy;
use crate::causes::independent::Parts;
use crate::causes::{self, Cause};
use crate::experiment::trial::{Failed, Trial};
use crate::judge::history::Shown;
use crate::profile::Profile;
use crate::report::{FindingNote, Options, Report};

/// What the judge must know about the user's command.
pub struct Context<'a> {
    pub checks: &'a Options,
    pub sources: Sources<'a>,
    pub(crate) shuffles_tests: bool,
    pub(crate) has_time_limit: bool,
}

/// Judges the runs of one search.
pub struct Judge {
    pub policy: Policy,
    /// The failures that counted when they were saved, perhaps under another policy.
    pub saved: Vec<Aim>,
    /// The failures that a change is meant to fix.
    pub expected: Vec<Aim>,
    /// Whether it takes a run with any other failure for one that has passed.
    pub(crate) ignores_others: bool,
}

/// Returns what a run with this `cause` of failure adds to the history of its test.
pub(crate) fn shown_by(cause: &Cause, outcome: &Outcome) -> Shown {
    match cause.is_assertion() {
        false => Shown::Proof,
        true if outcome.was_slowed && !Profile::of(outcome).tolerates_slowdown => Shown::SlowedFailure,
        true => Shown::Failure,
    }
}

impl Judge {
    pub fn new(policy: Policy) -> Judge {
        Judge { policy, saved: Vec::new(), expected: Vec::new(), ignores_others: false }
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

    /// Sets whether `trial` has failed, and whether that counts. `twin` is what clocks decided without its injections.
    pub(crate) fn assess(&self, trial: &mut Trial, context: &Context<'_>, twin: &Baseline) {
        let (parts, all) = Parts::of(&trial.outcome, context.checks);
        let mut failures = Vec::new();
        for part in &all {
            // A run with one bug keeps all its findings.
            let select = |report: &Report| if all.len() == 1 { report.clone() } else { parts.select(part, report) };
            let Some(failed) = self.failure(trial, &select, context, twin) else { continue };
            if !self.ignores_others || self.expects(&failed.cause) {
                failures.push(Failed { doubt: self.doubt(trial, &failed, context), ..failed });
            }
        }
        failures.sort_by_key(|it| (it.doubt.is_some(), it.limit.is_some()));
        let mut failures = failures.into_iter();
        trial.failed = failures.next();
        trial.beside = failures.collect();
    }

    /// Returns why a failure does not count.
    fn doubt(&self, trial: &Trial, failed: &Failed, context: &Context<'_>) -> Option<Doubt> {
        let traces = || trial.outcome.traces.iter();
        if trial.fails_only_on_used_date {
            Some(Doubt::Leftovers)
        } else if trial.setup.shuffle.is_some() && !context.shuffles_tests {
            Some(Doubt::Shuffled)
        } else if failed.cause.is_assertion() && traces().any(fairness::fails_on_killed_peer) {
            Some(Doubt::KilledPeer)
        } else if traces().any(fairness::has_reordered_test) {
            Some(Doubt::OneThread)
        } else {
            failed.limit.clone().filter(|limit| !self.must_survive(trial, failed, limit, context.sources))
        }
    }

    /// Whether the test has to pass with the delays of `trial`, although they have exceeded this `limit`.
    fn must_survive(&self, trial: &Trial, failed: &Failed, limit: &Doubt, sources: Sources<'_>) -> bool {
        // A lost datagram has no duration, but is not like a short pause.
        let is_timed = |it: &Fired| !it.exact.takes_time() || it.exact.rule.duration_ns > 0;
        let (detector, src) = failed.cause.finding();
        let saved = self.saved.iter().filter(|aim| aim.is_same(detector, src));
        let pause_ns = saved.map(|aim| aim.saved_pause_ns(trial.setup.seed)).fold(self.policy.pause_ns(), u64::max);
        let is_short = pause_ns > 0 && trial.paused_ns() <= pause_ns;
        // A simulation adds the delays to the test's own `-timeout`, so a test that reaches it hangs.
        let Outcome { simulated_ns, end, .. } = trial.outcome;
        let is_virtual = simulated_ns > 0 && !matches!(end, End::TookTooLong(_)) && trial.profile.has_short_tests;
        let is_hang = *limit == Doubt::TimeLimit && is_virtual;
        if is_short && trial.fired.iter().all(is_timed) && (limit.is_about_speed() || is_hang) {
            return true;
        }
        let mut expected = self.expected.iter().filter(|aim| aim.is_same(detector, src));
        limit.is_about_speed() && expected.any(|aim| only_outlasts_added_wait(trial, aim, sources))
    }

    /// How `trial` has failed, by the findings that `select` keeps of a report. A failure that no limit of time decided is
    /// preferred to one that a limit did.
    fn failure(
        &self,
        trial: &Trial,
        select: &dyn Fn(&Report) -> Report,
        context: &Context<'_>,
        twin: &Baseline,
    ) -> Option<Failed> {
        let (options, end) = (context.checks, trial.outcome.end);
        let (mut all, mut certain, mut limits) = (Report::default(), Report::default(), Vec::new());
        let doubt_of = if self.policy.measures_margins() { fairness::doubt_with_margins } else { fairness::doubt };
        for (trace, report) in trial.traces() {
            let mut selected = select(report);
            all.append(selected.clone());
            let doubt = |finding: &FindingNote| {
                // A run is stopped as hung only if nothing can end its waits, not even the end of a delay.
                let own = Some(finding).filter(|_| !matches!(end, End::Hung(_)));
                let deciding = fairness::failure_before(trace, finding, &report.findings).or(own)?;
                match options.thresholds.find_custom(deciding.detector) {
                    Some(rule) => fairness::doubt_of_rule(trace, rule.timing()),
                    None => doubt_of(trace, deciding, twin, context.sources),
                }
            };
            selected.findings.retain(|finding: &FindingNote| {
                let limit = (trial.delays() > 0 && causes::fails(finding, options)).then(|| doubt(finding)).flatten();
                limit.map(|limit| limits.push((limit, finding.title.clone()))).is_none()
            });
            certain.append(selected);
        }
        // Injections also cost real time. A limit of the search's own allows for that, but not for delays.
        if matches!(end, End::TookTooLong(_))
            && (trial.delays() > 0 || context.has_time_limit && !trial.fired.is_empty())
        {
            limits.push((Doubt::TimeLimit, end.to_string()));
        }
        // Code that is not recorded has ended the process. It may be a watchdog, or a check for leaked tasks.
        let may_be_watchdog = self.policy.measures_margins() && trial.delays() > 0;
        let has_leak = || trial.traces().any(|(trace, _)| fairness::has_delay_after_tests(trace));
        if matches!(end, End::Status(1..)) && (may_be_watchdog || has_leak()) {
            limits.push((Doubt::Paused, end.to_string()));
        }
        let (limit, own_title) = limits.into_iter().next().filter(|_| !certain.fails(options)).unzip();
        let report = if limit.is_some() { all } else { certain };
        let test = report.first_failure(options).and_then(|finding| finding.test.clone());
        let (cause, title) = causes::of(end, Some(Ok(report)), options)?;
        Some(Failed { cause, title: own_title.unwrap_or(title), test, doubt: None, limit })
    }
}

/// Whether the delays of `trial` are in proportion to a wait that the change has added, and leave the test its own time.
/// That wait has then only narrowed the failure of `aim`.
fn only_outlasts_added_wait(trial: &Trial, aim: &Aim, sources: Sources<'_>) -> bool {
    let mut seen = Seen::default();
    for (trace, _) in trial.traces() {
        seen.add(trace);
    }
    let allowed_ns = aim.longest_pause_ns(&aim.waits_of_change(&seen, sources));
    let longest_ns = trial.fired.iter().map(|it| it.exact.rule.duration_ns).max().unwrap_or(0);
    let is_in_proportion = allowed_ns > 0 && longest_ns <= allowed_ns;
    is_in_proportion && !trial.traces().any(|(trace, _)| test_timers::are_outlasted(trace, sources))
}
