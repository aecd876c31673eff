//! Lists the sources that the `peerscope` command builds with the user's own compiler.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// What only Cargo needs.
const LEFT_OUT: [&str; 5] = ["build.rs", "embedded.rs", "target", "tests", "tests.rs"];

fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?);
    let mut paths = Vec::new();
    list("", &mut paths)?;
    paths.sort();
    let entry = |path| format!(r#"({path:?}, include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/", {path:?}))),"#);
    fs::write(out.join("sources.rs"), format!("&[{}]", String::from_iter(paths.iter().map(entry))))
}

/// Appends the path of each Rust file under `prefix`.
fn list(prefix: &str, paths: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(Path::new(".").join(prefix))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if LEFT_OUT.contains(&name.as_str()) {
            continue;
        }
        if entry.file_type()?.is_dir() {
            list(&format!("{prefix}{name}/"), paths)?;
        } else if name.ends_with(".rs") {
            paths.push(format!("{prefix}{name}"));
        }
    }
    Ok(())
}
