//! Tests that the filters and flags which each release has documented still work, with the same results.
//!
//! Each release has a file in `releases/`, with what its manual was the first to document. A line is one of these:
//!
//! - `ARGUMENTS | SELECTOR => STATUS VALUES` runs a command on `run.jsonl`. The selector is `text` for the whole output,
//!   or a path into its JSON, in which `*` stands for each element. Without one, only the exit status is compared.
//! - `flags COMMAND: FLAGS` lists the flags that a command must still accept.
//!
//! Never edit a recorded result, or the trace. A deliberate change goes into `changes.txt`, with its reason.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use super::common::peerscope;

const CURRENT: &str = env!("CARGO_BIN_EXE_peerscope");
const BEFORE_RESULT: &str = " => ";

fn folder() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cli/releases"))
}

fn releases() -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder()).expect("the folder of releases") {
        let entry = entry.expect("a file");
        if entry.file_name().as_encoded_bytes()[0].is_ascii_digit() {
            files.push(entry.path());
        }
    }
    files.sort();
    assert!(files.len() >= 7, "{files:?}");
    files
}

fn is_command(line: &str) -> bool {
    !line.is_empty() && !line.starts_with('#') && !line.starts_with("flags ")
}

/// Returns the commands of a file, each with its recorded result.
fn recorded(file: &Path) -> BTreeMap<String, String> {
    let mut results = BTreeMap::new();
    for line in fs::read_to_string(file).expect("a text file").lines().filter(|line| is_command(line)) {
        let (command, result) = line.split_once(BEFORE_RESULT).unwrap_or_else(|| panic!("`{line}` has no result"));
        results.insert(command.to_owned(), result.to_owned());
    }
    results
}

/// Splits at spaces, except between single quotes.
fn words(arguments: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for (index, part) in arguments.split('\'').enumerate() {
        let is_quoted = index % 2 == 1;
        if is_quoted {
            words.push(part);
        } else {
            words.extend(part.split_whitespace());
        }
    }
    words
}

fn select(value: &Value, path: &[&str]) -> Vec<Value> {
    match path {
        [] => vec![value.clone()],
        ["*", rest @ ..] => value.as_array().expect("an array").iter().flat_map(|it| select(it, rest)).collect(),
        [key, rest @ ..] => select(value.get(key).unwrap_or_else(|| panic!("no key `{key}` in {value}")), rest),
    }
}

fn result_of(program: &Path, command: &str) -> String {
    let (arguments, selector) = command.split_once(" | ").unwrap_or((command, ""));
    let output = Command::new(program).args(words(arguments)).current_dir(folder()).output().expect("the program runs");
    let status = output.status.code().expect("an exit status");
    let text = String::from_utf8(output.stdout).expect("stdout is UTF-8");
    match selector {
        "" => status.to_string(),
        "text" => format!("{status} {}", Value::from(text)),
        _ => {
            let path = Vec::from_iter(selector.split('.'));
            let documents = serde_json::Deserializer::from_str(&text).into_iter::<Value>();
            let values = documents.flat_map(|document| select(&document.expect("JSON"), &path));
            format!("{status} {}", Value::from_iter(values))
        }
    }
}

#[test]
fn documented_commands_have_their_released_results() {
    if let Some(program) = std::env::var_os("PEERSCOPE_RELEASED") {
        record(Path::new(&program));
    }
    let changes = recorded(&folder().join("changes.txt"));
    let mut unused_changes = BTreeSet::from_iter(changes.keys());
    let mut differences = Vec::new();
    for file in releases() {
        for (command, released) in recorded(&file) {
            let expected = changes.get(&command).unwrap_or(&released);
            if *expected != released {
                unused_changes.remove(&command);
            }
            let actual = result_of(Path::new(CURRENT), &command);
            if actual != *expected {
                differences.push(format!("{command} => {actual}\n  expected {expected}, for {}", file.display()));
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert!(unused_changes.is_empty(), "no release had another result for {unused_changes:?}");
}

#[test]
fn documented_flags_still_exist() {
    for file in releases() {
        let text = fs::read_to_string(&file).expect("a text file");
        for line in text.lines().filter_map(|line| line.strip_prefix("flags ")) {
            let (command, flags) = line.split_once(':').expect("a command and its flags");
            let help = peerscope(&[command, "--help"]).out;
            let definitions = help.lines().map(str::trim_start).filter(|line| line.starts_with('-'));
            let defined = BTreeSet::from_iter(definitions.flat_map(|line| line.split([' ', ',']).take(3)));
            for flag in flags.split_whitespace() {
                assert!(defined.contains(flag), "`{command} {flag}` of {} is gone", file.display());
            }
        }
    }
}

/// Adds the result of `program` to each command that has none yet.
fn record(program: &Path) {
    for file in releases() {
        let mut text = String::new();
        for line in fs::read_to_string(&file).expect("a text file").lines() {
            text += line;
            if is_command(line) && !line.contains(BEFORE_RESULT) {
                text += BEFORE_RESULT;
                text += &result_of(program, line);
            }
            text += "\n";
        }
        // The other test may be reading it.
        let temporary = folder().join("new.tmp");
        fs::write(&temporary, text).and_then(|()| fs::rename(&temporary, &file)).expect("a writable folder");
    }
}
