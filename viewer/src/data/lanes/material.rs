//! Prepares the input of the timeline's lane builders: the events, lock holds and waits of a trace, indexed by peer,
//! task and lock.
//!
//! The indexes for all lanes are built together, in a few passes. The cost therefore depends on the number of events,
//! and not on how many peers and tasks there are.

mod contention;
mod instances;

use std::collections::BTreeMap;

use peerscope_detect::facts::{Facts, Hold, Wait, WaitOn};
use peerscope_trace::model::{
    ChannelId, ClientId, Dense, Event, EventId, Grouped, LockId, PeerId, PeerScope, TestId, Trace, VariableId,
};
use peerscope_trace::value::Term;
use peerscope_trace::vocabulary::{Body, Kind};

use self::contention::contended;
use super::known::{self, Known};
use super::leaders::{self, Cluster};
use super::owners::{Job, Owners, Writer};
use super::shelf::{Shelf, shelf};
use super::tasks::point_look;
use super::things::Things;
use super::{Whose, channels, operations, variables};
use crate::data::words::names;
use crate::time::axis::Times;

/// An id after all real events. It stands for the end of anything that is still open when the trace ends.
pub const NEVER: EventId = EventId(u32::MAX);

/// The indexed events, holds and waits from which lanes are built.
pub struct Material<'f, 't> {
    /// The facts.
    pub facts: &'f Facts<'t>,
    /// The trace.
    pub trace: &'t Trace,
    /// The times of the trace's events.
    pub times: Times<'f>,
    /// Their clock times, for durations in labels.
    pub clock: Times<'f>,
    /// The clusters that get a lane for their leaders.
    pub(super) clusters: BTreeMap<PeerScope, Cluster<'f>>,
    /// Which files are missing events.
    known: Known,
    owners: Owners,
    /// All holds and waits, unpacked from the facts because each is read several times.
    holds: Vec<Hold>,
    waits: Vec<Wait>,
    /// All events of each peer. Empty if no events are missing.
    peer_events: Grouped<EventId>,
    /// The events of each test. Group 0 has the events that name no test.
    tests: Grouped<EventId>,
    /// By peer.
    roles: Grouped<EventId>,
    turns: Grouped<EventId>,
    /// By file.
    file_losses: Grouped<EventId>,
    losses: Grouped<EventId>,
    /// By group (see [`group`]).
    untasked: Grouped<EventId>,
    untasked_holds: Grouped<u32>,
    jobs: Grouped<Job>,
    /// Indexes into `lock_rows`.
    locks: Grouped<u32>,
    /// The locks of each lane.
    lock_rows: Vec<Vec<LockId>>,
    /// Indexes into `holds` and `waits`, grouped by job.
    job_holds: Grouped<u32>,
    job_waits: Grouped<u32>,
    /// By job.
    points: Grouped<EventId>,
    polls: Grouped<EventId>,
    lock_holds: Grouped<u32>,
    lock_waits: Grouped<u32>,
    /// The channels.
    pub channels: Things<ChannelId>,
    /// Indexes into `waits`, grouped by channel.
    channel_waits: Grouped<u32>,
    /// The shared variables.
    pub variables: Things<VariableId>,
    /// The clients of the system under test.
    pub clients: Things<ClientId>,
    /// The creation event of each lock.
    made: Vec<Option<EventId>>,
    /// For each hold, whether a task waited for the lock during it.
    contended: Vec<bool>,
}

/// Groups the `TaskPoll` and `TaskPend` events by job.
fn polls(trace: &Trace, owners: &Owners) -> Grouped<EventId> {
    let mut polled = vec![None; trace.tasks().len()];
    let found = trace.events_of(&[Kind::TaskPoll, Kind::TaskPend]).filter_map(|event| {
        // A poll ends in the job in which it began.
        let job = &mut polled[event.task()?.index()];
        if event.kind() == Some(Kind::TaskPoll) {
            *job = owners.job(event);
        }
        Some(((*job)?, event.id()))
    });
    let found: Vec<_> = found.collect();
    Grouped::new(owners.jobs(), || found.iter().copied())
}

