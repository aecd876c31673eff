//! Reconstructs lock holds from a trace. A hold is the period from a task's acquire of a lock to the release.
//!
//! A hold ends with the `lock.release` that has its sequence number (`seq`), or with a release that can only refer to
//! it. A later acquire in a conflicting mode also proves that it has ended. If events were lost during a hold
//! ([`Hold::lost`]), the release may be among them, so the lock is not known to be held from there on.
//!
//! The module also assigns each lock to the peer (node of the cluster) that made more than half of its acquisitions, if
//! there is one. Acquisitions by tasks outside any peer, such as the test itself, do not count.

mod held_bits;
mod index;
mod spans;
mod walk;

use std::borrow::Cow;
use std::sync::OnceLock;

use peerscope_format::vocabulary::{Body, Kind, LockAcquire};
use peerscope_trace::model::{Dense, EventId, LineId, LockId, OrNone, PeerId, TaskId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use self::held_bits::HeldBits;
use self::index::Index;
use self::spans::Spans;
use self::walk::{Found, Walk};
use crate::facts::store::list::{List, Store};
use crate::facts::trace::losses::Losses;

/// How a lock is held or wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Mode {
    /// No other task may hold the lock.
    Exclusive,
    /// Held together with other readers.
    Shared,
    /// Held together with readers, with the right to become exclusive once they have released the lock.
    Upgradable,
}

impl Mode {
    /// The mode that a `lock.*` event names; without one, the lock is exclusive.
    pub fn of(name: Option<&str>) -> Mode {
        match name {
            Some("shared") => Mode::Shared,
            Some("upgradable") => Mode::Upgradable,
            _ => Mode::Exclusive,
        }
    }

    /// Whether two tasks can have a lock in these modes at the same time.
    pub fn goes_with(self, other: Mode) -> bool {
        matches!((self, other), (Mode::Shared, Mode::Shared | Mode::Upgradable) | (Mode::Upgradable, Mode::Shared))
    }
}

/// The order in which a read-write lock admits waiting tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Policy {
    /// Writers first: no new reader is admitted while a writer waits.
    WriterFirst,
    /// Readers first: they overtake a waiting writer.
    ReaderFirst,
    /// First come, first served.
    Fair,
}

/// One hold of a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold {
    /// The lock.
    pub lock: LockId,
    /// The task that acquired it.
    pub task: Option<TaskId>,
    /// The line of execution that acquired it: that of the task, or that of a peer whose events name no task.
    pub line: Option<LineId>,
    /// `lock.wait`, if the task had to wait.
    pub wait: Option<EventId>,
    /// `lock.acquire`.
    pub acquire: EventId,
    /// The event that ended it: a `lock.release` by any task, or a later acquire that proves it has ended. `None` if
    /// the trace ends first.
    pub release: Option<EventId>,
    /// The point from which events were lost during the hold. From there on, it is not known to continue.
    pub lost: Option<EventId>,
    /// The initial mode. `lock.upgrade` and `lock.downgrade` change it; see [`Holds::mode_at`].
    pub mode: Mode,
}

impl Hold {
    /// Whether the lock is known to be held right after `event` by this hold.
    pub fn covers(&self, event: EventId) -> bool {
        self.acquire <= event && self.end().is_none_or(|end| event < end)
    }

    /// Whether the lock is known to be still held at the end of the trace.
    pub fn is_open(&self) -> bool {
        self.end().is_none()
    }

    /// Whether the acquire had a limit, so that the task would not have waited forever.
    pub(crate) fn gives_up(&self, trace: &Trace) -> bool {
        let body = trace.event(self.acquire).typed::<LockAcquire<'_>>();
        body.is_some_and(|body| body.limit.is_some())
    }

    /// The event up to which the hold is known to last, exclusive.
    fn end(&self) -> Option<EventId> {
        self.lost.or(self.release)
    }
}

