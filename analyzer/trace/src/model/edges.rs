//! Derives the happens-before edges between tasks, such as from a message's send to its receive.
//!
//! The events of one task form a *line*, which program order already orders. An edge connects two lines: its *giver* is
//! the earlier event, and its *taker* the later one. This module is the only place that defines which events create
//! edges. Both the merging of files and [`crate::order`] use the result.
//!
//! A simple pairing, such as spawn and begin, is a [`Signal`] with a match arm in [`Collector::take_in`]. Primitives
//! that have sequence numbers or their own ordering rules have a module each: [`items`] for channels, [`notifies`] for
//! condition variables, [`groups`] for wait groups and [`versions`] for atomics. One lock release can precede many
//! acquisitions, so locks are handled by [`Locks`] and [`super::grants`].

mod after_last;
mod groups;
mod items;
mod notifies;
mod versions;

use std::ops::RangeInclusive;

use peerscope_format::value::Id;
use peerscope_format::vocabulary::{Body, Kind, RpcReturn, VarRead, VarWrite};

use self::after_last::{AfterLast, last_before};
use self::groups::Groups;
use self::items::{Items, Mark};
use self::notifies::Notifies;
use self::versions::{Access, Versions};
use super::grants::Grants;
use super::naming::OfLock;
use super::packed::Packed;
use super::{Dense, Event, EventId, LineId, LockId, SourceId, Table, Tables, Trace};

/// For each event, its direct predecessors on other lines. Together with program order, they define happens-before.
#[derive(Clone, Debug, Default)]
pub struct Edges {
    /// Rows of `(taker, taker - giver)`, sorted by taker and then by giver, without duplicates.
    pairs: Packed<2>,
}

/// `giver` happens before `taker`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Edge {
    /// The later event.
    pub taker: EventId,
    /// The earlier event.
    pub giver: EventId,
}

impl Edge {
    #[inline]
    fn unpack([taker, before]: [u64; 2]) -> Edge {
        Edge { taker: EventId(taker as u32), giver: EventId((taker - before) as u32) }
    }

    /// The `chan.sent` of the value that `taker` receives. It is recorded after the send, so the edge starts just before it.
    pub fn channel_send(self, trace: &Trace) -> Option<EventId> {
        let is = |event, kind| trace.event(event).kind() == Some(kind);
        if !is(self.taker, Kind::ChanReceived) {
            return None;
        }
        trace.next_in_line(self.giver).filter(|sent| is(*sent, Kind::ChanSent))
    }
}

impl Edges {
    /// Renumbers the events of `edges` with `place`, which maps old ids to final ones. Edges that point backwards in
    /// the final order are dropped, and their number is returned.
    pub fn new(mut edges: Vec<Edge>, place: impl Fn(EventId) -> EventId) -> (Self, u64) {
        let before = edges.len();
        edges.iter_mut().for_each(|edge| *edge = Edge { taker: place(edge.taker), giver: place(edge.giver) });
        edges.retain(|edge| edge.giver < edge.taker);
        let left_out = (before - edges.len()) as u64;
        sort(&mut edges);
        let pair = |edge: Edge| [u64::from(edge.taker.0), u64::from(edge.taker.0 - edge.giver.0)];
        (Edges { pairs: edges.into_iter().map(pair).collect() }, left_out)
    }

    /// The edges whose taker is in `takers`, in their order.
    #[inline]
    pub(crate) fn to(&self, takers: RangeInclusive<EventId>) -> impl DoubleEndedIterator<Item = Edge> {
        let since = |first, taker| self.pairs.lower_bound(first..self.pairs.len(), 0, taker);
        let first = since(0, takers.start().0.into());
        (first..since(first, u64::from(takers.end().0) + 1)).map(|place| Edge::unpack(self.pairs.row(place)))
    }

