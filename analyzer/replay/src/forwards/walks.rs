//! Walks through everything that a node of the [`Memory`] leads to: to find the sought value, or to copy it as gob does.

use std::fmt::Write;

use rustc_hash::FxHashSet;

use super::memory::{Entry, Id, Memory, NOTHING, Node};
use super::types::{Part, Shape};
use crate::values::log::Number;

/// Only a linked structure is nested more deeply.
const MAX_DEPTH: usize = 200;

/// A place with the sought value.
#[derive(PartialEq, Eq)]
pub(super) struct Hit {
    /// From the start of the walk, such as `[3].Command.Value`.
    pub(super) path: String,
    /// The string or number there. A key and encoded bytes have `NOTHING`.
    pub(super) leaf: Id,
}

#[derive(Clone, Copy)]
enum Turn<'r> {
    Part(Part<'r>),
    Key(Number),
}

#[derive(Default)]
struct Walk<'r> {
    path: Vec<Turn<'r>>,
    /// The pointers and maps that were followed.
    visited: FxHashSet<(u64, u16)>,
    hits: Vec<Hit>,
}

impl<'r> Memory<'r> {
    /// The places with the sought value that `id` leads to.
    pub(super) fn hits(&self, id: Id) -> Vec<Hit> {
        let mut walk = Walk::default();
        if self.has_appeared {
            self.visit(id, &mut walk, 0);
        }
        walk.hits
    }

    /// As [`Memory::hits`], for one entry of a map.
    pub(super) fn hits_of_entry(&self, entry: Entry) -> Vec<Hit> {
        let mut hits = self.hits(entry.value);
        if entry.key_holds && hits.is_empty() {
            hits.push(Hit { path: " (as a key)".into(), leaf: NOTHING });
        }
        hits
    }

    /// Whether the sought value is in `id` itself, and not behind an address.
    pub(super) fn holds_directly(&self, id: Id) -> bool {
        self.has_appeared && self.holds_within(id, 0)
    }

    fn holds_within(&self, id: Id, depth: usize) -> bool {
        self.spend(1);
        match &self.nodes[id] {
            Node::Scalar { holds, .. } => *holds,
            Node::Joined(_) => true,
            Node::Compound { parts, .. } if depth < MAX_DEPTH && !self.is_exhausted() => {
                parts.iter().any(|(_, part)| self.holds_within(*part, depth + 1))
            }
            _ => false,
        }
    }

    /// Whether the walks have taken so long that the analysis must stop.
    pub(super) fn is_exhausted(&self) -> bool {
        const MAX_WORK: u64 = 300_000_000;
        const MAX_NODES: usize = 12_000_000;
        self.work.get() > MAX_WORK || self.nodes.len() > MAX_NODES
    }

    fn may_enter(&self, depth: usize) -> bool {
        self.spend(1);
        if depth > MAX_DEPTH {
            self.was_too_deep.set(true);
        }
        depth <= MAX_DEPTH && !self.is_exhausted()
    }

    fn visit(&self, id: Id, walk: &mut Walk<'r>, depth: usize) {
        if !self.may_enter(depth) {
            return;
        }
        match &self.nodes[id] {
            Node::Nothing | Node::Unknown | Node::Ends(_) | Node::Scalar { holds: false, .. } => {}
            Node::Scalar { holds: true, .. } | Node::Joined(_) => self.note(walk, "", id),
            Node::Compound { parts, .. } => {
                for (part, inner) in parts {
                    self.visit_part(Turn::Part(*part), *inner, walk, depth);
                }
            }
            Node::Pointer { address, of } => {
                if !self.roots.contains(address)
                    && walk.visited.insert((*address, *of))
                    && let Some(target) = self.peek(*address, *of)
                {
                    self.visit(target, walk, depth + 1);
                }
            }
            Node::Map { address } => {
                if walk.visited.insert((*address, 0)) {
                    for entry in self.maps.get(address).into_iter().flat_map(|entries| entries.values()) {
                        self.visit_entry(*entry, walk, depth);
                    }
                }
            }
            Node::Entries(entries) => {
                for (_, entry) in entries {
                    self.visit_entry(*entry, walk, depth);
                }
            }
            Node::Slice { .. } | Node::List { .. } => {
                let has_bytes = matches!(self.nodes[id], Node::Slice { of, .. } if self.shape(of) == Shape::Irrelevant);
                for (index, item) in self.elements(id).1 {
                    if has_bytes || matches!(self.nodes[item], Node::Encoded(_)) {
                        self.visit(item, walk, depth + 1);
                    } else {
                        self.visit_part(Turn::Part(Part::Index(index)), item, walk, depth);
                    }
                }
            }
            Node::Encoded(values) => {
                let mut inner = Walk::default();
                for value in values {
                    self.visit(*value, &mut inner, depth + 1);
                }
                if !inner.hits.is_empty() {
                    self.note(walk, " (encoded)", NOTHING);
                }
            }
        }
    }

