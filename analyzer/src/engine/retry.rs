//! Tries saved failures before any other run: first the exact schedule, and then some directed runs around it.

use super::saved::Saved;
use super::schedules;
use super::series::{Done, Next, Series};
use crate::explore::aim::Aim;
use crate::explore::change::Change;
use crate::runner::Error;

/// Each saved failure gets this many runs, or as many as cover this many events. A limit in time would make
/// the result depend on the machine.
const MAX_RUNS: usize = 60;
const MAX_EVENTS: usize = 500_000;

/// Returns the first run that fails. `notes` gets a line for each saved failure that the command concerns.
pub(crate) fn all(series: &Series<'_>, saved: &[Saved], notes: &mut Vec<String>) -> Result<Option<Done>, Error> {
    let launcher = series.launcher;
    for Saved { name, schedule, origin } in saved {
        let sources = schedules::sources(launcher.source_root());
        let aim = Aim::new(schedule, &sources, &Change::default()).found_by(origin.as_ref(), &sources);
        let mut note = |text: String| notes.push(format!("{name} {text}"));
        match aim.test() {
            Some(test) if launcher.lacks_test(test) => note(format!("no longer applies: there is no test {test}")),
            Some(test) if !launcher.selects_test(test) => {}
            _ if aim.is_gone() => note("no longer applies: the code of its schedule is gone".into()),
            _ => match one(series, &aim)? {
                Ok(done) => {
                    note(if done.verdict.is(&aim) { "happened again" } else { "led to this failure" }.into());
                    return Ok(Some(done));
                }
                Err(_) if launcher.is_interrupted() => break,
                Err(0) => {}
                Err(runs) => note(match aim.not_reached(series.provoker.search().seen()) {
                    Some(function) => format!("no longer applies: the test does not run `{function}`"),
                    None => format!("did not happen in {runs} runs"),
                }),
            },
        }
    }
    Ok(None)
}

/// A run that fails, or else the number of runs. That is 0 if the test did not run, for example after a failed build.
fn one(series: &Series<'_>, aim: &Aim) -> Result<Result<Done, usize>, Error> {
    let (mut runs, mut events) = (0, 0);
    while runs < MAX_RUNS && events < MAX_EVENTS && !series.launcher.is_interrupted() {
        let done = series.run(if runs == 0 { Next::Exact(aim) } else { Next::Around(aim, None) })?;
        if done.outcome.reports.is_empty() {
            series.discard(done);
            break;
        } else if done.verdict.has_failed() {
            return Ok(Ok(done));
        }
        runs += 1;
        events += done.outcome.reports.iter().flat_map(|report| &report.traces).map(|it| it.events).sum::<usize>();
        series.discard(done);
    }
    Ok(Err(runs))
}
