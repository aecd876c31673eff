//! The commands with which the report of a failed simulated run ends.

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;

use peerscope_report::report::values::obvious::next::{self, Failure};
use peerscope_run::shell;

use super::RunResults;
use crate::detect::finding::Severity;
use crate::report::Report;
use crate::report::escape::quoted;
use crate::{Verdict, schedules};

/// Commands that the user can paste into a shell.
#[derive(Default)]
pub struct Next(Vec<String>);

impl Next {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Writes the first command after `label`, and the others below it.
    pub fn write(&self, out: &mut dyn Write, label: &str) -> io::Result<()> {
        for (index, command) in self.0.iter().enumerate() {
            writeln!(out, "{:width$}{command}", if index == 0 { label } else { "" }, width = label.len())?;
        }
        Ok(())
    }
}

impl RunResults {
    /// The commands for the first failure of the run in `folder`.
    pub(crate) fn next_in(&self, folder: &Path) -> Next {
        let mut failed = self.outcome.reports.iter().filter(|report| report.worst() == Some(Severity::Error));
        let Some(report) = failed.next() else { return Next::default() };
        let Some(first) = report.groups().first().map(|group| group.shown) else { return Next::default() };
        let run = match &report.traces[..] {
            // The folder has the traces of other tests too.
            [trace] if self.outcome.reports.len() > 1 => quoted(&trace.path),
            _ => quoted(folder),
        };
        self.next(report, first, None, &run)
    }

    /// The commands for the failure that `verdict` names. `run` is what they call its run, quoted for a shell.
    pub(crate) fn next_for(&self, verdict: &Verdict, run: &str) -> Next {
        let Some((report, finding)) = verdict.failure.as_ref().and_then(|(cause, _)| self.finding(cause)) else {
            return Next::default();
        };
        self.next(report, finding, verdict.deciding.as_ref().and_then(|choice| choice.src.as_deref()), run)
    }

    fn next(&self, report: &Report, finding: usize, choice: Option<&str>, run: &str) -> Next {
        if !self.is_simulated || self.is_irreproducible() {
            return Next::default();
        }
        let failure = Failure {
            report,
            finding,
            story: self.detailed.as_ref().and_then(|detailed| detailed.story_beside(report)),
            choice,
            is_lab: self.outcome.is_lab,
            root: self.source_root.as_deref().unwrap_or(Path::new(".")),
        };
        let commands = next::questions(&failure, &|| schedules::trace_of(report)).into_iter().map(|question| {
            let arguments = shell::line(&Vec::from_iter(question.arguments.into_iter().map(OsString::from)));
            format!("peerscope {} {run} {arguments}", question.command).trim_end().to_owned()
        });
        Next(commands.collect())
    }
}
