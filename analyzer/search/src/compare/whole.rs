//! Runs all tests of a version once, as its command does.

use std::path::Path;

use peerscope_run::Error;
use peerscope_run::place::Place;
use peerscope_run::target::Run;

use crate::campaign::Done;
use crate::causes;
use crate::identity::Owner;
use crate::series::{Series, Try};

/// Runs the command once without injections. That is in real time if none of its tests can be simulated.
pub(super) fn run_whole(series: &Series<'_>) -> Result<Done, Error> {
    match series.run(Try::Whole) {
        Err(Error::Refused(_)) => series.run(Try::InRealTime),
        other => other,
    }
}

/// Runs all tests once without injections, including those that cannot be simulated.
///
/// Adds to `notes` which tests have run in real time, and which were not checked.
pub(super) fn run_suite(series: &Series<'_>, notes: &mut Vec<String>) -> Result<Done, Error> {
    let mut done = run_whole(series)?;
    let was_simulated = done.run.seed.is_some();
    if done.verdict.has_failed() || !was_simulated {
        return Ok(done);
    }

    // The tests that the simulation has left out run now, so the verdict has to be made again.
    let place = Place::new(Some(&done.folder), Path::new("")).map_err(Error::Other)?;
    series.target.complete(&place, &Run::default(), &mut done.outcome)?;
    let Done { outcome, verdict, .. } = &mut done;
    verdict.set_failure(causes::of_outcome(outcome, series.target.session().checks()), outcome);
    verdict.owner = Owner::in_run(series.target, &Run::default(), outcome, verdict.root_cause());
    // There is nothing to shrink, so only a better explanation may replace this run.
    verdict.provocation.shrunk = true;

    notes.extend(outcome.real_time.iter().map(|tests| format!("run once, in real time: {tests}")));
    notes.extend(outcome.unrecorded.iter().chain(&outcome.left_out).map(|tests| format!("not checked: {tests}")));
    Ok(done)
}
