//! Decides the answer of `confirm` from what the runs have shown.

mod facts;
pub(super) mod lines;
pub(super) mod reasons;

use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_explore::schedule::Schedule;
use peerscope_run::supervisor::ns;
use peerscope_trace::text::duration;

use self::lines::State;
use super::Exit;
use super::run::RunResults;
use crate::Verdict;
use crate::bugs::Bug;
use crate::compare::{Evidence, Known, Recurred};
use crate::judge::doubt;
use crate::judge::fix::{self, FixVerdict, Remaining};

/// A failure of the new version.
pub struct NewFailure {
    pub cause: String,
    pub(super) results: RunResults,
    pub verdict: Verdict,
    pub(crate) folder: PathBuf,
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
    /// Whether the change may have brought it in, because nothing shows it in the old version.
    pub(super) fn is_new(&self) -> bool {
        !self.is_known && self.is_in_old != Some(true)
    }
}

/// The first line of the report or a part of it, such as "fixed: data-race at a.go:7".
pub(super) struct Headline {
    /// Such as "fixed" or "not shown".
    pub(super) result: &'static str,
    /// The bug that it is about, or the reason for the result.
    pub(super) subject: String,
}

/// The bug that a failed run shows.
struct Subject<'a> {
    cause: &'a str,
    /// Its number in the project's list.
    bug: Option<u32>,
}

