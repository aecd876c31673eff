//! A run as relational tables, for `peerscope export`, the Python package and your own analyses.
//!
//! Pick a [`Table`], select its columns, and scan the rows into a [`Sink`]. Only the selected columns are computed.
//!
//! ```
//! use peerscope_analyzer::Facts;
//! use peerscope_analyzer::tables::{self, Cell, Input, Sink};
//!
//! struct Total(i64);
//!
//! impl Sink for Total {
//!     fn cell(&mut self, _position: usize, cell: Cell<'_>) {
//!         if let Cell::Int(ns) = cell {
//!             self.0 += ns;
//!         }
//!     }
//! }
//!
//! let trace = peerscope_analyzer::testing::trace_from_jsonl(
//!     r#"{"ts":10,"task":1,"kind":"rpc.send","rpc":1,"method":"Get"}
//!        {"ts":35,"task":1,"kind":"rpc.return","rpc":1}"#,
//! );
//! let (facts, mut total) = (Facts::new(&trace, &[]), Total(0));
//! tables::find("rpcs")?.select(&["latency_ns"])?.scan(&Input::new(&facts), &mut total)?;
//! assert_eq!(total.0, 25);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod declare;
mod network;
mod raft;
mod run;
mod story;
mod sync;
#[cfg(test)]
mod tests;

use std::{fmt, io};

use peerscope_detect::facts::Facts;
use peerscope_trace::model::EventId;

use self::declare::Output;
use peerscope_report::settings::Settings;

/// All tables.
pub fn all() -> &'static [Table] {
    &[
        run::EVENTS,
        network::RPCS,
        network::MESSAGES,
        sync::HOLDS,
        sync::WAITS,
        sync::TASKS,
        raft::ROLES,
        raft::STATES,
        raft::ENTRIES,
        network::OPERATIONS,
        run::TESTS,
        run::FINDINGS,
        story::STORY,
    ]
}

/// The columns that every table starts with.
pub fn common_columns() -> &'static [Column] {
    declare::COMMON
}

/// The table called `name`.
///
/// # Errors
/// If there is no such table.
pub fn find(name: &str) -> Result<&'static Table, UnknownName> {
    Ok(&all()[position("table", name, all().iter().map(|table| table.name))?])
}

fn position(what: &str, name: &str, known: impl Iterator<Item = &'static str>) -> Result<usize, UnknownName> {
    let known: Vec<_> = known.collect();
    let unknown = || UnknownName(format!("unknown {what} `{name}`: expected one of {}", known.join(", ")));
    known.iter().position(|known| *known == name).ok_or_else(unknown)
}

/// A table or column does not exist. The message lists those that do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownName(String);

impl fmt::Display for UnknownName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl std::error::Error for UnknownName {}

/// The declaration of a table.
#[derive(Debug)]
pub struct Table {
    /// The name in `--table` and in SQL.
    pub name: &'static str,
    /// What a row is, in Markdown.
    pub doc: &'static str,
    /// The [common columns](common_columns), then the table's own.
    pub columns: &'static [Column],
    scan: fn(&Input<'_, '_>, &[usize], &mut Output<'_>) -> io::Result<()>,
}

impl Table {
    /// Selects these columns, in this order.
    ///
    /// # Errors
    /// If the table has no such column.
    pub fn select(&'static self, names: &[impl AsRef<str>]) -> Result<Projection, UnknownName> {
        let index = |name: &str| position("column", name, self.columns.iter().map(|column| column.name));
        Ok(Projection {
            table: self,
            indexes: names.iter().map(|name| index(name.as_ref())).collect::<Result<_, _>>()?,
        })
    }

    /// Selects all columns.
    pub fn select_all(&'static self) -> Projection {
        Projection { table: self, indexes: (0..self.columns.len()).collect() }
    }
}

/// The declaration of a column. Every column can be null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Column {
    /// The name, which needs no quotes in SQL.
    pub name: &'static str,
    /// The meaning, in Markdown.
    pub doc: &'static str,
    /// The type and unit.
    pub ty: Type,
}

/// The type and unit of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    /// A [`Cell::Bool`].
    Bool,
    /// A [`Cell::Int`]: a count, term or index.
    Int,
    /// A [`Cell::Int`]: nanoseconds.
    Nanos,
    /// A [`Cell::Int`]: the number of an [event](EventId) in its run.
    Event,
    /// A [`Cell::Text`].
    Text,
    /// A [`Cell::Text`] that contains a JSON value.
    Json,
}

/// One value of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cell<'a> {
    /// Not recorded, or not applicable.
    Null,
    /// A Boolean.
    Bool(bool),
    /// An integer. Larger recorded values become [`i64::MAX`].
    Int(i64),
    /// Text as it was recorded, not escaped.
    Text(&'a str),
}

/// Receives rows, one cell at a time.
pub trait Sink {
    /// Takes the current row's cell for the selected column at `position`. Positions arrive in order, from 0.
    fn cell(&mut self, position: usize, cell: Cell<'_>);

    /// Completes the current row.
    ///
    /// # Errors
    /// An error stops the scan.
    fn end_row(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The run that rows are computed from.
#[derive(Clone, Copy)]
pub struct Input<'a, 't> {
    facts: &'a Facts<'t>,
    settings: Option<&'a Settings>,
    keeps: &'a dyn Fn(EventId) -> bool,
}

impl<'a, 't> Input<'a, 't> {
    /// A run with default settings.
    pub fn new(facts: &'a Facts<'t>) -> Self {
        Input { facts, settings: None, keeps: &|_| true }
    }

    /// Selects the detectors and thresholds for `findings`. Apply [`Settings::complete`] to the trace first.
    #[must_use]
    pub fn with_settings(self, settings: &'a Settings) -> Self {
        Input { settings: Some(settings), ..self }
    }

    /// Selects the rows for whose column `event` this function holds.
    #[must_use]
    pub fn keeping(self, keeps: &'a dyn Fn(EventId) -> bool) -> Self {
        Input { keeps, ..self }
    }
}

/// Selected columns of a table.
#[derive(Clone, Debug)]
pub struct Projection {
    table: &'static Table,
    indexes: Vec<usize>,
}

impl Projection {
    /// The selected columns.
    pub fn columns(&self) -> impl ExactSizeIterator<Item = &'static Column> {
        self.indexes.iter().map(|index| &self.table.columns[*index])
    }

    /// Passes all rows of one run to `sink`, ordered by `event`. Findings and stories have the order of the report.
    ///
    /// # Errors
    /// The first error of `sink`.
    pub fn scan(&self, input: &Input<'_, '_>, sink: &mut dyn Sink) -> io::Result<()> {
        (self.table.scan)(input, &self.indexes, &mut Output::new(input.facts.trace(), sink))
    }
}
