//! Finds the detailed replay that belongs to a trace. `peerscope test --simulate` records one after a failure: a rerun
//! that logs each executed statement and its values.

use std::path::Path;

use peerscope_replay::values::Replay;
use peerscope_trace::model::Trace;

use crate::data::run::Details;

/// Loads the log beside the trace, which can take a second, or else looks for a replay in the subfolder `values`.
pub(crate) fn find(trace: &Trace) -> Option<Details> {
    let file = Path::new(&trace.sources().first()?.name);
    let folder = file.with_file_name("values");
    let own = Replay::beside(file).map(|replay| Details::Own(Box::new(replay)));
    own.or_else(|| Replay::is_in(&folder).then_some(Details::Folder(folder)))
}
