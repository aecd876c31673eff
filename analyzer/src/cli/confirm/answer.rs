//! Decides the answer of `confirm` from what the runs have shown, and writes it as text, JSON or Markdown.

use std::io::{self, Write};
use std::path::PathBuf;

use peerscope_analyzer::explore::evidence::{self, Count};
use peerscope_analyzer::report::escape::{Escaped, clip};
use peerscope_analyzer::report::{self, markdown};
use serde_json::json;

use crate::cli::results::Results;
use crate::cli::{Exit, Failure, args};
use crate::engine::Provocation;
use crate::engine::campaign::Done;
use crate::engine::comparison::{Evidence, Known};
use crate::runner::launcher::Launcher;

/// The failure of the new version that is reported.
pub(super) struct NewFailure {
    cause: String,
    results: Results,
    provocation: Provocation,
    folder: PathBuf,
    /// If it is none of the known failures: whether the old version then showed it too.
    pub(super) is_in_old: Option<bool>,
}

impl NewFailure {
    pub(super) fn new(done: Done, launcher: &Launcher, values: args::launch::When) -> Result<NewFailure, Failure> {
        let folder = done.folder.clone();
        let (results, verdict) = Results::of_search(done, launcher, values)?;
        Ok(NewFailure { cause: verdict.cause(), results, provocation: verdict.provocation, folder, is_in_old: None })
    }
}

#[derive(Default)]
pub(super) struct Answer {
    /// What the old and the new version are called.
    pub(super) names: [String; 2],
    pub(super) evidence: Evidence,
    pub(super) failure: Option<NewFailure>,
    pub(super) is_interrupted: bool,
}