    /// The edges whose taker is `taker` or a later event, in order.
    #[inline]
    pub fn from(&self, taker: EventId) -> impl Iterator<Item = Edge> {
        self.to(taker..=EventId(u32::MAX))
    }

    /// The edges whose taker is `last` or an earlier event, in reverse order.
    pub fn back_from(&self, last: EventId) -> impl Iterator<Item = Edge> {
        self.to(EventId(0)..=last).rev()
    }

    /// All edges by taker.
    pub fn iter(&self) -> impl Iterator<Item = Edge> + Clone {
        self.pairs.scan([0, 1]).map(Edge::unpack)
    }
}

/// Sorts `edges` by taker and then by giver, and removes duplicates.
pub(super) fn in_order(mut edges: Vec<Edge>) -> Vec<Edge> {
    sort(&mut edges);
    edges.dedup();
    edges
}

/// Sorts by taker, then by giver.
fn sort(pairs: &mut [Edge]) {
    // Comparing one number instead of two halves the time. The input consists of a few long sorted runs, which a stable
    // sort merges.
    pairs.sort_by_key(|edge| u64::from(edge.taker.0) << 32 | u64::from(edge.giver.0));
}

/// A kind of edge where one event per object is the giver, and the takers are matched by the object's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Signal {
    /// `task.spawn` to `task.begin`, by task.
    Spawned,
    /// `task.end` to `task.joined`, by task.
    Ended,
    /// `rpc.send` to `rpc.recv`, by RPC.
    Request,
    /// `rpc.reply` to `rpc.return`, by RPC.
    Answer,
    /// `msg.send` to `msg.recv`, by message.
    Message,
    /// `once.end` to `once.pass`, by one-time initialisation.
    Initialised,
    /// `chan.close` to a receive that found it closed, by channel.
    Closed,
}

fn is_ok(outcome: Option<&str>) -> bool {
    matches!(outcome, None | Some("ok"))
}

const SIGNALS: usize = Signal::Closed as usize + 1;
/// Marks a signal that no event gave.
const NO_GIVER: u32 = u32::MAX;
/// Marks a signal that several events gave. The giver is ambiguous, so no edge is created.
const SEVERAL: u32 = u32::MAX - 1;

/// Collects edges from a stream of events. The events may come in any order that preserves program order.
#[derive(Debug, Default)]
pub(super) struct Collector {
    /// The giver, indexed by signal and then by object.
    given: [Vec<u32>; SIGNALS],
    taken: Vec<(Signal, u32, EventId)>,
    items: Items,
    notifies: Notifies,
    groups: Groups,
    versions: Versions,
    wakes: after_last::Wakes,
}

/// Collects the table of locks and their acquisitions from a stream of lock events, in any order that preserves program
/// order. It shares no state with [`Collector`], so the two can run on separate threads.
#[derive(Debug)]
pub(super) struct Locks {
    table: Table<LockId, SourceId>,
    grants: Grants,
}

impl Locks {
    /// Creates a collector with no acquisitions. `table` has the locks that are already known.
    pub(super) fn new(table: Table<LockId, SourceId>) -> Self {
        Locks { table, grants: Grants::default() }
    }

    /// Records the lock that `event` refers to, and the operation on it.
    pub(super) fn take_in(&mut self, event: Event<'_>) {
        let Some(fields) = OfLock::of(event) else { return };
        let lock = self.table.take_in_lock(event.source(), &fields);
        if let (Some(lock), Some(step)) = (lock, fields.step) {
            self.grants.take_in(event, lock, step);
        }
    }

    /// Returns the table of locks and the sorted edges between their holders. Edges are filtered as in
    /// [`Collector::finish`].
    pub(super) fn finish(
        self,
        line_of: impl Fn(EventId) -> Option<LineId>,
        file_order: impl Fn(EventId) -> Option<u32>,
    ) -> (Table<LockId, SourceId>, Vec<Edge>) {
        let mut pairs = Vec::new();
        self.grants.finish(&line_of, &mut |giver, taker| add(&mut pairs, Edge { taker, giver }, &line_of, &file_order));
        sort(&mut pairs);
        (self.table, pairs)
    }
}

