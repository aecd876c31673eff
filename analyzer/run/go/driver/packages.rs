//! The rewriter's list of packages, and the tests in them that a command selects.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use peerscope_explore::scenario;
use regex::Regex;
use serde::Deserialize;

use super::flags;
use crate::build_graph::{BuildGraph, Dependencies};

#[derive(Deserialize)]
pub struct Package {
    path: String,
    pub dir: PathBuf,
    pub(super) tests: Option<Vec<String>>,
    /// Why it is not instrumented; empty if it is.
    #[serde(default)]
    pub untraced: String,
    /// Whether its source allows each test to run in a process of its own.
    #[serde(default)]
    independent: bool,
    /// Whether it has a Raft or a key/value service that our scenarios can drive.
    #[serde(default)]
    pub scenarios: bool,
    /// Whether that is a service, whose Raft they can drive too.
    #[serde(default)]
    pub raft_scenarios: bool,
    /// The directories of the project's packages that it imports, and that its tests import.
    imports: Option<Vec<PathBuf>>,
    test_imports: Option<Vec<PathBuf>>,
}

impl Package {
    pub(crate) fn has_test(&self, name: &str) -> bool {
        self.tests.iter().flatten().any(|test| test == name)
    }

    /// Whether it uses the network or the tester of the course's labs.
    fn is_lab(&self) -> bool {
        let mut imports = [&self.imports, &self.test_imports].into_iter().flatten().flatten();
        imports.any(|directory| directory.ends_with("labrpc") || directory.ends_with("tester1"))
    }

    /// Whether our scenarios run in its binary under this name.
    pub(crate) fn has_scenario(&self, name: &str) -> bool {
        self.scenarios && name == scenario::TEST || self.raft_scenarios && name == scenario::RAFT_TEST
    }
}

pub struct Packages {
    all: Vec<Package>,
    /// `None` if the command does not show which tests it runs.
    filter: Option<Filter>,
    graph: OnceLock<BuildGraph>,
}

impl Packages {
    /// Reads the manifest in the overlay's directory. `arguments` are those of `go test`, if that is the command.
    pub(super) fn read(overlay: &Path, arguments: Option<&[OsString]>) -> Packages {
        #[derive(Deserialize)]
        struct Manifest {
            packages: Vec<Package>,
        }
        let bytes = fs::read(overlay.join("manifest.json")).unwrap_or_default();
        let all = serde_json::from_slice::<Manifest>(&bytes).map(|manifest| manifest.packages).unwrap_or_default();
        Packages { all, graph: OnceLock::new(), filter: arguments.and_then(Filter::parse) }
    }

    /// Finds a package by the name that `go test` prints, which is `_` and its directory outside of a module.
    pub fn find(&self, name: &str) -> Option<&Package> {
        self.all
            .iter()
            .find(|package| package.path == name || name.strip_prefix('_').map(Path::new) == Some(&package.dir))
    }

    /// Whether the tests of the package with this name may depend on one of these files, whose paths are canonical.
    pub fn may_use(&self, name: &str, files: &[PathBuf]) -> bool {
        let canonical = |path: &PathBuf| path.canonicalize().unwrap_or_else(|_| path.clone());
        let node = |package: &Package| {
            let [of_program, of_tests] =
                [&package.imports, &package.test_imports].map(|it| it.iter().flatten().map(canonical).collect());
            (canonical(&package.dir), Dependencies { of_program, of_tests })
        };
        let graph = self.graph.get_or_init(|| BuildGraph(self.all.iter().map(node).collect()));
        self.find(name).is_none_or(|package| graph.may_use(&canonical(&package.dir), files))
    }

    /// The import path of the package in `directory`.
    pub fn path_of(&self, directory: &Path) -> Option<&str> {
        let directory = directory.canonicalize().ok()?;
        let package = self.all.iter().find(|package| package.dir.canonicalize().is_ok_and(|it| it == directory))?;
        Some(&package.path)
    }

    /// The user's source file at a path of a stack trace, which starts with an import path under `-trimpath`.
    pub fn source(&self, path: &Path) -> Option<PathBuf> {
        let parent = path.parent()?;
        let package = self.all.iter().find(|package| package.dir == parent || Path::new(&package.path) == parent)?;
        Some(package.dir.join(path.file_name()?)).filter(|file| file.is_file())
    }

    /// The selected tests of the package with this name, if there are several and they can run at the same time.
    pub(crate) fn independent_tests(&self, name: &str) -> Option<Vec<String>> {
        self.find(name).and_then(|package| self.independent_of(package))
    }

    /// Whether the command shows which tests it selects.
    pub fn has_filter(&self) -> bool {
        self.filter.is_some()
    }

    /// Whether the command is known to select no particular tests.
    pub fn selects_all(&self) -> bool {
        self.filter.as_ref().is_some_and(|filter| filter.run.is_empty())
    }

    /// Whether they include the network of the course's labs.
    pub fn is_lab(&self) -> bool {
        self.directories().any(|directory| directory.ends_with("labrpc"))
    }

