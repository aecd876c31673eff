//! The static side of a detailed replay: the program's statements, the data flow of their expressions, and its types.
//!
//! The Go rewriter (`go/rewrite/values.go`) writes the first two as JSON, and the runtime lists the types that it meets.
//! A target names something that a statement can change: `name@position` is a variable, `Type.field` a field, and
//! `chan Type` any channel of that type.

use rustc_hash::FxHashMap;
use serde::Deserialize;

/// Statements and operands are numbered from 1.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Program {
    statements: Vec<Statement>,
    operands: Vec<Operand>,
    /// The names of constants, by their values.
    enumerations: Vec<FxHashMap<i64, String>>,
    #[serde(skip)]
    types: FxHashMap<u16, Type>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Statement {
    pub(crate) src: String,
    pub(crate) function: String,
    /// The type of the method's receiver.
    pub(crate) receiver: String,
    pub(crate) kind: StatementKind,
    /// Whether it enters a declared function, and not a literal.
    #[serde(rename = "declaration")]
    pub(crate) is_declaration: bool,
    /// The branches on which it depends, from the outermost.
    pub(crate) guards: Vec<Guard>,
    /// Its condition, its results, the values that it sends, or a call that is the whole statement.
    pub(crate) flows: Vec<Flow>,
    pub(crate) calls: Vec<Flow>,
    /// The channels that it sends on or receives from.
    pub(crate) channels: Vec<Flow>,
    /// The variables, fields and types of channels that it can change.
    pub(crate) targets: Vec<String>,
    /// The types of channels from which it receives.
    pub(crate) awaits: Vec<String>,
    /// Of a round, the statement that begins its loop.
    #[serde(rename = "loop")]
    pub(crate) start: u32,
    /// Of a round, the statements that leave its loop.
    pub(crate) exits: Vec<u32>,
    /// Of a case with conditions, their operands. The step of its switch evaluates them.
    pub(crate) tests: Vec<u32>,
    /// The first operand in those conditions. The last one is the last of `tests`.
    #[serde(rename = "tested")]
    pub(crate) first_tested: u32,
}

#[derive(Clone, Copy, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StatementKind {
    Enter,
    If,
    Switch,
    Case,
    Loop,
    Round,
    Return,
    Exit,
    #[default]
    Simple,
}

/// The outcome of a condition is 0 or 1. That of a switch, select or loop is the statement that runs next.
#[derive(Clone, Copy, Deserialize, PartialEq, Eq)]
pub(crate) struct Guard {
    pub(crate) statement: u32,
    pub(crate) outcome: u32,
    /// Whether any outcome but this one is needed.
    #[serde(default)]
    pub(crate) avoided: bool,
}

/// An expression whose value is recorded.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Operand {
    /// Empty for a new object, and for a part of a condition.
    pub(crate) text: String,
    /// Of a write, the value that it stores.
    pub(crate) flow: Option<Flow>,
    /// Whether the write creates a variable.
    pub(crate) defines: bool,
    /// Whether it is the new value of a map's entry. That has no address, so its record is a read.
    #[serde(rename = "assigned")]
    pub(crate) is_assigned: bool,
    /// The enumeration that its values are of, from 1.
    enumeration: usize,
}

/// Where the value of an expression comes from.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Flow {
    pub(crate) kind: FlowKind,
    pub(crate) operand: u32,
    /// The operand of an index, a key, a lower bound, or the slice that is appended to.
    pub(crate) key: u32,
    /// The operand of an upper bound.
    pub(crate) end: u32,
    /// Of a load, whether the expression is the address of what it names.
    pub(crate) address: bool,
    /// The number of a parameter or a result. The receiver is parameter 0.
    pub(crate) index: usize,
    /// The function that is called, or `+` for the concatenation of strings.
    pub(crate) name: String,
    /// The fields of a literal, or those that a load passes, with `[]` for an index.
    pub(crate) names: Vec<String>,
    /// Of a literal on several lines, the `file:line` of each field.
    pub(crate) lines: Vec<String>,
    pub(crate) target: String,
    pub(crate) parts: Vec<Flow>,
}

#[derive(Clone, Copy, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub(crate) enum FlowKind {
    #[default]
    Constant,
    Zero,
    Deleted,
    Parameter,
    Receive,
    /// The value of its part.
    Same,
    /// Read from memory. Its parts are the pointer or slice through which it is reached, and its index.
    Load,
    /// Its parts are a map and a key.
    Entry,
    /// A field of a value that has no address.
    Field,
    /// Its parts are a slice and its bounds.
    Slice,
    /// A struct.
    Literal,
    /// A slice or map.
    Elements,
    /// The variable of a loop over a slice.
    Element,
    /// A variable of a loop over a map.
    Member,
    Compute,
    And,
    Or,
    Length,
    /// Its parts are the receiver and the arguments.
    Call,
    /// What a call of uninstrumented code stored through an argument. Its parts are those of the call.
    Output,
    Append,
    Concatenate,
}

