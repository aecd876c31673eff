//! Changes a command so that it runs only one Go test or package.

use std::ffi::OsString;
use std::{env, fs};

use super::packages::{self, Packages};
use super::{Project, flags, program_name};

/// `command` restricted to a test or subtest, if it is `go test`, or `make` with the labs' `RUN` variable.
pub(crate) fn to_test(command: &[OsString], test: &str) -> Option<Vec<OsString>> {
    let mut words = command.iter().map(|word| Some(word.to_str()?.to_owned())).collect::<Option<Vec<_>>>()?;
    match program_name(command) {
        "go" => {
            let own = words.split_off(1 + flags::start_of_test_flags(&command[1..])?);
            words.extend(with_filter(own, test)?);
        }
        "make" | "gmake" => {
            let directory = Project::of(command).directory;
            let uses_run = |name| fs::read_to_string(directory.join(name)).is_ok_and(|text| text.contains("$(RUN)"));
            let given = words.iter().rev().find_map(|word| word.strip_prefix("RUN=")).map(str::to_owned);
            if given.is_none() && !["GNUmakefile", "makefile", "Makefile"].into_iter().any(uses_run) {
                return None;
            }
            let given = given.or_else(|| env::var("RUN").ok()).unwrap_or_default();
            // The value passes through `make` and a shell.
            let own = with_filter(shlex::split(&given.replace("$$", "$"))?, test)?;
            if own.iter().any(|word| word.contains(|c: char| !c.is_alphanumeric() && !"-_=.,/^$".contains(c))) {
                return None;
            }
            words.retain(|word| !word.starts_with("RUN="));
            words.push(format!("RUN={}", own.join(" ").replace('$', "$$")));
        }
        _ => return None,
    }
    Some(words.into_iter().map(OsString::from).collect())
}

/// Adds further tests to `words`, which [`with_filter`] has restricted to `test`, and sets the order of all of them.
pub(crate) fn with_others(words: &mut Vec<OsString>, test: &str, others: &[String], shuffle: Option<u64>) {
    let own = format!("^{}$", regex::escape(test));
    let filter = |words: &[OsString]| words.iter().position(|it| it.to_str().is_some_and(|it| it.starts_with(&own)));
    let Some(at) = filter(words).filter(|_| !others.is_empty()) else { return };
    let rest = words[at].to_string_lossy()[own.len()..].to_owned();
    let names = Vec::from_iter([test].into_iter().chain(others.iter().map(String::as_str)).map(regex::escape));
    words[at] = format!("^({})${rest}", names.join("|")).into();
    let flag = if words[at - 1] == "-run" { "-shuffle" } else { "-test.shuffle" };
    let order = shuffle.map(|seed| OsString::from(format!("{flag}={seed}")));
    match words.iter().position(|word| shuffle_value(word).is_some()) {
        Some(given) => {
            let length = if shuffle_value(&words[given]) == Some("") { 2 } else { 1 };
            words.splice(given..words.len().min(given + length), order);
        }
        None => _ = words.splice(at + 1..at + 1, order),
    }
}

/// The value of a `-shuffle` flag. It is empty if the next word has it.
pub(super) fn shuffle_value(word: &OsString) -> Option<&str> {
    let word = word.to_str()?;
    let (flag, value) = word.split_once('=').unwrap_or((word, ""));
    (flag.starts_with('-') && matches!(flag.trim_start_matches('-'), "shuffle" | "test.shuffle")).then_some(value)
}

/// The `go test` command with the import path of one `package` in place of its own patterns.
pub(crate) fn to_package(command: &[OsString], package: &str, known: &Packages) -> Vec<OsString> {
    let is_pattern = |word: &str| word.starts_with('.') || word.ends_with("...") || known.find(word).is_some();
    let (mut words, mut replacement) = (Vec::<OsString>::new(), Some(package.into()));
    // A package outside a module has no import path.
    let end = if package.starts_with('_') { 0 } else { command.iter().take_while(|word| *word != "-args").count() };
    for (index, word) in command.iter().enumerate() {
        match (1..end).contains(&index)
            && word.to_str().is_some_and(is_pattern)
            && !flags::takes_value(&command[index - 1])
        {
            true => words.extend(replacement.take()),
            false => words.push(word.clone()),
        }
    }
    words
}