    pub fn directories(&self) -> impl Iterator<Item = &Path> {
        self.all.iter().map(|package| &*package.dir)
    }

    /// The directories of the packages that have a top-level test with this name.
    pub(crate) fn directories_of(&self, test: &str) -> impl Iterator<Item = &Path> {
        self.all.iter().filter(move |package| package.has_test(test)).map(|package| &*package.dir)
    }

    /// Whether any package has a top-level test with this name.
    pub(crate) fn has_test(&self, name: &str) -> bool {
        self.directories_of(name).next().is_some()
    }

    /// Whether the command's filter lets a test with this name run, as far as is known.
    pub(crate) fn may_select(&self, name: &str) -> bool {
        self.filter.as_ref().is_none_or(|filter| filter.selects(name))
    }

    pub(crate) fn any_independent(&self) -> bool {
        self.all.iter().any(|package| self.independent_of(package).is_some())
    }

    fn independent_of(&self, package: &Package) -> Option<Vec<String>> {
        // Source alone cannot show that tests share no state. Those of the course are slow, and each builds its own cluster.
        let is_independent = package.is_lab() && package.independent;
        let is_allowed = is_independent && package.untraced.is_empty() && !self.filter.as_ref()?.sets_order;
        self.selected(package).filter(|tests| is_allowed && tests.len() > 1)
    }

    /// The tests of `package` that the command runs, if that is known.
    pub fn selected(&self, package: &Package) -> Option<Vec<String>> {
        let mut tests = package.tests.clone().unwrap_or_default();
        if !tests.is_empty() {
            let filter = self.filter.as_ref()?;
            tests.retain(|test| filter.selects(test));
        }
        Some(tests)
    }
}

/// `-run` and `-skip`, as they apply to top-level tests.
#[derive(Default)]
struct Filter {
    run: Vec<Regex>,
    skip: Vec<Regex>,
    /// Whether the command asks for an order of its tests or packages.
    sets_order: bool,
}

impl Filter {
    fn parse(arguments: &[OsString]) -> Option<Filter> {
        if arguments.iter().any(|word| word == "-args" || word == "--args") {
            return None;
        }
        let mut filter = Filter::default();
        for (name, value) in flags::parse(arguments) {
            // Skipping a subtest does not skip its parent.
            let compile = |is_skip: bool| {
                let patterns = alternatives(value).into_iter().filter(|(_, has_subtest)| !(is_skip && *has_subtest));
                patterns.filter(|_| !value.is_empty()).map(|(top, _)| Regex::new(top).ok()).collect::<Option<Vec<_>>>()
            };
            match name.strip_prefix("test.").unwrap_or(name) {
                "run" | "skip" if value.contains("{run}") => return None,
                "run" => filter.run = compile(false)?,
                "skip" => filter.skip = compile(true)?,
                "failfast" | "list" => return None,
                "shuffle" => filter.sets_order |= value != "off",
                "p" => filter.sets_order |= value == "1",
                _ => {}
            }
        }
        Some(filter)
    }

    fn selects(&self, test: &str) -> bool {
        let matches = |patterns: &[Regex]| patterns.iter().any(|pattern| pattern.is_match(test));
        (self.run.is_empty() || matches(&self.run)) && !matches(&self.skip)
    }
}

/// Splits a pattern as Go does, at each `|` outside of brackets. Returns the part of each alternative before its first
/// `/`, and whether it has one.
pub(super) fn alternatives(pattern: &str) -> Vec<(&str, bool)> {
    let (mut parts, mut start, mut slash) = (Vec::new(), 0, None);
    let (mut depth, mut in_class, mut characters) = (0, false, pattern.char_indices());
    while let Some((at, character)) = characters.next() {
        match character {
            '\\' => _ = characters.next(),
            '[' | ']' => in_class = character == '[',
            _ if in_class => {}
            '(' => depth += 1,
            ')' => depth -= 1,
            '/' if depth == 0 => slash = slash.or(Some(at)),
            '|' if depth == 0 => {
                parts.push((&pattern[start..slash.unwrap_or(at)], slash.is_some()));
                (start, slash) = (at + 1, None);
            }
            _ => {}
        }
    }
    parts.push((&pattern[start..slash.unwrap_or(pattern.len())], slash.is_some()));
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_select_top_level_tests_as_go_does() {
        for (arguments, expected) in [
            ("test", Some("TestA TestB TestC")),
            ("test -run A/x|C", Some("TestA TestC")),
            ("test -run=Test(A|B) -test.skip [/B]", Some("TestA")),
            ("test -skip A/x -run= .", Some("TestA TestB TestC")),
            ("test -run ^$ -bench .", Some("")),
            ("test -run (", None),
            ("test -args -test.run=A", None),
        ] {
            let filter = Filter::parse(&Vec::from_iter(arguments.split(' ').map(OsString::from)));
            let selected =
                |it: Filter| Vec::from_iter(["TestA", "TestB", "TestC"].into_iter().filter(|t| it.selects(t)));
            assert_eq!(filter.map(|filter| selected(filter).join(" ")).as_deref(), expected, "{arguments}");
        }
    }
}
