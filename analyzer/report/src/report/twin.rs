//! Explains a flaky failure by its passing twin: the run with the same seed, but without the deciding choice.
//!
//! A search leaves the traces of the failing run in a directory, those of the twin in its [`PASSING`] subdirectory, and
//! the [`Cause`] in `cause.json`.

mod cause;
mod comparison;
mod files;
#[cfg(test)]
mod tests;
mod unsynced;

use std::io::{self, Write};
use std::path::PathBuf;

use peerscope_detect::finding::Severity;
use peerscope_trace::model::Trace;
use peerscope_trace::read::{self, Error, ProblemKind, Reading};

pub use self::cause::{Cause, CauseKind};
pub use self::cause::{Operation, Order, Precision};
pub use self::comparison::Comparison;
pub use self::unsynced::Unsynced;

use super::escape::clip;
use super::style::{Ink, Pen};
use super::text::{MAX_TITLE, WIDTH};
use super::{Report, Style};

/// The subdirectory with the traces of the passing twin.
pub const PASSING: &str = "passing";

/// A flaky failure that a search has explained.
#[derive(Clone, Debug)]
pub struct Flaky {
    /// The directory of the failing run.
    pub dir: PathBuf,
    /// The deciding choice.
    pub cause: Cause,
}

/// Removes the advice for a failure of unknown cause from `report`.
pub fn remove_unknown_cause(report: &mut Report) {
    report.findings.iter_mut().filter(|it| it.is_cause_unknown()).for_each(|it| it.fix.clear());
}

impl Flaky {
    /// Reads the cause of the run at `paths`, which must be one directory, or the only trace in its directory.
    ///
    /// # Errors
    /// If there is a `cause.json`, but it is unreadable or invalid.
    pub fn find(paths: &[PathBuf]) -> Result<Option<Flaky>, Error> {
        let Some(dir) = files::directory_with(cause::FILE, paths) else { return Ok(None) };
        Ok(Cause::read(dir)?.map(|cause| Flaky { dir: dir.to_owned(), cause }))
    }

    /// Reads the passing twin, and compares the `failing` run with it.
    ///
    /// # Errors
    /// If the twin is missing or damaged. The runs would then seem to part at the damage.
    pub fn twin(&self, failing: &Trace) -> Result<(Trace, Comparison), Error> {
        let path = self.dir.join(PASSING);
        let Reading { mut trace, problems, .. } = read::open(std::slice::from_ref(&path))?;
        trace.label_like(failing);
        let damage = [ProblemKind::Truncated, ProblemKind::Corrupt, ProblemKind::Unreadable];
        let problem = problems.into_iter().find(|problem| damage.contains(&problem.kind));
        if let Some(why) = problem.map(|it| it.detail).or(trace.is_empty().then(|| "no usable event".into())) {
            return Err(Error { path, detail: format!("the passing run is damaged: {why}") });
        }
        let comparison = Comparison::new(failing, &trace, &self.cause);
        Ok((trace, comparison))
    }

    /// Removes the advice for a failure of unknown cause from `report`. The cause's remedy takes its place.
    pub fn explain(&self, report: &mut Report) {
        remove_unknown_cause(report);
    }

    /// Writes the cause and its remedy, as the first paragraph of a text report.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write_text(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let mut pen = Pen::new(out, style);
        pen.line(Ink::Of(Severity::Error), clip(&self.cause.headline(), MAX_TITLE))?;
        if !self.cause.remedy.is_empty() {
            pen.paragraph(Ink::Plain, 2, WIDTH, &format!("fix: {}", clip(&self.cause.remedy, MAX_TITLE)))?;
        }
        pen.end()
    }
}
