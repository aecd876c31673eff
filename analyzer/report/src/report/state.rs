//! The output of `peerscope state`: each Raft peer's role, term, indexes and log at one moment, as text or JSON.
//!
//! It also chooses the moment and the log indexes to show for a finding.

use std::collections::BTreeSet;
use std::io::{self, Write};

use peerscope_detect::detect::registry;
use peerscope_detect::facts::Facts;
use peerscope_detect::facts::cluster::{Cell, ClusterState, Column, Row};
use peerscope_detect::finding::Severity;
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::text::duration::timestamp;
use serde::Serialize;

use super::escape::{clip, escape};
use super::style::{Ink, Pen};
use super::{FindingNote, Style};

/// Longer names are clipped in text.
const MAX_NAME: usize = 32;
/// The most indexes that a finding puts in focus.
const MAX_FOCUS: usize = 3;

/// The note for a table that has uncertain rows.
pub const UNCERTAIN: &str = "events are missing, so a row with ? in its term may be out of date";

impl FindingNote {
    /// Whether it concerns Raft logs, persistence or liveness, so that the cluster state helps to explain it.
    pub fn is_about_logs(&self) -> bool {
        registry::find(self.detector).is_some_and(|detector| match detector.family() {
            "raft/election" => !self.log_indexes().is_empty(),
            _ => detector.matches("raft"),
        })
    }

    /// The log indexes to put in focus. Index 0 has no entry.
    pub fn log_indexes(&self) -> Vec<u64> {
        let mut seen = BTreeSet::new();
        let entries = self.indexes.iter().copied().filter(|index| *index > 0);
        entries.filter(|index| seen.insert(*index)).take(MAX_FOCUS).collect()
    }

    /// The event after which the cluster state shows it: its last witness.
    pub fn state_event(&self) -> Option<EventId> {
        self.witnesses.iter().map(|witness| EventId(witness.event)).max()
    }

    /// The cluster state at [`Self::state_event`], with [`Self::log_indexes`] in focus. `facts` are those of its run.
    pub fn cluster_state(&self, facts: &Facts<'_>, width: usize) -> Option<ClusterState> {
        ClusterState::at(facts, self.state_event()?, &self.log_indexes(), width)
    }
}

/// The event, time, test and group of `state`. Not escaped.
pub fn heading(trace: &Trace, state: &ClusterState) -> String {
    let mut parts = vec![format!("after event #{} at {}", state.event.0, timestamp(trace.event(state.event).ts()))];
    parts.extend(state.scope.cluster.map(|cluster| format!("cluster \"{}\"", trace.clusters().name(cluster))));
    parts.extend(state.scope.test.map(|test| format!("test \"{}\"", trace.tests().name(test))));
    parts.join(", ")
}

/// Writes a table of the peers and a table of the logs for each state.
///
/// # Errors
/// If `out` fails.
pub fn write_text(trace: &Trace, states: &[ClusterState], out: &mut dyn Write, style: Style) -> io::Result<()> {
    let mut pen = Pen::new(out, style);
    for state in states {
        pen.line(Ink::Strong, heading(trace, state))?;
        write_peers(&mut pen, state)?;
        if !state.columns.is_empty() {
            pen.end()?;
            write_logs(&mut pen, state)?;
        }
        pen.end()?;
    }
    if states.iter().any(ClusterState::is_uncertain) {
        pen.line(Ink::Plain, UNCERTAIN)?;
    }
    pen.line(Ink::Faint, "log: each entry's term; | commit index, S snapshot, ? not recorded")?;
    pen.line(Ink::Faint, "persisted: term/vote/last index; * differs from the current values")
}

fn shown(name: &str) -> String {
    clip(&escape(name), MAX_NAME).into_owned()
}

