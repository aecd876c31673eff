//! A model of the recorded program's memory.
//!
//! A record shows little of a struct, and only the address of a map or slice. The model therefore has a [`Node`] for each
//! value, which all its copies share. A node starts unknown, and learns from each record of any copy: once `s.data` is read,
//! every copy of `s` is known to lead to that map. A record that contradicts a node wins over it.

use std::cell::Cell;
use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::fingerprints::{Fingerprint, Fingerprints};
use super::objects::{Object, Objects};
use super::types::{Part, Shape, Types};
use super::{Recording, Sought};
use crate::values::log::{Log, Number};

/// The elements of a longer array get their nodes only when they are used.
const MAX_EXPANDED: u64 = 64;

/// The index of a node.
pub(super) type Id = usize;
/// Stands for all values that cannot have the sought one.
pub(super) const NOTHING: Id = 0;

#[derive(Clone, Copy)]
pub(super) struct Entry {
    /// A record of the key.
    pub(super) key: Number,
    /// Whether the key is known to be in the map, and has the sought value.
    pub(super) key_holds: bool,
    pub(super) value: Id,
}

#[derive(Clone)]
pub(super) enum Node<'r> {
    Nothing,
    Unknown,
    /// A concatenation with the sought value that has no record yet. `…` stands for its unknown parts.
    Joined(String),
    /// A concatenation that lacks the sought value and has no record yet. Only its ends are kept, since a further one can
    /// complete the value there.
    Ends(String),
    Scalar {
        record: Number,
        holds: bool,
    },
    Compound {
        parts: Vec<(Part<'r>, Id)>,
        fingerprint: Option<Fingerprint>,
    },
    Pointer {
        address: u64,
        of: u16,
    },
    Map {
        address: u64,
    },
    Slice {
        address: u64,
        length: u64,
        of: u16,
    },
    /// A map whose address is not known yet.
    Entries(Vec<(u64, Entry)>),
    /// A slice whose address is not known yet, with those elements that are.
    List {
        length: Option<u64>,
        items: Vec<(u64, Id)>,
    },
    /// The values that an encoder wrote. This is the first element of their slice of bytes.
    Encoded(Vec<Id>),
}

pub(super) struct Memory<'r> {
    pub(super) recording: &'r Recording,
    pub(super) log: &'r Log,
    pub(super) sought: &'r Sought,
    pub(super) types: Types<'r>,
    pub(super) nodes: Vec<Node<'r>>,
    pub(super) objects: Objects,
    /// By address, and then by the summary of the key.
    pub(super) maps: FxHashMap<u64, BTreeMap<u64, Entry>>,
    /// The addresses of the objects that a walk does not enter from another object.
    pub(super) roots: FxHashSet<u64>,
    /// By summary, whether a string has the sought value.
    pub(super) strings: FxHashMap<u64, bool>,
    pub(super) shortened_strings: usize,
    pub(super) fingerprints: Fingerprints<'r>,
    /// The structs that did not have the sought value when they were observed, as far as was known.
    pub(super) unexplained: FxHashMap<Fingerprint, Id>,
    /// Until this is set, no walk can find anything.
    pub(super) has_appeared: bool,
    /// The count of nodes that walks have visited.
    pub(super) work: Cell<u64>,
    pub(super) was_too_deep: Cell<bool>,
}

