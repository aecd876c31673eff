//! Imports logs with vector clocks, as GoVector writes them and ShiViz reads them.
//!
//! Each host is a peer. Where a clock has advanced for another host, the line has received a message, and the clock shows
//! which line sent it. A log may list one host after the other, so nothing is written before all of it is read.

#[cfg(test)]
mod tests;
mod writer;

use self::writer::Writer;
use crate::format::{Format, Parser};
use crate::output::Output;
use crate::vector_clocks::entries;
use crate::vector_clocks::logs::Joined;

pub(crate) const FORMAT: Format = Format {
    name: "vector-clocks",
    description: "logs with vector clocks (ShiViz, GoVector)",
    recognizes: entries::recognizes,
    parser: || Box::new(Clocks::default()),
};

/// The most text that is held in memory.
const MAX_TEXT: usize = 128 << 20;

#[derive(Default)]
struct Clocks {
    text: String,
}

impl Parser for Clocks {
    fn line(&mut self, line: &str, out: &mut Output) {
        if self.text.len() > MAX_TEXT {
            return out.skip(&format!("only the first {} MiB of a log with vector clocks are read", MAX_TEXT >> 20));
        }
        self.text.push_str(line);
        self.text.push('\n');
    }

    fn finish(&mut self, out: &mut Output) {
        let logs = std::mem::take(&mut out.origin.clock_logs);
        match logs.find(&out.origin.path) {
            Some((joined, file)) => write(joined, file, out),
            None => write(&logs.join_after(&self.text), 0, out),
        }
    }
}

/// Writes the entries of one of the files that are `joined`.
fn write(joined: &Joined, file: usize, out: &mut Output) {
    let Joined { entries, graph, files } = joined;
    for problem in &files[file].problems {
        out.gap(problem);
    }
    let mut order: Vec<usize> = files[file].entries.clone().collect();
    order.sort_by_key(|&at| (graph.times[at], graph.ranks[at]));
    let mut writer = Writer::default();
    for at in order {
        writer.write(graph, entries, at, out);
    }
    writer.matches.report(out);

    let mut note = "peers, order and messages are those of the vector clocks".to_owned();
    if entries.iter().any(|entry| entry.has_clock && entry.time.is_none()) {
        note.push_str("; the log has no times, so each step is shown as 1 ms");
    }
    if entries.iter().any(|entry| entry.life > 1) {
        note.push_str("; a host whose clock starts again is taken to have restarted");
    }
    if writer.has_guessed_terms {
        note.push_str("; guessed terms from the text");
    }
    if graph.lacks_senders {
        note.push_str("; some messages are not shown because their sends are missing: pass the logs of all hosts");
    }
    out.note(note);
}
