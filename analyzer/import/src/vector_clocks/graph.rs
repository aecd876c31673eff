//! Derives the messages between entries from their clocks, and an order in which each entry follows its causes.

use std::collections::HashMap;

use super::entries::Entry;

/// The nanoseconds between a line without a timestamp and the latest line that precedes it.
const STEP: u64 = 1_000_000;
/// How many lives of a host are searched for the one that sent a message.
const MAX_LIVES: usize = 64;

/// Each list has an item for each entry.
#[derive(Debug)]
pub(crate) struct Graph {
    /// The entry that its host logged before.
    previous: Vec<Option<usize>>,
    pub(crate) senders: Vec<Vec<usize>>,
    pub(crate) receivers: Vec<Vec<usize>>,
    /// A time that is not before that of any cause.
    pub(crate) times: Vec<u64>,
    /// A number that is greater than that of any cause. It is `None` only while the graph is built.
    pub(crate) ranks: Vec<Option<usize>>,
    pub(crate) lacks_senders: bool,
}

/// The entries with an execution, a host and a tick of that host. There is one for each life.
type ByTick<'a> = HashMap<(u64, &'a str, u64), Vec<usize>>;

impl Graph {
    pub(crate) fn new(entries: &[Entry]) -> Self {
        let mut graph = Graph {
            previous: vec![None; entries.len()],
            senders: vec![Vec::new(); entries.len()],
            receivers: vec![Vec::new(); entries.len()],
            times: vec![0; entries.len()],
            ranks: vec![None; entries.len()],
            lacks_senders: false,
        };
        let depths: Vec<u128> = entries.iter().map(Entry::depth).collect();
        let mut order: Vec<usize> = (0..entries.len()).collect();
        order.sort_by_key(|&at| (entries[at].execution, entries[at].life, depths[at]));

        let mut by_tick = ByTick::new();
        let mut latest = HashMap::new();
        for &at in &order {
            let entry = &entries[at];
            graph.previous[at] = match entry.host.is_empty() {
                // A line without a host stays where the file has it.
                true => at.checked_sub(1).filter(|_| !entry.starts_section),
                false => latest.insert((entry.execution, &entry.host), at),
            };
            if entry.has_clock {
                by_tick.entry((entry.execution, &entry.host, entry.tick_of(&entry.host))).or_default().push(at);
            }
        }
        for &at in &order {
            graph.find_senders(entries, &depths, &by_tick, at);
        }
        graph.schedule(entries, &order);
        graph
    }

    fn find_senders(&mut self, entries: &[Entry], depths: &[u128], by_tick: &ByTick<'_>, at: usize) {
        let entry = &entries[at];
        // A host forgets what it knew when it restarts.
        let previous = self.previous[at].map(|previous| &entries[previous]).filter(|it| it.life == entry.life);
        let mut causes = Vec::new();
        for (host, &tick) in &entry.clock {
            let known = previous.map_or(0, |previous| previous.tick_of(host));
            if *host == entry.host || tick <= known {
                continue;
            }
            let cause = match by_tick.get(&(entry.execution, host.as_str(), tick)).map_or(&[][..], Vec::as_slice) {
                &[only] => Some(only).filter(|&only| depths[only] <= depths[at]),
                lives => lives.iter().copied().take(MAX_LIVES).find(|&life| entry.knows_all_of(&entries[life])),
            };
            causes.push((host, tick, cause));
        }
        for &(host, tick, cause) in &causes {
            // A host also learns of others through the clock of the one that sent the message.
            let knows = |other: usize| Some(other) != cause && entries[other].tick_of(host) >= tick;
            if causes.iter().filter_map(|(_, _, other)| *other).any(knows) {
                continue;
            }
            self.senders[at].extend(cause);
            self.lacks_senders |= cause.is_none();
        }
    }

    /// Gives each entry its rank and time. `order` alone would not do, because a restart sets a clock back.
    fn schedule(&mut self, entries: &[Entry], order: &[usize]) {
        let mut is_visited = vec![false; entries.len()];
        let mut rank = 0;
        let mut end: Option<u64> = None;
        for execution in order.chunk_by(|&one, &next| entries[one].execution == entries[next].execution) {
            let start = end.map_or(0, |end| end.saturating_add(STEP));
            let mut stack: Vec<usize> = execution.iter().rev().copied().collect();
            while let Some(&at) = stack.last() {
                if !std::mem::replace(&mut is_visited[at], true) {
                    stack
                        .extend(self.senders[at].iter().chain(&self.previous[at]).filter(|&&cause| !is_visited[cause]));
                    continue;
                }
                stack.pop();
                if self.ranks[at].is_none() {
                    self.place(&entries[at], at, start);
                    self.ranks[at] = Some(rank);
                    rank += 1;
                    end = end.max(Some(self.times[at]));
                }
            }
        }
    }

    /// Gives an entry a time after its causes, in an execution that began at `start`.
    fn place(&mut self, entry: &Entry, at: usize, start: u64) {
        // Contradictory clocks make a cycle, in which one sender has no rank yet.
        let count = self.senders[at].len();
        self.senders[at].retain(|&sender| self.ranks[sender].is_some());
        self.lacks_senders |= self.senders[at].len() < count;
        for &sender in &self.senders[at] {
            self.receivers[sender].push(at);
        }
        let earliest = self.senders[at].iter().chain(&self.previous[at]).map(|&cause| self.times[cause]).max();
        self.times[at] = match (entry.time, earliest) {
            (Some(time), _) => time.max(earliest.unwrap_or(0)),
            (None, Some(earliest)) if entry.has_clock => earliest.saturating_add(STEP),
            (None, Some(earliest)) => earliest,
            (None, None) => start,
        };
    }
}