impl<'r> Memory<'r> {
    pub(super) fn new(recording: &'r Recording, sought: &'r Sought, fingerprints: Fingerprints<'r>) -> Memory<'r> {
        let log = &recording.replay.log;
        Memory {
            recording,
            log,
            sought,
            types: Types::new(&log.program, sought),
            nodes: vec![Node::Nothing],
            objects: Objects::default(),
            maps: FxHashMap::default(),
            roots: FxHashSet::default(),
            strings: FxHashMap::default(),
            shortened_strings: 0,
            fingerprints,
            unexplained: FxHashMap::default(),
            has_appeared: false,
            work: Cell::new(0),
            was_too_deep: Cell::new(false),
        }
    }

    pub(super) fn shape(&self, of: u16) -> Shape {
        self.types.shape(of)
    }

    pub(super) fn add(&mut self, node: Node<'r>) -> Id {
        self.nodes.push(node);
        self.nodes.len() - 1
    }

    pub(super) fn spend(&self, work: usize) {
        self.work.set(self.work.get() + work as u64);
    }

    /// The node of a part of `whole`. It is added if it is new.
    pub(super) fn part(&mut self, whole: Id, part: Part<'r>) -> Id {
        if let Some(known) = self.known_part(whole, part) {
            return known;
        }
        let new = self.add(Node::Unknown);
        match &mut self.nodes[whole] {
            Node::Compound { parts, .. } => parts.push((part, new)),
            node @ Node::Unknown => *node = Node::Compound { parts: vec![(part, new)], fingerprint: None },
            _ => {}
        }
        new
    }

    pub(super) fn known_part(&self, whole: Id, part: Part<'r>) -> Option<Id> {
        let Node::Compound { parts, .. } = &self.nodes[whole] else { return None };
        self.spend(parts.len() / 16);
        parts.iter().find(|(it, _)| *it == part).map(|(_, id)| *id)
    }

    /// The parts for a changed copy of `whole`. They are all added first, so that both learn from the same records.
    pub(super) fn shared_parts(&mut self, whole: Id, of: u16) -> Vec<(Part<'r>, Id)> {
        if let Some(layout) = self.types.layout(of) {
            for field in &layout.fields {
                if self.shape(field.of) != Shape::Irrelevant {
                    self.part(whole, Part::Field(&field.name));
                }
            }
            let length = layout.size.checked_div(self.types.size(layout.element)).unwrap_or(0);
            for index in 0..length.min(MAX_EXPANDED) {
                self.part(whole, Part::Index(index));
            }
        }
        let Node::Compound { parts, .. } = &self.nodes[whole] else { return Vec::new() };
        self.spend(parts.len());
        parts.clone()
    }

    /// The node at `address`, if there is one.
    pub(super) fn peek(&self, address: u64, of: u16) -> Option<Id> {
        let object = self.objects.at(address)?;
        let path = self.types.path(object.of, address - object.start, of)?;
        path.iter().try_fold(object.node, |whole, (_, part)| self.known_part(whole, *part))
    }

    /// The node at `address`. It is added if it is new.
    pub(super) fn load(&mut self, address: u64, of: u16) -> Id {
        self.load_from(self.objects.at(address), address, of)
    }

    /// As [`Memory::load`], for a caller that has looked up the object `around` that address.
    pub(super) fn load_from(&mut self, around: Option<Object>, address: u64, of: u16) -> Id {
        if let Some(object) = around
            && let Some(path) = self.types.path(object.of, address - object.start, of)
        {
            return path.iter().fold(object.node, |whole, (_, part)| self.part(whole, *part));
        }
        let node = self.add(Node::Unknown);
        // The parts of an object can be seen before the whole, if its creation was not recorded.
        let parts = self.take_objects(address, self.types.size(of));
        if self.objects.at(address).is_none() {
            self.create(address, of, node, None);
        }
        if parts.is_empty() {
            return node;
        }
        for part in parts {
            if self.types.path(of, part.start - address, part.of).is_some() {
                self.store(part.start, part.of, part.node);
            }
        }
        self.peek(address, of).unwrap_or(node)
    }

    /// Puts `node` at `address`. Earlier copies of the object around it do not change.
    pub(super) fn store(&mut self, address: u64, of: u16, node: Id) {
        if let Some(object) = self.objects.at(address)
            && let Some(path) = self.types.path(object.of, address - object.start, of)
        {
            let node = self.replaced(object.node, &path, node);
            self.objects.insert(Object { node, ..object });
        } else {
            self.create(address, of, node, None);
        }
    }

    /// Puts a new object at `start`. `frame` is the call of a local variable.
    pub(super) fn create(&mut self, start: u64, of: u16, node: Id, frame: Option<Number>) {
        let size = self.types.size(of);
        self.take_objects(start, size);
        self.objects.insert(Object { start, end: start.saturating_add(size), of, node, frame });
    }

    fn replaced(&mut self, whole: Id, path: &[(u16, Part<'r>)], new: Id) -> Id {
        let Some(((of, part), rest)) = path.split_first() else { return new };
        let old = self.part(whole, *part);
        let changed = self.replaced(old, rest, new);
        let mut parts = self.shared_parts(whole, *of);
        match parts.iter_mut().find(|(it, _)| it == part) {
            Some((_, id)) => *id = changed,
            None => parts.push((*part, changed)),
        }
        self.add(Node::Compound { parts, fingerprint: None })
    }

    fn take_objects(&mut self, address: u64, size: u64) -> Vec<Object> {
        let taken = self.objects.take(address..address.saturating_add(size));
        self.spend(4 * taken.len());
        taken
    }

    /// The length of a slice, if it is known, and its known elements.
    pub(super) fn elements(&self, slice: Id) -> (Option<u64>, Vec<(u64, Id)>) {
        let (length, items) = match self.nodes[slice] {
            Node::Slice { address, length, of } => {
                let size = self.types.size(of).max(1);
                let within = self.objects.within(address..address.saturating_add(length.saturating_mul(size)));
                let own = within.iter().filter(|object| object.of == of);
                (Some(length), own.map(|object| ((object.start - address) / size, object.node)).collect())
            }
            Node::List { length, ref items } => (length, items.clone()),
            _ => (None, Vec::new()),
        };
        self.spend(items.len());
        (length, items)
    }

    /// Replaces the first `length` elements at `address` by those that are known of them.
    pub(super) fn fill(&mut self, address: u64, of: u16, length: u64, items: &[(u64, Id)]) {
        let size = self.types.size(of);
        let is_in_array = self.objects.at(address).is_some_and(|object| object.of != of);
        if !is_in_array {
            self.take_objects(address, length.saturating_mul(size));
        }
        for (index, node) in items.iter().filter(|(index, _)| *index < length) {
            self.store(address.saturating_add(index.saturating_mul(size)), of, *node);
        }
    }

    /// Fills in an unknown node. Any other keeps its meaning for the copies that share it.
    pub(super) fn settle(&mut self, id: Id, node: Node<'r>) -> Id {
        if matches!(self.nodes[id], Node::Unknown | Node::Joined(_) | Node::Ends(_)) {
            self.nodes[id] = node;
            return id;
        }
        self.add(node)
    }
}
