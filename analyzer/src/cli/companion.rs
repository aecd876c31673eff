//! Commands that start a separate program: the viewer and the MCP server.
//!
//! Both have large dependencies, which a user who only checks traces should not have to build.

pub(super) mod mcp;
pub(super) mod view;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, process};

use peerscope_search::results::Exit;

use super::Failure;

/// The executable of `program` beside our own, or else the first on the PATH.
pub(super) fn find(program: &str) -> Option<PathBuf> {
    let beside = env::current_exe().ok().and_then(|own| which::which(own.with_file_name(program)).ok());
    // An empty entry means the working directory, from which users do not expect us to start programs.
    beside.or_else(|| which::which_all_global(program).ok()?.find(|file| file != Path::new(program)))
}

/// Replaces this process with `program`, so that signals and the exit status are its own.
#[cfg(unix)]
fn replace_process(program: &Path, args: Vec<OsString>) -> Result<Exit, Failure> {
    use std::os::unix::process::CommandExt;
    Err(not_started(program, &process::Command::new(program).args(args).exec()))
}

/// Runs `program`, and exits with its status.
#[cfg(not(unix))]
fn replace_process(program: &Path, args: Vec<OsString>) -> Result<Exit, Failure> {
    let status = process::Command::new(program).args(args).status().map_err(|error| not_started(program, &error))?;
    process::exit(status.code().unwrap_or(Exit::Unusable.status().into()))
}

fn not_started(program: &Path, error: &std::io::Error) -> Failure {
    Failure::Input(format!("cannot start {}: {error}", program.display()))
}
