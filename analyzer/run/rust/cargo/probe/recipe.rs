//! How Cargo has compiled a crate of the workspace. `scheduler/tools/recipe.rs` saves that.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::rust::cargo::gaps;
use crate::{Error, cache};

const EXTENSION: &str = "recipe";
const REMAP: &str = "--remap-path-prefix=";

pub(super) struct Recipe {
    /// That of its outputs, with Cargo's hash.
    pub(super) name: String,
    /// The root of the workspace.
    pub(super) workspace: PathBuf,
    path: PathBuf,
    words: Vec<String>,
    variables: Vec<(String, String)>,
}

/// How a recipe is changed to compile a copy.
pub(super) struct Changes<'a> {
    /// The copy of the workspace, unless the source stays as it is.
    pub(super) source: Option<&'a Path>,
    pub(super) output_directory: &'a Path,
    pub(super) runtime: &'a Path,
    /// The names of the crates that are in the output directory.
    pub(super) rebuilt: &'a [String],
}

impl Recipe {
    /// The recipes of a binary and of the workspace's libraries in it. Each follows those that it depends on.
    pub(super) fn of_binary(binary: &Path) -> Result<Vec<Recipe>, Error> {
        let mut all = Vec::new();
        if let Some(path) = gaps::file_beside(binary, EXTENSION) {
            Recipe::collect(&path, &mut all)?;
        }
        Ok(all)
    }

    fn collect(path: &Path, all: &mut Vec<Recipe>) -> Result<(), Error> {
        if all.iter().any(|known| known.path == path) {
            return Ok(());
        }
        let text = fs::read_to_string(path).map_err(Error::at(path))?;
        let damaged = || Error::Other(format!("{} is damaged; run `cargo clean`", path.display()));
        let recipe = Recipe::parse(path, &text).ok_or_else(damaged)?;
        for library in recipe.words.iter().filter_map(|word| Library::of(word)) {
            let path = library.path.with_file_name(format!("{}.{EXTENSION}", library.name));
            if path.is_file() {
                Recipe::collect(&path, all)?;
            }
        }
        all.push(recipe);
        Ok(())
    }

    fn parse(path: &Path, text: &str) -> Option<Recipe> {
        let mut parts = text.split_terminator('\0');
        let workspace = parts.next()?.into();
        let count = parts.next()?.parse().ok()?;
        let words = parts.by_ref().take(count).map(String::from).collect();
        let variables = parts.filter_map(|entry| entry.split_once('='));
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let name = path.file_stem()?.to_str()?.to_owned();
        let recipe = Recipe { name, workspace, path: path.to_owned(), words, variables };
        recipe.root_position().is_some().then_some(recipe)
    }

    fn root_position(&self) -> Option<usize> {
        self.words.iter().position(|word| word.ends_with(".rs"))
    }

    fn root(&self) -> &str {
        self.root_position().map_or("", |position| &self.words[position])
    }

    pub(super) fn output_directory(&self) -> &Path {
        self.path.parent().unwrap_or(&self.path)
    }

    /// The directory that was compiled: the workspace, or the copy of a lab. `None` if traces treat the crate as a
    /// dependency, as they do the recorder and the network of a lab.
    pub(super) fn source(&self) -> Option<&Path> {
        let package = self.variables.iter().find(|(name, _)| name == "CARGO_PKG_NAME");
        if package.is_some_and(|(_, name)| name == "peerscope" || name == "peerscope-format") {
            return None;
        }
        if Path::new(self.root()).is_relative() {
            return Some(&self.workspace);
        }
        let mut hidden = self.words.iter().filter_map(|word| word.strip_prefix(REMAP)?.strip_suffix('='));
        hidden.rfind(|prefix| self.root().starts_with(prefix)).map(Path::new)
    }

    /// The crate's root file, relative to [`Recipe::source`].
    pub(super) fn root_name(&self) -> &str {
        let source = self.source().and_then(Path::to_str).unwrap_or_default();
        self.root().strip_prefix(source).unwrap_or(self.root())
    }

