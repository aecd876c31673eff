//! Connects a search with the project's list of open bugs.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;
use std::path::PathBuf;
use std::sync::Mutex;

use peerscope_run::session::Session;
use peerscope_run::target::{Target, TestId};
use peerscope_run::{Error, Observer};

use crate::bugs::{self, List, Occurrence, Revision};
use crate::parallel::lock;
use crate::report::escape::clip;
use crate::results::search::{Found, Standing, Summary, Test, grouping};
use crate::results::text;
use crate::saved::{self, Saved};
use crate::suite::OnFailure;
use crate::{identity, schedules};

/// Returns the failures of the open bugs in these `tests`. `options` is a key of what decides whether a failure counts.
pub fn failures(target: &dyn Target, tests: &[TestId], options: &str) -> Result<Vec<Saved>, Error> {
    let Some(root) = target.session().source_root() else { return Ok(Vec::new()) };
    let list = List::load(root, target.session().options.observer)?;
    let mut all = bugs::failures_in(&list.open(), target, root)?;
    all.retain(|(saved, failure)| {
        let name = failure.test().unwrap_or_default();
        let has_it = |test: &TestId| {
            let has_name = test.name.is_none() || test.name.as_deref() == name.split('/').next();
            has_name && identity::is_in_package_of(saved.schedule.failure(), test, target)
        };
        failure.options.as_ref().is_none_or(|it| it == options) && tests.iter().any(has_it)
    });
    Ok(all.into_iter().map(|(saved, _)| saved).collect())
}

/// Returns a function that prints a line for the first failure of each bug.
pub(crate) fn announcer(session: &Session, open: &[Saved], accepted: &[Saved]) -> Box<OnFailure> {
    let numbers = Vec::from_iter(saved::aims(open, session).into_iter().zip(open.iter().map(|it| it.bug)));
    let (accepted, root) = (saved::aims(accepted, session), session.source_root().map(PathBuf::from));
    let observer = session.options.observer;
    let seen = Mutex::new(BTreeSet::new());
    Box::new(move |test, verdict| {
        let mut seen = lock(&seen);
        if !seen.insert(format!("{test:?} {}", verdict.cause())) || accepted.iter().any(|aim| verdict.is(aim)) {
            return;
        }
        let number = numbers.iter().find_map(|(aim, number)| number.filter(|_| verdict.is(aim)));
        let again = number.map(|number| format!(" bug {number} again"));
        let mut names = grouping::names(test, verdict, &schedules::sources(root.as_deref()));
        names.extend(again.clone());
        if !names.iter().any(|name| seen.contains(name)) {
            let choice = verdict.deciding.as_ref().filter(|_| !verdict.is_proved());
            let proved = verdict.lost_write().map(|write| &write.text).or(choice.map(|choice| &choice.text));
            let cause = proved.cloned().unwrap_or_else(|| verdict.cause());
            observer.note(&format!("found{}: {} [{test}]", again.unwrap_or_default(), clip(&cause, 300)));
        }
        seen.extend(names);
    })
}

/// Adds the bugs of a search of this `revision` to the list. If it `uses_numbers`, they get those of the list.
pub fn update(
    summary: &mut Summary,
    revision: Option<&Revision>,
    options: &str,
    circumstances: &str,
    uses_numbers: bool,
    observer: &dyn Observer,
) -> Result<(), Error> {
    let Some(root) = summary.source_root.clone() else { return Ok(()) };
    let runs = List::runs(&root)?;
    List::update(&root, observer, |list| {
        let bugs = grouping::of(summary);
        let numbers = list.add(&root, bugs.iter().map(|bug| entry(bug, options, circumstances)).collect(), revision);
        let by_folder = BTreeMap::from_iter(bugs.iter().map(|bug| bug.first().1.run.folder.clone()).zip(&numbers));
        for (bug, number) in bugs.into_iter().zip(numbers.iter().copied()) {
            if let Err(error) = runs.keep(number, &bug.first().1.run.folder) {
                observer.note(&format!("the run of bug {number} was not kept: {error}"));
            }
            let details =
                text::written(|out| text::search::write_details(summary, &grouping::Bug { number, ..bug }, out));
            list.get(number).into_iter().for_each(|it| it.details.clone_from(&details));
        }
        let mut seen = numbers.clone();
        let failures = summary.tests.iter_mut().flat_map(|test| iter::repeat(&test.id).zip(&mut test.failures));
        for (test, found) in failures {
            let occurrence = Occurrence {
                package: test.package.clone(),
                ..Occurrence::new(&found.root, &found.saved, &found.origin)
            };
            found.number = by_folder.get(&found.run.folder).filter(|_| uses_numbers).map(|it| **it);
            if found.standing != Standing::New
                && let Some(number) = list.number_of(&occurrence)
                && let Some(bug) = list.get(number).filter(|_| !numbers.contains(&number))
            {
                bug.is_closed |= matches!(found.standing, Standing::Accepted(_));
                seen.push(number);
            }
        }
        for number in BTreeSet::from_iter(&summary.tried).into_iter().filter(|it| !seen.contains(it)) {
            let Some(bug) = list.get(*number) else { continue };
            let own = summary.tests.iter().filter(|test| bug.failures.iter().any(|it| it.is_of(&test.id)));
            bug.runs_since = own.map(|test| test.runs).fold(bug.runs_since, u64::saturating_add);
            summary.missed.push(bug.clone());
        }
    })
}

fn entry(bug: &grouping::Bug<'_>, options: &str, circumstances: &str) -> bugs::Bug {
    let occurrence = |(test, found): &(&Test, &Found)| {
        let (verdict, mut saved) = (&found.run.verdict, found.saved.clone());
        if let Some(mut failure) = saved.failure().cloned() {
            failure.decided_by = grouping::choice(verdict, &schedules::sources(Some(&found.root))).map(|it| it.1);
            saved = saved.with_failure(failure);
        }
        Occurrence {
            package: test.id.package.clone(),
            options: verdict.provocation.has_faults.then(|| options.into()),
            examination: Some(test.sightings.examination(verdict)),
            circumstances: Some(circumstances.into()),
            ..Occurrence::new(&found.root, &saved, &found.origin)
        }
    };
    // The steps of a scenario bring about their failure with most seeds.
    let time_per_failure = |(test, found): &(&Test, &Found)| {
        let runs = if test.is_scenario { 2.0 } else { test.sightings.runs_per_failure(&found.run.verdict) };
        test.spent.mul_f64(runs / test.runs.max(1) as f64)
    };
    let mut failures = bug.failures.clone();
    failures.sort_by_key(time_per_failure);
    let failures = failures.iter().map(occurrence).collect();
    let verdict = &bug.first().1.run.verdict;
    let cause = verdict.lost_write().map_or_else(|| verdict.cause(), |write| write.text.clone());
    bugs::Bug { cause, group: bug.group(), failures, ..bugs::Bug::default() }
}
