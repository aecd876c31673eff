//! Recognizes a struct with the sought value by its hash, where the model has not seen how it got there.

use rustc_hash::FxHashMap;

use super::memory::{Id, Memory, Node};
use super::types::{MAX_NESTING, Part, Shape};
use crate::values::log::Number;

/// The type of a struct, and the hash of its fields. That covers strings and numbers, but nothing behind an address.
pub(super) type Fingerprint = (u16, u64);

/// For each struct that is known to have the sought value, the paths to it and a record of it.
pub(super) type Fingerprints<'r> = FxHashMap<Fingerprint, Vec<(Vec<Part<'r>>, Number)>>;

impl<'r> Memory<'r> {
    /// An equal struct has the value in the same fields, however it got here: through a file, a socket or a library.
    pub(super) fn recognize(&mut self, id: Id, fingerprint: Fingerprint) {
        for (path, record) in self.fingerprints.get(&fingerprint).cloned().unwrap_or_default() {
            let leaf = path.iter().fold(id, |whole, part| self.part(whole, *part));
            self.settle(leaf, Node::Scalar { record, holds: true });
            self.has_appeared = true;
        }
        if !self.learn(id, fingerprint) {
            self.unexplained.entry(fingerprint).or_insert(id);
        }
    }

    /// Notes the fields in which a struct has the sought value. Returns whether there are any.
    fn learn(&mut self, id: Id, fingerprint: Fingerprint) -> bool {
        let mut found = Vec::new();
        if self.has_appeared {
            self.hashed_hits(id, fingerprint.0, &mut Vec::new(), &mut found);
        }
        let has_hits = !found.is_empty();
        if has_hits {
            self.fingerprints.insert(fingerprint, found);
        }
        has_hits
    }

    /// Finds the sought value in those fields of a struct that its fingerprint covers.
    fn hashed_hits(&self, id: Id, of: u16, path: &mut Vec<Part<'r>>, found: &mut Vec<(Vec<Part<'r>>, Number)>) {
        let Some(layout) = self.types.layout(of) else { return };
        if path.len() >= MAX_NESTING {
            return;
        }
        let is_any = layout.name == "interface {}";
        match self.nodes[id] {
            Node::Scalar { record, holds: true } => {
                if is_any || matches!(self.shape(of), Shape::String | Shape::Signed | Shape::Unsigned) {
                    found.push((path.clone(), record));
                }
            }
            // The runtime does not hash a struct of one word inside an interface.
            Node::Compound { fingerprint: Some((inner, _)), .. }
                if is_any && self.types.layout(inner).is_some_and(|it| it.name != layout.name) =>
            {
                if self.types.size(inner) > 8 {
                    self.hashed_hits(id, inner, path, found);
                }
            }
            _ => {
                for field in &layout.fields {
                    if let Some(part) = self.known_part(id, Part::Field(&field.name)) {
                        path.push(Part::Field(&field.name));
                        self.hashed_hits(part, field.of, path, found);
                        path.pop();
                    }
                }
            }
        }
    }

    /// Whether a struct was copied before it was known to have the sought value. That happens if it got the value from a
    /// constant or a socket. A second pass with the same `fingerprints` then sees those copies.
    pub(super) fn has_learned_late(&mut self) -> bool {
        let mut has_learned = false;
        for (fingerprint, id) in std::mem::take(&mut self.unexplained) {
            has_learned |= self.fingerprints.contains_key(&fingerprint) || self.learn(id, fingerprint);
        }
        has_learned
    }
}
