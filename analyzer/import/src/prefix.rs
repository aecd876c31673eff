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
