//! Reads the answer of `peerscope lines`: how often each line of a file ran.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::Noted;
use crate::data::words::names;
use crate::input::source::SourceFile;

#[derive(Deserialize)]
struct Printed {
    lines: Vec<PrintedLine>,
    notes: Vec<String>,
}

#[derive(Deserialize)]
struct PrintedLine {
    line: usize,
    source: String,
    /// One for each column. The viewer asks for a single column.
    counts: Option<Vec<usize>>,
}

/// The number of executions of each line that has a statement.
pub(crate) struct Counts {
    by_line: BTreeMap<usize, usize>,
    notes: Vec<String>,
}

impl Counts {
    /// Takes the counts of those lines that have the same text in `file`. Any other count would be beside the wrong code.
    pub(super) fn parse(json: &[u8], file: &SourceFile) -> Result<Counts, String> {
        let printed: Printed = serde_json::from_slice(json).map_err(|error| super::unreadable("lines", &error))?;
        let mut notes = super::escaped(&printed.notes);
        let mut by_line = BTreeMap::new();
        let mut changed = 0;
        for line in printed.lines {
            let Some(&count) = line.counts.as_ref().and_then(|counts| counts.first()) else { continue };
            if file.has_text(line.line, &line.source) {
                by_line.insert(line.line, count);
            } else {
                changed += 1;
            }
        }
        if changed > 0 {
            notes.push(format!(
                "no count for {}; press F5 to read the file again",
                names::count(changed, "changed line")
            ));
        }
        Ok(Counts { by_line, notes })
    }

    pub(crate) fn of(&self, line: usize) -> Option<usize> {
        self.by_line.get(&line).copied()
    }
}

impl Noted for Counts {
    fn notes(&self) -> &[String] {
        &self.notes
    }
}
