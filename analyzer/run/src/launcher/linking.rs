//! Links the test binaries of a Go command before its runs.

use std::ffi::OsString;
use std::process::Stdio;

use super::command::{Build, CommandTarget};
use super::kept::{self, Source};
use crate::go;
use crate::go::prebuilt::Prebuilt;
use crate::go::unchecked::Lacked;
use crate::os::Job;
use crate::scratch::Scratch;
use crate::supervisor::wait;
use crate::target::Run;
use crate::transcript::compiler;

impl CommandTarget {
    pub(super) fn build_binaries(&mut self) {
        if std::mem::replace(&mut self.has_tried_to_link, true) {
            return;
        }
        let run = Run { number: self.session.options.first, ..Run::default() };
        self.build.prebuilt = match self.link(&self.build, &run, &self.words(&run)) {
            Some(Ok(prebuilt)) => Some(prebuilt),
            Some(Err(failed)) if self.is_search => self.link_without_vet(&run, &failed),
            _ => None,
        };
        if let Some((prebuilt, packages)) = self.build.prebuilt.as_ref().zip(self.session.checker.packages.as_ref()) {
            self.build.binaries = prebuilt.direct(packages);
        }
    }

    /// Repeats a build that has `failed`. Go reports a failure of `go vet` just as one of the compiler.
    fn link_without_vet(&mut self, run: &Run<'_>, failed: &Prebuilt) -> Option<Prebuilt> {
        let prebuilt = self.prebuild(&self.build, run)?;
        let broken = prebuilt.broken();
        let mut vetted = failed.broken().into_iter().filter(|(package, _)| broken.iter().all(|(it, _)| it != package));
        self.vet_failure = vetted.next().map(|(_, message)| message);
        Some(prebuilt)
    }

    /// Returns `None` if the command is not a plain `go test` or its build fails; it then reports its own errors.
    pub(super) fn prebuild(&self, build: &Build, run: &Run<'_>) -> Option<Prebuilt> {
        if !self.is_search {
            return self.link(build, run, &self.words(run))?.ok();
        }
        // The user's own `-vet` comes later, and wins.
        match self.link(build, run, &go::with_flag(&self.words(run), "-vet=off")?)? {
            Ok(prebuilt) => Some(prebuilt),
            Err(partial) => {
                let has_binaries = !partial.direct(self.session.checker.packages.as_ref()?).is_empty();
                (has_binaries && !partial.broken().is_empty()).then_some(partial)
            }
        }
    }

    /// Builds the command `words`, if it is a plain `go test`. The error has what a failed build has left.
    fn link(&self, build: &Build, run: &Run<'_>, words: &[OsString]) -> Option<Result<Prebuilt, Prebuilt>> {
        let overlay = self.build.overlay.as_ref()?;
        let is_direct = (build.is_simulated || run.binary.is_some()) && overlay.allows_direct(&self.session.command);
        let link = |source: &Source| Ok(self.link_once(source, words, is_direct));
        kept::with_source(&self.session, self.project.as_ref(), build.overlay.as_ref(), link).ok()?
    }

    fn link_once(&self, source: &Source, words: &[OsString], is_direct: bool) -> Option<Result<Prebuilt, Prebuilt>> {
        let (prebuilt, mut command) = Prebuilt::plan(source.overlay.as_ref(), words, is_direct)?;
        source.apply(&mut command);
        let _scratch = Scratch::apply(&mut command).disposable();
        command.stdin(Stdio::null());
        let job = Job::background(command, &self.session.signals).ok()?;
        let interrupt = || self.session.is_interrupted().then(|| job.kill());
        let status = || format!("compiling, packages done: {}", prebuilt.progress());
        self.session.options.observer.follow(&status, &mut || _ = wait(&job, interrupt));
        Some(if job.finish().ok()? == 0 { Ok(prebuilt) } else { Err(prebuilt) })
    }

    fn lacked_checks(&self) -> Lacked {
        let overlay = self.build.overlay.as_ref();
        overlay.map(|overlay| go::unchecked::of(&self.session.command, overlay)).unwrap_or_default()
    }

    pub(super) fn lacks_race_detector(&self) -> bool {
        self.lacked_checks().race_detector
    }

    /// Returns what the overlay lacks.
    pub(super) fn unsearched(&self) -> Vec<String> {
        self.build.overlay.as_ref().map(go::unchecked::of_overlay).unwrap_or_default()
    }

    pub(super) fn describe_vet_failure(&self) -> Option<String> {
        let first = match &self.rejection {
            Some(messages) => messages.0.lines().find(|line| compiler::is_go_error(line)).unwrap_or_default(),
            None => self.vet_failure.as_deref()?,
        };
        // The column and the names in the message may be those of the instrumented copy.
        let line = Vec::from_iter(first.split(':').take(2)).join(":");
        let place = if line.is_empty() { line } else { format!(" at {line}") };
        Some(format!("`go vet` fails{place}; until you fix that, `go test` and replays need -vet=off"))
    }
}
