//! Option values that several commands share.

pub(super) mod filters;
mod invariants;
pub(super) mod launch;
pub(super) mod lines;
pub(super) mod selection;
pub(super) mod times;

use std::num::NonZeroUsize;

use peerscope_report::words::filter::Query;
use peerscope_search::results;

use super::{Failure, output};

#[derive(clap::Args)]
pub(crate) struct Where {
    /// Keep only events that match every word: `kind:K`, `topic:T`, `peer:0,1`, `task:T`, `test:T`, `term:3..5`, `src:FILE`, a
    /// comparison (`txn==7`, `index>3`), a duration (`>5ms`) or text. A leading `-` negates a word
    #[arg(long = "where", value_name = "QUERY", allow_hyphen_values = true)]
    queries: Vec<String>,
}

impl Where {
    pub(crate) fn query(&self) -> Result<Query, Failure> {
        if let Some(option) = self.queries.iter().find(|it| it.strip_prefix("--").is_some_and(is_option)) {
            return Err(Failure::Usage(format!("`--where` needs a filter, but found the option `{option}`")));
        }
        Query::parse(&self.text()).map_err(Failure::Input)
    }

    pub(crate) fn text(&self) -> String {
        self.queries.join(" ")
    }
}

fn is_option(name: &str) -> bool {
    name.starts_with(|it: char| it.is_ascii_lowercase())
}

/// An output format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    #[default]
    Text,
    Json,
}

/// An output format of a command that runs tests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum ReportFormat {
    #[default]
    Text,
    Json,
    Markdown,
}

impl From<ReportFormat> for results::Format {
    fn from(format: ReportFormat) -> results::Format {
        match format {
            ReportFormat::Text => results::Format::Text(output::style()),
            ReportFormat::Json => results::Format::Json,
            ReportFormat::Markdown => results::Format::Markdown,
        }
    }
}

/// The value of one occurrence of a comma-separated option.
pub(crate) type Names = Vec<String>;

/// Parses a comma-separated list, ignoring spaces around names and empty items.
pub(crate) fn names(text: &str) -> Result<Names, String> {
    let names: Names = text.split(',').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect();
    if names.is_empty() { Err("expected one or more names, separated by commas".into()) } else { Ok(names) }
}

/// Parses a number of at least 1.
pub(crate) fn count(text: &str) -> Result<usize, &'static str> {
    text.parse().map(NonZeroUsize::get).map_err(|_| "expected a positive integer")
}

/// The default of `-j`.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZeroUsize::get)
}

/// Parses a duration with a unit.
pub(crate) fn duration(text: &str) -> Result<std::time::Duration, &'static str> {
    let ns = peerscope_report::report::duration::parse(text).filter(|ns| *ns >= 1_000_000);
    ns.map(std::time::Duration::from_nanos).ok_or("expected a duration of at least 1ms, such as 300ms, 5s or 2min")
}
