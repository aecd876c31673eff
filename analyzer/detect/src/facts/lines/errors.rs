//! Groups the lines of level `error` by their text.

use std::collections::BTreeSet;

use peerscope_format::value::MapRef;
use peerscope_import::IS_CONTINUED;
use peerscope_trace::model::{EventId, PeerId, Trace};
use rustc_hash::FxHashMap;

use super::{lines, prose, text};

/// How much of a text decides its group.
const MAX_COMPARED: usize = 120;

/// The lines whose texts differ only in their numbers, and in other fields than `err` and `error`.
pub struct ErrorLines {
    /// The first of them.
    pub first: EventId,
    /// Its text.
    pub text: String,
    /// How many there are.
    pub count: usize,
    /// Their peers.
    pub peers: BTreeSet<PeerId>,
}

/// All groups, the largest first.
pub fn all(trace: &Trace) -> Vec<ErrorLines> {
    let mut groups: Vec<ErrorLines> = Vec::new();
    let mut places = FxHashMap::default();
    for line in lines(trace).filter(|line| line.level() == Some("error") && line.field(IS_CONTINUED) != Some(true)) {
        let text = text(line);
        if text.is_empty() {
            continue;
        }
        let cause = line.field::<MapRef<'_>>("args").and_then(|fields| fields.get("err").or(fields.get("error")));
        let key = (without_values(prose(line, &text)), cause.map(|cause| without_values(&cause.to_string())));
        let place = *places.entry(key).or_insert(groups.len());
        if place == groups.len() {
            groups.push(ErrorLines { first: line.id(), text: text.into(), count: 0, peers: BTreeSet::new() });
        }
        groups[place].count += 1;
        groups[place].peers.extend(line.peer());
    }
    groups.sort_by_key(|group| std::cmp::Reverse(group.count));
    groups
}

/// The words of `text` that have no digit, as an id or a time would, and that are not alone in brackets, as a thread is.
fn without_values(text: &str) -> String {
    let outside_brackets = text.split('[').map(|part| match part.split_once(']') {
        Some((name, after)) if !name.trim().contains(' ') => after,
        _ => part,
    });
    let words = outside_brackets.flat_map(|part| part.split(|c: char| !c.is_alphanumeric()));
    let words = words.filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
    let key = String::from_iter(words.flat_map(str::chars).take(MAX_COMPARED));
    // Some loggers put the whole message in brackets.
    if key.is_empty() { text.chars().filter(|c| c.is_alphabetic()).take(MAX_COMPARED).collect() } else { key }
}
