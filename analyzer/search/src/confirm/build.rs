//! Builds one version for `confirm`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_explore::schedule::Date;
use peerscope_report::settings::Settings;
use peerscope_run::captured::Tail;
use peerscope_run::go::{self, Instrument};
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::When;
use peerscope_run::session::Options;
use peerscope_run::{Error, Observer};

use crate::versions::{Entered, Files, Versions};

/// How to build and report both versions.
#[derive(Clone)]
pub struct Setup {
    pub command: Vec<OsString>,
    pub go: Instrument,
    pub settings: Settings,
    pub repeated: Vec<OsString>,
    pub date: Date,
    pub stall: Duration,
    pub time_limit: Duration,
    /// Whether to start from the open bugs. With a given seed, the result must not depend on the cache.
    pub uses_list: bool,
    /// Whether no option names the old version.
    pub has_default_old: bool,
    /// Whether the new version is not the working tree.
    pub is_patch: bool,
    pub values: Option<When>,
    pub save: bool,
    pub is_thorough: bool,
    pub observer: &'static dyn Observer,
}

/// Whether a build also has the doc tests of its command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DocTests {
    Run,
    Skip,
}

/// Why a version does not build.
pub(super) struct NotBuilt {
    error: Error,
    /// The messages of its compiler.
    messages: Option<Tail>,
}

impl NotBuilt {
    pub(super) fn first_error(&self) -> String {
        self.messages.as_ref().map_or_else(|| self.error.to_string(), first_error)
    }
}

/// A version that is built and ready to run.
pub struct Version<'v> {
    pub launcher: Launcher,
    /// The directory in the working tree to which its source lines are relative.
    pub source_root: PathBuf,
    /// The first error of an earlier form, which has not compiled.
    pub(crate) earlier_error: Option<String>,
    _entered: Entered<'v>,
}

impl Drop for Version<'_> {
    fn drop(&mut self) {
        // This takes a signal that is still pending, which would otherwise end the process without an answer.
        self.launcher.session().is_interrupted();
        self.launcher.release();
    }
}

/// Returns the line with the first error among the `messages` of Go's or Rust's compiler.
fn first_error(messages: &Tail) -> String {
    let first = messages.0.lines().find(|line| line.contains(".go:") || line.starts_with("error"));
    first.unwrap_or("the build fails").trim().into()
}

impl Setup {
    /// Builds the first of the `forms` of a version that compiles, and returns it with that form. If none does, prints
    /// the compiler's messages and fails. `role` is "old" or "new".
    pub(super) fn build<'v, 'f>(
        &self,
        versions: &'v Versions,
        role: &str,
        forms: &'f [Files],
        doc_tests: DocTests,
    ) -> Result<(Version<'v>, &'f Files), Error> {
        match self.try_build(versions, role, forms, doc_tests)? {
            Ok(built) => Ok(built),
            Err(NotBuilt { error, messages }) => {
                if let Some(messages) = messages {
                    let _ = messages.write(&mut self.observer.echo());
                }
                Err(error)
            }
        }
    }

    /// Builds the first of the `forms` of a version that compiles. The inner error says why none does.
    ///
    /// A form is one variant of the version's files, such as the old program with the new tests. `role` is "old" or "new".
    pub(super) fn try_build<'v, 'f>(
        &self,
        versions: &'v Versions,
        role: &str,
        forms: &'f [Files],
        doc_tests: DocTests,
    ) -> Result<Result<(Version<'v>, &'f Files), NotBuilt>, Error> {
        let mut not_built = NotBuilt { error: self.build_error(role), messages: None };
        let mut earlier_error = None;
        for form in forms {
            let entered = versions.enter(role, form, &self.command)?;
            let launcher = match self.launcher(doc_tests) {
                Ok(launcher) => launcher,
                Err(error) => {
                    earlier_error.get_or_insert_with(|| error.to_string());
                    not_built = NotBuilt { error, messages: None };
                    continue;
                }
            };
            let source_root = entered.original(launcher.session().source_root().unwrap_or(Path::new(".")))?;
            let version = Version { launcher, source_root, earlier_error: earlier_error.clone(), _entered: entered };

            // A script or `go run` shows only in its first run whether it builds.
            if version.launcher.session().is_go() && !go::is_test(&self.command) {
                return Ok(Ok((version, form)));
            }
            let Some(messages) = version.launcher.build_failure()? else { return Ok(Ok((version, form))) };
            earlier_error.get_or_insert_with(|| first_error(&messages));
            not_built.messages = Some(messages);
        }
        Ok(Err(not_built))
    }

    fn build_error(&self, role: &str) -> Error {
        // Go reports a failure of `go vet` just as one of the compiler.
        let is_vetted = go::is_test(&self.command) && !self.command.iter().any(|word| word == "-vet=off");
        let failure = if is_vetted { "does not build, or `go vet` rejects it" } else { "does not build" };
        let remedy = if is_vetted { ", or add -vet=off to skip those of `go vet`" } else { "" };
        Error::Other(format!("the {role} version {failure}; fix the errors above{remedy}"))
    }

    /// Prepares the command in the working directory.
    fn launcher(&self, doc_tests: DocTests) -> Result<Launcher, Error> {
        let options = Options {
            stall: self.stall,
            time_limit: Some(self.time_limit),
            first: None,
            simulate: !go::map_reduce::is_command(&self.command),
            date: self.date,
            repeated: self.repeated.clone(),
            runs_doc_tests: doc_tests == DocTests::Run,
            observer: self.observer,
        };
        let mut settings = self.settings.clone();
        // Except in instrumented Go, also look for the bugs that another order of the same events would cause.
        settings.options.predict |= self.go.project(&self.command).is_none();
        Launcher::new(self.command.clone(), self.go, settings, options)
    }
}