    fn visit_part(&self, turn: Turn<'r>, id: Id, walk: &mut Walk<'r>, depth: usize) {
        walk.path.push(turn);
        self.visit(id, walk, depth + 1);
        walk.path.pop();
    }

    fn visit_entry(&self, entry: Entry, walk: &mut Walk<'r>, depth: usize) {
        let known = walk.hits.len();
        walk.path.push(Turn::Key(entry.key));
        self.visit(entry.value, walk, depth + 1);
        if entry.key_holds && walk.hits.len() == known {
            self.note(walk, " (as a key)", NOTHING);
        }
        walk.path.pop();
    }

    fn note(&self, walk: &mut Walk<'r>, suffix: &str, leaf: Id) {
        let mut path = String::new();
        for turn in &walk.path {
            _ = match turn {
                Turn::Part(Part::Field(name)) => write!(path, ".{name}"),
                Turn::Part(Part::Index(index)) => write!(path, "[{index}]"),
                Turn::Key(key) => write!(path, "[{}]", self.key_text(*key)),
            };
        }
        self.spend(path.len());
        walk.hits.push(Hit { path: path + suffix, leaf });
    }

    pub(super) fn key_text(&self, key: Number) -> String {
        let fields = self.log.get(key).and_then(|record| self.recording.texts.key(record));
        fields.map(str::to_owned).or_else(|| self.text(key)).unwrap_or_else(|| "…".into())
    }

    /// The string or number of a node.
    pub(super) fn text_of(&self, id: Id) -> Option<String> {
        match &self.nodes[id] {
            Node::Scalar { record, .. } => self.text(*record),
            Node::Joined(text) => Some(self.sought.quote(text)),
            _ => None,
        }
    }

    /// The value of a record, unless that is only an address or a hash.
    pub(super) fn text(&self, number: Number) -> Option<String> {
        let record = self.log.get(number)?;
        if self.shape(record.shown_type()) == Shape::String
            && let Ok(text) = self.recording.texts.string(record)
        {
            return Some(self.sought.quote(&text));
        }
        self.recording.replay.plain_text(record)
    }

    /// What an encoder keeps of `id`: a copy without addresses and without unexported fields.
    pub(super) fn encoded(&mut self, id: Id) -> Id {
        if self.has_appeared { self.copy(id, 0) } else { NOTHING }
    }

    fn copy(&mut self, id: Id, depth: usize) -> Id {
        if !self.may_enter(depth) {
            return NOTHING;
        }
        let node = match self.nodes[id].clone() {
            Node::Nothing | Node::Scalar { .. } | Node::Encoded(_) => return id,
            node @ (Node::Unknown | Node::Joined(_) | Node::Ends(_)) => node,
            Node::Compound { mut parts, fingerprint } => {
                parts.retain(|(part, _)| !matches!(part, Part::Field(name) if !name.starts_with(char::is_uppercase)));
                for (_, inner) in &mut parts {
                    *inner = self.copy(*inner, depth + 1);
                }
                Node::Compound { parts, fingerprint }
            }
            Node::Pointer { address, of } => {
                let Some(target) = self.peek(address, of) else { return self.add(Node::Unknown) };
                let copy = self.copy(target, depth + 1);
                // An irrelevant field may have changed since the target was last read as a whole.
                if let Node::Compound { fingerprint, .. } = &mut self.nodes[copy] {
                    *fingerprint = None;
                }
                return copy;
            }
            Node::Map { address } => {
                let entries = self.maps.get(&address).into_iter().flatten().map(|(key, entry)| (*key, *entry));
                self.copy_entries(entries.collect(), depth)
            }
            Node::Entries(entries) => self.copy_entries(entries, depth),
            Node::Slice { .. } | Node::List { .. } => {
                let (length, mut items) = self.elements(id);
                // A Raft encodes its whole log at each change, and nearly all of that is of no interest.
                items.retain(|(_, item)| matches!(self.nodes[*item], Node::Encoded(_)) || !self.hits(*item).is_empty());
                for (_, item) in &mut items {
                    *item = self.copy(*item, depth + 1);
                }
                Node::List { length, items }
            }
        };
        self.add(node)
    }

    fn copy_entries(&mut self, mut entries: Vec<(u64, Entry)>, depth: usize) -> Node<'r> {
        // A decoder adds to an existing map, so an entry without the value can replace one with it.
        for (_, entry) in &mut entries {
            entry.value = self.copy(entry.value, depth + 1);
        }
        self.spend(8 * entries.len());
        Node::Entries(entries)
    }
}
