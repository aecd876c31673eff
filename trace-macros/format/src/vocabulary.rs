//! The *vocabulary*: the list of all event kinds that a trace can contain, with their fields.
//!
//! Each kind is declared only here. The native format, JSON Lines, the analyzer's typed events and the documentation
//! are all derived from this file.
//!
//! A line reads `"name" TypedForm { field: Type, rust_name = "field": Type }`; the types are those of
//! [`FieldType`]. The doc comment of each kind is its entry in the generated event reference.

mod declare;
#[cfg(feature = "json")]
pub(crate) mod rules;

use std::marker::PhantomData;

use self::declare::{field_name, field_type, rust_type, vocabulary};
use crate::value::{FieldType, FromValue, Id, ValueRef};

vocabulary! {
    /// A log line. `msg` is a template with `{name}` placeholders, and `args` maps the names to their values.
    "log" Log { msg: Text, args: Map }

    /// The test called `name` begins.
    "test.begin" TestBegin { name: Text }
    /// The test called `name` ends. `verdict` is `pass` or `fail`; `why` is the failure message.
    "test.end" TestEnd { name: Text, verdict: Text, why: Text }
    /// The test enters the phase described by `name`, such as "disconnect leader 1".
    "test.phase" TestPhase { name: Text }
    /// The test or simulated network injects a fault that affects `peers`. `what` is `partition`, `heal`, `crash`,
    /// `restart`, `disconnect`, `connect`, `delay`, `drop`, `reorder` or `pause`; `detail` is free-form.
    "fault" Fault { what: Text, peers: Ids, detail: Any }

    /// An incarnation of the peer starts. `name` is its display name, and `members` lists all peers of the cluster,
    /// including this one. `how` is `fresh`, `restarted` or `attached` (already running when recording began, so its
    /// earlier state is unknown).
    "peer.start" PeerStart { name: Text, members: Ids, how: Text }
    /// The incarnation of the peer called `name` stops. `how` is `killed`, `crashed` or `returned`.
    "peer.stop" PeerStop { name: Text, how: Text }

    /// The peer takes `role` in the event's `term`: `follower`, `candidate`, `leader`, `precandidate` or `learner`.
    "role" Role { role: Text }
    /// The peer sets `currentTerm` to the event's `term`.
    "term" TermChange {}
    /// The peer votes for the candidate `for`, which may be itself, in the event's `term`.
    "vote" Vote { candidate = "for": Id }

    /// The peer writes `entries` at consecutive indexes from `first`, overwriting any entries there and keeping later
    /// ones. Each entry has a `term` and a `digest` that identifies its command; either may be omitted if unknown.
    "log.append" LogAppend { first: Index, entries: Entries }
    /// The peer deletes the log entry at index `from` and all entries after it.
    "log.truncate" LogTruncate { from: Index }
    /// The peer sets `commitIndex` to `index`.
    "commit" Commit { index: Index }
    /// The peer applies the entry at `index` to its state machine. `entry_term` and `digest` identify the entry, as in
    /// `log.append`. `client` and `op` identify the client request, for the exactly-once check.
    "apply" Apply { index: Index, entry_term: Term, digest: Id, client: Id, op: Id }
    /// The leader sets `nextIndex` to `next` and `matchIndex` to `match` for the follower `of`.
    "progress" Progress { of: Id, next: Index, matched = "match": Index }
    /// The peer has persisted `currentTerm` (`durable_term`), `votedFor` (`vote`, null for none) and its log up to
    /// `last_index`. Emit it once the write is durable, with the values that were written.
    "persist" Persist { durable_term: Term, vote: Id, last_index: Index }
    /// A snapshot replaces the log up to `last_index`, whose entry has term `last_term`. `how` is `taken` (local
    /// compaction) or `installed` (from the leader; also sets `commitIndex` and `lastApplied`).
    "snapshot" Snapshot { last_index: Index, last_term: Term, how: Text }
    /// The peer adopts the configuration at log index `index`. A quorum is a majority of `voters` and of each set in
    /// `joint`; `learners` do not count.
    "config" Config { index: Index, voters: Ids, joint: IdSets, learners: Ids }

    /// The timer `timer` is set or reset to fire in `after` ns. `name` is its purpose, such as `election`, and `why` is
    /// the reason. `select` identifies the select that it is a case of.
    "timer.set" TimerSet { timer: Id, name: Text, after: Nanos, why: Text, select: Id }
    /// The timer `timer` is canceled. `name`, `why` and `select` are as in `timer.set`.
    "timer.stop" TimerStop { timer: Id, name: Text, why: Text, select: Id }
    /// The timer `timer` fires. `name`, `why` and `select` are as in `timer.set`.
    "timer.fire" TimerFire { timer: Id, name: Text, why: Text, select: Id }

    /// Peer `from` sends a `method` request to peer `to`. `rpc` is unique in the run and shared by the four events of a
    /// call. The other fields are Raft's arguments: `msg_term` (`term`), `prev_index` (`prevLogIndex`), `prev_term`
    /// (`prevLogTerm`), `count` (number of entries), `leader_commit` (`leaderCommit`), `last_index` (`lastLogIndex`)
    /// and `last_term` (`lastLogTerm`).
    "rpc.send" RpcSend {
        rpc: Id, method: Text, to: Id, from: Id, msg_term: Term,
        prev_index: Index, prev_term: Term, count: Count, leader_commit: Index, last_index: Index, last_term: Term,
    }
    /// The handler of request `rpc` starts. Emit it before the handler acquires any lock. Fields are as in `rpc.send`.
    "rpc.recv" RpcRecv {
        rpc: Id, method: Text, from: Id, to: Id, msg_term: Term,
        prev_index: Index, prev_term: Term, count: Count, leader_commit: Index, last_index: Index, last_term: Term,
    }
    /// The handler on peer `from` replies to the `method` request `rpc` of peer `to`. The reply carries `msg_term`
    /// (`term`), `granted` (`voteGranted`), `success`, and `index` (the log index that it reports). `outcome` is as in
    /// `rpc.return`.
    "rpc.reply" RpcReply {
        rpc: Id, method: Text, to: Id, from: Id, outcome: Text, msg_term: Term, granted: Flag, success: Flag, index: Index,
    }
    /// The call `rpc` completes at the caller. `outcome` is `ok`, `timeout`, `error`, `dropped` or `cancelled`. Other
    /// fields are as in `rpc.reply`.
    "rpc.return" RpcReturn {
        rpc: Id, method: Text, from: Id, to: Id, outcome: Text, msg_term: Term, granted: Flag, success: Flag, index: Index,
    }

    /// Peer `from` sends a one-way message of type `method` to peer `to`. `msg` is unique in the run; `why` is a
    /// free-form note. The Raft fields are as in `rpc.send` for requests and `rpc.reply` for replies.
    "msg.send" MsgSend {
        msg: Id, method: Text, to: Id, from: Id, why: Text, msg_term: Term, granted: Flag, success: Flag, index: Index,
        prev_index: Index, prev_term: Term, count: Count, leader_commit: Index, last_index: Index, last_term: Term,
    }
    /// The message `msg` is received; a duplicate is received again with the same id. Fields are as in `msg.send`.
    "msg.recv" MsgRecv {
        msg: Id, method: Text, from: Id, to: Id, why: Text, msg_term: Term, granted: Flag, success: Flag, index: Index,
        prev_index: Index, prev_term: Term, count: Count, leader_commit: Index, last_index: Index, last_term: Term,
    }
    /// The network drops the message `msg` for the reason `why`. Other fields are as in `msg.send`.
    "msg.drop" MsgDrop { msg: Id, method: Text, from: Id, to: Id, why: Text, msg_term: Term }
    /// The caller acts on the reply identified by `rpc` or `msg`; `purpose` describes how, such as "count the vote". Do
    /// not emit it for stepping down on a higher term. The extra field `inferred` is true if the emitter guessed the
    /// id.
    "reply.used" ReplyUsed { rpc: Id, msg: Id, purpose: Text }

    /// The task spawns the task `child`, called `name`. A `daemon` may wait for work forever. If `child` is async and
    /// only one thread can poll it, `thread` is that thread's task id. The extra field `pool` identifies the
    /// thread pool in which `child` is queued, and of which it occupies one thread from its begin to its end.
    "task.spawn" TaskSpawn { child: Id, name: Text, daemon: Flag, thread: Id }
    /// The first event of a task. `name` and `daemon` are as in `task.spawn`. The extra field `worker` is true for a
    /// thread of an async runtime.
    "task.begin" TaskBegin { name: Text, daemon: Flag }
    /// The last event of a task. `how` is `ok`, `panic: MESSAGE`, `cancelled` or `killed`; `cpu` is its CPU time in ns.
    /// The extra field `panicked` is true if an untracked thread ends after a panic, with no sign of having caught it.
    "task.end" TaskEnd { how: Text, cpu: Nanos }
    /// The task starts to wait for the task `child` to end. `thread` is as in `lock.wait`.
    "task.join" TaskJoin { child: Id, thread: Id }
    /// The task has joined the task `child`.
    "task.joined" TaskJoined { child: Id }
    /// The thread `by` polls the async task; `seq` counts the task's polls.
    "task.poll" TaskPoll { by: Id, seq: Count }
    /// The poll returns `Pending`. `wakers` is the number of live wakers, if known; `by` and `seq` are as in
    /// `task.poll`. Extra fields: `nested` is true if a wait was polled with a combinator's own waker; `direct` counts the
    /// waits polled with the task's waker; `thread` is the thread that stays blocked, in a `block_on` inside another poll.
    "task.pend" TaskPend { by: Id, seq: Count, wakers: Count }
    /// The async task is woken by the task `by`; `seq` is the number of its latest poll.
    "task.wake" TaskWake { by: Id, seq: Count }

    /// Declares the lock `lock`, called `name`. `rw` marks a read-write lock, whose `policy` is `writer-first`,
    /// `reader-first`, `fair` or `unknown`. `awaited` marks an async lock. `data` is true if it wraps a value whose
    /// accesses are not recorded.
    "lock.new" LockNew { lock: Id, name: Text, rw: Flag, policy: Text, awaited: Flag, data: Flag }
    /// The task is about to block on `lock`; omit the event if the lock is free. `mode` is `exclusive`, `shared` or
    /// `upgradable`. `for` is the timeout in ns. `thread` is the executor thread that an async task blocks (omit it for
    /// an `.await`). `alone` is true if the wait blocks the only thread of the process.
    "lock.wait" LockWait { lock: Id, mode: Text, thread: Id, alone: Flag, limit = "for": Nanos }
    /// An attempt to acquire `lock` in `mode` ends. The task holds the lock if `outcome` is absent, `ok` or `poisoned`,
    /// and not if it is `busy`, `timeout` or `cancelled`. `seq` counts the lock's acquisitions; increment it while
    /// holding the lock. `for` is the timeout in ns, 0 for a try-lock.
    "lock.acquire" LockAcquire { lock: Id, mode: Text, seq: Count, outcome: Text, limit = "for": Nanos }
    /// The task releases `lock`. `mode` and `seq` are those of the acquisition.
    "lock.release" LockRelease { lock: Id, mode: Text, seq: Count }
    /// The task upgrades its hold of `lock` to exclusive. `mode`, `seq` and `outcome` are as in `lock.acquire`.
    "lock.upgrade" LockUpgrade { lock: Id, mode: Text, seq: Count, outcome: Text }
    /// The task downgrades its hold of `lock` to `mode`. `seq` is as in `lock.acquire`.
    "lock.downgrade" LockDowngrade { lock: Id, mode: Text, seq: Count }

    /// Declares the semaphore `sem`, called `name`, with `permits` initial permits. The extra field `external` is as in
    /// `chan.new`.
    "sem.new" SemNew { sem: Id, name: Text, permits: Signed }
    /// The task is about to block until `sem` has `n` permits. `alone` and `for` are as in `lock.wait`.
    "sem.wait" SemWait { sem: Id, n: Signed, alone: Flag, limit = "for": Nanos }
    /// An attempt to acquire `n` permits of `sem` ends, leaving `permits` available. It succeeded if `outcome` is
    /// absent or `ok`.
    "sem.acquire" SemAcquire { sem: Id, n: Signed, permits: Signed, outcome: Text }
    /// The task releases or adds `n` permits of `sem`, making `permits` available.
    "sem.release" SemRelease { sem: Id, n: Signed, permits: Signed }

    /// Declares the condition variable `cond`, called `name`. The extra field `external` is as in `chan.new`.
    "cond.new" CondNew { cond: Id, name: Text }
    /// The task is about to wait on `cond`; emit the `lock.release` of `lock` next. `thread`, `alone` and `for` are as
    /// in `lock.wait`.
    "cond.wait" CondWait { cond: Id, lock: Id, thread: Id, alone: Flag, limit = "for": Nanos }
    /// The wait on `cond` ends; emit the `lock.acquire` of `lock` afterward. `seq` identifies the notification, if
    /// known. `outcome` is `ok` (the default), `timeout` or `cancelled`.
    "cond.wake" CondWake { cond: Id, lock: Id, seq: Count, outcome: Text }
    /// The task notifies one waiter of `cond`, or every waiter if `all` is true. `waiters` is the number of waiting
    /// tasks; `seq` counts the notifications.
    "cond.notify" CondNotify { cond: Id, all: Flag, waiters: Count, seq: Count }

    /// Declares the channel `chan`, called `name`. `capacity` is 0 if unbuffered and absent if unbounded. `flavor` is
    /// `queue`, `oneshot`, `watch` or `broadcast`. The extra field `external` is true if untraced code can end waits on
    /// it.
    "chan.new" ChanNew { chan: Id, name: Text, capacity: Count, flavor: Text }
    /// The task is about to block sending the value with id `item` on `chan`. A blocking select emits one event per
    /// case, all with the same `select` id. `thread`, `alone` and `for` are as in `lock.wait`.
    "chan.send" ChanSend { chan: Id, item: Id, select: Id, thread: Id, alone: Flag, limit = "for": Nanos }
    /// A send on `chan` ends. Pair it with its receive by `seq` (the value's position in the channel's order) or `item`
    /// (any unique id). `select` ends all cases of that select. `outcome` is `ok` (the default), `closed`, `full`,
    /// `timeout` or `cancelled`.
    "chan.sent" ChanSent { chan: Id, seq: Count, item: Id, select: Id, outcome: Text }
    /// The task is about to block receiving from `chan`. Other fields are as in `chan.send`.
    "chan.recv" ChanRecv { chan: Id, select: Id, thread: Id, alone: Flag, limit = "for": Nanos }
    /// A receive from `chan` ends. `seq`, `item` and `select` are as in `chan.sent`. `outcome` is `ok` (the default),
    /// `closed`, `empty`, `lagged`, `timeout` or `cancelled`.
    "chan.received" ChanReceived { chan: Id, seq: Count, item: Id, select: Id, outcome: Text }
    /// The channel `chan` is closed.
    "chan.close" ChanClose { chan: Id }

    /// Declares the wait group, barrier or latch `group`, called `name`, with the initial count `n`.
    "group.new" GroupNew { group: Id, name: Text, n: Signed }
    /// The counter of `group` increases by `n` to `now`; `seq` counts its changes.
    "group.add" GroupAdd { group: Id, n: Signed, now: Signed, seq: Count }
    /// The counter of `group` decreases by `n` (default 1) to `now`; `seq` counts its changes.
    "group.done" GroupDone { group: Id, n: Signed, now: Signed, seq: Count }
    /// The task is about to block until the counter of `group`, currently `now`, is zero. `thread` and `alone` are as
    /// in `lock.wait`.
    "group.wait" GroupWait { group: Id, now: Signed, thread: Id, alone: Flag }
    /// A wait on `group` returns, whether or not it blocked. `now` is the counter and `seq` the last change observed.
    /// It succeeded if `outcome` is absent or `ok`.
    "group.pass" GroupPass { group: Id, now: Signed, seq: Count, outcome: Text }

    /// The task starts the one-time initialization `once`.
    "once.begin" OnceBegin { once: Id }
    /// The initialization `once` ends. It succeeded if `outcome` is absent or `ok`.
    "once.end" OnceEnd { once: Id, outcome: Text }
    /// The task finds `once` already initialized.
    "once.pass" OncePass { once: Id }

    /// The task is about to sleep; `for` is the duration in ns. `thread` is as in `lock.wait`.
    "sleep" Sleep { duration = "for": Nanos, thread: Id }
    /// The sleep ends. `outcome` is `ok` (the default) or `cancelled`.
    "sleep.end" SleepEnd { outcome: Text }

    /// The task reads `value` from the shared variable `var`, called `name`. `version` identifies the write that it
    /// observed. `atomic` is the memory ordering (`relaxed`, `acquire`, `release`, `acqrel` or `seqcst`); omit it for a
    /// plain access.
    "var.read" VarRead { var: Id, name: Text, value: Any, version: Count, atomic: Text }
    /// The task writes `value` to `var`. `version` counts the variable's writes, including this one. `name` and
    /// `atomic` are as in `var.read`.
    "var.write" VarWrite { var: Id, name: Text, value: Any, version: Count, atomic: Text }
    /// The program checks its invariant `name`, with the result `holds`. `values` are shown if it fails; `lock` is the
    /// lock that protects it.
    "invariant" Invariant { name: Text, holds: Flag, values: Map, lock: Id }
    /// Suppresses findings of `detector` at the source location of the task's next event, for the reason `why`.
    "allow" Allow { detector: Text, why: Text }

    /// The client `client` invokes `op` on the object `key`; each client has one open operation at most. `model` is
    /// `register` (`read`, `write`, `cas`), `kv` (`get`, `put`, `append`, `txn`), `lock` (`lock`, `unlock`) or `queue`
    /// (`enqueue`, `dequeue`). `args` is a bare value for one argument and a list for several.
    "op.call" OpCall { client: Id, model: Text, op: Text, key: Any, args: Any }
    /// The open operation of `client` returns `result` from the peer `server`. `outcome` is `ok` (it took effect),
    /// `fail` (it did not) or `unknown` (it may take effect at any later time).
    "op.return" OpReturn { client: Id, outcome: Text, result: Any, server: Id }

    /// The task enters the `tracing` span `span`, with its `name` and `fields`.
    "span.enter" SpanEnter { span: Id, name: Text, fields: Map }
    /// The task exits the span `span`. Fields are as in `span.enter`.
    "span.exit" SpanExit { span: Id, name: Text, fields: Map }

    /// The process exits; `how` is `exit N` or `panic`. A trace without this event is treated as truncated.
    /// The extra field `panicked` is true if a thread has called `exit` during a panic.
    "process.end" ProcessEnd { how: Text }
    /// The emitter dropped `events` events, `bytes` bytes in all, for the reason `why`. With `unread`, they were in a
    /// damaged part of the file. With `ongoing` too, events may be missing anywhere from here on.
    "lost" Lost { events: Count, bytes: Count, why: Text, unread: Flag, ongoing: Flag }
}