/// For each lock, channel, variable and client, the first one on its lane, which names the lane. `None` if it has no lane.
#[derive(Debug)]
pub struct Shared {
    /// Locks.
    pub locks: Vec<Option<LockId>>,
    /// Channels.
    pub channels: Vec<Option<ChannelId>>,
    /// Shared variables.
    pub variables: Vec<Option<VariableId>>,
    /// Clients.
    pub clients: Vec<Option<ClientId>>,
    /// The job of each event.
    pub owners: Owners,
}

/// The index of a peer's group: 0 for no peer, otherwise the peer's index plus 1.
pub(super) fn group(peer: Option<PeerId>) -> usize {
    peer.map_or(0, |peer| peer.index() + 1)
}

impl<'f, 't> Material<'f, 't> {
    /// Builds the indexes from `facts`.
    pub fn new(facts: &'f Facts<'t>, times: Times<'f>, clock: Times<'f>) -> Self {
        let trace = facts.trace();
        let peers = trace.peers().len();
        let mut shelves = Shelves::new(trace);
        if facts.roles().are_announced() {
            shelves.add_announcements(facts);
        }
        let known = Known::new(facts);
        let (holds, waits) = (Vec::from_iter(facts.holds().all()), Vec::from_iter(facts.waits().all()));
        let locks = trace.locks().len();
        let (owners, jobs) = Owners::new(facts, &holds, &shelves.writers);
        let job = |event: EventId| owners.job(trace.event(event));
        let lock_holds = grouped(locks, &holds, |hold| Some(hold.lock.index()));
        let lock_waits = grouped(locks, &waits, |wait| match wait.on {
            WaitOn::Lock(lock) => Some(lock.index()),
            _ => None,
        });
        let used = |lock: &LockId| !lock_holds.of(lock.index()).is_empty() || !lock_waits.of(lock.index()).is_empty();
        let used: Vec<LockId> = trace.locks().ids().filter(used).collect();
        let mut material = Material {
            facts,
            trace,
            times,
            clock,
            clusters: leaders::clusters(facts),
            tests: Grouped::new(trace.tests().len() + 1, || shelves.tests.iter().copied()),
            roles: Grouped::new(peers, || shelves.roles.iter().copied()),
            turns: Grouped::new(peers, || shelves.turns.iter().copied()),
            file_losses: Grouped::new(trace.sources().len(), || shelves.file_losses.iter().copied()),
            losses: Grouped::new(trace.sources().len(), || shelves.losses.iter().copied()),
            untasked: Grouped::new(peers + 1, || shelves.untasked.iter().copied()),
            untasked_holds: grouped(peers + 1, &holds, |hold| {
                hold.task.is_none().then(|| group(trace.event(hold.acquire).peer()))
            }),
            jobs: Grouped::new(peers + 1, || jobs.iter().map(|job| (group(job.peer), *job))),
            locks: Grouped::default(),
            lock_rows: Vec::new(),
            job_holds: grouped(owners.jobs(), &holds, |hold| job(hold.acquire)),
            job_waits: grouped(owners.jobs(), &waits, |wait| job(wait.begin)),
            channels: channels::things(trace),
            variables: variables::things(trace),
            clients: operations::things(trace),
            channel_waits: grouped(trace.tables().channels.len(), &waits, |wait| match wait.on {
                WaitOn::Channel { channel, .. } => Some(channel.index()),
                _ => None,
            }),
            points: Grouped::new(owners.jobs(), || {
                shelves.points.iter().filter_map(|event| Some((job(*event)?, *event)))
            }),
            polls: polls(trace, &owners),
            contended: contended(trace, &known, (&holds, &lock_holds), (&waits, &lock_waits)),
            lock_holds,
            lock_waits,
            made: shelves.made,
            peer_events: if known.is_whole() { Grouped::default() } else { peer_events(trace) },
            known,
            owners,
            holds,
            waits,
        };
        let rows = instances::rows(&material, &used);
        material.locks = grouped(peers + 1, &rows, |(group, _)| Some(*group));
        material.lock_rows = rows.into_iter().map(|(_, row)| row).collect();
        material
    }

