//! Writes rows as CSV (RFC 4180, with LF line endings) or JSON Lines.

use std::io::{self, Write};

use crate::tables::{Cell, Column, Projection, Sink, Type};
use peerscope_report::report::escape::{Escaped, is_unsafe};
use peerscope_report::report::write_json;

#[derive(Clone, Copy, Default, PartialEq, clap::ValueEnum)]
pub(super) enum Format {
    #[default]
    Csv,
    Jsonl,
}

pub(super) struct Writer<'a> {
    out: &'a mut dyn Write,
    format: Format,
    columns: Vec<&'static Column>,
    needs_header: bool,
    /// The current row, with a comma after each cell.
    line: Vec<u8>,
    /// The length of the part of `line` that all rows of a run share.
    prefix: usize,
}

impl<'a> Writer<'a> {
    pub(super) fn new(out: &'a mut dyn Write, format: Format, projection: &Projection) -> Self {
        let columns = projection.columns().collect();
        Writer { out, format, columns, needs_header: format == Format::Csv, line: Vec::new(), prefix: 0 }
    }

    /// Starts the rows of a run. Either all runs have a name or none has.
    pub(super) fn begin_run(&mut self, name: Option<&str>) -> io::Result<()> {
        if std::mem::take(&mut self.needs_header) {
            let names = name.map(|_| "run").into_iter().chain(self.columns.iter().map(|column| column.name));
            writeln!(self.out, "{}", names.collect::<Vec<_>>().join(","))?;
        }
        self.line = if self.format == Format::Jsonl { b"{".into() } else { Vec::new() };
        if let Some(name) = name {
            self.put("run", Type::Text, Cell::Text(name))?;
        }
        self.prefix = self.line.len();
        Ok(())
    }

    fn put(&mut self, name: &str, ty: Type, cell: Cell<'_>) -> io::Result<()> {
        let line = &mut self.line;
        if self.format == Format::Jsonl {
            ["\"", name, "\":"].iter().for_each(|part| line.extend(part.as_bytes()));
        }
        match (cell, self.format) {
            (Cell::Bool(flag), _) => write!(line, "{flag}")?,
            (Cell::Int(number), _) => serde_json::to_writer(&mut *line, &number)?,
            (Cell::Text(text), Format::Csv) => csv_text(line, text)?,
            (Cell::Text(json), Format::Jsonl) if ty == Type::Json => line.extend(json.as_bytes()),
            (Cell::Text(text), Format::Jsonl) => {
                write_json(line, &text)?;
                // Remove the line feed.
                line.pop();
            }
            (_, Format::Jsonl) => line.extend(b"null"),
            (_, Format::Csv) => {}
        }
        line.write_all(b",")
    }
}

impl Sink for Writer<'_> {
    fn cell(&mut self, position: usize, cell: Cell<'_>) {
        let column = self.columns[position];
        // Writing to a `Vec` cannot fail.
        let _ = self.put(column.name, column.ty, cell);
    }

    fn end_row(&mut self) -> io::Result<()> {
        let cells = self.line.strip_suffix(b",").unwrap_or_default();
        // CSV readers skip blank lines.
        self.out.write_all(if cells.is_empty() { b"\"\"" } else { cells })?;
        self.line.truncate(self.prefix);
        self.out.write_all(if self.format == Format::Jsonl { b"}\n" } else { b"\n" })
    }
}

/// Writes text so that neither a spreadsheet nor a terminal interprets it.
fn csv_text(line: &mut Vec<u8>, text: &str) -> io::Result<()> {
    let is_negative =
        text.strip_prefix('-').is_some_and(|rest| rest.bytes().all(|it| it.is_ascii_digit() || it == b'.'));
    let is_formula = !is_negative && text.trim_start().starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    let is_plain = |byte| matches!(byte, b' '..=b'~') && !matches!(byte, b',' | b';' | b'"');
    if !is_formula && !text.is_empty() && text.bytes().all(is_plain) {
        return line.write_all(text.as_bytes());
    }
    line.write_all(if is_formula { b"\"'" } else { b"\"" })?;
    for character in text.chars() {
        match character {
            '"' => line.extend(b"\"\""),
            ' '..='~' | '\n' | '\t' => line.push(character as u8),
            _ if is_unsafe(character) => write!(line, "{}", Escaped(character))?,
            _ => write!(line, "{character}")?,
        }
    }
    line.write_all(b"\"")
}
