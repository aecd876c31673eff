//! The cross edges of happens-before: which event of another line each event is known to follow.
//!
//! This is the one place that says what orders events of different lines. A kind that gives or takes a [`Signal`] is a
//! row in [`Collector::take_in`]. What has a number or an order of its own has a module: [`items`] of channels,
//! [`notifies`], [`groups`], the [`versions`] of atomic variables; locks, where one release frees many, have [`Locks`]
//! and [`super::grants`]. The merge of files and [`crate::order`] both use the result.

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

/// For each event, the events of other lines right before it. Together with the lines this is happens-before.
#[derive(Clone, Debug, Default)]
pub(crate) struct Edges {
    /// Sorted by taker, then by giver; no pair stands twice. Taker, and how far before it the giver stands.
    pairs: Packed<2>,
}

/// `giver` happens before `taker`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Edge {
    pub(crate) taker: EventId,
    pub(crate) giver: EventId,
}

impl Edge {
    #[inline]
    fn unpack([taker, before]: [u64; 2]) -> Edge {
        Edge { taker: EventId(taker as u32), giver: EventId((taker - before) as u32) }
    }

    /// The `chan.sent` of the value that `taker` receives. It is recorded after the send, so the edge starts just before it.
    pub(crate) fn channel_send(self, trace: &Trace) -> Option<EventId> {
        let is = |event, kind| trace.event(event).kind() == Some(kind);
        if !is(self.taker, Kind::ChanReceived) {
            return None;
        }
        trace.next_in_line(self.giver).filter(|sent| is(*sent, Kind::ChanSent))
    }
}

impl Edges {
    /// The edges of events that `place` has put where they now stand. Those that this order contradicts are left out, and
    /// counted.
    pub(crate) fn new(mut edges: Vec<Edge>, place: impl Fn(EventId) -> EventId) -> (Self, u64) {
        let before = edges.len();
        edges.iter_mut().for_each(|edge| *edge = Edge { taker: place(edge.taker), giver: place(edge.giver) });
        edges.retain(|edge| edge.giver < edge.taker);
        let left_out = (before - edges.len()) as u64;
        sort(&mut edges);
        let pair = |edge: Edge| [u64::from(edge.taker.0), u64::from(edge.taker.0 - edge.giver.0)];
        (Edges { pairs: edges.into_iter().map(pair).collect() }, left_out)
    }

    /// The edges whose taker is in `takers`, in their order.
    pub(crate) fn to(&self, takers: RangeInclusive<EventId>) -> impl DoubleEndedIterator<Item = Edge> {
        let since = |first, taker| self.pairs.lower_bound(first..self.pairs.len(), 0, taker);
        let first = since(0, takers.start().0.into());
        (first..since(first, u64::from(takers.end().0) + 1)).map(|place| Edge::unpack(self.pairs.row(place)))
    }

    /// The edges from that taker on, in their order.
    pub(crate) fn from(&self, taker: EventId) -> impl Iterator<Item = Edge> {
        self.to(taker..=EventId(u32::MAX))
    }

    /// The edges to `last` and to whatever stands before it, the latest taker first.
    pub(crate) fn back_from(&self, last: EventId) -> impl Iterator<Item = Edge> {
        self.to(EventId(0)..=last).rev()
    }

    /// All edges by taker.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Edge> + Clone {
        self.pairs.scan([0, 1]).map(Edge::unpack)
    }
}

/// Brings `edges` into the order of their takers and givers; none stands twice.
pub(super) fn in_order(mut edges: Vec<Edge>) -> Vec<Edge> {
    sort(&mut edges);
    edges.dedup();
    edges
}

/// Sorts by taker, then by giver.
fn sort(pairs: &mut [Edge]) {
    // One number to compare instead of two takes half the time. They come in a few long runs that are sorted already,
    // which a stable sort merges.
    pairs.sort_by_key(|edge| u64::from(edge.taker.0) << 32 | u64::from(edge.giver.0));
}

/// What one event gives and another takes.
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
/// Nobody gave the signal.
const NO_GIVER: u32 = u32::MAX;
/// Several events gave it: whom a taker follows is not known.
const SEVERAL: u32 = u32::MAX - 1;

/// Gathers edges while the events of a trace pass by, in any order that keeps each line's.
#[derive(Debug, Default)]
pub(super) struct Collector {
    /// By signal, by object: the giver.
    given: [Vec<u32>; SIGNALS],
    taken: Vec<(Signal, u32, EventId)>,
    items: Items,
    notifies: Notifies,
    groups: Groups,
    versions: Versions,
    wakes: after_last::Wakes,
}

/// Gathers the locks and their grants while the events that name locks pass by, in any order that keeps each line's. It
/// shares nothing with a [`Collector`], so that each can have a thread.
#[derive(Debug)]
pub(super) struct Locks {
    table: Table<LockId, SourceId>,
    grants: Grants,
}

impl Locks {
    /// No grant yet; `table` has the locks that are known already.
    pub(super) fn new(table: Table<LockId, SourceId>) -> Self {
        Locks { table, grants: Grants::default() }
    }

    /// Notes which lock `event` names, and what it does to it.
    pub(super) fn take_in(&mut self, event: Event<'_>) {
        let Some(fields) = OfLock::of(event) else { return };
        let lock = self.table.take_in_lock(event.source(), &fields);
        if let (Some(lock), Some(step)) = (lock, fields.step) {
            self.grants.take_in(event, lock, step);
        }
    }

    /// The locks, and the edges of their grants in their order, without those that [`Collector::finish`] leaves out too.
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

/// Adds an edge, unless the lines say it already or it contradicts the order of a file that one writer wrote; the latter
/// is what `false` means.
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
    /// Notes what the end of a message gives or takes; `message` is its row in the table of RPCs or of one-way messages.
    #[inline]
    pub(super) fn take_in_end(&mut self, event: Event<'_>, message: usize) {
        match event.kind() {
            Some(Kind::RpcSend) => self.give(Signal::Request, Some(message), event),
            Some(Kind::RpcRecv) => self.take(Signal::Request, Some(message), event),
            Some(Kind::RpcReply) => self.give(Signal::Answer, Some(message), event),
            // An outcome other than `ok` may have come about without the answer.
            Some(Kind::RpcReturn) if event.typed::<RpcReturn<'_>>().is_some_and(|body| is_ok(body.outcome)) => {
                self.take(Signal::Answer, Some(message), event);
            }
            Some(Kind::MsgSend) => self.give(Signal::Message, Some(message), event),
            Some(Kind::MsgRecv) => self.take(Signal::Message, Some(message), event),
            _ => {}
        }
    }

    /// Notes what any other `event` gives and takes; `tables` knows all that it names.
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

    /// Things that count what is done to them.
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

    /// The edges in their order, without those that the lines say already and those that contradict the order of a file
    /// that one writer wrote. `line_of` and `file_order` (a file's number, if one writer wrote it) are asked for events.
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
            // A request that was sent twice under one id has no answer of its own.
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
