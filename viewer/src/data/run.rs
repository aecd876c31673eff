//! Defines [`Run`], which owns a trace together with the analyzer's facts (derived data) about it.
//!
//! The facts borrow the trace, so both live in one self-referential value that the UI thread and background threads can
//! share.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use peerscope_detect::facts::Facts;
use peerscope_report::report::twin::{Comparison, Flaky};
use peerscope_report::report::values::Replay;
use peerscope_report::words::filter::Texts;
use peerscope_trace::model::Trace;
use peerscope_trace::read::Problem;

use crate::data::classes::Classes;
use crate::time::axis::{Idle, Times};

/// The result of reading the trace files.
#[derive(Debug)]
struct Read {
    trace: Trace,
    problems: Vec<Problem>,
}

self_cell::self_cell!(
    struct Cell {
        owner: Read,
        #[not_covariant]
        dependent: Facts,
    }
);

/// The detailed replay that belongs to a run.
pub(crate) enum Details {
    /// The run is itself the replay, with this log.
    Own(Box<Replay>),
    /// The replay is another run, in this folder.
    Folder(PathBuf),
}

/// What a search has left beside a flaky failure.
pub(crate) struct Explained {
    pub(crate) flaky: Flaky,
    /// The passing run, unless it is missing or damaged.
    pub(crate) twin: Option<(Box<Run>, Comparison)>,
}

/// A trace, the problems found while reading it, and its facts.
pub struct Run {
    cell: Cell,
    idle: OnceLock<bool>,
    classes: OnceLock<Classes>,
    texts: OnceLock<Texts>,
    details: OnceLock<Details>,
    /// The cause and the twin, if the run is a flaky failure.
    pub(crate) explained: Option<Explained>,
}

impl Run {
    /// Wraps `trace` and the `problems` found while reading it. Facts are computed later, on demand.
    pub fn new(trace: Trace, problems: Vec<Problem>) -> Run {
        let cell = Cell::new(Read { trace, problems }, |read| Facts::new(&read.trace, &read.problems));
        let (idle, classes, texts, details) = Default::default();
        Run { cell, idle, classes, texts, details, explained: None }
    }

    /// The trace.
    pub fn trace(&self) -> &Trace {
        &self.cell.borrow_owner().trace
    }

    /// The problems found while reading the trace.
    pub fn problems(&self) -> &[Problem] {
        &self.cell.borrow_owner().problems
    }

    /// Whether the program has idle periods long enough for the compressed axis to skip. The first call scans all
    /// events.
    pub fn is_idle(&self) -> bool {
        *self.idle.get_or_init(|| Idle::is_any(Times::new(self.trace(), 0)))
    }

    /// The peer and topic of each event. The first call scans all events.
    pub(crate) fn classes(&self) -> &Classes {
        self.classes.get_or_init(|| Classes::new(self.trace()))
    }

    /// The descriptions that a filter searches. The first call formats all events.
    pub(crate) fn texts(&self) -> &Texts {
        self.texts.get_or_init(|| self.facts(Texts::new))
    }

    /// Adds the detailed replay, which loads after the run is first shown. Only the first call has an effect.
    pub(crate) fn set_details(&self, details: Details) {
        self.details.get_or_init(|| details);
    }

    /// The statements and values of the run, if it is a detailed replay.
    pub(crate) fn replay(&self) -> Option<&Replay> {
        match self.details.get()? {
            Details::Own(replay) => Some(replay),
            Details::Folder(_) => None,
        }
    }

    /// The folder with the detailed replay of this run.
    pub(crate) fn replay_folder(&self) -> Option<&Path> {
        match self.details.get()? {
            Details::Own(_) => None,
            Details::Folder(folder) => Some(folder),
        }
    }

    /// The passing twin of this run, and the events of both side by side.
    pub(crate) fn twin(&self) -> Option<&(Box<Run>, Comparison)> {
        self.explained.as_ref()?.twin.as_ref()
    }

    /// Calls `use_facts` with the facts.
    pub fn facts<R>(&self, use_facts: impl FnOnce(&Facts<'_>) -> R) -> R {
        self.cell.with_dependent(|_, facts| use_facts(facts))
    }
}

/// The UI thread and the loading thread share a run, so it must be `Send` and `Sync`.
const _: () = {
    const fn shared<T: Send + Sync>() {}
    shared::<Run>();
};
