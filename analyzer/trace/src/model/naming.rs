//! Fills the trace's tables of objects (peers, tasks, locks, channels and so on) from the ids and names in events.
//!
//! This is the only place that lists which fields of which event kinds refer to an object.

use peerscope_format::value::Id;
use peerscope_format::vocabulary::{
    Body, CondWait, CondWake, Invariant, Kind, LockAcquire, LockDowngrade, LockNew, LockRelease, LockUpgrade, LockWait,
    MsgDrop, MsgRecv, MsgSend, RpcRecv, RpcReply, RpcReturn, RpcSend,
};

use super::grants::{LockStep, granted};
use super::{Dense, Event, LockId, PeerScope, Scope, SourceId, Table, Tables};
use super::{TaskId, Trace};

impl Tables {
    /// Adds the objects that an event with this `scope` and `body` refers to. Locks are added by
    /// [`Table::take_in_lock`] instead, and messages by [`Tables::take_in_end`].
    pub(super) fn take_in(&mut self, scope: &Scope, body: &Body<'_>) {
        let file = scope.source;
        match body {
            Body::TestBegin(body) => name(&mut self.tests, scope.test, body.name),
            Body::PeerStart(body) => {
                name(&mut self.peers, scope.peer, body.name);
                body.members.iter().flat_map(|members| members.iter()).for_each(|id| self.peer(scope, Some(id)));
            }
            Body::Config(body) => {
                [body.voters, body.learners]
                    .iter()
                    .flatten()
                    .copied()
                    .chain(body.joint.iter().flat_map(|sets| sets.iter()))
                    .flat_map(|ids| ids.iter())
                    .for_each(|id| self.peer(scope, Some(id)));
            }
            Body::Fault(body) => {
                body.peers.iter().flat_map(|peers| peers.iter()).for_each(|id| self.peer(scope, Some(id)));
            }
            Body::Vote(body) => self.peer(scope, body.candidate.filter(is_candidate)),
            Body::Progress(body) => self.peer(scope, body.of),
            Body::Persist(body) => self.peer(scope, body.vote.filter(is_candidate)),
            Body::TimerSet(body) => enter(&mut self.timers, file, body.timer, body.name),
            Body::TimerStop(body) => enter(&mut self.timers, file, body.timer, body.name),
            Body::TimerFire(body) => enter(&mut self.timers, file, body.timer, body.name),
            Body::ReplyUsed(body) => {
                enter(&mut self.rpcs, (), body.rpc, None);
                enter(&mut self.messages, (), body.msg, None);
            }
            Body::TaskSpawn(body) => {
                enter(&mut self.tasks, file, body.child, body.name);
                enter(&mut self.tasks, file, body.thread, None);
            }
            Body::TaskBegin(body) => name(&mut self.tasks, scope.task, body.name),
            Body::TaskJoin(body) => enter(&mut self.tasks, file, body.child, None),
            Body::TaskJoined(body) => enter(&mut self.tasks, file, body.child, None),
            Body::TaskPoll(body) => enter(&mut self.tasks, file, body.by, None),
            Body::TaskPend(body) => enter(&mut self.tasks, file, body.by, None),
            Body::TaskWake(body) => enter(&mut self.tasks, file, body.by, None),
            Body::OpCall(body) => enter(&mut self.clients, (), body.client, None),
            Body::OpReturn(body) => enter(&mut self.clients, (), body.client, None),
            Body::Apply(body) => enter(&mut self.clients, (), body.client, None),
            _ => self.take_in_primitive(scope, body),
        }
    }

