//! Saves the schedule of a failure and what explains it, and tries whether that schedule repeats it.

use std::ffi::OsString;

use peerscope_explore::explain;
use peerscope_explore::order;
use peerscope_explore::plan::Injection;
use peerscope_explore::schedule;
use peerscope_report::report::twin;
use peerscope_run::Error;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::simulation::{digest, earlier};

use super::examination::Examination;
use crate::experiment::attempts::{Attempts, Census};
use crate::experiment::lost_write::Loss;
use crate::experiment::trial::{Setup, Trial};
use crate::experiment::{Claim, scenario};
use crate::schedules::{self, SCHEDULE};
use crate::verdict::{Provocation, Verdict};

/// A schedule with more arrivals than this has one entry for each line instead.
const MAX_ARRIVALS: usize = 200;
/// How many entries of a schedule a report shows.
const SHOWN: usize = 5;
/// How often a plan is repeated in real time, and how often even if the time for that is over.
const REPETITIONS: usize = 5;
const LATE_REPETITIONS: usize = 2;

/// Whether further runs may check that a schedule repeats its failure.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Check {
    Allowed,
    Skipped,
}

/// Writes the files that replay and explain the failure of `trial`, and returns the verdict on it.
///
/// Only a failure that has had an `examination` gets further runs, which check its schedule.
pub(super) fn save(
    attempts: &Attempts<'_>,
    trial: &mut Trial,
    mut note: Provocation,
    examination: Option<Examination>,
) -> Result<Verdict, Error> {
    let check = if examination.is_some() { Check::Allowed } else { Check::Skipped };
    let Examination { claim, loss, lacked_time, was_cut_off, within_course } = examination.unwrap_or_default();
    note.lacked_time = lacked_time;
    note.was_cut_off = was_cut_off;
    note.within_course = within_course;

    let replay = save_replay(attempts, trial, &mut note, check)?;
    if let Some(loss) = loss {
        save_loss(attempts, trial, &mut note, loss)?;
    }
    note.endless_wait = endless_wait(attempts, trial);
    // If the replay has passed with the same choices, the experiments have shown nothing.
    let mut claim = if replay.has_passed { None } else { claim };
    if let Some(Claim { cause, .. }) = &mut claim {
        if let Some(wait) = &note.endless_wait {
            cause.text += &format!("; in the failing run, {wait}");
        }
        if trial.failure_counts() {
            cause.write(attempts.folder).map_err(Error::at(attempts.folder))?;
        }
    }

    let mut verdict =
        Verdict { replay: Some(replay), provocation: note, paused_ns: trial.paused_ns(), ..Verdict::default() };
    if let Some(Claim { cause, support }) = claim {
        verdict.deciding = Some(cause);
        verdict.support = Some(support);
    }
    Ok(verdict)
}

/// Saves the schedule of a failure, and describes it in `note`. Returns the command that replays it.
fn save_replay(attempts: &Attempts<'_>, trial: &Trial, note: &mut Provocation, check: Check) -> Result<Replay, Error> {
    let mut plan = if has_exact_schedule(attempts, trial) { trial.rules_by_arrival() } else { trial.rules_by_line() };
    describe(attempts, trial, &plan, note);
    plan.sort_by_key(schedule::position);
    let setup = Setup { base: trial.used_base(), ..trial.setup.clone() };
    let run = attempts.run_of(&setup);

    // A run that has neither injections nor rules for its values is repeated by its seed alone, and needs no schedule file.
    let mut options = Vec::<OsString>::new();
    let needs_schedule = !plan.is_empty() || !setup.base.is_empty();
    if needs_schedule {
        options = vec!["--schedule".into(), attempts.folder.join(SCHEDULE).into()];
        let may_run = check == Check::Allowed && trial.failure_counts();
        let census = if may_run { Census::Allowed } else { Census::Skipped };
        save_schedule(attempts, trial, &plan, census)?;
        if may_run && !attempts.is_simulated() {
            note.reproduced = repeat_in_real_time(attempts, trial, &plan)?;
        }
    } else if note.shrunk {
        // Only the run that stands for this failure is remembered. The other runs with a known cause are not reported.
        earlier::remember(attempts.target.session(), &run, attempts.folder, &trial.outcome, trial.failed_test());
    }

    // Try the replay once, if the failure counts. A search can have many that do not, and needs the time.
    if check == Check::Allowed && attempts.is_simulated() && trial.failure_counts() {
        return attempts.with_plan(attempts.folder, &setup, &plan, |run| {
            Replay::verified(attempts.target, run, (&trial.place, &trial.outcome), None, &options)
        });
    }
    Ok(Replay::new(attempts.target, &run, &trial.outcome, &options))
}

