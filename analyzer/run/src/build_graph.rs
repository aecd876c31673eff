//! Which of a project's packages the tests of each one are built from.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The packages by their directories.
#[derive(Clone, Default)]
pub struct BuildGraph(pub(crate) BTreeMap<PathBuf, Dependencies>);

#[derive(Clone, Default)]
pub(crate) struct Dependencies {
    pub(crate) of_program: Vec<PathBuf>,
    pub of_tests: Vec<PathBuf>,
}

impl BuildGraph {
    /// Whether the tests of the package in `directory` may depend on one of these files. In doubt, they do.
    pub fn may_use(&self, directory: &Path, files: &[PathBuf]) -> bool {
        let Some(own) = self.0.get(directory) else { return true };
        let mut used = BTreeSet::new();
        let mut pending = Vec::from_iter(own.of_tests.iter().chain(&own.of_program));
        while let Some(package) = pending.pop() {
            if used.insert(&**package) {
                pending.extend(self.0.get(package).into_iter().flat_map(|it| &it.of_program));
            }
        }
        files.iter().any(|file| {
            let Some(owner) = file.ancestors().find(|it| self.0.contains_key(*it)) else { return true };
            match file.to_string_lossy() {
                name if name.ends_with("_test.go") => owner == directory,
                // It is vendored, or in another module.
                name if name.ends_with(".go") && file.parent() != Some(owner) => true,
                name if name.ends_with(".go") || name.ends_with(".rs") => owner == directory || used.contains(owner),
                // Manifests and shared test data are in a directory above.
                _ => directory.starts_with(owner) || used.contains(owner),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_of_packages_that_it_does_not_import_are_ruled_out() {
        let paths = |names: &str| Vec::from_iter(names.split_whitespace().map(PathBuf::from));
        let packages = [("m", "", ""), ("m/a", "", "m/b"), ("m/b", "m/c", "m/d"), ("m/c", "m/a", ""), ("m/d", "", "")];
        let node = |(name, program, tests): (&str, _, _)| {
            (name.into(), Dependencies { of_program: paths(program), of_tests: paths(tests) })
        };
        let graph = BuildGraph(packages.map(node).into());
        for file in paths("m/a/x_test.go m/c/x.go m/c/src/x.rs m/c/data/x m/go.mod m/d/vendor/x.go other/x.go") {
            assert!(graph.may_use("m/a".as_ref(), std::slice::from_ref(&file)), "{file:?}");
        }
        let others = paths("m/x.go m/b/x_test.go m/d/x.go m/d/src/x.rs m/d/testdata/x");
        assert!(!graph.may_use("m/a".as_ref(), &others) && graph.may_use("unknown".as_ref(), &others));
    }
}
