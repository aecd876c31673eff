//! Decides the answer of `confirm` from what the runs have shown, and writes it as text, JSON or Markdown.

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

use peerscope_analyzer::explore::evidence::{self, Count};
use peerscope_analyzer::report::escape::{Escaped, clip};
use peerscope_analyzer::report::{self, duration, markdown, twin};
use serde_json::json;

use super::reasons;
use crate::cli::args::launch::When;
use crate::cli::results::Results;
use crate::cli::{Exit, Failure};
use crate::engine::Provocation;
use crate::engine::campaign::Done;
use crate::engine::comparison::{Evidence, Known};
use crate::engine::judge::doubt;
use crate::engine::judge::fix::{self, Age, FixVerdict as Verdict};
use crate::runner::launcher::Launcher;
use crate::runner::supervisor::ns;

/// A failure of the new version.
pub(super) struct NewFailure {
    cause: String,
    results: Results,
    provocation: Provocation,
    deciding: Option<twin::Cause>,
    folder: PathBuf,
    /// Whether it is one of the old version's failures that were known before.
    is_known: bool,
    /// If not: whether the old version then showed it too.
    pub(super) is_in_old: Option<bool>,
}

impl NewFailure {
    pub(super) fn new(done: Done, launcher: &Launcher, values: When, is_known: bool) -> Result<NewFailure, Failure> {
        let folder = done.folder.clone();
        let (results, verdict) = Results::of_search(done, launcher, values)?;
        let (cause, provocation, deciding) = (verdict.cause(), verdict.provocation, verdict.deciding);
        Ok(NewFailure { cause, results, provocation, deciding, folder, is_known, is_in_old: None })
    }

    fn age(&self) -> Age {
        match self.is_in_old {
            _ if self.is_known => Age::Known,
            Some(true) => Age::Old,
            _ => Age::New,
        }
    }

    fn is_as_before(&self) -> bool {
        self.age() != Age::New
    }
}

#[derive(Default)]
pub(super) struct Answer {
    /// What the old and the new version are called.
    pub(super) names: [String; 2],
    pub(super) pause: Duration,
    /// How to get more runs.
    pub(super) advice: &'static str,
    pub(super) evidence: Evidence,
    /// The failure that the change is about comes first, if it is still there.
    pub(super) failures: Vec<NewFailure>,
    pub(super) is_interrupted: bool,
}

impl Answer {
    /// The failure of the new version that is reported in full.
    fn failure(&self) -> Option<&NewFailure> {
        let has_recurred =
            self.evidence.known.first().is_some_and(|known| known.has_recurred) && fix::gone(&self.evidence).is_none();
        self.failures.iter().find(|it| has_recurred || !it.is_as_before()).or(self.failures.first())
    }

