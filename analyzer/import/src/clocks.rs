//! Imports logs with vector clocks, as GoVector writes them and ShiViz reads them.
//!
//! Each host is a peer. Where a clock has advanced for another host, the line has received a message, and the clock shows
//! which line sent it. A log may list one host after the other, so nothing is written before all of it is read.

mod entries;
#[cfg(test)]
mod tests;
mod writer;

use std::collections::HashMap;

use self::entries::Entry;
use self::writer::Writer;
use crate::format::{Format, Parser};
use crate::output::Output;

pub(crate) const FORMAT: Format = Format {
    name: "vector-clocks",
    description: "logs with vector clocks (ShiViz, GoVector)",
    recognizes: entries::recognizes,
    parser: || Box::new(Clocks::default()),
};

/// The most text that is held in memory.
const MAX_TEXT: usize = 128 << 20;
/// The nanoseconds between a line without a timestamp and the latest line that precedes it.
const STEP: u64 = 1_000_000;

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
        let (mut entries, problems) = entries::parse(&self.text);
        for problem in problems {
            out.gap(problem);
        }
        let own = entries.len();
        for other in &out.origin.other_clock_logs {
            entries.extend(entries::parse(other).0);
        }
        let graph = Graph::new(&entries);
        let mut order: Vec<usize> = (0..own).collect();
        order.sort_by_key(|&at| (graph.times[at], entries[at].depth()));
        let mut writer = Writer::default();
        for at in order {
            writer.write(&graph, &entries, at, out);
        }
        writer.matches.report(out);
        let mut note = "peers, order and messages are those of the vector clocks".to_owned();
        if entries.iter().any(|entry| entry.time.is_none()) {
            note.push_str("; the log has no times, so each step is shown as 1 ms");
        }
        if writer.has_guessed_terms {
            note.push_str("; guessed terms from the text");
        }
        if graph.lacks_senders {
            note.push_str("; some messages are not shown because their sends are missing: pass the logs of all hosts");
        }
        out.note(note);
    }
}

/// The messages between the entries, and a time for each that is not before any of its causes.
struct Graph {
    senders: Vec<Vec<usize>>,
    receivers: Vec<Vec<usize>>,
    times: Vec<u64>,
    lacks_senders: bool,
}

impl Graph {
    fn new(entries: &[Entry]) -> Self {
        let mut graph = Graph {
            senders: vec![Vec::new(); entries.len()],
            receivers: vec![Vec::new(); entries.len()],
            times: vec![0; entries.len()],
            lacks_senders: false,
        };
        let mut order: Vec<usize> = (0..entries.len()).collect();
        order.sort_by_key(|&at| (entries[at].execution, entries[at].depth()));
        // Both hold only entries that already have a time, so contradictory clocks cannot make a cycle.
        let mut by_tick: HashMap<(u64, &str, u64), usize> = HashMap::new();
        let mut latest: HashMap<(u64, &str), usize> = HashMap::new();
        for at in order {
            let entry = &entries[at];
            let previous = latest.insert((entry.execution, &entry.host), at);
            let mut causes = Vec::new();
            for (host, &tick) in &entry.clock {
                let known = previous.map_or(0, |previous| entries[previous].tick_of(host));
                if *host != entry.host && tick > known {
                    causes.push((host, tick, by_tick.get(&(entry.execution, host.as_str(), tick)).copied()));
                }
            }
            for &(host, tick, cause) in &causes {
                // A host also learns of others through the clock of the one that sent the message.
                let knows = |other: usize| Some(other) != cause && entries[other].tick_of(host) >= tick;
                if causes.iter().filter_map(|(_, _, other)| *other).any(knows) {
                    continue;
                }
                match cause {
                    Some(sender) => {
                        graph.senders[at].push(sender);
                        graph.receivers[sender].push(at);
                    }
                    None => graph.lacks_senders = true,
                }
            }
            let earliest = graph.senders[at].iter().chain(&previous).map(|&cause| graph.times[cause]).max();
            graph.times[at] = match entry.time {
                Some(time) => time.max(earliest.unwrap_or(0)),
                None => earliest.map_or(0, |time| time.saturating_add(STEP)),
            };
            by_tick.insert((entry.execution, &entry.host, entry.tick_of(&entry.host)), at);
        }
        graph
    }
}
