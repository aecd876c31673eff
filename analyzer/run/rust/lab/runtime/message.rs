//! Reads the fields of a message from its derived `Debug` output.

use std::fmt::{self, Debug, Write};

use super::protocol::ITEM_SEPARATOR;

const MAX_VALUE: usize = 80;

/// Returns `name: value` for each field. A list becomes `[LENGTH]`, and a list of numbers `[LENGTH bytes]`.
pub fn fields(message: &dyn Debug) -> String {
    let mut summary = Summary::default();
    let _ = write!(summary, "{message:?}");
    summary.end_field();
    summary.fields.join(&ITEM_SEPARATOR.to_string())
}

#[derive(Default)]
struct Summary {
    fields: Vec<String>,
    field: String,
    /// The number of open brackets of any kind, and its value inside the message's own braces.
    depth: usize,
    field_depth: Option<usize>,
    list: Option<List>,
    is_quoted: bool,
    is_escaped: bool,
}

struct List {
    depth: usize,
    length: usize,
    has_numbers: bool,
}

impl Summary {
    fn end_field(&mut self) {
        let field = std::mem::take(&mut self.field);
        if !field.trim().is_empty() {
            self.fields.push(field.trim().into());
        }
    }

    fn add(&mut self, letter: char) {
        let is_syntax = !self.is_quoted;
        self.is_quoted ^= letter == '"' && !self.is_escaped;
        self.is_escaped = letter == '\\' && !self.is_escaped;
        let (syntax, outer) = (if is_syntax { letter } else { ' ' }, self.depth);
        match syntax {
            '{' | '[' | '(' => self.depth += 1,
            '}' | ']' | ')' => self.depth = self.depth.saturating_sub(1),
            _ => {}
        }
        match (&mut self.list, syntax) {
            (Some(list), _) if self.depth < list.depth => {
                let _ = write!(self.field, "[{}{}]", list.length, if list.has_numbers { " bytes" } else { "" });
                self.list = None;
            }
            (Some(list), _) if list.length == 0 => (list.length, list.has_numbers) = (1, letter.is_ascii_digit()),
            (Some(list), _) => list.length += usize::from(syntax == ',' && outer == list.depth),
            (None, '[') => self.list = Some(List { depth: self.depth, length: 0, has_numbers: false }),
            (None, '{') if self.field_depth.is_none() => {
                self.field_depth = Some(self.depth);
                self.end_field();
            }
            (None, ',' | '}') if Some(outer) == self.field_depth => self.end_field(),
            (None, _) if self.field.len() < MAX_VALUE && Some(outer) >= self.field_depth => self.field.push(letter),
            (None, _) => {}
        }
    }
}

impl Write for Summary {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.chars().for_each(|letter| self.add(letter));
        Ok(())
    }
}
