//! Answers happens-before queries: could one event of a trace have influenced another?
//!
//! `a` happens before `b` if a path leads from `a` to `b` along *lines* and *edges*. A line is the program order of one
//! task. An edge links two tasks, such as a send and its receive, and leads from its *giver* event to its *taker* (see
//! `model/edges.rs`). Every path runs forward in trace order.
//!
//! # Algorithm
//!
//! A vector clock per event would cost one entry per task per event. Three techniques reduce this:
//!
//! - Only incoming edges change a clock, and most are redundant. Only the others, called *news*, are stored.
//! - Clocks have one entry per *chain*: a sequence of lines, each starting after the previous one ends. A thousand
//!   short handler tasks need only as many chains as run concurrently.
//! - Only every nth stored edge of a line has a clock, where n is half the number of chains. A query walks back from
//!   `b` to the nearest clocks. This costs about 8 bytes per stored edge, regardless of the number of tasks.
//!
//! If clocks still exceed a memory limit (thousands of tasks that all communicate), no more are stored. Queries then
//! walk further and return the same result.
//!
//! Most checks make only a few queries about nearby events. `Facts` therefore scans the edges
//! between the two events from both ends, and builds the clocks only after the scans have used up a linear budget.
//!
//! # Alternatives
//!
//! - *Epochs* (FastTrack, Flanagan and Freund 2009) replace a clock with one number, but support only queries about the
//!   last access to a variable, not about arbitrary pairs of events.
//! - *Tree clocks* (Mathur, Pavlogiannis, Tunç and Viswanathan 2022) update only the entries that change, which helps
//!   with long clocks. Chains keep clocks short, and a flat array of a few dozen entries is faster to scan and to
//!   store.
//! - *Chain decomposition* (Jagadish 1990) is used here, computed incrementally instead of by matching.
//!
//! `benches/order.rs` compares this design with a vector clock per event.

mod clocks;
mod past;
mod places;
mod steps;
mod sweep;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

use self::clocks::Clocks;
pub use self::past::Past;
use self::places::Places;
pub use self::steps::Steps;
use rustc_hash::FxHashMap;

use self::sweep::{Bounds, Sweep};
use crate::model::{Dense, Edge, Edges, EventId, Grouped, Trace};

/// A vector clock with one entry per chain: the id of the chain's latest known event plus one, or 0 for none. Missing
/// entries count as 0.
type Clock = Vec<u32>;

/// The happens-before relation on the events of a trace.
#[derive(Debug)]
pub struct Order<'t> {
    trace: &'t Trace,
    edges: Cow<'t, Edges>,
    index: OnceLock<Index<'t>>,
    /// The cost of the queries made without the index, in edges visited.
    scanned: AtomicUsize,
    /// See [`Order::is_lean`].
    is_lean: bool,
}

/// The fixed cost of a query without the index, in edges visited.
const SCAN_COST: usize = 16;

/// The stored edges and clocks.
#[derive(Debug)]
struct Index<'t> {
    trace: &'t Trace,
    /// The events that have edges but no line. Each gets a line of its own, numbered after the trace's lines.
    singles: FxHashMap<EventId, u32>,
    /// For each line, the range of its events that have outgoing edges; `None` if there are none.
    givers: Vec<Option<Givers>>,
    /// The non-redundant incoming edges of each line, sorted by taker.
    news: Grouped<News>,
    places: Places,
    clocks: Clocks,
}

/// The first and last event of a line that have outgoing edges.
#[derive(Clone, Copy, Debug)]
struct Givers {
    first: EventId,
    last: EventId,
    /// The line's chain; `None` if clocks were no longer being stored at its first outgoing edge.
    chain: Option<u32>,
}

/// An edge that is not implied by the earlier edges into its line.
#[derive(Clone, Copy, Debug)]
struct News {
    taker: EventId,
    giver: EventId,
    /// The index in `clocks` of the clock right after the taker, or [`NO_CLOCK`].
    clock: u32,
}

const NO_CLOCK: u32 = u32::MAX;

impl<'t> Order<'t> {
    /// Builds the happens-before index of `trace`.
    pub fn new(trace: &'t Trace) -> Self {
        let order = Self::lazy(trace);
        order.index();
        order
    }

    /// As [`Order::new`], but builds the index only if queries need it.
    pub fn lazy(trace: &'t Trace) -> Self {
        Self::by(trace, Cow::Borrowed(trace.edges()))
    }

    /// As [`Order::lazy`], with these edges instead of the trace's.
    pub fn by(trace: &'t Trace, edges: Cow<'t, Edges>) -> Self {
        let is_lean = matches!(trace.sources(), [only] if only.header.meta("lean_run").is_some());
        Order { trace, edges, index: OnceLock::new(), scanned: AtomicUsize::new(0), is_lean }
    }

