//! What earlier searches of the same build have done, so that the next one continues there.
//!
//! Each test binary has a file in the cache. It is only a guide: one that cannot be read or written is ignored.

use std::collections::BTreeMap;
use std::hash::Hash;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use peerscope_explore::pauses::Tried;
use peerscope_run::cache;
use peerscope_run::target::{Target, TestId};
use serde::{Deserialize, Serialize};

const MAX_BYTES: u64 = 64 << 20;
const MAX_AGE: Duration = Duration::from_secs(14 * 24 * 3600);

/// The runs of a test that have a result.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Tally {
    pub(crate) runs: u64,
    /// Those that had a process of their own, and all checks.
    pub(crate) full: u64,
    pub(crate) failed: u64,
    /// Those with a failure that does not count.
    pub(crate) excused: u64,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Remembered {
    pub(super) tally: Tally,
    /// The time of a run, or else the time in which none has finished.
    pub(super) cost: Duration,
    /// Its place in the stages of the search.
    pub(super) position: u64,
    pub(super) tried: Tried,
}

impl Remembered {
    /// Adds what a `later` search has done with the same test.
    fn add(&mut self, later: &Remembered) {
        if later.tally.runs > 0 {
            let tally = Tally {
                runs: self.tally.runs + later.tally.runs,
                full: self.tally.full + later.tally.full,
                failed: self.tally.failed + later.tally.failed,
                excused: self.tally.excused + later.tally.excused,
            };
            *self = Remembered { tally, ..later.clone() };
        } else {
            // It has only shown that a run takes longer than this.
            self.cost = self.cost.max(later.cost);
        }
    }
}

/// By name.
type Tests = BTreeMap<String, Remembered>;

/// By the number of the binary. The default remembers nothing.
#[derive(Default)]
pub(crate) struct Memory(BTreeMap<usize, (PathBuf, Tests)>);

impl Memory {
    /// Reads what is remembered of the binaries of these `tests`. `rules` is whatever else decides which failures count.
    ///
    /// A binary has nothing remembered if its build has no key, or if its file cannot be read.
    pub(crate) fn load(target: &dyn Target, tests: &[TestId], rules: impl Hash) -> Memory {
        let Ok(directory) = cache::directory("searches") else { return Memory::default() };
        remove_old(&directory);
        let mut binaries = BTreeMap::new();
        for binary in tests.iter().filter_map(|test| test.binary) {
            if binaries.contains_key(&binary) {
                continue;
            }
            let Some(build) = target.build_key(binary) else { continue };
            let file = directory.join(cache::key((build, &rules)));
            let remembered = read(&file).unwrap_or_default();
            binaries.insert(binary, (file, remembered));
        }
        Memory(binaries)
    }

    /// Returns what earlier searches have done with `test`, if any has had it.
    pub(super) fn of(&self, test: &TestId) -> Option<&Remembered> {
        let (_file, tests) = self.0.get(&test.binary?)?;
        tests.get(&test.to_string())
    }

    /// Adds what one search has done to the file of each binary.
    pub(super) fn add(&self, searched: &[(&TestId, Remembered)]) {
        for (binary, (file, _)) in &self.0 {
            // Another search may have changed the file since this one began, or may be doing so now.
            let Some(directory) = file.parent() else { continue };
            let Ok(_lock) = cache::lock(directory) else { continue };
            let mut tests = read(file).unwrap_or_default();
            for (id, new) in searched {
                if id.binary == Some(*binary) {
                    tests.entry(id.to_string()).or_default().add(new);
                }
            }
            let _ = write(file, &tests);
        }
    }
}

/// Reads the file of a binary, unless it is damaged. Its first line is a checksum of the rest.
fn read(file: &Path) -> Option<Tests> {
    let metadata = file.metadata().ok()?;
    if !metadata.is_file() || metadata.len() > MAX_BYTES {
        return None;
    }
    let text = fs::read_to_string(file).ok()?;
    let (checksum, json) = text.split_once('\n')?;
    if checksum != cache::key(json) {
        return None;
    }
    serde_json::from_str(json).ok()
}

/// Replaces the file of a binary in one step. Its first line is a checksum of the rest.
fn write(file: &Path, tests: &Tests) -> io::Result<()> {
    let json = serde_json::to_string(tests).unwrap_or_default();
    let checksum = cache::key(&json);
    let temporary = file.with_extension("new");
    fs::write(&temporary, format!("{checksum}\n{json}"))?;
    fs::rename(temporary, file)
}

/// Removes the old files in `directory`. Every edit makes a new build, so most files are never used again.
fn remove_old(directory: &Path) {
    let Ok(entries) = fs::read_dir(directory) else { return };
    for entry in entries.flatten() {
        let Ok(modified) = entry.metadata().and_then(|metadata| metadata.modified()) else { continue };
        if modified.elapsed().is_ok_and(|age| age > MAX_AGE) {
            let _ = fs::remove_file(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn searches_at_once_add_up_and_damage_is_discarded() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("build");
        let memory = Memory(BTreeMap::from([(0, (file.clone(), Tests::new()))]));
        let id = TestId { binary: Some(0), name: Some("A".into()), ..TestId::default() };
        let tally = Tally { runs: 3, ..Tally::default() };
        let add = || memory.add(&[(&id, Remembered { tally, ..Remembered::default() })]);
        peerscope_trace::parallel::repeat(4, add);
        assert_eq!(read(&file).unwrap()["A"].tally.runs, 12);
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(":12", ":99")).unwrap();
        add();
        assert_eq!(read(&file).unwrap()["A"].tally.runs, 3);
    }
}
