//! Reads and writes `causes.json`, which lists the causes that a search has found. It lies beside their runs.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Component, Path, PathBuf};

use peerscope_trace::read::Error;
use serde::{Deserialize, Serialize};

use super::escape::clip;

const FILE: &str = "causes.json";
const VERSION: u32 = 1;
const MAX_BYTES: u64 = 16 << 20;

/// The results of a search. Its strings are untrusted: escape them for output.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Index {
    peerscope_search: u32,
    /// The last line of the text report.
    pub total: String,
    /// The worst comes first.
    pub causes: Vec<Entry>,
}

/// One cause.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// Its first line in the text report.
    pub headline: String,
    /// The tests that it has broken.
    pub tests: Vec<String>,
    /// The directory of its clearest run. In the file, it is relative to that of the search.
    pub folder: PathBuf,
    /// The ID of its finding in that run.
    pub finding: Option<String>,
    /// Its number in the report. Older files lack it.
    pub number: Option<u32>,
    /// In a lab: the heading that says what it does to the course's tests.
    pub group: Option<String>,
}

impl Entry {
    /// Creates the entry of a cause whose files are in `folder`.
    pub fn new(headline: String, tests: Vec<String>, folder: PathBuf, finding: Option<String>) -> Entry {
        Entry { headline, tests, folder, finding, number: None, group: None }
    }
}

impl Index {
    /// Creates an index.
    pub fn new(total: String, causes: Vec<Entry>) -> Index {
        Index { peerscope_search: VERSION, total, causes }
    }

    /// Writes it to the `directory` of its search.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(mut self, directory: &Path) -> io::Result<()> {
        for cause in &mut self.causes {
            cause.folder = cause.folder.strip_prefix(directory).unwrap_or(&cause.folder).to_owned();
        }
        fs::write(directory.join(FILE), serde_json::to_vec_pretty(&self)?)
    }

    /// Reads the index in `directory`. Returns `None` if that is not the directory of a search.
    ///
    /// # Errors
    /// If the file is unreadable or invalid.
    pub fn read(directory: &Path) -> Result<Option<Index>, Error> {
        let path = directory.join(FILE);
        if !path.is_file() {
            return Ok(None);
        }
        let remedy = "search again, or open one of the numbered folders beside it";
        let mut index = parse(&path).map_err(|why| Error { path, detail: format!("{}; {remedy}", clip(&why, 300)) })?;
        index.causes.iter_mut().for_each(|cause| cause.folder = directory.join(&cause.folder));
        Ok(Some(index))
    }
}

fn parse(path: &Path) -> Result<Index, String> {
    let file = File::open(path).map_err(|error| format!("cannot be read: {error}"))?;
    let index: Index = serde_json::from_reader(BufReader::new(file.take(MAX_BYTES))).map_err(|it| it.to_string())?;
    if index.peerscope_search != VERSION {
        return Err(format!("unsupported version {}: expected {VERSION}", index.peerscope_search));
    }
    let is_inside = |cause: &Entry| cause.folder.components().all(|part| matches!(part, Component::Normal(_)));
    if index.causes.iter().all(is_inside) { Ok(index) } else { Err("it names a folder outside the search".into()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_moves_with_its_folder_and_damage_is_an_error() {
        let root = tempfile::tempdir().unwrap();
        let [old, new] = ["old", "new"].map(|name| root.path().join(name));
        fs::create_dir(&old).unwrap();
        assert!(Index::read(&old).unwrap().is_none());
        let cause = Entry::new("flaky".into(), Vec::new(), old.join("7"), None);
        Index::new("1 flaky".into(), vec![cause]).write(&old).unwrap();
        fs::rename(&old, &new).unwrap();
        assert_eq!(Index::read(&new).unwrap().unwrap().causes[0].folder, new.join("7"));

        let text = fs::read_to_string(new.join(FILE)).unwrap();
        let cut = (0..text.len()).map(|end| text[..end].to_owned());
        for damaged in cut.chain([text.replace("\"7\"", "\"../7\""), text.replace(": 1,", ": 2,")]) {
            fs::write(new.join(FILE), &damaged).unwrap();
            assert!(Index::read(&new).unwrap_err().to_string().contains("search again"), "{damaged}");
        }
    }
}
