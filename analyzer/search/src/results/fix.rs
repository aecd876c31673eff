//! Decides the answer of `confirm` from what the runs have shown.

mod facts;
pub(super) mod lines;
pub(super) mod reasons;

use std::path::PathBuf;
use std::time::Duration;

use peerscope_explore::schedule::Schedule;
use peerscope_run::Error;
use peerscope_run::launcher::detailed::When;
use peerscope_run::supervisor::ns;

use super::run::next::Next;
use super::text;
use crate::bugs::Bug;
use crate::campaign::Done;
use crate::compare::{Evidence, Known};
use crate::confirm::build::Version;
use crate::judge::doubt::{self};
use crate::judge::fix::{self, FixVerdict as Verdict, Remaining};
use crate::report::Style;
use crate::report::escape::Escaped;
use crate::results::Exit;
use crate::results::run::RunResults;
use crate::text::duration;

/// A failure of the new version.
pub struct NewFailure {
    pub cause: String,
    pub(super) results: RunResults,
    pub verdict: crate::Verdict,
    pub(super) folder: PathBuf,
    pub saved: Option<Schedule>,
    /// What the list of bugs needs of it, and then its number there.
    pub entry: Option<Bug>,
    pub bug: Option<u32>,
    /// Whether it is one of the old version's failures that were known before.
    pub is_known: bool,
    /// If not: whether the old version then showed it too.
    pub(crate) is_in_old: Option<bool>,
}

impl NewFailure {
    pub fn new(done: Done, version: &Version<'_>, values: When, is_known: bool) -> Result<NewFailure, Error> {
        let (session, folder) = (version.launcher.session(), done.folder.clone());
        let (saved, mut entry) = (done.to_any_saved(session)?, done.to_bug(session, &version.source_root)?);
        let (results, verdict) = RunResults::of_search(done, &version.launcher, values)?;
        if let Some(entry) = &mut entry {
            entry.details = text::written(|out| {
                writeln!(out, "{}", Escaped(verdict.cause()))?;
                text::fix::write_choice(out, verdict.deciding.as_ref(), &verdict.provocation)?;
                text::run::write(&results, Style::Plain, out, Some(&folder), false, &Next::default())
            });
        }
        Ok(NewFailure {
            cause: verdict.cause(),
            results,
            verdict,
            folder,
            saved,
            entry,
            bug: None,
            is_known,
            is_in_old: None,
        })
    }

    fn is_new(&self) -> bool {
        !self.is_known && self.is_in_old != Some(true)
    }
}

#[derive(Default)]
pub struct Answer {
    /// What the old and the new version are called.
    pub names: [String; 2],
    pub pause: Duration,
    /// How to get more runs.
    pub advice: String,
    /// Whether Go's race detector could show more, and has not run.
    pub(crate) may_be_data_race: bool,
    /// How much of the limit the runs have used.
    pub(crate) took: Duration,
    pub evidence: Evidence,
    /// The number and the cause of each open bug, and whether the command may run one of its tests.
    pub open: Vec<(u32, String, bool)>,
    /// What the change may cost or hide, even if it is a fix.
    pub(crate) costs: Vec<String>,
    pub failures: Vec<NewFailure>,
    pub is_interrupted: bool,
}

impl Answer {
    /// The failure of the new version that leads: one that is still there, and of those the one with the lowest number.
    pub(super) fn failure(&self) -> Option<&NewFailure> {
        self.failures.iter().min_by_key(|failure| {
            let (cause, bug) = self.subject(failure);
            (failure.is_new(), bug.unwrap_or(u32::MAX), cause)
        })
    }

    pub fn gone(&self) -> Vec<&Known> {
        fix::gone(&self.evidence).filter(|_| !self.is_interrupted).collect()
    }

