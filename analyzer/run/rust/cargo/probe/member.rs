//! Compiles the edited copy of one crate, and takes back the edits that the compiler rejects.

use std::path::Path;

use super::diagnostics::{self, Diagnostic};
use super::file::File;
use super::recipe::{Changes, Recipe};
use crate::Error;
use crate::rust::cargo::copies;
use crate::rust::lab::rewrite::{self, Sources};
use crate::rust::probes::{ValueId, Wanted};

/// The compiler reports the errors of one phase at a time. After this many attempts, the crate stays as it is.
const MAX_ATTEMPTS: usize = 8;

pub(super) struct Member<'r> {
    recipe: &'r Recipe,
    pub(super) files: Vec<File>,
}

impl<'r> Member<'r> {
    pub(super) fn new(recipe: &'r Recipe, wanted: &dyn Fn(&Path) -> Wanted) -> Result<Member<'r>, Error> {
        let mut files = Vec::new();
        if let Some(source) = recipe.source() {
            for name in recipe.files()? {
                files.extend(File::read(name, &recipe.workspace, source, wanted)?);
            }
        }
        // An operand keeps the name of its type, because a whole `Raft` would fill each row.
        let has_expression = |file: &File| !file.wanted.lines.is_empty() && !file.wanted.expressions.is_empty();
        let adds_debug = files.iter().any(has_expression);
        for file in &mut files {
            file.wanted.adds_debug = adds_debug;
        }
        Ok(Member { recipe, files })
    }

    pub(super) fn has_wanted_file(&self) -> bool {
        self.files.iter().any(File::is_wanted)
    }

    pub(super) fn compile(
        &mut self,
        output_directory: &Path,
        runtime: &Path,
        rebuilt: &[String],
        first_site: u32,
    ) -> Result<(), Error> {
        // The path stays the same, so that the compiler can reuse its work for the next question.
        let copy = output_directory.join("copies").join(&self.recipe.name);
        let mut attempts = 0;
        loop {
            attempts += 1;
            self.files.iter_mut().fold(first_site, |next, file| next + file.edit(next));
            let is_edited = self.files.iter().any(|file| file.has_sites() || file.has_added_debug());
            if is_edited {
                self.write(&copy)?;
            }
            let changes = Changes { source: is_edited.then_some(&copy), output_directory, runtime, rebuilt };
            let mut rustc = self.recipe.changed(&changes);
            let done = rustc.output().map_err(Error::at(rustc.get_program().as_ref()))?;
            if done.status.success() {
                return Ok(());
            }
            let errors = diagnostics::errors(&done.stderr);
            let Some(first) = errors.first() else {
                return Err(Error::Build(format!("rustc {}: {}", done.status, String::from_utf8_lossy(&done.stderr))));
            };
            if !is_edited {
                return Err(Error::Build(first.text()));
            }
            let may_compile = attempts < MAX_ATTEMPTS && self.fall_back(&errors)?;
            if !may_compile {
                self.leave_all_types();
                self.files.iter_mut().filter(|file| file.has_sites()).for_each(|file| file.leave(&first.headline()));
            }
        }
    }

    fn write(&self, copy: &Path) -> Result<(), Error> {
        // Through a link, the path of a module could lead back to the originals. So all files are copied.
        let mut sources = Sources::new();
        let mut written = Vec::new();
        for file in &self.files {
            if !written.contains(&&file.real_path) {
                written.push(&file.real_path);
                sources.insert(file.name.clone(), file.edited.as_ref().map_or(&file.text, |it| &it.text).clone());
            }
        }
        let has_edited_macro = self.files.iter().flat_map(|file| &file.edited).any(|it| it.has_edited_macro);
        if has_edited_macro && let Some(root) = sources.get_mut(self.recipe.root_name()) {
            rewrite::raise_recursion_limit(root);
        }
        let original = self.recipe.source().unwrap_or(&self.recipe.workspace);
        copies::write(&sources, copy).and_then(|()| copies::link_the_rest(original, copy)).map_err(Error::at(copy))
    }

    /// Takes back the smallest edits that may have caused these errors. Returns false if it has found none.
    fn fall_back(&mut self, errors: &[Diagnostic]) -> Result<bool, Error> {
        if self.leave_types(errors) || self.fall_back_in_values(errors)? {
            return Ok(true);
        }
        if self.leave_functions(errors) || self.leave_all_types() {
            return Ok(true);
        }
        Ok(self.drop_all_values(&errors[0])? || self.leave_file(&errors[0]))
    }

    /// The places that an error mentions, each as the index of a file and an offset in its edited text.
    fn places(&self, error: &Diagnostic) -> Vec<(usize, usize)> {
        let index_of = |name: &str| self.files.iter().position(|file| file.name == name);
        error.places().into_iter().filter_map(|span| Some((index_of(&span.file_name)?, span.byte_start))).collect()
    }

    /// Takes back the `Debug` of each type at which there is an error. It may have one in another file, for example.
    fn leave_types(&mut self, errors: &[Diagnostic]) -> bool {
        let mut has_found = false;
        for (index, offset) in Vec::from_iter(errors.iter().flat_map(|error| self.places(error))) {
            let file = &mut self.files[index];
            if let Some(end) = file.edited.as_ref().and_then(|edited| edited.type_at(offset)) {
                has_found |= file.wanted.fallbacks.types.insert(end);
            }
        }
        has_found
    }

    /// An added `Debug` can also cause an error elsewhere, such as in a crate that implements a trait for all that has it.
    fn leave_all_types(&mut self) -> bool {
        let has_found = self.files.iter().any(File::has_added_debug);
        for file in &mut self.files {
            file.wanted.adds_debug = false;
        }
        has_found
    }

    fn value_of(&self, error: &Diagnostic) -> Option<(usize, ValueId)> {
        let value_at = |(index, offset): (usize, usize)| {
            let edited = self.files[index].edited.as_ref()?;
            Some((index, edited.value_at(offset)?.clone()))
        };
        self.places(error).into_iter().find_map(value_at)
    }

    fn fall_back_in_values(&mut self, errors: &[Diagnostic]) -> Result<bool, Error> {
        let before = Vec::from_iter(self.files.iter().map(|file| file.wanted.fallbacks.clone()));
        let mut has_found = false;
        for error in errors {
            let Some((index, value)) = self.value_of(error) else { continue };
            let file = &mut self.files[index];
            has_found = true;
            // The compiler had not yet inferred the type when it chose how to show it.
            if error.is_lack_of_debug() && !before[index].without_debug.contains(&value) {
                file.wanted.fallbacks.without_debug.insert(value);
            } else if file.wanted.expressions.is_empty() {
                file.wanted.fallbacks.dropped_operands.insert(value);
            } else {
                let (line, name) = value;
                return Err(Error::Other(format!("cannot print `{name}` at {}:{line}: {}", file.name, error.text())));
            }
        }
        Ok(has_found)
    }

    /// A value can also cause an error elsewhere. A borrow can keep a future from being `Send`, for example.
    fn drop_all_values(&mut self, error: &Diagnostic) -> Result<bool, Error> {
        let mut has_found = false;
        for file in &mut self.files {
            let values = Vec::from_iter(file.edited.iter().flat_map(|edited| edited.values()));
            let Some((line, _)) = values.first() else { continue };
            if !file.wanted.expressions.is_empty() {
                let place = format!("{}:{line}", file.name);
                return Err(Error::Other(format!(
                    "the code does not compile with a print at {place}: {}",
                    error.text()
                )));
            }
            file.wanted.fallbacks.dropped_operands.extend(values);
            has_found = true;
        }
        Ok(has_found)
    }

    fn leave_functions(&mut self, errors: &[Diagnostic]) -> bool {
        let mut has_found = false;
        for error in errors {
            let function_at = |(index, offset): (usize, usize)| {
                let edited = self.files[index].edited.as_ref()?;
                Some((index, edited.function_at(offset)?.clone()))
            };
            if let Some((index, function)) = self.places(error).into_iter().find_map(function_at) {
                has_found |= self.files[index].leave_function(function, error.headline());
            }
        }
        has_found
    }

    fn leave_file(&mut self, error: &Diagnostic) -> bool {
        let is_edited = |(index, _): &(usize, usize)| self.files[*index].has_sites();
        let Some((index, _)) = self.places(error).into_iter().find(is_edited) else { return false };
        self.files[index].leave(&error.headline());
        true
    }
}
