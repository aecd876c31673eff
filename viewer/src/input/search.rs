//! Finds the search that a folder or a trace belongs to.

use std::path::PathBuf;

use peerscope_report::report::search::{Entry, Index};

/// A trace lies at most this far below the folder of its search.
const MAX_DEPTH: usize = 3;

pub(crate) struct Search {
    pub(crate) index: Index,
    /// The position of the cause that is open.
    pub(crate) open: Option<usize>,
}

impl Search {
    /// Returns the search of `paths`. If they are the search's own folder, the run of its first cause replaces them.
    pub(crate) fn resolve(paths: &mut [PathBuf]) -> Result<Option<Search>, String> {
        let [path] = paths else { return Ok(None) };
        let own = Index::read(path).map_err(|error| error.to_string())?;
        if let Some(first) = own.as_ref().and_then(|index| index.causes.first()) {
            path.clone_from(&first.folder);
        }
        let outer = || path.ancestors().skip(1).take(MAX_DEPTH).find_map(|folder| Index::read(folder).ok()?);
        let Some(index) = own.or_else(outer) else { return Ok(None) };
        let open = index.causes.iter().position(|cause| *path == cause.folder || path.parent() == Some(&cause.folder));
        Ok(Some(Search { index, open }))
    }

    pub(crate) fn cause(&self) -> Option<&Entry> {
        self.index.causes.get(self.open?)
    }
}
