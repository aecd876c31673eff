//! Takes back the instrumented executables that a command has built, however Peerscope ends.
//!
//! `rewrite/executables.go` writes and undoes the journal. The commands of one project share it, and the last one to end
//! undoes it, because the others may still start those executables.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::{Error, cache};

/// The variable that names the journal.
pub(super) const VARIABLE: &str = "PEERSCOPE_EXECUTABLES";

const SHELL: &str = "/bin/sh";

/// Waits until its input closes, as it also does if we are killed. Then it undoes the journal, if that has an entry.
const RESTORE: &str = r#"trap '' HUP INT QUIT TERM; read line; for entry in "$1"/*/; do
    [ -d "$entry" ] && exec "$0" -restore "$1" -base "$2"; done"#;

/// One use of a project's journal, which ends on drop.
pub(super) struct Journal {
    pub(super) directory: PathBuf,
    project: PathBuf,
    rewriter: PathBuf,
    /// Each user has a shared lock on it.
    users: File,
    restorer: Child,
}

impl Journal {
    pub(super) fn open(rewriter: PathBuf, project: &Path) -> Result<Journal, Error> {
        let directory = cache::directory(&format!("executables/{}", cache::key(project)))?;
        let users = File::create(directory.join(".users")).map_err(|error| cache::unwritable(&directory, &error))?;
        let restorer = restorer(&rewriter, &directory, project)
            .stdin(Stdio::piped())
            .spawn()
            .map_err(Error::at(SHELL.as_ref()))?;
        let journal = Journal { directory, project: project.into(), rewriter, users, restorer };
        // After a loss of power, it still has its entries.
        journal.undo()?;
        Ok(journal)
    }

    /// Undoes the entries so far, unless the journal has another user.
    pub(super) fn undo(&self) -> Result<(), Error> {
        let entries = self.directory.read_dir().map_err(Error::at(&self.directory))?;
        if entries.flatten().any(|entry| entry.path().is_dir()) {
            self.users.unlock().map_err(Error::at(&self.directory))?;
            restorer(&self.rewriter, &self.directory, &self.project)
                .stdin(Stdio::null())
                .status()
                .map_err(Error::at(SHELL.as_ref()))?;
        }
        self.users.lock_shared().map_err(Error::at(&self.directory))
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        let _ = self.users.unlock();
        // This closes its input first. It reports its own errors.
        let _ = self.restorer.wait();
    }
}

fn restorer(rewriter: &Path, journal: &Path, project: &Path) -> Command {
    let mut shell = Command::new(SHELL);
    shell.args(["-c", RESTORE]).args([rewriter, journal, project]).stdout(Stdio::null());
    // It must survive a kill of our process group.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut shell, 0);
    shell
}
