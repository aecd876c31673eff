//! Asks Cargo about the workspace of a command.

use std::ffi::OsString;
use std::io;
use std::path::PathBuf;

use serde::Deserialize;

use super::command;
use crate::build_graph::{BuildGraph, Dependencies};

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
    #[serde(default)]
    pub(super) manifest_path: PathBuf,
    pub(super) dependencies: Vec<Dependency>,
    pub(super) targets: Vec<Target>,
}

#[derive(Deserialize)]
pub(super) struct Dependency {
    pub(super) name: String,
    pub(super) rename: Option<String>,
    path: Option<PathBuf>,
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

impl Package {
    /// The name of a dependency, or else its own, if that has "raft" in it.
    pub(super) fn raft_crate(&self) -> Option<String> {
        let mut names = self.dependencies.iter().map(|dependency| &dependency.name).chain([&self.name]);
        names.find(|name| name.contains("raft")).cloned()
    }
}

impl Target {
    pub(super) fn is(&self, kind: &str) -> bool {
        self.kind.iter().any(|own| own == kind)
    }
}

impl Workspace {
    pub(super) fn build_graph(&self) -> BuildGraph {
        let directory = |package: &Package| package.manifest_path.with_file_name("");
        let node = |package: &Package| {
            // `[patch]` can put a member in the place of a dependency that has no path.
            let member = |name: &str| self.packages.iter().find(|it| it.name == name).map(directory);
            let [of_program, of_tests] = [false, true].map(|for_tests| {
                let wanted = package.dependencies.iter().filter(|it| (it.kind.as_deref() == Some("dev")) == for_tests);
                wanted.filter_map(|it| it.path.clone().or_else(|| member(&it.name))).collect()
            });
            (directory(package), Dependencies { of_program, of_tests })
        };
        let mut graph = BuildGraph(self.packages.iter().map(node).collect());
        for outside in self.packages.iter().flat_map(|it| &it.dependencies).filter_map(|it| it.path.clone()) {
            graph.0.entry(outside).or_default();
        }
        graph
    }

    /// The workspace of `command`, or Cargo's messages.
    pub(super) fn of(command: &[OsString]) -> io::Result<Result<Workspace, String>> {
        let mut cargo = command::with_subcommand(command, "metadata", &["--manifest-path", "--config"]);
        let done = cargo.args(["--no-deps", "--format-version=1"]).output()?;
        Ok(serde_json::from_slice(&done.stdout).map_err(|_| String::from_utf8_lossy(&done.stderr).into_owned()))
    }
}
