//! Tries saved failures before any other run: first the exact schedule, and then some directed runs around it.

use std::slice;
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::schedule::Schedule;
use peerscope_run::Error;
use peerscope_run::simulation::earlier::Earlier;
use peerscope_run::target::Presence;

use super::{Series, Tally, Try};
use crate::saved::Saved;
use crate::{identity, schedules};

/// Each saved failure gets this many runs, or as many as cover this many events. A limit in time would make
/// the result depend on the machine.
const MAX_RUNS: u64 = 60;
const MAX_EVENTS: usize = 500_000;

/// Tries one saved failure. A run that fails joins the failures of `series`.
///
/// Returns lines on what happened. There are none if the command leaves out the test, if the failure was in real time and so
/// has no replay, if the test did not run, or after a signal.
pub fn saved(series: &Series<'_>, saved: &Saved) -> Result<Vec<String>, Error> {
    let Saved { name, schedule, origin, .. } = saved;
    let sources = schedules::sources(series.target.session().source_root());
    let aim = Aim::new(schedule, &sources, &Change::default()).found_by(origin.as_ref(), &sources);
    let aim = aim.pausing(series.provoker.judge.pause_ns);

    match (aim.test(), identity::presence(aim.failure.as_ref(), series.target)) {
        (Some(test), Some(Presence::Absent)) => {
            return Ok(vec![format!("{name} no longer applies: there is no test {test}")]);
        }
        (Some(_), Some(Presence::LeftOut)) => return Ok(Vec::new()),
        _ => {}
    }
    if !schedule.is_simulated {
        return Ok(Vec::new());
    }
    if aim.is_gone() {
        return Ok(vec![format!("{name} no longer applies: the code of its schedule is gone")]);
    }
    let Some(retried) = run(series, &aim, schedule)? else { return Ok(Vec::new()) };
    Ok(describe(series, name, &aim, retried))
}

/// What the runs for one saved failure have shown.
struct Retried {
    tally: Tally,
    /// How the exact run differs from the saved one, if it has passed.
    differences: Vec<String>,
}

/// Returns lines on what has become of the saved failure with this `name`, after its runs.
///
/// There are none if a signal has ended the runs before any failed.
fn describe(series: &Series<'_>, name: &str, aim: &Aim, retried: Retried) -> Vec<String> {
    if series.has_shown(aim) {
        return vec![format!("{name} happened again")];
    }
    if retried.tally.any.failed > 0 {
        return vec![format!("the runs for {name} have failed with another root cause")];
    }
    if series.target.session().is_interrupted() {
        return Vec::new();
    }
    if let Some(function) = aim.not_reached(series.provoker.search().seen()) {
        return vec![format!("{name} no longer applies: the test does not run `{function}`")];
    }
    // The failure has happened, but only with delays that are too long to count.
    if series.has_excused(aim) {
        return vec![format!("{name} now needs a longer delay than a test must survive")];
    }
    let mut lines = vec![format!("{name} did not happen in {} runs", retried.tally.any.runs)];
    for difference in retried.differences {
        lines.push(format!("  {difference}"));
    }
    lines.push("  `peerscope confirm` decides whether it is fixed".into());
    lines
}

/// Runs the exact `schedule` of `aim`, and then directed runs until one fails.
///
/// Returns `None` if the test did not run, for example after a failed build.
fn run(series: &Series<'_>, aim: &Aim, schedule: &Schedule) -> Result<Option<Retried>, Error> {
    let exact = series.run(Try::Exact(aim))?;
    if exact.outcome.reports.is_empty() {
        let _ = std::fs::remove_dir_all(exact.folder);
        return Ok(None);
    }
    let has_exact_failed = exact.verdict.has_failed();
    let exact_events: usize = exact.outcome.traces.iter().map(|trace| trace.len()).sum();
    let mut differences = Vec::new();
    if !has_exact_failed {
        let earlier = Earlier { digest: schedule.digest().cloned(), folder: None };
        differences = earlier.compare(&exact.outcome.files);
    }
    series.add(exact);

    let is_enough = |_, tally: &Tally| {
        let has_failed = has_exact_failed || tally.any.failed > 0;
        let is_at_limit = tally.any.runs >= MAX_RUNS || exact_events + tally.events >= MAX_EVENTS;
        has_failed || is_at_limit
    };
    let mut tally = series.direct(Duration::MAX, slice::from_ref(aim), &[], &is_enough)?.swap_remove(0);
    // The tally has only the directed runs, and the caller must see this failure too.
    if has_exact_failed {
        tally.any.add(true);
    }
    Ok(Some(Retried { tally, differences }))
}
