//! Concatenates the strings of the [`Memory`]. An entry of a map has no record of its new value until it is read.

use std::borrow::Cow;

use super::memory::{Id, Memory, Node};

const UNKNOWN: &str = "…";

impl Memory<'_> {
    /// The concatenation of `strings`. It has the sought value if one of them has, or if two of them make it together.
    pub(super) fn join(&mut self, strings: &[Id]) -> Id {
        let mut holds = false;
        let mut joined = String::new();
        for id in strings {
            let text = self.string(*id);
            holds |= self.holds_directly(*id) || self.sought.is_across(&joined, &text);
            joined += &text;
        }
        self.spend(joined.len() / 16);
        if !holds {
            return self.add(Node::Ends(self.sought.ends_of(joined)));
        }
        // This text stays in memory.
        self.spend(joined.len());
        self.has_appeared = true;
        self.add(Node::Joined(joined))
    }

    fn string(&self, id: Id) -> Cow<'_, str> {
        match &self.nodes[id] {
            Node::Joined(text) | Node::Ends(text) => text.into(),
            Node::Scalar { record, .. } => match self.log.get(*record) {
                Some(record) => self.recording.texts.string(record).unwrap_or_else(Into::into),
                None => UNKNOWN.into(),
            },
            _ => UNKNOWN.into(),
        }
    }
}
