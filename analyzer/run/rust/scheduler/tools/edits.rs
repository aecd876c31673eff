//! Edits a copy of a dependency by replacing pieces of its text. No line moves.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// The `files` of an edit that is for the whole crate.
pub(crate) const EVERY_FILE: &[&str] = &[];

/// A change of some files. Its alternatives are for different versions.
pub(crate) struct Edit {
    files: &'static [&'static str],
    anchors: &'static [&'static str],
    /// `$0` is the anchor.
    replacement: &'static str,
}

pub(crate) const fn edit(
    files: &'static [&'static str],
    anchors: &'static [&'static str],
    replacement: &'static str,
) -> Edit {
    Edit { files, anchors, replacement }
}

/// Fails if an edit does not fit the copy in `directory`.
pub(crate) fn apply_all(edits: &[Edit], directory: &Path) -> io::Result<()> {
    for edit in edits {
        if !edit.apply(directory)? {
            return Err(io::Error::other(format!("no `{}`", edit.anchors[0])));
        }
    }
    Ok(())
}

pub(crate) fn apply_fitting(edits: &[Edit], directory: &Path) -> io::Result<()> {
    edits.iter().try_for_each(|edit| edit.apply(directory).map(drop))
}

impl Edit {
    fn apply(&self, directory: &Path) -> io::Result<bool> {
        let paths = match self.files {
            EVERY_FILE => files_below(directory)?,
            files => files.iter().map(|file| directory.join(file)).collect(),
        };
        let mut has_applied = false;
        for path in paths {
            let Ok(old) = fs::read_to_string(&path) else { continue };
            let replace = |text: String, anchor: &&str| text.replace(anchor, &self.replacement.replace("$0", anchor));
            let new = self.anchors.iter().fold(old.clone(), replace);
            if new != old {
                has_applied = true;
                fs::write(path, new)?;
            }
        }
        Ok(has_applied)
    }
}

fn files_below(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(files_below(&path)?);
        } else {
            files.push(path);
        }
    }
    Ok(files)
}

pub(crate) fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let (path, copy) = entry.map(|entry| (entry.path(), to.join(entry.file_name())))?;
        // The original may be read-only.
        if path.is_dir() { copy_directory(&path, &copy) } else { fs::write(copy, fs::read(path)?) }?;
    }
    Ok(())
}
