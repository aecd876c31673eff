//! Edits a copy of a dependency by replacing pieces of its text. No line moves.

use std::path::Path;
use std::{fs, io};

/// A change that must apply at least once. Its alternatives are for different versions.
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

/// Writes the edited `source` to the directory `copy`. Fails if a required edit does not fit.
pub(crate) fn edit_copy(source: &Path, copy: &Path, required: &[Edit], optional: &[Edit]) -> io::Result<()> {
    copy_directory(source, copy)?;
    for edit in required {
        if !edit.apply(copy)? {
            return Err(io::Error::other(format!("no `{}`", edit.anchors[0])));
        }
    }
    optional.iter().try_for_each(|edit| edit.apply(copy).map(drop))
}

impl Edit {
    fn apply(&self, directory: &Path) -> io::Result<bool> {
        let mut has_applied = false;
        for path in self.files.iter().map(|file| directory.join(file)) {
            let Ok(old) = fs::read_to_string(&path) else { continue };
            let replace = |text: String, anchor: &&str| text.replace(anchor, &self.replacement.replace("$0", anchor));
            let new = self.anchors.iter().fold(old.clone(), replace);
            has_applied |= new != old;
            fs::write(path, new)?;
        }
        Ok(has_applied)
    }
}

fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let (path, copy) = entry.map(|entry| (entry.path(), to.join(entry.file_name())))?;
        // The original may be read-only.
        if path.is_dir() { copy_directory(&path, &copy) } else { fs::write(copy, fs::read(path)?) }?;
    }
    Ok(())
}
