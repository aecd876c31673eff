//! Finds out which failures of a search are not new: those that were accepted, and those that an older commit has too.

use super::summary::{Found, Standing, Summary};
use crate::cli::versions::Versions;
use crate::cli::{Failure, progress};
use crate::engine::comparison::Comparison;
use crate::engine::saved::{self, Saved};
use crate::engine::schedules;
use crate::explore::aim::Aim;
use crate::explore::change::Change;
use crate::runner::launcher::Launcher;
use crate::runner::target::{Presence, Target};

/// Marks the failures that are among the `accepted` ones, and notes those of them that the search has not seen.
pub(super) fn match_accepted(summary: &mut Summary, accepted: &[Saved], target: &dyn Target) {
    let sources = schedules::sources(target.session().source_root());
    for Saved { name, schedule, .. } in accepted {
        let (aim, mut runs, mut has_recurred) = (Aim::new(schedule, &sources, &Change::default()), 0, false);
        // A failure of a Go subtest also shows in the runs of its test, and the reverse.
        let top = |name: Option<&str>| name.and_then(|name| name.split('/').next()).map(str::to_owned);
        for test in summary.tests.iter_mut().filter(|test| top(test.id.name.as_deref()) == top(aim.test())) {
            runs += if test.id.name.as_deref() == aim.test() { test.runs } else { 0 };
            for found in test.failures.iter_mut().filter(|found| found.run.verdict.is(&aim)) {
                (found.standing, has_recurred) = (Standing::Accepted(name.clone()), true);
            }
        }
        match aim.test().filter(|test| target.presence(test) == Presence::Absent) {
            Some(test) => summary.gone.push((name.clone(), format!("there is no test {test}"))),
            None if runs > 0 && !has_recurred => {
                summary.gone.push((name.clone(), format!("it did not happen in {runs} runs")))
            }
            None => {}
        }
    }
}

/// Saves all failures as accepted.
pub(super) fn accept(summary: &mut Summary) -> Result<(), Failure> {
    let root = summary.root().to_owned();
    let failures = summary.tests.iter_mut().flat_map(|test| &mut test.failures);
    for found in failures.filter(|found| !matches!(found.standing, Standing::Accepted(_))) {
        let file = saved::accept(&root, &found.saved)?;
        progress::STDERR.note(&format!("accepted a failure as {file}; commit that file"));
        found.standing = Standing::Accepted(file);
    }
    Ok(())
}

/// Marks the failures that the old one of the `versions` has too. `build` builds the working directory.
pub(super) fn match_old(
    summary: &mut Summary,
    (versions, comparison): (&Versions, &Comparison),
    build: impl FnOnce() -> Result<Launcher, Failure>,
) -> Result<(), Failure> {
    let (revision, back) = (&versions.names[0], versions.change(&versions.old, summary.root()).reversed());
    let failures = summary.tests.iter_mut().flat_map(|test| &mut test.failures);
    let failures = Vec::from_iter(failures.filter(|found| found.standing == Standing::New));
    if failures.is_empty() || summary.is_interrupted {
        return Ok(());
    }
    progress::STDERR.note(&format!("building {revision}, to see whether it has these failures too"));
    let _entered = versions.enter("old", &versions.old)?;
    // The command may name a package that the change has added.
    let Ok(mut old) = build() else {
        summary
            .gaps
            .push(format!("whether {revision} has these failures, because it does not build with this command"));
        return Ok(());
    };
    let compare = |found: &mut Found| {
        if !old.session().is_interrupted() && comparison.has_failure(old.target(), &found.saved, &back)? {
            found.standing = Standing::Old(revision.clone());
        }
        Ok(())
    };
    let result =
        progress::timed(&format!("trying the failures in {revision}"), || failures.into_iter().try_for_each(compare));
    old.release();
    result
}
