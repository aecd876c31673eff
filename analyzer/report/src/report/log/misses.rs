//! Says which filters of the log name something that the trace lacks, and what it has instead.

use std::collections::BTreeSet;
use std::hash::Hash;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, Table, Trace};

use super::topics::topics_of;
use super::{Options, is_in_term};

/// The maximum number of available names listed in a message.
const MAX_LISTED: usize = 20;

/// Returns a message for each filter that matches nothing in the trace, with the values that are available.
pub fn misses(trace: &Trace, options: &Options) -> Vec<String> {
    let mut misses = Misses::default();
    misses.add(trace, options);
    misses.messages(options)
}

/// The same for the successive parts of a run.
#[derive(Debug, Default)]
pub struct Misses {
    peers: Values,
    tasks: Values,
    topics: Values,
    terms: Values,
    has_events: bool,
    has_selected: bool,
}

/// The values of one filter.
#[derive(Debug, Default)]
struct Values {
    /// Those that are wanted and occur.
    found: BTreeSet<String>,
    /// All that occur, in words.
    available: Vec<String>,
    known: BTreeSet<String>,
}

impl Misses {
    /// Looks at the next part.
    pub fn add(&mut self, trace: &Trace, options: &Options) {
        self.peers.add_rows(trace.peers(), &options.peers);
        self.tasks.add_rows(trace.tasks(), &options.tasks);
        if self.topics.lacks_any(&options.topics) {
            let is_there =
                |wanted: &&String| trace.events().flat_map(topics_of).any(|topic| topic.eq_ignore_ascii_case(wanted));
            self.topics.found.extend(options.topics.iter().filter(is_there).cloned());
            let topics = BTreeSet::from_iter(trace.events().filter_map(Event::topic));
            topics.into_iter().for_each(|topic| self.topics.offer(topic.to_owned()));
        }
        if let Some(term) = options.term
            && self.terms.found.is_empty()
        {
            let terms = trace.terms();
            if terms.contains(&term) || trace.events_of(&[Kind::Log]).any(|event| is_in_term(event, term)) {
                self.terms.found.insert(term.to_string());
            }
            terms.into_iter().for_each(|term| self.terms.offer(term.to_string()));
        }
        self.has_events |= !trace.is_empty();
        self.has_selected = self.has_selected || options.events(trace).next().is_some();
    }

    /// The messages for all parts so far.
    pub fn messages(&self, options: &Options) -> Vec<String> {
        let mut misses = Vec::new();
        misses.extend(self.peers.misses("peer", &options.peers));
        misses.extend(self.tasks.misses("task", &options.tasks));
        misses.extend(self.topics.misses("event with topic", &options.topics));
        misses.extend(self.terms.misses("event in term", &Vec::from_iter(options.term.map(|it| it.to_string()))));
        if misses.is_empty() && self.has_events && !self.has_selected {
            misses.push("no event matches all filters".into());
        }
        misses
    }
}

impl Values {
    fn lacks_any(&self, wanted: &[String]) -> bool {
        wanted.iter().any(|wanted| !self.found.contains(wanted))
    }

    fn offer(&mut self, words: String) {
        if self.known.insert(words.clone()) {
            self.available.push(words);
        }
    }

    /// Adds the rows of a table in the order of their ids. A filter may name the id or the name.
    fn add_rows<I: Dense, S: Copy + Eq + Hash>(&mut self, table: &Table<I, S>, wanted: &[String]) {
        if !self.lacks_any(wanted) {
            return;
        }
        let mut rows: Vec<I> = table.ids().collect();
        rows.sort_by_key(|row| table.id(*row));
        for row in rows {
            let (id, name) = (table.id(row).to_string(), table.name(row).into_owned());
            self.offer(if id == name { id.clone() } else { format!("{id} ({name})") });
            self.found.extend([id, name].into_iter().filter(|value| wanted.contains(value)));
        }
    }

    fn misses(&self, what: &str, wanted: &[String]) -> Vec<String> {
        let listed = match self.available.split_at_checked(MAX_LISTED) {
            _ if self.available.is_empty() => "none".to_owned(),
            Some((first, more @ [_, ..])) => format!("{} and {} more", first.join(", "), more.len()),
            _ => self.available.join(", "),
        };
        let missing = wanted.iter().filter(|wanted| !self.found.contains(*wanted));
        missing.map(|wanted| format!("no {what} `{wanted}` in the trace; available: {listed}")).collect()
    }
}
