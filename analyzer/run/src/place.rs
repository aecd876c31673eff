//! Where a run is recorded: a folder with a file for each process, or one file.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use peerscope_format::wire::siblings;
use peerscope_trace::read;

use super::private;

/// Where a run is recorded.
#[derive(Debug)]
pub enum Place {
    /// A directory with one file per process.
    Folder {
        /// The directory's path.
        path: PathBuf,
        /// Whether it was created for this run. If so, it is removed when nothing was recorded.
        is_new: bool,
        /// The traces that existed before this run.
        before: Vec<PathBuf>,
    },
    /// A single file. Additional processes add their process ID to its name.
    File {
        /// The file's path.
        path: PathBuf,
        /// When the run began. Older files belong to other runs.
        begin: SystemTime,
    },
}

/// The extension of trace files.
const EXTENSION: &str = "pscope";

impl Place {
    /// Uses the path given with `-o`, or else creates a directory named after `program`.
    ///
    /// # Errors
    /// Returns a message if the directory is missing or cannot be created, or if the path is not UTF-8.
    pub fn new(output: Option<&Path>, program: &Path) -> Result<Place, String> {
        let path = match output {
            Some(path) => path.to_owned(),
            None => {
                let name = program.file_stem().unwrap_or(program.as_os_str()).to_string_lossy().into_owned();
                PathBuf::from(format!("{name}.{}.run", std::process::id()))
            }
        };
        if path.to_str().is_none() {
            return Err(format!("invalid output path `{}`: expected UTF-8", path.display()));
        }
        if !path.is_dir() && path.extension().is_some_and(|extension| extension == EXTENSION) {
            let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
            if let Some(folder) = folder.filter(|folder| !folder.is_dir()) {
                return Err(format!("{}: no such directory", folder.display()));
            }
            return Ok(Place::File { path, begin: SystemTime::now() });
        }
        let is_new = !path.exists();
        private::create_dir_all(&path).map_err(|error| format!("cannot create {}: {error}", path.display()))?;
        let before = traces(&path);
        Ok(Place::Folder { path, is_new, before })
    }

    /// Takes the traces that are there already for those of this run.
    pub fn with_its_traces(mut self) -> Place {
        if let Place::Folder { before, .. } = &mut self {
            before.clear();
        }
        self
    }

    /// The environment variables that make a program record here. The path is absolute, because the program may change
    /// its directory before it records.
    ///
    /// # Errors
    /// If the working directory is gone, or its name is not UTF-8.
    pub fn variables(&self) -> Result<[(&'static str, String); 2], String> {
        let path = std::path::absolute(self.path()).map_err(|error| format!("{}: {error}", self.path().display()))?;
        let path = path
            .to_str()
            .ok_or("the working directory's path is not UTF-8; pass an absolute path to -o")?
            .replace('%', "%%");
        let pattern = match self {
            Place::Folder { .. } => format!("{path}/%n.%p.{EXTENSION}"),
            Place::File { .. } => path,
        };
        Ok([("PEERSCOPE_TRACE", pattern), ("PEERSCOPE_RUN", mark())])
    }

    /// The path to show to the user.
    pub fn path(&self) -> &Path {
        match self {
            Place::Folder { path, .. } | Place::File { path, .. } => path,
        }
    }

    /// The number of traces from earlier runs. A check of the directory would mistake them for part of this run.
    pub fn traces_before(&self) -> usize {
        match self {
            Place::Folder { before, .. } => before.len(),
            Place::File { .. } => 0,
        }
    }

    /// The traces of the finished run, including JSON Lines that the program wrote itself.
    pub fn traces(&self) -> Vec<PathBuf> {
        match self {
            Place::Folder { path, before, .. } => {
                traces(path).into_iter().filter(|file| !before.contains(file)).collect()
            }
            Place::File { .. } => self.files(),
        }
    }

    /// The native files of this run, by name.
    pub fn files(&self) -> Vec<PathBuf> {
        match self {
            Place::Folder { path, before, .. } => {
                let mut files = traces_in(path);
                files.retain(|file| !before.contains(file));
                files
            }
            Place::File { path, begin } => {
                let mut files = siblings(path);
                files.push(path.clone());
                files.retain(|file| file.metadata().and_then(|file| file.modified()).is_ok_and(|time| time >= *begin));
                files
            }
        }
    }

    /// The files of processes that still run.
    pub fn files_of_running(&self) -> Vec<PathBuf> {
        self.files().into_iter().filter(|file| read::is_being_written(file)).collect()
    }

    /// Everything in the directory.
    pub fn entries(&self) -> Vec<PathBuf> {
        fs::read_dir(self.path()).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
    }

    /// Removes the files in the directory, apart from those `kept`.
    pub fn clear(&self, kept: &[PathBuf]) {
        self.entries().iter().filter(|file| !kept.contains(file)).for_each(|file| _ = fs::remove_file(file));
    }

    /// Removes the directory if it was created for this run and is still empty.
    pub fn leave(&self) {
        if let Place::Folder { path, is_new: true, .. } = self {
            // `remove_dir` fails on a non-empty directory, which is intended.
            let _ = fs::remove_dir(path);
        }
    }
}

/// Returns an identifier for all processes of one run: the current time and this process's ID.
pub fn mark() -> String {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    format!("{}.{}", now.as_micros(), std::process::id())
}

/// The traces directly in `folder`, sorted by name. Empty if the folder cannot be listed.
fn traces_in(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == EXTENSION) && file.is_file());
    files.sort();
    files
}

/// The traces of a run. A program's other JSON Lines files are left out; a damaged trace is not.
pub fn traces(folder: &Path) -> Vec<PathBuf> {
    let has_header = |file: &Path| {
        let mut start = Vec::new();
        let result = File::open(file).and_then(|file| file.take(4096).read_to_end(&mut start));
        result.is_err() || String::from_utf8_lossy(&start).lines().take(1).any(|line| line.contains("\"peerscope\""))
    };
    let mut files = candidates(folder);
    files.retain(|file| {
        file.extension().is_some_and(|it| it == "pscope")
            || has_header(file)
            || read::image(file).is_ok_and(|(image, _)| image.header.meta("imported").is_none())
    });
    files
}

/// The files in `folder` that are named like traces.
pub fn candidates(folder: &Path) -> Vec<PathBuf> {
    read::files(&[folder.to_owned()]).map(|(files, _)| files).unwrap_or_default()
}
