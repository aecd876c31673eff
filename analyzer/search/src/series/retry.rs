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

/// Tries one saved failure. A run that fails joins the failures of `series`. Returns lines on what happened, unless
/// the command does not concern that failure.
pub fn saved(series: &Series<'_>, saved: &Saved) -> Result<Vec<String>, Error> {
    let (Saved { name, schedule, origin, .. }, session) = (saved, series.target.session());
    let sources = schedules::sources(session.source_root());
    let aim = Aim::new(schedule, &sources, &Change::default()).found_by(origin.as_ref(), &sources);
    let aim = aim.pausing(series.provoker.judge.policy.pause_ns());
    let mut comparison = None;
    let result = match aim.test().zip(identity::presence(aim.failure.as_ref(), series.target)) {
        Some((test, Presence::Absent)) => format!("no longer applies: there is no test {test}"),
        Some((_, Presence::LeftOut)) => return Ok(Vec::new()),
        _ if !schedule.is_simulated => return Ok(Vec::new()),
        _ if aim.is_gone() => "no longer applies: the code of its schedule is gone".into(),
        _ => match run(series, &aim, schedule, &mut comparison)? {
            Some(_) if series.has_shown(&aim) => "happened again".into(),
            Some(tally) if tally.any.failed > 0 => "led to this failure".into(),
            Some(tally) if !session.is_interrupted() => match aim.not_reached(series.provoker.search().seen()) {
                Some(function) => format!("no longer applies: the test does not run `{function}`"),
                None if series.has_excused(&aim) => "now needs a longer delay than a test must survive".into(),
                None => {
                    let mut lines = vec![format!("{name} did not happen in {} runs", tally.any.runs)];
                    lines.extend(comparison.map(|comparison| format!("  {comparison}")));
                    lines.push("  `peerscope confirm` decides whether it is fixed".into());
                    return Ok(lines);
                }
            },
            _ => return Ok(Vec::new()),
        },
    };
    Ok(vec![format!("{name} {result}")])
}

/// Returns `None` if the test did not run, for example after a failed build. If the exact run of `schedule` passes,
/// `comparison` says how it differs from the saved one.
fn run(
    series: &Series<'_>,
    aim: &Aim,
    schedule: &Schedule,
    comparison: &mut Option<String>,
) -> Result<Option<Tally>, Error> {
    let exact = series.run(Try::Exact(aim))?;
    if exact.outcome.reports.is_empty() {
        let _ = std::fs::remove_dir_all(exact.folder);
        return Ok(None);
    }
    let (has_failed, events) =
        (exact.verdict.has_failed(), exact.outcome.traces.iter().map(|it| it.len()).sum::<usize>());
    if !has_failed {
        *comparison = Some(Earlier { digest: schedule.digest().cloned(), folder: None }.compare(&exact.outcome.files));
    }
    series.add(exact);
    let is_enough = |_, tally: &Tally| {
        has_failed || tally.any.failed > 0 || tally.any.runs >= MAX_RUNS || events + tally.events >= MAX_EVENTS
    };
    let mut tally = series.direct(Duration::MAX, (slice::from_ref(aim), &[]), &is_enough)?.swap_remove(0);
    if has_failed {
        tally.any.add(true);
    }
    Ok(Some(tally))
}
