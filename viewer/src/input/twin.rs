//! Loads the cause and the passing twin that a search leaves beside a flaky failure.

use std::path::PathBuf;

use peerscope_report::report::twin::Flaky;
use peerscope_trace::model::Trace;

use crate::data::run::{Explained, Run};

/// Looks beside `failing`, which was read from `paths`. Adds a note for what cannot be read.
pub(super) fn find(paths: &[PathBuf], failing: &Trace, notes: &mut Vec<String>) -> Option<Explained> {
    let mut note = |error| notes.push(format!("ignored: {error}"));
    let flaky = Flaky::find(paths).map_err(&mut note).ok()??;
    let twin = flaky.twin(failing).map_err(note).ok().map(|(trace, comparison)| {
        let run = Box::new(Run::new(trace, Vec::new()));
        // The descriptions of events need these facts, which a frame has no time to compute.
        run.facts(|facts| facts.compute_for_view());
        (run, comparison)
    });
    Some(Explained { flaky, twin })
}
