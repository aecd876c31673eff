//! Keeps a schedule valid when its files or functions get other names.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use super::{Package, Schedule, Sources};
use crate::change::Change;
use crate::source::{self, split};

impl Schedule {
    /// Adapts it to the version after `change`, which has these `sources`.
    pub fn follow_change(&mut self, change: &Change, sources: Sources<'_>) {
        let left = self.files_losing_test(change);
        for (old, new) in change.renamed_functions() {
            self.rename_function(&old, &new);
        }
        let entered = self.files_losing_test(&change.reversed());
        if let Some(failure) = &mut self.failure {
            // Only the name can identify a test that has moved. A deleted test keeps its package, so that no test of the same
            // name stands in for it.
            failure.package.take_if(|package| has_moved_out(package, &left, &entered));
        }
        self.follow_renames(sources, |_| change.names());
    }

    /// Returns the files that have the function of the failed test before `change`, but not after it.
    fn files_losing_test(&self, change: &Change) -> Vec<String> {
        let test = self.failure.as_ref().and_then(|failure| failure.test.as_deref());
        test.map(|name| change.files_losing(&name[function_in(name)])).unwrap_or_default()
    }

    /// Moves each line whose function has left its file to the one of `candidates` that has it, if there is exactly one.
    pub fn follow_renames(&mut self, sources: Sources<'_>, candidates: impl Fn(&str) -> Vec<String>) {
        let entries = self.entries.iter_mut().map(|(it, anchor)| (&mut it.rule.at, &*anchor));
        let optional = entries.chain(self.failure.iter_mut().map(|it| (&mut it.at, &it.anchor)));
        let anchored = optional.filter_map(|(at, anchor)| at.as_mut().zip(anchor.as_ref()));
        for (at, anchor) in anchored.chain(self.run.lines.iter_mut().map(|it| (&mut it.at, &it.anchor))) {
            let Some((file, line)) = split(at) else { continue };
            let has_line = |other: &String| sources(other).is_some_and(|text| anchor.exact(&text).is_some());
            let is_gone =
                sources(file).is_none_or(|text| source::lines(&text).all(|it| it.function != anchor.function));
            let others = if is_gone { candidates(file) } else { Vec::new() };
            if let [only] = &Vec::from_iter(others.into_iter().filter(has_line))[..] {
                *at = format!("{only}:{line}");
            }
        }
    }

    /// Follows the function that has failed, if it is gone and one other function of its file has the failing line.
    pub fn follow_failing_line(&mut self, sources: Sources<'_>) -> Option<()> {
        let failure = self.failure.as_ref()?;
        let anchor = failure.anchor.clone()?;
        let text = sources(split(failure.at.as_ref()?)?.0)?;
        let owners =
            BTreeSet::from_iter(source::lines(&text).filter(|it| it.text == anchor.text).map(|it| it.function));
        if owners.len() == 1 && source::lines(&text).all(|line| line.function != anchor.function) {
            self.rename_function(&anchor.function, owners.first()?);
        }
        Some(())
    }

    fn rename_function(&mut self, old: &str, new: &str) {
        let mut names = Vec::new();
        for (injection, anchor) in &mut self.entries {
            names.extend(injection.rule.test.iter_mut().chain(anchor.as_mut().map(|it| &mut it.function)));
        }
        names.extend(self.run.lines.iter_mut().map(|line| &mut line.anchor.function));
        names.extend(self.run.digest.as_mut().and_then(|digest| digest.test.as_mut()));
        if let Some(failure) = &mut self.failure {
            names.extend(failure.anchor.as_mut().map(|it| &mut it.function));
            names.extend(failure.test.iter_mut().chain(&mut failure.others).chain(&mut failure.rows));
        }
        for name in names {
            let function = function_in(name);
            if name[function.clone()] == *old {
                name.replace_range(function, new);
            }
        }
    }
}

