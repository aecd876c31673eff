//! Reads the prefix that a CI system or a log collector adds to every line: a time, and the container, unit or pod.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use crate::time::Stamp;

const SYSLOG_TIME: &str = r"[A-Z][a-z]{2} [ 0-9]?[0-9] [0-9:.]{8,15}";
const TIME: &str = r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]{8,18}(?:Z|[+-][0-9:]{4,5})";

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Journal,
    Ci,
    Compose,
    Pod,
}

impl Kind {
    const ALL: [Kind; 4] = [Kind::Journal, Kind::Ci, Kind::Compose, Kind::Pod];

    fn pattern(self) -> String {
        match self {
            // rsyslog writes a tab as `#011`.
            Kind::Journal => format!(r"(?:{SYSLOG_TIME}|{TIME}) [^ ]+ (?:[^ ]+\[[0-9]+\]|kernel):(?: #011| |$)"),
            // `gh run view --log` adds the job and the step.
            Kind::Ci => format!(r"(?:[^\t]+\t[^\t]+\t)?(?:\[{TIME}\]|{TIME})(?: std(?:out|err) F)?(?: |$)"),
            Kind::Compose => r"[A-Za-z0-9_.@-]+ +\|(?: |$)".to_owned(),
            Kind::Pod => r"\[pod/[a-z0-9.-]+/[a-z0-9-]+\](?: |$)".to_owned(),
        }
    }
}

fn at_start(pattern: &str) -> Regex {
    Regex::new(&format!("^{pattern}")).expect("the pattern is valid")
}

/// The line without its prefixes.
pub(crate) fn strip(line: &str) -> &str {
    static ANY: LazyLock<Regex> =
        LazyLock::new(|| at_start(&format!("(?:{})+", Kind::ALL.map(Kind::pattern).join("|"))));
    ANY.find(line).map_or(line, |prefix| &line[prefix.end()..])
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
    static EACH: LazyLock<[Regex; 4]> = LazyLock::new(|| Kind::ALL.map(|kind| at_start(&kind.pattern())));
    let end = strip(line).len();
    let mut rest = line;
    let mut time = None;
    let mut found = None;
    while rest.len() > end {
        let mut kinds = std::iter::zip(Kind::ALL, &*EACH);
        let Some((kind, prefix)) = kinds.find_map(|(kind, regex)| Some((kind, regex.find(rest)?))) else { break };
        rest = &rest[prefix.end()..];
        let prefix = prefix.as_str();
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
    static PREFIX: LazyLock<Regex> =
        LazyLock::new(|| at_start(&format!("{SYSLOG_TIME} [A-Za-z0-9_.-]+ [A-Za-z0-9_./-]+:(?: #011| |$)")));
    let prefix = PREFIX.find(line)?;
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
