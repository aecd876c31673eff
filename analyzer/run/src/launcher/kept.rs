//! Builds the version of the source that a search has kept, whatever the working tree has by now.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::SystemTime;

use crate::Error;
use crate::go::{Overlay, Project};
use crate::place::Place;
use crate::program::Program;
use crate::session::Session;
use crate::session::snapshot::{ATTEMPTS, Built, Language, Snapshot};

/// Returns where the source of a `program` is, which has just been built.
pub(super) fn inputs_of(program: &Program) -> Option<Built> {
    let (language, roots) = match program {
        Program::Go(_, overlay) => (Language::Go, overlay.source_directories()),
        Program::Simulated(suite) => (Language::Rust, Vec::from_iter(suite.graph.0.keys().cloned())),
        Program::Plain => return None,
    };
    Some(Built { language, roots, time: SystemTime::now() })
}

/// Calls `build` until no file has changed during the call, and keeps that version.
pub(super) fn prepare(build: impl Fn() -> Result<Program, Error>) -> Result<(Program, Option<Snapshot>), Error> {
    let (mut previous, mut builds) = (None, 0);
    loop {
        let begin = SystemTime::now();
        let program = build()?;
        let Some(built) = inputs_of(&program) else { return Ok((program, None)) };
        let mut snapshot = Snapshot::take(built.language, &built.roots)?;
        builds += 1;
        snapshot.unstable = snapshot.written_since(begin, previous.take().as_ref()).map(PathBuf::from);
        if snapshot.unstable.is_none() || builds == ATTEMPTS {
            return Ok((program, Some(snapshot.pin())));
        }
        previous = Some(snapshot);
    }
}

fn keeps_changing(file: Option<&PathBuf>) -> Error {
    let latest = file.map(|it| format!(", most recently {}", it.display())).unwrap_or_default();
    Error::Other(format!(
        "the source changed during {ATTEMPTS} builds in a row{latest}; stop what writes it, and search again"
    ))
}

/// Calls `build` with the Go overlay that undoes the edits so far, if there are any. Calls it again if another file has
/// changed in the meantime, because that result may be of two versions.
pub(super) fn undoing_edits<R>(
    session: &Session,
    mut build: impl FnMut(Option<PathBuf>) -> Result<R, Error>,
) -> Result<R, Error> {
    let Some(snapshot) = &session.snapshot else { return build(None) };
    let (mut touched, mut further) = (snapshot.touched(), BTreeSet::new());
    for _ in 0..ATTEMPTS {
        let result = build(if touched.is_empty() { None } else { Some(snapshot.go_overlay(&touched)?) });
        further = &snapshot.touched() - &touched;
        if further.is_empty() {
            return result;
        }
        touched.extend(further.iter().cloned());
    }
    Err(keeps_changing(further.first()))
}

/// What a `go` command needs in order to build the kept version.
pub(super) struct Source {
    pub(super) overlay: Option<Overlay>,
    /// `GOFLAGS`, for a build without instrumentation.
    flags: Option<String>,
}

impl Source {
    /// For a command that builds nothing, or a working tree without edits.
    pub(super) fn unchanged(overlay: Option<&Overlay>) -> Source {
        Source { overlay: overlay.cloned(), flags: None }
    }

    pub(super) fn apply(&self, command: &mut Command) {
        command.envs(self.flags.iter().map(|flags| ("GOFLAGS", flags)));
    }
}

/// As [`undoing_edits`], for a build that is instrumented like `overlay`.
pub(super) fn with_source<R>(
    session: &Session,
    project: Option<&Project>,
    overlay: Option<&Overlay>,
    mut build: impl FnMut(&Source) -> Result<R, Error>,
) -> Result<R, Error> {
    undoing_edits(session, |kept| {
        let mut source = Source::unchanged(overlay);
        if let Some((project, kept)) = project.zip(kept) {
            match overlay {
                Some(like) => {
                    let (settings, observer) = (&session.checker.settings, session.options.observer);
                    source.overlay = Some(project.restored(Some(kept)).instrument_like(like, settings, observer)?);
                }
                None => source.flags = Some(format!("{} \"-overlay={}\"", project.inherited_flags(), kept.display())),
            }
        }
        build(&source)
    })
}

/// Makes each call of `attempt` first remove the files that the previous one has left in `place`.
pub(super) fn afresh<R>(place: &Place, attempt: impl Fn(&Source) -> R) -> impl FnMut(&Source) -> R {
    let files = || BTreeSet::from_iter(fs::read_dir(place.path()).into_iter().flatten().flatten().map(|it| it.path()));
    let before = files();
    move |source| {
        files().difference(&before).for_each(|file| _ = fs::remove_file(file));
        attempt(source)
    }
}
