//! Finds the prefix that a CI system or a log collector adds to every line: a time, and the container, unit or pod.

use std::sync::LazyLock;

use peerscope_format::escape::{any_byte, is_printable};
use regex::Regex;

use crate::text::{has_byte, trim_end, trim_start};
use crate::time::Stamp;

/// More collectors than this never handle one line. The limit bounds the time for a line that repeats a prefix.
pub(crate) const MAX_PREFIXES: usize = 8;

const SYSLOG_TIME: &str = r"[A-Z][a-z]{2} [ 0-9]?[0-9] [0-9:.]{8,15}";
const TIME: &str = r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]{8,18}(?:Z|[+-][0-9:]{4,5})";
/// What follows the time of a CI system or a container runtime.
const STREAM: &str = r"(?: std(?:out|err) F)?(?: |$)";

/// The time of `journalctl -o short-full` and `-o with-unit`.
const FULL_TIME: &str = r"[A-Z][a-z]{2} [0-9]{4}-[0-9]{2}-[0-9]{2} [0-9:.]{8,15} [A-Z+-][A-Za-z0-9]{1,5}";

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Kind {
    Journal,
    /// Syslog of RFC 5424.
    Syslog,
    Ci,
    Compose,
    Pod,
}

/// A regular expression for the start of a line, which is compiled on first use.
macro_rules! start {
    ($pattern:literal) => {{
        static REGEX: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(&format!("^{}", format_args!($pattern))).expect("the pattern is valid"));
        &*REGEX
    }};
}

/// Splits off the first prefix of a line. Most lines have none, so cheap tests guard the patterns.
pub(crate) fn first(line: &str) -> Option<(Kind, &str, &str)> {
    first_of(line, is_plain(line))
}

/// Whether `text` has only printable ASCII, and no `|`. Most lines do, and that spares many searches.
fn is_plain(text: &str) -> bool {
    !any_byte(text, |byte| !is_printable(byte) | (byte == b'|'))
}

#[inline]
fn first_of(line: &str, is_plain: bool) -> Option<(Kind, &str, &str)> {
    let split = |kind, regex: &Regex| regex.find(line).map(|prefix| (kind, prefix.as_str(), &line[prefix.end()..]));
    let has_iso_time = matches!(line.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _, b'T', ..]);
    if line.starts_with('<') {
        // The structured data is `-`, or elements in brackets.
        let syslog = start!(
            r#"<[0-9]{{1,3}}>1 {TIME} [^ ]+ [^ ]+ [^ ]+ [^ ]+ (?:-|(?:\[(?:[^\]\\]|\\.)*\])+)(?: \u{{feff}}?|$)"#
        );
        if let Some(found) = split(Kind::Syslog, syslog) {
            return Some(found);
        }
    }
    let has_unit = || has_byte(line, b']') || line.contains("kernel:");
    if (has_iso_time || has_short_name(line)) && has_unit() {
        // rsyslog writes a tab as `#011`.
        let journal = start!(r"(?:{SYSLOG_TIME}|{FULL_TIME}|{TIME}) [^ ]+ (?:[^ ]+\[[0-9]+\]|kernel):(?: #011| |$)");
        if let Some(found) = split(Kind::Journal, journal) {
            return Some(found);
        }
    }
    let has_tab = !is_plain && has_byte(line, b'\t');
    if has_iso_time || line.starts_with("[2") || line.starts_with("[1") || has_tab {
        // `gh run view --log` adds the job and the step. The pattern for those scans the whole line.
        let ci = if has_tab {
            start!(r"(?:[^\t]+\t[^\t]+\t)?(?:\[{TIME}\]|{TIME}){STREAM}")
        } else {
            start!(r"(?:\[{TIME}\]|{TIME}){STREAM}")
        };
        if let Some(found) = split(Kind::Ci, ci) {
            return Some(found);
        }
    }
    if line.starts_with("[pod/") {
        return split(Kind::Pod, start!(r"\[pod/[a-z0-9.-]+/[a-z0-9-]+\](?: |$)"));
    }
    if !is_plain && has_byte(line, b'|') {
        return split(Kind::Compose, start!(r"[A-Za-z0-9_.@-]+ +\|(?: |$)"));
    }
    None
}

/// Whether the line begins with a month or a weekday, and a number.
fn has_short_name(line: &str) -> bool {
    matches!(line.as_bytes(), [b'A'..=b'Z', b'a'..=b'z', b'a'..=b'z', b' ', b' ' | b'0'..=b'9', ..])
}

/// The prefix `Jan 02 10:00:00 host raft: `, which some syslog daemons write. A program's own line may begin like that.
pub(crate) fn without_process_id(line: &str) -> Option<&str> {
    if !has_short_name(line) {
        return None;
    }
    Some(start!("{SYSLOG_TIME} [A-Za-z0-9_.-]+ [A-Za-z0-9_./-]+:(?: #011| |$)").find(line)?.as_str())
}

/// The line without its prefixes.
pub(crate) fn strip(line: &str) -> &str {
    Line::new(line).bare
}

/// A line whose prefixes have been found.
#[derive(Clone, Copy)]
pub(crate) struct Line<'a> {
    pub(crate) raw: &'a str,
    /// What follows the prefixes.
    pub(crate) bare: &'a str,
    /// Whether it has no tabs, no `|` and no other characters than those of ASCII.
    pub(crate) is_plain: bool,
}

impl<'a> Line<'a> {
    pub(crate) fn new(raw: &'a str) -> Self {
        let mut line = Line { raw, bare: raw, is_plain: is_plain(raw) };
        for _ in 0..MAX_PREFIXES {
            let Some((_, _, rest)) = first_of(line.bare, line.is_plain) else { break };
            line.bare = rest;
        }
        line
    }

    pub(crate) fn has_prefix(self) -> bool {
        self.bare.len() < self.raw.len()
    }

    /// Removes the white space around the line, behind which a prefix may appear.
    #[inline]
    pub(crate) fn trim(self) -> Self {
        if trim_start(self.raw).len() < self.raw.len() {
            return Line::new(self.raw.trim());
        }
        Line { raw: trim_end(self.raw), bare: trim_end(self.bare), ..self }
    }

    /// The time with which its prefixes begin.
    pub(crate) fn added_time(self) -> Option<Stamp> {
        let (time, _) = self.has_prefix().then(|| Stamp::parse(self.raw.trim_start_matches('[')))??;
        Some(time)
    }
}
