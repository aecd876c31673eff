//! What `peerscope test` reports and keeps.

use std::path::Path;

use peerscope_search::results::run::{RunResults, Tested};
use peerscope_search::results::{Exit, Results};

use crate::cli::args::{self, ReportFormat};
use crate::cli::{Failure, output};

/// The options that decide what is reported and kept.
pub(super) struct Wanted {
    pub(super) keep: bool,
    pub(super) verbose: bool,
    pub(super) values: args::launch::When,
    pub(super) save: bool,
    pub(super) format: ReportFormat,
}

/// The text that saved failures or a schedule add around the results.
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
        self,
        run: RunResults,
        kept: Option<&Path>,
        wanted: &Wanted,
        exit: Exit,
    ) -> Result<Exit, Failure> {
        let Printed { before, after, .. } = self;
        let tested = Tested { run, kept: kept.map(Path::to_owned), before, after, is_verbose: wanted.verbose, exit };
        output::report(Results::Test(&tested), wanted.format.into())
    }
}
