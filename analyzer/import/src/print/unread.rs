//! Counts the lines of a log that have no peer, no time, or fields that were not read, and keeps one of each to show.

use crate::output::Output;
use crate::record::Record;
use crate::syntax::trailing;
use crate::text::has_byte;

/// How many characters of a line are shown.
const MAX_SHOWN: usize = 50;

#[derive(Default)]
struct Count {
    lines: u64,
    /// The number and the start of the first.
    example: Option<(u64, String)>,
}

impl Count {
    fn add(&mut self, record: &Record<'_>, out: &Output) {
        self.lines += 1;
        self.example.get_or_insert_with(|| {
            let mut text: String = record.message.chars().take(MAX_SHOWN).collect();
            if text.len() < record.message.len() {
                text.push('…');
            }
            (out.line(), text.replace('\t', " "))
        });
    }
}

fn has_unread_fields(record: &Record<'_>) -> bool {
    let has_more_pairs = has_byte(record.prose(), b'=');
    // The text of spans precedes the message, and has been read.
    if !has_more_pairs || !record.context.is_empty() {
        return false;
    }
    // Without a level, one pair such as `term=2` is just how a message is worded.
    let resembles_fields = record.level.is_some() || trailing::split(&record.message).1.len() > 1;
    resembles_fields && trailing::has_unread_pair(record.prose(), &record.fields)
}

#[derive(Default)]
pub(crate) struct Unread {
    lines: u64,
    without_peer: Count,
    without_time: Count,
    with_unread_fields: Count,
}

impl Unread {
    pub(crate) fn count(&mut self, record: &Record<'_>, has_peer: bool, has_time: bool, out: &Output) {
        self.lines += 1;
        if !has_peer {
            self.without_peer.add(record, out);
        }
        if !has_time {
            self.without_time.add(record, out);
        }
        if has_unread_fields(record) {
            self.with_unread_fields.add(record, out);
        }
    }

    /// Adds the note. The output of tests need not have any peers or times.
    pub(crate) fn report(&self, is_test_output: bool, out: &mut Output) {
        let counts = [
            (&self.without_peer, "no peer"),
            (&self.without_time, "no time"),
            (&self.with_unread_fields, "a `key=value` that is kept as text"),
        ];
        let mut parts = Vec::new();
        for (count, what) in counts {
            let Some((line, text)) = &count.example else { continue };
            if is_test_output && count.lines == self.lines {
                continue;
            }
            let verb = if count.lines == 1 { "has" } else { "have" };
            parts.push(format!("{} {verb} {what} (line {line}: `{text}`)", count.lines));
        }
        if !parts.is_empty() {
            let noun = if self.lines == 1 { "line" } else { "lines" };
            out.note(format!("of {} {noun}, {}", self.lines, parts.join("; ")));
        }
    }
}
