//! The formats of `peerscope search`, and the files of `--report`.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::PathBuf;

use clap::ValueEnum;
use peerscope_search::results::search::Summary;
use peerscope_search::results::{self, Results};

use crate::cli::{Failure, output};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum Format {
    #[default]
    Text,
    Json,
    Markdown,
    /// One page with a diagram of each cause
    Html,
    Junit,
    Sarif,
    /// The text, and then annotations for GitHub Actions
    Github,
}

impl From<Format> for results::Format {
    fn from(format: Format) -> results::Format {
        match format {
            Format::Text => results::Format::Text(output::style()),
            Format::Json => results::Format::Json,
            Format::Markdown => results::Format::Markdown,
            Format::Html => results::Format::Html,
            Format::Junit => results::Format::Junit,
            Format::Sarif => results::Format::Sarif,
            Format::Github => results::Format::Github,
        }
    }
}

/// Parses `FORMAT=FILE`.
pub(super) fn parse(text: &str) -> Result<(Format, PathBuf), &'static str> {
    let parts = text.split_once('=').filter(|(_, file)| !file.is_empty());
    let report = parts.and_then(|(name, file)| Some((Format::from_str(name, false).ok()?, file.into())));
    report.ok_or("expected FORMAT=FILE with a value of --format, such as junit=report.xml")
}

/// The further reports. Their files are created first, so that a wrong path does not cost a search.
pub(super) struct Files(Vec<(Format, PathBuf, File)>);

impl Files {
    pub(super) fn create(reports: &[(Format, PathBuf)]) -> Result<Files, Failure> {
        let mut files = Vec::new();
        for (format, path) in reports {
            let file = File::create(path).map_err(Failure::at(path))?;
            files.push((*format, path.clone(), file));
        }
        Ok(Files(files))
    }

    pub(super) fn write(&self, summary: &Summary) -> Result<(), Failure> {
        for (format, path, file) in &self.0 {
            let mut out = BufWriter::new(file);
            Results::Search(summary).write((*format).into(), &mut out).map_err(Failure::at(path))?;
            out.flush().map_err(Failure::at(path))?;
        }
        Ok(())
    }
}