    /// The primitives that tasks share within a process.
    fn take_in_primitive(&mut self, scope: &Scope, body: &Body<'_>) {
        let file = scope.source;
        match body {
            Body::SemNew(body) => enter(&mut self.semaphores, file, body.sem, body.name),
            Body::SemWait(body) => enter(&mut self.semaphores, file, body.sem, None),
            Body::SemAcquire(body) => enter(&mut self.semaphores, file, body.sem, None),
            Body::SemRelease(body) => enter(&mut self.semaphores, file, body.sem, None),
            Body::CondNew(body) => enter(&mut self.conditions, file, body.cond, body.name),
            Body::CondWait(body) => enter(&mut self.conditions, file, body.cond, None),
            Body::CondWake(body) => enter(&mut self.conditions, file, body.cond, None),
            Body::CondNotify(body) => enter(&mut self.conditions, file, body.cond, None),
            Body::ChanNew(body) => enter(&mut self.channels, file, body.chan, body.name),
            Body::ChanSend(body) => enter(&mut self.channels, file, body.chan, None),
            Body::ChanSent(body) => enter(&mut self.channels, file, body.chan, None),
            Body::ChanRecv(body) => enter(&mut self.channels, file, body.chan, None),
            Body::ChanReceived(body) => enter(&mut self.channels, file, body.chan, None),
            Body::ChanClose(body) => enter(&mut self.channels, file, body.chan, None),
            Body::GroupNew(body) => enter(&mut self.groups, file, body.group, body.name),
            Body::GroupAdd(body) => enter(&mut self.groups, file, body.group, None),
            Body::GroupDone(body) => enter(&mut self.groups, file, body.group, None),
            Body::GroupWait(body) => enter(&mut self.groups, file, body.group, None),
            Body::GroupPass(body) => enter(&mut self.groups, file, body.group, None),
            Body::OnceBegin(body) => enter(&mut self.onces, file, body.once, None),
            Body::OnceEnd(body) => enter(&mut self.onces, file, body.once, None),
            Body::OncePass(body) => enter(&mut self.onces, file, body.once, None),
            Body::VarRead(body) => enter(&mut self.variables, file, body.var, body.name),
            Body::VarWrite(body) => enter(&mut self.variables, file, body.var, body.name),
            _ => {}
        }
    }

    fn peer(&mut self, scope: &Scope, id: Option<Id<'_>>) {
        enter(&mut self.peers, PeerScope { test: scope.test, cluster: scope.cluster }, id, None);
    }

    /// Adds the message and the peers that `end` refers to. Returns the row of the message, if it has an id.
    pub(super) fn take_in_end(&mut self, scope: &Scope, end: &End<'_>) -> Option<usize> {
        let row = match end.of {
            Sort::Rpc => end.id.map(|id| self.rpcs.intern((), id).index()),
            Sort::Message => end.id.map(|id| self.messages.intern((), id).index()),
        };
        end.peers.into_iter().for_each(|peer| self.peer(scope, peer));
        row
    }
}

impl Table<TaskId, SourceId> {
    /// Names each goroutine that a lab's network has started for one request after the method of that request.
    pub(super) fn name_handlers(&mut self, trace: &Trace) {
        if !trace.sources().iter().any(|source| source.is_go()) {
            return;
        }
        for event in trace.events_of(&[Kind::RpcRecv]).chain(trace.events_of(&[Kind::MsgRecv])) {
            if let Some(task) = event.head().task
                && let Id::Text(name) = self.label(task)
                && (name == "RPC handler" || name.starts_with("reader.func@dmxsrv.go"))
                && let Some(method) = event.field::<&str>("method").or_else(|| event.field("why"))
            {
                self.set_name(task, &format!("{method} handler"));
            }
        }
    }
}

/// Whether a vote names a peer: a negative number or an empty string means "no vote".
fn is_candidate(id: &Id<'_>) -> bool {
    !matches!(id, Id::Negative(_) | Id::Text(""))
}

/// One end of a message: the ids in an event that sends, receives or drops it. Apart from lock events, most events that
/// refer to an object are of this sort, so they have their own decoding path.
pub(super) struct End<'t> {
    of: Sort,
    id: Option<Id<'t>>,
    peers: [Option<Id<'t>>; 2],
}

/// The table that a message id belongs to.
enum Sort {
    Rpc,
    Message,
}

impl<'t> End<'t> {
    /// `None` if `event` is not such an end.
    #[inline]
    pub(super) fn of(event: Event<'t>) -> Option<End<'t>> {
        macro_rules! end {
            ($kind:ident, $id:ident, $of:ident) => {
                event.typed::<$kind<'t>>().map(|$kind { $id: id, from, to, .. }| End {
                    of: Sort::$of,
                    id,
                    peers: [from, to],
                })
            };
        }
        match event.kind()? {
            Kind::RpcSend => end!(RpcSend, rpc, Rpc),
            Kind::RpcRecv => end!(RpcRecv, rpc, Rpc),
            Kind::RpcReply => end!(RpcReply, rpc, Rpc),
            Kind::RpcReturn => end!(RpcReturn, rpc, Rpc),
            Kind::MsgSend => end!(MsgSend, msg, Message),
            Kind::MsgRecv => end!(MsgRecv, msg, Message),
            Kind::MsgDrop => end!(MsgDrop, msg, Message),
            _ => None,
        }
    }
}

