//! Decides the answer of `confirm` from what the runs have shown, and writes it as text, JSON or Markdown.

mod facts;
mod lines;

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

use peerscope_analyzer::report::escape::{Escaped, clip, quoted};
use peerscope_analyzer::report::{self, duration, markdown, twin};
use peerscope_explore::evidence::{self, Count};
use peerscope_explore::schedule::Schedule;
use peerscope_run::supervisor::ns;
use peerscope_search::Provocation;
use peerscope_search::bugs::Bug;
use peerscope_search::campaign::Done;
use peerscope_search::compare::{Evidence, Known, Recurred};
use peerscope_search::judge::doubt::{self, FixDoubt};
use peerscope_search::judge::fix::{self, FixVerdict as Verdict, Remaining};
use serde_json::json;

use super::build::Version;
use super::reasons;
use crate::cli::args::launch::When;
use crate::cli::results::Results;
use crate::cli::{Exit, Failure, output};

/// A failure of the new version.
pub(super) struct NewFailure {
    pub(super) cause: String,
    results: Results,
    pub(super) verdict: peerscope_search::Verdict,
    folder: PathBuf,
    pub(super) saved: Option<Schedule>,
    /// What the list of bugs needs of it, and then its number there.
    pub(super) entry: Option<Bug>,
    pub(super) bug: Option<u32>,
    /// Whether it is one of the old version's failures that were known before.
    pub(super) is_known: bool,
    /// If not: whether the old version then showed it too.
    pub(super) is_in_old: Option<bool>,
}

