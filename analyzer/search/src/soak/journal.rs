//! The journal of a soak: the command, then one line of JSON for each finished run.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File, TryLockError};
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use peerscope_explore::schedule::Date;
use peerscope_run::recording::Unrecorded;
use peerscope_run::session::Options;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::{Error, os, private, shell};
use serde::{Deserialize, Serialize};

use crate::Provocation;
use crate::causes::Cause;

/// Not `.jsonl`, which would be read as a trace.
pub(super) const JOURNAL: &str = "journal.ndjson";

/// The first line of a journal.
#[derive(Default, Deserialize, Serialize)]
struct Header {
    /// Without its private arguments.
    command: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    date: Option<String>,
}

impl Header {
    /// Returns the date at which the simulated runs begin.
    fn date(&self) -> Date {
        self.date.as_ref().and_then(|text| text.parse().ok()).unwrap_or(Date::UNNAMED)
    }
}

/// A finished run.
#[derive(Deserialize, Serialize)]
pub struct Record {
    pub run: usize,
    /// How it ended, in the wording of the JSON summary.
    pub end: String,
    /// How it ended, in the wording of the text summary.
    pub(crate) end_text: String,
    pub recorded: bool,
    /// Whether it left files that look like traces but were not checked.
    pub(crate) unchecked: bool,
    /// The soak's total running time when the run finished.
    pub(crate) elapsed_ms: u64,
    /// `None` if it passed.
    pub cause: Option<Cause>,
    pub title: String,
    /// The tests that ran and were not recorded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unrecorded: Vec<Unrecorded>,
    /// Whether none of its tests was recorded, and there are no findings.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) untraced: bool,
    /// `None` without `--provoke`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provoked: Option<Provocation>,
    /// The virtual time that a simulated run covered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) simulated_ms: Option<u64>,
    /// How to repeat a simulated run that failed or was verified.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay: Option<Replay>,
}

impl Record {
    /// The failure that injected delays may have caused. Such a run has neither failed nor passed.
    pub fn excused(&self) -> Option<&str> {
        self.provoked.as_ref()?.excused.as_deref()
    }

    /// Whether it has failed, and has left a trace that can be read.
    pub(crate) fn has_failing_trace(&self) -> bool {
        self.recorded && !matches!(self.cause, None | Some(Cause::Unreadable))
    }

    /// Whether it has passed, and all of it was recorded and checked.
    pub(super) fn is_clean(&self) -> bool {
        let has_passed = self.cause.is_none() && self.excused().is_none();
        has_passed && !self.unchecked && self.unrecorded.is_empty()
    }
}

/// By run number.
pub(crate) type Records = BTreeMap<usize, Record>;

/// A journal that is locked for appending.
pub(super) struct Journal {
    file: File,
    path: PathBuf,
}

impl Journal {
    /// Starts a journal in `folder`, or with `resume` continues the one that is there. Also returns its records so far.
    pub(super) fn open(
        folder: &Path,
        command: &[OsString],
        resume: bool,
        options: &Options,
    ) -> Result<(Journal, Records), Error> {
        let path = folder.join(JOURNAL);
        let refusal = |why: &str| Error::Other(format!("{} {why}, or choose another -o", folder.display()));
        // Windows cannot truncate a file that is opened for appending.
        let mut file = private::file_options().truncate(false).open(&path).map_err(Error::at(&path))?;
        if let Err(TryLockError::WouldBlock) = os::try_lock(&file) {
            return Err(refusal("is in use by another soak; wait for it"));
        }

        // A journal without records is started again, whatever its header says.
        let earlier = parse(&path)?;
        let is_continued = !earlier.records.is_empty();
        if is_continued && !resume {
            return Err(refusal("already exists and holds a soak; continue it with --resume"));
        }
        if is_continued && let Some(difference) = earlier.difference_from(command, options) {
            return Err(refusal(&difference));
        }

        // This also cuts off a last line that a crash has left incomplete.
        let length = if is_continued { earlier.length } else { 0 };
        file.set_len(length).map_err(Error::at(&path))?;
        file.seek(SeekFrom::End(0)).map_err(Error::at(&path))?;
        let journal = Journal { file, path };
        if !is_continued {
            let date = options.simulate.then(|| options.date.to_string());
            journal.append(&Header { command: shell::shareable_words(command), date })?;
        }
        Ok((journal, earlier.records))
    }

    /// Adds `value` as one line of JSON.
    pub(super) fn append(&self, value: &impl Serialize) -> Result<(), Error> {
        let json = serde_json::to_string(value).map_err(io::Error::from);
        let line = json.map_err(Error::at(&self.path))? + "\n";
        (&self.file).write_all(line.as_bytes()).map_err(Error::at(&self.path))
    }
}

/// Returns the runs of the soak in `folder` that have finished so far.
pub(super) fn read(folder: &Path) -> Result<Records, Error> {
    Ok(parse(&folder.join(JOURNAL))?.records)
}

/// Returns the date of the soak in `folder`, if a run of it has finished.
pub fn date(folder: &Path) -> Option<Date> {
    let contents = parse(&folder.join(JOURNAL)).ok()?;
    if contents.records.is_empty() { None } else { Some(contents.header.date()) }
}

/// What a journal holds.
#[derive(Default)]
struct Contents {
    header: Header,
    records: Records,
    /// The bytes of its complete lines.
    length: u64,
}

impl Contents {
    /// Says why a soak of `command` with these `options` cannot continue this one, if it cannot.
    fn difference_from(&self, command: &[OsString], options: &Options) -> Option<String> {
        if !shell::stand_for(&self.header.command, command) {
            return Some(format!("holds a soak of `{}`; repeat that command", self.header.command.join(" ")));
        }
        // Only a simulated run has a virtual time, so the records show in which mode the soak has run.
        let mut recorded = self.records.values().filter(|record| record.recorded);
        let has_other_mode = recorded.any(|record| record.simulated_ms.is_some() != options.simulate);
        if has_other_mode {
            let (kind, remedy) = if options.simulate { ("real-time", "drop") } else { ("simulated", "add") };
            return Some(format!("holds a {kind} soak; {remedy} --simulate"));
        }
        if options.simulate && self.header.date() != options.date {
            return Some(format!("holds a soak with the date {}; drop --date", self.header.date()));
        }
        None
    }
}

/// Reads the journal at `path`. It ignores a last line that a crash has left incomplete.
fn parse(path: &Path) -> Result<Contents, Error> {
    if !path.is_file() {
        return Err(Error::Other(format!("{}: no such file; expected the output directory of a soak", path.display())));
    }
    let bytes = fs::read(path).map_err(Error::at(path))?;
    let complete_lines = bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"));

    let mut contents = Contents::default();
    for (index, line) in complete_lines.enumerate() {
        let invalid =
            |remedy| Error::Other(format!("{}:{}: invalid journal entry; {remedy}", path.display(), index + 1));
        if index == 0 {
            contents.header = serde_json::from_slice(line).map_err(|_| invalid("start a new soak"))?;
        } else {
            let mut record: Record =
                serde_json::from_slice(line).map_err(|_| invalid("delete the line to repeat its run"))?;
            for tests in &mut record.unrecorded {
                tests.restore_kind();
            }
            contents.records.insert(record.run, record);
        }
        contents.length += line.len() as u64;
    }
    Ok(contents)
}
