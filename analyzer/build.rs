//! Lists the sources that the `peerscope` binary embeds: everything under `go/` and `scheduler/` except tests.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    if env::var_os("CARGO_FEATURE_CLI").is_none() {
        println!("cargo::rerun-if-changed=build.rs");
        return Ok(());
    }
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?);
    for root in ["go", "scheduler"] {
        println!("cargo::rerun-if-changed={root}");
        let mut entries = Vec::new();
        list(root, "", &mut entries)?;
        entries.sort();
        fs::write(out.join(format!("{root}_sources.rs")), format!("&[{}]", entries.join(",\n")))?;
    }
    Ok(())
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
