//! What imported logs show besides findings: who has led, the time without a leader, and the lines of level `error`.

use std::collections::BTreeSet;
use std::io;

use peerscope_detect::describe::Words;
use peerscope_detect::facts::lines::{errors, has_lines};
use peerscope_detect::facts::{Facts, Role, leaderless};
use peerscope_trace::model::{Event, Source};
use peerscope_trace::text::{count, duration, time_of_day};
use serde::Serialize;

use crate::report::escape::clip;
use crate::report::style::{Ink, Pen};

/// How many rows each list has by default.
const MAX_ROWS: usize = 6;
const MAX_TEXT: usize = 130;
const SECOND_NS: u64 = 1_000_000_000;

/// The summary of one run's logs.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Logs {
    /// Whether they have any line that is only text.
    #[serde(skip)]
    pub(in crate::report) has_lines: bool,
    /// Whether the roles are guessed from sentences.
    roles_guessed: bool,
    leaders: Vec<Leader>,
    #[serde(skip_serializing_if = "Option::is_none")]
    without_leader: Option<WithoutLeader>,
    errors: Vec<ErrorLines>,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Leader {
    event: u32,
    ts: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    time_of_day: Option<String>,
    /// How many midnights lie between the start of the run and that time.
    #[serde(skip)]
    day: u64,
    term: Option<u64>,
    peer: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    test: Option<String>,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct WithoutLeader {
    total_ns: u64,
    observed_ns: u64,
}

/// A group of similar lines that report an error.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ErrorLines {
    /// The first of them.
    event: u32,
    text: String,
    count: usize,
    peers: Vec<String>,
    #[serde(skip)]
    writers: String,
}

impl Logs {
    /// Returns `None` unless the run consists of imported files.
    pub(in crate::report) fn of(facts: &Facts<'_>) -> Option<Logs> {
        let trace = facts.trace();
        if trace.is_empty() || !trace.sources().iter().all(Source::is_imported) {
            return None;
        }
        let roles = facts.roles();
        let mut known = BTreeSet::new();
        let is_new = |role: &&Role| role.term.is_none() || known.insert((role.peer, role.term));
        let leaders = roles.all().iter().filter(|role| &*role.role == "leader").filter(is_new);
        let error = |lines: errors::ErrorLines| {
            let peers = Vec::from_iter(lines.peers);
            ErrorLines {
                event: lines.first.0,
                text: lines.text,
                count: lines.count,
                writers: if peers.is_empty() { String::new() } else { Words(trace).peers(&peers) },
                peers: peers.iter().map(|peer| trace.peers().id(*peer).to_string()).collect(),
            }
        };
        Some(Logs {
            has_lines: has_lines(trace),
            roles_guessed: roles.are_announced(),
            leaders: leaders.map(|role| Leader::new(trace.event(role.begin), role)).collect(),
            without_leader: WithoutLeader::of(facts),
            errors: errors::all(trace).into_iter().map(error).collect(),
        })
    }

    /// Writes its paragraphs, each followed by an empty line. `in_full` lists all rows.
    pub(in crate::report) fn write(&self, pen: &mut Pen<'_>, in_full: bool) -> io::Result<()> {
        let most = if in_full { usize::MAX } else { MAX_ROWS };
        if !self.leaders.is_empty() {
            let source = if self.roles_guessed { ", by the sentences of the log" } else { "" };
            pen.line(Ink::Strong, format_args!("{}{source}:", count(self.leaders.len(), "leader")))?;
            list(pen, self.leaders.iter().map(Leader::row), most)?;
        }
        if let Some(WithoutLeader { total_ns, observed_ns }) = self.without_leader {
            let [total, observed] = [total_ns, observed_ns].map(duration::format);
            pen.line(Ink::Plain, format_args!("the log shows no leader for {total} of {observed}"))?;
        }
        if !self.leaders.is_empty() || self.without_leader.is_some() {
            pen.end()?;
        }
        if !self.errors.is_empty() {
            let total = self.errors.iter().map(|lines| lines.count).sum();
            pen.line(Ink::Strong, format_args!("{} of level error:", count(total, "line")))?;
            list(pen, self.errors.iter().map(ErrorLines::row), most)?;
            pen.end()?;
        }
        Ok(())
    }

    pub(in crate::report) fn is_empty(&self) -> bool {
        self.leaders.is_empty() && self.without_leader.is_none() && self.errors.is_empty()
    }
}

fn list(pen: &mut Pen<'_>, rows: impl ExactSizeIterator<Item = String>, most: usize) -> io::Result<()> {
    let hidden = rows.len().saturating_sub(most);
    rows.take(most).try_for_each(|row| pen.line(Ink::Plain, format_args!("  {row}")))?;
    if hidden > 0 {
        pen.line(Ink::Faint, format_args!("  and {hidden} more (see `check --verbose`)"))?;
    }
    Ok(())
}

impl WithoutLeader {
    /// It is known if the logs are of several peers of one cluster.
    fn of(facts: &Facts<'_>) -> Option<WithoutLeader> {
        let roles = facts.roles();
        let first = roles.all().first()?.peer;
        let has_several_peers = roles.all().iter().any(|role| role.peer != first);
        // Sentences that name no leader at all may only have other words for one.
        let may_hide_leaders = roles.are_announced() && roles.all().iter().all(|role| &*role.role != "leader");
        let [cluster] = &leaderless::clusters(facts, false)[..] else { return None };
        // Other lines may have finer times than those of the roles, but they do not make these lengths more precise.
        let is_on_second =
            |role: &Role| facts.trace().event(role.begin).time_of_day().is_some_and(|ns| ns % SECOND_NS == 0);
        let unit = if roles.all().iter().all(is_on_second) { SECOND_NS } else { 1 };
        let round = |ns: u64| ns.saturating_add(unit / 2) / unit * unit;
        let observed_ns = round(cluster.observed_ns);
        let is_known = has_several_peers && !may_hide_leaders && observed_ns > 0;
        is_known.then_some(WithoutLeader { total_ns: round(cluster.total_ns()?), observed_ns })
    }
}

impl Leader {
    fn new(begin: Event<'_>, role: &Role) -> Leader {
        let trace = begin.trace();
        Leader {
            event: begin.id().0,
            ts: begin.ts(),
            time_of_day: begin.time_of_day().map(|ns| time_of_day::format(ns, 3)),
            day: trace.time_of_day().map_or(0, |start| start.saturating_add(begin.ts()) / time_of_day::DAY),
            term: role.term.map(|term| term.0),
            peer: trace.peers().name(role.peer).into_owned(),
            cluster: begin.cluster().map(|cluster| trace.clusters().name(cluster).into_owned()),
            test: begin.test().map(|test| trace.tests().name(test).into_owned()),
        }
    }

    fn row(&self) -> String {
        let mut row = self.term.map_or_else(String::new, |term| format!("term {term}: "));
        row += &format!("peer {}", clip(&self.peer, MAX_TEXT));
        row.extend(self.cluster.iter().map(|cluster| format!(" of group {}", clip(cluster, MAX_TEXT))));
        row.extend(self.test.iter().map(|test| format!(" in {}", clip(test, MAX_TEXT))));
        row.extend(self.time_of_day.iter().map(|time| format!(" from {time}")));
        if self.day > 0 {
            row += &format!(" on day {}", self.day + 1);
        }
        format!("{row}  #{}", self.event)
    }
}

impl ErrorLines {
    fn row(&self) -> String {
        let by = if self.writers.is_empty() { "" } else { " by " };
        format!("{}x{by}{}: {}  #{}", self.count, self.writers, clip(&self.text, MAX_TEXT), self.event)
    }
}
