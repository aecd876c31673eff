//! Loads one input file, and chooses its reader by content rather than by name.
//!
//! The file may be a native `.pscope` trace, JSON Lines events, or a log or other tool output that `peerscope_import`
//! converts.

pub(super) mod feed;
mod pipe;
pub(super) mod stream;

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Seek};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use peerscope_format::json;
use peerscope_format::wire::{Image, Problem, ProblemKind};
use peerscope_import::{ClockLogs, FORMATS, Format, Origin, Reader, Rule, VECTOR_CLOCKS};

use super::Error;
use super::content::{MARK, Opened, as_utf8};
use super::progress::{Progress, Watched};
use crate::model::UNKNOWN_FORMAT;

/// The error for a file without any content.
pub(super) const EMPTY: &str = "is empty; expected a trace file";

/// The result of reading one file.
pub(super) struct Imported {
    pub(super) image: Image,
    pub(super) problems: Vec<Problem>,
    pub(super) notes: Vec<String>,
    /// The file is a log or another tool's output.
    pub(super) is_foreign: bool,
    pub(super) cluster_ids: BTreeSet<String>,
}

impl From<(Image, Vec<Problem>)> for Imported {
    fn from((image, problems): (Image, Vec<Problem>)) -> Self {
        Imported { image, problems, notes: Vec::new(), is_foreign: false, cluster_ids: BTreeSet::new() }
    }
}

/// The files that are read together.
#[derive(Default)]
pub(super) struct Siblings {
    paths: Vec<PathBuf>,
    clock_logs: OnceCell<Arc<ClockLogs>>,
}

impl Siblings {
    pub(super) fn new(paths: Vec<PathBuf>) -> Self {
        Self { paths, clock_logs: OnceCell::new() }
    }

    /// Those that have vector clocks. They are loaded once, when the first of them is imported.
    fn clock_logs(&self) -> Arc<ClockLogs> {
        let load = || ClockLogs::new(self.paths.iter().filter_map(|path| Some((path.clone(), clock_log(path)?))));
        Arc::clone(self.clock_logs.get_or_init(|| load().into()))
    }
}

/// Reads the file at `path`, which is one of `all` files of a run; `progress` counts its bytes.
pub(super) fn import(path: &Path, all: &Siblings, rules: &[Rule], progress: &Progress) -> Result<Imported, Error> {
    let imported = Opened::new(path).and_then(|opened| read(opened, path, all, rules, progress));
    imported.map_err(|detail| Error { path: path.to_owned(), detail })
}

fn read(opened: Opened, path: &Path, all: &Siblings, rules: &[Rule], progress: &Progress) -> Result<Imported, String> {
    let Opened { content, head, is_truncated } = opened;
    let mut file = Watched { inner: content, progress };
    let mut imported = if head.is_empty() {
        return Err(EMPTY.into());
    } else if head.starts_with(MARK) {
        Image::read(&mut file).map_err(|error| format!("invalid .pscope file: {error}"))?.into()
    } else if let Some(format) = log_format(&head, rules) {
        let mut origin = Origin::new(path, &all.paths);
        if format.name == VECTOR_CLOCKS && all.paths.len() > 1 {
            origin.clock_logs = all.clock_logs();
        }
        convert(format, buffered(file), origin, rules)?
    } else {
        // Events may start after any amount of other output, so only a file without any is a bare log.
        let read = json::read(&mut buffered(&mut file));
        match read {
            Ok(read) => read.into(),
            Err(error) => {
                let origin = Origin::new(path, &all.paths);
                let format = peerscope_import::detect_bare_log(&head, &origin);
                let format = format.ok_or_else(|| unknown_format(&head, &error.to_string()))?;
                file.rewind().map_err(|error| format!("cannot be read: {error}"))?;
                let mut log = convert(format, buffered(file), origin, rules)?;
                log.image.header.meta.push((UNKNOWN_FORMAT.to_owned(), true.into()));
                log
            }
        }
    };
    if is_truncated {
        imported.problems.push(problem(ProblemKind::Truncated, "the gzip stream is truncated".into()));
    }
    let dropped = imported.problems.iter().find(|problem| problem.kind == ProblemKind::Corrupt || imported.is_foreign);
    match dropped.filter(|_| imported.image.chunks.is_empty() && !head.starts_with(MARK)) {
        Some(problem) => Err(format!("contains no usable event: {}", problem.detail)),
        None => Ok(imported),
    }
}

/// The format of a text that starts with `head`, if it is a known log.
pub(super) fn log_format(head: &[u8], rules: &[Rule]) -> Option<&'static Format> {
    if is_json_trace(head) { None } else { peerscope_import::detect(head, rules) }
}

