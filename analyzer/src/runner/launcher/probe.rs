//! Repeats a simulated run in order to record the executions of lines.

use std::path::PathBuf;

/// What a replay records. Its paths are absolute, without symbolic links.
#[derive(Clone, Debug, Default)]
pub(crate) struct Probe {
    /// The files whose statements are counted. If there is none and no line, the entries of all functions are.
    pub(crate) files: Vec<PathBuf>,
    /// The lines at which values are recorded.
    pub(crate) lines: Vec<(PathBuf, u32)>,
    /// What to evaluate there. If there is none, each line shows its own operands.
    pub(crate) expressions: Vec<String>,
}
