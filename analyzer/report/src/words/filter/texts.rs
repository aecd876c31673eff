//! The descriptions of events that the plain words of a filter search.

use crate::describe::constants::has_names;
use crate::facts::Facts;
use crate::model::{Dense, Event, EventId};
use crate::report::log::{describe, describe_with};
use crate::words::event_text;

/// The descriptions of later events are formatted for each search.
const MAX_BYTES: usize = 256 << 20;

/// The descriptions of a trace's events, formatted once for many searches.
#[derive(Debug)]
pub struct Texts {
    all: String,
    /// Where each event begins, and where the last one ends.
    bounds: Vec<u32>,
}

impl Texts {
    /// Takes about as long as one search for text without it.
    pub fn new(facts: &Facts<'_>) -> Texts {
        let mut texts = Texts { all: String::new(), bounds: vec![0] };
        for event in facts.trace().events() {
            let start = texts.all.len();
            for description in descriptions(facts, event, true) {
                if !texts.all[start..].starts_with(&description) {
                    texts.all.extend([&description, "\0"]);
                }
            }
            if texts.all.len() > MAX_BYTES {
                break;
            }
            texts.bounds.push(texts.all.len() as u32);
        }
        texts
    }

    pub(super) fn of(&self, event: EventId) -> Option<&str> {
        let end = *self.bounds.get(event.index() + 1)?;
        Some(&self.all[self.bounds[event.index()] as usize..end as usize])
    }
}

/// Formats the descriptions of `event` in lower case, one at a time.
pub(super) fn descriptions<'t>(facts: &Facts<'t>, event: Event<'t>, of_log: bool) -> impl Iterator<Item = String> {
    let logged = of_log.then(|| describe(event));
    // A constant also matches by its number.
    let numbered = (of_log && has_names(event)).then(|| describe_with(event, false));
    let shown = std::iter::once_with(move || event_text(facts, event.id()));
    logged.into_iter().chain(numbered).chain(shown).map(|text| text.to_lowercase())
}