    /// The groups in display order: the tests, each cluster with its leaders and its peers, and the rest.
    pub fn groups(&self) -> Vec<Whose> {
        let peers = self.trace.peers();
        let mut ids: Vec<PeerId> = peers.ids().collect();
        ids.sort_by_key(|peer| {
            let scope = peers.scope(*peer);
            (scope.test, scope.cluster, peers.id(*peer), *peer)
        });
        let mut groups = vec![Whose::Tests];
        for cluster in ids.chunk_by(|one, next| peers.scope(*one) == peers.scope(*next)) {
            groups.push(Whose::Leaders(cluster[0]));
            groups.extend(cluster.iter().copied().map(Whose::Peer));
        }
        groups.push(Whose::Nobody);
        groups
    }

    /// Returns which locks, channels, variables and clients share lanes.
    pub fn shared(self) -> Shared {
        let mut locks = vec![None; self.trace.locks().len()];
        for row in &self.lock_rows {
            row.iter().for_each(|lock| locks[lock.index()] = Some(row[0]));
        }
        Shared {
            locks,
            channels: self.channels.namesakes(),
            variables: self.variables.namesakes(),
            clients: self.clients.namesakes(),
            owners: self.owners,
        }
    }

    /// The event that created `lock`, if it was recorded.
    pub fn made(&self, lock: LockId) -> Option<EventId> {
        self.made[lock.index()]
    }

    /// The tests that have events, with those events. The events that name no test come first.
    pub fn tests(&self) -> impl Iterator<Item = (Option<TestId>, &[EventId])> {
        let tests = std::iter::once(None).chain(self.trace.tests().ids().map(Some));
        let all = tests.enumerate().map(|(place, test)| (test, self.tests.of(place)));
        all.filter(|(_, events)| !events.is_empty())
    }

    /// The peer's Raft events, such as role changes, votes and log changes, in trace order.
    pub fn role_events(&self, peer: PeerId) -> &[EventId] {
        self.roles.of(peer.index())
    }

    /// The peer's events that can change its role or term, or make them unknown, in trace order.
    pub fn turns(&self, peer: PeerId) -> &[EventId] {
        self.turns.of(peer.index())
    }

    /// The first `lost` event after `event` that applies to its whole file.
    pub fn file_loss_after(&self, event: Event<'_>) -> Option<EventId> {
        let losses = self.file_losses.of(event.source().index());
        losses.get(losses.partition_point(|lost| *lost <= event.id())).copied()
    }

    /// If the file of `begin` is missing events, returns how far an interval that starts there is known: up to the
    /// peer's last event before `end`, or its last event of all if `end` is `None`.
    pub fn known_until(&self, peer: PeerId, begin: EventId, end: Option<EventId>) -> Option<EventId> {
        let may_lack = self.known.may_lack(self.trace.event(begin));
        let peer_events = self.peer_events.of(peer.index());
        let before = end.map_or(peer_events.len(), |end| peer_events.partition_point(|event| *event < end));
        let last = before.checked_sub(1).map(|last| peer_events[last]);
        may_lack.then(|| known::last_word(last, begin, end)).flatten()
    }

    /// Whether `job` is known to be running where the trace ends: it has the last event of a task that began, never
    /// ended, and whose end cannot be among the missing events.
    pub fn is_alive_at_end(&self, job: Job) -> bool {
        let life = self.trace.lifetime(job.task);
        let is_whole = |begin| !self.known.may_lack(self.trace.event(begin));
        life.end.is_none() && life.last == Some(job.last) && life.begin.is_some_and(is_whole)
    }

    /// The events without a task that belong to `peer`, or to no peer if it is `None`.
    pub fn untasked(&self, peer: Option<PeerId>) -> &[EventId] {
        self.untasked.of(group(peer))
    }

