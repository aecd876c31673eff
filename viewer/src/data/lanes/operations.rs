//! Builds the timeline lanes for clients of the system under test. Each client operation is a block from its call to
//! its response.

use peerscope_trace::model::{ClientId, EventId, Trace};
use peerscope_trace::vocabulary::{Kind, OpReturn};

use super::material::{Material, NEVER};
use super::things::{Life, Things, labels, name_of};
use super::{Whose, push_track};
use crate::data::lane::{Block, Lane, Look, Place, Subject};
use crate::data::words::names;

/// The noun used in labels.
const SORT: &str = "client";

/// Up to this many clients get a lane each. With more, clients that do not overlap in time share lanes.
const MAX_UNSHARED: usize = 32;

/// The clients, each with its calls and returns.
pub(super) fn things(trace: &Trace) -> Things<ClientId> {
    let table = &trace.tables().clients;
    let life = |client, events: &[EventId]| {
        let last = *events.last()?;
        let may_share = table.len() > MAX_UNSHARED && trace.event(last).kind() == Some(Kind::OpReturn);
        let name = names::thing(SORT, table, client);
        Some(Life { name, until: if may_share { last } else { NEVER } })
    };
    Things::new(trace, table.len(), &[Kind::OpCall, Kind::OpReturn], names::client_of, life)
}

/// Appends the lanes of the group's clients.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    if !whose.has_tasks() {
        return;
    }
    let table = &material.trace.tables().clients;
    let rows: Vec<&[ClientId]> = material.clients.of(whose.peer()).collect();
    for (row, label) in rows.iter().zip(labels(SORT, table, &rows)) {
        let mut blocks = Vec::new();
        row.iter().for_each(|client| operations(material.trace, material.clients.events(*client), &mut blocks));
        let count = blocks.len();
        let unanswered = blocks.iter().filter(|block| block.look != Look::Operation || block.end.is_none()).count();
        let mut tracks = Vec::new();
        push_track(&mut tracks, Place::Main, material.times, &mut blocks);
        let who = match row.len() {
            1 => format!("Client {}", name_of(SORT, table, row[0])),
            several => format!("{several} successive clients"),
        };
        let failures = if unanswered == 0 { String::new() } else { format!(", {unanswered} of them unsuccessful") };
        let about = format!("{who}: {}{failures}.", names::count(count, "operation"));
        lanes.push(Lane { subject: Subject::Client(row[0]), label, about, tracks });
    }
}

/// Appends the operations of one client, which are sequential.
fn operations(trace: &Trace, events: &[EventId], blocks: &mut Vec<Block>) {
    let mut call: Option<EventId> = None;
    for event in events.iter().map(|event| trace.event(*event)) {
        let response = event.typed::<OpReturn<'_>>();
        let is_done = response.is_some_and(|response| matches!(response.outcome, None | Some("ok")));
        let look = if is_done { Look::Operation } else { Look::OperationUnclear };
        // A response without a call has no known start. A new call abandons the previous operation.
        let begin = call.take().or(response.map(|_| event.id()));
        blocks.extend(begin.map(|begin| Block::new(begin, Some(event.id()), look)));
        call = response.is_none().then_some(event.id());
    }
    blocks.extend(call.map(|begin| Block::new(begin, None, Look::Operation)));
}
