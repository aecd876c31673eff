//! The terms under which an event is listed.
//!
//! A declared state updates the term of its peer only after a step, so a line can know better. Detectors and rules keep
//! the peer's term, because a line's value `term` may be that of a message.

use peerscope_format::print::{self, EXACT_TERM_FIELD, TERM_FIELD};
use peerscope_format::value::MapRef;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;

/// The term that `event` states itself, or else that of its peer.
pub fn filed_term(event: Event<'_>) -> Option<u64> {
    stated_term(event).or(event.term().map(|term| term.0))
}

/// The second term of a line that states none, and whose peer changed its term in the same critical section or step.
pub fn next_term(event: Event<'_>) -> Option<u64> {
    let next = event.trace().next_term(event.id())?;
    stated_term(event).is_none().then_some(next.0)
}

/// Whether a filter for `term` selects `event`.
pub fn is_in_term(event: Event<'_>, term: u64) -> bool {
    filed_term(event).or_else(|| guessed_term(event)) == Some(term) || next_term(event) == Some(term)
}

pub(super) fn guessed_term(event: Event<'_>) -> Option<u64> {
    event.guessed_term().map(|term| term.0)
}

fn stated_term(event: Event<'_>) -> Option<u64> {
    let source = event.trace().source(event.source());
    // An importer has chosen the term already, and a Go program is recorded with its exact term.
    if event.kind() != Some(Kind::Log) || source.is_imported() || source.is_go() {
        return None;
    }
    let of_value = || print::term_of(event.field::<MapRef<'_>>("args")?.get(TERM_FIELD)?);
    event.field(EXACT_TERM_FIELD).or_else(of_value)
}
