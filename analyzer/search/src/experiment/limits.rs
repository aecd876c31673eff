//! Measures the deciding delays of a failure: how long they must be, and which limit of time they exceed.

use peerscope_explore::fairness::{Baseline, Doubt};
use peerscope_explore::margin::{self, NearMiss};
use peerscope_explore::pair::{Timer, Watch};
use peerscope_explore::plan::{Injection, Rule};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_explore::{explain, order, pauses};
use peerscope_run::Error;

use super::attempts::{Attempts, Change};
use super::probes::Probe;
use super::trial::{Trial, fails_alike};
use super::{preemptions, shrink, watching};

/// The state of a bisection for the margin, which is the shortest sum of pauses that breaks a test.
struct Margin {
    /// The longest sum that has not caused the failure.
    harmless_ns: u64,
    /// The shortest sum that has.
    failing_ns: u64,
    /// The last run that has passed: the sum of its pauses, and what clocks decided in it.
    last_pass: Option<(u64, Baseline)>,
}

impl Margin {
    /// Returns the next sum of pauses to try, or `None` once the shortest one that fails is known to one part in `precision`.
    fn next_ns(&self, longest_that_counts_ns: u64, precision: u64) -> Option<u64> {
        // The longest sum that is no excuse comes first, because it decides whether the failure counts.
        if self.harmless_ns < longest_that_counts_ns && longest_that_counts_ns < self.failing_ns {
            return Some(longest_that_counts_ns);
        }
        let tolerance_ns = (self.failing_ns / precision).max(tuning::MIN_PRECISION_NS);
        if self.failing_ns - self.harmless_ns <= tolerance_ns {
            return None;
        }
        if self.harmless_ns == 0 {
            // Most tests break with a short pause, so the sum shrinks faster until one is harmless.
            return Some(self.failing_ns / 4);
        }
        Some(self.harmless_ns.midpoint(self.failing_ns))
    }
}

/// Shortens the delays and pauses of `best` to their margin, the shortest sum with which the test fails. If the failure
/// needs no time at all, preemptions replace them.
///
/// Returns the last run that passed with shorter pauses, or `None` if there was none or preemptions have replaced them.
pub(super) fn find_margin(attempts: &Attempts<'_>, best: &mut Trial) -> Result<Option<NearMiss>, Error> {
    let setup = best.setup.clone();
    let without_time = with_preemptions_for_delays(best.rules_by_arrival());
    if attempts.adopt(best, &setup, &without_time)? == Change::Accepted {
        shrink::lines_and_arrivals(attempts, best)?;
        return Ok(None);
    }

    let margin = bisect_margin(attempts, best)?;

    // A pause that is shorter than a timer's lateness may only change an order, so other seeds get preemptions instead.
    let is_short = (1..tuning::SHORT_PAUSE_NS).contains(&margin.failing_ns);
    if is_short && preemptions::break_passing_seed(attempts, best, &setup, 1..=tuning::TRIES_WITHOUT_PAUSE)? {
        shrink::lines_and_arrivals(attempts, best)?;
        return Ok(None);
    }
    let Some((passing_ns, baseline)) = margin.last_pass else { return Ok(None) };
    Ok(Some(NearMiss { baseline, shorter_ns: margin.failing_ns - passing_ns }))
}

/// Replaces each injection of `plan` that takes time by preemptions at its line.
fn with_preemptions_for_delays(plan: Vec<Injection>) -> Vec<Injection> {
    let mut result = Vec::new();
    for injection in plan {
        if injection.takes_time() {
            let rule = Rule { at: injection.rule.at, ..Rule::default() };
            result.extend(order::at_every_point(&rule, order::LAST));
        } else {
            result.push(injection);
        }
    }
    result
}

/// Shortens all pauses of `best` by one factor, and bisects for the shortest that fail. That run replaces `best`.
fn bisect_margin(attempts: &Attempts<'_>, best: &mut Trial) -> Result<Margin, Error> {
    let setup = best.setup.clone();
    let original = best.rules_by_arrival();
    let original_ns = best.paused_ns();
    let mut margin = Margin { harmless_ns: 0, failing_ns: original_ns, last_pass: None };
    while !attempts.budget.is_spent(best) {
        // A failure that does not count is not worth as many runs.
        let precision = if best.failure_counts() { tuning::PRECISION } else { tuning::PRECISION_IN_DOUBT };
        let Some(ns) = margin.next_ns(attempts.judge.pause_ns, precision) else { break };
        let plan = scaled(&original, original_ns, ns);
        let has_failed_alike = attempts.replace(best, &setup, &plan, |trial, best| {
            if trial.has_passed() {
                margin.last_pass = Some((ns, trial.baseline()));
            }
            fails_alike(trial, best)
        })?;
        if has_failed_alike {
            margin.failing_ns = ns;
        } else {
            margin.harmless_ns = ns;
        }
    }
    Ok(margin)
}