/// All holds of a trace.
#[derive(Debug)]
pub struct Holds<'t> {
    trace: &'t Trace,
    /// In the order of their acquires.
    spans: Spans,
    by_lock: Index,
    by_line: Index,
    held_bits: HeldBits,
    /// Changes of mode, by the acquire of their hold, in the trace's order.
    changes: FxHashMap<EventId, Vec<(EventId, Mode)>>,
    /// By lock: the peer that owns it.
    owners: Vec<Option<PeerId>>,
    /// Locks that share their name and their owner with another.
    namesakes: FxHashSet<LockId>,
    /// The same for the names that are shown. Those may have to be read from the source, so this is lazy.
    shown_namesakes: OnceLock<FxHashSet<LockId>>,
    /// The locks that share their name with a lock which was released by a task other than its holder.
    passed_on: FxHashSet<LockId>,
    /// Locks that were ever acquired in shared mode.
    shared: FxHashSet<LockId>,
    /// The policies of the read-write locks that record one.
    policies: FxHashMap<LockId, Policy>,
}

impl Store for Holds<'_> {
    type Fact = Hold;

    fn fact(&self, place: usize) -> Hold {
        self.spans.hold(self.trace, place)
    }
}

impl<'t> Holds<'t> {
    /// Finds all holds of `trace`. `losses` says where events are missing.
    pub(crate) fn new(trace: &'t Trace, losses: &Losses) -> Self {
        let mut walk = Walk::new(trace);
        for event in trace.events_of(&Walk::KINDS) {
            walk.event(event);
        }
        let Found { begins, mut ends, lines, is_exact } = walk.found;
        let spans = begins.finish(|place, acquire| {
            let release = ends[place].get();
            let lost = if is_exact[place] { None } else { losses.between(trace.event(acquire), release) };
            ends[place] = lost.or(release).into();
            [release, lost]
        });
        let by_line = Index::new(trace.line_count(), &ends, || lines.iter().map(|line| line.get().map(Dense::index)));
        drop((lines, is_exact));
        let by_lock = Index::new(trace.locks().len(), &ends, || spans.locks().map(|lock| Some(lock.index())));
        let held_bits = HeldBits::new(trace, spans.acquires().zip(ends.into_iter().map(OrNone::get)));
        let takers: Vec<_> = walk.locks.iter().map(|lock| lock.takers).collect();
        let owners = owners(trace, &takers, &spans, &by_lock);
        let namesakes = namesakes(trace, &owners, |lock| trace.locks().name(lock));
        let passed_on = of_the_same_name(trace, |lock| walk.locks[lock.index()].passed_on);
        let shared = trace.locks().ids().filter(|lock| walk.locks[lock.index()].was_shared).collect();
        let (changes, policies) = (walk.changes, policies(trace));
        Holds {
            trace,
            spans,
            by_lock,
            by_line,
            held_bits,
            changes,
            owners,
            namesakes,
            shown_namesakes: OnceLock::new(),
            passed_on,
            shared,
            policies,
        }
    }

