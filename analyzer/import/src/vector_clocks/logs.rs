//! Joins the logs of all hosts, because a message has its ends in two of them. They are parsed once for all files.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::entries::{self, Entry};
use super::graph::Graph;
use super::runs;

/// The logs with vector clocks that are read together.
#[derive(Debug, Default)]
pub struct ClockLogs {
    paths: Vec<PathBuf>,
    texts: Vec<String>,
    joined: OnceLock<Joined>,
}

impl ClockLogs {
    /// Takes the path and the text of each log.
    pub fn new(logs: impl IntoIterator<Item = (PathBuf, String)>) -> Self {
        let (paths, texts) = logs.into_iter().unzip();
        Self { paths, texts, joined: OnceLock::new() }
    }

    /// All logs, and the index of that at `path`, if it is one of them.
    pub(crate) fn find(&self, path: &Path) -> Option<(&Joined, usize)> {
        let file = self.paths.iter().position(|known| known == path)?;
        Some((self.joined.get_or_init(|| Joined::new(self.texts.iter().map(String::as_str))), file))
    }

    /// All logs, after the text of a `first` one that is not among them, such as a pipe.
    pub(crate) fn join_after(&self, first: &str) -> Joined {
        Joined::new(std::iter::once(first).chain(self.texts.iter().map(String::as_str)))
    }
}

#[derive(Debug)]
pub(crate) struct Joined {
    pub(crate) entries: Vec<Entry>,
    pub(crate) graph: Graph,
    pub(crate) files: Vec<File>,
}

#[derive(Debug)]
pub(crate) struct File {
    pub(crate) entries: Range<usize>,
    /// What could not be read.
    pub(crate) problems: Vec<String>,
}

impl Joined {
    fn new<'a>(texts: impl Iterator<Item = &'a str>) -> Self {
        let mut entries = Vec::new();
        let mut files = Vec::new();
        for text in texts {
            let (own, problems) = entries::parse(text);
            files.push(File { entries: entries.len()..entries.len() + own.len(), problems });
            entries.extend(own);
        }
        runs::number(&mut entries);
        Self { graph: Graph::new(&entries), entries, files }
    }
}
