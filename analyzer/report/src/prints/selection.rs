//! Decides which events the short form of a log shows.

use std::cell::RefCell;

use peerscope_detect::facts::Facts;
use peerscope_format::filter::{Filter, Level, PANIC_TOPIC};
use peerscope_format::value::Id;
use peerscope_trace::model::{Event, EventId};

use super::context::{News, is_context};
use crate::plumbing::Plumbing;
use crate::report::log::line::own_level;
use crate::report::log::topics::topics_of;
use crate::report::log::{self, Options};
use crate::words::filter::{Matcher, Query, hints};

/// Selects the lines to print.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// The filters that have an option of their own, and the layout.
    pub options: Options,
    /// The filter of `--where`.
    pub query: Query,
    /// The filter of `--log=`, in lower case.
    pub levels: Filter,
    /// Only the lines that the program itself has logged.
    pub is_own: bool,
}

impl Selection {
    /// Returns a function that tells whether an event passes all filters.
    pub fn keeps<'a>(&'a self, facts: &'a Facts<'_>) -> impl Fn(EventId) -> bool {
        let trace = facts.trace();
        let plumbing = self.is_own.then(|| Plumbing::of(trace));
        let matcher = RefCell::new(Matcher::new(&self.query, facts, None));
        move |id| {
            let event = trace.event(id);
            self.options.selects(trace, event)
                && matcher.borrow_mut().matches(event)
                && plumbing.is_none_or(|plumbing| plumbing.is_own_line(event))
        }
    }

    /// Says why no event may have passed the filters: what they name that the trace lacks, or how a word was read.
    pub fn misses(&self, facts: &Facts<'_>) -> Vec<String> {
        let misses = log::misses(facts.trace(), &self.options);
        if misses.is_empty() { Vec::from_iter(self.hint(facts, None)) } else { misses }
    }

    /// Says why no event has passed the filter of `--where`, if there is one. `earlier` is the result for the parts of
    /// the run before this one. Where parts have different reasons, neither holds for the whole.
    pub fn hint(&self, facts: &Facts<'_>, earlier: Option<&str>) -> Option<String> {
        if self.query.is_empty() {
            return None;
        }
        let hint = hints(&self.query, facts, None).filter(|hint| earlier.is_none_or(|earlier| earlier == hint));
        Some(hint.unwrap_or_else(|| "no event matches all filters".into()))
    }

    /// Whether it takes a line of which only the text is known.
    pub(super) fn wants_bare_lines(&self) -> bool {
        let Options { peers, tasks, term, topics, times, .. } = &self.options;
        let has_list = !peers.is_empty() || !tasks.is_empty() || !topics.is_empty();
        let has_range = term.is_some() || times.is_some();
        let has_filter = has_list || has_range || !self.query.is_empty() || self.is_own;
        !has_filter && self.levels.wants("", Level::Info, None)
    }

    pub(super) fn selects(&self, facts: &Facts<'_>, plumbing: Plumbing, event: Event<'_>, news: News) -> bool {
        // A user who names a topic or a kind wants those events, and not only such as are shown anyway.
        let named = topics_of(event).map(str::to_lowercase).find(|topic| self.levels.names_topic(topic));
        let is_named = !self.options.topics.is_empty() || self.query.names_events() || named.is_some();
        let topic = named.unwrap_or_else(|| event.topic().unwrap_or_default().to_lowercase());
        let is_eligible = match self.is_own {
            true => plumbing.is_own_line(event),
            false => is_named || plumbing.is_own_line(event) || is_context(event, news),
        };
        is_eligible
            && news != News::SameRole
            && self.has_level(event, &topic)
            && self.options.selects(facts.trace(), event)
            && self.query.matches(facts, event.id())
    }

    /// As in a Rust program that prints its own lines, no level hides a panic.
    fn has_level(&self, event: Event<'_>, topic: &str) -> bool {
        if self.levels.is_all() || topic == PANIC_TOPIC {
            return true;
        }
        let level = own_level(event).or(event.kind().map(Level::of)).unwrap_or(Level::Debug);
        let id = event.peer().map(|peer| event.trace().peers().id(peer).to_string().to_lowercase());
        self.levels.wants(topic, level, id.map(|id| Id::parse(&id).into()).as_ref())
    }
}
