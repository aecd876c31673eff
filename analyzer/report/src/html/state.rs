//! Renders the state of a Raft cluster at a finding, for the HTML report. The table has one row per peer, with the logs
//! aligned by index.

use peerscope_detect::facts::cluster::{Cell, ClusterState, Column, Row};

use super::Run;
use super::bands::color;
use super::markup::Markup;
use crate::report::FindingNote;
use crate::report::state::UNCERTAIN;
use crate::words::names::{count, name};

/// The room for the logs, in characters.
const WIDTH: usize = 60;
const MAX_ROWS: usize = 25;

pub(super) fn write(out: &mut Markup, run: &Run<'_, '_>, finding: &FindingNote, is_open: bool) {
    let Some(state) = finding.cluster_state(run.facts, WIDTH) else { return };
    let rows: Vec<_> = state.rows.iter().take(MAX_ROWS).map(|row| (row, row.fields())).collect();
    let recorded = || (1..Row::HEADINGS.len()).filter(|field| rows.iter().any(|(_, fields)| fields[*field] != "-"));
    out.details(format_args!("Cluster state after event #{}", state.event.0), is_open, |out| {
        out.nest("div.scroll", |out| {
            out.nest("table.state", |out| {
                out.nest("tr", |out| {
                    out.leaf("th", Row::HEADINGS[0]);
                    recorded().for_each(|field| out.leaf("th", Row::HEADINGS[field]));
                    for column in &state.columns {
                        let is_focus = state.focus.iter().any(|index| column.contains(*index));
                        out.leaf(if is_focus { "th.index.focus" } else { "th.index" }, column.label());
                    }
                });
                for (row, fields) in &rows {
                    out.nest(if row.role.as_deref() == Some("leader") { "tr.leads" } else { "tr" }, |out| {
                        out.nest("td", |out| {
                            out.text(name(&row.name));
                            row.fault.iter().for_each(|fault| out.leaf("span.fault", fault));
                        });
                        recorded().for_each(|field| out.leaf("td", name(&fields[field])));
                        state
                            .columns
                            .iter()
                            .zip(&row.cells)
                            .for_each(|(column, it)| cell(out, &state, row, column, it));
                    });
                }
            });
        });
        if state.rows.len() > MAX_ROWS {
            out.omitted(count(state.rows.len() - MAX_ROWS, "more peer"));
        }
        out.leaf("p.caption", caption(&state));
    });
}

fn cell(out: &mut Markup, state: &ClusterState, row: &Row, column: &Column, cell: &Cell) {
    let diverges = state.divergence.is_some_and(|index| column.contains(index));
    out.nest(if diverges { "td.index.diverges" } else { "td.index" }, |out| {
        let Some(written) = cell.written() else { return out.text(cell.label()) };
        let term = match cell {
            Cell::Entries(first, last) if first.term == last.term => first.term.map(|term| term.0),
            _ => None,
        };
        let selector = if row.commit >= Some(column.last) { "span.entry.committed" } else { "span.entry" };
        let title = format!("written at #{}", written.0);
        out.leaf_with(selector, &[("data-c", &color(term)), ("title", &title)], cell.label());
    });
}

fn caption(state: &ClusterState) -> String {
    let has = |test: fn(&Cell) -> bool| state.rows.iter().flat_map(|row| &row.cells).any(test);
    let keys = [
        (
            !state.columns.is_empty(),
            "Each box shows the term of the log entries at that index; solid boxes are committed.",
        ),
        (has(|cell| matches!(cell, Cell::Snapshot(_))), "S: snapshot."),
        (has(|cell| *cell == Cell::Unknown), "?: not recorded."),
        (
            state.rows.iter().any(|row| row.persisted.is_some()),
            "Persisted: term/vote/last index, with * if it differs from the current values.",
        ),
    ];
    let mut parts =
        Vec::from_iter(state.divergence.map(|index| format!("The logs first diverge at index {index} (outlined).")));
    if state.diverges_within_term() {
        parts.push("The commands differ there.".to_owned());
    }
    for row in state.rows.iter().take(MAX_ROWS) {
        for entry in &row.removed {
            let term = Cell::Entries(*entry, *entry).label();
            parts.push(format!("Peer {} has removed entry {} of term {term}.", name(&row.name), entry.index));
        }
    }
    parts.extend(state.is_uncertain().then(|| format!("Note: {UNCERTAIN}.")));
    parts.extend(keys.iter().filter(|(is_used, _)| *is_used).map(|(_, text)| (*text).to_owned()));
    let leader = state.leader.filter(|_| state.rows.iter().any(|row| row.next_index.or(row.match_index).is_some()));
    parts.extend(leader.map(|row| format!("Next and match are those of peer {}.", name(&state.rows[row].name))));
    parts.join(" ")
}
