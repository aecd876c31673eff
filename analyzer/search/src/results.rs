//! What a command that runs tests has found out, and one writer for each format.
//!
//! [`run`], [`search`], [`soak`] and [`fix`] hold the facts, and decide the exit status. The other modules only write them.

mod ci;
pub mod fix;
mod html;
mod json;
pub(crate) mod limits;
mod markdown;
mod new_failure;
pub mod run;
pub mod search;
pub mod soak;
pub mod text;

use std::io::{self, Write};

use peerscope_report::report::Style;
use peerscope_run::os;

pub use self::html::index;
#[cfg(feature = "schema")]
pub use self::json::schemas;

/// The outcome of a command, which determines the exit status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// No finding fails the check.
    Clean,
    /// The command found a bug or a failure.
    Found,
    /// Arguments or input are unusable.
    Unusable,
    /// With `--strict`: no finding fails the check, but there are coverage gaps.
    Unchecked,
    /// The exit status of the program that was run.
    Status(u8),
}

impl Exit {
    /// As a shell reports a command that Ctrl-C has ended.
    pub const INTERRUPTED: Exit = Exit::Status(128 + os::SIGINT as u8);

    /// The process's exit status.
    pub fn status(self) -> u8 {
        match self {
            Exit::Clean => 0,
            Exit::Found => 1,
            Exit::Unusable => 2,
            Exit::Unchecked => 3,
            Exit::Status(status) => status,
        }
    }
}

/// The results of any command that runs tests.
#[derive(Clone, Copy)]
pub enum Results<'r> {
    Test(&'r run::Tested),
    Search(&'r search::Summary),
    Soak(&'r soak::Summary),
    Confirm(&'r fix::Answer),
}

#[derive(Clone, Copy)]
pub enum Format {
    Text(Style),
    /// The text for a terminal, with the details of one bug at most.
    ShortText(Style),
    Json,
    Markdown,
    Html,
    Junit,
    Sarif,
    Github,
}

impl<'r> Results<'r> {
    pub fn exit(self) -> Exit {
        match self {
            Results::Test(tested) => tested.exit,
            Results::Search(summary) => summary.exit(),
            Results::Soak(summary) => summary.exit(),
            Results::Confirm(answer) => answer.exit(),
        }
    }

    pub fn write(self, format: Format, out: &mut dyn Write) -> io::Result<()> {
        match format {
            Format::Text(style) => text::write(self, style, out),
            Format::ShortText(style) => text::write_short(self, style, out),
            Format::Json => json::write(self, out),
            Format::Markdown => markdown::write(self, out),
            Format::Html => html::write(self.of_search()?, out),
            Format::Junit => ci::suite_of(self.of_search()?).write_junit(out),
            Format::Sarif => ci::suite_of(self.of_search()?).write_sarif(out),
            Format::Github => ci::write_github(self.of_search()?, out),
        }
    }

    /// Returns the results of a search, or else an error. Only `search` offers the formats for browsers and CI systems.
    fn of_search(self) -> io::Result<&'r search::Summary> {
        match self {
            Results::Search(summary) => Ok(summary),
            _ => Err(io::ErrorKind::Unsupported.into()),
        }
    }
}