    /// All holds in the order of their acquires.
    pub fn all(&self) -> List<'_, Self> {
        List::new(self, 0..self.spans.len())
    }

    /// The acquires that had to wait for their lock, in trace order. No hold is decoded.
    pub fn waited(&self) -> impl Iterator<Item = EventId> {
        self.spans.waited()
    }

    /// The acquire of each hold, in trace order. No other field is decoded.
    pub(crate) fn acquires(&self) -> impl Iterator<Item = EventId> {
        self.spans.acquires()
    }

    /// The holds that began after `event`, in the order of their acquires.
    pub fn after(&self, event: EventId) -> List<'_, Self> {
        List::new(self, self.spans.begun_by(event)..self.spans.len())
    }

    /// The holds of `lock` in the order of their acquires.
    pub fn of_lock(&self, lock: LockId) -> impl DoubleEndedIterator<Item = Hold> + ExactSizeIterator {
        self.by_lock.range(lock.index()).map(|entry| self.fact(self.by_lock.place(entry)))
    }

    /// The next hold of the same lock.
    pub fn next(&self, hold: &Hold) -> Option<Hold> {
        self.of_lock_after(hold.lock, hold.acquire).next()
    }

    /// The holds of `lock` that began after `event`, in the order of their acquires.
    pub fn of_lock_after(&self, lock: LockId, event: EventId) -> impl Iterator<Item = Hold> {
        let entries = self.by_lock.range(lock.index());
        (self.known(lock, event)..entries.end).map(|entry| self.fact(self.by_lock.place(entry)))
    }

    /// The holds of `lock` that began at `event` or before, the youngest first.
    pub fn of_lock_until(&self, lock: LockId, event: EventId) -> impl Iterator<Item = Hold> {
        let entries = self.by_lock.range(lock.index());
        (entries.start..self.known(lock, event)).rev().map(|entry| self.fact(self.by_lock.place(entry)))
    }

    /// The end of those index entries of `lock` that began at or before `event`.
    fn known(&self, lock: LockId, event: EventId) -> usize {
        self.by_lock.begun_by(&self.spans, lock.index(), event)
    }

    /// The holds that `task` took, in the order of their acquires.
    pub fn of_task(&self, task: TaskId) -> impl DoubleEndedIterator<Item = Hold> + ExactSizeIterator {
        self.by_line.range(self.group(task)).map(|entry| self.fact(self.by_line.place(entry)))
    }

    /// The holds of `lock` that cover `event` (see [`Hold::covers`]), the youngest first.
    pub fn holders_at(&self, lock: LockId, event: EventId) -> impl Iterator<Item = Hold> {
        self.by_lock.covering(&self.spans, lock.index(), event).map(|place| self.fact(place))
    }

    /// The holds of `lock` that are known to be open at the end of the trace, the youngest first.
    pub fn still_held(&self, lock: LockId) -> impl Iterator<Item = Hold> {
        self.holders_at(lock, EventId(u32::MAX))
    }

    /// The holds that `task` took and that cover `event`, the youngest first.
    pub fn held_by_task_at(&self, task: TaskId, event: EventId) -> impl Iterator<Item = Hold> {
        self.held_by(self.group(task), event)
    }

    /// The holds that `line` took and that cover `event`, the youngest first. A line belongs to a task, or to a peer
    /// whose events name no task.
    pub fn held_by_line_at(&self, line: LineId, event: EventId) -> impl Iterator<Item = Hold> {
        self.held_by(line.index(), event)
    }

    fn held_by(&self, line: usize, event: EventId) -> impl Iterator<Item = Hold> {
        let is_own = || self.trace.head(event).line.is_some_and(|own| own.index() == line);
        let has_none = self.held_bits.are_empty(event) && is_own();
        let covering = (!has_none).then(|| self.by_line.covering(&self.spans, line, event));
        covering.into_iter().flatten().map(|place| self.fact(place))
    }

    /// Whether this lock, or another with its name, was ever released by a task other than its holder. A task that
    /// waits for a lock which it holds itself may then still be unblocked.
    pub fn released_by_others(&self, lock: LockId) -> bool {
        self.passed_on.contains(&lock)
    }

    /// The locks that were ever acquired in shared mode.
    pub(crate) fn shared(&self) -> &FxHashSet<LockId> {
        &self.shared
    }

    /// The lock's admission policy, if it was recorded.
    pub fn policy(&self, lock: LockId) -> Option<Policy> {
        self.policies.get(&lock).copied()
    }

    /// The index group of a task's holds. It is out of range if the task recorded no event.
    fn group(&self, task: TaskId) -> usize {
        self.trace.lifetime(task).line.map_or(usize::MAX - 1, Dense::index)
    }

    /// The hold that began with `acquire`.
    pub fn began_at(&self, acquire: EventId) -> Option<Hold> {
        self.spans.began_at(acquire).map(|place| self.fact(place))
    }

    /// In which mode `hold` has its lock right after `event`.
    pub fn mode_at(&self, hold: &Hold, event: EventId) -> Mode {
        let changes = self.changes.get(&hold.acquire).map_or(&[][..], |changes| changes);
        let known = changes.partition_point(|(change, _)| *change <= event);
        known.checked_sub(1).map_or(hold.mode, |last| changes[last].1)
    }

    /// The peer that made more than half of the acquisitions of `lock` by peers, if there is one.
    pub fn owner(&self, lock: LockId) -> Option<PeerId> {
        self.owners[lock.index()]
    }

    /// Whether another lock has the same name and the same owner, so that only their ids tell them apart.
    pub fn has_namesake(&self, lock: LockId) -> bool {
        self.namesakes.contains(&lock)
    }

    /// As [`Holds::has_namesake`], for the name that reports show.
    pub fn has_shown_namesake(&self, lock: LockId) -> bool {
        let find = || namesakes(self.trace, &self.owners, |lock| self.trace.shown_name(lock));
        self.shown_namesakes.get_or_init(find).contains(&lock)
    }
}

