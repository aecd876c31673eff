//! A model of the recorded program's memory.
//!
//! A record shows little of a struct, and only the address of a map or slice. The model therefore has a [`Node`] for each
//! value, which all its copies share. A node starts unknown, and learns from each record of any copy: once `s.data` is read,
//! every copy of `s` is known to lead to that map. A record that contradicts a node wins over it.

use std::cell::Cell;
use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Recording, Sought};
use crate::report::values::log::{Log, Number, Record};

/// Bounds the walks through types, which a damaged file could make circular.
const MAX_NESTING: usize = 16;
/// The elements of a longer array get their nodes only when they are used.
const MAX_EXPANDED: u64 = 64;

/// The index of a node.
pub(super) type Id = usize;
/// Stands for all values that cannot have the sought one.
pub(super) const NOTHING: Id = 0;

/// What matters of a type.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// It cannot have the sought value, and cannot lead to it.
    Irrelevant,
    String,
    Signed,
    Unsigned,
    Pointer,
    Map,
    Slice,
    /// A struct or an array.
    Compound,
    Interface,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Part<'r> {
    Field(&'r str),
    Index(u64),
}

/// The type of a struct, and the hash of its fields. That covers strings and numbers, but nothing behind an address.
type Fingerprint = (u16, u64);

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

/// A variable, an allocation or an element of a slice.
#[derive(Clone, Copy)]
pub(super) struct Object {
    pub(super) of: u16,
    pub(super) node: Id,
    /// Of a local variable, its call.
    pub(super) frame: Option<Number>,
}

/// How a node got to the place where it is observed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// It was there. The model leaves out the writes of irrelevant fields, so the fingerprint of a struct may have changed.
    Memory,
    /// It was just copied. A struct with another fingerprint shows that the copy came from elsewhere.
    Transfer,
}

/// For each struct that is known to have the sought value, the paths to it and a record of it.
pub(super) type Fingerprints<'r> = FxHashMap<Fingerprint, Vec<(Vec<Part<'r>>, Number)>>;

pub(super) struct Memory<'r> {
    pub(super) recording: &'r Recording,
    pub(super) log: &'r Log,
    pub(super) sought: &'r Sought,
    /// By type.
    shapes: Vec<Shape>,
    pub(super) nodes: Vec<Node<'r>>,
    /// By address. They do not overlap.
    objects: BTreeMap<u64, Object>,
    /// By address, and then by the summary of the key.
    pub(super) maps: FxHashMap<u64, BTreeMap<u64, Entry>>,
    /// The addresses of the objects that a walk does not enter from another object.
    pub(super) roots: FxHashSet<u64>,
    /// By summary, whether a string has the sought value.
    strings: FxHashMap<u64, bool>,
    pub(super) shortened_strings: usize,
    pub(super) fingerprints: Fingerprints<'r>,
    /// The structs that did not have the sought value when they were observed, as far as was known.
    unexplained: FxHashMap<Fingerprint, Id>,
    /// Until this is set, no walk can find anything.
    pub(super) has_appeared: bool,
    /// The count of nodes that walks have visited.
    pub(super) work: Cell<u64>,
    pub(super) was_too_deep: Cell<bool>,
}

fn shapes(log: &Log, sought: &Sought) -> Vec<Shape> {
    let mut shapes = vec![Shape::Irrelevant; 1 << 16];
    // A compound is relevant if a part is, so each round adds one level of nesting.
    for _ in 0..MAX_NESTING {
        for (id, of) in log.program.types() {
            let is_relevant = |id: u16| shapes[usize::from(id)] != Shape::Irrelevant;
            let has_bytes = log.program.type_of(of.element).is_some_and(|it| it.kind == "uint8");
            shapes[usize::from(id)] = match &*of.kind {
                "string" => Shape::String,
                "map" => Shape::Map,
                "interface" => Shape::Interface,
                "ptr" if is_relevant(of.element) => Shape::Pointer,
                "slice" if is_relevant(of.element) || has_bytes => Shape::Slice,
                "array" if is_relevant(of.element) => Shape::Compound,
                "struct" if of.fields.iter().any(|field| is_relevant(field.of)) => Shape::Compound,
                "int" | "int16" | "int32" | "int64" if sought.is_number() => Shape::Signed,
                "uint" | "uint16" | "uint32" | "uint64" if sought.is_number() => Shape::Unsigned,
                _ => Shape::Irrelevant,
            };
        }
    }
    shapes
}

