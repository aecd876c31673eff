//! Finds the files from which a project is built.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

use crate::cache;

#[derive(Clone, Copy)]
pub enum Language {
    Go,
    Rust,
}

impl Language {
    pub(super) fn compiles(self, path: &Path) -> bool {
        let extension = path.extension().and_then(|it| it.to_str()).unwrap_or_default();
        match self {
            Language::Go => matches!(extension, "go" | "s" | "c" | "cc" | "cpp" | "h"),
            Language::Rust => extension == "rs",
        }
    }

    /// Returns the paths at which the packages in `roots` may have their manifests.
    pub(super) fn manifests_above(self, roots: &[PathBuf]) -> BTreeSet<PathBuf> {
        let names: &[&str] = match self {
            Language::Go => &["go.mod", "go.sum", "go.work"],
            Language::Rust => &["Cargo.toml"],
        };
        let directories = roots.iter().flat_map(|root| root.ancestors());
        directories.flat_map(|directory| names.iter().map(|name| directory.join(name))).collect()
    }

    /// Returns the files that the `source` at `path` embeds. `all` are the candidates for Go's patterns.
    pub(super) fn embedded(self, path: &Path, source: &[u8], all: &BTreeSet<PathBuf>) -> Vec<PathBuf> {
        static INCLUDE: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(r#"include(?:_str|_bytes)?!\(\s*"([^"]+)""#).expect("a valid pattern"));
        let source = String::from_utf8_lossy(source);
        let directory = path.parent().unwrap_or(path);
        if let Language::Rust = self {
            return INCLUDE.captures_iter(&source).map(|it| directory.join(&it[1])).filter(|it| it.is_file()).collect();
        }
        let directives = source.lines().filter_map(|line| line.trim_start().strip_prefix("//go:embed "));
        let mut found = Vec::new();
        for pattern in directives.flat_map(str::split_whitespace).filter_map(embed_pattern) {
            let matches =
                |file: &&PathBuf| file.strip_prefix(directory).is_ok_and(|it| pattern.is_match(&it.to_string_lossy()));
            found.extend(all.iter().filter(matches).cloned());
        }
        found
    }
}

fn embed_pattern(word: &str) -> Option<Regex> {
    let literal = regex::escape(word.trim_matches(['"', '`']).trim_start_matches("all:"));
    Regex::new(&format!("^{}(/|$)", literal.replace(r"\*", "[^/]*").replace(r"\?", "[^/]"))).ok()
}

/// Returns the entries of `directory` that are not hidden.
pub(super) fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let all = fs::read_dir(directory).into_iter().flatten().flatten();
    all.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b".")).map(|entry| entry.path())
}

/// Returns the regular files below these directories, except for those of builds and caches.
pub(super) fn below(roots: &[PathBuf]) -> BTreeSet<PathBuf> {
    let cache = cache::directory("sources").ok().and_then(|it| Some(it.parent()?.to_owned()));
    let is_generated = |path: &PathBuf| {
        let is_target = path.ends_with("target") && path.with_file_name("Cargo.toml").exists();
        is_target
            || cache.as_ref() == Some(path)
            || ["CACHEDIR.TAG", "peerscope-simulate"].iter().any(|it| path.join(it).exists())
    };
    let (mut files, mut visited, mut pending) = (BTreeSet::new(), BTreeSet::new(), roots.to_vec());
    while let Some(directory) = pending.pop() {
        if !visited.insert(directory.clone()) {
            continue;
        }
        for path in entries(&directory) {
            if path.is_file() {
                files.insert(path);
            } else if !path.is_symlink() && !is_generated(&path) {
                pending.push(path);
            }
        }
    }
    files
}

/// Whether `path` is where Go or Cargo expects the files of a package's tests.
pub(super) fn is_test_data(path: &Path, packages: &[PathBuf]) -> bool {
    let mut holders = path.ancestors().filter(|it| it.ends_with("testdata") || it.ends_with("tests"));
    holders.any(|holder| packages.iter().any(|package| holder.parent() == Some(package)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn embedded_files_are_found_by_name_pattern_and_directory() {
        let all =
            BTreeSet::from(["m/a.sql", "m/b/c.sql", "m/web/x/y", "m/webs", "m/v.txt", "v.txt"].map(PathBuf::from));
        let found =
            Language::Go.embedded(Path::new("m/m.go"), b"//go:embed *.sql all:web\n\t//go:embed \"v.txt\"", &all);
        assert_eq!(found, ["m/a.sql", "m/web/x/y", "m/v.txt"].map(PathBuf::from));
    }
}