    /// The Rust files that the compiler has read, as it has spelled them.
    pub(super) fn files(&self) -> Result<Vec<String>, Error> {
        let path = self.path.with_extension("d");
        let list = fs::read_to_string(&path).map_err(Error::at(&path))?;
        // After the rules for the outputs, each input has a rule without prerequisites.
        let inputs = list.lines().filter_map(|line| line.strip_suffix(':')).filter(|name| name.ends_with(".rs"));
        Ok(inputs.map(|name| name.replace("\\ ", " ")).collect())
    }

    pub(super) fn depends_on_any(&self, names: &[String]) -> bool {
        self.words.iter().filter_map(|word| Library::of(word)).any(|library| library.is_one_of(names))
    }

    fn command(&self, words: &[String]) -> Command {
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).current_dir(&self.workspace).envs(self.variables.iter().cloned());
        command.stdin(Stdio::null());
        command
    }

    pub(super) fn changed(&self, changes: &Changes<'_>) -> Command {
        let output = changes.output_directory.display();
        let mut words = Vec::<String>::new();
        for (position, word) in self.words.iter().enumerate() {
            let library = Library::of(word).filter(|library| library.is_one_of(changes.rebuilt));
            words.push(if words.last().is_some_and(|option| option == "--out-dir") {
                output.to_string()
            } else if word.starts_with("incremental=") {
                format!("incremental={output}/incremental")
            } else if let Some(library) = library {
                format!("{}={output}/{}", library.alias, library.path.file_name().unwrap_or_default().display())
            } else if let Some(source) = changes.source.filter(|_| Some(position) == self.root_position()) {
                source.join(self.root_name()).display().to_string()
            } else {
                word.clone()
            });
        }
        // The lints that a crate denies are not meant for our edits.
        if !words.iter().any(|word| word.starts_with("--cap-lints")) {
            words.push("--cap-lints=allow".into());
        }
        words.extend(changes.source.map(|source| format!("{REMAP}{}/=", source.display())));
        words.push(format!("--extern=peerscope_probe={}", changes.runtime.display()));
        words.push(format!("-Ldependency={output}"));
        words.push(format!("-Ldependency={}", changes.runtime.with_file_name("").display()));
        self.command(&words)
    }

    /// Compiles the crate `peerscope_probe` below `directory`, with the compiler of this recipe.
    pub(super) fn compile_runtime(&self, source: &str, directory: &Path) -> Result<PathBuf, Error> {
        // The hash in the name changes with the version of the compiler.
        let directory = directory.join(format!("runtime-{}", cache::key((source, &self.name))));
        let library = directory.join("libpeerscope_probe.rlib");
        if library.is_file() {
            return Ok(library);
        }
        let path = directory.join("lib.rs");
        let partial = directory.join("partial.rlib");
        fs::create_dir_all(&directory).and_then(|()| fs::write(&path, source)).map_err(Error::at(&path))?;
        let compiler = Vec::from_iter(self.words.iter().take_while(|word| !word.starts_with('-')).cloned());
        let mut rustc = self.command(&compiler);
        rustc.args(["--edition=2018", "--cap-lints=allow", "--crate-type=rlib", "--crate-name=peerscope_probe"]);
        // At a lower level, the user's crates would share this one's generic code, whose atomics are not instrumented.
        rustc.args(["-Copt-level=2", "-Ccodegen-units=1", "-Cforce-frame-pointers=yes"]);
        let done = rustc.arg("-o").arg(&partial).arg(&path).output().map_err(Error::at(compiler[0].as_ref()))?;
        if !done.status.success() {
            return Err(Error::Build(String::from_utf8_lossy(&done.stderr).into()));
        }
        fs::rename(partial, &library).map_err(Error::at(&library))?;
        Ok(library)
    }
}

/// The value of an `--extern`, such as `raft=deps/libraft-12ab.rlib`.
struct Library<'a> {
    alias: &'a str,
    path: &'a Path,
    /// As [`Recipe::name`].
    name: &'a str,
}

impl<'a> Library<'a> {
    fn of(word: &'a str) -> Option<Library<'a>> {
        let (alias, path) = word.split_once('=')?;
        let stem = path.strip_suffix(".rlib").or(path.strip_suffix(".rmeta"))?;
        let name = stem.rsplit('/').next()?.strip_prefix("lib")?;
        Some(Library { alias, path: Path::new(path), name })
    }

    fn is_one_of(&self, names: &[String]) -> bool {
        names.iter().any(|name| name == self.name)
    }
}