enum Verdict<'a> {
    Fixed(&'a Known),
    StillFails(&'a NewFailure),
    FailsDifferently(&'a NewFailure),
    NotShown(&'a str),
}

impl Answer {
    fn verdict(&self) -> Verdict<'_> {
        let confirmed = self.evidence.known.iter().find(|known| known.old.any.is_gone_in(known.new.any));
        match (&self.failure, &self.evidence.doubt, confirmed) {
            (Some(failure), ..) if self.evidence.known.iter().any(|known| known.has_recurred) => {
                Verdict::StillFails(failure)
            }
            (Some(failure), ..) => Verdict::FailsDifferently(failure),
            _ if self.is_interrupted => Verdict::NotShown("the search was interrupted"),
            (None, Some(doubt), _) => Verdict::NotShown(doubt),
            (None, None, Some(known)) => Verdict::Fixed(known),
            (None, None, None) => Verdict::NotShown(
                "the new version did not fail, but the old one fails too rarely to tell them apart; allow more time with --for",
            ),
        }
    }

    pub(super) fn exit(&self) -> Exit {
        match self.verdict() {
            Verdict::Fixed(_) => Exit::Clean,
            Verdict::StillFails(_) | Verdict::FailsDifferently(_) => Exit::Found,
            Verdict::NotShown(_) if self.is_interrupted => Exit::INTERRUPTED,
            Verdict::NotShown(_) => Exit::Unusable,
        }
    }

    /// The answer, and its subject or reason.
    fn headline(&self) -> (&'static str, &str) {
        match self.verdict() {
            Verdict::Fixed(known) => ("fixed", &known.cause),
            Verdict::StillFails(failure) => ("still fails", &failure.cause),
            Verdict::FailsDifferently(failure) => ("fails differently", &failure.cause),
            Verdict::NotShown(why) => ("not shown", why),
        }
    }

    /// Everything but the headline and the report of the new version's failure.
    fn write_evidence(&self, out: &mut dyn Write) -> io::Result<()> {
        let counts = |old: Count, new: Count| {
            format!("old: {} of {} directed runs fail; new: {} of {}", old.failed, old.runs, new.failed, new.runs)
        };
        if let Verdict::Fixed(Known { old, new, .. }) = self.verdict() {
            let bound = 100.0 * evidence::highest_rate(new.any.runs);
            writeln!(out, "  {}", counts(old.any, new.any))?;
            writeln!(
                out,
                "  With 95% confidence, fewer than {bound:.2}% of such runs fail now. This is evidence, not proof."
            )?;
            writeln!(
                out,
                "  A search of all selected tests found no failure in {} further runs.",
                self.evidence.suite_runs
            )?;
        }
        match self.failure.as_ref().and_then(|failure| failure.is_in_old) {
            Some(true) => writeln!(out, "  The old version has this failure too, so the change did not introduce it.")?,
            Some(false) => writeln!(out, "  A short search did not find this failure in the old version.")?,
            None => {}
        }
        writeln!(out, "  old version: {}; new version: {}", Escaped(&self.names[0]), Escaped(&self.names[1]))?;
        self.evidence.notes.iter().try_for_each(|note| writeln!(out, "  note: {}", Escaped(note)))?;
        for known in &self.evidence.known {
            writeln!(out, "\nin the old version: {}", Escaped(&known.cause))?;
            writeln!(out, "  {}", Escaped(clip(title(known), 600)))?;
            known.provocation.write(out, "  ")?;
            let (old, new) = (known.old.same, known.new.same);
            match self.verdict() {
                _ if known.has_recurred => writeln!(out, "  the new version has this failure too")?,
                Verdict::NotShown(_) => writeln!(out, "  {}", counts(old, new))?,
                _ if known.is_gone() && self.evidence.doubt.is_none() => {
                    writeln!(out, "  this failure is gone ({})", counts(old, new))?
                }
                _ => writeln!(out, "  too few runs to tell whether this one is gone ({})", counts(old, new))?,
            }
        }
        Ok(())
    }

    pub(super) fn write_text(&self, out: &mut dyn Write) -> io::Result<()> {
        let (answer, subject) = self.headline();
        writeln!(out, "{answer}: {}", Escaped(subject))?;
        self.write_evidence(out)?;
        if let Some(NewFailure { cause, results, provocation, folder, .. }) = &self.failure {
            writeln!(out, "\nin the new version: {}", Escaped(cause))?;
            provocation.write(out, "  ")?;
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
        writeln!(out, "# {answer}: {}\n", markdown::code(subject))?;
        markdown::block(out, "text", |out| self.write_evidence(out))?;
        if let Some(NewFailure { results, provocation, folder, .. }) = &self.failure {
            writeln!(out, "## The failure of the new version\n")?;
            markdown::block(out, "text", |out| provocation.write(out, ""))?;
            results.write_markdown(out, Some(folder))?;
        }
        markdown::block(out, "text", |out| self.write_excused(out))
    }

    pub(super) fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
        let (answer, subject) = self.headline();
        let known = self.evidence.known.iter().map(|known| {
            json!({
                "cause": known.cause, "title": title(known), "delays": known.provocation.delays,
                "old": known.old.same, "new": known.new.same, "recurred": known.has_recurred,
                "saved": known.saved.to_text(),
            })
        });
        let evidence = match self.verdict() {
            Verdict::Fixed(Known { old, new, .. }) => {
                Some(json!({ "old": old.any, "new": new.any, "bound": evidence::highest_rate(new.any.runs) }))
            }
            _ => None,
        };
        let failure = self.failure.as_ref().map(|it| {
            let results = it.results.to_json(Some(&it.folder));
            json!({ "cause": it.cause, "delays": it.provocation.delays, "in_old": it.is_in_old, "results": results })
        });
        let mut text = Vec::new();
        self.write_text(&mut text)?;
        let all = json!({
            "version": 1, "answer": answer, "subject": subject, "versions": self.names, "evidence": evidence,
            "old_failures": Vec::from_iter(known), "new_failure": failure, "suite_runs": self.evidence.suite_runs,
            "notes": self.evidence.notes, "interrupted": self.is_interrupted, "text": String::from_utf8_lossy(&text),
        });
        report::write_json(out, &all)
    }
}

fn title(known: &Known) -> &str {
    known.saved.failure().map_or("", |failure| &failure.title)
}