/// The flags of `go test` or of a test binary, with a `-run` for `test` in place of their own.
pub(super) fn with_filter(arguments: Vec<String>, test: &str) -> Option<Vec<String>> {
    let (mut arguments, mut kept, mut pattern) = (arguments.into_iter(), Vec::new(), String::new());
    let mut own = None;
    while let Some(word) = arguments.next() {
        let (flag, value) = word.split_once('=').map_or((&*word, None), |(flag, value)| (flag, Some(value)));
        match flag.strip_prefix("--").or(flag.strip_prefix('-')) {
            Some("run" | "test.run") => {
                pattern = value.map(str::to_owned).or_else(|| arguments.next())?;
                own = Some(kept.len());
            }
            Some("" | "args") => {
                kept.extend([word].into_iter().chain(arguments.by_ref()));
                kept.iter().all(|word| !word.contains("test.run")).then_some(())?;
            }
            _ => kept.push(word),
        }
    }
    let mut rest = match packages::alternatives(&pattern)[..] {
        [(top, true)] => &pattern[top.len()..],
        ref all if all.iter().any(|(_, has_subtest)| *has_subtest) => return None,
        _ => "",
    };
    // The name of a subtest replaces the user's pattern for that level.
    for _ in test.matches('/') {
        let Some(inner) = rest.strip_prefix('/') else { break };
        rest = &inner[packages::alternatives(inner)[0].0.len()..];
    }
    let levels = Vec::from_iter(test.split('/').map(|name| format!("^{}$", regex::escape(name)))).join("/");
    // `-count` stays: a repetition's seed depends on its number.
    let at = own.unwrap_or(0);
    kept.splice(at..at, ["-run".into(), levels + rest]);
    Some(kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<OsString> {
        text.split(',').map(OsString::from).collect()
    }

    #[test]
    fn a_subtest_replaces_one_level_of_the_pattern() {
        assert_eq!(to_test(&words("go,test"), "TestA/a+b"), Some(words(r"go,test,-run,^TestA$/^a\+b$")));
        assert_eq!(to_test(&words("go,test,-run=A/x/y"), "TestA/x1"), Some(words("go,test,-run,^TestA$/^x1$/y")));
    }

    #[test]
    fn other_tests_join_the_pattern_and_replace_the_order() {
        for (given, shuffle, expected) in [
            ("go,test,-run,^A$/x,.", None, "go,test,-run,^(A|B)$/x,."),
            ("go,test,-run,^A$,.", Some(7), "go,test,-run,^(A|B)$,-shuffle=7,."),
            ("go,test,-run,^A$,-shuffle,on,.", Some(7), "go,test,-run,^(A|B)$,-shuffle=7,."),
            ("-test.run,^A$,-test.shuffle=on", Some(7), "-test.run,^(A|B)$,-test.shuffle=7"),
        ] {
            let mut command = words(given);
            with_others(&mut command, "A", &["B".into()], shuffle);
            assert_eq!(command, words(expected));
        }
    }

    #[test]
    fn a_package_replaces_the_patterns_but_no_value_of_a_flag() {
        let known = Packages::read("".as_ref(), None);
        let narrowed = to_package(&words("go,test,-race,./a/...,-run,.,./b,-args,./c"), "m/a", &known);
        assert_eq!(narrowed, words("go,test,-race,m/a,-run,.,-args,./c"));
    }

    #[test]
    fn commands_are_narrowed_only_if_the_test_keeps_its_meaning() {
        for (command, expected) in [
            ("go,test,./...", Some("go,test,-run,^TestA$,./...")),
            ("go,-C,d,test,-race,-run,3A,-count=5", Some("go,-C,d,test,-race,-run,^TestA$,-count=5")),
            ("go,test,--run=A/x,-args,-run,y", Some("go,test,-run,^TestA$/x,-args,-run,y")),
            ("go,test,-run,A/x|B", None),
            ("go,test,-args,-test.run=B", None),
            ("make,RUN=-v -run '3A|3B',raft1", Some("make,raft1,RUN=-v -run ^TestA$$")),
            ("make,RUN=-tags 'a b',raft1", None),
            ("make,raft1", None),
            ("go,run,.", None),
            ("./test.sh", None),
        ] {
            assert_eq!(to_test(&words(command), "TestA"), expected.map(words), "{command}");
        }
    }
}
