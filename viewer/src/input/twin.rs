//! Loads the passing run to compare with: the one that the user names, or the twin that a search leaves beside a flaky
//! failure.

use std::path::PathBuf;

use peerscope_report::report::twin::{Flaky, PASSING};
use peerscope_report::settings::Settings;
use peerscope_trace::model::Trace;
use peerscope_trace::read::{self, Problem, ProblemKind, Progress};

use super::remedy;
use crate::data::comparison::Parting;
use crate::data::run::{Compared, Run};

/// Looks for a cause beside the run at `paths`. Adds a note if it cannot be read.
pub(super) fn cause(paths: &[PathBuf], notes: &mut Vec<String>) -> Option<Flaky> {
    Flaky::find(paths).unwrap_or_else(|error| {
        notes.push(format!("ignored: {error}"));
        None
    })
}

/// Reads the twin of `failing`, if that is a flaky failure. Adds a note if it cannot be read.
pub(super) fn of_flaky(failing: &Run, notes: &mut Vec<String>) -> Option<Compared> {
    let flaky = failing.explained.as_ref()?;
    let twin = flaky.twin(failing.trace()).map_err(|error| notes.push(format!("ignored: {error}")));
    let (trace, comparison) = twin.ok()?;
    let partings = vec![Parting::of_twins(&comparison, failing.trace(), &trace)];
    let passing = prepared(trace, Vec::new());
    Some(Compared {
        passing,
        paths: vec![flaky.dir.join(PASSING)],
        partings,
        caveat: String::new(),
        is_requested: false,
    })
}

/// Reads the run at `paths` with the same `settings` as `failing`.
pub(super) fn requested(
    paths: &[PathBuf],
    failing: &Run,
    settings: &Settings,
    progress: &Progress,
) -> Result<Compared, String> {
    paths.iter().try_for_each(|path| remedy::check_readable(path))?;
    let meant = read::open_meant(paths, settings.rules(), progress, None).map_err(|error| error.to_string())?;
    let mut reading = meant.reading;
    settings.complete(&mut reading.trace);
    let passing = prepared(reading.trace, reading.problems);
    let partings = failing.facts(|ours| passing.facts(|theirs| Parting::of_runs(ours, theirs)));
    let mut caveat = String::new();
    for (name, run) in [("failing", failing), ("passing", &*passing)] {
        if is_damaged(run) {
            caveat.push_str(&format!(" The {name} run's trace is damaged, which may be the only difference."));
        }
    }
    Ok(Compared { passing, paths: paths.to_vec(), partings, caveat, is_requested: true })
}

fn prepared(trace: Trace, problems: Vec<Problem>) -> Box<Run> {
    let run = Box::new(Run::new(trace, problems));
    // The diagrams need these facts, which a frame has no time to compute.
    run.facts(|facts| facts.compute_for_view());
    run
}

fn is_damaged(run: &Run) -> bool {
    let damage = [ProblemKind::Truncated, ProblemKind::Corrupt, ProblemKind::Unreadable];
    run.problems().iter().any(|problem| damage.contains(&problem.kind))
}
