//! Decides which words of the user's command a report may show. Any other argument can be a password.

use std::ffi::OsString;
use std::path::Path;

use crate::go;
use crate::rust::cargo;

/// The flags of `go`, Cargo and their test runners whose value only selects or limits tests.
const SELECTING: &str = "C bench count cpu mod p parallel run shuffle tags timeout vet \
    E F P bin color example exclude features jobs package profile target test test-threads";
/// The flags of Cargo and libtest that a test's name can follow.
const BEFORE_NAME: &str = "all all-features all-targets bins doc exact frozen ignored include-ignored lib locked no-capture \
    no-default-features no-fail-fast nocapture offline q quiet r release show-output skip tests v verbose workspace";
/// A longer number may be a PIN or a key.
const MAX_DIGITS: usize = 3;

/// Says for each word of `command` whether it may be shown.
pub(super) fn public(command: &[OsString]) -> Vec<bool> {
    let Some((_, arguments)) = command.split_first() else { return Vec::new() };
    let program = go::program_name(command);
    let packages = if go::is_test(command) { go::flags::patterns(arguments).unwrap_or_default() } else { Vec::new() };
    let is_runner = matches!(program, "go" | "cargo") || program.ends_with(".test");
    let is_make = matches!(program, "make" | "gmake");
    let takes_names = is_make || cargo::command::is_test(command);

    let mut shown = vec![true];
    let mut previous = "";
    let mut is_for_program = false;
    for (index, word) in arguments.iter().enumerate() {
        // A program such as `env` or `timeout` starts the test runner.
        if !is_runner && !is_make && ["go", "cargo", "make"].iter().any(|runner| word == runner) {
            shown.extend(public(&arguments[index..]));
            break;
        }
        let Some(word) = word.to_str() else {
            shown.push(false);
            continue;
        };
        // Whatever the user's own program gets, its flags only resemble those of the runner.
        is_for_program |= previous == "-args" || previous == "--" && !takes_names;
        let selects = |flag: &str| {
            let is_of_go_test = flag.starts_with("-test.");
            is_runner && (is_of_go_test || !is_for_program) && is_listed(SELECTING, flag)
        };
        let may_be_name = !previous.starts_with('-') || previous == "--" || is_listed(BEFORE_NAME, previous);
        shown.push(match word.split_once('=') {
            Some(("RUN", _)) if is_make => true,
            Some((flag, value)) if is_flag(flag) => selects(flag) || is_harmless(value),
            _ if is_flag(word) || is_harmless(word) || is_flag(previous) && selects(previous) => true,
            _ if is_runner && index == 0 || packages.iter().any(|package| package == word) => true,
            _ if is_runner && matches!(word, "test" | "run") => true,
            _ => {
                takes_names
                    && (may_be_name || previous.contains('=') || is_make && previous.len() == 2)
                    && is_name(word)
            }
        });
        previous = word;
    }
    shown
}

fn is_listed(names: &str, flag: &str) -> bool {
    let name = flag.trim_start_matches('-').trim_start_matches("test.");
    names.split_whitespace().any(|listed| listed == name)
}

/// Whether `word` is only the name of a flag. Some programs attach a value to a letter, as in `-pSecret`.
pub(super) fn is_flag(word: &str) -> bool {
    let Some(name) = word.strip_prefix('-') else { return false };
    name.len() == 1 || name.chars().all(|letter| letter.is_ascii_lowercase() || "-_.".contains(letter))
}

/// Whether `word` is a small number, a letter, a switch or a file.
fn is_harmless(word: &str) -> bool {
    let number = word.trim_end_matches(['h', 'm', 's']).trim_start_matches("-j");
    let is_small = (1..=MAX_DIGITS).contains(&number.len()) && number.bytes().all(|byte| byte.is_ascii_digit());
    is_small || word.len() <= 1 || matches!(word, "true" | "false" | "{run}" | "./...") || Path::new(word).exists()
}

/// Whether `word` is spelled like a Rust test or a target of `make`.
fn is_name(word: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || "_:-".contains(letter);
    word.chars().all(is_plain) && word.bytes().filter(u8::is_ascii_digit).count() <= MAX_DIGITS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_selects_tests_is_public() {
        // The private words are in brackets.
        for line in [
            "go test -race -count=1 -run ^TestA$ -timeout 30s example.com/Store ./... -v",
            "go test [-ldflags=-X=main.key=k] . -token [hunter] -args [-key=hunter] -test.run=A -p [hunter]",
            "go run . [hunter] [4711] 3",
            "cargo +nightly test -p Bank --release pays -- --exact bank::pays_2a [madeUp] [a4711] --token [hunter]",
            "cargo test --config [env.KEY='k'] -- --test-threads=1 [--skip=Key]",
            "cargo run --bin server -- [hunter] -p [hunter] [-pHunter]",
            "make -s test-raft RUN=-run=3A [KEY=hunter]",
            "env [KEY=hunter] go test -run A",
            "sh -c [hunter]",
        ] {
            let command = Vec::from_iter(line.split(' ').map(|word| OsString::from(word.trim_matches(['[', ']']))));
            let expected = Vec::from_iter(line.split(' ').map(|word| !word.starts_with('[')));
            assert_eq!(public(&command), expected, "{line}");
        }
    }
}