fn policies(trace: &Trace) -> FxHashMap<LockId, Policy> {
    let recorded = trace.events_with_field(&[Kind::LockNew], "policy").filter_map(|event| {
        let Body::LockNew(body) = event.body() else { return None };
        let policy = match body.policy? {
            "writer-first" => Policy::WriterFirst,
            "reader-first" => Policy::ReaderFirst,
            "fair" => Policy::Fair,
            _ => return None,
        };
        Some((trace.lock_of(event, body.lock?)?, policy))
    });
    recorded.collect()
}

/// A Boyer-Moore majority vote over the peers that acquire a lock. It leaves the only peer that can have more than half
/// of the acquisitions. If other peers acquired the lock too, a second pass must verify that.
#[derive(Clone, Copy, Debug, Default)]
struct Takers {
    candidate: Option<PeerId>,
    balance: u32,
    all: u32,
}

impl Takers {
    fn add(&mut self, peer: PeerId) {
        self.all += 1;
        if self.balance == 0 {
            self.candidate = Some(peer);
        }
        if self.candidate == Some(peer) {
            self.balance += 1;
        } else {
            self.balance -= 1;
        }
    }
}

/// By lock: the peer with more than half of its acquisitions.
fn owners(trace: &Trace, takers: &[Takers], spans: &Spans, by_lock: &Index) -> Vec<Option<PeerId>> {
    let owner = |(lock, takers): (usize, &Takers)| {
        let candidate = takers.candidate?;
        if takers.balance == takers.all {
            return Some(candidate);
        }
        let acquires = by_lock.range(lock).map(|entry| spans.acquire(by_lock.place(entry)));
        let own = acquires.filter(|acquire| trace.event(*acquire).peer() == Some(candidate)).count();
        (own > takers.all as usize / 2).then_some(candidate)
    };
    takers.iter().enumerate().map(owner).collect()
}

fn namesakes<'t>(trace: &Trace, owners: &[Option<PeerId>], name: impl Fn(LockId) -> Cow<'t, str>) -> FxHashSet<LockId> {
    let mut first: FxHashMap<_, LockId> = FxHashMap::default();
    let mut found = FxHashSet::default();
    for (lock, owner) in trace.locks().ids().zip(owners) {
        let other = *first.entry((name(lock), owner)).or_insert(lock);
        // A restarted process gives its lock the same id again, which then tells nothing apart.
        if trace.locks().id(other) != trace.locks().id(lock) {
            found.extend([other, lock]);
        }
    }
    found
}

/// The locks that have the same name and file as a lock for which `is_so` is true.
fn of_the_same_name(trace: &Trace, is_so: impl Fn(LockId) -> bool) -> FxHashSet<LockId> {
    let key = |lock: LockId| (trace.locks().scope(lock), trace.locks().name(lock));
    let names: FxHashSet<_> = trace.locks().ids().filter(|lock| is_so(*lock)).map(key).collect();
    if names.is_empty() {
        return FxHashSet::default();
    }
    trace.locks().ids().filter(|lock| names.contains(&key(*lock))).collect()
}
