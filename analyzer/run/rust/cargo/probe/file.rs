//! One source file of a crate, with what is recorded in it and what could not be.

use std::fs;
use std::path::{Component, Path, PathBuf};

use crate::Error;
use crate::rust::probes::{self, Edited, Function, Wanted};

pub(super) struct File {
    /// Its path in the workspace, as the compiler and the trace spell it.
    pub(super) name: String,
    pub(super) real_path: PathBuf,
    /// What Cargo has compiled. In a lab, that is an edited copy already.
    pub(super) text: String,
    pub(super) wanted: Wanted,
    /// `None` if it stays as it is.
    pub(super) edited: Option<Edited>,
    /// Why nothing is recorded in it, although something is wanted.
    failure: Option<String>,
    /// The functions that did not compile with the edits, each with the compiler's error.
    left_out: Vec<(Function, String)>,
}

/// Whether a relative path stays below the directory at which it starts.
fn stays_inside(path: &Path) -> bool {
    let step = |depth: usize, part: Component<'_>| match part {
        Component::Normal(_) => Some(depth + 1),
        Component::CurDir => Some(depth),
        Component::ParentDir => depth.checked_sub(1),
        Component::RootDir | Component::Prefix(_) => None,
    };
    path.components().try_fold(0, step).is_some()
}

impl File {
    /// Returns `None` for a file that a copy of the workspace cannot replace, such as a generated one.
    pub(super) fn read(
        name: String,
        workspace: &Path,
        source: &Path,
        wanted: &dyn Fn(&Path) -> Wanted,
    ) -> Result<Option<File>, Error> {
        if !stays_inside(name.as_ref()) {
            return Ok(None);
        }
        let read = |path: &Path| fs::read_to_string(path).map_err(Error::at(path));
        let original = workspace.join(&name);
        let real_path = original.canonicalize().map_err(Error::at(&original))?;
        let text = read(&source.join(&name))?;
        let wanted = wanted(&real_path);
        let mut file = File { name, real_path, text, wanted, edited: None, failure: None, left_out: Vec::new() };
        if file.is_wanted() && source != workspace {
            file.wanted.own_places = Some(probes::places(&read(&original)?));
        }
        Ok(Some(file))
    }

    pub(super) fn is_wanted(&self) -> bool {
        let Wanted { counts_entries, counts_statements, lines, .. } = &self.wanted;
        self.failure.is_none() && (*counts_entries || *counts_statements || !lines.is_empty())
    }

    /// Makes [`File::edited`] again, with sites that are numbered from `first_site`. Returns how many it has.
    pub(super) fn edit(&mut self, first_site: u32) -> u32 {
        self.edited = None;
        if self.is_wanted() || self.wanted.adds_debug {
            match probes::edit(&self.text, &self.wanted, first_site) {
                Ok(edited) => self.edited = Some(edited),
                // Nothing is missing from the answer but the fields of its types.
                Err(_) if !self.is_wanted() => {}
                Err(error) => self.failure = Some(format!("Peerscope cannot parse it as a module ({error})")),
            }
        }
        self.edited.as_ref().map_or(0, |edited| edited.sites.len() as u32)
    }

    pub(super) fn has_sites(&self) -> bool {
        self.edited.as_ref().is_some_and(|edited| !edited.sites.is_empty())
    }

    pub(super) fn has_added_debug(&self) -> bool {
        self.edited.as_ref().is_some_and(|edited| !edited.types.is_empty())
    }

    /// Stops counting the lines of a function. Returns false if that changes nothing.
    pub(super) fn leave_function(&mut self, function: Function, error: String) -> bool {
        let lines = function.first_line..=function.last_line;
        let has_sites = self.edited.iter().flat_map(|edited| &edited.sites).any(|site| lines.contains(&site.line));
        let is_new = has_sites && self.wanted.fallbacks.functions.insert(function.first_line);
        if is_new {
            self.left_out.push((function, error));
        }
        is_new
    }

    /// Leaves all of it as it is.
    pub(super) fn leave(&mut self, error: &str) {
        self.wanted.adds_debug = false;
        self.failure = Some(format!("Peerscope's edited copy does not compile ({error})"));
    }

    /// What is not recorded in it, for the user.
    pub(super) fn notes(&self) -> Vec<String> {
        if let Some(why) = &self.failure {
            return vec![format!("not recorded: {}, because {why}", self.name)];
        }
        let note = |function: &Function, why: &str| {
            let Function { name, first_line, last_line, .. } = function;
            format!("not recorded: {}:{first_line}-{last_line} (`{name}`), because {why}", self.name)
        };
        let mut notes = Vec::new();
        for (function, error) in &self.left_out {
            notes.push(note(function, &format!("Peerscope's edited copy does not compile ({error})")));
        }
        for function in self.edited.iter().flat_map(|edited| &edited.functions).filter(|it| it.is_const) {
            let is_asked = self.wanted.lines.range(function.first_line..=function.last_line).next().is_some();
            if is_asked || self.wanted.counts_statements {
                notes.push(note(function, "it is a `const fn`"));
            }
        }
        notes
    }
}