/// Adds `edge`, unless program order already implies it or it contradicts the order of a single-writer file. Returns
/// `false` only in the second case.
fn add(
    pairs: &mut Vec<Edge>,
    edge: Edge,
    line_of: impl Fn(EventId) -> Option<LineId>,
    file_order: impl Fn(EventId) -> Option<u32>,
) -> bool {
    let Edge { taker, giver } = edge;
    let same_line = line_of(taker).is_some_and(|line| line_of(giver) == Some(line));
    let against_file = giver > taker && file_order(taker).is_some_and(|file| file_order(giver) == Some(file));
    if giver != taker && !same_line && !against_file {
        pairs.push(edge);
    }
    !against_file
}

impl Collector {
    /// Records one end of a message as a giver or taker. `message` is its row in the table of RPCs or of one-way
    /// messages.
    #[inline]
    pub(super) fn take_in_end(&mut self, event: Event<'_>, message: usize) {
        match event.kind() {
            Some(Kind::RpcSend) => self.give(Signal::Request, Some(message), event),
            Some(Kind::RpcRecv) => self.take(Signal::Request, Some(message), event),
            Some(Kind::RpcReply) => self.give(Signal::Answer, Some(message), event),
            // A call with an outcome other than `ok` may have returned without receiving the reply.
            Some(Kind::RpcReturn) if event.typed::<RpcReturn<'_>>().is_some_and(|body| is_ok(body.outcome)) => {
                self.take(Signal::Answer, Some(message), event);
            }
            Some(Kind::MsgSend) => self.give(Signal::Message, Some(message), event),
            Some(Kind::MsgRecv) => self.take(Signal::Message, Some(message), event),
            _ => {}
        }
    }

    /// Records any other `event` as a giver or taker. The objects that it refers to must already be in `tables`.
    pub(super) fn take_in(&mut self, event: Event<'_>, body: &Body<'_>, tables: &Tables) {
        let file = event.source();
        let task = |id: Option<Id<'_>>| id.and_then(|id| tables.tasks.get(file, id)).map(Dense::index);
        let own_task = event.task().map(Dense::index);
        let channel = |id: Option<Id<'_>>| id.and_then(|id| tables.channels.get(file, id));
        let once = |id: Option<Id<'_>>| id.and_then(|id| tables.onces.get(file, id)).map(Dense::index);
        match body {
            Body::TaskSpawn(body) => self.give(Signal::Spawned, task(body.child), event),
            Body::TaskBegin(_) => self.take(Signal::Spawned, own_task, event),
            Body::TaskEnd(_) => self.give(Signal::Ended, own_task, event),
            Body::TaskJoined(body) => self.take(Signal::Ended, task(body.child), event),
            Body::TaskWake(body) => self.wakes.wakes(body.by.and_then(|id| tables.tasks.get(file, id)), event),
            Body::TaskPoll(_) => self.wakes.polled(event),
            Body::OnceEnd(body) if is_ok(body.outcome) => self.give(Signal::Initialised, once(body.once), event),
            Body::OncePass(body) => self.take(Signal::Initialised, once(body.once), event),
            Body::ChanNew(body) => self.items.made(channel(body.chan), body.capacity, body.flavor),
            Body::ChanSend(body) => self.items.send(channel(body.chan), event),
            Body::ChanSent(body) => {
                let mark = Mark::of(body.seq, body.item).filter(|_| is_ok(body.outcome));
                self.items.sent(channel(body.chan), mark, body.seq, event);
            }
            Body::ChanClose(body) => self.give(Signal::Closed, channel(body.chan).map(Dense::index), event),
            Body::ChanReceived(body) if body.outcome == Some("closed") => {
                self.take(Signal::Closed, channel(body.chan).map(Dense::index), event);
            }
            Body::ChanReceived(body) => {
                self.items.received(channel(body.chan), Mark::of(body.seq, body.item), body.seq, event);
            }
            _ => self.take_in_counted(event, body, tables),
        }
    }

    /// Handles the primitives that number their operations: condition variables, wait groups and atomics.
    fn take_in_counted(&mut self, event: Event<'_>, body: &Body<'_>, tables: &Tables) {
        let file = event.source();
        let condition = |id: Option<Id<'_>>| id.and_then(|id| tables.conditions.get(file, id));
        let group = |id: Option<Id<'_>>| id.and_then(|id| tables.groups.get(file, id));
        let variable = |id: Option<Id<'_>>| id.and_then(|id| tables.variables.get(file, id));
        match body {
            Body::CondNotify(body) => self.notifies.notify(condition(body.cond), body.seq, event),
            Body::CondWait(body) => self.notifies.wait(condition(body.cond), event),
            Body::CondWake(body) if is_ok(body.outcome) => self.notifies.wake(condition(body.cond), body.seq, event),
            Body::GroupDone(body) => self.groups.done(group(body.group), body.seq, event),
            Body::GroupPass(body) if is_ok(body.outcome) => self.groups.pass(group(body.group), body.seq, event),
            Body::VarWrite(VarWrite { var, version, value, atomic, .. }) => {
                self.versions.written(
                    &Access { variable: variable(*var), version: *version, value: *value, atomic: *atomic },
                    event,
                );
            }
            Body::VarRead(VarRead { var, version, value, atomic, .. }) => {
                self.versions.read(
                    &Access { variable: variable(*var), version: *version, value: *value, atomic: *atomic },
                    event,
                );
            }
            _ => {}
        }
    }

    #[inline]
    fn give(&mut self, signal: Signal, object: Option<usize>, event: Event<'_>) {
        let Some(object) = object else { return };
        let givers = &mut self.given[signal as usize];
        if givers.len() <= object {
            givers.resize(object + 1, NO_GIVER);
        }
        givers[object] = if givers[object] == NO_GIVER { event.id().0 } else { SEVERAL };
    }

    fn take(&mut self, signal: Signal, object: Option<usize>, event: Event<'_>) {
        self.taken.extend(object.map(|object| (signal, object as u32, event.id())));
    }

    /// Returns the sorted edges. Those that program order implies, or that contradict the order of a single-writer
    /// file, are omitted.
    ///
    /// `line_of` returns an event's line. `file_order` returns the number of its file, if that has a single writer.
    pub(super) fn finish(
        self,
        trace: &Trace,
        line_of: impl Fn(EventId) -> Option<LineId>,
        file_order: impl Fn(EventId) -> Option<u32>,
    ) -> Vec<Edge> {
        let Collector { given, taken, items, notifies, groups, versions, wakes } = self;
        let mut pairs = Vec::new();
        let mut add = |giver: EventId, taker: EventId| add(&mut pairs, Edge { taker, giver }, &line_of, &file_order);
        let giver = |signal: Signal, object: u32| given[signal as usize].get(object as usize).copied();
        for (signal, object, taker) in taken {
            // If two requests share an id, a reply cannot be matched to either.
            let ambiguous = signal == Signal::Answer && giver(Signal::Request, object) == Some(SEVERAL);
            match giver(signal, object) {
                None | Some(NO_GIVER | SEVERAL) => {}
                Some(_) if ambiguous => {}
                Some(giver) => {
                    add(EventId(giver), taker);
                }
            }
        }
        notifies.finish(&mut add);
        let mut after_last = versions.finish(&mut add);
        groups.finish(&line_of, &mut add);
        after_last.extend(items.finish(&line_of, &mut add));
        after_last.extend(wakes.finish(trace));
        last_before(trace, after_last, |giver, taker| {
            add(giver, taker);
        });
        sort(&mut pairs);
        pairs
    }
}
