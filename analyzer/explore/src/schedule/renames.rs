//! Keeps a schedule valid when its files or functions get other names.

use std::collections::BTreeSet;

use super::{Schedule, Sources};
use crate::change::Change;
use crate::source::{self, split};

impl Schedule {
    /// Adapts it to the version after `change`, which has these `sources`.
    pub fn follow_change(&mut self, change: &Change, sources: Sources<'_>) {
        for (old, new) in change.renamed_functions() {
            self.rename_function(&old, &new);
        }
        self.follow_renames(sources, |_| change.names());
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
            // The name of a test can have modules before its function, or subtests after it.
            let end = name.find('/').unwrap_or(name.len());
            let start = name[..end].rfind("::").map_or(0, |at| at + 2);
            if name[start..end] == *old {
                name.replace_range(start..end, new);
            }
        }
    }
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
}
