//! Asks Cargo about the workspace of a command.

use std::ffi::OsString;
use std::io;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde::Deserialize;

use super::command;

/// A part of `cargo metadata`.
#[derive(Deserialize)]
pub(super) struct Workspace {
    #[serde(rename = "workspace_root")]
    pub(super) root: PathBuf,
    pub(super) target_directory: PathBuf,
    /// Only the members.
    pub(super) packages: Vec<Package>,
}

#[derive(Deserialize)]
pub(super) struct Package {
    pub(super) name: String,
    pub(super) dependencies: Vec<Dependency>,
    pub(super) targets: Vec<Target>,
}

#[derive(Deserialize)]
pub(super) struct Dependency {
    pub(super) name: String,
    pub(super) rename: Option<String>,
    /// "dev" or "build"; `None` for an ordinary one.
    pub(super) kind: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Target {
    pub(super) name: String,
    kind: Vec<String>,
    pub(super) src_path: PathBuf,
    /// Whether `--tests` selects it.
    #[serde(default)]
    pub(super) test: bool,
}

impl Target {
    pub(super) fn is(&self, kind: &str) -> bool {
        self.kind.iter().any(|own| own == kind)
    }
}

impl Workspace {
    /// The workspace of `command`, or Cargo's messages.
    pub(super) fn of(command: &[OsString]) -> io::Result<Result<Workspace, String>> {
        let mut cargo = Command::new(&command[0]);
        cargo.args(command::toolchain(command).map(|name| format!("+{name}")));
        cargo.args(["metadata", "--no-deps", "--format-version=1"]);
        for option in ["--manifest-path", "--config"] {
            command::without_option(command, option).1.iter().for_each(|value| _ = cargo.arg(option).arg(value));
        }
        let done = cargo.stdin(Stdio::null()).output()?;
        Ok(serde_json::from_slice(&done.stdout).map_err(|_| String::from_utf8_lossy(&done.stderr).into_owned()))
    }
}