impl<'r> Memory<'r> {
    pub(super) fn new(recording: &'r Recording, sought: &'r Sought, fingerprints: Fingerprints<'r>) -> Memory<'r> {
        let log = &recording.replay.log;
        Memory {
            recording,
            log,
            sought,
            shapes: shapes(log, sought),
            nodes: vec![Node::Nothing],
            objects: BTreeMap::new(),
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
        self.shapes[usize::from(of)]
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

    fn known_part(&self, whole: Id, part: Part<'r>) -> Option<Id> {
        let Node::Compound { parts, .. } = &self.nodes[whole] else { return None };
        self.spend(parts.len() / 16);
        parts.iter().find(|(it, _)| *it == part).map(|(_, id)| *id)
    }

    /// The parts for a changed copy of `whole`. They are all added first, so that both learn from the same records.
    fn shared_parts(&mut self, whole: Id, of: u16) -> Vec<(Part<'r>, Id)> {
        let program = &self.log.program;
        if let Some(layout) = program.type_of(of) {
            for field in &layout.fields {
                if self.shape(field.of) != Shape::Irrelevant {
                    self.part(whole, Part::Field(&field.name));
                }
            }
            let length = layout.size.checked_div(program.size_of(layout.element)).unwrap_or(0);
            for index in 0..length.min(MAX_EXPANDED) {
                self.part(whole, Part::Index(index));
            }
        }
        let Node::Compound { parts, .. } = &self.nodes[whole] else { return Vec::new() };
        self.spend(parts.len());
        parts.clone()
    }

    /// The object that contains `address`, and its own address.
    pub(super) fn object_at(&self, address: u64) -> Option<(u64, Object)> {
        let (start, object) = self.objects.range(..=address).next_back()?;
        (address - start < self.log.program.size_of(object.of)).then_some((*start, *object))
    }

    /// The parts that lead from a value of type `outer` to one of type `inner`, each with the type that it is a part of.
    fn path(&self, mut outer: u16, mut offset: u64, inner: u16) -> Option<Vec<(u16, Part<'r>)>> {
        let program = &self.log.program;
        let mut path = Vec::new();
        while outer != inner && path.len() < MAX_NESTING {
            let layout = program.type_of(outer)?;
            if layout.kind == "array" {
                let size = program.size_of(layout.element);
                path.push((outer, Part::Index(offset.checked_div(size)?)));
                outer = layout.element;
                offset %= size;
            } else {
                let covers = |start: u64, of: u16| (start..start + program.size_of(of)).contains(&offset);
                let field = layout.fields.iter().find(|field| covers(field.offset, field.of))?;
                path.push((outer, Part::Field(&field.name)));
                outer = field.of;
                offset -= field.offset;
            }
        }
        (outer == inner && offset == 0).then_some(path)
    }

    /// The node at `address`, if there is one.
    pub(super) fn peek(&self, address: u64, of: u16) -> Option<Id> {
        let (start, object) = self.object_at(address)?;
        let path = self.path(object.of, address - start, of)?;
        path.iter().try_fold(object.node, |whole, (_, part)| self.known_part(whole, *part))
    }

    /// The node at `address`. It is added if it is new.
    pub(super) fn load(&mut self, address: u64, of: u16) -> Id {
        if let Some((start, object)) = self.object_at(address)
            && let Some(path) = self.path(object.of, address - start, of)
        {
            return path.iter().fold(object.node, |whole, (_, part)| self.part(whole, *part));
        }
        let node = self.add(Node::Unknown);
        // The parts of an object can be seen before the whole, if its creation was not recorded.
        let parts = self.take_objects(address, self.log.program.size_of(of));
        if self.object_at(address).is_none() {
            self.objects.insert(address, Object { of, node, frame: None });
        }
        if parts.is_empty() {
            return node;
        }
        for (start, part) in parts {
            if self.path(of, start - address, part.of).is_some() {
                self.store(start, part.of, part.node);
            }
        }
        self.peek(address, of).unwrap_or(node)
    }

    /// Puts `node` at `address`. Earlier copies of the object around it do not change.
    pub(super) fn store(&mut self, address: u64, of: u16, node: Id) {
        if let Some((start, object)) = self.object_at(address)
            && let Some(path) = self.path(object.of, address - start, of)
        {
            let node = self.replaced(object.node, &path, node);
            self.objects.insert(start, Object { node, ..object });
        } else {
            self.create(address, Object { of, node, frame: None });
        }
    }

    pub(super) fn create(&mut self, address: u64, object: Object) {
        self.take_objects(address, self.log.program.size_of(object.of));
        self.objects.insert(address, object);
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

    fn take_objects(&mut self, address: u64, size: u64) -> Vec<(u64, Object)> {
        let within = self.objects.range(address..address.saturating_add(size));
        let taken = Vec::from_iter(within.map(|(start, object)| (*start, *object)));
        for (start, _) in &taken {
            self.objects.remove(start);
        }
        self.spend(4 * taken.len());
        taken
    }

    /// The length of a slice, if it is known, and its known elements.
    pub(super) fn elements(&self, slice: Id) -> (Option<u64>, Vec<(u64, Id)>) {
        let (length, items) = match self.nodes[slice] {
            Node::Slice { address, length, of } => {
                let size = self.log.program.size_of(of).max(1);
                let within = self.objects.range(address..address.saturating_add(length.saturating_mul(size)));
                let own = within.filter(|(_, object)| object.of == of);
                (Some(length), own.map(|(start, object)| ((start - address) / size, object.node)).collect())
            }
            Node::List { length, ref items } => (length, items.clone()),
            _ => (None, Vec::new()),
        };
        self.spend(items.len());
        (length, items)
    }

    /// Replaces the first `length` elements at `address` by those that are known of them.
    pub(super) fn fill(&mut self, address: u64, of: u16, length: u64, items: &[(u64, Id)]) {
        let size = self.log.program.size_of(of);
        let is_in_array = self.object_at(address).is_some_and(|(_, object)| object.of != of);
        if !is_in_array {
            self.take_objects(address, length.saturating_mul(size));
        }
        for (index, node) in items.iter().filter(|(index, _)| *index < length) {
            self.store(address.saturating_add(index.saturating_mul(size)), of, *node);
        }
    }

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
            Shape::Pointer => self.observe_pointer(id, record.summary(), self.element_of(of)),
            Shape::Map => self.observe_map(id, record.summary()),
            Shape::Slice => self.observe_slice(id, record),
            Shape::Compound => self.observe_compound(id, (of, record.summary()), origin),
        }
    }

    fn element_of(&self, of: u16) -> u16 {
        self.log.program.type_of(of).map_or(0, |it| it.element)
    }

    /// Fills in an unknown node. Any other keeps its meaning for the copies that share it.
    fn settle(&mut self, id: Id, node: Node<'r>) -> Id {
        if matches!(self.nodes[id], Node::Unknown | Node::Joined(_)) {
            self.nodes[id] = node;
            return id;
        }
        self.add(node)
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
            Node::Compound { .. } | Node::Scalar { .. } if self.object_at(address).is_none() => {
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
        let of = self.element_of(record.shown_type());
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

    /// An equal struct has the value in the same fields, however it got here: through a file, a socket or a library.
    fn recognize(&mut self, id: Id, fingerprint: Fingerprint) {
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
        let program = &self.log.program;
        let Some(layout) = program.type_of(of) else { return };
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
                if is_any && program.type_of(inner).is_some_and(|it| it.name != layout.name) =>
            {
                if program.size_of(inner) > 8 {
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
