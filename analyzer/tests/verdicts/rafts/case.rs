//! Reads the cases of the corpus: each design as it is, and each patch with the `key: value` lines before its diff.

use std::fs;
use std::path::{Path, PathBuf};

use crate::entries;

pub(super) struct Case {
    /// `DESIGN/PATCH`, or `DESIGN/correct`.
    pub(super) name: String,
    pub(super) design: String,
    header: String,
}

pub(super) fn corpus() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/rafts")
}

impl Case {
    pub(super) fn list() -> Vec<Case> {
        let stem = |path: &Path| path.file_stem().unwrap().to_str().unwrap().to_owned();
        let mut cases = Vec::new();
        for folder in entries(&corpus()).iter().filter(|it| it.is_dir()) {
            for path in entries(folder) {
                let (name, header) = if path.ends_with("raft.go") || path.ends_with("client.go") {
                    ("correct".to_owned(), "test: TestTour\nfinding: none".to_owned())
                } else if path.extension().is_some_and(|it| it == "patch") {
                    (stem(&path), fs::read_to_string(&path).unwrap().split("\n--- ").next().unwrap().to_owned())
                } else {
                    continue;
                };
                let case = Case { name: format!("{}/{name}", stem(folder)), design: stem(folder), header };
                assert!(case.has_trace() || case.get("run").is_some(), "{} needs `test:` or `run:`", case.name);
                cases.push(case);
            }
        }
        cases
    }

    pub(super) fn all(&self, key: &str) -> impl Iterator<Item = &str> {
        self.header.lines().filter_map(move |line| line.strip_prefix(key)?.strip_prefix(": "))
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.all(key).next()
    }

    pub(super) fn file(&self, extension: &str) -> PathBuf {
        corpus().join(&self.name).with_extension(extension)
    }

    pub(super) fn is_design(&self) -> bool {
        !self.file("patch").exists()
    }

    /// Whether its design is a service on top of a Raft.
    pub(super) fn is_service(&self) -> bool {
        corpus().join(&self.design).join("client.go").exists()
    }

    pub(super) fn has_trace(&self) -> bool {
        self.get("test").is_some()
    }
}
