//! What the name of a log file, and the files that are read with it, reveal about the peer that wrote it.

use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use regex::Regex;

use crate::value::Value;
use crate::vector_clocks::ClockLogs;

/// Where a log comes from.
#[derive(Clone, Debug, Default)]
pub struct Origin {
    /// The number in a name such as `node1.log`.
    pub(crate) number: Option<u64>,
    /// What tells the file from the others, such as `alpha` beside `beta.log`.
    name: Option<String>,
    /// Whether another file has the same number, as in `shard1/node1.log` and `shard2/node1.log`.
    shares_number: bool,
    pub(crate) path: PathBuf,
    /// The logs with vector clocks, which have the other ends of this file's messages.
    pub clock_logs: Arc<ClockLogs>,
}

impl Origin {
    /// The origin of `path`, which is one of `all`.
    pub fn new(path: &Path, all: &[PathBuf]) -> Self {
        if is_stream(path) {
            return Self { path: path.to_owned(), ..Self::default() };
        }
        let own = parts(path);
        // Rotated files differ only in their extensions.
        let others: Vec<_> = all.iter().map(|other| parts(other)).filter(|other| *other != own).collect();
        let number = node_number(&own);
        let shares_number = others.iter().any(|other| node_number(other) == number);
        Self {
            number,
            name: distinction(&own, &others),
            shares_number,
            path: path.to_owned(),
            clock_logs: Arc::default(),
        }
    }

    /// Whether the file is named after a node.
    pub fn is_node(&self) -> bool {
        self.number.is_some()
    }

    /// Whether another file is named after the same node.
    pub fn shares_node(&self) -> bool {
        self.is_node() && self.shares_number
    }

    /// Whether the file is named like a log, as are `raft.log`, `raft.log.1.gz` and `nohup.out`.
    pub(crate) fn is_named_log(&self) -> bool {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
        let has_extension = |known: &[&str]| name.split('.').skip(1).any(|extension| known.contains(&extension));
        has_extension(&["log", "out", "err", "stdout", "stderr"]) && !has_extension(&["jsonl", "ndjson", "pscope"])
    }

    /// Whether `id`, such as `1` or `n1`, has the number of the node that the file is named after.
    pub(crate) fn is_spelled_by(&self, id: &str) -> bool {
        let digits = id.trim_start_matches(|c: char| !c.is_ascii_digit());
        self.number.is_some_and(|number| digits.parse() == Ok(number))
    }

    /// Whether no other file is named after a node with its number.
    pub(crate) fn has_own_number(&self) -> bool {
        !self.shares_number
    }

    /// The id of the peer, if this is the file of one.
    pub(crate) fn peer(&self) -> Option<Value<'_>> {
        match self.number {
            Some(number) if !self.shares_number => Some(number.into()),
            _ => self.name.as_deref().map(Value::of_printed),
        }
    }
}

/// Whether `path` only says how the log is passed, as does the `/dev/fd/63` of a shell's `<(...)`.
fn is_stream(path: &Path) -> bool {
    let is_descriptor =
        path.parent().is_some_and(|folder| folder == Path::new("/dev/fd") || folder.starts_with("/proc"));
    is_descriptor || path == Path::new("-") || path == Path::new("/dev/stdin")
}

/// The folders of `path`, and its name without extensions.
fn parts(path: &Path) -> Vec<String> {
    static EXTENSIONS: LazyLock<Regex> = LazyLock::new(|| {
        let extension = r"\.(?:log|txt|out|err|stdout|stderr|json|jsonl|ndjson|gz)(?:\.[0-9-]+)?";
        Regex::new(&format!("(?:{extension})+$")).expect("the pattern is valid")
    });
    let mut parts: Vec<String> = path.iter().map(|part| part.to_string_lossy().into_owned()).collect();
    if let Some(name) = parts.last_mut() {
        *name = EXTENSIONS.replace(name, "").into_owned();
    }
    parts
}

/// The number of a node in the name of the file or its folder. That in `raft3.log` or `test3.log` may count runs.
fn node_number(parts: &[String]) -> Option<u64> {
    static NODE: LazyLock<Regex> = LazyLock::new(|| {
        let label = "(?:(?:^|[^a-z0-9])(?:node|server|peer|replica|member)[-_ ]?|^n)";
        // A longer number must end the name, or else it may be a year. One before a dot may start an address.
        let number = r"(?:([0-9]{1,5})$|([0-9]{1,3})(?:[-_ ]|\.[a-z]))";
        Regex::new(&format!("{label}{number}")).expect("the pattern is valid")
    });
    parts.iter().rev().take(2).find_map(|part| {
        let part = part.to_ascii_lowercase();
        NODE.captures(&part)?.extract::<1>().1[0].parse().ok()
    })
}

/// The parts of the path `own` that are not the same in all `others`.
fn distinction(own: &[String], others: &[Vec<String>]) -> Option<String> {
    let name = own.last()?;
    if others.is_empty() {
        return None;
    }
    if others.iter().all(|other| other.last() != Some(name)) {
        return Some(name.clone());
    }
    let differs = |&(at, part): &(usize, &String)| others.iter().any(|other| other.get(at) != Some(part));
    let different: Vec<&str> = own.iter().enumerate().filter(differs).map(|(_, part)| part.as_str()).collect();
    (!different.is_empty()).then(|| different.join("/"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_file_is_named_after_its_node_or_by_what_tells_it_from_the_others() {
        for (paths, expected) in [
            ("logs/node1.log", json!(1)),
            ("Server_2-2026-01-02.log.3.gz", json!(2)),
            ("n3/raft.log", json!(3)),
            ("node-8001.txt", json!(8001)),
            ("raft1.log", json!(null)),
            ("server-2026-01-02.log", json!(null)),
            ("node_127.0.0.1.log", json!(null)),
            ("3node_5.log", json!(null)),
            ("app.log app.log.1", json!(null)),
            ("/dev/fd/63 /dev/fd/62", json!(null)),
            ("- beta.log", json!(null)),
            ("alpha.log beta.log", json!("alpha")),
            ("run/a/raft.log run/b/raft.log", json!("a")),
            ("node1.log node1.log.1 node2.log", json!(1)),
            ("g1/node1.log g2/node1.log g1/node2.log", json!("g1/node1")),
        ] {
            let all: Vec<PathBuf> = paths.split(' ').map(PathBuf::from).collect();
            assert_eq!(json!(Origin::new(&all[0], &all).peer()), expected, "{paths}");
        }
    }
}
