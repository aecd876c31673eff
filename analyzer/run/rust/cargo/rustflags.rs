//! Asks Cargo which rustflags the user's command gives to build scripts and procedural macros.
//!
//! A simulated build has `--target`, with which Cargo gives them none, so the wrapper of `rustc` must add them. Cargo merges
//! the flags from variables and from several files and tables, and reveals the result only to a build script.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, fs};

use super::command;
use super::toolchain::Toolchain;
use crate::{Error, cache};

/// The package `host` is a build dependency, so its build script sees the flags of the host.
const PROBE: &[(&str, &[u8])] = &[
    ("host/Cargo.toml", b"[package]\nname = 'host'\nversion = '0.0.0'\n"),
    ("host/src/lib.rs", b"//! Empty.\n"),
    ("host/build.rs", include_bytes!("rustflags/build_script.txt")),
    ("src/lib.rs", b"//! Empty.\n"),
    ("build.rs", b"//! Empty.\nfn main() {}\n"),
    (
        "Cargo.toml",
        b"[workspace]\n[package]\nname = 'probe'\nversion = '0.0.0'\n[build-dependencies]\nhost = { path = 'host' }\n",
    ),
];

/// Returns the flags in the form of `CARGO_ENCODED_RUSTFLAGS`.
pub(super) fn of_host(command: &[OsString], toolchain: &Toolchain) -> Result<String, Error> {
    if !may_have_flags(command) {
        return Ok(String::new());
    }
    let probe = cache::directory(&format!("rust/rustflags-{}", cache::key((PROBE, &toolchain.version))))?;
    let _lock = cache::lock(&probe)?;
    let manifest = probe.join("Cargo.toml");
    // Newer files would make Cargo build the probe again.
    if !manifest.is_file() {
        cache::unpack(&probe, PROBE)?;
    }
    let mut cargo = command::with_subcommand(command, "check", &["--config", "--target"]);
    cargo.args(["--quiet", "--message-format=json-render-diagnostics", "--manifest-path"]).arg(manifest);
    cargo.env("CARGO_TARGET_DIR", probe.join("target")).env("CARGO_BUILD_BUILD_DIR", probe.join("target"));
    let done = cargo.output().map_err(Error::at(command[0].as_ref()))?;
    String::from_utf8_lossy(&done.stdout).lines().find_map(printed_flags).ok_or_else(|| {
        Error::Other(format!(
            "cannot compile build scripts with your rustflags; correct them, or leave out --simulate:\n{}",
            String::from_utf8_lossy(&done.stderr).trim()
        ))
    })
}

/// Reads one of Cargo's messages in JSON.
fn printed_flags(message: &str) -> Option<String> {
    let message: serde_json::Value = serde_json::from_str(message).ok()?;
    let variable = message["env"].as_array()?.iter().find(|variable| variable[0] == "FLAGS")?;
    variable[1].as_str().map(String::from)
}

/// Most projects have no flags, and need not wait for the probe.
fn may_have_flags(command: &[OsString]) -> bool {
    let has_variable = env::vars_os().any(|(name, _)| name.to_string_lossy().ends_with("RUSTFLAGS"));
    let has_option = !command::without_option(command, "--config").1.is_empty();
    let has_key = |file: &PathBuf| {
        fs::read_to_string(file).is_ok_and(|text| text.contains("rustflags") || text.contains("include"))
    };
    has_variable || has_option || configuration_files().iter().any(has_key)
}

fn configuration_files() -> Vec<PathBuf> {
    let here = env::current_dir().unwrap_or_default();
    let of_folder = |folder: &Path| folder.join(".cargo");
    let home = env::var_os("CARGO_HOME").map(PathBuf::from).or_else(|| Some(of_folder(&env::home_dir()?)));
    let folders = here.ancestors().map(of_folder).chain(home);
    folders.flat_map(|folder| [folder.join("config.toml"), folder.join("config")]).collect()
}
