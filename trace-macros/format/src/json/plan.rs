//! Works out how to convert the fields of a parsed JSON line into a binary record.
//!
//! The conversion depends only on the line's *signature*: its event kind, and the names and types of its fields. So a
//! [`Plan`] is computed once for each signature and reused for all lines that have it.

use std::collections::HashSet;

use super::scan::{Line, Raw};
use super::trouble::Troubles;
use crate::shape::{Encoding, Field, Shape, fits};
use crate::value::{FieldType, ValueRef};
use crate::varint::Cursor;
use crate::vocabulary::{Common, Kind};
use crate::wire::{ImageBuilder, Strings};

/// The steps that convert each line with a given signature to a record.
pub(super) struct Plan {
    pub(super) kind: Option<Kind>,
    /// The shape of their records.
    pub(super) shape: u32,
    /// The alternative shape, for a record whose strings do not fit in the string table.
    pub(super) inline_shape: Option<u32>,
    /// What to do with each field; `None` if their values are taken as they are.
    pub(super) steps: Option<Box<[Step]>>,
    /// The type mismatches to report to [`Troubles`] for each line.
    pub(super) unexpected: Box<[u32]>,
}

/// What to do with the value of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Skip it, because the same key occurs again later.
    Skip,
    /// Copy it unchanged.
    Copy,
    /// Put the text into the string table.
    Intern,
    /// Parse the string as a number.
    Number,
    /// Parse the string as a negative number.
    Negative,
    /// Parse the numeric strings in this list of ids, id sets or log entries.
    Ids(FieldType),
}

impl Plan {
    /// Makes the plan for lines like `line`. If it `interns`, their strings go into the string table.
    pub(super) fn new(line: &Line, interns: bool, builder: &mut ImageBuilder, troubles: &mut Troubles) -> Plan {
        let kind_name = line.kind().unwrap_or_default();
        let kind = Kind::from_name(kind_name);
        let raw: Vec<(&str, Raw)> = line.fields().collect();
        let mut seen = HashSet::new();
        let mut last: Vec<bool> = raw.iter().rev().map(|(name, _)| seen.insert(*name)).collect();
        last.reverse();

        let (mut fields, mut inline_fields) = (Vec::new(), Vec::new());
        let (mut steps, mut unexpected) = (Vec::new(), Vec::new());
        for (&(name, raw), last) in raw.iter().zip(last) {
            if !last {
                steps.push(Step::Skip);
                continue;
            }
            let (owner, ty) = expected(kind, name);
            let step = match step(raw, ty.unwrap_or(FieldType::Any)) {
                Step::Intern if !interns => Step::Copy,
                step => step,
            };
            let is_untyped = matches!(
                (kind, name),
                (Some(Kind::Apply), "digest")
                    | (Some(Kind::ReplyUsed | Kind::Role), "inferred")
                    | (Some(Kind::Vote), "unchanged")
            );
            if !is_untyped && ty.is_none_or(|ty| !sample_fits(raw, step, ty)) {
                unexpected.push(troubles.unexpected(owner, name));
            }
            let encoding = encoding(raw, step);
            let inline = if step == Step::Intern { Encoding::Any } else { encoding.clone() };
            fields.push(Field { name: name.into(), encoding });
            inline_fields.push(Field { name: name.into(), encoding: inline });
            steps.push(step);
        }
        let mut define = |fields: Vec<Field>| builder.shape(&Shape { kind: kind_name.into(), fields: fields.into() });
        let inline_shape = steps.contains(&Step::Intern).then(|| define(inline_fields));
        let shape = define(fields);
        let steps = steps.iter().any(|step| *step != Step::Copy).then(|| steps.into());
        Plan { kind, shape, inline_shape, steps, unexpected: unexpected.into() }
    }
}

/// Returns the element type of a list (`name` is `None`) or map of type `ty`.
pub(super) fn element_type(ty: FieldType, name: Option<&str>) -> FieldType {
    match (ty, name) {
        (FieldType::Ids, None) => FieldType::Id,
        (FieldType::IdSets, None) => FieldType::Ids,
        // An entry is a map, but has no `FieldType` of its own.
        (FieldType::Entries, None) => FieldType::Entries,
        (FieldType::Entries, Some("digest")) => FieldType::Id,
        (FieldType::Entries, Some("term")) => FieldType::Term,
        _ => FieldType::Any,
    }
}

/// Returns the owner of the field `name`, for messages, and its expected type. The type is `None` if no value is valid.
fn expected(kind: Option<Kind>, name: &str) -> (&'static str, Option<FieldType>) {
    let own = kind.and_then(|kind| Some((kind.name(), kind.fields().iter().find(|info| info.name == name)?)));
    let common = || Common::ALL.iter().find(|(_, info)| info.name == name);
    if let Some((kind, info)) = own {
        (kind, Some(info.ty))
    } else if let Some((_, info)) = common() {
        (EVENTS, Some(info.ty))
    } else if matches!(name, "ts" | "test" | "cluster" | "peer" | "inc" | "term" | "task") {
        // The value is invalid for the envelope, or it would not be among the ordinary fields.
        (EVENTS, None)
    } else {
        (EVENTS, Some(FieldType::Any))
    }
}

/// How messages name the owner of a field that events of any kind may have.
const EVENTS: &str = "the events";

fn step(raw: Raw, ty: FieldType) -> Step {
    use FieldType::{Count, Entries, Id, IdSets, Ids, Index, Nanos, Term, Text};
    match (raw, ty) {
        (Raw::NumberText, Id | Count | Term | Index | Nanos) => Step::Number,
        (Raw::NegativeText, Id) => Step::Negative,
        (Raw::Text | Raw::NumberText | Raw::NegativeText, Text) => Step::Intern,
        (Raw::List, Ids | IdSets | Entries) => Step::Ids(ty),
        _ => Step::Copy,
    }
}

fn encoding(raw: Raw, step: Step) -> Encoding {
    match step {
        Step::Intern => Encoding::TextRef,
        Step::Number => Encoding::U64,
        Step::Negative => Encoding::I64,
        _ => raw.encoding(),
    }
}

/// Whether values of this type are valid for `ty`. It calls [`fits`] on a sample value.
fn sample_fits(raw: Raw, step: Step, ty: FieldType) -> bool {
    let strings = Strings::default();
    let list = |tag: &'static [u8; 2]| ValueRef::decode(&mut Cursor::new(tag), &strings).unwrap_or(ValueRef::Null);
    let sample = match (step, raw) {
        (Step::Number, _) | (_, Raw::U64) => ValueRef::U64(0),
        (_, Raw::BigU64) => ValueRef::U64(u64::MAX),
        (Step::Negative, _) | (_, Raw::I64) => ValueRef::I64(-1),
        (_, Raw::Null) => ValueRef::Null,
        (_, Raw::Bool) => ValueRef::Bool(false),
        (_, Raw::F64) => ValueRef::F64(0.5),
        (_, Raw::Text) => ValueRef::Text("a"),
        (_, Raw::NumberText) => ValueRef::Text("0"),
        (_, Raw::NegativeText) => ValueRef::Text("-1"),
        (_, Raw::List) => list(&[8, 0]),
        (_, Raw::Map) => list(&[9, 0]),
    };
    fits(sample, ty)
}
