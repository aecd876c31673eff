//! Reads the prefix that a CI system or a log collector adds to every line: a time, and the container, unit or pod.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use crate::time::Stamp;

/// More collectors than this never handle one line. The limit bounds the time for a line that repeats a prefix.
const MAX_PREFIXES: usize = 8;

const SYSLOG_TIME: &str = r"[A-Z][a-z]{2} [ 0-9]?[0-9] [0-9:.]{8,15}";
const TIME: &str = r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]{8,18}(?:Z|[+-][0-9:]{4,5})";
/// What follows the time of a CI system or a container runtime.
const STREAM: &str = r"(?: std(?:out|err) F)?(?: |$)";

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Journal,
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

/// Splits off the first prefix of a line. Each line is tried many times, so cheap tests guard the patterns.
fn first(line: &str) -> Option<(Kind, &str, &str)> {
    let split = |kind, regex: &Regex| regex.find(line).map(|prefix| (kind, prefix.as_str(), &line[prefix.end()..]));
    let has_iso_time = matches!(line.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _, b'T', ..]);
    if (has_iso_time || has_month(line)) && (line.contains("]:") || line.contains("kernel:")) {
        // rsyslog writes a tab as `#011`.
        let journal = start!(r"(?:{SYSLOG_TIME}|{TIME}) [^ ]+ (?:[^ ]+\[[0-9]+\]|kernel):(?: #011| |$)");
        if let Some(found) = split(Kind::Journal, journal) {
            return Some(found);
        }
    }
    let has_tab = line.contains('\t');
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
    let (_, after_name) = line.split_once(' ')?;
    if after_name.trim_start_matches(' ').starts_with('|') {
        return split(Kind::Compose, start!(r"[A-Za-z0-9_.@-]+ +\|(?: |$)"));
    }
    None
}

fn has_month(line: &str) -> bool {
    matches!(line.as_bytes(), [b'A'..=b'Z', b'a'..=b'z', b'a'..=b'z', b' ', b' ' | b'0'..=b'9', ..])
}

/// The line without its prefixes.
pub(crate) fn strip(mut line: &str) -> &str {
    for _ in 0..MAX_PREFIXES {
        let Some((_, _, rest)) = first(line) else { break };
        line = rest;
    }
    line
}

/// What printed a line: a container, a unit on a host, or a container in a pod.
#[derive(Clone, Copy)]
struct Source<'a> {
    host: Option<&'a str>,
    unit: &'a str,
    /// Whether a program's own line may begin like this too.
    is_doubtful: bool,
}

/// A line whose prefix names its source.
struct Collected<'a> {
    source: Source<'a>,
    time: Option<Stamp>,
    rest: &'a str,
}

/// Reads the prefixes of a line up to the last that names a source. A later time may be the program's own.
fn collected(line: &str) -> Option<Collected<'_>> {
    let mut rest = line;
    let mut time = None;
    let mut found = None;
    for _ in 0..MAX_PREFIXES {
        let Some((kind, prefix, after)) = first(rest) else { break };
        rest = after;
        let stamp = Stamp::parse(prefix.rsplit('\t').next().unwrap_or(prefix).trim_start_matches('['));
        time = stamp.map(|(stamp, _)| stamp).or(time);
        let source = match kind {
            Kind::Journal => stamp.and_then(|(_, after)| unit_on_host(after)),
            Kind::Ci => continue,
            Kind::Compose => container(prefix),
            Kind::Pod => container_in_pod(prefix),
        };
        let Some(source) = source else { break };
        found = Some(Collected { source, time, rest });
    }
    found.or_else(|| without_process_id(line))
}

/// Parses `Jan 02 10:00:00 host raft: `, which some syslog daemons write.
fn without_process_id(line: &str) -> Option<Collected<'_>> {
    if !has_month(line) {
        return None;
    }
    let prefix = start!("{SYSLOG_TIME} [A-Za-z0-9_.-]+ [A-Za-z0-9_./-]+:(?: #011| |$)").find(line)?;
    let (time, after) = Stamp::parse(prefix.as_str())?;
    let source = Source { is_doubtful: true, ..unit_on_host(after)? };
    Some(Collected { source, time: Some(time), rest: &line[prefix.end()..] })
}