    fn verdict(&self) -> Verdict<'_> {
        fix::verdict(&self.evidence, self.failure().map(NewFailure::age), self.is_interrupted)
    }

    pub(super) fn exit(&self) -> Exit {
        match self.verdict() {
            Verdict::Fixed(_) => Exit::Clean,
            Verdict::PartlyFixed(_) | Verdict::StillFails | Verdict::FailsDifferently => Exit::Found,
            Verdict::NotShown(_) if self.is_interrupted => Exit::INTERRUPTED,
            Verdict::NotShown(_) => Exit::Unusable,
        }
    }

    /// The answer, and its subject or reason.
    fn headline(&self) -> (String, String) {
        let fixed = if self.evidence.is_about_tests() { "fixed in the test" } else { "fixed" };
        let cause = self.failure().map(|failure| failure.cause.clone()).unwrap_or_default();
        match self.verdict() {
            Verdict::Fixed(known) => (fixed.into(), known.cause.clone()),
            Verdict::PartlyFixed(_) => match self.failures.len() {
                1 => (format!("{fixed}; 1 other failure remains, as before"), cause),
                count => (format!("{fixed}; {count} other failures remain, as before"), cause),
            },
            Verdict::StillFails => ("still fails".into(), cause),
            Verdict::FailsDifferently => ("fails differently".into(), cause),
            Verdict::NotShown(why) => ("not shown".into(), reasons::text(why, self.advice)),
        }
    }

    /// How the pause that breaks the test has changed, if either version needs one.
    fn margins(&self) -> Option<String> {
        let time = |ms: f64| duration::format((ms * 1e6).round() as u64);
        let known = self.evidence.known.first()?;
        let old = known.deciding.as_ref()?.margin_ms;
        let new = self.failure().filter(|_| known.has_recurred).and_then(|it| it.deciding.as_ref()?.margin_ms);
        match (old, new) {
            (None, Some(new)) => Some(format!("narrowed: it needed no pause, and now needs a pause of {}", time(new))),
            (Some(old), Some(new)) => Some(format!("margin: {} before, and {} now", time(old), time(new))),
            (Some(old), None) if known.is_gone() && old < self.pause.as_secs_f64() * 1e3 => {
                Some(format!("margin: {} before, and at least {} now", time(old), duration::format(ns(self.pause))))
            }
            _ => None,
        }
    }

    /// Everything but the headline and the report of the new version's failure.
    fn write_evidence(&self, out: &mut dyn Write) -> io::Result<()> {
        let counts = |old: Count, new: Count| {
            format!("old: {} of {} directed runs fail; new: {} of {}", old.failed, old.runs, new.failed, new.runs)
        };
        if let Some(known) = fix::gone(&self.evidence).filter(|_| !self.failures.is_empty()) {
            writeln!(out, "  gone: {}", Escaped(&known.cause))?;
        }
        if let Verdict::Fixed(known) | Verdict::PartlyFixed(known) = self.verdict() {
            let (old, new) = known.counts();
            let bound = 100.0 * evidence::highest_rate(new.runs);
            writeln!(out, "  {}", counts(old, new))?;
            writeln!(
                out,
                "  With 95% confidence, fewer than {bound:.2}% of such runs fail now. This is evidence, not proof."
            )?;
        }
        if matches!(self.verdict(), Verdict::Fixed(_)) && self.evidence.suite_runs > 0 {
            writeln!(
                out,
                "  A search of all selected tests found no failure in {} further runs.",
                self.evidence.suite_runs
            )?;
        }
        self.margins().iter().try_for_each(|margins| writeln!(out, "  {margins}"))?;
        for cost in
            self.evidence.costs.iter().filter(|_| matches!(self.verdict(), Verdict::Fixed(_) | Verdict::PartlyFixed(_)))
        {
            let mut lines = cost.lines().map(|line| Escaped(clip(line, 300)));
            lines.next().iter().try_for_each(|first| writeln!(out, "  but: {first}"))?;
            lines.try_for_each(|line| writeln!(out, "       {line}"))?;
        }
        for failure in self.failures.iter().filter(|_| self.failures.len() > 1) {
            let age = match failure.is_in_old {
                _ if failure.is_as_before() => "as before",
                Some(_) => "not seen in the old version",
                None => "not looked for in the old version",
            };
            writeln!(out, "  fails, {age}: {}", Escaped(&failure.cause))?;
        }
        match self.failure().and_then(|failure| failure.is_in_old) {
            Some(true) => writeln!(out, "  The old version has this failure too, so the change did not introduce it.")?,
            Some(false) => writeln!(out, "  A short search did not find this failure in the old version.")?,
            None => {}
        }
        writeln!(out, "  old version: {}; new version: {}", Escaped(&self.names[0]), Escaped(&self.names[1]))?;
        self.evidence.notes.iter().try_for_each(|note| writeln!(out, "  note: {}", Escaped(note)))?;
        for known in &self.evidence.known {
            writeln!(out, "\nin the old version: {}", Escaped(&known.cause))?;
            writeln!(out, "  {}", Escaped(clip(title(known), 600)))?;
            write_choice(out, known.deciding.as_ref(), &known.provocation)?;
            let (old, new) = known.counts();
            match self.verdict() {
                _ if known.has_recurred => writeln!(out, "  the new version has this failure too")?,
                _ if old.runs == 0 => {
                    writeln!(out, "  this one has not recurred, but there was no time to measure it")?
                }
                Verdict::NotShown(_) => writeln!(out, "  {}", counts(old, new))?,
                _ if doubt::of(&self.evidence).is_some() => writeln!(out, "  {}", counts(old, new))?,
                _ if known.is_gone() => writeln!(out, "  this failure is gone ({})", counts(old, new))?,
                _ => writeln!(out, "  this one has not recurred, which may be chance ({})", counts(old, new))?,
            }
        }
        Ok(())
    }

    pub(super) fn write_text(&self, out: &mut dyn Write) -> io::Result<()> {
        let (answer, subject) = self.headline();
        writeln!(out, "{answer}: {}", Escaped(subject))?;
        self.write_evidence(out)?;
        if let Some(NewFailure { cause, results, provocation, deciding, folder, .. }) = self.failure() {
            writeln!(out, "\nin the new version: {}", Escaped(cause))?;
            write_choice(out, deciding.as_ref(), provocation)?;
            writeln!(out)?;
            results.write(out, Some(folder), false)?;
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
        let (answer, subject) = self.headline();
        writeln!(out, "# {answer}: {}\n", markdown::code(&subject))?;
        markdown::block(out, "text", |out| self.write_evidence(out))?;
        if let Some(NewFailure { results, provocation, deciding, folder, .. }) = self.failure() {
            writeln!(out, "## The failure of the new version\n")?;
            markdown::block(out, "text", |out| write_choice(out, deciding.as_ref(), provocation))?;
            results.write_markdown(out, Some(folder))?;
        }
        markdown::block(out, "text", |out| self.write_excused(out))
    }

    pub(super) fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
        // Scripts know four answers, and take `fixed` to mean that nothing fails.
        let (answer, subject) = match (self.verdict(), self.headline()) {
            (Verdict::Fixed(_), (_, subject)) => ("fixed".into(), subject),
            (Verdict::PartlyFixed(_), (_, subject)) => ("still fails".into(), subject),
            (_, headline) => headline,
        };
        let known = self.evidence.known.iter().map(|known| {
            json!({
                "cause": known.cause, "title": title(known), "delays": known.provocation.delays,
                "old": known.old.same, "new": known.new.same, "recurred": known.has_recurred,
                "saved": known.saved.to_text(), "choice": known.deciding, "gone": known.is_gone(),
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
            json!({ "cause": it.cause, "delays": it.provocation.delays, "choice": it.deciding, "in_old": it.is_in_old, "results": results })
        });
        let mut text = Vec::new();
        self.write_text(&mut text)?;
        let all = json!({
            "version": 1, "answer": answer, "subject": subject, "versions": self.names, "evidence": evidence,
            "old_failures": Vec::from_iter(known), "new_failure": failure, "suite_runs": self.evidence.suite_runs,
            "headline": self.headline().0, "same_program": self.evidence.has_same_program, "costs": self.evidence.costs,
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
