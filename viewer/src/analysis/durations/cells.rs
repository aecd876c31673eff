//! The columns of the tables of calls, holds and waits, and the text of their cells.

use peerscope_detect::facts::Facts;
use peerscope_trace::vocabulary::Kind;

use super::{End, Operation, Subject, peer_of};
use crate::analysis::filter::peer_name;
use crate::analysis::statistics::Clock;
use crate::data::words::{self, names};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Column {
    Duration,
    /// The method, the span or the lock.
    Name,
    /// The peer that calls, holds or waits.
    Peer,
    Callee,
    Task,
    Outcome,
    Term,
    Start,
    Source,
}

impl Column {
    /// From left to right, as they are declared.
    pub(crate) const ALL: [Column; 9] = [
        Column::Duration,
        Column::Name,
        Column::Peer,
        Column::Callee,
        Column::Task,
        Column::Outcome,
        Column::Term,
        Column::Start,
        Column::Source,
    ];

    /// The text of this column in `row`, escaped for display.
    pub(crate) fn text(self, facts: &Facts<'_>, row: &Operation, clock: Clock) -> String {
        let trace = facts.trace();
        let first = trace.event(row.begin);
        let rpc = match row.subject {
            Subject::Rpc(id) => Some(facts.rpcs().get(id)),
            _ => None,
        };
        // Without its send, the first event of an RPC is one of the callee.
        let is_of_callee = rpc.is_some_and(|rpc| rpc.send.is_none());
        let [from, to] = match (row.subject, rpc) {
            (Subject::LostMessage(ends), _) => ends,
            (_, Some(rpc)) => [rpc.caller, rpc.callee],
            _ => [peer_of(facts, row.subject, first), None],
        };
        let peer = |peer: Option<_>| peer.map(|peer| peer_name(trace, Some(peer)));
        let text = match self {
            Column::Duration if matches!(row.subject, Subject::LostMessage(_)) => None,
            Column::Duration => Some(duration(row)),
            Column::Name => Some(name(facts, row)),
            Column::Peer => peer(from),
            Column::Callee => peer(to),
            Column::Task | Column::Source if is_of_callee => None,
            Column::Task => first.task().map(|task| names::task(trace, task)),
            Column::Outcome => Some(row.failure.as_deref().map_or_else(|| outcome(facts, row), words::plain)),
            Column::Term => first.term().map(|term| term.to_string()),
            Column::Start => Some(words::event_time(clock, first)),
            Column::Source => first.src().map(|src| names::name(names::file_name(src))),
        };
        text.unwrap_or_default()
    }
}

fn duration(row: &Operation) -> String {
    let Some(ns) = row.ns else { return "unknown".to_owned() };
    let length = words::duration(i64::try_from(ns).unwrap_or(i64::MAX));
    if row.end.is_unfinished() { format!("≥ {length}") } else { length }
}

fn name(facts: &Facts<'_>, row: &Operation) -> String {
    match row.subject {
        Subject::Rpc(rpc) => names::method(facts, rpc),
        Subject::LostMessage(_) => names::name(facts.trace().event(row.begin).field("method").unwrap_or("a message")),
        Subject::Span => names::name(facts.trace().event(row.begin).field("name").unwrap_or("a span")),
        Subject::Hold(lock) | Subject::Wait(lock) => names::lock(facts, lock),
    }
}

fn outcome(facts: &Facts<'_>, row: &Operation) -> String {
    let is_acquire = |event| facts.trace().event(event).kind() == Some(Kind::LockAcquire);
    let text = match (row.subject, row.end) {
        (_, End::After(_) | End::Missing) => "unfinished",
        (_, End::WithProcess(_)) => "process ended",
        (Subject::Rpc(rpc), _) => facts.rpcs().get(rpc).outcome.unwrap_or("returned"),
        (Subject::LostMessage(_), _) => "lost",
        (Subject::Span, _) => "exited",
        (Subject::Hold(_), End::At(_)) => "released",
        (Subject::Hold(_), End::Untimed) => "no release",
        (Subject::Wait(_), End::At(end)) if is_acquire(end) => "acquired",
        (Subject::Wait(_), _) => "not acquired",
    };
    names::name(text)
}
