//! Removes the prefix that a CI system or a log collector adds to every line.

use std::sync::LazyLock;

use regex::Regex;

static PREFIX: LazyLock<Regex> = LazyLock::new(|| {
    let time = r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]{8,18}(?:Z|[+-][0-9:]{4,5})";
    // rsyslog writes a tab as `#011`.
    let journal =
        format!(r"(?:[A-Z][a-z]{{2}} [ 0-9][0-9] [0-9:.]{{8,15}}|{time}) [^ ]+ [^ ]+\[[0-9]+\]:(?: #011| |$)");
    // `gh run view --log` adds the job and the step.
    let ci = format!(r"(?:[^\t]+\t[^\t]+\t)?(?:\[{time}\]|{time})(?: std(?:out|err) F)?(?: |$)");
    let compose = r"[A-Za-z0-9_.@-]+ +\|(?: |$)";
    Regex::new(&format!("^(?:{journal}|{ci}|{compose})+")).expect("the pattern is valid")
});

pub(crate) fn strip(line: &str) -> &str {
    PREFIX.find(line).map_or(line, |prefix| &line[prefix.end()..])
}

/// The name of the container that printed a line, as in `raft-1  | ready`. Compose numbers each name.
pub(crate) fn service(line: &str) -> Option<&str> {
    let name = line.split_once(" |")?.0.trim_end();
    let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || "_.@-".contains(c));
    let is_numbered =
        name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.ends_with(|c: char| c.is_ascii_digit());
    (is_name && is_numbered).then_some(name)
}
