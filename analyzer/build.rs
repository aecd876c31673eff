//! Finds the commit that `--version` prints.

use std::env;
use std::path::Path;
use std::process::Command;

/// Watching git itself would compile the library again after every commit. Changes to these do that anyway.
const INPUTS: [&str; 11] = [
    "Cargo.toml",
    "src",
    "import/src",
    "trace",
    "detect",
    "report/src",
    "replay/src",
    "explore",
    "run",
    "search",
    "../trace-macros/format/src",
];

fn main() {
    if env::var_os("CARGO_FEATURE_CLI").is_none() {
        println!("cargo::rerun-if-changed=build.rs");
        return;
    }
    for input in INPUTS.iter().filter(|input| Path::new(input).exists()) {
        println!("cargo::rerun-if-changed={input}");
    }
    println!("cargo::rustc-env=PEERSCOPE_VERSION={}", version());
}

/// The version for `--version`, with the commit at which the source was last compiled, if it is in a clone.
fn version() -> String {
    let git = |arguments: &[&str]| {
        let done = Command::new("git").args(arguments).output().ok().filter(|done| done.status.success())?;
        String::from_utf8(done.stdout).ok().map(|text| text.trim().to_owned())
    };
    // A published or vendored copy may be inside some other repository.
    let is_clone = git(&["ls-files", "--full-name", "build.rs"]).is_some_and(|path| path == "analyzer/build.rs");
    let commit = git(&["rev-parse", "--short=7", "HEAD"]).filter(|_| is_clone);
    env::var("CARGO_PKG_VERSION").unwrap_or_default() + &commit.map(|it| format!(" ({it})")).unwrap_or_default()
}