    fn index(&self) -> &Index<'t> {
        self.index.get_or_init(|| Sweep::new(self.trace, self.edges.iter().collect(), Bounds::USUAL).run())
    }

    /// Whether `a` happened before `b`; an event does not happen before itself.
    #[inline]
    pub fn before(&self, a: EventId, b: EventId) -> bool {
        if self.is_lean {
            return a < b;
        }
        if self.index.get().is_none() && self.scanned.load(Ordering::Relaxed) < self.trace.len() {
            return self.scan(a, b);
        }
        self.index().before(a, b)
    }

    /// Whether the trace is of a lean run, which lacks the edges of locks and channels. Each event then counts as before
    /// all later ones. That may raise a suspicion, which a search checks in a full run, but it must not excuse a finding.
    pub fn is_lean(&self) -> bool {
        self.is_lean
    }

    /// Whether any query has had to look at edges.
    pub fn has_scanned(&self) -> bool {
        self.scanned.load(Ordering::Relaxed) > 0
    }

    /// Whether neither happened before the other, and they are not the same.
    pub fn concurrent(&self, a: EventId, b: EventId) -> bool {
        a != b && !self.before(a, b) && !self.before(b, a)
    }

    /// Computes [`Order::before`] from the edges between the two events. It searches from both ends until they reach a common
    /// line, which a long-lived task provides early even if the events are far apart.
    fn scan(&self, a: EventId, b: EventId) -> bool {
        // An event without a line is its own line.
        let line = |event: EventId| self.trace.event(event).line().ok_or(event);
        if a >= b || line(a) == line(b) {
            return a < b;
        }
        // By line: its first event that is known to follow `a`, and its last that is known to precede `b`.
        let (mut future, mut past) = (FxHashMap::from_iter([(line(a), a)]), FxHashMap::from_iter([(line(b), b)]));
        let (mut edges, mut cost) = (self.edges.to(EventId(a.0 + 1)..=b), SCAN_COST);
        let found = loop {
            let is_forward = cost % 2 == 1;
            let Some(Edge { taker, giver }) = (if is_forward { edges.next() } else { edges.next_back() }) else {
                break false;
            };
            cost += 1;
            if giver < a {
                continue;
            }
            if is_forward && future.get(&line(giver)).is_some_and(|first| *first <= giver) {
                future.entry(line(taker)).or_insert(taker);
                if past.get(&line(taker)).is_some_and(|last| taker <= *last) {
                    break true;
                }
            } else if !is_forward && past.get(&line(taker)).is_some_and(|last| taker <= *last) {
                past.entry(line(giver)).and_modify(|last| *last = giver.max(*last)).or_insert(giver);
                if future.get(&line(giver)).is_some_and(|first| *first <= giver) {
                    break true;
                }
            }
        };
        self.scanned.fetch_add(cost, Ordering::Relaxed);
        found
    }
}

impl Index<'_> {
    fn before(&self, a: EventId, b: EventId) -> bool {
        // Paths only run forward in trace order. An event with neither a line nor edges is on no path.
        let (true, Some(from), Some(to)) = (a < b, self.line(a), self.line(b)) else { return false };
        if from == to {
            return true;
        }
        match self.givers[from as usize] {
            Some(givers) if a <= givers.last => self.is_known(a, from, givers, b, to),
            _ => false,
        }
    }

    /// Whether `a`, on line `from`, happens before `b`, on line `to`. Follows the stored edges backwards from `b`, as
    /// far as the nearest stored clock on each line.
    fn is_known(&self, a: EventId, from: u32, givers: Givers, b: EventId, to: u32) -> bool {
        // An event before the line's first giver reaches other lines exactly when that giver does.
        let wanted = a.max(givers.first);
        let mut walked: FxHashMap<u32, EventId> = FxHashMap::default();
        let mut to_walk: Vec<(u32, EventId)> = Vec::new();
        let mut next = Some((to, b));
        while let Some((line, until)) = next {
            let since = walked.get(&line).copied().unwrap_or(a).max(a);
            let news = self.news.of(line as usize);
            let mut unkept = self.places.heard(&self.news, line as usize, until);
            let end = unkept;
            // The latest stored clock covers all earlier edges of the line, and answers most queries. Only the edges
            // after it have to be followed.
            while let Some(news) = unkept.checked_sub(1).map(|last| news[last]).filter(|news| news.taker > since) {
                if let Some(clock) = self.clocks.get(news.clock) {
                    let known = givers.chain.and_then(|chain| clock.get(chain as usize));
                    if known.is_some_and(|known| *known > wanted.0) {
                        return true;
                    }
                    break;
                }
                unkept -= 1;
            }
            for news in news[unkept..end].iter().rev().filter(|news| news.giver >= wanted) {
                match self.line(news.giver) {
                    Some(giver_line) if giver_line == from => return true,
                    Some(giver_line) => to_walk.push((giver_line, news.giver)),
                    None => {}
                }
            }
            next = to_walk.pop();
            if next.is_some() {
                walked.insert(line, until.max(since));
            }
        }
        false
    }

    fn line(&self, event: EventId) -> Option<u32> {
        match self.trace.event(event).line() {
            Some(line) => Some(line.index() as u32),
            None => self.singles.get(&event).copied(),
        }
    }
}
