//! The journal of a soak: the command, then one line of JSON for each finished run.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use peerscope_explore::schedule::Date;
use peerscope_run::recording::Unrecorded;
use peerscope_run::session::Options;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::{Error, os, private};
use serde::{Deserialize, Serialize};

use crate::Provocation;
use crate::causes::Cause;

/// Not `.jsonl`, which would be read as a trace.
pub(crate) const JOURNAL: &str = "journal.ndjson";

#[derive(Default, Deserialize, Serialize)]
struct Header {
    command: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    date: Option<String>,
}

impl Header {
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

    pub(crate) fn has_failing_trace(&self) -> bool {
        self.recorded && !matches!(self.cause, None | Some(Cause::Unreadable))
    }
}

/// By run number.
pub(crate) type Records = BTreeMap<usize, Record>;

/// A journal that is locked for appending.
pub(crate) struct Journal {
    file: File,
    path: PathBuf,
}

impl Journal {
    /// Starts a journal in `folder`, or with `resume` continues the one that is there.
    pub fn open(
        folder: &Path,
        command: &[String],
        resume: bool,
        &Options { simulate, date, .. }: &Options,
    ) -> Result<(Journal, Records), Error> {
        let path = folder.join(JOURNAL);
        let refuse = |why: &str| Err(Error::Other(format!("{} {why}, or choose another -o", folder.display())));
        // Windows cannot truncate a file that is opened for appending.
        let mut file = private::file_options().truncate(false).open(&path).map_err(Error::at(&path))?;
        if let Err(TryLockError::WouldBlock) = os::try_lock(&file) {
            return refuse("is in use by another soak; wait for it");
        }
        let (earlier, records, length) = parse(&path)?;
        if !records.is_empty() && !resume {
            return refuse("already exists and holds a soak; continue it with --resume");
        }
        if !records.is_empty() && earlier.command != command {
            return refuse(&format!("holds a soak of `{}`; repeat that command", earlier.command.join(" ")));
        }
        if records.values().any(|record| record.recorded && record.simulated_ms.is_some() != simulate) {
            let (kind, remedy) = if simulate { ("real-time", "drop") } else { ("simulated", "add") };
            return refuse(&format!("holds a {kind} soak; {remedy} --simulate"));
        }
        if simulate && !records.is_empty() && earlier.date() != date {
            return refuse(&format!("holds a soak with the date {}; drop --date", earlier.date()));
        }
        file.set_len(if records.is_empty() { 0 } else { length }).map_err(Error::at(&path))?;
        file.seek(SeekFrom::End(0)).map_err(Error::at(&path))?;
        let journal = Journal { file, path };
        if records.is_empty() {
            journal.append(&Header { command: command.to_vec(), date: simulate.then(|| date.to_string()) })?;
        }
        Ok((journal, records))
    }

    pub fn append(&self, value: &impl Serialize) -> Result<(), Error> {
        let line = serde_json::to_string(value).map_err(io::Error::from);
        line.and_then(|line| (&self.file).write_all((line + "\n").as_bytes())).map_err(Error::at(&self.path))
    }
}

/// The runs that have finished so far.
pub fn read(folder: &Path) -> Result<Records, Error> {
    parse(&folder.join(JOURNAL)).map(|(_, records, _)| records)
}

/// The date of the soak in `folder`, if a run of it has finished.
pub fn date(folder: &Path) -> Option<Date> {
    let (header, records, _) = parse(&folder.join(JOURNAL)).ok()?;
    (!records.is_empty()).then(|| header.date())
}

/// The header, the records, and the length without a last line that a crash left incomplete.
fn parse(path: &Path) -> Result<(Header, Records, u64), Error> {
    if !path.is_file() {
        return Err(Error::Other(format!("{}: no such file; expected the output directory of a soak", path.display())));
    }
    let bytes = fs::read(path).map_err(Error::at(path))?;
    let (mut header, mut records, mut length) = (Header::default(), Records::new(), 0);
    for (index, line) in bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n")).enumerate() {
        let remedy = if index == 0 { "start a new soak" } else { "delete the line to repeat its run" };
        let invalid = |_| Error::Other(format!("{}:{}: invalid journal entry; {remedy}", path.display(), index + 1));
        if index == 0 {
            header = serde_json::from_slice(line).map_err(invalid)?;
        } else {
            let mut record: Record = serde_json::from_slice(line).map_err(invalid)?;
            record.unrecorded.iter_mut().for_each(Unrecorded::restore_kind);
            records.insert(record.run, record);
        }
        length += line.len() as u64;
    }
    Ok((header, records, length))
}
