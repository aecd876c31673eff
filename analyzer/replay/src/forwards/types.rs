//! Tables of the recorded program's types, which nearly every record needs.

use super::Sought;
use crate::values::program::{Program, Type};

/// Bounds the walks through types, which a damaged file could make circular.
pub(super) const MAX_NESTING: usize = 16;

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

/// Each table is indexed by the ID of a type.
pub(super) struct Types<'r> {
    layouts: Vec<Option<&'r Type>>,
    shapes: Vec<Shape>,
}

fn shapes(program: &Program, sought: &Sought) -> Vec<Shape> {
    let mut shapes = vec![Shape::Irrelevant; 1 << 16];
    // A compound is relevant if a part is, so each round adds one level of nesting.
    for _ in 0..MAX_NESTING {
        for (id, of) in program.types() {
            let is_relevant = |id: u16| shapes[usize::from(id)] != Shape::Irrelevant;
            let has_bytes = program.type_of(of.element).is_some_and(|it| it.kind == "uint8");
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

impl<'r> Types<'r> {
    pub(super) fn new(program: &'r Program, sought: &Sought) -> Types<'r> {
        let mut layouts = vec![None; 1 << 16];
        for (id, layout) in program.types() {
            layouts[usize::from(id)] = Some(layout);
        }
        Types { layouts, shapes: shapes(program, sought) }
    }

    pub(super) fn shape(&self, of: u16) -> Shape {
        self.shapes[usize::from(of)]
    }

    pub(super) fn layout(&self, of: u16) -> Option<&'r Type> {
        self.layouts[usize::from(of)]
    }

    pub(super) fn size(&self, of: u16) -> u64 {
        self.layout(of).map_or(0, |layout| layout.size)
    }

    pub(super) fn element(&self, of: u16) -> u16 {
        self.layout(of).map_or(0, |layout| layout.element)
    }

    /// The parts that lead from a value of type `outer` to one of type `inner`, each with the type that it is a part of.
    pub(super) fn path(&self, mut outer: u16, mut offset: u64, inner: u16) -> Option<Vec<(u16, Part<'r>)>> {
        let mut path = Vec::new();
        while outer != inner && path.len() < MAX_NESTING {
            let layout = self.layout(outer)?;
            if layout.kind == "array" {
                let size = self.size(layout.element);
                path.push((outer, Part::Index(offset.checked_div(size)?)));
                outer = layout.element;
                offset %= size;
            } else {
                let covers = |start: u64, of: u16| (start..start + self.size(of)).contains(&offset);
                let field = layout.fields.iter().find(|field| covers(field.offset, field.of))?;
                path.push((outer, Part::Field(&field.name)));
                outer = field.of;
                offset -= field.offset;
            }
        }
        (outer == inner && offset == 0).then_some(path)
    }
}
