//! Runs all tests of a version once, as its command does.

use std::path::Path;

use crate::engine::campaign::Done;
use crate::engine::causes;
use crate::engine::identity::Owner;
use crate::engine::series::{Series, Try};
use crate::runner::Error;
use crate::runner::place::Place;
use crate::runner::target::Run;

/// Runs the command once without injections. That is in real time if none of its tests can be simulated.
pub(super) fn run_whole(series: &Series<'_>) -> Result<Done, Error> {
    match series.run(Try::Search) {
        Err(Error::Refused(_)) => series.run(Try::InRealTime),
        other => other,
    }
}

/// Runs all tests once without injections, including those that cannot be simulated.
pub(super) fn run_suite(series: &Series<'_>, notes: &mut Vec<String>) -> Result<Done, Error> {
    let mut done = run_whole(series)?;
    if !done.verdict.has_failed() && done.run.seed.is_some() {
        let place = Place::new(Some(&done.folder), Path::new("")).map_err(Error::Other)?;
        series.target.complete(&place, &Run::default(), &mut done.outcome)?;
        let Done { outcome, verdict, .. } = &mut done;
        verdict.failure = causes::of_outcome(outcome, series.target.session().checks());
        verdict.owner = Owner::in_run(series.target, &Run::default(), outcome, verdict.root_cause());
        verdict.provocation.shrunk = true;
        notes.extend(outcome.real_time.iter().map(|tests| format!("run once, in real time: {tests}")));
        notes.extend(outcome.unrecorded.iter().chain(&outcome.left_out).map(|tests| format!("not checked: {tests}")));
    }
    Ok(done)
}
