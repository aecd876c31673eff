//! Which lines a simulated run has executed, and with which values. `docs/design/values.md` describes the design.

mod answers;
mod contexts;
mod counts;
pub mod files;
mod numbering;
mod sources;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

pub use self::answers::{Answers, TOPIC};
pub use self::contexts::{Contexts, Who};
pub use self::counts::{Column, Counts};
use self::files::{Extent, Moment, Site, Steps, Table};
pub use self::numbering::Numbering;
pub use self::sources::{Sources, split};
use crate::report::values::{Replay, Value};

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
    pub values: Vec<Value>,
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
            let values = printed.values.into_iter().map(|(name, text)| Value { name, text, is_write: false });
            Execution { src: printed.src, moment: printed.moment, outcome: printed.outcome, values: values.collect() }
        };
        let all = files::load_printed(&self.directory)?.into_iter().map(execution).collect();
        let gap = "the later executions are missing, because there are too many values; print fewer or smaller ones";
        Ok(Executions { all, gap: self.table.lacks_printed.then(|| gap.into()) })
    }

    /// The executions of these Go lines with their own operands, from the log of values.
    pub fn operands(&self, srcs: &BTreeSet<String>) -> Result<Executions, String> {
        let statements = BTreeSet::from_iter(self.sites().filter(|it| srcs.contains(&it.1.src)).map(|it| it.0));
        let (all, logged) = Replay::open(&self.directory)?.executions(&statements);
        // The log leaves out the start of a long run, some packages, and the rounds of a busy wait. The counts do not.
        let steps = self.steps()?;
        let own = steps.iter().filter(|step| statements.contains(&step.site));
        let counted: u64 = own.map(|step| u64::from(step.count)).sum();
        let gap = if steps.is_cut_off {
            Some("executions may be missing, because the run is too long to record them all".into())
        } else if logged < counted {
            Some(format!(
                "only {logged} of the {counted} statements that ran on these lines have recorded values; the others are \
                 too early in a long run, or rounds of a busy wait. Name an expression to see every execution"
            ))
        } else {
            None
        };
        Ok(Executions { all, gap })
    }
}