/// Whether the schedule of `trial` names each arrival. Otherwise it has one entry for each line.
fn has_exact_schedule(attempts: &Attempts<'_>, trial: &Trial) -> bool {
    attempts.is_simulated() && trial.fired.len() <= MAX_ARRIVALS
}

/// Writes into `note` what the failure of `trial` needs: the steps of its scenario, and the other injections of `plan`.
fn describe(attempts: &Attempts<'_>, trial: &Trial, plan: &[Injection], note: &mut Provocation) {
    let injected = Vec::from_iter(plan.iter().filter(|it| !it.is_step()));
    note.outline = trial.scenario();
    note.clarity = trial.clarity();
    note.has_faults = trial.delays() > 0;
    // A scenario with too many injections to list gets a summary for each line.
    if trial.is_scenario() && injected.len() > SHOWN {
        note.delays = scenario::summary(&trial.lines_besides_steps());
        note.needed = note.delays.len();
        return;
    }

    // `order::describe` names the order of tasks that a preemption has caused. A search leaves that to its comparison of
    // two runs, and only lists the rules here. In a lab, such a comparison is seldom possible.
    let compares_runs = !trial.profile.relies_on_detectors;
    if has_exact_schedule(attempts, trial) && !compares_runs {
        let causes = trial.possible_causes();
        note.delays = causes.iter().take(SHOWN).map(|(trace, fired)| order::describe(trace, fired)).collect();
        note.needed = causes.len();
    } else {
        note.delays = injected.iter().take(SHOWN).map(|it| it.to_string()).collect();
        note.needed = injected.len();
    }
    note.delays.dedup();
}

/// Writes the schedule that repeats `trial` with `plan` into the run's directory.
fn save_schedule(attempts: &Attempts<'_>, trial: &Trial, plan: &[Injection], census: Census) -> Result<(), Error> {
    let mut schedule = attempts.schedule_of(trial, plan, census)?;
    if attempts.is_simulated() && trial.failure_counts() {
        schedule = schedule.with_digest(digest::of(&trial.outcome, trial.failed_test()));
    }
    schedules::save(attempts.folder, &schedule)?;
    Ok(())
}

/// Repeats `plan` a few times. Returns how many of how many runs have had the failure of `trial`, if there were any.
fn repeat_in_real_time(
    attempts: &Attempts<'_>,
    trial: &Trial,
    plan: &[Injection],
) -> Result<Option<(usize, usize)>, Error> {
    let session = attempts.target.session();
    // The repetitions get as much time as the examination had.
    let budget = attempts.budget.restarted();
    let mut failed = 0;
    let mut runs = 0;
    while runs < REPETITIONS {
        let is_late = runs >= LATE_REPETITIONS && budget.is_out_of_time();
        if is_late || session.is_interrupted() {
            break;
        }
        let repetition = attempts.observe(&trial.setup, plan)?;
        if repetition.is_some_and(|it| it.cause() == trial.cause()) {
            failed += 1;
        }
        // A run that the user has interrupted is not counted.
        if !session.is_interrupted() {
            runs += 1;
        }
    }
    Ok((runs > 0).then_some((failed, runs)))
}

/// Names a lost write as the cause of the failure of `trial`: in its reports, in a file, and in `note`.
fn save_loss(attempts: &Attempts<'_>, trial: &mut Trial, note: &mut Provocation, loss: Loss) -> Result<(), Error> {
    // The advice for a failure of unknown cause no longer applies.
    for report in &mut trial.outcome.reports {
        twin::remove_unknown_cause(report);
    }
    loss.unsynced.write(attempts.folder).map_err(Error::at(attempts.folder))?;
    if let Some(scenario) = &mut note.outline {
        scenario.lost_write = Some(loss.write);
    }
    Ok(())
}

/// Describes the wait that nothing can end, if the test of a simulated `trial` has timed out on one.
fn endless_wait(attempts: &Attempts<'_>, trial: &Trial) -> Option<String> {
    let cause = trial.cause()?;
    if !cause.is_assertion() || !trial.failure_counts() || !attempts.is_simulated() {
        return None;
    }
    let (_, line) = cause.finding();
    let sources = attempts.sources();
    trial.traces().find_map(|(trace, report)| explain::endless_wait(trace, report, line, &sources))
}
