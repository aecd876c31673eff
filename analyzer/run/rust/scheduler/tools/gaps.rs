//! Keeps a list of the edits that a crate was compiled without, so that it is still known when Cargo reuses that build.
//!
//! The list is a file `NAME-HASH.gaps` beside the crate's outputs, unless it is empty. It includes the lists of the crate's
//! dependencies. Each line has the name of an edit, a tab, and a detail.
//! `analyzer/run/rust/cargo/gaps.rs` reads the list of a binary.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use crate::call::Call;

pub(crate) struct Gap {
    pub(crate) edit: String,
    /// The compiler's first error, or the version of a dependency.
    pub(crate) detail: String,
}

/// Call it before Cargo sees the compiler's messages, on which it starts to compile the dependent crates.
pub(crate) fn save(call: &Call, own: &[Gap]) -> io::Result<()> {
    let Some((out, name)) = call.output() else { return Ok(()) };
    let mut lines = BTreeSet::from_iter(own.iter().map(|gap| format!("{}\t{}\n", gap.edit, gap.detail)));
    for dependency in call.values("--extern") {
        let list = list_of(dependency).unwrap_or_default();
        lines.extend(list.split_inclusive('\n').map(String::from));
    }
    let path = out.join(format!("{name}.gaps"));
    if !lines.is_empty() {
        return fs::write(path, String::from_iter(lines));
    }
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// `dependency` is like `tokio=deps/libtokio-12ab.rlib`.
fn list_of(dependency: &str) -> Option<String> {
    let library = Path::new(dependency.split_once('=')?.1);
    let name = library.file_stem()?.to_str()?.strip_prefix("lib")?;
    fs::read_to_string(library.with_file_name(format!("{name}.gaps"))).ok()
}