/// Whether a file that starts with `head` is a JSON Lines trace, and not a log in which some records have a `kind`.
fn is_json_trace(head: &[u8]) -> bool {
    if !json::is_trace(head) {
        return false;
    }
    let head = String::from_utf8_lossy(head);
    let (records, others): (Vec<&str>, Vec<&str>) =
        head.lines().partition(|line| peerscope_import::is_log_record(line));
    let are_all_records_events = records.iter().all(|record| json::is_trace(record.as_bytes()));
    let has_header_or_event = || json::is_trace(others.join("\n").as_bytes());
    are_all_records_events || has_header_or_event()
}

fn buffered(file: impl Read) -> impl BufRead {
    BufReader::with_capacity(1 << 20, as_utf8(file))
}

fn problem(kind: ProblemKind, detail: String) -> Problem {
    Problem { kind, offset: 0, detail }
}

fn convert(format: &Format, input: impl BufRead, origin: Origin, rules: &[Rule]) -> Result<Imported, String> {
    let mut reader = Reader::new(format, origin, rules);
    reader.read(input).map_err(|error| format!("{}: {error}", format.description))?;
    finish(reader, format)
}

fn finish(reader: Reader, format: &Format) -> Result<Imported, String> {
    let peerscope_import::Imported { image, mut problems, summary } =
        reader.finish().map_err(|error| format!("{}: {error}", format.description))?;
    problems.extend(summary.gaps.into_iter().map(|gap| problem(ProblemKind::Unexpected, gap)));
    Ok(Imported { image, problems, notes: summary.notes, is_foreign: true, cluster_ids: summary.cluster_ids })
}

/// The text of the file at `path`, if it is a log with vector clocks. Its errors are reported when it is imported.
fn clock_log(path: &Path) -> Option<String> {
    /// As much as the importer reads.
    const MAX_TEXT: u64 = 128 << 20;
    // A pipe can be read only once.
    if !path.is_file() {
        return None;
    }
    let Opened { content, head, .. } = Opened::new(path).ok()?;
    if peerscope_import::detect(&head, &[])?.name != VECTOR_CLOCKS {
        return None;
    }
    let mut bytes = Vec::new();
    as_utf8(content).take(MAX_TEXT).read_to_end(&mut bytes).ok()?;
    Some(peerscope_import::strip_escapes(&String::from_utf8_lossy(&bytes)).into_owned())
}

/// The notes of `files`, each after the names of the files that have it.
pub(super) fn notes<'a>(files: impl Iterator<Item = (&'a Path, &'a Imported)>) -> Vec<String> {
    let mut notes: Vec<(&str, Vec<String>)> = Vec::new();
    for (path, file) in files {
        for note in &file.notes {
            let name = path.display().to_string();
            match notes.iter_mut().find(|(known, _)| known == note) {
                Some((_, names)) => names.push(name),
                None => notes.push((note, vec![name])),
            }
        }
    }
    notes.iter().map(|(note, names)| format!("{}: {note}", super::runs::enumerate(names))).collect()
}

fn unknown_format(head: &[u8], json_error: &str) -> String {
    let head = String::from_utf8_lossy(head);
    let cause = match head.trim_start().starts_with(['{', '[']) {
        true if head.contains("\"peerscope\"") => return format!("invalid .jsonl file: {json_error}"),
        true if head.contains("\"fields\"") && head.contains("\"level\"") => {
            return "a JSON log needs one record per line; convert it with `jq -c .`, or an array with `jq -c '.[]'`"
                .into();
        }
        true => format!("invalid .jsonl file: {json_error}"),
        false => "not a Peerscope trace or a known log format".into(),
    };
    let known: Vec<_> = FORMATS.iter().map(|format| format.description).collect();
    format!(
        "{cause}. Known formats: .pscope; JSON Lines events; {}. For other text, end the name with .log, or add a \
         [[rule]] to peerscope.toml",
        known.join("; ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_in_which_some_records_have_a_kind_is_no_trace() {
        let plain = r#"{"time":"2024-01-02T15:04:05Z","level":"INFO","msg":"start"}"#;
        let vote = r#"{"time":"2024-01-02T15:04:05Z","level":"INFO","msg":"got","kind":"vote"}"#;
        let is_trace = |lines: &[&str]| is_json_trace((lines.join("\n") + "\n").as_bytes());
        assert!(!is_trace(&[plain, vote]));
        assert!(is_trace(&[vote]));
        assert!(is_trace(&[r#"{"peerscope":1}"#, plain, vote]));
        assert!(is_trace(&[plain, r#"{"ts":1,"kind":"log","level":"info","msg":"m"}"#]));
        assert!(is_trace(&[plain, r#"{"ts":1,"kind":"vote","for":1}"#]));
    }
}
