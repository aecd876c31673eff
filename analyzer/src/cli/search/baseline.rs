//! Finds out which failures of a search an older commit has too.

use super::summary::{Found, Standing, Summary};
use crate::cli::versions::Versions;
use crate::cli::{Failure, progress};
use crate::engine::comparison::Comparison;
use crate::runner::launcher::Launcher;

/// Marks the failures that the old one of the `versions` has too. `build` builds the working directory.
pub(super) fn mark(
    summary: &mut Summary,
    (versions, comparison): (&Versions, &Comparison),
    command: &[std::ffi::OsString],
    build: impl FnOnce() -> Result<Launcher, Failure>,
) -> Result<(), Failure> {
    let (revision, change) = (&versions.names[0], versions.change(&versions.old, summary.root()));
    let failures = summary.tests.iter_mut().flat_map(|test| &mut test.failures);
    let mut failures = Vec::from_iter(failures.filter(|found| found.standing == Standing::New));
    if failures.is_empty() || summary.is_interrupted {
        return Ok(());
    }
    if versions.new.is_empty() {
        failures.into_iter().for_each(|found| found.standing = Standing::Old(revision.clone()));
        return Ok(());
    }
    for found in &mut failures {
        found.changed_line = change.closest_line(&Vec::from_iter(found.lines()));
    }
    let back = change.reversed();
    progress::STDERR.note(&format!("building {revision}, to see whether it has these failures too"));
    let _entered = versions.enter("old", &versions.old, command)?;
    // The command may name a package that the change has added.
    let Ok(mut old) = build() else {
        summary
            .gaps
            .push(format!("whether {revision} has these failures, because it does not build with this command"));
        return Ok(());
    };
    let compare = |found: &mut Found| {
        if !old.session().is_interrupted() && comparison.has_failure(old.target(), &found.saved, &back)? {
            (found.standing, found.changed_line) = (Standing::Old(revision.clone()), None);
        }
        Ok(())
    };
    let result =
        progress::timed(&format!("trying the failures in {revision}"), || failures.into_iter().try_for_each(compare));
    old.release();
    result
}
