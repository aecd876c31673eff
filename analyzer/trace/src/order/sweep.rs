//! Builds the index for happens-before queries, in one pass over the edges between tasks.
//!
//! The pass maintains a vector clock per task. It drops the edges that the clock already implies, and stores the others
//! (the *news*) along with periodic snapshots of the clock. If the clocks exceed a memory or time limit, it stops
//! maintaining them and stores all remaining edges.

use std::rc::Rc;

use rustc_hash::FxHashMap;

use super::clocks::Clocks;
use super::places::Places;
use super::{Clock, Givers, Index, NO_CLOCK, News};
use crate::model::{Dense, Edge, EventId, Grouped, Trace};

/// Limits on the cost of vector clocks. Once one is exceeded, no more clocks are stored.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bounds {
    /// The most clock entries in memory at once.
    pub(super) live: usize,
    /// The total number of clock entries that may be joined is `work_per_edge` per edge, plus `work`.
    pub(super) work_per_edge: usize,
    pub(super) work: usize,
}

impl Bounds {
    /// 64 MiB of live clocks, and 256 joined entries per edge.
    pub(super) const USUAL: Bounds = Bounds { live: 16 << 20, work_per_edge: 256, work: 1 << 20 };
}

pub(super) struct Sweep<'t> {
    trace: &'t Trace,
    /// Sorted by taker, then by giver.
    edges: Vec<Edge>,
    singles: FxHashMap<EventId, u32>,
    lines: Vec<Line>,
    /// By chain: the last giver of its last line.
    chains: Vec<EventId>,
    /// For each giver with unvisited takers: its clock, and the number of those takers.
    given: FxHashMap<EventId, Given>,
    /// How many lines and givers have a clock at the moment.
    live: usize,
    work: usize,
    bounds: Bounds,
    /// Whether clocks are still being maintained.
    keeping: bool,
    news: Vec<(u32, News)>,
    clocks: Clocks,
}

#[derive(Clone, Default)]
struct Line {
    givers: Option<Givers>,
    /// The last event of the line that any edge touches.
    last_touched: EventId,
    clock: Option<Rc<Clock>>,
    /// The number of edges stored since the last stored clock.
    unkept: usize,
}

struct Given {
    clock: Option<Rc<Clock>>,
    takers: u32,
}

impl<'t> Sweep<'t> {
    pub(super) fn new(trace: &'t Trace, edges: Vec<Edge>, mut bounds: Bounds) -> Self {
        bounds.work = bounds.work.saturating_add(bounds.work_per_edge.saturating_mul(edges.len()));
        let mut sweep = Sweep {
            trace,
            edges: Vec::new(),
            singles: FxHashMap::default(),
            lines: vec![Line::default(); trace.line_count()],
            chains: Vec::new(),
            given: FxHashMap::default(),
            live: 0,
            work: 0,
            bounds,
            keeping: true,
            news: Vec::new(),
            clocks: Clocks::default(),
        };
        for edge in &edges {
            let lines = [edge.giver, edge.taker].map(|event| {
                let line = sweep.line(event) as usize;
                let last_touched = &mut sweep.lines[line].last_touched;
                *last_touched = event.max(*last_touched);
                line
            });
            let givers = &mut sweep.lines[lines[0]].givers;
            let known = givers.get_or_insert(Givers { first: edge.giver, last: edge.giver, chain: None });
            known.first = known.first.min(edge.giver);
            known.last = known.last.max(edge.giver);
        }
        sweep.edges = edges;
        sweep
    }

    /// Returns the event's line. An event without one gets a new line of its own.
    fn line(&mut self, event: EventId) -> u32 {
        match self.trace.event(event).line() {
            Some(line) => line.index() as u32,
            None => *self.singles.entry(event).or_insert_with(|| {
                self.lines.push(Line::default());
                self.lines.len() as u32 - 1
            }),
        }
    }

    /// Consumes the edges, so that their memory is free when the index is assembled.
    fn visit_edges(&mut self) {
        let edges = std::mem::take(&mut self.edges);
        self.news.reserve(edges.len());
        let mut givers: Vec<EventId> = edges.iter().map(|edge| edge.giver).collect();
        givers.sort_unstable();
        let mut givers = givers.chunk_by(|one, other| one == other).peekable();
        for edges in edges.chunk_by(|one, other| one.taker == other.taker) {
            let taker = edges[0].taker;
            // An event's incoming edges are processed before its outgoing ones, so only handle the givers before this
            // taker.
            while let Some(giver) = givers.next_if(|giver| giver[0] < taker) {
                self.give(giver[0], giver.len() as u32);
            }
            self.take(taker, edges);
        }
    }