/// Parses ` host raft[81]: `.
fn unit_on_host(text: &str) -> Option<Source<'_>> {
    let (host, rest) = text.trim_start().split_once(' ')?;
    let unit = rest.split(['[', ':']).next()?;
    (!unit.is_empty() && !is_column(host)).then_some(Source { host: Some(host), unit, is_doubtful: false })
}

/// Parses `raft-1  | `.
fn container(prefix: &str) -> Option<Source<'_>> {
    let name = prefix.split(' ').next()?;
    // A word with a capital, as in `Vote | ...`, is a topic.
    let is_name = is_numbered(name) || !name.contains(char::is_uppercase) && !is_column(name);
    (is_name && name.starts_with(|c: char| c.is_ascii_alphabetic())).then_some(Source {
        host: None,
        unit: name,
        is_doubtful: true,
    })
}

/// Parses `[pod/raft-0/server] `.
fn container_in_pod(prefix: &str) -> Option<Source<'_>> {
    let (pod, container) = prefix.trim_end().strip_prefix("[pod/")?.strip_suffix(']')?.split_once('/')?;
    Some(Source { host: Some(pod), unit: container, is_doubtful: false })
}

/// Whether a word in the place of a name is the program's own column.
fn is_column(word: &str) -> bool {
    crate::level::level(word).is_some() || word.starts_with('[')
}

fn is_numbered(name: &str) -> bool {
    name.ends_with(|c: char| c.is_ascii_digit())
}

/// A line without the prefix that names its writer.
pub(crate) struct Unwrapped<'a> {
    /// The container, unit or pod.
    pub(crate) writer: Option<String>,
    /// When the line was collected.
    pub(crate) time: Option<Stamp>,
    pub(crate) rest: &'a str,
}

/// The containers, units and pods at the start of a file.
#[derive(Default)]
pub(crate) struct Writers {
    hosts: BTreeSet<String>,
    units: BTreeSet<String>,
    /// Whether enough lines have a prefix for the doubtful ones, such as `name |`, to be a collector's.
    are_usual: bool,
}

impl Writers {
    pub(crate) fn new(head: &str) -> Self {
        let lines = || head.lines().map(str::trim).filter(|line| !line.is_empty());
        let sources: Vec<Source<'_>> = lines().filter_map(collected).map(|line| line.source).collect();
        let are_usual = 5 * sources.len() >= lines().count();
        let sources = || sources.iter().filter(|source| are_usual || !source.is_doubtful);
        Self {
            hosts: sources().filter_map(|source| source.host).map(str::to_owned).collect(),
            units: sources().map(|source| source.unit.to_owned()).collect(),
            are_usual,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.units.is_empty()
    }

    pub(crate) fn are_several(&self) -> bool {
        self.hosts.len() > 1 || self.units.len() > 1
    }

    /// Whether they are on several machines or in several containers, so that the file is not that of one node.
    pub(crate) fn are_several_nodes(&self) -> bool {
        self.hosts.len() > 1 || self.hosts.is_empty() && self.units.len() > 1
    }

    /// Whether the names may be topics instead, as in `vote | S1 grants`.
    pub(crate) fn may_be_topics(&self) -> bool {
        self.hosts.is_empty() && !self.units.iter().any(|name| is_numbered(name))
    }

    pub(crate) fn unwrap<'a>(&self, line: &'a str) -> Unwrapped<'a> {
        let found = if self.is_empty() { None } else { collected(line.trim_start()) };
        match found.filter(|line| self.are_usual || !line.source.is_doubtful) {
            Some(Collected { source, time, rest }) => Unwrapped { writer: Some(self.name(source)), time, rest },
            None => Unwrapped { writer: None, time: None, rest: line },
        }
    }

    /// The name of a source, without the part that all have in common.
    fn name(&self, Source { host, unit, .. }: Source<'_>) -> String {
        let is_only = |names: &BTreeSet<String>, name| names.len() == 1 && names.contains(name);
        match host {
            Some(host) if is_only(&self.units, unit) => host.to_owned(),
            Some(host) if !is_only(&self.hosts, host) => format!("{host}/{unit}"),
            _ => unit.to_owned(),
        }
    }
}
