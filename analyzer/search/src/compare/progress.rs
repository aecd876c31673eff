//! Keeps the runs of a comparison that had too few, so that the next one continues from there.
//!
//! The file has a key of the command, its environment and both versions, so no other comparison reads it.

use std::fs;
use std::path::PathBuf;

use peerscope_explore::schedule::Schedule;
use peerscope_run::{Error, cache};
use serde::{Deserialize, Serialize};

use super::Known;
use crate::saved::{Counted, Examination, Saved};

/// A project has one file, so the cache does not grow with each attempt.
pub struct Progress {
    file: PathBuf,
    /// A key of the command, its environment and both versions.
    subject: String,
}

#[derive(Deserialize, Serialize)]
struct Stored {
    subject: String,
    failures: Vec<Failure>,
}

#[derive(Deserialize, Serialize)]
struct Failure {
    /// The texts of its schedule, and of the plan that found it.
    schedule: String,
    origin: String,
    bug: Option<u32>,
    examination: Examination,
    counted: Counted,
}

impl Progress {
    pub fn of(project: &std::path::Path, subject: String) -> Result<Progress, Error> {
        let file = cache::directory("confirm")?.join(format!("{}.json", cache::key(project)));
        Ok(Progress { file, subject })
    }

    /// Adds the earlier runs to the `saved` failures, and the failures that only the earlier comparison has found.
    ///
    /// A file that is missing or damaged only costs those runs again.
    pub(crate) fn add_to(&self, saved: &mut Vec<Saved>) {
        let Some(stored) = self.read() else { return };
        let mut earlier = Vec::new();
        for Failure { schedule, origin, bug, examination, counted } in stored.failures {
            let Ok(schedule) = Schedule::parse(&schedule) else { continue };
            let name = bug.map(|bug| format!("bug {bug}")).unwrap_or_default();
            let mut failure = Saved::new(name, schedule, Schedule::parse(&origin).ok());
            failure.runs_to_find = examination.runs_to_find;
            earlier.push(Saved { bug, examination: Some(examination), counted: Some(counted), ..failure });
        }
        // Each bug is measured by the first of its failures that happens, so those with earlier runs go first.
        saved.splice(..0, earlier);
    }

    /// Stores the `known` failures with their counts of runs, in place of whatever the file had.
    pub fn keep(&self, known: &[&Known]) -> Result<(), Error> {
        let failure = |known: &&Known| Failure {
            schedule: known.saved.to_text(),
            origin: known.origin.to_text(),
            bug: known.bug,
            examination: Examination::new(known.deciding.clone(), 0).found_in(known.runs_to_find),
            counted: Counted { old: known.old.counts(), new: known.new.counts() },
        };
        let stored = Stored { subject: self.subject.clone(), failures: known.iter().map(failure).collect() };
        let bytes = serde_json::to_vec(&stored).map_err(|error| Error::Other(error.to_string()))?;
        fs::write(&self.file, bytes).map_err(|error| cache::unwritable(&self.file, &error))
    }

    pub fn forget(&self) {
        if self.read().is_some() {
            let _ = fs::remove_file(&self.file);
        }
    }

    /// Returns what is stored, if it is about the same subject.
    fn read(&self) -> Option<Stored> {
        let stored = serde_json::from_slice::<Stored>(&fs::read(&self.file).ok()?).ok()?;
        (stored.subject == self.subject).then_some(stored)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_comparison_reads_a_file_and_damage_is_harmless() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("progress.json");
        let schedule = Schedule::of(1, true, &[], &|_| None).to_text();
        let failure = Failure {
            origin: schedule.clone(),
            schedule,
            bug: Some(2),
            examination: Examination::new(None, 0),
            counted: Counted::default(),
        };
        let text = serde_json::to_vec(&Stored { subject: "one".into(), failures: vec![failure] }).unwrap();
        let read = |subject: &str, bytes: &[u8]| {
            fs::write(&file, bytes).unwrap();
            let mut saved = Vec::new();
            Progress { file: file.clone(), subject: subject.into() }.add_to(&mut saved);
            saved.len()
        };
        assert_eq!([read("one", &text), read("other", &text), read("one", &text[..text.len() - 1])], [1, 0, 0]);
    }
}