    pub(super) fn verdict(&self) -> Verdict<'_> {
        let remaining = match self.failure() {
            None => Remaining::Nothing,
            Some(failure) if failure.is_new() => Remaining::OnlyNew,
            Some(_) => Remaining::Old,
        };
        fix::verdict(&self.evidence, remaining, self.is_interrupted)
    }

    pub fn exit(&self) -> Exit {
        match self.verdict() {
            Verdict::Fixed(_) => Exit::Clean,
            Verdict::StillFails | Verdict::FailsDifferently => Exit::Found,
            Verdict::NotShown(_) if self.is_interrupted => Exit::INTERRUPTED,
            Verdict::NotShown(_) => Exit::Unusable,
        }
    }

    /// Returns the bug that a failed run shows, with its number. A known one need not be the root cause of that run.
    fn subject<'a>(&'a self, failure: &'a NewFailure) -> (&'a str, Option<u32>) {
        let recurred = &self.evidence.recurred;
        match recurred.iter().find(|it| it.cause == failure.cause).or(recurred.first().filter(|_| failure.is_known)) {
            Some(known) => (&known.cause, known.saved.bug.or(failure.bug)),
            None => (&failure.cause, failure.bug),
        }
    }

    fn fixed(&self) -> &'static str {
        if self.gone().iter().any(|known| self.evidence.is_about_tests(known)) { "fixed in the test" } else { "fixed" }
    }

    /// The answer and its subject. If a bug is still there and another is gone, a second line says that.
    pub(super) fn first_lines(&self) -> Vec<(String, String)> {
        let name = |cause: &str, bug: Option<u32>| bug.map_or(cause.into(), |bug| format!("{cause} (bug {bug})"));
        let mut gone = self.gone();
        gone.sort_by_key(|known| (known.bug, &known.cause));
        let names = Vec::from_iter(gone.iter().map(|known| name(&known.cause, known.bug)));
        let fixed = (self.fixed().to_owned(), names.join(", and "));
        let Some(failure) = self.failure() else {
            return vec![if matches!(self.verdict(), Verdict::Fixed(_)) { fixed } else { self.headline() }];
        };
        let (cause, bug) = self.subject(failure);
        let mut lines = vec![(self.headline().0, name(cause, bug))];
        // A change that has broken something is not called a fix.
        let has_broken_nothing = !self.failures.iter().any(NewFailure::is_new);
        if !gone.is_empty() && has_broken_nothing && doubt::of(&self.evidence).is_none() {
            lines.push(fixed);
        }
        lines
    }

    /// The answer, and its subject or reason, as JSON has them.
    pub(super) fn headline(&self) -> (String, String) {
        let cause = self.failure().map(|failure| self.subject(failure).0.to_owned()).unwrap_or_default();
        match self.verdict() {
            Verdict::Fixed(known) => (self.fixed().into(), known.cause.clone()),
            Verdict::StillFails => ("still fails".into(), cause),
            Verdict::FailsDifferently => ("fails differently".into(), cause),
            Verdict::NotShown(why) => ("not shown".into(), reasons::text(why, &self.advice)),
        }
    }

    /// How the pause that breaks the test has changed, if either version needs one.
    pub(super) fn margins(&self) -> Option<String> {
        let time = |ms: f64| duration::format((ms * 1e6).round() as u64);
        let known = self.evidence.known.first()?;
        let old = known.deciding.as_ref()?.margin_ms;
        let new =
            self.failure().filter(|_| known.has_same_symptom).and_then(|it| it.verdict.deciding.as_ref()?.margin_ms);
        match (old, new) {
            (None, Some(new)) => Some(format!("narrowed: it needed no pause, and now needs a pause of {}", time(new))),
            (Some(old), Some(new)) => Some(format!("margin: {} before, and {} now", time(old), time(new))),
            (Some(old), None) if known.is_gone() && old < self.pause.as_secs_f64() * 1e3 => {
                Some(format!("margin: {} before, and at least {} now", time(old), duration::format(ns(self.pause))))
            }
            _ => None,
        }
    }

    /// The `but:` lines.
    pub(super) fn facts(&self) -> Vec<String> {
        [facts::of(&self.evidence), self.costs.clone()].concat()
    }
}

pub(super) fn title(known: &Known) -> &str {
    known.saved.failure().map_or("", |failure| &failure.title)
}
