//! Builds a test binary again from copies that report which of their lines run.
//!
//! It repeats the calls of `rustc` for the workspace's own crates, with outputs in a directory of its own. So the
//! dependencies are reused, and Cargo's build stays as it is.

mod diagnostics;
mod file;
mod member;
mod recipe;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use self::member::Member;
use self::recipe::Recipe;
use super::build_directory::PROBES;
use super::executions::Executions;
use super::suite::Suite;
use crate::rust::probes::{Columns, Site, Wanted};
use crate::{Error, cache};

/// A binary that was built from edited copies.
pub struct Probed {
    /// By their numbers, each with its file as the trace spells it.
    pub sites: Vec<(String, Site)>,
    /// What is not recorded, for the user.
    pub notes: Vec<String>,
    /// The files that the binary consists of, without symbolic links.
    pub files: Vec<PathBuf>,
    /// The index of the original in its suite.
    original: usize,
    binary: PathBuf,
    columns: BTreeMap<String, Columns>,
    /// Another command would overwrite the binary.
    _lock: fs::File,
}

impl Probed {
    /// `wanted` says what to record in a file, by its path without symbolic links.
    pub fn build(suite: &Suite, binary: usize, wanted: &dyn Fn(&Path) -> Wanted) -> Result<Probed, Error> {
        let original = &suite.binaries[binary].path;
        let recipes = Recipe::of_binary(original)?;
        let Some(last) = recipes.last() else {
            return Err(Error::Other(format!("{} is not a part of the workspace", original.display())));
        };
        // As a sibling of `deps`, it has the same files above it. A test may look for those.
        let directory = last.output_directory().with_file_name(PROBES);
        fs::create_dir_all(&directory).map_err(Error::at(&directory))?;
        let lock = cache::lock(&directory)?;
        remove_outputs(&directory);
        let runtime = last.compile_runtime(peerscope_scheduler::PROBE_RUNTIME, &directory)?;
        let mut probed = Probed {
            sites: Vec::new(),
            notes: Vec::new(),
            files: Vec::new(),
            original: binary,
            binary: original.clone(),
            columns: BTreeMap::new(),
            _lock: lock,
        };
        let mut rebuilt = Vec::new();
        for recipe in &recipes {
            let mut member = Member::new(recipe, wanted)?;
            if member.has_wanted_file() || recipe.depends_on_any(&rebuilt) {
                member.compile(&directory, &runtime, &rebuilt, probed.sites.len() as u32)?;
                rebuilt.push(recipe.name.clone());
            }
            member.files.into_iter().for_each(|file| probed.add(file));
        }
        if rebuilt.contains(&last.name) {
            probed.binary = directory.join(original.file_name().unwrap_or_default());
            fs::rename(directory.join(&last.name), &probed.binary).map_err(Error::at(&probed.binary))?;
        }
        Ok(probed)
    }

    fn add(&mut self, file: file::File) {
        for note in file.notes() {
            // A library and its tests can both have the file.
            if !self.notes.contains(&note) {
                self.notes.push(note);
            }
        }
        self.files.push(file.real_path);
        if let Some(edited) = file.edited {
            self.sites.extend(edited.sites.into_iter().map(|site| (file.name.clone(), site)));
            self.columns.insert(file.name, edited.columns);
        }
    }

    /// Returns a suite that runs this binary in place of its original in `suite`, and records in `executions`.
    pub fn suite(&self, suite: &Suite, executions: Executions) -> Suite {
        let mut binaries = suite.binaries.clone();
        let binary = &mut binaries[self.original];
        binary.symbols = binary.symbols.of_copy(&self.binary, self.columns.clone()).into();
        binary.path = self.binary.clone();
        Suite {
            root: suite.root.clone(),
            binaries,
            units: suite.units.clone(),
            course: suite.course,
            executions: Some(executions),
            ..Suite::default()
        }
    }
}

/// The compiler would find the libraries of an earlier question. Its incremental caches are in directories, and stay.
fn remove_outputs(directory: &Path) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        if entry.file_name() != ".lock" {
            let _ = fs::remove_file(entry.path());
        }
    }
}
