//! Packs tasks into as few timeline lanes as possible. This is greedy interval partitioning: each task takes the first
//! lane that is free when it starts.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use peerscope_trace::model::EventId;

use crate::data::lanes::material::{Material, NEVER};
use crate::data::lanes::owners::Job;

/// The interval in which a job occupies its lane, in trace order and in clock time.
struct Life {
    begin: EventId,
    begin_ns: i64,
    until: EventId,
    until_ns: i64,
}

/// The lanes of one spawn site, ordered by when they become free.
#[derive(Default)]
struct LanePool {
    /// Lanes that are still occupied in clock time.
    by_ns: BinaryHeap<Reverse<(i64, EventId, usize)>>,
    /// Lanes that are free in clock time, but still occupied in trace order.
    by_event: BinaryHeap<Reverse<(EventId, i64, usize)>>,
    /// Free lanes, each with the time at which it became free.
    free: BTreeSet<(usize, i64)>,
}

impl LanePool {
    /// Takes the first free lane for `life`. Calls come in trace order, so with clock skew a lane that was free for the
    /// previous job may not be free for this one.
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

/// Distributes `jobs`, sorted by their first events, over as few lanes as possible. A lane is free once its job, and
/// what that held, has ended both in the trace's order and by the clock. A job that never ends has a lane of its own.
pub(super) fn pack(material: &Material<'_, '_>, jobs: &[Job]) -> Vec<Vec<Job>> {
    let mut lanes: Vec<Vec<Job>> = Vec::new();
    let mut pool = LanePool::default();
    for job in jobs {
        let life = life(material, *job);
        if life.until == NEVER {
            lanes.push(vec![*job]);
            continue;
        }
        let lane = pool.take(&life).unwrap_or_else(|| {
            lanes.push(Vec::new());
            lanes.len() - 1
        });
        lanes[lane].push(*job);
        pool.by_ns.push(Reverse((life.until_ns, life.until, lane)));
    }
    lanes
}

fn life(material: &Material<'_, '_>, job: Job) -> Life {
    let (begin, until) = (job.first, material.until(job));
    let begin_ns = material.times.at(begin);
    let until_ns = material.times.end((until != NEVER).then_some(until)).max(begin_ns);
    Life { begin, begin_ns, until, until_ns }
}
