//! Accepts failures, and recognizes them in later searches. A file covers one cause in one test, or in some of its rows.

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::schedule::{self, Sources};
use peerscope_run::go::subtests;
use peerscope_run::target::{Presence, Target};
use peerscope_run::{Error, Observer};

use crate::identity::{self, Owner};
use crate::results::search::{Found, Standing, Summary, grouping};
use crate::saved::{self, Saved};
use crate::schedules;

struct Accepted {
    file: String,
    aim: Aim,
    has_recurred: bool,
}

impl Accepted {
    fn new(file: String, schedule: &schedule::Schedule, sources: Sources<'_>) -> Accepted {
        Accepted { file, aim: Aim::new(schedule, sources, &Change::default()), has_recurred: false }
    }
}

/// Marks the failures that are among the `accepted` ones, and notes those of them that the search has not seen.
pub(crate) fn mark(summary: &mut Summary, accepted: &[Saved], target: &dyn Target) {
    let sources = schedules::sources(target.session().source_root());
    let mut all = Vec::from_iter(accepted.iter().map(|it| Accepted::new(it.name.clone(), &it.schedule, &sources)));
    for found in summary.tests.iter_mut().flat_map(|test| &mut test.failures) {
        if let Some(file) = covering(&mut all, found, &sources) {
            found.standing = Standing::Accepted(file);
        }
    }
    for Accepted { file, aim, .. } in all.into_iter().filter(|it| !it.has_recurred) {
        let runs: u64 =
            summary.tests.iter().filter(|it| identity::is_of_test(&aim, &it.id, target)).map(|it| it.runs).sum();
        match aim.test().filter(|test| target.presence(test) == Presence::Absent) {
            Some(test) => summary.gone.push((file, format!("there is no test {test}"))),
            None if runs > 0 => summary.gone.push((file, format!("it did not happen in {runs} runs"))),
            None => {}
        }
    }
}

/// Saves all failures as accepted.
pub(crate) fn accept_all(summary: &mut Summary, observer: &dyn Observer) -> Result<(), Error> {
    let root = summary.root().to_owned();
    let (sources, mut written) = (schedules::sources(Some(&root)), Vec::new());
    let failures = summary.tests.iter_mut().flat_map(|test| &mut test.failures);
    for found in failures.filter(|found| !matches!(found.standing, Standing::Accepted(_))) {
        if let Some(file) = covering(&mut written, found, &sources) {
            found.standing = Standing::Accepted(file);
        } else if let Some(failure) = described(found, &sources) {
            let schedule = found.saved.clone().with_failure(failure);
            let file = saved::accept(&root, &schedule)?;
            observer.note(&format!("accepted a failure as {file}; commit that file"));
            written.push(Accepted::new(file.clone(), &schedule, &sources));
            found.standing = Standing::Accepted(file);
        }
    }
    Ok(())
}

/// Returns the file that covers `found`, or one of those that together cover its rows.
fn covering(all: &mut [Accepted], found: &Found, sources: Sources<'_>) -> Option<String> {
    let new = described(found, sources)?;
    let (mut uncovered, mut file) = (scope(&new), None);
    for accepted in all {
        let Some(old) = &accepted.aim.failure else { continue };
        if Owner::of(old).is_in_other_package(&Owner::of(&new)) {
            continue;
        }
        let is_covered = |row: &&str| scope(old).iter().any(|outer| subtests::contains(outer, row));
        let choices = old.decided_by.as_deref().zip(new.decided_by.as_deref());
        let has_cause = found.run.verdict.is(&accepted.aim)
            || choices.is_some_and(|(old, new)| is_same_choice(old, new, found.run.verdict.provocation.lacked_time));
        if has_cause && scope(&new).iter().any(is_covered) {
            uncovered.retain(|row| !is_covered(row));
            accepted.has_recurred = true;
            file.get_or_insert_with(|| accepted.file.clone());
        }
    }
    file.filter(|_| uncovered.is_empty())
}

/// Compares two names of choices, such as "pause in Done: time.Sleep(d)".
///
/// An examination that ran out of time may not have reached the deciding line, so then the function must do.
fn is_same_choice(old: &str, new: &str, lacked_time: bool) -> bool {
    if lacked_time { old.split(": ").next() == new.split(": ").next() } else { old == new }
}

fn described(found: &Found, sources: Sources<'_>) -> Option<schedule::Failure> {
    let mut failure = found.saved.failure()?.clone();
    let test = failure.test.as_deref().unwrap_or_default();
    failure.rows = subtests::failed(&found.run.folder);
    failure.rows.retain(|row| row != test && subtests::contains(test, row));
    failure.decided_by = grouping::choice(&found.run.verdict, sources).map(|(_, name)| name);
    Some(failure)
}

/// Returns the names of the rows that have failed, or else that of the test.
fn scope(failure: &schedule::Failure) -> Vec<&str> {
    match &failure.rows[..] {
        [] => vec![failure.test.as_deref().unwrap_or_default()],
        rows => rows.iter().map(String::as_str).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::is_same_choice;

    #[test]
    fn an_unfinished_examination_needs_only_the_same_function() {
        let accepted = "pause in Done: time.Sleep(d)";
        assert!(is_same_choice(accepted, "pause in Done: done.Store(true)", true));
        assert!(!is_same_choice(accepted, "pause in Done: done.Store(true)", false));
        assert!(!is_same_choice(accepted, "pause in Close: time.Sleep(d)", true));
    }
}