/// Scales the pauses of `plan`, whose sum is `from_ns`, to a sum of `to_ns`. Each keeps at least one nanosecond.
fn scaled(plan: &[Injection], from_ns: u64, to_ns: u64) -> Vec<Injection> {
    let mut plan = plan.to_vec();
    for pause in plan.iter_mut().filter(|it| it.rule.duration_ns > 0) {
        let ns = u128::from(pause.rule.duration_ns) * u128::from(to_ns) / u128::from(from_ns);
        pause.rule.duration_ns = (ns as u64).max(1);
    }
    plan
}

/// Keeps only the `timers` that decide the failure of `best`: the test passes if they are a little longer. Returns the
/// lines of the innocent ones, with which it still fails. `near_miss` is the last run that passed with shorter pauses.
///
/// In a lab, where further runs can check nothing, all timers stay.
pub(super) fn rule_out_timers(
    attempts: &Attempts<'_>,
    best: &Trial,
    timers: &mut Vec<Timer>,
    limit: Option<&Doubt>,
    near_miss: Option<&NearMiss>,
) -> Result<Vec<String>, Error> {
    if !best.profile.cross_checks {
        return Ok(Vec::new());
    }
    let Some(trace) = best.outcome.traces.first() else { return Ok(Vec::new()) };
    // A timer that decides only has to gain what the failing pauses have over the passing ones. It gets twice that and a
    // little more, because Tokio rounds timers to milliseconds.
    let difference_ns = near_miss.map_or(best.paused_ns(), |it| it.shorter_ns);
    let added_ns = 2 * difference_ns + tuning::BRIEF_PAUSE_NS;

    let mut innocent = Vec::new();
    let mut deciding = Vec::new();
    for (line, is_at_margin) in explain::suspected_timers(trace, &best.fired_in(trace), timers, limit) {
        // Repeat the failing run with longer timers at this line.
        let lengthen = Watch { duration_ns: added_ns, timers_at: Some(line.clone()), ..Watch::default() };
        let Some(run) = watching::run(attempts, best, &best.setup, &best.rules_by_arrival(), lengthen)? else {
            continue;
        };
        let expected_ns = longest_timer_ns(timers, &line).map(|ns| ns + added_ns / 2);
        let was_lengthened = longest_timer_ns(&run.watched.timers, &line) >= expected_ns;
        if run.result == Probe::Passes {
            deciding.push(line);
        } else if run.result == Probe::FailsAlike && was_lengthened {
            innocent.push(line);
        } else if is_at_margin {
            // The simulator cannot lengthen every timer. This one is named anyway, because it is due just where
            // the pause begins to break the test.
            deciding.push(line);
        }
    }
    timers.retain(|it| deciding.contains(&it.src));
    Ok(innocent)
}

/// Returns the length of the longest of the `timers` that this `line` has started.
fn longest_timer_ns(timers: &[Timer], line: &str) -> Option<u64> {
    timers.iter().filter(|it| it.src == line).map(|it| it.length_ns).max()
}

/// Returns the limit of time that the delays of `best` exceed, such as a timeout or a sleep, or `None` if none is borne
/// out. `near_miss` is the last run that passed with slightly shorter pauses.
pub(super) fn find_limit(
    attempts: &Attempts<'_>,
    best: &Trial,
    near_miss: Option<&NearMiss>,
) -> Result<Option<Doubt>, Error> {
    // A run that passes with slightly shorter pauses shows the limit best.
    if let Some(near_miss) = near_miss
        && let Some(trace) = best.outcome.traces.first()
        && let Some(limit) = near_miss.limit(trace)
    {
        return Ok(Some(limit));
    }
    let suspected_by_judge = best.failed.as_ref().and_then(|failed| failed.limit.clone());
    match suspected_by_judge {
        Some(Doubt::Slept(line)) => {
            let is_limit = is_sleep_too_short(attempts, best, &line)?;
            Ok(is_limit.then_some(Doubt::Slept(line)))
        }
        // The comparison with that passing run would have shown this limit.
        _ if near_miss.is_some() => Ok(None),
        suspected => Ok(suspected),
    }
}

/// Whether the failure of `best` goes away if the sleep at `line` is longer. Nothing in a trace records that a sleep
/// ended too early for the work after a delay.
fn is_sleep_too_short(attempts: &Attempts<'_>, best: &Trial, line: &str) -> Result<bool, Error> {
    // A sleep that other tasks repeat again and again stands for work or sets a pace, and is no limit.
    if best.outcome.traces.first().is_some_and(|trace| margin::is_routine_of_others(trace, line)) {
        return Ok(false);
    }
    // A pause at that line, twice as long as the failure's own, has the effect of a longer sleep.
    let is_async = false;
    let is_stall = false;
    let mut pause = pauses::at(&(line.to_owned(), is_async), 1, is_stall, 2 * best.paused_ns());
    // It applies to every arrival at that line.
    pause.rule.nth = None;
    let mut plan = best.rules_by_arrival();
    plan.push(pause);
    Ok(attempts.probe(best, &best.setup, &plan)? == Probe::Passes)
}
