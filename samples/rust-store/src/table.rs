//! The entries of one node, and the log from which it recovers them.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::str::FromStr;

/// Of two entries with the same version, the greater value wins.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    pub(crate) version: u64,
    pub(crate) value: String,
}

pub(crate) struct Table {
    entries: BTreeMap<String, Entry>,
    log: File,
}

impl Table {
    pub(crate) fn open(directory: &Path) -> io::Result<Table> {
        let log = File::options().create(true).read(true).append(true).open(directory.join("log"))?;
        let mut text = io::read_to_string(&log)?;
        // A loss of power can leave half a line.
        text.truncate(text.rfind('\n').map_or(0, |end| end + 1));
        log.set_len(text.len() as u64)?;
        log.sync_data()?;
        File::open(directory)?.sync_all()?;
        let lines = text.lines().filter_map(|line| line.split_once(' '));
        let entries = lines.map(|(key, entry)| Ok((key.into(), entry.parse()?))).collect::<io::Result<_>>()?;
        Ok(Table { entries, log })
    }

    pub(crate) fn load(&self, key: &str) -> Entry {
        self.entries.get(key).cloned().unwrap_or_default()
    }

    /// The bug: it returns, and the write is acknowledged, before the entry is on the disk.
    pub(crate) fn store(&mut self, key: &str, entry: Entry) {
        if entry > self.load(key) {
            self.log.write_all(format!("{key} {entry}\n").as_bytes()).expect("only a restart can repair the log");
            #[cfg(feature = "fixed")]
            self.log.sync_data().expect("only a restart can repair the log");
            self.entries.insert(key.into(), entry);
        }
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.version, self.value)
    }
}

impl FromStr for Entry {
    type Err = io::Error;

    fn from_str(text: &str) -> io::Result<Entry> {
        let (version, value) = text.split_once(' ').ok_or(ErrorKind::InvalidData)?;
        Ok(Entry { version: version.parse().map_err(io::Error::other)?, value: value.into() })
    }
}
