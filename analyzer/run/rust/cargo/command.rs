//! Reads and changes a `cargo` command line.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::{Command, Stdio};

/// Cargo's options before the subcommand that take a value.
const GLOBAL_OPTIONS: [&str; 4] = ["--color", "--config", "-C", "-Z"];

fn subcommand(command: &[OsString]) -> Option<&str> {
    let mut words = command[1..].iter().map(|word| word.to_str().unwrap_or_default());
    loop {
        match words.next().filter(|_| Path::new(&command[0]).file_stem() == Some(OsStr::new("cargo")))? {
            option if GLOBAL_OPTIONS.contains(&option) => _ = words.next(),
            option if option.starts_with(['-', '+']) => {}
            subcommand => return Some(subcommand),
        }
    }
}

pub fn is_test(command: &[OsString]) -> bool {
    matches!(subcommand(command), Some("test" | "t" | "nextest"))
}

pub(crate) fn is_nextest(command: &[OsString]) -> bool {
    subcommand(command) == Some("nextest")
}

/// Whether it is a command whose binaries can be simulated.
pub fn runs_binaries(command: &[OsString]) -> bool {
    is_test(command) || matches!(subcommand(command), Some("run" | "r"))
}

/// The name after `cargo +`.
pub(super) fn toolchain(command: &[OsString]) -> Option<&str> {
    command.get(1)?.to_str()?.strip_prefix('+')
}

/// Another subcommand of the same Cargo and toolchain, with the values that `command` has for these `options`.
pub(super) fn with_subcommand(command: &[OsString], subcommand: &str, options: &[&str]) -> Command {
    let mut cargo = Command::new(&command[0]);
    cargo.args(toolchain(command).map(|name| format!("+{name}")));
    cargo.arg(subcommand).stdin(Stdio::null());
    for option in options {
        for value in without_option(command, option).1 {
            cargo.arg(option).arg(value);
        }
    }
    cargo
}

/// Whether the command passes `flag` to Cargo, and not to the program.
pub(crate) fn has_flag(command: &[OsString], flag: &str) -> bool {
    command.iter().take_while(|word| *word != "--").any(|word| word == flag)
}

/// Returns the command without one of Cargo's options, and the option's values.
pub(super) fn without_option(command: &[OsString], name: &str) -> (Vec<OsString>, Vec<OsString>) {
    let (mut rest, mut values, mut words) = (Vec::new(), Vec::new(), command.iter().cloned());
    while let Some(word) = words.next() {
        match word.to_str().and_then(|word| word.strip_prefix(name)) {
            Some("") => values.extend(words.next()),
            Some(value) if value.starts_with('=') => values.push(value[1..].into()),
            _ if word == "--" => rest.extend([word].into_iter().chain(words.by_ref())),
            _ => rest.push(word),
        }
    }
    (rest, values)
}

/// The command for one of its tests. With `--exact`, the filters that it already has select no other.
pub(crate) fn to_test(command: &[OsString], test: &str) -> Vec<OsString> {
    let has = |wanted: &str| command.iter().any(|word| word == wanted);
    // Elsewhere in the command, the name can be that of a target or a package.
    let is_selected = command.ends_with(&["--exact".into(), test.into()]);
    let added = ["--", "--exact"].into_iter().filter(|word| !has(word)).chain((!is_selected).then_some(test));
    command.iter().cloned().chain(added.map(OsString::from)).collect()
}

/// The command for exactly these `tests`. `is_test` says whether a word is the full name of any of its tests.
pub(crate) fn to_tests(command: &[OsString], tests: &[&str], is_test: impl Fn(&str) -> bool) -> Vec<OsString> {
    let options = ["--", "--exact"].into_iter().filter(|wanted| !command.iter().any(|word| word == wanted));
    // A filter that is a test's full name still selects that test.
    let unwanted =
        command.iter().filter_map(|word| word.to_str()).filter(|word| is_test(word) && !tests.contains(word));
    let added = options.chain(tests.iter().copied()).chain(unwanted.flat_map(|name| ["--skip", name]));
    command.iter().cloned().chain(added.map(OsString::from)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<OsString> {
        line.split(' ').map(OsString::from).collect()
    }

    #[test]
    fn the_subcommand_follows_cargos_own_options() {
        assert!(is_test(&words("/opt/bin/cargo +nightly --color never -q nextest run")));
        assert!(runs_binaries(&words("cargo r -- test")) && !is_test(&words("cargo r -- test")));
        assert!(!runs_binaries(&words("cargo --config test build")) && !runs_binaries(&words("make test")));
    }

    #[test]
    fn options_of_the_program_are_not_cargos() {
        let command = words("cargo run --target=a --target-dir d --target b -- --target c");
        assert_eq!(
            without_option(&command, "--target"),
            (words("cargo run --target-dir d -- --target c"), words("a b"))
        );
    }

    #[test]
    fn a_command_for_several_tests_selects_no_other() {
        let narrowed = to_tests(&words("cargo test pays"), &["pays_once", "pays_twice"], |word| word == "pays");
        assert_eq!(narrowed, words("cargo test pays -- --exact pays_once pays_twice --skip pays"));
    }

    #[test]
    fn a_command_is_narrowed_once() {
        let narrowed = to_test(&words("cargo test --lib bank"), "bank::pays");
        assert_eq!(narrowed, words("cargo test --lib bank -- --exact bank::pays"));
        assert_eq!(to_test(&narrowed, "bank::pays"), narrowed);
        assert_eq!(to_test(&words("cargo test --test bank"), "bank"), words("cargo test --test bank -- --exact bank"));
    }
}
