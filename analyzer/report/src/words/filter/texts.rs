//! The descriptions of events that the plain words of a filter search.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use peerscope_detect::describe::constants::has_names;
use peerscope_detect::facts::Facts;
use peerscope_trace::model::{Dense, Event, EventId};
use peerscope_trace::parallel;

use crate::report::log::{describe, describe_with};
use crate::words::{event_text, names};

/// The descriptions that do not fit are formatted for each search.
const MAX_BYTES: usize = 256 << 20;
/// How many events a thread formats at a time.
const PIECE: usize = 8_192;

/// The descriptions of a trace's events, formatted once for many searches.
#[derive(Debug)]
pub struct Texts {
    pieces: Vec<Piece>,
}

/// The descriptions of consecutive events. It may end early.
#[derive(Debug)]
struct Piece {
    all: String,
    /// Where each event begins, and where the last one ends.
    bounds: Vec<u32>,
}

impl Texts {
    /// Does the work of one search for text without it, on all cores.
    pub fn new(facts: &Facts<'_>) -> Texts {
        Texts::within(facts, MAX_BYTES)
    }

    fn within(facts: &Facts<'_>, max_bytes: usize) -> Texts {
        let starts = Vec::from_iter((0..facts.trace().len()).step_by(PIECE));
        let used = AtomicUsize::new(0);
        let by_thread = parallel::drain(&starts, |starts| {
            let mut pieces = Vec::new();
            for (_, &start) in starts {
                let piece = Piece::new(facts, start, max_bytes.saturating_sub(used.load(Relaxed)));
                used.fetch_add(piece.all.len(), Relaxed);
                pieces.push((start, piece));
            }
            pieces
        });
        let in_order = BTreeMap::from_iter(by_thread.into_iter().flatten());
        Texts { pieces: in_order.into_values().collect() }
    }

    pub(super) fn of(&self, event: EventId) -> Option<&str> {
        let piece = self.pieces.get(event.index() / PIECE)?;
        let index = event.index() % PIECE;
        let end = *piece.bounds.get(index + 1)?;
        Some(&piece.all[piece.bounds[index] as usize..end as usize])
    }
}

impl Piece {
    /// It ends once it has `max_bytes`.
    fn new(facts: &Facts<'_>, first: usize, max_bytes: usize) -> Piece {
        let trace = facts.trace();
        let mut piece = Piece { all: String::new(), bounds: vec![0] };
        for index in first..trace.len().min(first + PIECE) {
            let start = piece.all.len();
            if start >= max_bytes {
                break;
            }
            for description in descriptions(facts, trace.event(EventId(index as u32))) {
                if !piece.all[start..].starts_with(&description) {
                    piece.all.extend([&description, "\0"]);
                }
            }
            piece.bounds.push(piece.all.len() as u32);
        }
        piece
    }
}

/// Formats the descriptions of `event` in lower case, one at a time.
pub(super) fn descriptions<'t>(facts: &Facts<'t>, event: Event<'t>) -> impl Iterator<Item = String> {
    let logged = describe(event);
    // A constant also matches by its number.
    let numbered = has_names(event).then(|| describe_with(event, false));
    let shown = std::iter::once_with(move || event_text(facts, event.id())).flat_map(move |text| {
        // A filter for `Mutex<State>` matches whatever the source calls that lock.
        let unlabeled = names::with_recorded_names(facts, event, &text);
        std::iter::once(text).chain(unlabeled)
    });
    std::iter::once(logged).chain(numbered).chain(shown).map(into_lowercase)
}

fn into_lowercase(mut text: String) -> String {
    if !text.is_ascii() {
        return text.to_lowercase();
    }
    text.make_ascii_lowercase();
    text
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn each_event_has_its_own_text_or_none() {
        let line = |number| format!("{{\"ts\":{number},\"kind\":\"log\",\"msg\":\"Line É{number}\"}}\n");
        let trace = trace_from_jsonl(&String::from_iter((0..2 * PIECE + 1).map(line)));
        let facts = Facts::new(&trace, &[]);
        let all = Texts::new(&facts);
        let few = Texts::within(&facts, 100);
        for event in trace.events().map(|event| event.id()) {
            let expected = format!("line é{}\0", event.0);
            assert_eq!(all.of(event), Some(&*expected));
            assert!(few.of(event).is_none_or(|text| text == expected));
        }
        assert_eq!(few.of(EventId(100)), None);
    }
}