/// Returns where the function is in the name of a test, which can have modules before it, or subtests after it.
fn function_in(name: &str) -> Range<usize> {
    let end = name.find('/').unwrap_or(name.len());
    name[..end].rfind("::").map_or(0, |at| at + 2)..end
}

/// Whether a test that has `left` some files and `entered` others has gone from `package` to another one.
fn has_moved_out(package: &Package, left: &[String], entered: &[String]) -> bool {
    let directory = Path::new(if package.directory == "." { "" } else { &package.directory });
    if package.target.is_some() {
        // In Rust, any file below the directory can be a target of its own.
        return left.iter().any(|file| Path::new(file).starts_with(directory)) && !entered.is_empty();
    }
    let is_inside = |file: &String| Path::new(file).parent() == Some(directory);
    left.iter().any(is_inside) && !entered.is_empty() && !entered.iter().any(is_inside)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::Failure;

    const OLD: &str = "func TestOld(t *testing.T) {\n\tt.Fatal(1)\n}\n";

    #[test]
    fn a_failure_follows_a_renamed_test_but_not_a_copy() {
        let (test, at) = (Some("TestOld/row".into()), Some("a.go:2".into()));
        let failure = Failure::new(test, None, at, String::new(), &|_| Some(OLD.into()));
        let saved = Schedule::of(1, true, &[], &|_| None).with_failure(failure);
        let renamed = OLD.replace("Old", "New");
        for (text, expected) in [(renamed.clone(), "TestNew/row"), (renamed + OLD, "TestOld/row")] {
            let mut change = Change::default();
            change.add("a.go".into(), OLD.into(), text.clone());
            let (mut compared, mut accepted) = (saved.clone(), saved.clone());
            compared.follow_change(&change, &|_| Some(text.clone()));
            accepted.follow_failing_line(&|_| Some(text.clone()));
            assert_eq!(compared.failure().unwrap().test.as_deref(), Some(expected));
            assert_eq!(accepted, compared);
        }
    }

    /// Whether a failure of `test` in `package` keeps that, if the file `from` becomes the file `to` with another text.
    fn keeps_package(package: Package, test: &str, from: (&str, &str), to: (&str, &str)) -> bool {
        let failure = Failure::new(Some(test.into()), None, None, String::new(), &|_| None);
        let mut saved = Schedule::of(1, true, &[], &|_| None).with_failure(failure).in_package(Some(package));
        let mut change = Change::default();
        change.add(from.0.into(), from.1.into(), String::new());
        change.add(to.0.into(), String::new(), to.1.into());
        saved.follow_change(&change, &|_| None);
        saved.failure().unwrap().package.is_some()
    }

    #[test]
    fn a_go_test_leaves_its_package_only_if_it_moves_to_another_directory() {
        let keeps = |directory: &str, from: &str, to: (&str, &str)| {
            keeps_package(Package::new(directory.into(), None), "TestOld/row", (from, OLD), to)
        };
        assert!(!keeps("a", "a/a_test.go", ("b/a_test.go", OLD)));
        assert!(!keeps(".", "a_test.go", ("b/a_test.go", OLD)));
        assert!(!keeps("a", "a/a_test.go", ("b/a_test.go", &OLD.replace("Old", "New"))));
        assert!(keeps("a", "a/a_test.go", ("a/b_test.go", OLD)));
        assert!(keeps("a", "a/a_test.go", ("b/a_test.go", "")), "the test was deleted");
        assert!(keeps("a", "c/a_test.go", ("b/a_test.go", OLD)), "another test of that name has moved");
    }

    #[test]
    fn a_rust_test_leaves_its_target_with_its_file() {
        let text = "#[test]\nfn ready() {\n    panic!();\n}\n";
        let keeps = |to| keeps_package(Package::new(".".into(), Some("a".into())), "ready", ("tests/a.rs", text), to);
        assert!(!keeps(("tests/b.rs", text)));
        assert!(keeps(("tests/b.rs", "")));
    }
}
