//! Decides under which peer the timeline shows each lock and each task's work.
//!
//! Most tasks work for one peer or for none. A pool thread, or a test that calls into its peers, serves several in
//! turn, and is split into one [`Job`] per peer.

use std::collections::BTreeMap;

use peerscope_detect::facts::{Facts, Hold};
use peerscope_trace::model::{Dense, Event, EventId, LockId, PeerId, TaskId};
use peerscope_trace::vocabulary::Kind;

use crate::data::words::names;

/// How many events of a critical section are searched for a peer.
const SECTION: usize = 8;

/// Everything that one task did for one peer, or for none.
#[derive(Clone, Copy, Debug)]
pub struct Job {
    /// Its index among all jobs.
    pub id: usize,
    /// The task.
    pub task: TaskId,
    /// The peer that it served.
    pub peer: Option<PeerId>,
    /// Its first event.
    pub first: EventId,
    /// Its last event.
    pub last: EventId,
}

/// Maps locks to peers, and events to jobs.
#[derive(Debug)]
pub struct Owners {
    locks: Vec<Option<PeerId>>,
    /// For each task, whether it is split into several jobs.
    is_shared: Vec<bool>,
    /// The jobs of split tasks for peers. Any other job has the index of its task.
    split: BTreeMap<(TaskId, PeerId), usize>,
}

impl Owners {
    /// Returns the mapping and all jobs. `writers` is indexed by task.
    pub(super) fn new(facts: &Facts<'_>, holds: &[Hold], writers: &[Writer]) -> (Owners, Vec<Job>) {
        let trace = facts.trace();
        let is_shared = writers.iter().map(Writer::is_shared).collect();
        let mut owners = Owners { locks: lock_owners(facts, holds, writers), is_shared, split: BTreeMap::new() };
        let mut jobs = Vec::new();
        for (task, writer) in trace.tasks().ids().zip(writers) {
            if !writer.is_shared() {
                let life = trace.lifetime(task).first.zip(trace.lifetime(task).last);
                jobs.extend(life.map(|(first, last)| Job { id: task.index(), task, peer: writer.peer, first, last }));
                continue;
            }
            let mut served = BTreeMap::new();
            for event in trace.task_events(task).iter() {
                served.entry(owners.served(trace.event(event))).or_insert((event, event)).1 = event;
            }
            for (peer, (first, last)) in served {
                let id = if peer.is_some() { owners.jobs() } else { task.index() };
                owners.split.extend(peer.map(|peer| ((task, peer), id)));
                jobs.push(Job { id, task, peer, first, last });
            }
        }
        (owners, jobs)
    }

    /// One more than the highest [`Job::id`].
    pub fn jobs(&self) -> usize {
        self.is_shared.len() + self.split.len()
    }

    /// The [`Job::id`] of `event`, if it names a task.
    #[inline]
    pub fn job(&self, event: Event<'_>) -> Option<usize> {
        let task = event.task()?;
        match self.is_shared.get(task.index())?.then(|| self.served(event)).flatten() {
            Some(peer) => self.split.get(&(task, peer)).copied(),
            None => Some(task.index()),
        }
    }

    /// The peer that `lock` belongs to.
    pub fn lock(&self, lock: LockId) -> Option<PeerId> {
        self.locks[lock.index()]
    }

    fn served(&self, event: Event<'_>) -> Option<PeerId> {
        event.peer().or_else(|| self.lock(names::lock_of(event)?))
    }
}

/// The owner of each lock. A lock that is acquired outside any peer belongs to the peer that its critical sections
/// record events for, provided that they all agree.
fn lock_owners(facts: &Facts<'_>, holds: &[Hold], writers: &[Writer]) -> Vec<Option<PeerId>> {
    let trace = facts.trace();
    let mut inside = vec![Writer::default(); trace.locks().len()];
    for hold in holds.iter().filter(|hold| facts.holds().owner(hold.lock).is_none()) {
        let seen = &mut inside[hold.lock.index()];
        let Some(task) = hold.task.filter(|task| !seen.several && writers[task.index()].peer.is_some()) else {
            continue;
        };
        let later = trace.task_events(task).after(hold.acquire).iter().take(SECTION);
        let section = later.take_while(|event| hold.release.is_none_or(|release| *event <= release));
        section.for_each(|event| seen.add(trace.event(event)));
    }
    let owner = |(lock, seen): (LockId, Writer)| facts.holds().owner(lock).or(seen.peer.filter(|_| !seen.several));
    trace.locks().ids().zip(inside).map(owner).collect()
}

/// The peers that a sequence of events names.
#[derive(Clone, Copy, Default)]
pub(super) struct Writer {
    peer: Option<PeerId>,
    several: bool,
    inside: u32,
    outside: u32,
}

impl Writer {
    pub(super) fn add(&mut self, event: Event<'_>) {
        use Kind::{LockAcquire, LockRelease, LockWait, TaskBegin, TaskEnd};
        match event.peer() {
            Some(peer) => {
                self.several |= self.peer.is_some_and(|other| other != peer);
                self.peer = Some(peer);
                self.inside += 1;
            }
            // A thread starts, and often locks, before it knows its peer.
            None if matches!(event.kind(), Some(TaskBegin | TaskEnd | LockWait | LockAcquire | LockRelease)) => {}
            None => self.outside += 1,
        }
    }

    /// Whether the task served several peers, or one peer only now and then.
    fn is_shared(&self) -> bool {
        self.several || (self.peer.is_some() && self.inside < self.outside)
    }
}
