//! Accepts failures, and recognizes them in later searches. A file covers one cause in one test, or in some of its rows.

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::schedule::{self, Sources};
use peerscope_run::go::subtests;
use peerscope_run::target::{Presence, Target};
use peerscope_run::{Error, Observer};

use crate::identity::{self, Owner};
use crate::results::search::{Found, Standing, Summary, keys};
use crate::saved::{self, Saved};
use crate::schedules;

/// A failure that a file accepts.
struct Accepted {
    file: String,
    aim: Aim,
    has_recurred: bool,
}

impl Accepted {
    fn new(file: String, schedule: &schedule::Schedule, sources: Sources<'_>) -> Accepted {
        Accepted { file, aim: Aim::new(schedule, sources, &Change::default()), has_recurred: false }
    }

    /// Says why the file seems to be no longer needed, given that the search has not seen its failure.
    ///
    /// Returns `None` if the search says nothing about it, because its test has not run.
    fn why_gone(&self, summary: &Summary, target: &dyn Target) -> Option<String> {
        if let Some(test) = self.aim.test()
            && target.presence(test) == Presence::Absent
        {
            return Some(format!("there is no test {test}"));
        }
        let its_tests = summary.tests.iter().filter(|test| identity::is_of_test(&self.aim, &test.id, target));
        let runs: u64 = its_tests.map(|test| test.runs).sum();
        if runs > 0 { Some(format!("it did not happen in {runs} runs")) } else { None }
    }

    /// Whether the failure `found`, with the description `new`, has the accepted cause. It does not matter in which subtests it
    /// has happened.
    fn has_cause_of(&self, found: &Found, new: &schedule::Failure) -> bool {
        let Some(old) = &self.aim.failure else { return false };
        if Owner::of(old).is_in_other_package(&Owner::of(new)) {
            return false;
        }
        let verdict = &found.run.verdict;
        if verdict.is(&self.aim) {
            return true;
        }
        // One deciding choice, such as a pause at some line, can make several assertions fail.
        match (&old.decided_by, &new.decided_by) {
            (Some(old), Some(new)) => is_same_choice(old, new, verdict.provocation.lacked_time),
            _ => false,
        }
    }

    /// Whether the file applies to the test or subtest that is named `row`.
    fn covers(&self, row: &str) -> bool {
        let Some(failure) = &self.aim.failure else { return false };
        scope(failure).iter().any(|outer| subtests::contains(outer, row))
    }
}

/// Marks the failures that are among the `accepted` ones, and notes those of them that the search has not seen.
pub(super) fn mark(summary: &mut Summary, accepted: &[Saved], target: &dyn Target) {
    let sources = schedules::sources(target.session().source_root());
    let mut all =
        Vec::from_iter(accepted.iter().map(|saved| Accepted::new(saved.name.clone(), &saved.schedule, &sources)));
    for found in summary.tests.iter_mut().flat_map(|test| &mut test.failures) {
        if let Some(file) = covering(&mut all, found, &sources) {
            found.standing = Standing::Accepted(file);
        }
    }
    for accepted in all {
        if !accepted.has_recurred
            && let Some(why) = accepted.why_gone(summary, target)
        {
            summary.gone.push((accepted.file, why));
        }
    }
}

/// Saves all failures as accepted. A failure gets no file of its own if one that was just written covers it.
pub(super) fn accept_all(summary: &mut Summary, observer: &dyn Observer) -> Result<(), Error> {
    let root = summary.root().to_owned();
    let sources = schedules::sources(Some(&root));
    let mut written = Vec::new();
    for found in summary.tests.iter_mut().flat_map(|test| &mut test.failures) {
        if matches!(found.standing, Standing::Accepted(_)) {
            continue;
        }
        if let Some(file) = covering(&mut written, found, &sources) {
            found.standing = Standing::Accepted(file);
            continue;
        }
        let Some(failure) = described(found, &sources) else { continue };
        let schedule = found.saved.clone().with_failure(failure);
        let file = saved::accept(&root, &schedule)?;
        observer.note(&format!("accepted a failure as {file}; commit that file"));
        written.push(Accepted::new(file.clone(), &schedule, &sources));
        found.standing = Standing::Accepted(file);
    }
    Ok(())
}

/// Returns the first of the files that together accept `found` in all its rows, which are the subtests that have failed. Returns
/// `None` if any row is not accepted, or if `found` has no description of its failure.
///
/// It marks each accepted failure that covers any of the rows as one that has recurred.
fn covering(all: &mut [Accepted], found: &Found, sources: Sources<'_>) -> Option<String> {
    let failure = described(found, sources)?;
    let rows = scope(&failure);
    let mut uncovered = rows.clone();
    let mut first_file = None;
    for accepted in all {
        let applies = accepted.has_cause_of(found, &failure) && rows.iter().any(|row| accepted.covers(row));
        if !applies {
            continue;
        }
        accepted.has_recurred = true;
        uncovered.retain(|row| !accepted.covers(row));
        if first_file.is_none() {
            first_file = Some(accepted.file.clone());
        }
    }
    if uncovered.is_empty() { first_file } else { None }
}

/// Compares two names of choices, such as "pause in Done: time.Sleep(d)".
///
/// An examination that ran out of time may not have reached the deciding line, so then the function must do.
fn is_same_choice(old: &str, new: &str, lacked_time: bool) -> bool {
    if lacked_time { old.split(": ").next() == new.split(": ").next() } else { old == new }
}

/// Describes `found` as a file of an accepted failure does: with the subtests that have failed, and its deciding choice.
///
/// Returns `None` if its schedule does not say how it has failed.
fn described(found: &Found, sources: Sources<'_>) -> Option<schedule::Failure> {
    let mut failure = found.saved.failure()?.clone();
    let test = failure.test.as_deref().unwrap_or_default();
    failure.rows = subtests::failed(&found.run.folder);
    // The run may also list the test itself and other tests as failed. Only its subtests are rows.
    failure.rows.retain(|row| row != test && subtests::contains(test, row));
    failure.decided_by = keys::choice(&found.run.verdict, sources).map(|choice| choice.name);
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