/// The effect of an event on its task's open wait.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waiting {
    /// The event starts a wait. It ends the previous wait, unless both are cases of one select. A timer starts a wait
    /// only in a select.
    Begins,
    /// The event is about the scheduling of an async task, and does not end a wait.
    Keeps,
    /// The event may occur while the task waits for an RPC reply. It ends every other wait.
    Talks,
    /// The event shows that the task has continued, so it ends the wait.
    Ends,
}

/// Name and type of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldInfo {
    /// The name, as in JSON Lines.
    pub name: &'static str,
    /// The type.
    pub ty: FieldType,
}

impl Kind {
    /// The kind called `name`.
    pub fn from_name(name: &str) -> Option<Kind> {
        Kind::ALL.iter().copied().find(|kind| kind.name() == name)
    }

    /// The default topic of this kind: its name up to the dot, so `lock` for `lock.wait`.
    pub const fn topic(self) -> &'static str {
        up_to_dot(self.name())
    }

    /// Returns the effect of an event of this kind on its task's open wait.
    ///
    /// Callers must apply two exceptions. A `lock.release` right after `cond.wait` is part of that wait and does not
    /// end it. A `timer.set` outside a select counts as [`Waiting::Talks`].
    #[doc(hidden)]
    #[inline]
    pub const fn waiting(self) -> Waiting {
        match self {
            Kind::LockWait | Kind::SemWait | Kind::CondWait | Kind::GroupWait | Kind::TaskJoin | Kind::Sleep => {
                Waiting::Begins
            }
            Kind::ChanSend | Kind::ChanRecv | Kind::RpcSend | Kind::TimerSet => Waiting::Begins,
            Kind::TaskPoll | Kind::TaskPend | Kind::TaskWake => Waiting::Keeps,
            Kind::Log | Kind::SpanEnter | Kind::SpanExit | Kind::TaskSpawn | Kind::TimerStop => Waiting::Talks,
            Kind::MsgSend | Kind::MsgDrop | Kind::Fault => Waiting::Talks,
            _ => Waiting::Ends,
        }
    }

    /// Whether this kind declares an object that later events refer to by id. A ring buffer must not overwrite such an
    /// event.
    #[doc(hidden)]
    pub const fn introduces(self) -> bool {
        matches!(self, Kind::LockNew | Kind::SemNew | Kind::CondNew | Kind::ChanNew | Kind::GroupNew)
    }

    /// Whether this kind has a field called `name`; for checks at compile time.
    pub const fn has_field(self, name: &str) -> bool {
        let fields = self.fields();
        let mut place = 0;
        while place < fields.len() {
            if const_eq(fields[place].name, name) {
                return true;
            }
            place += 1;
        }
        false
    }
}

