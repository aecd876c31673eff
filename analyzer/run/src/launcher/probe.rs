//! Repeats a simulated run in order to record the executions of its lines.

mod go;
mod rust;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, slice};

pub use peerscope_replay::executions::files::Probe;
use peerscope_replay::executions::files::{Extent, Table};
use peerscope_replay::executions::{Sources, split};
use peerscope_trace::model::Trace;
use peerscope_trace::read;

pub(super) use self::go::{collect_steps, count_all_steps};

use crate::Error;
use crate::place::{self, Place};
use crate::session::Session;
use crate::simulation::compare;
use crate::supervisor::End;

/// The run that a replay repeats.
pub struct Original<'a> {
    /// The ID of the test that the question is about.
    pub test: &'a str,
    /// Its traces. They are left out if real time has ended the run, because no replay ends at the same event.
    pub traces: &'a [PathBuf],
    /// The files that have changed since.
    pub edited: &'a [String],
}

/// Completes the recording that a replay has left in `directory`.
pub(super) fn finish(
    session: &Session,
    directory: &Path,
    original: &Original<'_>,
    end: End,
    extent: Extent,
) -> Result<(), Error> {
    let traces = place::traces(directory);
    let was_stopped = matches!(end, End::Interrupted | End::TookTooLong(_));
    let is_comparable = !was_stopped && !original.traces.is_empty();
    let difference = if is_comparable {
        compare::difference_after_edit(original.traces, &traces, Some(original.test))
    } else {
        None
    };

    let table = Table::load(directory).map_err(Error::Other)?;
    let mut files = BTreeSet::from_iter(table.sites.iter().filter_map(|site| Some(split(&site.src)?.0)));
    if files.is_empty() {
        // A Go replay with expressions has no sites.
        files.extend(extent.probe.files.iter().filter_map(|path| path.to_str()));
    }
    let sources = Sources::new(session.source_root().unwrap_or(Path::new(".")));
    let sources = files.into_iter().filter_map(|file| Some((file.to_owned(), sources.digest(file)?))).collect();
    let edited = original.edited.to_vec();
    let extent = Extent { test: original.test.into(), sources, edited, difference, was_stopped, ..extent };
    extent.save(directory).map_err(Error::at(directory))
}

/// Returns the trace of the process with this test, and removes the other traces.
pub(super) fn keep_trace_of(test: &str, place: &Place) -> Result<PathBuf, String> {
    let has_test = |file: &PathBuf| {
        let has = |trace: Trace| trace.tests().ids().any(|id| trace.tests().id(id).to_string() == test);
        read::read(slice::from_ref(file)).is_ok_and(|(trace, _)| has(trace))
    };
    let file = place.traces().into_iter().find(has_test).ok_or("the replay did not reach the test")?;
    for other in place.files().into_iter().filter(|other| *other != file) {
        let _ = fs::remove_file(other);
    }
    Ok(file)
}
