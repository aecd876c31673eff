//! What earlier searches of the same build have done, so that the next one continues there.
//!
//! Each test binary has a file in the cache. It is only a guide: one that cannot be read or written is ignored.

use std::collections::BTreeMap;
use std::fs;
use std::hash::Hash;
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_explore::pauses::Tried;
use peerscope_run::cache;
use peerscope_run::target::{Target, TestId};
use serde::{Deserialize, Serialize};

const MAX_BYTES: u64 = 64 << 20;
const MAX_AGE: Duration = Duration::from_secs(14 * 24 * 3600);

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Remembered {
    pub(super) runs: u64,
    /// The time of a run, or else the time in which none has finished.
    pub(super) cost: Duration,
    /// Its place in the stages of the search.
    pub(super) position: u64,
    pub(super) tried: Tried,
}

/// By name.
type Tests = BTreeMap<String, Remembered>;

/// By the number of the binary. The default remembers nothing.
#[derive(Default)]
pub(crate) struct Memory(BTreeMap<usize, (PathBuf, Tests)>);

impl Memory {
    /// `rules` is whatever else decides which failures count.
    pub fn load(target: &dyn Target, tests: &[TestId], rules: impl Hash) -> Memory {
        let mut memory = Memory::default();
        let Ok(directory) = cache::directory("searches") else { return memory };
        remove_old(&directory);
        for binary in tests.iter().filter_map(|test| test.binary) {
            if !memory.0.contains_key(&binary)
                && let Some(build) = target.build_key(binary)
            {
                let file = directory.join(cache::key((build, &rules)));
                let tests = read(&file).unwrap_or_default();
                memory.0.insert(binary, (file, tests));
            }
        }
        memory
    }

    pub(super) fn of(&self, test: &TestId) -> Option<&Remembered> {
        self.0.get(&test.binary?)?.1.get(&test.to_string())
    }

    /// Adds what one search has done. Another may have done so since this one began.
    pub(super) fn add(&self, searched: &[(&TestId, Remembered)]) {
        for (binary, (file, _)) in &self.0 {
            let Some(Ok(_lock)) = file.parent().map(cache::lock) else { continue };
            let mut tests = read(file).unwrap_or_default();
            for (id, new) in searched.iter().filter(|(id, _)| id.binary == Some(*binary)) {
                let old = tests.entry(id.to_string()).or_default();
                if new.runs > 0 {
                    *old = Remembered { runs: old.runs + new.runs, ..new.clone() };
                } else {
                    old.cost = old.cost.max(new.cost);
                }
            }
            let text = serde_json::to_string(&tests).unwrap_or_default();
            let temporary = file.with_extension("new");
            let _ = fs::write(&temporary, format!("{}\n{text}", cache::key(&text)))
                .and_then(|()| fs::rename(temporary, file));
        }
    }
}

/// The first line is a checksum of the rest.
fn read(file: &Path) -> Option<Tests> {
    file.metadata().ok().filter(|it| it.is_file() && it.len() <= MAX_BYTES)?;
    let text = fs::read_to_string(file).ok()?;
    let (_, json) = text.split_once('\n').filter(|(sum, json)| *sum == cache::key(json))?;
    serde_json::from_str(json).ok()
}

/// Every edit makes a new build, so most files are never used again.
fn remove_old(directory: &Path) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let age = entry.metadata().and_then(|it| it.modified()).ok().and_then(|time| time.elapsed().ok());
        if age > Some(MAX_AGE) {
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
        let add = || memory.add(&[(&id, Remembered { runs: 3, ..Remembered::default() })]);
        crate::parallel::repeat(4, add);
        assert_eq!(read(&file).unwrap()["A"].runs, 12);
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(":12", ":99")).unwrap();
        add();
        assert_eq!(read(&file).unwrap()["A"].runs, 3);
    }
}