/// The lock-related fields of an event.
pub(super) struct OfLock<'t> {
    lock: Option<Id<'t>>,
    name: Option<&'t str>,
    /// The operation on the lock, if any.
    pub(super) step: Option<LockStep>,
}

impl<'t> OfLock<'t> {
    /// Returns `None` if events of this kind do not refer to a lock.
    #[inline]
    pub(super) fn of(event: Event<'t>) -> Option<OfLock<'t>> {
        let names = |lock, name| Some(OfLock { lock, name, step: None });
        match event.kind()? {
            Kind::LockAcquire => {
                let LockAcquire { lock, seq, mode, outcome, .. } = event.typed()?;
                let shared = matches!(mode, Some("shared" | "upgradable"));
                let step = granted(outcome).then_some(LockStep::Acquire { seq, shared });
                Some(OfLock { lock, name: None, step })
            }
            Kind::LockRelease => {
                let LockRelease { lock, seq, .. } = event.typed()?;
                Some(OfLock { lock, name: None, step: Some(LockStep::Release { seq }) })
            }
            Kind::LockUpgrade => {
                let LockUpgrade { lock, seq, outcome, .. } = event.typed()?;
                let step = granted(outcome).then_some(LockStep::Upgrade { seq });
                Some(OfLock { lock, name: None, step })
            }
            Kind::LockDowngrade => {
                let LockDowngrade { lock, seq, .. } = event.typed()?;
                Some(OfLock { lock, name: None, step: Some(LockStep::Downgrade { seq }) })
            }
            Kind::LockWait => names(event.typed::<LockWait<'t>>()?.lock, None),
            Kind::LockNew => event.typed::<LockNew<'t>>().and_then(|body| names(body.lock, body.name)),
            Kind::Invariant => names(event.typed::<Invariant<'t>>()?.lock, None),
            Kind::CondWait => names(event.typed::<CondWait<'t>>()?.lock, None),
            Kind::CondWake => names(event.typed::<CondWake<'t>>()?.lock, None),
            _ => None,
        }
    }
}

impl Table<LockId, SourceId> {
    /// Adds the lock that an event of `file` refers to, if any.
    #[inline]
    pub(super) fn take_in_lock(&mut self, file: SourceId, fields: &OfLock<'_>) -> Option<LockId> {
        let lock = fields.lock.map(|id| self.intern(file, id));
        name(self, lock, fields.name);
        lock
    }
}

fn enter<I: Dense, S: Copy + Eq + std::hash::Hash>(
    table: &mut Table<I, S>,
    scope: S,
    id: Option<Id<'_>>,
    text: Option<&str>,
) {
    let thing = id.map(|id| table.intern(scope, id));
    name(table, thing, text);
}

fn name<I: Dense, S: Copy + Eq + std::hash::Hash>(table: &mut Table<I, S>, thing: Option<I>, text: Option<&str>) {
    if let (Some(thing), Some(text)) = (thing, text) {
        table.set_name(thing, text);
    }
}

#[cfg(test)]
mod tests {
    use peerscope_format::vocabulary::Kind;

    use crate::testing::trace_from_jsonl;

    #[test]
    fn whatever_has_a_field_for_a_lock_names_one() {
        let kinds = Kind::ALL.iter().filter(|kind| kind.fields().iter().any(|field| field.name == "lock"));
        let named = kinds.map(|kind| {
            let line = format!("{{\"ts\":1,\"task\":1,\"kind\":\"{}\",\"lock\":\"mu\"}}", kind.name());
            (kind.name(), trace_from_jsonl(&line).locks().len())
        });
        let named: Vec<_> = named.collect();
        assert!(named.len() > 5 && named.iter().all(|(_, locks)| *locks == 1), "{named:?}");
    }
}
