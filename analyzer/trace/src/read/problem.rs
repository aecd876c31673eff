//! The two kinds of failure when reading a trace.
//!
//! A [`Problem`] is damaged or missing data in a trace that could still be read. An [`Error`] means that a path could
//! not be read at all.

use std::fmt;
use std::path::PathBuf;

use peerscope_format::wire;

use crate::model::SourceId;

/// Damaged or missing data in a trace that could still be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The affected file, or `None` if there are several.
    pub source: Option<SourceId>,
    /// The kind of problem.
    pub kind: ProblemKind,
    /// The byte offset in the file.
    pub offset: Option<u64>,
    /// A description of the problem and its effect.
    pub detail: String,
}

/// The kind of a [`Problem`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ProblemKind {
    /// A file ends too early.
    Truncated,
    /// The data fails its checksum or is malformed.
    Corrupt,
    /// The recorder dropped events.
    Lost,
    /// A value does not match the vocabulary, and was kept unchanged.
    Unexpected,
    /// The program was killed or is still running.
    CutOff,
    /// The causal edges form a cycle, so no order satisfies all of them.
    Contradictory,
    /// A file in a directory is unreadable or is not a trace.
    Unreadable,
    /// The files appear to come from different runs.
    Unrelated,
}

impl ProblemKind {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            ProblemKind::Truncated => "truncated",
            ProblemKind::Corrupt => "corrupt",
            ProblemKind::Lost => "lost",
            ProblemKind::Unexpected => "unexpected",
            ProblemKind::CutOff => "cut-off",
            ProblemKind::Contradictory => "contradictory",
            ProblemKind::Unreadable => "unreadable",
            ProblemKind::Unrelated => "unrelated",
        }
    }
}

impl From<wire::ProblemKind> for ProblemKind {
    fn from(kind: wire::ProblemKind) -> Self {
        match kind {
            wire::ProblemKind::Truncated => ProblemKind::Truncated,
            wire::ProblemKind::Corrupt => ProblemKind::Corrupt,
            wire::ProblemKind::Lost => ProblemKind::Lost,
            wire::ProblemKind::Unexpected => ProblemKind::Unexpected,
            wire::ProblemKind::CutOff => ProblemKind::CutOff,
        }
    }
}

/// The reason why a path could not be read as a trace.
#[derive(Debug)]
pub struct Error {
    /// The path.
    pub path: PathBuf,
    /// What is wrong, and what to do about it.
    pub detail: String,
}

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}", self.path.display(), self.detail)
    }
}

impl std::error::Error for Error {}
