//! Lists the Go sources that the `peerscope` binary embeds: everything under `go/` except tests.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    if env::var_os("CARGO_FEATURE_CLI").is_none() {
        println!("cargo::rerun-if-changed=build.rs");
        return Ok(());
    }
    println!("cargo::rerun-if-changed=go");
    let mut entries = Vec::new();
    list("", &mut entries)?;
    entries.sort();
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?);
    fs::write(out.join("go_sources.rs"), format!("&[{}]", entries.join(",\n")))
}

/// Appends a `(path, content)` expression for each file under `go/{prefix}`.
fn list(prefix: &str, entries: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(Path::new("go").join(prefix))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || name == "testdata" || name.ends_with("_test.go") {
            continue;
        }
        let path = format!("{prefix}{name}");
        if entry.file_type()?.is_dir() {
            list(&format!("{path}/"), entries)?;
        } else {
            entries
                .push(format!(r#"({path:?}, include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/go/", {path:?})))"#));
        }
    }
    Ok(())
}
