//! Finds the files from which a project is built.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use peerscope_report::project_files::is_build;
use regex::Regex;
use walkdir::DirEntry;

use crate::os::listing;
use crate::{Error, cache};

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

/// Returns the regular files below these directories, except for hidden ones and those of builds and caches.
pub(super) fn below(roots: &[PathBuf]) -> Result<BTreeSet<PathBuf>, Error> {
    let cache = cache::directory("sources").ok().and_then(|it| Some(it.parent()?.to_owned()));
    let is_generated =
        |path: &Path| is_build(path) || cache.as_deref() == Some(path) || path.join("peerscope-simulate").exists();
    let roots = BTreeSet::from_iter(roots.iter().map(PathBuf::as_path));
    let is_wanted = |entry: &DirEntry| {
        // A root below another one has its own walk.
        let is_left_out = entry.file_type().is_dir() && (roots.contains(entry.path()) || is_generated(entry.path()));
        !is_left_out && !listing::is_hidden(entry.path())
    };
    let mut files = BTreeSet::new();
    for root in &roots {
        files.extend(listing::sources(root, is_wanted).map_err(Error::at(root))?);
    }
    Ok(files)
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
