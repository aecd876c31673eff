//! Keeps the version of the source with which a search has begun, and finds out how the working tree differs from it.

mod digests;
mod inputs;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use peerscope_trace::read::pinned;

pub(crate) use self::digests::{Built, Digests};
pub(crate) use self::inputs::Language;

use crate::os::listing;
use crate::{Error, cache};

/// How often a build is started before we give up on files that keep changing.
pub(crate) const ATTEMPTS: usize = 4;

/// The time and the length of a file, if it exists.
type Stamp = Option<(SystemTime, u64)>;

fn stamp(path: &Path) -> Stamp {
    let metadata = fs::metadata(path).ok()?;
    Some((metadata.modified().ok()?, metadata.len()))
}

/// Returns the files that Go would now compile beside the `known` ones. In Rust, a new file has no effect until another one
/// names it.
fn new_files<T>(known: &BTreeMap<PathBuf, T>) -> BTreeSet<PathBuf> {
    let go_files = known.keys().filter(|path| path.extension().is_some_and(|it| it == "go"));
    let packages = BTreeSet::from_iter(go_files.filter_map(|path| path.parent()));
    // The build reports a package that cannot be listed.
    let all = packages.into_iter().flat_map(|package| listing::entries(package).unwrap_or_default());
    let new = all.filter(|path| !known.contains_key(path) && !listing::is_hidden(path));
    new.filter(|path| Language::Go.compiles(path) && path.is_file()).collect()
}

struct File {
    canonical: PathBuf,
    stamp: Stamp,
    content: Arc<[u8]>,
}

pub struct Snapshot {
    /// What the compiler reads, by the paths under which it does.
    files: BTreeMap<PathBuf, File>,
    /// The test data. Tests read it from the working tree, so it cannot be kept.
    data: BTreeMap<PathBuf, Stamp>,
    /// The files of which an earlier test command of the same script has built another version.
    replaced: Vec<PathBuf>,
    /// A file that changed during the first build, however often that was repeated. A build script may write it.
    pub(crate) unstable: Option<PathBuf>,
    directory: cache::Temporary,
}

impl Snapshot {
    /// Reads the inputs of a build below these directories.
    pub fn take(language: Language, roots: &[PathBuf]) -> Result<Snapshot, Error> {
        let all = inputs::below(roots)?;
        let read = |path: &PathBuf| {
            let (canonical, stamp) = (path.canonicalize().ok()?, stamp(path));
            Some((path.clone(), File { canonical, stamp, content: fs::read(path).ok()?.into() }))
        };
        let mut files = BTreeMap::from_iter(all.iter().filter(|path| language.compiles(path)).filter_map(read));
        let mut others = language.manifests_above(roots);
        others.extend(files.iter().flat_map(|(path, file)| language.embedded(path, &file.content, &all)));
        files.extend(others.iter().filter_map(read));
        let data = all.iter().filter(|path| !files.contains_key(*path) && inputs::is_test_data(path, roots));
        let data = data.map(|path| (path.clone(), stamp(path))).collect();
        Ok(Snapshot { files, data, replaced: Vec::new(), unstable: None, directory: cache::Temporary::new("sources")? })
    }

    /// Returns a file that may have changed during a build which began at `begin`, just after the `previous` snapshot.
    pub(crate) fn written_since(&self, begin: SystemTime, previous: Option<&Snapshot>) -> Option<&Path> {
        let build = begin..=SystemTime::now();
        let mut written =
            self.files.iter().filter(|(_, file)| file.stamp.is_some_and(|(time, _)| build.contains(&time)));
        // A build script may write the same file each time.
        let before = |path: &Path| Some(&previous?.files.get(path)?.content);
        written.find(|(path, file)| before(path) != Some(&file.content)).map(|(path, _)| &**path)
    }

    /// Makes this the version that reports quote.
    pub(crate) fn pin(mut self) -> Snapshot {
        for (path, file) in &self.files {
            if pinned::insert(&file.canonical, &file.content) {
                self.replaced.push(path.clone());
            }
        }
        self
    }

    /// Returns the canonical paths of its files.
    pub fn files(&self) -> impl Iterator<Item = &Path> {
        self.files.values().map(|file| &*file.canonical)
    }

    /// Returns the files that have been written, deleted or added since. One that was changed and changed back is among
    /// them, because a build may have read it in between.
    pub(crate) fn touched(&self) -> BTreeSet<PathBuf> {
        let written = self.files.iter().filter(|(path, file)| stamp(path) != file.stamp);
        let mut all = BTreeSet::from_iter(written.map(|(path, _)| path.clone()));
        all.extend(new_files(&self.files));
        all
    }

    /// Returns those of them that differ now.
    pub fn edited(&self) -> Vec<PathBuf> {
        let differs = |path: &PathBuf| fs::read(path).ok().as_deref() != self.files.get(path).map(|it| &*it.content);
        self.touched().into_iter().filter(differs).collect()
    }

    /// Writes a file for `go build -overlay` that restores the `touched` files, in a directory of its own.
    pub(crate) fn go_overlay(&self, touched: &BTreeSet<PathBuf>) -> Result<PathBuf, Error> {
        let _lock = cache::lock(&self.subdirectory("writing")?)?;
        let directory = self.subdirectory(&cache::key(touched))?;
        let overlay = directory.join("kept.json");
        if overlay.exists() {
            return Ok(overlay);
        }
        let mut replace = BTreeMap::new();
        for (index, path) in touched.iter().enumerate() {
            // An empty path hides a file.
            let mut kept = PathBuf::new();
            if let Some(file) = self.files.get(path) {
                kept = directory.join(index.to_string()).with_extension(path.extension().unwrap_or_default());
                fs::write(&kept, &file.content).map_err(Error::at(&kept))?;
            }
            replace.insert(path.display().to_string(), kept.display().to_string());
        }
        fs::write(&overlay, serde_json::json!({ "Replace": replace }).to_string()).map_err(Error::at(&overlay))?;
        Ok(overlay)
    }

    fn subdirectory(&self, name: &str) -> Result<PathBuf, Error> {
        let path = self.directory.path().join(name);
        fs::create_dir_all(&path).map_err(Error::at(&path))?;
        Ok(path)
    }

    /// Says what the search has not checked because files have changed. Their names are relative to `root`.
    pub fn gaps(&self, root: &Path) -> Vec<String> {
        let names = |files: &[PathBuf]| {
            let first = files.first()?;
            let more = if files.len() > 1 { format!(" and {} more", files.len() - 1) } else { String::new() };
            Some(format!("{}{more}", first.strip_prefix(root).unwrap_or(first).display()))
        };
        let data = Vec::from_iter(self.data.iter().filter(|(path, old)| stamp(path) != **old).map(|it| it.0.clone()));
        let all = [
            names(&self.edited()).map(|it| {
                format!("the current {it}, edited during the search; the results are for the earlier source")
            }),
            names(self.unstable.as_slice())
                .map(|it| format!("which version of {it} was built: it changed during every build")),
            names(&data).map(|it| format!("whether all runs read the same test data: {it} changed during the search")),
            names(&self.replaced)
                .map(|it| format!("the earlier test commands with the current {it}, edited since they ran")),
        ];
        all.into_iter().flatten().collect()
    }
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        self.files().for_each(pinned::release);
    }
}
