//! Saves how a member of the workspace was compiled, so that the command can compile an edited copy of it without Cargo.
//!
//! The *recipe* is a file `NAME-HASH.recipe` beside the crate's outputs. `analyzer/run/rust/cargo/probe/recipe.rs` reads it.

use std::{env, fs, io};

use crate::call::{Call, variable};
use crate::runner;

/// Cargo sets these for the compiler, whatever it has inherited.
const ALWAYS_SET: [&str; 6] =
    ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_CRATE_NAME", "OUT_DIR", "LD_LIBRARY_PATH", "RUSTUP_TOOLCHAIN"];

pub(crate) fn save(call: &Call) -> io::Result<()> {
    let Some((out, name)) = call.output() else { return Ok(()) };
    // The user's own variables can hold secrets, and the command will have them again.
    let inherited = variable("PEERSCOPE_INHERITED");
    let is_needed = |name: &str| {
        let is_inherited = inherited.split('=').any(|it| it == name);
        // The job server ends with Cargo.
        let is_temporary = name == "CARGO_MAKEFLAGS" || name.starts_with("PEERSCOPE_");
        ALWAYS_SET.iter().any(|start| name.starts_with(start)) || !is_inherited && !is_temporary
    };
    let variables = env::vars_os().filter(|(name, _)| is_needed(&name.to_string_lossy()));
    fs::write(out.join(format!("{name}.recipe")), runner::encode(&call.0, variables)?)
}
