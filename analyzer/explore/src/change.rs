//! Describes how the source differs between two versions of a program, as far as `confirm` needs to know.
//!
//! The search pays extra attention to the functions that changed, and to the waits that are new. The verdict also depends
//! on whether the program has changed at all.

use std::collections::{BTreeMap, BTreeSet};

use super::source::{self, Line};
use super::test_code::{TestCode, is_test_code};

/// The files that differ between two versions.
#[derive(Clone, Debug, Default)]
pub struct Change {
    /// By name in a trace, the text before and after. A file that does not exist is empty.
    files: BTreeMap<String, [String; 2]>,
    /// Whether the program differs in a file that is neither Go nor Rust, such as its list of dependencies.
    pub has_other_program_files: bool,
}

impl Change {
    /// Adds a Go or Rust file.
    pub fn add(&mut self, name: String, before: String, after: String) {
        self.files.insert(name, [before, after]);
    }

    /// Returns the text of a changed file before the change.
    pub fn before(&self, name: &str) -> Option<String> {
        self.files.get(name).map(|[before, _]| before.clone())
    }

    /// The change that undoes this one.
    pub fn reversed(&self) -> Change {
        let swap = |(name, [before, after]): (&String, &[String; 2])| (name.clone(), [after.clone(), before.clone()]);
        Change { files: self.files.iter().map(swap).collect(), ..*self }
    }

    /// The lines of the functions that differ, each with its file, after the change.
    fn touched(&self) -> impl Iterator<Item = (&String, Line<'_>)> {
        self.files.iter().flat_map(|(name, [before, after])| {
            let (old, new) = (bodies(before), bodies(after));
            code(after).filter(move |line| old.get(&line.function) != new.get(&line.function)).map(move |it| (name, it))
        })
    }

    /// The same as "file:line".
    pub fn touched_lines(&self) -> BTreeSet<String> {
        self.touched().map(|(name, line)| format!("{name}:{}", line.number)).collect()
    }

    /// The names of those functions.
    pub fn touched_functions(&self) -> BTreeSet<String> {
        self.touched().map(|(_, line)| line.function).collect()
    }

    /// The lines that the change adds or edits, each with its file, after the change.
    pub(super) fn added(&self) -> impl Iterator<Item = (&String, Line<'_>)> {
        self.files.iter().flat_map(|(name, [before, after])| {
            let old = bodies(before);
            let is_new = move |line: &Line<'_>| old.get(&line.function).is_none_or(|body| !body.contains(&line.text));
            code(after).filter(is_new).map(move |line| (name, line))
        })
    }

    /// The same as "file:line", with their text.
    pub(super) fn added_lines(&self) -> impl Iterator<Item = (String, &str)> {
        self.added().map(|(name, line)| (format!("{name}:{}", line.number), line.text))
    }

    /// Those of them that are not test code.
    pub(super) fn added_to_program(&self) -> Vec<String> {
        let tests = BTreeMap::from_iter(self.files.iter().map(|(name, [_, after])| (&**name, tests_in(name, after))));
        let is_program = |at: &String| source::split(at).is_some_and(|(name, line)| !tests[name].contains(line));
        self.added_lines().map(|(at, _)| at).filter(is_program).collect()
    }

    /// Whether "file:line" is new or edited.
    pub fn adds_line(&self, at: &str) -> bool {
        self.added_lines().any(|(line, _)| line == at)
    }

    /// Returns the new or edited line that is closest to one of these.
    pub fn closest_line(&self, lines: &[&str]) -> Option<String> {
        let directory = |file| std::path::Path::new(file).parent();
        let added = Vec::from_iter(self.added_lines().map(|(at, _)| at));
        let distance = |at| {
            let (file, number) = source::split(at)?;
            let others = lines.iter().filter_map(|it| source::split(it)).enumerate();
            others
                .map(|(rank, (other, line))| {
                    (directory(file) != directory(other), file != other, number.abs_diff(line), rank)
                })
                .min()
        };
        added.iter().min_by_key(|at| distance(at.as_str())).cloned()
    }

    /// Returns the old and the new name of each function that has changed in nothing else.
    pub(super) fn renamed_functions(&self) -> Vec<(String, String)> {
        let [old, new] = [0, 1].map(|side| BTreeMap::from_iter(self.files.values().flat_map(|it| bodies(&it[side]))));
        let added = Vec::from_iter(new.iter().filter(|(name, _)| !old.contains_key(*name)));
        let removed = old.iter().filter(|(name, body)| !new.contains_key(*name) && body.len() > 1);
        let renamed = removed.filter_map(|(name, body)| {
            let same = Vec::from_iter(added.iter().filter(|(_, other)| other[1..] == body[1..]));
            (same.len() == 1).then(|| (name.clone(), same[0].0.clone()))
        });
        renamed.collect()
    }

    /// Returns the files that have a function of this name before the change, but not after it.
    pub(super) fn files_losing(&self, function: &str) -> Vec<String> {
        let has_it = |text: &str| bodies(text).contains_key(function);
        let losing = self.files.iter().filter(|(_, [before, after])| has_it(before) && !has_it(after));
        losing.map(|(name, _)| name.clone()).collect()
    }

