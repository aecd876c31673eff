//! Builds one version for `confirm`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_explore::schedule::Date;
use peerscope_run::captured::Tail;
use peerscope_run::go::{self, Instrument};
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::When;
use peerscope_run::session::Options;
use peerscope_run::{Error, Observer};

use crate::settings::Settings;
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

/// Why a version does not build, with the messages of its compiler.
type NotBuilt = (Error, Option<Tail>);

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

impl Setup {
    /// As [`Setup::try_build`], but prints the compiler's messages if no form builds.
    pub fn build<'v, 'f>(
        &self,
        versions: &'v Versions,
        role: &str,
        forms: &'f [Files],
        runs_doc_tests: bool,
    ) -> Result<(Version<'v>, &'f Files), Error> {
        self.try_build(versions, role, forms, runs_doc_tests)?.map_err(|(failure, messages)| {
            let _ = messages.map(|messages| messages.write(&mut self.observer.echo()));
            failure
        })
    }

    /// Builds the first of the `forms` of a version that compiles.
    pub(crate) fn try_build<'v, 'f>(
        &self,
        versions: &'v Versions,
        role: &str,
        forms: &'f [Files],
        runs_doc_tests: bool,
    ) -> Result<Result<(Version<'v>, &'f Files), NotBuilt>, Error> {
        let mut failure = Error::Other(format!("the {role} version does not build; fix the errors above"));
        let (mut messages, mut earlier_error) = (None::<Tail>, None);
        for form in forms {
            let entered = versions.enter(role, form, &self.command)?;
            let (stall, time_limit, repeated) = (self.stall, Some(self.time_limit), self.repeated.clone());
            let options = Options {
                stall,
                time_limit,
                first: None,
                simulate: !go::map_reduce::is_command(&self.command),
                date: self.date,
                repeated,
                runs_doc_tests,
                observer: self.observer,
            };
            let mut settings = self.settings.clone();
            settings.options.predict |= self.go.project(&self.command).is_none();
            let launcher = match Launcher::new(self.command.clone(), self.go, settings, options) {
                Ok(launcher) => launcher,
                Err(error) => {
                    earlier_error.get_or_insert_with(|| error.to_string());
                    (failure, messages) = (error, None);
                    continue;
                }
            };
            let source_root = entered.original(launcher.session().source_root().unwrap_or(Path::new(".")))?;
            let version = Version { launcher, source_root, earlier_error: earlier_error.clone(), _entered: entered };
            // A script or `go run` shows only in its first run whether it builds.
            if version.launcher.session().is_go() && !go::is_test(&self.command) {
                return Ok(Ok((version, form)));
            }
            match version.launcher.build_failure()? {
                None => return Ok(Ok((version, form))),
                Some(own) => {
                    let first = own.0.lines().find(|line| line.contains(".go:") || line.starts_with("error"));
                    earlier_error.get_or_insert_with(|| first.unwrap_or("the build fails").trim().into());
                    messages = Some(own);
                }
            }
        }
        Ok(Err((failure, messages)))
    }
}
