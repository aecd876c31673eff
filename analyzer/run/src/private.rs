//! Creates files and directories that only their owner can access. Traces and output can contain a program's secrets.

use std::fs::{self, File};
use std::io;
use std::path::Path;

pub(super) fn directory_builder() -> fs::DirBuilder {
    #[cfg_attr(not(unix), expect(unused_mut))]
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder
}

/// Creates `path` and its missing parents. An existing directory keeps its permissions.
pub fn create_dir_all(path: &Path) -> io::Result<()> {
    directory_builder().recursive(true).create(path)
}

/// Options that open a file for writing, and create it if necessary.
pub fn file_options() -> fs::OpenOptions {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create(true);
    options
}

pub(super) fn create(path: &Path) -> io::Result<File> {
    file_options().truncate(true).open(path)
}

/// Removes other users' access to an existing file or directory, if the file system has permissions.
#[cfg_attr(not(unix), expect(unused_variables))]
pub(super) fn restrict(path: &Path) {
    #[cfg(unix)]
    if let Ok(metadata) = path.metadata() {
        use std::os::unix::fs::PermissionsExt;
        let _ = fs::set_permissions(path, fs::Permissions::from_mode(metadata.permissions().mode() & 0o700));
    }
}
