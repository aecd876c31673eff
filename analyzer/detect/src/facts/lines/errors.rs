//! Groups the lines of level `error` by their text.

use std::collections::BTreeSet;

use peerscope_import::IS_CONTINUED;
use peerscope_trace::model::{EventId, PeerId, Trace};
use rustc_hash::FxHashMap;

use super::{lines, prose, text};

/// How much of a text decides its group.
const MAX_COMPARED: usize = 120;

/// The lines whose texts differ only in their numbers and fields.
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
        let place = *places.entry(without_values(prose(line, &text))).or_insert(groups.len());
        if place == groups.len() {
            groups.push(ErrorLines { first: line.id(), text: text.into(), count: 0, peers: BTreeSet::new() });
        }
        groups[place].count += 1;
        groups[place].peers.extend(line.peer());
    }
    groups.sort_by_key(|group| std::cmp::Reverse(group.count));
    groups
}

/// The words of `text` that have no digit, such as an id, an address or a time would.
fn without_values(text: &str) -> String {
    let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
    words.flat_map(str::chars).take(MAX_COMPARED).collect()
}
