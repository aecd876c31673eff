//! Maps the source locations in a trace to paths relative to the repository, for the reports that CI systems read.
//!
//! Rust records paths relative to the workspace, and Go relative to the package. Neither need be the repository's root.

use std::cell::OnceCell;
use std::collections::HashMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

use crate::project_files;
use crate::report::{FindingNote, Options, excerpt};

pub(super) struct Paths {
    source_root: PathBuf,
    /// The nearest directory with a `.git` at or above the source root, or else the source root.
    repository: PathBuf,
    files: OnceCell<Vec<PathBuf>>,
    resolved: HashMap<String, Option<String>>,
}

impl Paths {
    pub(super) fn new(options: &Options) -> Self {
        let given = options.source_root.as_deref().unwrap_or(Path::new("."));
        let source_root = fs::canonicalize(given).unwrap_or_else(|_| given.to_owned());
        let repository = source_root.ancestors().find(|it| it.join(".git").exists()).unwrap_or(&source_root).to_owned();
        Paths { source_root, repository, files: OnceCell::new(), resolved: HashMap::new() }
    }

    /// The responsible line or, if that is unknown or outside the repository, the line of the latest other witness.
    pub(super) fn of_finding(&mut self, finding: &FindingNote) -> Option<(String, usize)> {
        let witnesses = finding.witnesses.iter().rev().filter_map(|witness| witness.src.as_deref());
        finding.src().into_iter().chain(witnesses).find_map(|src| self.of_src(src))
    }

    /// The file and line of `src`. A relative path that matches no file, or several, is kept as recorded.
    pub(super) fn of_src(&mut self, src: &str) -> Option<(String, usize)> {
        let (file, line) = excerpt::split(src).filter(|(_, line)| *line > 0)?;
        if !self.resolved.contains_key(file) {
            let path = PathBuf::from(file.replace('\\', "/"));
            self.resolved.insert(file.to_owned(), self.find(&path).or_else(|| with_slashes(&path)));
        }
        Some((self.resolved[file].clone()?, line))
    }

    /// The path of an existing file, if it is in the repository.
    pub(super) fn relative(&self, file: &Path) -> Option<String> {
        with_slashes(fs::canonicalize(file).ok()?.strip_prefix(&self.repository).ok()?)
    }

    fn find(&self, file: &Path) -> Option<String> {
        let mut bases = self.source_root.ancestors().take_while(|base| base.starts_with(&self.repository));
        bases.find_map(|base| self.relative(&base.join(file))).or_else(|| {
            let is_dots = |part: &Component<'_>| matches!(part, Component::CurDir | Component::ParentDir);
            let suffix: PathBuf = file.components().skip_while(is_dots).collect();
            let files = self.files.get_or_init(|| project_files::below(&self.source_root));
            let mut matches = files.iter().filter(|path| path.ends_with(&suffix));
            self.relative(matches.next().filter(|_| matches.next().is_none())?)
        })
    }
}

/// `None` unless `path` is relative and stays below its base.
fn with_slashes(path: &Path) -> Option<String> {
    let parts = path.components().filter(|part| *part != Component::CurDir).map(|part| match part {
        Component::Normal(name) => name.to_str(),
        _ => None,
    });
    Some(parts.collect::<Option<Vec<_>>>()?.join("/")).filter(|path| !path.is_empty())
}