    /// The holds without a task that belong to `peer`, or to no peer if it is `None`.
    pub fn untasked_holds(&self, peer: Option<PeerId>) -> impl Iterator<Item = (Hold, bool)> {
        self.holds(self.untasked_holds.of(group(peer)))
    }

    /// The jobs that served the peer, or no peer.
    pub fn jobs(&self, peer: Option<PeerId>) -> &[Job] {
        self.jobs.of(group(peer))
    }

    /// The locks of `peer` (or of no peer) that were ever acquired or waited for, lane by lane.
    pub fn locks(&self, peer: Option<PeerId>) -> impl Iterator<Item = &[LockId]> {
        self.locks.of(group(peer)).iter().map(|row| self.lock_rows[*row as usize].as_slice())
    }

    /// The holds of `job` in order of acquisition, each with whether it was contended.
    pub fn holds_of_job(&self, job: Job) -> impl Iterator<Item = (Hold, bool)> {
        self.holds(self.job_holds.of(job.id))
    }

    /// The holds of `lock` in order of acquisition, each with whether it was contended.
    pub fn holds_of_lock(&self, lock: LockId) -> impl Iterator<Item = (Hold, bool)> {
        self.holds(self.lock_holds.of(lock.index()))
    }

    /// The events of `job` that no interval or arrow represents, in trace order.
    pub fn points_of_job(&self, job: Job) -> &[EventId] {
        self.points.of(job.id)
    }

    /// The events at which `job` was polled or returned `Pending`. Empty unless it is async.
    pub fn polls_of_job(&self, job: Job) -> &[EventId] {
        self.polls.of(job.id)
    }

    /// The waits of `job`, in order of their start.
    pub fn waits_of_job(&self, job: Job) -> impl Iterator<Item = Wait> {
        self.waits(self.job_waits.of(job.id))
    }

    /// The waits for `lock`, in order of their start.
    pub fn waits_for_lock(&self, lock: LockId) -> impl Iterator<Item = Wait> {
        self.waits(self.lock_waits.of(lock.index()))
    }

    /// The waits to send on or receive from `channel`, in order of their start.
    pub fn waits_on_channel(&self, channel: ChannelId) -> impl Iterator<Item = Wait> {
        self.waits(self.channel_waits.of(channel.index()))
    }

    /// Returns the event from which state set by `event` is unknown, because events of any task are missing from its
    /// file.
    pub fn unknown_after(&self, event: EventId) -> Option<EventId> {
        let event = self.trace.event(event);
        let losses = self.losses.of(event.source().index());
        let next = losses.get(losses.partition_point(|lost| *lost <= event.id())).copied();
        if self.known.may_lack(event) { Some(event.id()) } else { next }
    }

    /// Returns the event up to which `job` occupies its lane: its last event, or the end of its last hold or wait if
    /// that is later. Returns [`NEVER`] if the task, a hold or a wait is still open when the trace ends.
    pub fn until(&self, job: Job) -> EventId {
        let releases = self.job_holds.of(job.id).iter().map(|hold| self.holds[*hold as usize].release);
        let wakeups = self.job_waits.of(job.id).iter().map(|wait| self.waits[*wait as usize].end);
        let last = if self.is_alive_at_end(job) { NEVER } else { job.last };
        releases.chain(wakeups).map(|end| end.unwrap_or(NEVER)).fold(last, EventId::max)
    }

    fn holds(&self, places: &[u32]) -> impl Iterator<Item = (Hold, bool)> {
        let hold = |place: usize| (self.known.hold(self.trace, self.holds[place]), self.contended[place]);
        places.iter().map(move |place| hold(*place as usize))
    }

    fn waits(&self, places: &[u32]) -> impl Iterator<Item = Wait> {
        places.iter().map(|place| self.known.wait(self.trace, self.waits[*place as usize]))
    }
}

fn grouped<T>(count: usize, all: &[T], group_of: impl Fn(&T) -> Option<usize>) -> Grouped<u32> {
    Grouped::new(count, || all.iter().zip(0_u32..).filter_map(|(item, place)| Some((group_of(item)?, place))))
}