/// The results of `confirm`.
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
    /// Returns the failure of the new version that the report begins with, or `None` if it has not failed.
    ///
    /// One that the old version has too comes before a new one, and then the lowest bug number decides.
    pub(super) fn failure(&self) -> Option<&NewFailure> {
        self.failures.iter().min_by_key(|failure| {
            let Subject { cause, bug } = self.subject(failure);
            (failure.is_new(), bug.unwrap_or(u32::MAX), cause)
        })
    }

    /// Returns the run of the failure that the report begins with.
    pub fn failed_run(&self) -> Option<&Path> {
        self.failure().map(|failure| &*failure.folder)
    }

    /// Returns the failures of the old version that the runs show to be gone. An interrupted comparison shows none.
    pub fn gone(&self) -> Vec<&Known> {
        if self.is_interrupted { Vec::new() } else { fix::gone(&self.evidence).collect() }
    }

    /// Decides whether the change is a fix.
    pub(super) fn verdict(&self) -> FixVerdict<'_> {
        let remaining = match self.failure() {
            None => Remaining::Nothing,
            Some(failure) if failure.is_new() => Remaining::OnlyNew,
            Some(_) => Remaining::Old,
        };
        fix::verdict(&self.evidence, remaining, self.is_interrupted)
    }

    /// Returns the exit status of `confirm`.
    pub fn exit(&self) -> Exit {
        match self.verdict() {
            FixVerdict::Fixed(_) => Exit::Clean,
            FixVerdict::StillFails | FixVerdict::FailsDifferently => Exit::Found,
            FixVerdict::NotShown(_) if self.is_interrupted => Exit::INTERRUPTED,
            FixVerdict::NotShown(_) => Exit::Unusable,
        }
    }

    /// Returns the bug that the run of `failure` shows. A known one need not be the root cause of that run.
    fn subject<'a>(&'a self, failure: &'a NewFailure) -> Subject<'a> {
        // A bug that has recurred only beside another root cause has no run of its own. Any run of a known failure stands for
        // it.
        let lacks_own_run =
            |recurred: &Recurred| self.failures.iter().all(|failed_run| failed_run.cause != recurred.cause);
        let is_root = |recurred: &Recurred| recurred.cause == failure.cause;
        let is_shown = |recurred: &&Recurred| is_root(recurred) || (failure.is_known && lacks_own_run(recurred));
        // The number of the run is that of its root cause.
        let number = |recurred: &Recurred| match recurred.saved.bug {
            None if is_root(recurred) => failure.bug,
            saved => saved,
        };
        let rank = |recurred: &&Recurred| (number(recurred).unwrap_or(u32::MAX), !is_root(recurred));
        match self.evidence.recurred.iter().filter(is_shown).min_by_key(rank) {
            Some(recurred) => Subject { cause: &recurred.cause, bug: number(recurred) },
            None => Subject { cause: &failure.cause, bug: failure.bug },
        }
    }

    /// Returns the words for a fix, which say whether it is one of a test.
    fn words_for_fix(&self) -> &'static str {
        let is_in_test = self.gone().iter().any(|known| self.evidence.is_about_tests(known));
        if is_in_test { "fixed in the test" } else { "fixed" }
    }

    /// Returns the parts of the first line of a report. If a bug is gone, they also name what remains.
    pub(super) fn first_line(&self) -> Vec<Headline> {
        let not_known = lines::numbers(self, State::NotKnown);
        let mut named_bug = None;
        let mut parts = Vec::new();
        if let Some(failure) = self.failure() {
            let Subject { cause, bug } = self.subject(failure);
            named_bug = bug;
            parts.push(Headline { result: self.headline().result, subject: with_number(cause, bug) });
        } else if matches!(self.verdict(), FixVerdict::NotShown(_)) {
            parts.push(self.headline());
            // Without another open bug, the doubt may concern the very bug of which one symptom is gone.
            if not_known.is_empty() {
                return parts;
            }
        }
        if self.gone().is_empty() {
            return parts;
        }

        if self.is_repair() {
            parts.insert(0, Headline { result: self.words_for_fix(), subject: self.names_of_gone() });
        } else {
            parts.push(Headline { result: "gone", subject: self.names_of_gone() });
        }
        for (state, result) in [(State::StillThere, "also there"), (State::New, "new"), (State::NotKnown, "not known")]
        {
            let mut numbers = lines::numbers(self, state);
            numbers.retain(|number| Some(*number) != named_bug);
            if !numbers.is_empty() {
                parts.push(Headline { result, subject: list_of_bugs(&numbers) });
            }
        }
        parts
    }

    /// Whether the change is called a fix of some bug. It is not if it may have broken something, or if the comparison as a
    /// whole is in doubt.
    pub(super) fn is_repair(&self) -> bool {
        let has_broken_nothing = !self.failures.iter().any(NewFailure::is_new);
        !self.gone().is_empty() && has_broken_nothing && doubt::of(&self.evidence).is_none()
    }

    /// Names all bugs that are gone.
    fn names_of_gone(&self) -> String {
        let mut gone = self.gone();
        gone.sort_by_key(|known| (known.bug, &known.cause));
        Vec::from_iter(gone.iter().map(|known| with_number(&known.cause, known.bug))).join(", and ")
    }

    /// Returns the answer as JSON has it: with one bug, and without its number.
    pub(super) fn headline(&self) -> Headline {
        let cause = self.failure().map_or("", |failure| self.subject(failure).cause);
        match self.verdict() {
            FixVerdict::Fixed(known) => Headline { result: self.words_for_fix(), subject: known.cause.clone() },
            FixVerdict::StillFails => Headline { result: "still fails", subject: cause.into() },
            FixVerdict::FailsDifferently => Headline { result: "fails differently", subject: cause.into() },
            FixVerdict::NotShown(why) => Headline { result: "not shown", subject: reasons::text(why, &self.advice) },
        }
    }

    /// Says how the margin has changed, which is the shortest pause that breaks the test, if either version needs a pause.
    ///
    /// It is about the first known failure. Returns `None` if the old version has no deciding choice, or if the runs give
    /// nothing to compare.
    pub(super) fn margins(&self) -> Option<String> {
        let known = self.evidence.known.first()?;
        let old_ms = known.deciding.as_ref()?.margin_ms;
        // The margin of another symptom cannot be compared.
        let same_failure = if known.has_same_symptom { self.failure() } else { None };
        let new_choice = same_failure.and_then(|failure| failure.verdict.deciding.as_ref());
        let new_ms = new_choice.and_then(|choice| choice.margin_ms);
        let longest_tried_ms = self.pause.as_secs_f64() * 1e3;

        let time = |ms: f64| duration::format((ms * 1e6).round() as u64);
        match (old_ms, new_ms) {
            (None, Some(new)) => {
                let remedy = "synchronize the tasks instead of relying on time";
                Some(format!("narrowed: it needed no pause, and now needs a pause of {}; {remedy}", time(new)))
            }
            (Some(old), Some(new)) => Some(format!("margin: {} before, and {} now", time(old), time(new))),
            // The failure is gone with all pauses that were tried. That is news only if those are longer than the old margin.
            (Some(old), None) if known.is_gone() && old < longest_tried_ms => {
                Some(format!("margin: {} before, and at least {} now", time(old), duration::format(ns(self.pause))))
            }
            _ => None,
        }
    }

    /// Returns what the change may cost or hide. The text report prints each after `but:`.
    pub(super) fn facts(&self) -> Vec<String> {
        [facts::of(&self.evidence), self.costs.clone()].concat()
    }
}

/// Returns the `cause` of a bug, with its number in the project's list if it has one.
fn with_number(cause: &str, bug: Option<u32>) -> String {
    match bug {
        Some(number) => format!("{cause} (bug {number})"),
        None => cause.into(),
    }
}

/// Returns a text such as "bug 2" or "bugs 2, 3".
fn list_of_bugs(numbers: &[u32]) -> String {
    let noun = if numbers.len() == 1 { "bug" } else { "bugs" };
    format!("{noun} {}", Vec::from_iter(numbers.iter().map(u32::to_string)).join(", "))
}

/// Returns the message of a failure of the old version.
pub(super) fn title(known: &Known) -> &str {
    known.saved.failure().map_or("", |failure| &failure.title)
}
