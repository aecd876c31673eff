//! Names the *writer* of a line: the container, unit or pod in the prefix that a collector has added.

pub(crate) mod wrapped;

use std::borrow::Cow;
use std::collections::BTreeSet;

use self::wrapped::Wrapped;
use crate::prefix::{self, Kind, Line, MAX_PREFIXES, first};
use crate::time::Stamp;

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
        let stamp = Stamp::parse(match kind {
            Kind::Syslog => prefix.split_once(' ')?.1,
            Kind::Ci => prefix.rsplit('\t').next()?.trim_start_matches('['),
            Kind::Journal | Kind::Compose | Kind::Pod => prefix,
        });
        time = stamp.map(|(stamp, _)| stamp).or(time);
        let source = match kind {
            Kind::Journal | Kind::Syslog => stamp.and_then(|(_, after)| unit_on_host(kind, after)),
            Kind::Ci => continue,
            Kind::Compose => container(prefix),
            Kind::Pod => container_in_pod(prefix),
        };
        let Some(source) = source else { break };
        found = Some(Collected { source, time, rest });
    }
    found.or_else(|| without_process_id(line))
}

fn without_process_id(line: &str) -> Option<Collected<'_>> {
    let prefix = prefix::without_process_id(line)?;
    let (time, after) = Stamp::parse(prefix)?;
    let source = Source { is_doubtful: true, ..unit_on_host(Kind::Journal, after)? };
    Some(Collected { source, time: Some(time), rest: &line[prefix.len()..] })
}

/// Parses what follows the time: ` host raft[81]: ` or ` CET host raft[81]: `, or ` host raft 81 - - ` of syslog.
fn unit_on_host(kind: Kind, text: &str) -> Option<Source<'_>> {
    let (host, unit) = if kind == Kind::Syslog {
        let mut words = text.split_whitespace();
        words.next().zip(words.next())?
    } else {
        let mut words = text.trim_end_matches("#011").split_whitespace().rev();
        let unit = words.next()?.split(['[', ':']).next()?;
        (words.next()?, unit)
    };
    (!unit.is_empty() && !is_column(host)).then_some(Source { host: Some(host), unit, is_doubtful: false })
}

fn of_journal<'a>(wrapped: &'a Wrapped<'_>) -> Option<Source<'a>> {
    let (host, unit) = wrapped.source.as_ref()?;
    Some(Source { host: Some(host), unit, is_doubtful: false })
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
    pub(crate) writer: Option<Cow<'a, str>>,
    /// When the line was collected.
    pub(crate) time: Option<Stamp>,
    pub(crate) rest: Line<'a>,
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
        let wrapped = Vec::from_iter(lines().filter_map(Wrapped::parse));
        let mut sources = Vec::from_iter(lines().filter_map(collected).map(|line| line.source));
        sources.extend(wrapped.iter().filter_map(of_journal));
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

    pub(crate) fn unwrap<'a>(&self, line: Line<'a>) -> Unwrapped<'a> {
        let found = if self.is_empty() { None } else { collected(line.raw.trim_start()) };
        match found.filter(|line| self.are_usual || !line.source.is_doubtful) {
            Some(Collected { source, time, rest }) => {
                Unwrapped { writer: Some(self.name(source)), time, rest: Line::new(rest) }
            }
            None => Unwrapped { writer: None, time: None, rest: line },
        }
    }

    /// The writer of a line that a journal has wrapped.
    pub(crate) fn name_of<'a>(&self, wrapped: &'a Wrapped<'_>) -> Option<Cow<'a, str>> {
        of_journal(wrapped).map(|source| self.name(source))
    }

    /// The name of a source, without the part that all have in common.
    fn name<'a>(&self, Source { host, unit, .. }: Source<'a>) -> Cow<'a, str> {
        let is_only = |names: &BTreeSet<String>, name| names.len() == 1 && names.contains(name);
        match host {
            Some(host) if is_only(&self.units, unit) => host.into(),
            Some(host) if !is_only(&self.hosts, host) => format!("{host}/{unit}").into(),
            _ => unit.into(),
        }
    }
}