/// Groups all events by peer.
fn peer_events(trace: &Trace) -> Grouped<EventId> {
    let events = || trace.events().filter_map(|event| Some((event.peer()?.index(), event.id())));
    Grouped::new(trace.peers().len(), events)
}

/// A peer's term and incarnation as of its latest event.
#[derive(Clone, Copy, Default)]
struct Head {
    term: Option<Term>,
    incarnation: u64,
}

impl Head {
    /// Updates the state from the peer's next event. Returns whether its role or term may have changed.
    #[inline]
    fn turns(&mut self, event: Event<'_>) -> bool {
        let head = Head { term: event.term().or(self.term), incarnation: event.incarnation() };
        let differs = head.term != self.term || head.incarnation != self.incarnation;
        *self = head;
        differs || matches!(event.kind(), Some(Kind::Role | Kind::TermChange | Kind::PeerStart | Kind::PeerStop))
    }
}

/// Whether a `lost` event reports any missing events.
fn reports_loss(event: Event<'_>) -> bool {
    !matches!(event.body(), Body::Lost(body) if body.events == Some(0))
}

/// Events sorted by the lane that they belong on. Of a task's events, only those drawn as points are kept.
struct Shelves {
    tests: Vec<(usize, EventId)>,
    roles: Vec<(usize, EventId)>,
    turns: Vec<(usize, EventId)>,
    file_losses: Vec<(usize, EventId)>,
    /// All losses, by file.
    losses: Vec<(usize, EventId)>,
    untasked: Vec<(usize, EventId)>,
    points: Vec<EventId>,
    writers: Vec<Writer>,
    made: Vec<Option<EventId>>,
}

impl Shelves {
    /// Adds the lines of a log that give their peers roles.
    fn add_announcements(&mut self, facts: &Facts<'_>) {
        for shelf in [&mut self.roles, &mut self.turns] {
            shelf.extend(facts.roles().all().iter().map(|role| (role.peer.index(), role.begin)));
            shelf.sort_by_key(|(_, event)| *event);
        }
    }

    fn new(trace: &Trace) -> Shelves {
        let mut shelves = Shelves {
            tests: Vec::new(),
            roles: Vec::new(),
            turns: Vec::new(),
            file_losses: Vec::new(),
            losses: Vec::new(),
            untasked: Vec::new(),
            points: Vec::new(),
            writers: vec![Writer::default(); trace.tasks().len()],
            made: vec![None; trace.locks().len()],
        };
        let mut last = vec![Head::default(); trace.peers().len()];
        for event in trace.events() {
            let lost = event.kind() == Some(Kind::Lost) && reports_loss(event);
            if lost {
                shelves.losses.push((event.source().index(), event.id()));
            }
            match event.peer() {
                Some(peer) if last[peer.index()].turns(event) || lost => {
                    shelves.turns.push((peer.index(), event.id()));
                }
                None if lost && event.task().is_none() => {
                    shelves.file_losses.push((event.source().index(), event.id()));
                }
                _ => {}
            }
            match shelf(event) {
                Shelf::Test(test) => shelves.tests.push((test.map_or(0, |test| test.index() + 1), event.id())),
                Shelf::Role(peer) => shelves.roles.push((peer.index(), event.id())),
                Shelf::Untasked(peer) => shelves.untasked.push((group(peer), event.id())),
                // Most task events have intervals or arrows. Collect the rest now, while access is sequential.
                Shelf::Task(_) if point_look(event.kind()).is_some() => {
                    shelves.points.push(event.id());
                }
                // Client events are collected in `operations::things`.
                Shelf::Task(_) | Shelf::Client(_) => {}
            }
            if event.kind() == Some(Kind::LockNew)
                && let Some(lock) = names::lock_of(event)
            {
                shelves.made[lock.index()].get_or_insert(event.id());
            }
            if let Some(task) = event.task() {
                shelves.writers[task.index()].add(event);
            }
        }
        shelves
    }
}