const fn up_to_dot(name: &str) -> &str {
    let mut place = 0;
    while place < name.len() && name.as_bytes()[place] != b'.' {
        place += 1;
    }
    name.split_at(place).0
}

const fn const_eq(one: &str, other: &str) -> bool {
    let (one, other) = (one.as_bytes(), other.as_bytes());
    if one.len() != other.len() {
        return false;
    }
    let mut place = 0;
    while place < one.len() {
        if one[place] != other[place] {
            return false;
        }
        place += 1;
    }
    true
}

/// The typed fields of one event kind. Implemented by the structs in [`Body`].
pub trait Typed<'a>: Default {
    /// The kind.
    const KIND: Kind;

    /// Sets the field with this index in [`Kind::fields`] to an integer, or to `None` if the field has another type.
    #[doc(hidden)]
    fn set_number(&mut self, field: u8, number: u64);

    /// As [`Typed::set_number`], for a value of any type.
    #[doc(hidden)]
    fn set(&mut self, field: u8, value: ValueRef<'a>);
}

/// A record from which a [`Body`] can be read.
pub(crate) trait OwnFields<'a> {
    /// The kind's own fields, of which `T` is the typed form.
    fn own<T: Typed<'a>>(&self) -> T;
}

/// A field that any event may have in addition to its envelope (`ts peer test cluster inc term task`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Common {
    /// Simulated time in ns.
    Sim,
    /// State read back from disk after a restart, not a new operation.
    Restored,
    /// "file:line".
    Src,
    /// `error warn info debug trace`.
    Level,
    /// `vote`, `log`, ...
    Topic,
}

