//! Answers questions about what the launcher has built: whether it compiled, and which tests it has.

use std::path::Path;

use super::{Launcher, Run};
use crate::runner::Error;
use crate::runner::cache;
use crate::runner::captured::Tail;
use crate::runner::place::Place;

impl Launcher {
    /// The compiler's messages, if the code does not build. For a command such as `make`, finding out takes a run.
    pub(crate) fn build_failure(&self) -> Result<Option<Tail>, Error> {
        if let Some(rust) = &self.rust {
            return Ok(rust.suite.build_failure.clone().map(Tail));
        } else if self.build.prebuilt.is_some() {
            return Ok(None);
        }
        let scratch = cache::Temporary::new("runs")?;
        let place = Place::new(Some(scratch.path()), Path::new("")).map_err(Error::Other)?;
        Ok(self.execute_and_check(&place, &Run { seed: Some(1), ..Run::default() })?.build_failure)
    }

    /// Links the Go tests once, for a caller that is about to run them many times.
    pub(crate) fn prepare_many_runs(&mut self) {
        if self.build.prebuilt.is_none() {
            self.build_binaries();
        }
    }

    /// Whether the command runs a test with this name.
    pub(crate) fn selects_test(&self, name: &str) -> bool {
        match (&self.rust, &self.checker.packages) {
            (Some(rust), _) => rust.has_test(name),
            (None, packages) => packages.as_ref().is_some_and(|it| it.has_test(name) && it.may_select(name)),
        }
    }

    /// Whether the command would run a test with this name if there were one.
    pub(crate) fn lacks_test(&self, name: &str) -> bool {
        match (&self.rust, &self.checker.packages) {
            // Cargo lists only the tests that the command selects, so any argument may be the reason.
            (Some(rust), _) => self.command.len() == 2 && rust.suite.build_failure.is_none() && !rust.has_test(name),
            (None, packages) => packages.as_ref().is_some_and(|it| !it.has_test(name) && it.may_select(name)),
        }
    }

    /// The directories of the instrumented Go packages.
    pub(crate) fn package_directories(&self) -> impl Iterator<Item = &Path> {
        self.checker.packages.iter().flat_map(|packages| packages.directories())
    }

    pub(crate) fn has_failed_doc_tests(&self) -> bool {
        self.rust.as_ref().is_some_and(|rust| !rust.suite.doc_tests.failed.is_empty())
    }
}