    pub(super) fn run(mut self) -> Index<'t> {
        self.visit_edges();
        let news = Grouped::new(self.lines.len(), || self.news.iter().map(|(line, news)| (*line as usize, *news)));
        self.clocks.shrink();
        Index {
            trace: self.trace,
            singles: self.singles,
            givers: self.lines.into_iter().map(|line| line.givers).collect(),
            places: Places::new(&news),
            news,
            clocks: self.clocks,
        }
    }

    /// Saves the clock of the line of `giver`, for its `takers` outgoing edges.
    fn give(&mut self, giver: EventId, takers: u32) {
        if !self.keeping {
            return;
        }
        let number = self.line(giver);
        let line = &mut self.lines[number as usize];
        if let Some(givers) = &mut line.givers
            && givers.chain.is_none()
        {
            // Reuse a chain whose last giver happens before this point.
            let known = line.clock.as_ref().map_or(&[][..], |clock| clock);
            let free = known.iter().zip(&self.chains).position(|(known, last)| *known > last.0);
            self.work += known.len();
            let chain = free.unwrap_or(self.chains.len());
            if chain == self.chains.len() {
                self.chains.push(givers.last);
            } else {
                self.chains[chain] = givers.last;
            }
            givers.chain = Some(chain as u32);
        }
        self.given.insert(giver, Given { clock: line.clock.clone(), takers });
        self.live += 1;
        self.drop_clock(number, giver);
        self.keeping = self.within_bounds();
    }

    /// Joins the clocks of the givers of `edges` into the clock of the taker's line.
    fn take(&mut self, taker: EventId, edges: &[Edge]) {
        let number = self.line(taker);
        let first = self.news.len();
        for edge in edges {
            if !self.keeping || self.learn(number, edge.giver) {
                self.news.push((number, News { taker, giver: edge.giver, clock: NO_CLOCK }));
            }
        }
        if self.keeping && self.news.len() > first {
            let line = &mut self.lines[number as usize];
            line.unkept += self.news.len() - first;
            if line.unkept * 2 >= self.chains.len()
                && let Some(clock) = &line.clock
                && let Some((_, news)) = self.news.last_mut()
            {
                line.unkept = 0;
                news.clock = self.clocks.keep(clock).unwrap_or(NO_CLOCK);
            }
        }
        if self.keeping {
            let gives_too = self.lines[number as usize].givers.is_some_and(|givers| givers.last == taker);
            if !gives_too {
                self.drop_clock(number, taker);
            }
            self.keeping = self.within_bounds();
        }
    }

    /// Joins the clock of `giver` into that of `line`. Returns `false` if the edge was redundant.
    fn learn(&mut self, line: u32, giver: EventId) -> bool {
        let giver_line = self.line(giver);
        let chain = self.lines[giver_line as usize].givers.and_then(|givers| givers.chain);
        let (Some(chain), Some(given)) = (chain, self.given.get_mut(&giver)) else { return true };
        given.takers -= 1;
        let done = given.takers == 0;
        let line = &mut self.lines[line as usize];
        let known = line.clock.as_ref().and_then(|clock| clock.get(chain as usize)).copied().unwrap_or(0);
        let is_news = known <= giver.0;
        if is_news {
            self.live += usize::from(line.clock.is_none());
            let clock = Rc::make_mut(line.clock.get_or_insert_default());
            if let Some(given) = &given.clock {
                self.work += given.len();
                clock.resize(clock.len().max(given.len()), 0);
                clock.iter_mut().zip(given.iter()).for_each(|(known, given)| *known = (*known).max(*given));
            }
            clock.resize(clock.len().max(chain as usize + 1), 0);
            clock[chain as usize] = giver.0 + 1;
        }
        if done {
            self.given.remove(&giver);
            self.live -= 1;
        }
        is_news
    }

    /// Frees the clock of `line` if `event` is its last event with an edge.
    fn drop_clock(&mut self, line: u32, event: EventId) {
        let line = &mut self.lines[line as usize];
        if line.last_touched == event && line.clock.take().is_some() {
            self.live -= 1;
        }
    }

    fn within_bounds(&self) -> bool {
        self.live.saturating_mul(self.chains.len()) <= self.bounds.live && self.work <= self.bounds.work
    }
}
