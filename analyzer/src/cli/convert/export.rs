//! The output formats of `convert`. Each format has a submodule and an entry in [`EXPORTERS`].

mod damage;
mod jsonl;
mod perfetto;
mod pscope;

use std::io::Write;
use std::path::{Path, PathBuf};

use peerscope_run::place;

use crate::cli::Failure;

/// An output format.
pub(super) struct Exporter {
    /// The file extension, without the dot.
    pub(super) extension: &'static str,
    /// Reads a trace and writes it in this format. Problems in the trace are reported on stderr.
    pub(super) write: fn(&[PathBuf], &mut dyn Write) -> Result<(), Failure>,
}

/// All output formats.
const EXPORTERS: &[Exporter] = &[jsonl::EXPORTER, pscope::EXPORTER, perfetto::EXPORTER];

/// Selects the format from the extension of `path`.
pub(super) fn by_extension(path: &Path) -> Result<&'static Exporter, String> {
    let extension = path.extension().map(|extension| extension.to_string_lossy().into_owned());
    EXPORTERS.iter().find(|exporter| Some(exporter.extension) == extension.as_deref()).ok_or_else(|| {
        let known: Vec<_> = EXPORTERS.iter().map(|exporter| format!(".{}", exporter.extension)).collect();
        format!("invalid output `{}`: expected the extension {}", path.display(), known.join(" or "))
    })
}

/// The default format, and the only one that is text.
pub(super) const TEXT: &Exporter = &jsonl::EXPORTER;

pub(super) fn names() -> Vec<&'static str> {
    EXPORTERS.iter().map(|exporter| exporter.extension).collect()
}

/// The input of a format that holds one process per file.
fn single(from: &[PathBuf]) -> Result<PathBuf, Failure> {
    match from {
        [path] if path.is_dir() => match &place::traces(path)[..] {
            [only] => Ok(only.clone()),
            _ => Err(Failure::Usage(format!("{}: is a directory; convert its files one by one", path.display()))),
        },
        [path] => Ok(path.clone()),
        _ => Err(Failure::Usage("with several inputs, OUT must be an existing directory or a .pftrace file".into())),
    }
}
