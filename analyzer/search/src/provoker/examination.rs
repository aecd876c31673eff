//! Examines one failure: shrinks it, looks for its cause, and enters the time and the result in the provoker's books.

use peerscope_detect::detect::registry;
use peerscope_explore::evidence::Count;
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::twin;
use peerscope_run::Error;
use peerscope_trace::parallel::lock;

use super::examined::FailureKind;
use super::{Provoker, Timing};
use crate::causes::Cause;
use crate::experiment::attempts::Attempts;
use crate::experiment::lost_write::{self, Loss};
use crate::experiment::trial::Trial;
use crate::experiment::{self, Claim, scenario};

/// What the experiments have shown about a failure.
#[derive(Default)]
pub(super) struct Examination {
    /// Its deciding choice.
    pub claim: Option<Claim>,
    /// The write whose loss has caused it.
    pub loss: Option<Loss>,
    /// Whether the time ran out during the experiments.
    pub lacked_time: bool,
    /// Whether the search has stopped the experiments on a scenario, before they had proved a cause.
    pub was_cut_off: bool,
    /// The runs of its scenario without the faults that the course's tester lacks.
    pub within_course: Count,
}

/// Runs all experiments on the failure of `trial`, which is of this `kind`. They may replace it by a simpler run.
pub(super) fn examine(
    provoker: &Provoker,
    attempts: &mut Attempts<'_>,
    trial: &mut Trial,
    kind: &FailureKind,
    timing: Timing,
) -> Result<Examination, Error> {
    // The runs so far are not charged to the examination.
    attempts.budget = attempts.budget.restarted();
    let claim = if trial.is_scenario() {
        attempts.budget.limit = match timing {
            Timing::Within(time) => time,
            Timing::Now | Timing::Later => provoker.effort.limit_for_scenario(),
        };
        scenario::shrink(attempts, trial)?;
        provoker.examined.note_scenario(kind, trial);
        None
    } else {
        shrink_and_explain(provoker, attempts, trial, &kind.cause)?
    };
    let loss = find_loss(provoker, attempts, trial)?;
    let lacked_time = attempts.budget.is_out_of_time() && attempts.is_simulated();
    let was_cut_off = trial.is_scenario() && loss.is_none() && attempts.budget.has_search_ended();
    let within_course = scenario::try_within_course(attempts, trial)?;

    let counting_cause = trial.failure_counts().then_some(&kind.cause);
    provoker.effort.add(attempts.budget.used(), counting_cause, attempts.run.binary, attempts.run.test);
    Ok(Examination { claim, loss, lacked_time, was_cut_off, within_course })
}

/// Shrinks the `failure` of a test that is no scenario, and looks for the choice that decides it.
/// Notes whether a later run with this failure is worth another examination.
fn shrink_and_explain(
    provoker: &Provoker,
    attempts: &mut Attempts<'_>,
    trial: &mut Trial,
    failure: &Cause,
) -> Result<Option<Claim>, Error> {
    if failure.is_assertion() && !trial.profile.relies_on_detectors {
        // The usual cap on the time does not apply, so that a longer search can explain a slow test.
        attempts.budget.limit = provoker.effort.limit();
    }
    let mut claim = experiment::examine(attempts, trial)?;

    // The choice's own advice is dropped if the detector has better advice.
    if let Some(claim) = &mut claim
        && trial.setup.others.is_empty()
        && detector_knows_fix(failure, &claim.cause, trial)
    {
        claim.cause.remedy.clear();
    }

    // The experiments may have changed whether it counts.
    let kind = FailureKind { cause: failure.clone(), counts: trial.failure_counts() };
    let deciding = claim.as_ref().map(|claim| &claim.cause);
    provoker.examined.note_result(kind, attempts, trial, deciding);
    Ok(claim)
}

/// Looks for a write whose loss has caused the failure of `trial`, and remembers its line for later failures.
fn find_loss(provoker: &Provoker, attempts: &Attempts<'_>, trial: &Trial) -> Result<Option<Loss>, Error> {
    let proved = lock(&provoker.lost_writes).clone();
    let loss = lost_write::find(attempts, trial, &proved)?;
    if let Some(loss) = &loss {
        lock(&provoker.lost_writes).push(loss.write.src.clone());
    }
    Ok(loss)
}

/// Whether the detector that has proved a `failure` gives better advice than its `deciding` choice does.
fn detector_knows_fix(failure: &Cause, deciding: &twin::Cause, trial: &Trial) -> bool {
    if failure.is_assertion() {
        return false;
    }
    // A detector's advice is better, unless it has only found a task that waits for what a too short sleep has missed. In
    // a lab, it is always better.
    let (detector, _) = failure.finding();
    let is_wait = matches!(detector, Some(registry::STUCK_TASK | registry::CHANNEL_WITHOUT_PARTNER));
    if !is_wait || trial.profile.relies_on_detectors {
        return true;
    }
    let limit_is_sleep = deciding.limit.as_ref().is_some_and(|line| sleeps_at(trial, line));
    !limit_is_sleep
}

/// Whether any task of `trial` sleeps at this source `line`.
fn sleeps_at(trial: &Trial, line: &str) -> bool {
    trial.traces().any(|(trace, _)| trace.events_of(&[Kind::Sleep]).any(|sleep| sleep.src() == Some(line)))
}
