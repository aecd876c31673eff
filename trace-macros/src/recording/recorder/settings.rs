//! Reads the recorder's settings from environment variables: the path of the trace file, its size limits and the event
//! filter. An invalid size or filter is reported on stderr and ignored.

use std::path::{Path, PathBuf};

use peerscope_format::filter::Filter;

use super::os::warn;
use super::{FILTER_VARIABLE, os};

/// The environment variable that names the trace file or its directory.
pub(crate) const TRACE_VARIABLE: &str = "PEERSCOPE_TRACE";
/// The environment variable that sets how many bytes of recent events are kept; see [`crate::Builder::ring`].
pub(crate) const RING_VARIABLE: &str = "PEERSCOPE_RING";
/// The environment variable that limits the size of the trace; see [`crate::Builder::size_limit`].
pub(crate) const LIMIT_VARIABLE: &str = "PEERSCOPE_LIMIT";

/// The environment variable that identifies a run: any string that is unique to its processes. With it, a peer that
/// starts again in a new process is the next incarnation, even if it restores no state. `peerscope run` sets it.
pub(crate) const RUN_VARIABLE: &str = "PEERSCOPE_RUN";

/// The environment variable with the id of a process whose debuggers may attach to this one.
/// `peerscope run --native-stacks` sets it.
const DEBUGGER_VARIABLE: &str = "PEERSCOPE_DEBUGGER";

/// The file name pattern for a trace in a directory, which several processes may share.
const IN_FOLDER: &str = "%n.%p.pscope";

/// The trace's location as the user gave it. It is kept unexpanded, so that a forked child can derive its own path.
#[derive(Clone, Debug)]
pub(super) enum Place {
    /// A pattern from the environment; see [`trace_file`].
    Pattern(String),
    /// A file or directory that the program chose.
    Path(PathBuf),
}

impl Place {
    /// Returns the path of this process's trace. A relative path is resolved against `folder`.
    pub(super) fn file(&self, folder: &Path) -> PathBuf {
        match self {
            Place::Pattern(pattern) => trace_file(pattern, cargo_invoked_in().as_deref().unwrap_or(folder)),
            Place::Path(path) => in_folder(folder.join(path)),
        }
    }
}

/// Returns the workspace directory in which the user ran `cargo test`. Cargo starts each test program in its package's
/// directory instead.
fn cargo_invoked_in() -> Option<PathBuf> {
    let folder = |variable| std::fs::canonicalize(std::env::var_os(variable)?).ok();
    let (package, shell) = (folder("CARGO_MANIFEST_DIR")?, folder("PWD")?);
    let is_test = crate::recording::context::harness::is_test_program() || program() == "rust_out";
    let is_moved = is_test && shell != package && std::fs::canonicalize(".").ok()? == package;
    // Only shells update `PWD`, so a value outside the workspace may be stale.
    let contains_shell = |root: &Path| shell.starts_with(root) && root.join("Cargo.toml").is_file();
    (is_moved && package.ancestors().any(contains_shell)).then_some(shell)
}

/// Expands `pattern` to a path: `%p` becomes the process id, `%n` the program's name, and `%%` a percent sign. If the
/// result is a directory or ends in a slash, the process gets its own file in that directory.
fn trace_file(pattern: &str, folder: &Path) -> PathBuf {
    let path = folder.join(expand(pattern));
    if pattern.ends_with(std::path::is_separator) {
        // If this fails, creating the file reports the error.
        let _ = std::fs::create_dir_all(&path);
    }
    in_folder(path)
}

/// Returns `path`, or this process's file inside it if `path` is a directory.
fn in_folder(path: PathBuf) -> PathBuf {
    if path.is_dir() { path.join(expand(IN_FOLDER)) } else { path }
}

fn expand(pattern: &str) -> PathBuf {
    let mut path = String::new();
    let mut rest = pattern.chars();
    while let Some(character) = rest.next() {
        match (character, rest.clone().next()) {
            ('%', Some('p')) => path.push_str(&super::os::process_id().to_string()),
            ('%', Some('n')) => path.push_str(&program()),
            ('%', Some('%')) => path.push('%'),
            _ => {
                path.push(character);
                continue;
            }
        }
        rest.next();
    }
    path.into()
}

/// The program's name.
pub(super) fn program() -> String {
    let path = std::env::current_exe().ok();
    path.as_ref().and_then(|path| path.file_stem()).map_or("program".into(), |name| name.to_string_lossy().into_owned())
}

/// Returns the modification time of the executable, in ms since 1970.
pub(super) fn built_ms() -> Option<u64> {
    let modified = std::env::current_exe().ok()?.metadata().ok()?.modified().ok()?;
    modified.duration_since(std::time::UNIX_EPOCH).ok()?.as_millis().try_into().ok()
}

/// Allows debuggers to attach to this process, if the environment names the process that starts them.
pub(super) fn allow_debuggers() {
    let process = std::env::var(DEBUGGER_VARIABLE).ok().and_then(|id| id.parse().ok());
    process.into_iter().for_each(os::allow_debuggers);
}

/// Returns the size in bytes that the variable specifies, if it is set. An invalid value is reported and ignored.
pub(super) fn bytes(variable: &str) -> Option<u64> {
    let text = std::env::var_os(variable).filter(|text| !text.is_empty())?;
    let bytes = text.to_str().and_then(parse_bytes);
    if bytes.is_none() {
        warn(format_args!(
            "{variable}: ignoring invalid size `{}`; expected a size such as 64MiB",
            Path::new(&text).display()
        ));
    }
    bytes
}

/// Parses a size such as `4096`, `512KiB`, `64MiB` or `2GiB`.
fn parse_bytes(text: &str) -> Option<u64> {
    let digits = text.find(|character: char| !character.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    let unit = match unit.trim() {
        "" => 1_u64,
        "KiB" => 1 << 10,
        "MiB" => 1 << 20,
        "GiB" => 1 << 30,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(unit)
}

/// Returns the filter from the environment, or else the program's, together with its text minus any invalid parts.
pub(super) fn filter(of_program: Option<String>) -> (Filter, String) {
    let of_environment = std::env::var_os(FILTER_VARIABLE).map(|text| text.to_string_lossy().into_owned());
    let of_whom = if of_environment.is_some() { FILTER_VARIABLE } else { "Builder::filter" };
    let text = of_environment.or(of_program).unwrap_or_default();
    let (filter, troubles) = Filter::parse(&text);
    for trouble in &troubles {
        warn(format_args!("{of_whom}: {trouble}"));
    }
    let text = if troubles.is_empty() { text } else { filter.to_string() };
    (filter, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_units_or_are_bytes() {
        for (text, bytes) in [("0", 0), ("4096", 4096), ("3KiB", 3 << 10), ("64MiB", 64 << 20), ("2 GiB", 2 << 30)] {
            assert_eq!(parse_bytes(text), Some(bytes), "{text}");
        }
        for text in ["", "MiB", "-1", "1.5GiB", "64MB", "99999999999GiB"] {
            assert_eq!(parse_bytes(text), None, "{text}");
        }
    }
}
