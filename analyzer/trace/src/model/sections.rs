//! Finds the log lines whose term is in doubt.
//!
//! The recorder compares a declared Raft state only at the end of a *section*: a critical section, or a step of an event
//! loop. If the term has changed, a line of that section may be from before the change or from after it.

use peerscope_format::print::SECTION_FIELD;
use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashMap;

use super::{Event, EventId, Trace};

/// For each such line, the term with which its section ended.
pub(super) type NextTerms = FxHashMap<EventId, Term>;

pub(super) fn next_terms(trace: &Trace) -> NextTerms {
    let mut next_terms = NextTerms::default();
    for change in trace.events_with_field(&[Kind::TermChange], SECTION_FIELD) {
        let Some(term) = change.term() else { continue };
        next_terms.extend(lines_before(change).map(|line| (line.id(), term)));
    }
    next_terms
}

/// The peer's lines in the section that ends with `change`. Other tasks were outside of it.
fn lines_before(change: Event<'_>) -> impl Iterator<Item = Event<'_>> {
    let trace = change.trace();
    // A ring restates a change whose section is gone.
    let duration = if change.restored() { None } else { change.field::<u64>(SECTION_FIELD) };
    let began = duration.map_or(u64::MAX, |duration| change.own_ts().saturating_sub(duration));
    let of_task = change.line().map(|line| trace.line_events(line).before(change.id())).unwrap_or_default();
    let in_time = of_task.iter().rev().map(|id| trace.event(id)).take_while(move |event| event.own_ts() >= began);
    // Several peers can take their steps on one thread.
    let of_peer = in_time.filter(move |event| event.peer() == change.peer());
    let in_section = of_peer.take_while(|event| event.kind() != Some(Kind::TermChange));
    in_section.filter(|event| event.kind() == Some(Kind::Log))
}
