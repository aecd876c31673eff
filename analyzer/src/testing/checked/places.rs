//! Chooses the paths of the trace files that the `checked()` guard writes for a test, and locates the test's sources.
//!
//! Traces go into Cargo's build directory, under a name made of the package, the test binary and the test.

use std::env;
use std::io;
use std::path::{Path, PathBuf};

/// The folder for traces. It is inside the build folder, so that they are never committed and `cargo clean` removes
/// them.
const FOLDER: &str = "peerscope";

/// The folder for traces, and the prefix of their file names.
pub(super) struct Place {
    pub(super) folder: PathBuf,
    prefix: &'static str,
}

impl Place {
    /// Uses the build folder of the running tests, or else the system's temporary folder.
    pub(super) fn find() -> Place {
        match build_folder() {
            Some(folder) => Place { folder: folder.join(FOLDER), prefix: "" },
            None => Place { folder: env::temp_dir(), prefix: "peerscope-" },
        }
    }

    /// The file for the trace of `test` if it fails: the same for each failure of the same test.
    pub(super) fn kept(&self, test: &str) -> PathBuf {
        self.folder.join(format!("{}{}.pscope", self.prefix, name(test)))
    }

    /// The file that the whole process records to while it runs. `test` is its first checked test.
    pub(super) fn running(&self, test: &str) -> PathBuf {
        self.folder.join(format!("{}{}.running.pscope", self.prefix, name(test)))
    }
}

/// A file name for `test` of this binary that is unique in the workspace.
fn name(test: &str) -> String {
    let program = env::current_exe().unwrap_or_default();
    let program = program.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    // Cargo names the binary `name-0123456789abcdef`.
    let program = program.rsplit_once('-').map_or(&*program, |(name, _)| name);
    // Many packages have a test program called `integration`.
    let package = env::var("CARGO_PKG_NAME").unwrap_or_default().replace('-', "_");
    let parts = [&*package, program, test];
    let parts = parts.iter().enumerate().filter(|(place, part)| !part.is_empty() && (*place != 0 || **part != program));
    plain(&parts.map(|(_, part)| *part).collect::<Vec<_>>().join("."))
}

/// Makes `text` safe to use as a file name and in a shell command.
fn plain(text: &str) -> String {
    /// File systems allow 255 bytes, and a prefix and extensions are added later.
    const LONGEST: usize = 180;
    let text = text.replace("::", ".");
    let harmless = |c: char| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '_' };
    let text: String = text.chars().map(harmless).collect();
    // Keep the end, which distinguishes the tests.
    text[text.len().saturating_sub(LONGEST)..].trim_start_matches(['.', '-']).to_owned()
}

/// Finds Cargo's build folder by its `CACHEDIR.TAG` file. A test binary lies inside that folder. A doc test's binary
/// does not, so the folders around the package are searched too.
fn build_folder() -> Option<PathBuf> {
    let is_marked = |folder: &Path| folder.join("CACHEDIR.TAG").is_file();
    let program = env::current_exe().ok()?;
    let package = package().unwrap_or_default();
    let around_program = program.ancestors().skip(1).map(Path::to_owned);
    let below_package = package.ancestors().map(|folder| folder.join("target"));
    around_program.chain(below_package).find(|folder| is_marked(folder))
}

/// The folder of the package under test. Cargo puts it in the environment, and also starts the tests there.
pub(super) fn package() -> io::Result<PathBuf> {
    env::var_os("CARGO_MANIFEST_DIR").map_or_else(env::current_dir, |package| Ok(package.into()))
}

/// The folder to which the compiler's path `file`, a source of `package`, is relative.
pub(super) fn source_root(package: &Path, file: &str) -> PathBuf {
    package.ancestors().find(|folder| folder.join(file).is_file()).unwrap_or(package).to_owned()
}

/// Makes `path` relative to the user's shell where possible. Cargo may run the tests in a different folder.
pub(super) fn shown(path: &Path) -> PathBuf {
    let shell =
        env::var_os("PWD").map(PathBuf::from).filter(|folder| folder.is_absolute() && folder.parent().is_some());
    shell.and_then(|shell| path.strip_prefix(shell).ok()).unwrap_or(path).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_tests_without_what_shells_mind() {
        assert_eq!(plain("bank.tests::transfer"), "bank.tests.transfer");
        assert_eq!(plain("src/lib.rs:12 (a b)"), "src_lib.rs_12__a_b_");
        assert_eq!(plain(&format!("{}end", "ä".repeat(400))).len(), 180);
    }

    #[test]
    fn traces_go_where_cargo_builds() {
        let place = Place::find();
        assert!(place.folder.ends_with("peerscope") && place.folder.with_file_name("CACHEDIR.TAG").is_file());
        let kept = place.kept("some::test");
        assert_eq!(kept.file_name().expect("a file"), "peerscope_analyzer.some.test.pscope");
        assert!(source_root(&package().expect("one"), file!()).join(file!()).is_file());
    }
}