    /// Returns the names of the files.
    pub fn names(&self) -> Vec<String> {
        self.files.keys().cloned().collect()
    }

    /// The first new line that has one of these words.
    pub fn adds_word(&self, words: &[&str]) -> Option<String> {
        let has_one = |text: &str| text.split(|c: char| !c.is_alphanumeric() && c != '_').any(|it| words.contains(&it));
        self.added_lines().find(|(_, text)| has_one(text)).map(|(at, _)| at)
    }

    /// A file in which the change turns off Go's race detector for one more function.
    pub fn hides_races(&self) -> Option<&str> {
        let count = |text: &String| text.lines().filter(|line| line.starts_with("//go:norace")).count();
        self.files.iter().find(|(_, [before, after])| count(after) > count(before)).map(|(name, _)| &**name)
    }

    /// The lines that the function around "file:line" loses and gains, each after a `-` or a `+`, if it is a test's.
    pub fn edits_around(&self, at: &str) -> Vec<String> {
        let Some((number, [before, after])) =
            source::split(at).and_then(|(name, it)| Some((it, self.files.get(name)?)))
        else {
            return Vec::new();
        };
        if !is_test_code(at, &|_| Some(before.clone())) {
            return Vec::new();
        }
        let function = source::lines(before).nth(number - 1).map(|line| line.function).unwrap_or_default();
        let [old, new] = [before, after].map(|text| bodies(text).remove(&function).unwrap_or_default());
        let only = |own: &[&str], other: &[&str], sign: char| {
            Vec::from_iter(own.iter().filter(|text| !other.contains(text)).map(|text| format!("{sign} {text}")))
        };
        [only(&old, &new, '-'), only(&new, &old, '+')].concat()
    }

    /// Whether only tests, their data, comments or documentation differ.
    pub fn has_same_program(&self) -> bool {
        !self.has_other_program_files && !self.differs(false)
    }

    /// Whether the code of tests differs.
    pub fn edits_tests(&self) -> bool {
        self.differs(true)
    }

    /// Whether the code of tests differs, or else that of the program.
    fn differs(&self, in_tests: bool) -> bool {
        self.files.iter().any(|(name, texts)| {
            let [before, after] = texts.each_ref().map(|text| {
                let tests = tests_in(name, text);
                Vec::from_iter(code(text).filter(|line| tests.contains(line.number) == in_tests).map(|line| line.text))
            });
            before != after
        })
    }

    /// Whether the change edits or removes a test's assertion, which is at "file:line" before the change.
    pub fn edits_assertion(&self, at: &str) -> bool {
        let Some((name, number)) = source::split(at) else { return false };
        let Some([before, after]) = self.files.get(name) else { return false };
        let (old, new) = (Vec::from_iter(code(before)), bodies(after));
        let position = old.iter().position(|line| line.number == number);
        let Some(position) = position.filter(|_| is_test_code(at, &|_| Some(before.clone()))) else {
            return false;
        };
        // In Go, the condition is on the line above. In Rust, the macro's arguments can continue on the lines below.
        let has_condition = name.ends_with(".go") && position > 0 && old[position - 1].text.contains("if ");
        let length = old[position..].iter().position(|line| name.ends_with(".go") || line.text.ends_with([';', '}']));
        let assertion = &old[position - usize::from(has_condition)..=position + length.unwrap_or(0)];
        let texts = Vec::from_iter(assertion.iter().map(|line| line.text));
        !new.get(&old[position].function).is_some_and(|body| body.windows(texts.len()).any(|lines| lines == texts))
    }

    /// Returns the line at which the function `test` calls `helper` before the change, if it no longer calls that.
    pub fn drops_call(&self, test: &str, helper: &str) -> Option<String> {
        // A call of a method does not name its type.
        let helper = helper.rsplit('.').next()?;
        let is_name = |c: char| c.is_alphanumeric() || c == '_';
        let is_call =
            |line: &Line<'_>| line.function == test && line.text.split(|c| !is_name(c)).any(|it| it == helper);
        self.files.iter().find_map(|(name, [before, after])| {
            let call = code(before).find(is_call)?;
            let is_kept = code(after).any(|line| is_call(&line));
            (!is_kept).then(|| format!("{name}:{}", call.number))
        })
    }
}

/// Returns the program of the file `before` together with the tests of the file `after`.
pub fn with_new_tests(name: &str, before: &str, after: &str) -> String {
    let new = tests_in(name, after);
    if new.is_whole_file() {
        return after.to_owned();
    }
    // A declaration that is nested in the program cannot move.
    let movable = |text: &str, mut tests: TestCode| {
        let lines = Vec::from_iter(text.lines());
        tests.0.retain(|it| lines.get(it.start() - 1).is_some_and(|line| !line.starts_with(char::is_whitespace)));
        tests
    };
    let old = movable(before, tests_in(name, before));
    let new = movable(after, new);
    if new.0.is_empty() {
        return before.to_owned();
    }
    let program = before.split_inclusive('\n').zip(1..).filter(|(_, number)| !old.contains(*number));
    let tests = after.split_inclusive('\n').zip(1..).filter(|(_, number)| new.contains(*number));
    program.chain(tests).map(|(line, _)| line).collect()
}

