//! Which lines a simulated run has executed, and with which values. `analyzer/replay/DESIGN.md` describes the design.

mod contexts;
mod counts;
pub mod files;
mod numbering;
mod sources;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use serde::Serialize;

pub use self::contexts::{Contexts, Who};
pub use self::counts::{Column, Counts};
use self::files::{Extent, Moment, Site, Steps, Table};
pub use self::numbering::Numbering;
pub use self::sources::{Sources, split};

/// What one replay has recorded about the lines of a run.
pub struct Recording {
    /// It also has the trace of the replay.
    pub directory: PathBuf,
    /// What it covers.
    pub extent: Extent,
    /// The statements and functions.
    pub table: Table,
}

/// One execution of a line.
#[derive(Clone, Debug, Default)]
pub struct Execution {
    /// Its `file:line`.
    pub src: String,
    /// When it ran.
    pub moment: Moment,
    /// Whether its condition held, if it has one.
    pub outcome: Option<bool>,
    /// What it read and wrote, or the values of the user's expressions.
    pub values: Vec<Operand>,
}

/// A value that an execution has read or written.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Operand {
    /// The expression, as the source or the user spells it.
    pub name: String,
    /// Its value.
    pub text: String,
    /// Whether the line has stored it.
    pub is_write: bool,
}

/// The executions of some lines, in the order of the run.
#[derive(Default)]
pub struct Executions {
    /// Those that were recorded with their values.
    pub all: Vec<Execution>,
    /// What is missing, if anything is.
    pub gap: Option<String>,
}

impl Recording {
    /// Reads what `directory` covers. The error names the file that is missing or damaged.
    pub fn open(directory: &Path) -> Result<Recording, String> {
        let extent = Extent::load(directory)?;
        let table = Table::load(directory)?;
        Ok(Recording { directory: directory.to_owned(), extent, table })
    }

    /// Reads the executions of all counted statements.
    pub fn steps(&self) -> Result<Steps, String> {
        Steps::load(&self.directory)
    }

    /// The sites with their numbers.
    pub fn sites(&self) -> impl Iterator<Item = (u32, &Site)> {
        (1..).zip(&self.table.sites)
    }

    /// The executions at which a replay has printed values.
    pub fn printed(&self) -> Result<Executions, String> {
        let execution = |printed: files::Printed| {
            let values = printed.values.into_iter().map(|(name, text)| Operand { name, text, is_write: false });
            Execution { src: printed.src, moment: printed.moment, outcome: printed.outcome, values: values.collect() }
        };
        let all = files::load_printed(&self.directory)?.into_iter().map(execution).collect();
        let gap = "the later executions are missing, because there are too many values; print fewer or smaller ones";
        Ok(Executions { all, gap: self.table.lacks_printed.then(|| gap.into()) })
    }
}