fn write_peers(pen: &mut Pen<'_>, state: &ClusterState) -> io::Result<()> {
    let has_snapshot = state.rows.iter().any(|row| row.snapshot.is_some());
    let more: &[_] = if has_snapshot { &["last", "snapshot", ""] } else { &["last", ""] };
    let mut lines = vec![Row::HEADINGS.iter().chain(more).map(|it| shown(it)).collect::<Vec<_>>()];
    for row in &state.rows {
        let indexes = [row.last_index].into_iter().chain(has_snapshot.then_some(row.snapshot));
        let mut more: Vec<_> = indexes.map(|index| index.map_or("-".into(), |index| index.to_string())).collect();
        more.push(row.fault.unwrap_or_default().into());
        lines.push(row.fields().iter().chain(&more).map(|it| shown(it)).collect());
    }
    let width = |column: usize| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<_> = (0..lines[0].len()).map(width).collect();
    for (number, line) in lines.iter().enumerate() {
        let cells: Vec<_> = line.iter().zip(&widths).map(|(text, &width)| format!("{text:width$}")).collect();
        pen.line(if number == 0 { Ink::Faint } else { Ink::Plain }, cells.join("  ").trim_end())?;
    }
    for row in &state.rows {
        if let Some(ending) = row.ending {
            pen.line(Ink::Plain, format_args!("peer {} is down: its process {}", shown(&row.name), ending.in_words()))?;
        }
    }
    match state.leader.map(|leader| &state.rows[leader]) {
        Some(leader) if state.rows.iter().any(|row| row.role == leader.role && row.peer != leader.peer) => {
            pen.line(Ink::Faint, format_args!("next and match are those of peer {}", shown(&leader.name)))
        }
        _ => Ok(()),
    }
}

fn write_logs(pen: &mut Pen<'_>, state: &ClusterState) -> io::Result<()> {
    let names: Vec<_> = state.rows.iter().map(|row| format!("peer {}", shown(&row.name))).collect();
    let margin = names.iter().map(|name| name.chars().count()).max().unwrap_or(0) + 1;
    pen.put(Ink::Faint, format_args!("{:margin$}", "index"))?;
    for column in &state.columns {
        pen.put(Ink::Faint, format_args!("{:>1$}", column.label(), column.width))?;
    }
    pen.end()?;
    for (row, name) in state.rows.iter().zip(&names) {
        pen.plain(name)?;
        // Padding is written only before text, so that no line ends in spaces.
        let (mut written, mut end) = (name.chars().count(), margin);
        for (cell, column) in row.cells.iter().zip(&state.columns) {
            end += column.width;
            let is_commit = row.commit == Some(column.last);
            if *cell != Cell::Absent || is_commit {
                let ink = cell.terms()[1].map_or(Ink::Faint, |term| Ink::Peer(term as usize));
                pen.put(ink, format_args!("{:>1$}", cell.label(), end - written))?;
                pen.plain(if is_commit { "|" } else { "" })?;
                written = end + usize::from(is_commit);
            }
        }
        pen.end()?;
    }
    let mut end = margin;
    for &Column { first: index, width, .. } in &state.columns {
        end += width;
        if state.divergence == Some(index) {
            let how = if state.diverges_within_term() { ": the commands differ" } else { "" };
            pen.line(Ink::Of(Severity::Error), format_args!("{:>end$} first divergence, at index {index}{how}", "^"))?;
        } else if state.focus.contains(&index) {
            pen.line(Ink::Strong, format_args!("{:>end$} this event concerns index {index}", "^"))?;
        }
    }
    for (row, name) in state.rows.iter().zip(&names) {
        for entry in &row.removed {
            let term = Cell::Entries(*entry, *entry).label();
            pen.line(Ink::Plain, format_args!("{name} has removed entry {} of term {term}", entry.index))?;
        }
    }
    Ok(())
}

/// The state of each Raft group at one moment.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "state"))]
pub(crate) struct StatesDto<'s> {
    version: u32,
    clusters: Vec<ClusterDto<'s>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "ClusterState"))]
