//! Loads one input file, and chooses its reader by content rather than by name.
//!
//! The file may be a native `.pscope` trace, JSON Lines events, or a log or other tool output that `peerscope_import`
//! converts.

use std::collections::BTreeSet;
use std::io::BufReader;
use std::path::Path;

use peerscope_format::json;
use peerscope_format::wire::{Image, Problem, ProblemKind};
use peerscope_import::{FORMATS, Reader, Rule};

use super::Error;
use super::content::{MARK, Opened};
use super::progress::{Progress, Watched};

/// The result of reading one file.
pub(super) struct Imported {
    pub(super) image: Image,
    pub(super) problems: Vec<Problem>,
    pub(super) notes: Vec<String>,
    /// The file is a log or another tool's output.
    pub(super) is_foreign: bool,
    pub(super) cluster_ids: BTreeSet<String>,
}

/// Reads one file; `progress` counts its bytes.
pub(super) fn import(path: &Path, rules: &[Rule], progress: &Progress) -> Result<Imported, Error> {
    let imported = Opened::new(path).and_then(|opened| read(opened, rules, progress));
    imported.map_err(|detail| Error { path: path.to_owned(), detail })
}

fn read(opened: Opened, rules: &[Rule], progress: &Progress) -> Result<Imported, String> {
    let Opened { content, head, is_truncated } = opened;
    let mut file = Watched { inner: content, progress };
    let buffered = |file| BufReader::with_capacity(1 << 20, file);
    let problem = |kind, detail| Problem { kind, offset: 0, detail };
    let (mut notes, mut cluster_ids, mut is_foreign) = (Vec::new(), BTreeSet::new(), false);
    let (image, mut problems) = if head.is_empty() {
        return Err("is empty; expected a trace file".into());
    } else if head.starts_with(MARK) {
        Image::read(&mut file).map_err(|error| format!("invalid .pscope file: {error}"))?
    } else if !json::is_trace(&head)
        && let Some(format) = peerscope_import::detect(&head, rules)
    {
        let mut reader = Reader::new(format, buffered(file), rules);
        let (image, mut problems) =
            json::read(&mut reader).map_err(|error| format!("{}: {error}", format.description))?;
        let summary = reader.finish();
        problems.extend(summary.gaps.into_iter().map(|gap| problem(ProblemKind::Unexpected, gap)));
        (notes, cluster_ids, is_foreign) = (summary.notes, BTreeSet::from_iter(summary.cluster_ids), true);
        (image, problems)
    } else {
        // Events may start after any amount of other output.
        json::read(&mut buffered(file)).map_err(|error| unknown_format(&head, &error.to_string()))?
    };
    if is_truncated {
        problems.push(problem(ProblemKind::Truncated, "the gzip stream is truncated".into()));
    }
    let dropped = problems.iter().find(|problem| problem.kind == ProblemKind::Corrupt || is_foreign);
    match dropped.filter(|_| image.chunks.is_empty() && !head.starts_with(MARK)) {
        Some(problem) => Err(format!("contains no usable event: {}", problem.detail)),
        None => Ok(Imported { image, problems, notes, is_foreign, cluster_ids }),
    }
}

fn unknown_format(head: &[u8], json_error: &str) -> String {
    let head = String::from_utf8_lossy(head);
    let cause = match head.trim_start_matches('\u{feff}').trim_start().starts_with(['{', '[']) {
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
        "{cause}. Known formats: .pscope; JSON Lines events; {}. For other text, add a [[rule]] to peerscope.toml",
        known.join("; ")
    )
}
