//! Visits all files of a node before changes are taken back.

#![forbid(unsafe_code)]

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::host::{self, Handle, Status};
use crate::kernel::WORKING_DIRECTORY;

/// While it exists, the owner has all permissions for each directory.
#[derive(Default)]
pub(super) struct Survey {
    /// How many names each regular file has, by inode.
    names: BTreeMap<u64, u64>,
    /// Each with its old mode.
    opened: Vec<(Handle, usize)>,
}

impl Survey {
    /// Visits all that is under these paths, and follows no link.
    pub(super) fn of(mut paths: Vec<Vec<u8>>) -> Survey {
        let mut survey = Survey::default();
        while let Some(path) = paths.pop() {
            let Some(file) = Status::at(&path) else { continue };
            if file.is_regular() {
                *survey.names.entry(file.inode).or_default() += 1;
            } else if file.is_directory() {
                survey.open(&path, file.mode);
                paths.extend(host::names_in(&path).iter().map(|name| [&path[..], b"/", name].concat()));
            }
        }
        survey
    }

    fn open(&mut self, directory: &[u8], mode: usize) {
        if mode & 0o700 == 0o700 {
            return;
        }
        if let Some(handle) = Handle::at(WORKING_DIRECTORY, directory) {
            host::set_mode(directory, mode | 0o700);
            self.opened.push((handle, mode));
        }
    }

    pub(super) fn has_all_names_of(&self, file: &Handle) -> bool {
        Status::of(file.0).is_some_and(|file| self.names.get(&file.inode).copied().unwrap_or(0) == file.links)
    }
}

impl Drop for Survey {
    fn drop(&mut self) {
        for (directory, mode) in &self.opened {
            host::set_mode(&host::descriptor_path(directory.0), *mode);
        }
    }
}