#[derive(Default)]
pub(crate) struct Type {
    /// As in Go's `reflect`.
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) size: u64,
    /// What a pointer or slice points to, or the element of an array.
    pub(crate) element: u16,
    pub(crate) fields: Vec<Field>,
}

pub(crate) struct Field {
    pub(crate) name: String,
    pub(crate) offset: u64,
    pub(crate) of: u16,
}

impl Program {
    /// Each line of `types` has an ID, a kind, a size and an element, then each field's name, offset and type.
    /// The name of the type follows a tab.
    pub(crate) fn parse(statements: &[u8], types: &str) -> Result<Program, String> {
        let mut program: Program = serde_json::from_slice(statements).map_err(|error| error.to_string())?;
        let parse = |line: &str| {
            let (line, name) = line.split_once('\t').unwrap_or((line, ""));
            let words = Vec::from_iter(line.split(' '));
            let ([id, kind, size, element], rest) = words.split_first_chunk()?;
            let field = |it: &[&str]| {
                Some(Field { name: it[0].into(), offset: it[1].parse::<u32>().ok()?.into(), of: it[2].parse().ok()? })
            };
            let (size, fields) = (size.parse::<u32>().ok()?.into(), rest.chunks_exact(3).map_while(field).collect());
            Some((
                id.parse().ok()?,
                Type { kind: (*kind).into(), name: name.into(), size, element: element.parse().ok()?, fields },
            ))
        };
        program.types = types.lines().filter_map(parse).collect();
        Ok(program)
    }

    pub(crate) fn statement(&self, id: u32) -> Option<&Statement> {
        self.statements.get((id as usize).checked_sub(1)?)
    }

    pub(crate) fn statements(&self) -> impl Iterator<Item = (u32, &Statement)> {
        (1..).zip(&self.statements)
    }

    pub(crate) fn operands(&self) -> &[Operand] {
        &self.operands
    }

    pub(crate) fn types(&self) -> impl Iterator<Item = (u16, &Type)> {
        self.types.iter().map(|(id, it)| (*id, it))
    }

    /// If statement `id` is in a function literal, returns the statement that has the literal.
    pub(crate) fn creator_of_literal(&self, id: u32) -> Option<u32> {
        let outer = self.statement(id)?.function.strip_suffix(".func")?;
        (1..id).rev().find(|earlier| self.statement(*earlier).is_some_and(|it| it.function == outer))
    }

    pub(crate) fn operand(&self, id: u32) -> Option<&Operand> {
        self.operands.get((id as usize).checked_sub(1)?)
    }

    /// The constant that `value` stands for in this operand.
    pub(crate) fn constant(&self, operand: u32, value: u64) -> Option<&String> {
        self.enumerations.get(self.operand(operand)?.enumeration.checked_sub(1)?)?.get(&(value as i64))
    }

    pub(crate) fn type_of(&self, id: u16) -> Option<&Type> {
        self.types.get(&id)
    }

    pub(crate) fn size_of(&self, id: u16) -> u64 {
        self.type_of(id).map_or(0, |it| it.size)
    }
}

impl Statement {
    /// The folder of its file.
    pub(crate) fn package(&self) -> &str {
        self.src.rsplit_once('/').map_or("", |(folder, _)| folder)
    }

    /// Whether it can send on a channel.
    pub(crate) fn sends(&self) -> bool {
        self.targets.iter().any(|target| target.starts_with("chan "))
    }

    /// Whether it asks package `time` for the current time.
    pub(crate) fn reads_clock(&self) -> bool {
        self.call(&["Now", "Since", "Until"]).is_some()
    }

    /// All expressions that it evaluates, except the values that it stores.
    pub(crate) fn expressions(&self) -> impl Iterator<Item = &Flow> {
        self.flows.iter().chain(&self.calls).chain(&self.channels)
    }

    /// Whether `target` is a field of its method's receiver.
    pub(crate) fn owns(&self, target: &str) -> bool {
        target.rsplit_once('.').is_some_and(|(owner, _)| owner == self.receiver) && !target.contains(' ')
    }

    /// Its call of a function with one of these names.
    pub(crate) fn call(&self, names: &[&str]) -> Option<&Flow> {
        self.calls.iter().find(|call| names.contains(&&*call.name))
    }
}

/// The name of a field without its type.
pub(super) fn field_name(target: &str) -> &str {
    target.rsplit('.').next().unwrap_or(target)
}