struct ClusterDto<'s> {
    /// The number of the event.
    at: u32,
    ts: u64,
    test: Option<String>,
    cluster: Option<String>,
    /// The peer to which `next_index` and `match_index` belong.
    leader: Option<String>,
    /// The lowest index at which two logs hold different entries.
    divergence: Option<u64>,
    /// The indexes that the finding or the event is about.
    focus: &'s [u64],
    peers: Vec<PeerDto<'s>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "PeerState"))]
struct PeerDto<'s> {
    peer: String,
    name: &'s str,
    /// `stopped`, `disconnected` or `partitioned`.
    fault: Option<&'s str>,
    /// Whether events of it may be missing by then, so that the other values may be out of date.
    uncertain: bool,
    role: Option<&'s str>,
    term: Option<u64>,
    voted_for: Option<&'s str>,
    last_index: Option<u64>,
    snapshot_index: Option<u64>,
    commit_index: Option<u64>,
    applied_index: Option<u64>,
    next_index: Option<u64>,
    match_index: Option<u64>,
    persisted: Option<PersistedDto<'s>>,
    /// Ranges of entries, folded to `--width`.
    log: Vec<RangeDto>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Persisted"))]
struct PersistedDto<'s> {
    term: Option<u64>,
    voted_for: Option<&'s str>,
    last_index: Option<u64>,
    /// Whether one of these differs from the current value.
    stale: bool,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "LogRange"))]
struct RangeDto {
    /// `entries`, `snapshot` or `unknown`.
    kind: &'static str,
    first: u64,
    last: u64,
    first_term: Option<u64>,
    last_term: Option<u64>,
    /// The event that wrote the first entry.
    event: Option<u32>,
}

/// Writes the states as one JSON object.
///
/// # Errors
/// If `out` fails.
pub fn write_json(trace: &Trace, states: &[ClusterState], out: &mut dyn Write) -> io::Result<()> {
    let clusters = states.iter().map(|state| ClusterDto {
        at: state.event.0,
        ts: trace.event(state.event).ts(),
        test: state.scope.test.map(|test| trace.tests().name(test).into_owned()),
        cluster: state.scope.cluster.map(|cluster| trace.clusters().name(cluster).into_owned()),
        leader: state.leader.map(|leader| trace.peers().id(state.rows[leader].peer).to_string()),
        divergence: state.divergence,
        focus: &state.focus,
        peers: state.rows.iter().map(|row| peer(trace, row, &state.columns)).collect(),
    });
    super::write_json(out, &StatesDto { version: 1, clusters: clusters.collect() })
}

fn peer<'s>(trace: &Trace, row: &'s Row, columns: &[Column]) -> PeerDto<'s> {
    let log = row.cells.iter().zip(columns).filter_map(|(cell, column)| {
        let (kind, first, last) = match cell {
            Cell::Absent => return None,
            Cell::Snapshot(_) => ("snapshot", column.first, column.last.min(row.snapshot?)),
            Cell::Entries(first, last) => ("entries", first.index, last.index),
            _ => ("unknown", column.first, column.last),
        };
        let [first_term, last_term] = cell.terms();
        Some(RangeDto { kind, first, last, first_term, last_term, event: cell.written().map(|event| event.0) })
    });
    PeerDto {
        peer: trace.peers().id(row.peer).to_string(),
        name: &row.name,
        fault: row.fault,
        uncertain: row.is_uncertain,
        role: row.role.as_deref(),
        term: row.term,
        voted_for: row.vote.as_deref(),
        last_index: row.last_index,
        snapshot_index: row.snapshot,
        commit_index: row.commit,
        applied_index: row.applied,
        next_index: row.next_index,
        match_index: row.match_index,
        persisted: row.persisted.as_ref().map(|disk| PersistedDto {
            term: disk.term,
            voted_for: disk.vote.as_deref(),
            last_index: disk.last_index,
            stale: disk.is_stale,
        }),
        log: log.collect(),
    }
}