fn tests_in(name: &str, text: &str) -> TestCode {
    TestCode::of(name, &|_| Some(text.to_owned()))
}

/// The lines that are neither blank nor comments.
fn code(text: &str) -> impl Iterator<Item = Line<'_>> {
    source::lines(text).filter(|line| !line.text.is_empty())
}

/// The code of each function, by its name.
fn bodies(text: &str) -> BTreeMap<String, Vec<&str>> {
    let mut bodies = BTreeMap::<_, Vec<_>>::new();
    code(text).for_each(|line| bodies.entry(line.function).or_default().push(line.text));
    bodies
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROGRAM: &str =
        "package a\n\nimport \"sync\"\n\nfunc Buy() {\n\tcheck()\n\tmu.Lock()\n}\n\nfunc Sell() {\n}\n";
    const TEST: &str = "package a\n\nfunc TestA(t *T) {\n\tBuy()\n\tif free < 0 {\n\t\tt.Fatal(free)\n\t}\n}\n";
    const RUST: &str = "fn pay() {}\n\n#[cfg(test)]\nmod tests {\n    use super::*;\n    #[test]\n    fn pays() {\n        \
                        assert!(\n            left >= 0,\n        );\n    }\n}\n";

    fn edit(name: &str, text: &str, replacements: &[(&str, &str)]) -> Change {
        let mut change = Change::default();
        let edited = replacements.iter().fold(text.to_owned(), |text, (from, to)| text.replace(from, to));
        change.add(name.into(), text.into(), edited);
        change
    }

    #[test]
    fn only_a_new_directive_hides_races() {
        let change = edit("a.go", PROGRAM, &[("func Sell", "//go:norace\nfunc Sell")]);
        assert_eq!([change.hides_races(), change.reversed().hides_races()], [Some("a.go"), None]);
    }

    #[test]
    fn a_function_is_touched_if_its_lines_change_places() {
        let change = edit("a.go", PROGRAM, &[("\tcheck()\n\tmu.Lock()", "\tmu.Lock()\n\tcheck()")]);
        assert_eq!(Vec::from_iter(change.touched_lines()), ["a.go:5", "a.go:6", "a.go:7", "a.go:8"]);
        assert!(edit("a.go", PROGRAM, &[("func Sell", "// Sells.\nfunc Sell")]).touched_lines().is_empty());
    }

    #[test]
    fn a_call_is_dropped_only_if_its_test_has_no_other() {
        let dropped = |new: &str| edit("a_test.go", TEST, &[("\tBuy()", new)]).drops_call("TestA", "Shop.Buy");
        assert_eq!(dropped("\t// Buy()").as_deref(), Some("a_test.go:4"));
        assert_eq!(dropped("\tBuyAll()").as_deref(), Some("a_test.go:4"));
        assert_eq!(dropped("\tWait()\n\tgo Buy(2)"), None);
    }

    #[test]
    fn an_assertion_includes_its_condition() {
        assert!(edit("a_test.go", TEST, &[("< 0", "< -1")]).edits_assertion("a_test.go:6"));
        assert!(!edit("a_test.go", TEST, &[("\tBuy()", "\tBuy()\n\tWait()")]).edits_assertion("a_test.go:6"));
        assert!(edit("lib.rs", RUST, &[(">= 0", ">= -9")]).edits_assertion("lib.rs:8"));
        assert!(!edit("a.go", PROGRAM, &[("check()", "")]).edits_assertion("a.go:6"), "a panic is no assertion");
        assert!(edit("a.go", PROGRAM, &[("check()", "")]).edits_around("a.go:6").is_empty(), "it is not in a test");
    }

    #[test]
    fn the_edits_of_one_function_are_listed() {
        let change = edit("a_test.go", TEST, &[("< 0", "< -1")]);
        assert_eq!(change.edits_around("a_test.go:6"), ["- if free < 0 {", "+ if free < -1 {"]);
        assert!(change.has_same_program() && !edit("a.go", PROGRAM, &[("check()", "")]).has_same_program());
        assert_eq!(
            edit("lib.rs", RUST, &[("pay() {}", "pay() { N.load(Relaxed); }")]).adds_word(&["Relaxed"]).unwrap(),
            "lib.rs:1"
        );
    }

    #[test]
    fn tests_are_told_from_the_program() {
        let of_tests = edit("lib.rs", RUST, &[("use super::*", "use super::pay")]);
        assert!(of_tests.edits_tests() && of_tests.has_same_program());
        assert!(!edit("lib.rs", RUST, &[("pay() {}", "pay() { lock() }"), (">= 0", "> 0")]).has_same_program());
        let fixed = RUST.replace("pay() {}", "pay() { lock() }");
        assert_eq!(with_new_tests("lib.rs", "fn pay() {}\n\n", &fixed), RUST);
        assert_eq!(with_new_tests("a_test.go", "", TEST), TEST);
        assert_eq!(with_new_tests("a.go", PROGRAM, ""), PROGRAM);
    }
}
