//! Packs tasks into as few timeline lanes as possible. This is greedy interval partitioning: each task takes the first
//! lane that is free when it starts.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use peerscope_analyzer::model::EventId;

use crate::data::lanes::material::{Material, NEVER};
use crate::data::lanes::owners::Job;

/// A task in time.
struct Life {
    begin: EventId,
    begin_ns: i64,
    until: EventId,
    until_ns: i64,
}

/// The lanes of tasks of one sort, by when they are free again.
#[derive(Default)]
struct Sort {
    /// In use, by the clock.
    by_ns: BinaryHeap<Reverse<(i64, EventId, usize)>>,
    /// Free by the clock, in use in the trace's order.
    by_event: BinaryHeap<Reverse<(EventId, i64, usize)>>,
    /// Free, with the time since when.
    free: BTreeSet<(usize, i64)>,
}

impl Sort {
    /// The first lane that is free for `life`. Lives come in the order of their begins; where clocks say otherwise, a lane
    /// that was free for the one may not be so for the next.
    fn take(&mut self, life: &Life) -> Option<usize> {
        while let Some(Reverse((ns, event, lane))) = self.by_ns.peek().copied().filter(|top| top.0.0 <= life.begin_ns) {
            self.by_ns.pop();
            self.by_event.push(Reverse((event, ns, lane)));
        }
        while let Some(Reverse((_, ns, lane))) = self.by_event.peek().copied().filter(|top| top.0.0 < life.begin) {
            self.by_event.pop();
            self.free.insert((lane, ns));
        }
        let first = self.free.first().copied().filter(|(_, ns)| *ns <= life.begin_ns)?;
        self.free.remove(&first);
        Some(first.0)
    }
}

/// Distributes `jobs`, sorted by their first events, over as few lanes as possible. A lane is free once its job, and what that
/// held, has ended both in the trace's order and by the clock. A job that never ends has a lane of its own.
pub(super) fn pack(material: &Material<'_, '_>, jobs: &[Job]) -> Vec<Vec<Job>> {
    let mut lanes: Vec<Vec<Job>> = Vec::new();
    let mut sort = Sort::default();
    for job in jobs {
        let life = life(material, *job);
        if life.until == NEVER {
            lanes.push(vec![*job]);
            continue;
        }
        let lane = sort.take(&life).unwrap_or_else(|| {
            lanes.push(Vec::new());
            lanes.len() - 1
        });
        lanes[lane].push(*job);
        sort.by_ns.push(Reverse((life.until_ns, life.until, lane)));
    }
    lanes
}

fn life(material: &Material<'_, '_>, job: Job) -> Life {
    let (begin, until) = (job.first, material.until(job));
    let begin_ns = material.times.at(begin);
    let until_ns = material.times.end((until != NEVER).then_some(until)).max(begin_ns);
    Life { begin, begin_ns, until, until_ns }
}
