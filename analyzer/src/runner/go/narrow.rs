//! Changes a command so that it runs only one Go test.

use std::ffi::OsString;
use std::{env, fs};

use super::{Project, flags, packages, program_name};

/// `command` restricted to a top-level test, if it is `go test`, or `make` with the labs' `RUN` variable.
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
            // The value passes through `make` and a shell. Quotes around a word without spaces are understood.
            let unquoted = |word: &str| {
                let inner = ['\'', '"'].iter().find_map(|it| word.strip_prefix(*it)?.strip_suffix(*it)).unwrap_or(word);
                Some(inner.replace("$$", "$")).filter(|inner| !inner.contains(['\'', '"', '\\']))
            };
            let own = with_filter(given.split_whitespace().map(unquoted).collect::<Option<_>>()?, test)?;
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
    let subtests = match packages::alternatives(&pattern)[..] {
        [(top, true)] => &pattern[top.len()..],
        ref all if all.iter().any(|(_, has_subtest)| *has_subtest) => return None,
        _ => "",
    };
    // `-count` stays: a repetition's seed depends on its number.
    let at = own.unwrap_or(0);
    kept.splice(at..at, ["-run".into(), format!("^{}${subtests}", regex::escape(test))]);
    Some(kept)
}

#[cfg(test)]
mod tests {
    use super::*;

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
            let words = |text: &str| Vec::from_iter(text.split(',').map(OsString::from));
            assert_eq!(to_test(&words(command), "TestA"), expected.map(words), "{command}");
        }
    }
}
