//! Edits the text of a Rust file, so that it reports which of its lines run, and the values at some of them.
//!
//! Every line keeps its number. The result calls `analyzer/run/rust/scheduler/tools/probe.rs`, and
//! `analyzer/run/design/rust-simulator.md` explains the design. Nothing here touches a file.

mod debug;
mod edits;
mod expression;
mod macros;
mod operands;
#[cfg(test)]
mod tests;
mod walk;

use std::collections::BTreeSet;
use std::ops::Range;

pub(crate) use self::edits::Columns;
use self::edits::Edits;
pub(crate) use self::expression::Expression;

/// The crate that the edits call. Without `::` before it, the path works in every edition.
const RUNTIME: &str = "peerscope_probe";

/// What to record in one file.
#[derive(Clone, Default)]
pub struct Wanted {
    pub(crate) counts_entries: bool,
    pub(crate) counts_statements: bool,
    /// The lines at which values are recorded.
    pub lines: BTreeSet<u32>,
    /// What to evaluate there. If there is none, each line shows its operands.
    pub expressions: Vec<Expression>,
    /// Whether its structs and enums get a `Debug`, if they lack one.
    pub(crate) adds_debug: bool,
    /// If the text is the copy of a lab, the [`places`] of the user's own code. The other code gets no sites.
    pub(crate) own_places: Option<BTreeSet<(u32, Kind)>>,
    pub(crate) fallbacks: Fallbacks,
}

/// The edits that the compiler has rejected.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Fallbacks {
    /// The values that show only the name of their type.
    pub(crate) without_debug: BTreeSet<ValueId>,
    pub(crate) dropped_operands: BTreeSet<ValueId>,
    /// The offsets at which the types end that get no `Debug`.
    pub(crate) types: BTreeSet<usize>,
    /// The first lines of the functions that have sites only where the user has asked for values.
    pub functions: BTreeSet<u32>,
}

/// A line, and the name of a value there.
pub(crate) type ValueId = (u32, String);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Entry,
    /// The first statement, condition or arm on a line.
    Statement,
    /// The start of the body of a `for`, or the guard of an arm. It follows the site of the loop or the arm itself.
    Round,
}

/// A place whose executions are recorded.
#[derive(Clone, Debug)]
pub struct Site {
    pub line: u32,
    pub kind: Kind,
    /// Such as `Raft::apply`.
    pub function: String,
    /// The names of its values, if the user has asked about it.
    pub values: Option<Vec<String>>,
}

#[derive(Clone)]
pub(crate) struct Function {
    pub name: String,
    pub(crate) first_line: u32,
    pub(crate) last_line: u32,
    /// The compiler can evaluate it, so it must not call the runtime.
    pub(crate) is_const: bool,
    bytes: Range<usize>,
}

pub(crate) struct Edited {
    pub text: String,
    /// In the order of their numbers.
    pub sites: Vec<Site>,
    /// An outer one precedes those in it.
    pub functions: Vec<Function>,
    pub columns: Columns,
    /// The offsets in the original at which the types end that have got a `Debug`.
    pub(crate) types: BTreeSet<usize>,
    /// Whether the arguments of a macro have grown.
    pub(crate) has_edited_macro: bool,
    edits: Edits,
}

/// Edits `text`, whose sites are numbered from `first_site`. The error is one of syntax.
pub(crate) fn edit(text: &str, wanted: &Wanted, first_site: u32) -> Result<Edited, String> {
    let text = text.trim_start_matches('\u{feff}');
    let syntax: syn::File =
        syn::parse_str(text).map_err(|error| format!("line {}: {error}", error.span().start().line))?;
    Ok(walk::file(text, &syntax, wanted, first_site))
}

/// The lines and kinds of all sites that `text` can have.
pub(crate) fn places(text: &str) -> BTreeSet<(u32, Kind)> {
    let wanted = Wanted { counts_statements: true, ..Wanted::default() };
    let sites = edit(text, &wanted, 0).map(|edited| edited.sites).unwrap_or_default();
    sites.iter().map(|site| (site.line, site.kind)).collect()
}

impl Edited {
    /// The value whose code is at this offset of the edited text.
    pub(crate) fn value_at(&self, offset: usize) -> Option<&ValueId> {
        self.edits.value_at(offset)
    }

    /// The one of [`Edited::types`] whose `Debug` is at this offset of the edited text.
    pub(crate) fn type_at(&self, offset: usize) -> Option<usize> {
        self.edits.origin_of_edit_at(offset).filter(|end| self.types.contains(end))
    }

    /// The innermost function at this offset of the edited text.
    pub(crate) fn function_at(&self, offset: usize) -> Option<&Function> {
        let original = self.edits.original_offset(offset);
        self.functions.iter().rfind(|function| function.bytes.contains(&original))
    }

    /// The values of all sites.
    pub(crate) fn values(&self) -> impl Iterator<Item = ValueId> {
        self.sites.iter().flat_map(|site| site.values.iter().flatten().map(|name| (site.line, name.clone())))
    }
}
