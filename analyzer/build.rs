//! Lists the sources that the `peerscope` binary embeds: everything under `go/`, `lab/` and `scheduler/` except tests.
//! Also finds the commit that `--version` prints.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    if env::var_os("CARGO_FEATURE_CLI").is_none() {
        println!("cargo::rerun-if-changed=build.rs");
        return Ok(());
    }
    println!("cargo::rustc-env=PEERSCOPE_VERSION={}", version());
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?);
    for root in ["go", "lab", "scheduler"] {
        println!("cargo::rerun-if-changed={root}");
        let mut entries = Vec::new();
        list(root, "", &mut entries)?;
        entries.sort();
        fs::write(out.join(format!("{root}_sources.rs")), format!("&[{}]", entries.join(",\n")))?;
    }
    Ok(())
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
    // Watching git itself would compile the library again after every commit. These changes do that anyway.
    for input in
        ["Cargo.toml", "src", "import/src", "trace/src", "detect/src", "report/src", "../trace-macros/format/src"]
    {
        if Path::new(input).exists() {
            println!("cargo::rerun-if-changed={input}");
        }
    }
    env::var("CARGO_PKG_VERSION").unwrap_or_default() + &commit.map(|it| format!(" ({it})")).unwrap_or_default()
}

/// Appends a `(path, content)` expression for each file under `{root}/{prefix}`.
fn list(root: &str, prefix: &str, entries: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(Path::new(root).join(prefix))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || name == "testdata" || name.ends_with("_test.go") {
            continue;
        }
        let path = format!("{prefix}{name}");
        if entry.file_type()?.is_dir() {
            list(root, &format!("{path}/"), entries)?;
        } else {
            entries.push(format!(
                r#"({path:?}, include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/{root}/", {path:?})))"#
            ));
        }
    }
    Ok(())
}
