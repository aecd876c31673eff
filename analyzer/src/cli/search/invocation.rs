//! Finds the options with which the user can repeat a search for a longer time.

use std::ffi::OsString;

/// These limit one search, or would make the next one start over or fail. Each has a value.
const OF_ONE_SEARCH: [&str; 5] = ["--for", "-n", "--seed", "-o", "--output"];

/// Returns the options in the `arguments` of this process, which end with the words of the test `command`.
pub(super) fn lasting_options(arguments: &[OsString], command: &[OsString]) -> Vec<OsString> {
    let before_command = &arguments[..arguments.len().saturating_sub(command.len())];
    let mut words = before_command.iter().skip_while(|word| *word != "search").skip(1);
    let mut options = Vec::new();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy();
        if OF_ONE_SEARCH.contains(&&*text) {
            words.next();
        } else if text != "--" && !OF_ONE_SEARCH.iter().any(|name| is_with_value(&text, name)) {
            options.push(word.clone());
        }
    }
    options
}

/// Whether `word` has the option `name` and its value, as `--for=1s` and `-n5` do.
fn is_with_value(word: &str, name: &str) -> bool {
    let is_short = !name.starts_with("--");
    word.strip_prefix(name).is_some_and(|rest| is_short || rest.starts_with('='))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_dropped_and_other_options_stay() {
        let words = |text: &str| Vec::from_iter(text.split_whitespace().map(OsString::from));
        for (given, expected) in [
            ("--for 5s -j 1 --seed=3 --format json --", "-j 1 --format json"),
            ("-n5 -o runs --scenarios only", "--scenarios only"),
            ("", ""),
        ] {
            let arguments = words(&format!("peerscope search {given} go test -o x"));
            assert_eq!(lasting_options(&arguments, &words("go test -o x")), words(expected));
        }
    }
}
