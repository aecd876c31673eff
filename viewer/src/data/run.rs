//! Defines [`Run`], which owns a trace together with the analyzer's facts (derived data) about it.
//!
//! The facts borrow the trace, so both live in one self-referential value that the UI thread and background threads can
//! share.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use peerscope_detect::facts::Facts;
use peerscope_replay::values::Replay;
use peerscope_report::plumbing::Plumbing;
use peerscope_report::report::twin::Flaky;
use peerscope_report::report::{Options, unexpected_problems};
use peerscope_report::words::filter::Texts;
use peerscope_trace::model::Trace;
use peerscope_trace::read::Problem;

use crate::data::classes::Classes;
use crate::data::comparison::{Parting, Position};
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

/// The passing run that the open one is compared with.
pub(crate) struct Compared {
    pub(crate) passing: Box<Run>,
    pub(crate) paths: Vec<PathBuf>,
    /// Where the runs differ, the likeliest cause first. There is at least one.
    pub(crate) partings: Vec<Parting>,
    /// A warning about the traces.
    pub(crate) caveat: String,
    /// Whether the user has named it. Otherwise it is the twin of a flaky failure.
    pub(crate) is_requested: bool,
}

impl Compared {
    /// The difference at `position`, or the last one if a reloaded run has fewer.
    pub(crate) fn parting(&self, position: Position) -> &Parting {
        &self.partings[position.difference.min(self.partings.len() - 1)]
    }
}

/// A trace, the problems found while reading it, and its facts.
pub struct Run {
    cell: Cell,
    idle: OnceLock<bool>,
    classes: OnceLock<Classes>,
    texts: OnceLock<Texts>,
    details: OnceLock<Details>,
    has_own_lines: OnceLock<bool>,
    unexpected: OnceLock<Vec<Problem>>,
    /// The cause, if the run is a flaky failure.
    pub(crate) explained: Option<Flaky>,
    pub(crate) compared: Option<Compared>,
    /// The options with which it is checked.
    pub(crate) options: Options,
}

impl Run {
    /// Wraps `trace` and the `problems` found while reading it. Facts are computed later, on demand.
    pub fn new(trace: Trace, problems: Vec<Problem>) -> Run {
        let cell = Cell::new(Read { trace, problems }, |read| Facts::new(&read.trace, &read.problems));
        let (idle, classes, texts, details, has_own_lines, unexpected) = Default::default();
        Run {
            cell,
            idle,
            classes,
            texts,
            details,
            has_own_lines,
            unexpected,
            explained: None,
            compared: None,
            options: Options::default(),
        }
    }

    /// The trace.
    pub fn trace(&self) -> &Trace {
        &self.cell.borrow_owner().trace
    }

    /// The problems that the user should know of. The log of a server, for example, is complete without an end.
    pub(crate) fn unexpected_problems(&self) -> &[Problem] {
        self.unexpected
            .get_or_init(|| unexpected_problems(self.trace(), self.problems()).into_iter().cloned().collect())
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

    /// Whether the program has logged a line, or an event of its own kind. The first call may scan all events.
    pub(crate) fn has_own_lines(&self) -> bool {
        *self.has_own_lines.get_or_init(|| {
            let plumbing = Plumbing::of(self.trace());
            // Those of the test only repeat its failure.
            self.trace().events().any(|event| plumbing.is_own_line(event) && event.topic() != Some("test"))
        })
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
