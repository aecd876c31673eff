//! Prints the results of `peerscope test` in the format that was asked for.

use std::io::{self, Write};
use std::path::Path;

use peerscope_analyzer::report::{self, markdown};

use crate::cli::args::ReportFormat;
use crate::cli::results::Results;
use crate::cli::{Exit, Failure, args, output};

/// The options that decide what is reported and kept.
pub(super) struct Wanted {
    pub(super) keep: bool,
    pub(super) verbose: bool,
    pub(super) values: args::launch::When,
    pub(super) save: bool,
    pub(super) format: ReportFormat,
}

/// The text that a search or a schedule adds around the results.
#[derive(Default)]
pub(super) struct Printed {
    pub(super) before: Vec<u8>,
    pub(super) after: Vec<u8>,
    /// Whether that text names files in the run's directory.
    pub(super) has_files: bool,
}

impl Printed {
    /// `kept` is the run's directory, unless it was removed.
    pub(super) fn print(
        &self,
        results: &Results,
        kept: Option<&Path>,
        wanted: &Wanted,
        exit: Exit,
    ) -> Result<Exit, Failure> {
        let text = |out: &mut dyn Write| -> io::Result<()> {
            out.write_all(&self.before)?;
            let next = kept.map(|folder| results.next_in(folder)).unwrap_or_default();
            results.write_with(out, kept, wanted.verbose, &next)?;
            out.write_all(&self.after)
        };
        output::print(exit, |out| match wanted.format {
            ReportFormat::Text => text(out),
            ReportFormat::Markdown => {
                markdown::block(out, "text", |out| out.write_all(&self.before))?;
                results.write_markdown(out, kept)?;
                markdown::block(out, "text", |out| out.write_all(&self.after))
            }
            ReportFormat::Json => {
                let (mut all, mut written) = (results.to_json(kept), Vec::new());
                text(&mut written)?;
                all["version"] = 1.into();
                all["status"] = exit.status().into();
                all["text"] = String::from_utf8_lossy(&written).into();
                report::write_json(out, &all)
            }
        })
    }
}
