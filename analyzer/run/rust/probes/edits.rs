//! Applies changes to a text, and maps positions in the result back to the original.

use std::collections::BTreeMap;
use std::ops::Range;

use super::ValueId;

struct Edit {
    /// What it replaces in the original. An insertion has an empty range.
    replaced: Range<usize>,
    /// It has no line break.
    text: String,
    /// The value that it evaluates.
    value: Option<ValueId>,
    /// Where it begins in the result.
    start: usize,
}

/// Insertions at one offset stay in their order.
#[derive(Default)]
pub(super) struct Edits(Vec<Edit>);

/// By line, the column at which each edit ends, and by how much the line has grown up to there.
#[derive(Clone, Default)]
pub(crate) struct Columns(BTreeMap<u32, Vec<(usize, usize)>>);

impl Columns {
    /// The column that the code at a column of the edited text had. Both count from 1.
    pub(crate) fn original(&self, line: u32, column: usize) -> usize {
        let before = self.0.get(&line).and_then(|edits| edits.iter().rfind(|(end, _)| *end < column));
        column - before.map_or(0, |(_, growth)| *growth)
    }
}

impl Edits {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn insert(&mut self, offset: usize, text: impl Into<String>) {
        let text = text.into();
        if !text.is_empty() {
            self.replace(offset..offset, text);
        }
    }

    /// Puts `prefix` before the text of the edit with this position, if there is one and it is at `offset`.
    pub(super) fn prefix_insertion(&mut self, position: usize, offset: usize, prefix: &str) -> bool {
        let Some(edit) = self.0.get_mut(position).filter(|edit| edit.replaced.start == offset) else { return false };
        edit.text.insert_str(0, prefix);
        true
    }

    /// `text` must not be shorter than what it replaces.
    pub(super) fn replace(&mut self, replaced: Range<usize>, text: impl Into<String>) {
        self.0.push(Edit { replaced, text: text.into(), value: None, start: 0 });
    }

    pub(super) fn insert_value(&mut self, offset: usize, text: String, value: ValueId) {
        self.0.push(Edit { replaced: offset..offset, text, value: Some(value), start: 0 });
    }

    pub(super) fn apply(&mut self, original: &str) -> (String, Columns) {
        self.0.sort_by_key(|edit| edit.replaced.start);
        let mut result = String::new();
        let mut columns = Columns::default();
        let mut done = 0;
        let mut line = 1;
        let mut line_start = 0;
        let mut growth = 0;
        for edit in &mut self.0 {
            let kept = &original[done..edit.replaced.start];
            if let Some(last_break) = kept.rfind('\n') {
                line += kept.matches('\n').count() as u32;
                line_start = result.len() + last_break + 1;
                growth = 0;
            }
            result.push_str(kept);
            edit.start = result.len();
            result.push_str(&edit.text);
            growth += edit.text.len() - edit.replaced.len();
            columns.0.entry(line).or_default().push((result.len() - line_start, growth));
            done = edit.replaced.end;
        }
        result.push_str(&original[done..]);
        (result, columns)
    }

    /// The last edit that begins at or before an offset of the result.
    fn latest(&self, offset: usize) -> Option<&Edit> {
        self.0[..self.0.partition_point(|edit| edit.start <= offset)].last()
    }

    /// The edit whose text has this offset of the result.
    fn at(&self, offset: usize) -> Option<&Edit> {
        self.latest(offset).filter(|edit| offset < edit.start + edit.text.len())
    }

    pub(super) fn value_at(&self, offset: usize) -> Option<&ValueId> {
        self.at(offset)?.value.as_ref()
    }

    /// Where that edit is in the original.
    pub(super) fn origin_of_edit_at(&self, offset: usize) -> Option<usize> {
        Some(self.at(offset)?.replaced.start)
    }

    pub(super) fn original_offset(&self, offset: usize) -> usize {
        let Some(edit) = self.latest(offset) else { return offset };
        edit.replaced.end + offset.saturating_sub(edit.start + edit.text.len())
    }
}
