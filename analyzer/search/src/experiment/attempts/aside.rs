//! Keeps the files of a run aside while another run uses its directory.

use std::path::{Path, PathBuf};
use std::{fs, io};

use peerscope_run::private;

/// The earlier contents of `folder`, which are now in its subdirectory `aside`.
pub(super) struct Aside<'a> {
    folder: &'a Path,
    aside: PathBuf,
}

impl<'a> Aside<'a> {
    /// Moves everything in `folder` into a subdirectory.
    pub(super) fn new(folder: &'a Path) -> io::Result<Aside<'a>> {
        let files = Aside { folder, aside: folder.join("previous") };
        private::create_dir_all(&files.aside)?;
        files.move_all(folder, &files.aside)?;
        Ok(files)
    }

    /// Removes the new files from the folder, and moves the earlier ones back.
    pub(super) fn restore(self) -> io::Result<()> {
        for entry in self.entries(self.folder)? {
            let path = entry.path();
            fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path))?;
        }
        self.move_all(&self.aside, self.folder)?;
        fs::remove_dir_all(&self.aside)
    }

    /// Removes the earlier files.
    pub(super) fn discard(self) -> io::Result<()> {
        fs::remove_dir_all(&self.aside)
    }

    fn move_all(&self, from: &Path, to: &Path) -> io::Result<()> {
        for entry in self.entries(from)? {
            fs::rename(entry.path(), to.join(entry.file_name()))?;
        }
        Ok(())
    }

    /// Lists `directory`, without the subdirectory that has the earlier files.
    fn entries(&self, directory: &Path) -> io::Result<Vec<fs::DirEntry>> {
        let mut entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
        entries.retain(|entry| entry.path() != self.aside);
        Ok(entries)
    }
}
