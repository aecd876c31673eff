//! The commands with which the report of a failed simulated run ends.

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;

use peerscope_detect::finding::Severity;
use peerscope_replay::values::obvious::next::{self, Failure};
use peerscope_report::report::Report;
use peerscope_report::report::escape::quoted;
use peerscope_run::shell;

use super::RunResults;
use crate::{Verdict, schedules};

/// Commands that the user can paste into a shell.
#[derive(Default)]
pub(crate) struct Next(Vec<String>);

impl Next {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Writes the first command after `label`, and the others below it.
    pub(crate) fn write(&self, label: &str, out: &mut dyn Write) -> io::Result<()> {
        let indent = " ".repeat(label.len());
        for (index, command) in self.0.iter().enumerate() {
            let start = if index == 0 { label } else { &indent };
            writeln!(out, "{start}{command}")?;
        }
        Ok(())
    }
}

impl RunResults {
    /// Returns the commands that ask about the first failure of the run in `folder`.
    ///
    /// There are none if no detector has found an error.
    pub(crate) fn next_in(&self, folder: &Path) -> Next {
        let first_with_error = self.outcome.reports.iter().find(|report| report.worst() == Some(Severity::Error));
        let Some(report) = first_with_error else { return Next::default() };
        let Some(first_finding) = report.groups().first().map(|group| group.shown) else { return Next::default() };
        let run = match &report.traces[..] {
            // The folder has the traces of other tests too.
            [trace] if self.outcome.reports.len() > 1 => quoted(&trace.path),
            _ => quoted(folder),
        };
        self.next(report, first_finding, None, &run)
    }

    /// Returns the commands that ask about the failure of `verdict`. `run` is what they call its run, quoted for a shell.
    pub(crate) fn next_for(&self, verdict: &Verdict, run: &str) -> Next {
        let Some((report, finding)) = self.finding_of(verdict) else { return Next::default() };
        let line_of_choice = verdict.deciding.as_ref().and_then(|choice| choice.src.as_deref());
        self.next(report, finding, line_of_choice, run)
    }

    /// Returns the commands that ask about the finding with this index in `report`. `choice` is the line that decides it.
    fn next(&self, report: &Report, finding: usize, choice: Option<&str>, run: &str) -> Next {
        // The answers come from a replay, which must repeat the run exactly.
        if !self.is_simulated || self.is_irreproducible() {
            return Next::default();
        }
        let failure = Failure {
            report,
            finding,
            provenance: self.detailed.as_ref().and_then(|detailed| detailed.provenance_beside(report)),
            choice,
            is_lab: self.outcome.is_lab,
            root: self.source_root.as_deref().unwrap_or(Path::new(".")),
        };
        let mut commands = Vec::new();
        for question in next::questions(&failure, &|| schedules::trace_of(report)) {
            let arguments = Vec::from_iter(question.arguments.into_iter().map(OsString::from));
            let command = format!("peerscope {} {run} {}", question.command, shell::line(&arguments));
            commands.push(command.trim_end().to_owned());
        }
        Next(commands)
    }
}