impl NewFailure {
    pub(super) fn new(done: Done, version: &Version<'_>, values: When, is_known: bool) -> Result<NewFailure, Failure> {
        let (session, folder) = (version.launcher.session(), done.folder.clone());
        let (saved, mut entry) = (done.to_any_saved(session)?, done.to_bug(session, &version.source_root)?);
        let (results, verdict) = Results::of_search(done, &version.launcher, values)?;
        if let Some(entry) = &mut entry {
            entry.details = output::plain(|out| {
                writeln!(out, "{}", Escaped(verdict.cause()))?;
                write_choice(out, verdict.deciding.as_ref(), &verdict.provocation)?;
                results.write(out, Some(&folder), false)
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
pub(super) struct Answer {
    /// What the old and the new version are called.
    pub(super) names: [String; 2],
    pub(super) pause: Duration,
    /// How to get more runs.
    pub(super) advice: String,
    /// Whether Go's race detector could show more, and has not run.
    pub(super) may_be_data_race: bool,
    /// How much of the limit the runs have used.
    pub(super) took: Duration,
    pub(super) evidence: Evidence,
    /// The number and the cause of each open bug, and whether the command may run one of its tests.
    pub(super) open: Vec<(u32, String, bool)>,
    /// What the change may cost or hide, even if it is a fix.
    pub(super) costs: Vec<String>,
    pub(super) failures: Vec<NewFailure>,
    pub(super) is_interrupted: bool,
}

impl Answer {
    /// The failure of the new version that leads: one that is still there, and of those the one with the lowest number.
    fn failure(&self) -> Option<&NewFailure> {
        self.failures.iter().min_by_key(|failure| {
            let (cause, bug) = self.subject(failure);
            (failure.is_new(), bug.unwrap_or(u32::MAX), cause)
        })
    }

    pub(super) fn gone(&self) -> Vec<&Known> {
        fix::gone(&self.evidence).filter(|_| !self.is_interrupted).collect()
    }

    fn verdict(&self) -> Verdict<'_> {
        let remaining = match self.failure() {
            None => Remaining::Nothing,
            Some(failure) if failure.is_new() => Remaining::OnlyNew,
            Some(_) => Remaining::Old,
        };
        fix::verdict(&self.evidence, remaining, self.is_interrupted)
    }

    pub(super) fn exit(&self) -> Exit {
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
    fn first_lines(&self) -> Vec<(String, String)> {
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
    fn headline(&self) -> (String, String) {
        let cause = self.failure().map(|failure| self.subject(failure).0.to_owned()).unwrap_or_default();
        match self.verdict() {
            Verdict::Fixed(known) => (self.fixed().into(), known.cause.clone()),
            Verdict::StillFails => ("still fails".into(), cause),
            Verdict::FailsDifferently => ("fails differently".into(), cause),
            Verdict::NotShown(why) => ("not shown".into(), reasons::text(why, &self.advice)),
        }
    }

    /// How the pause that breaks the test has changed, if either version needs one.
    fn margins(&self) -> Option<String> {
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
    fn facts(&self) -> Vec<String> {
        [facts::of(&self.evidence), self.costs.clone()].concat()
    }

    /// A line for each bug, and what the runs say about the change as a whole.
    fn write_evidence(&self, out: &mut dyn Write) -> io::Result<()> {
        lines::of(self).iter().try_for_each(|line| writeln!(out, "  {}", Escaped(clip(&line.to_string(), 600))))?;
        if matches!(self.verdict(), Verdict::Fixed(_)) && self.evidence.suite_runs > 0 {
            writeln!(
                out,
                "  A search of the selected tests found no failure in {} further runs.",
                self.evidence.suite_runs
            )?;
        }
        self.margins().iter().try_for_each(|margins| writeln!(out, "  {margins}"))?;
        for cost in self.facts() {
            let mut lines = cost.lines().map(|line| Escaped(clip(line, 300)));
            lines.next().iter().try_for_each(|first| writeln!(out, "  but: {first}"))?;
            lines.try_for_each(|line| writeln!(out, "       {line}"))?;
        }
        if matches!(self.verdict(), Verdict::NotShown(FixDoubt::OldVersionPasses { runs: 1.. })) {
            for way in reasons::what_would_show_it(self.may_be_data_race) {
                writeln!(out, "  next: {way}")?;
            }
        }
        writeln!(out, "  old version: {}; new version: {}", Escaped(&self.names[0]), Escaped(&self.names[1]))?;
        self.evidence.notes.iter().try_for_each(|note| writeln!(out, "  note: {}", Escaped(note)))
    }

    fn write_old(&self, out: &mut dyn Write) -> io::Result<()> {
        for known in &self.evidence.known {
            writeln!(out, "\nin the old version: {}", Escaped(&known.cause))?;
            writeln!(out, "  {}", Escaped(clip(title(known), 600)))?;
            write_choice(out, known.deciding.as_ref(), &known.provocation)?;
        }
        Ok(())
    }

    /// The short form is for a terminal. It has one finding at most.
    pub(super) fn write_text(&self, out: &mut dyn Write, is_short: bool) -> io::Result<()> {
        for (answer, subject) in self.first_lines() {
            writeln!(out, "{answer}: {}", Escaped(subject))?;
        }
        self.write_evidence(out)?;
        if !is_short || self.evidence.known.iter().any(|known| known.bug.is_none()) {
            self.write_old(out)?;
        }
        if let Some(NewFailure { cause, results, verdict, folder, bug, .. }) = self.failure() {
            // The reader is working on the bug that is gone, and has seen the report of this one.
            if let Some(bug) = bug.filter(|_| is_short && self.first_lines().len() > 1) {
                return writeln!(out, "all details of a bug: peerscope bugs {bug}");
            }
            writeln!(out, "\nin the new version: {}", Escaped(cause))?;
            write_choice(out, verdict.deciding.as_ref(), &verdict.provocation)?;
            results.write_cause(out, folder, verdict)?;
            verdict.replay.iter().try_for_each(|replay| replay.write(out, ""))?;
            writeln!(out, "next: peerscope view {}", quoted(folder))?;
        }
        self.write_excused(out)
    }

    fn write_excused(&self, out: &mut dyn Write) -> io::Result<()> {
        if !self.evidence.others.excused.is_empty() {
            let version = if self.evidence.known.is_empty() { "old" } else { "new" };
            writeln!(
                out,
                "\nThe search's own delays can explain these failures of the {version} version, so they do not count."
            )?;
        }
        self.evidence.others.write_excused(out)
    }

    pub(super) fn write_markdown(&self, out: &mut dyn Write) -> io::Result<()> {
        for (answer, subject) in self.first_lines().iter().take(1) {
            writeln!(out, "# {answer}: {}\n", markdown::code(subject))?;
        }
        markdown::block(out, "text", |out| self.write_evidence(out).and_then(|()| self.write_old(out)))?;
        if let Some(NewFailure { results, verdict, folder, .. }) = self.failure() {
            writeln!(out, "## The failure of the new version\n")?;
            markdown::block(out, "text", |out| write_choice(out, verdict.deciding.as_ref(), &verdict.provocation))?;
            results.write_markdown(out, Some(folder))?;
        }
        markdown::block(out, "text", |out| self.write_excused(out))
    }

    pub(super) fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
        // Scripts know four answers, and take `fixed` to mean that nothing fails.
        let (answer, subject) = match (self.verdict(), self.headline()) {
            (Verdict::Fixed(_), (_, subject)) => ("fixed".into(), subject),
            (_, headline) => headline,
        };
        let known = self.evidence.known.iter().map(|known| {
            json!({
                "cause": known.cause, "title": title(known), "delays": known.provocation.delays,
                "old": known.old.same, "new": known.new.same, "recurred": known.has_recurred,
                "saved": known.saved.to_text(), "choice": known.deciding, "gone": known.is_gone(),
            })
        });
        // A failure that a replay has shown again is not measured.
        let is_measured =
            |it: &Recurred| it.saved.name.is_empty() || self.evidence.known.iter().any(|known| known.is(&it.saved));
        let replayed = self.evidence.recurred.iter().filter(|it| !is_measured(it)).map(|Recurred { saved, cause }| {
            json!({
                "cause": cause, "title": saved.schedule.failure().map(|it| &it.title), "delays": [],
                "old": Count::default(), "new": Count::default(), "recurred": true,
                "saved": saved.schedule.to_text(), "choice": null, "gone": false,
            })
        });
        let evidence = match self.verdict() {
            Verdict::Fixed(known) => {
                let (old, new) = known.counts();
                Some(json!({ "old": old, "new": new, "bound": evidence::highest_rate(new.runs) }))
            }
            _ => None,
        };
        let failure = self.failure().map(|it| {
            let results = it.results.to_json(Some(&it.folder));
            json!({ "cause": it.cause, "delays": it.verdict.provocation.delays, "choice": it.verdict.deciding, "in_old": it.is_in_old, "results": results })
        });
        let mut text = Vec::new();
        self.write_text(&mut text, false)?;
        let all = json!({
            "version": 1, "answer": answer, "subject": subject, "versions": self.names, "evidence": evidence,
            "old_failures": Vec::from_iter(known.chain(replayed)), "new_failure": failure, "suite_runs": self.evidence.suite_runs,
            "headline": self.headline().0, "same_program": self.evidence.has_same_program, "costs": self.facts(),
            "bugs": lines::of(self),
            "notes": self.evidence.notes, "interrupted": self.is_interrupted, "text": String::from_utf8_lossy(&text),
        });
        report::write_json(out, &all)
    }
}

fn write_choice(out: &mut dyn Write, deciding: Option<&twin::Cause>, provocation: &Provocation) -> io::Result<()> {
    match deciding {
        Some(cause) => writeln!(out, "  {}", Escaped(clip(&cause.headline(), 600))),
        None => provocation.write(out, "  "),
    }
}

fn title(known: &Known) -> &str {
    known.saved.failure().map_or("", |failure| &failure.title)
}
