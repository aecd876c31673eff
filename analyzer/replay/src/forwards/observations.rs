//! Compares the nodes of the [`Memory`] with the records of their values, and lets them learn from those.

use super::fingerprints::Fingerprint;
use super::memory::{Id, Memory, NOTHING, Node};
use super::types::{Part, Shape};
use crate::values::log::{Number, Record};

/// How a node got to the place where it is observed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// It was there. The model leaves out the writes of irrelevant fields, so the fingerprint of a struct may have changed.
    Memory,
    /// It was just copied. A struct with another fingerprint shows that the copy came from elsewhere.
    Transfer,
}

impl Memory<'_> {
    /// Whether the string or number of `record` has the sought value.
    pub(super) fn matches(&mut self, record: Record, is_joined: bool) -> bool {
        let holds = match self.shape(record.shown_type()) {
            Shape::Signed => self.sought.equals(record.summary() as i64),
            Shape::Unsigned => self.sought.equals(record.summary()),
            Shape::String => self.string_matches(record, is_joined),
            _ => false,
        };
        self.has_appeared |= holds;
        holds
    }

    fn string_matches(&mut self, record: Record, is_joined: bool) -> bool {
        match self.strings.get(&record.summary()) {
            Some(true) => return true,
            Some(false) if !is_joined => return false,
            _ => {}
        }
        let holds = match self.recording.texts.string(record) {
            // Concatenation can put a digit next to the value.
            Ok(text) if is_joined => text.contains(self.sought.text()),
            Ok(text) => self.sought.is_in(&text),
            Err(_) if is_joined => true,
            Err(ends) => {
                self.shortened_strings += 1;
                self.sought.is_in(&ends)
            }
        };
        self.strings.insert(record.summary(), holds);
        holds
    }

    /// Compares a node with a record of its value. Returns the node, which may have learned from it, or a better one.
    pub(super) fn observe(&mut self, id: Id, number: Number, record: Record, origin: Origin) -> Id {
        let of = record.shown_type();
        match self.shape(of) {
            Shape::Irrelevant => NOTHING,
            Shape::Pointer | Shape::Map | Shape::Interface if record.summary() == 0 => NOTHING,
            Shape::Interface => id,
            Shape::String | Shape::Signed | Shape::Unsigned => self.observe_scalar(id, number, record),
            Shape::Pointer => self.observe_pointer(id, record.summary(), self.types.element(of)),
            Shape::Map => self.observe_map(id, record.summary()),
            Shape::Slice => self.observe_slice(id, record),
            Shape::Compound => self.observe_compound(id, (of, record.summary()), origin),
        }
    }

    fn observe_scalar(&mut self, id: Id, number: Number, record: Record) -> Id {
        if let Node::Scalar { record: known, .. } = self.nodes[id]
            && self.log.get(known).is_some_and(|known| known.summary() == record.summary())
        {
            return id;
        }
        let holds = self.matches(record, matches!(self.nodes[id], Node::Joined(_)));
        self.settle(id, Node::Scalar { record: number, holds })
    }

    fn observe_pointer(&mut self, id: Id, address: u64, of: u16) -> Id {
        match self.nodes[id] {
            Node::Pointer { address: known, .. } if known == address => return id,
            // An encoding has the target of a pointer in its place, and the decoder has allocated a new one.
            Node::Compound { .. } | Node::Scalar { .. } if self.objects.at(address).is_none() => {
                self.store(address, of, id);
            }
            _ => _ = self.load(address, of),
        }
        self.settle(id, Node::Pointer { address, of })
    }

    fn observe_map(&mut self, id: Id, address: u64) -> Id {
        match &self.nodes[id] {
            Node::Map { address: known } if *known == address => return id,
            Node::Entries(entries) => {
                self.maps.entry(address).or_default().extend(entries.iter().copied());
                self.nodes[id] = Node::Unknown;
            }
            _ => {}
        }
        self.settle(id, Node::Map { address })
    }

    fn observe_slice(&mut self, id: Id, record: Record) -> Id {
        let address = record.elements();
        let length = record.summary();
        let of = self.types.element(record.shown_type());
        match &self.nodes[id] {
            Node::Slice { address: start, length: known, .. } if (*start, *known) == (address, length) => return id,
            Node::List { length: known, items } if known.is_none_or(|known| known == length) => {
                self.fill(address, of, length, &items.clone());
                self.nodes[id] = Node::Unknown;
            }
            // A string is converted to bytes.
            Node::Scalar { holds: true, .. } | Node::Joined(_) if self.shape(of) == Shape::Irrelevant => {
                self.fill(address, of, length, &[(0, id)]);
                return self.add(Node::Slice { address, length, of });
            }
            _ => {}
        }
        self.settle(id, Node::Slice { address, length, of })
    }

    fn observe_compound(&mut self, id: Id, seen: Fingerprint, origin: Origin) -> Id {
        let fingerprint = Some(seen);
        let id = match &mut self.nodes[id] {
            Node::Compound { fingerprint: known, .. } if *known == fingerprint => return id,
            Node::Compound { fingerprint: known @ None, .. } => {
                *known = fingerprint;
                id
            }
            // A conversion changes only the type.
            Node::Compound { fingerprint: Some((_, hash)), .. } if origin == Origin::Memory || *hash == seen.1 => {
                let parts = self.shared_parts(id, seen.0);
                self.add(Node::Compound { parts, fingerprint })
            }
            // The literal of an array.
            Node::List { items, .. } => {
                let parts = items.iter().map(|(index, item)| (Part::Index(*index), *item)).collect();
                self.add(Node::Compound { parts, fingerprint })
            }
            _ => self.settle(id, Node::Compound { parts: Vec::new(), fingerprint }),
        };
        self.recognize(id, seen);
        id
    }
}