impl Common {
    /// All common fields, with their names and types.
    pub const ALL: &'static [(Common, FieldInfo)] = &[
        (Common::Sim, FieldInfo { name: "sim", ty: FieldType::Nanos }),
        (Common::Restored, FieldInfo { name: "restored", ty: FieldType::Flag }),
        (Common::Src, FieldInfo { name: "src", ty: FieldType::Text }),
        (Common::Level, FieldInfo { name: "level", ty: FieldType::Text }),
        (Common::Topic, FieldInfo { name: "topic", ty: FieldType::Text }),
    ];

    /// The common field called `name`.
    pub fn from_name(name: &str) -> Option<Common> {
        Common::ALL.iter().find(|(_, info)| info.name == name).map(|(common, _)| *common)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_and_found() {
        for kind in Kind::ALL {
            assert_eq!(Kind::from_name(kind.name()), Some(*kind));
            let mut names: Vec<_> = kind.fields().iter().map(|field| field.name).collect();
            names.sort_unstable();
            names.dedup();
            assert_eq!(names.len(), kind.fields().len(), "{kind:?} names a field twice");
        }
        assert_eq!(Kind::from_name("no.such.kind"), None);
        assert_eq!((Kind::LockWait.topic(), Kind::LockWait.target()), ("lock", "peerscope::lock"));
        assert_eq!((Kind::Role.topic(), Kind::Role.target()), ("role", "peerscope::role"));
    }
}
