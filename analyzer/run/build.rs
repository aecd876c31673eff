//! Lists the sources that the `peerscope` command embeds, and builds with the user's own compiler.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?);
    for (name, root) in [("go", "go"), ("lab", "rust/lab/runtime")] {
        println!("cargo::rerun-if-changed={root}");
        let mut entries = Vec::new();
        list(root, "", &mut entries)?;
        entries.sort();
        fs::write(out.join(format!("{name}_sources.rs")), format!("&[{}]", entries.join(",\n")))?;
    }
    Ok(())
}

/// Appends a `(path, content)` expression for each file under `{root}/{prefix}`.
fn list(root: &str, prefix: &str, entries: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(Path::new(root).join(prefix))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_test = ["testdata", "tests", "tests.rs"].contains(&name.as_str()) || name.ends_with("_test.go");
        // That folder is a module of this crate.
        let is_driver = root == "go" && name == "driver";
        if name.starts_with('.') || is_test || is_driver {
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
