//! Builds the timeline lanes for shared variables. Each read or write is a mark, drawn over blocks that show the
//! variable's value between writes.

use std::collections::BTreeSet;

use peerscope_trace::model::{Event, EventId, Trace, VariableId};
use peerscope_trace::vocabulary::{Body, Kind, VarWrite};

use super::material::Material;
use super::tasks::names::stem;
use super::things::{Life, Things, labels, name_of};
use super::{Whose, push_track};
use crate::data::lane::{Block, Lane, Look, Place, Subject};
use crate::data::words::names;

/// The noun used in labels.
const SORT: &str = "variable";

/// The variables, each with its accesses.
pub(super) fn things(trace: &Trace) -> Things<VariableId> {
    let table = &trace.tables().variables;
    // Traces do not record when a variable is dropped, so its lane is free after its last access.
    let life =
        |variable, events: &[EventId]| Some(Life { name: names::thing(SORT, table, variable), until: *events.last()? });
    Things::new(trace, table.len(), &[Kind::VarRead, Kind::VarWrite], names::variable_of, life)
}

/// Appends the lanes of the group's variables.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    if !whose.has_tasks() {
        return;
    }
    let rows: Vec<&[VariableId]> = material.variables.of(whose.peer()).collect();
    let (mut values, mut points) = (Vec::new(), Vec::new());
    for (row, label) in rows.iter().zip(labels(SORT, &material.trace.tables().variables, &rows)) {
        for variable in *row {
            accesses(material, *variable, &mut values, &mut points);
        }
        let mut tracks = Vec::new();
        push_track(&mut tracks, Place::Main, material.times, &mut values);
        push_track(&mut tracks, Place::Points, material.times, &mut points);
        lanes.push(Lane { subject: Subject::Variable(row[0]), label, about: about(material, row), tracks });
    }
}

/// Appends a mark for each access, and a block for each value. A value lasts until the next write or the last access.
fn accesses(material: &Material<'_, '_>, variable: VariableId, values: &mut Vec<Block>, points: &mut Vec<Block>) {
    let events = material.variables.events(variable);
    let mut writes: Vec<(EventId, bool)> = Vec::new();
    for event in events.iter().map(|event| material.trace.event(*event)) {
        let write = event.typed::<VarWrite<'_>>();
        points.push(Block::point(event.id(), if write.is_some() { Look::Write } else { Look::Read }));
        writes.extend(write.map(|write| (event.id(), write.value.is_some())));
    }
    let ends = writes.iter().skip(1).map(|(next, _)| *next).chain(events.last().copied());
    for ((begin, _), end) in writes.iter().zip(ends).filter(|((_, has_value), _)| *has_value) {
        // The value is unknown after a gap in the trace.
        let end = material.unknown_after(*begin).map_or(end, |lost| lost.min(end));
        values.extend((end > *begin).then(|| Block::new(*begin, Some(end), Look::Value)));
    }
}

/// The tooltip of the lane's label.
fn about(material: &Material<'_, '_>, row: &[VariableId]) -> String {
    let trace = material.trace;
    let accesses = || row.iter().flat_map(|variable| material.variables.events(*variable)).map(|it| trace.event(*it));
    let writes = accesses().filter(|event| event.kind() == Some(Kind::VarWrite)).count();
    let tasks = accesses().filter_map(|event| event.task()).collect::<BTreeSet<_>>().len();
    let name = name_of(SORT, &trace.tables().variables, row[0]);
    let who = match row.len() {
        1 if accesses().next().is_some_and(is_atomic) => format!("Atomic variable {name}"),
        1 => format!("Variable {name}"),
        count => format!("{count} successive variables “{}”", stem(&name)),
    };
    let (reads, writes) = (names::count(accesses().count() - writes, "read"), names::count(writes, "write"));
    format!("{who}: {reads}, {writes}, by {}.", names::count(tasks, "task"))
}

fn is_atomic(access: Event<'_>) -> bool {
    match access.body() {
        Body::VarRead(read) => read.atomic.is_some(),
        Body::VarWrite(write) => write.atomic.is_some(),
        _ => false,
    }
}
