//! Formats peers, tasks, locks and waits as English phrases, such as "task 3 of peer 0 waits for lock `state`".
//!
//! All detectors and reports use these helpers, so that an object has the same name in every message.
//!
//! These are the words of findings, in which code is between backticks and nothing is escaped yet. The phrase for any
//! one event, ready for display, comes from `words` in the report crate.

pub mod constants;
pub(crate) mod raft;
pub mod verbs;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Body;
use peerscope_trace::model::{Dense, Event, EventId, LockId, PeerId, PeerScope, RpcId, SourceId, TaskId, Trace};
use peerscope_trace::text::enumerate;

use crate::facts::sync::waits::is_nil_channel;
use crate::facts::{Facts, Socket, Wait, WaitOn};

/// ` in term 2`, to end a phrase; empty if the term is not recorded.
pub fn in_term(term: Option<Term>) -> String {
    term.map_or_else(String::new, |term| format!(" in term {term}"))
}

/// Whether the `chan.new` event `new` creates its channel. Go also records one at the first use of a nil channel, and
/// of a channel that untraced code has made.
pub fn creates_channel(new: Event<'_>) -> bool {
    let trace = new.trace();
    let channel = new.field("chan").and_then(|id| trace.tables().channels.get(new.source(), id));
    let is_first_use = trace.source(new.source()).is_go() && new.field("external") == Some(true);
    !is_first_use && !channel.is_some_and(|channel| is_nil_channel(new, channel))
}

/// Formats the objects of a trace as phrases. The documentation of each method shows an example.
#[derive(Clone, Copy)]
pub struct Words<'t>(pub &'t Trace);

impl Words<'_> {
    /// `peer 0`, or `peer 0 of group 100` if another group of its test has a peer 0 too.
    pub fn peer(self, peer: PeerId) -> String {
        format!("peer {}{}", self.0.peers().name(peer), self.group_of(peer))
    }

    /// ` of group 100`, or nothing if the name of `peer` is enough.
    pub(crate) fn group_of(self, peer: PeerId) -> String {
        let (peers, clusters) = (self.0.peers(), self.0.clusters());
        let PeerScope { test, cluster: Some(own) } = peers.scope(peer) else { return String::new() };
        let namesake_in = |cluster| peers.get(PeerScope { test, cluster: Some(cluster) }, peers.id(peer));
        let mut namesakes = clusters.ids().filter(|cluster| *cluster != own).filter_map(namesake_in);
        if namesakes.any(|other| peers.label(other) == peers.label(peer)) {
            format!(" of group {}", clusters.name(own))
        } else {
            String::new()
        }
    }

    /// `peers 0 and 1`. Adds their clusters or tests if the names alone are ambiguous. A long list is truncated.
    pub fn peers(self, peers: &[PeerId]) -> String {
        const MOST: usize = 12;
        let mut peers = peers.to_vec();
        peers.sort_by_key(|peer| self.0.peers().id(*peer));
        let mut names: Vec<_> = peers.iter().map(|peer| self.0.peers().name(*peer).into_owned()).collect();
        let mut group = peers.first().map(|peer| self.group_of(*peer)).unwrap_or_default();
        let has_namesakes = names.windows(2).any(|pair| pair[0] == pair[1]);
        if has_namesakes || peers.iter().any(|peer| self.group_of(*peer) != group) {
            names = peers.iter().map(|peer| self.full_name(*peer)).collect();
            group.clear();
        }
        let all = names.len();
        if all > MOST {
            names.truncate(MOST);
            names.push(format!("{} more", all - MOST));
        }
        format!("peer{} {}{group}", if all == 1 { "" } else { "s" }, enumerate(&names))
    }

    /// ``0 of cluster `x` ``: the name with all of its scope.
    pub fn full_name(self, peer: PeerId) -> String {
        let scope = self.0.peers().scope(peer);
        let cluster =
            scope.cluster.map_or_else(String::new, |id| format!(" of cluster `{}`", self.0.clusters().name(id)));
        let test = scope.test.map_or_else(String::new, |id| format!(" in test `{}`", self.0.tests().name(id)));
        format!("{}{cluster}{test}", self.0.peers().name(peer))
    }

    /// `task 3`, or ``task `ticker` (3)``.
    pub fn task(self, task: TaskId) -> String {
        let (name, id) = (self.0.tasks().name(task), self.0.tasks().id(task).to_string());
        if name == id { format!("task {id}") } else { format!("task `{name}` ({id})") }
    }

    /// The peer of `task`, if that tells it from a task with the same id in another process.
    fn distinguishing_peer(self, task: TaskId) -> Option<PeerId> {
        let tasks = self.0.tasks();
        let peer = self.0.lifetime(task).peer?;
        let process = tasks.scope(task);
        let mut others = (0..self.0.sources().len()).map(SourceId::from_index).filter(|other| *other != process);
        if !others.any(|other| tasks.get(other, tasks.id(task)).is_some()) {
            return None;
        }
        // In a process with several peers, a task may work for all of them.
        let own_scopes = self.0.base_scopes().iter().filter(|scope| scope.source == process);
        own_scopes.filter_map(|scope| scope.peer).all(|own| own == peer).then_some(peer)
    }

    /// `task 3 of peer 0`: the task that recorded the event.
    pub fn author(self, event: EventId) -> String {
        let event = self.0.event(event);
        let peer = event.peer().or_else(|| self.distinguishing_peer(event.task()?));
        match (event.task(), peer) {
            (Some(task), Some(peer)) => format!("{} of {}", self.task(task), self.peer(peer)),
            (Some(task), None) => self.task(task),
            (None, Some(peer)) => self.peer(peer),
            (None, None) => "an unknown task".into(),
        }
    }

    /// `task 3 of peer 0`: the waiting task. If it has recorded no event yet, the wait begins at its parent's event.
    pub fn waiter(self, wait: &Wait) -> String {
        let peer = self.0.event(wait.begin).peer().or_else(|| self.distinguishing_peer(wait.task));
        let of = peer.map_or_else(String::new, |peer| format!(" of {}", self.peer(peer)));
        format!("{}{of}", self.task(wait.task))
    }

    /// `task 3 of peer 0 waits for lock x`.
    pub fn waiting(self, facts: &Facts<'_>, wait: &Wait) -> String {
        if wait.on == WaitOn::Poll && facts.wait_graph().causes().stalled.contains(&wait.task) {
            return format!("{} blocks in an untracked call after this event", self.waiter(wait));
        }
        let peer = self.0.event(wait.begin).peer();
        format!("{} waits {}", self.waiter(wait), self.wait(facts, wait.on, peer))
    }

    /// `task 3 of peer 0 acquires lock x`, for the hold that began with `acquire`.
    pub(crate) fn taking(self, facts: &Facts<'_>, acquire: EventId) -> String {
        let who = self.author(acquire);
        match facts.holds().began_at(acquire) {
            Some(hold) => format!("{who} acquires {}", self.lock(facts, hold.lock, self.0.event(acquire).peer())),
            None => format!("{who} acquires the lock"),
        }
    }

    /// ``task 3 of peer 0 writes `votes` = 2``, at a `var.write`.
    pub(crate) fn changing(self, write: EventId) -> String {
        format!("{} writes {}", self.author(write), self.accessed(write))
    }

    /// `` `votes` = 2``: the variable of a `var.read` or `var.write`, with its value if that was recorded.
    pub(crate) fn accessed(self, access: EventId) -> String {
        const MAX_CHARS: usize = 40;
        let (event, variables) = (self.0.event(access), &self.0.tables().variables);
        let (id, value) = match event.body() {
            Body::VarRead(body) => (body.var, body.value),
            Body::VarWrite(body) => (body.var, body.value),
            _ => (None, None),
        };
        let Some(variable) = id.and_then(|id| variables.get(event.source(), id)) else { return "a variable".into() };
        let mut value = value.map_or_else(String::new, |value| format!(" = {value}"));
        if let Some((end, _)) = value.char_indices().nth(MAX_CHARS) {
            value.replace_range(end.., "...");
        }
        format!("`{}`{value}", variables.name(variable))
    }

    /// `tasks 4, 6 and 8`, by their ids. If processes share an id, each task has its peer. A long list is truncated.
    pub fn tasks(self, tasks: &[TaskId]) -> String {
        self.many_tasks(tasks.iter().copied(), tasks.len())
    }

    /// Like [`Words::tasks`], for `count` tasks of which `first` need yield only the first few.
    pub(crate) fn many_tasks(self, first: impl Iterator<Item = TaskId>, count: usize) -> String {
        const MOST: usize = 8;
        let tasks = Vec::from_iter(first.take(MOST));
        let id = |task: &TaskId| self.0.tasks().id(*task);
        let has_namesakes = tasks.iter().any(|task| self.distinguishing_peer(*task).is_some());
        let name = |task: &TaskId| match self.0.lifetime(*task).peer {
            Some(peer) if has_namesakes => format!("{} of {}", id(task), self.peer(peer)),
            _ => id(task).to_string(),
        };
        let mut names = Vec::from_iter(tasks.iter().map(name));
        if count > MOST {
            names.push(format!("{} more", count - MOST));
        }
        format!("task{} {}", if names.len() == 1 { "" } else { "s" }, enumerate(&names))
    }

    /// `peer 0` if the event has a peer, else its task.
    pub(crate) fn actor(self, event: EventId) -> String {
        self.0.event(event).peer().map_or_else(|| self.author(event), |peer| self.peer(peer))
    }

    /// The source line of the event. If that is unknown, the name of its RPC method or lock.
    pub(crate) fn place(self, event: EventId) -> String {
        let event = self.0.event(event);
        match (event.src(), event.body()) {
            (Some(src), _) => src.to_owned(),
            (None, Body::RpcSend(body)) => format!("{:?}", body.method),
            (None, Body::LockAcquire(body)) => match body.lock.and_then(|id| self.0.lock_of(event, id)) {
                Some(lock) => self.0.locks().name(lock).into_owned(),
                None => String::new(),
            },
            _ => String::new(),
        }
    }

    /// ``lock `raft` of peer 1``. The owner is omitted if it is `named`, the peer that the sentence already mentions.
    /// The id is added if several locks share the name and owner: ``lock `state` (7)``.
    pub fn lock(self, facts: &Facts<'_>, lock: LockId, named: Option<PeerId>) -> String {
        let locks = self.0.locks();
        let id = if facts.holds().has_shown_namesake(lock) { format!(" ({})", locks.id(lock)) } else { String::new() };
        // A listener's handlers also use the locks of the code around it.
        let is_doubtful = |owner: PeerId| named.is_none() && facts.sockets().is_listener(owner);
        let owner = facts.holds().owner(lock).filter(|owner| Some(*owner) != named && !is_doubtful(*owner));
        let owner = owner.map_or_else(String::new, |owner| format!(" of {}", self.peer(owner)));
        format!("lock `{}`{id}{owner}", self.0.shown_name(lock))
    }

    /// What a task waits for: ``for lock `raft` ``; `named` as for [`Words::lock`].
    pub fn wait(self, facts: &Facts<'_>, on: WaitOn, named: Option<PeerId>) -> String {
        let tables = self.0.tables();
        match on {
            WaitOn::Lock(lock) => format!("for {}", self.lock(facts, lock, named)),
            WaitOn::Join(task) => format!("to join {}", self.task(task)),
            WaitOn::Rpc(rpc) => format!("for {}", self.reply(facts, rpc)),
            WaitOn::Sleep { .. } => "for a sleep to end".into(),
            // The Rust simulator names a wait after the function that blocks.
            WaitOn::Condition(condition) => match self.0.shown_name(condition) {
                call if call.ends_with("()") => format!("in `{call}`"),
                name => format!("on condition `{name}`"),
            },
            WaitOn::Channel { channel, sends } if facts.sockets().of(on).is_some() => {
                let action = match (facts.sockets().of(on), sends) {
                    (Some(Socket::Listener), _) => "accept a connection on",
                    (Some(Socket::Datagram), true) => "send a datagram from",
                    (Some(Socket::Datagram), false) => "receive a datagram on",
                    (_, true) => "write to a connection of",
                    (_, false) => "read from a connection of",
                };
                format!("to {action} `{}`", self.0.shown_name(channel))
            }
            WaitOn::Channel { channel, sends: true } => {
                format!("to send on channel `{}`", self.0.shown_name(channel))
            }
            WaitOn::Channel { channel, sends: false } => {
                format!("to receive from channel `{}`", self.0.shown_name(channel))
            }
            WaitOn::Group(group) => format!("for group `{}` to finish", self.0.shown_name(group)),
            WaitOn::Semaphore(semaphore) => format!("for permits of `{}`", self.0.shown_name(semaphore)),
            WaitOn::Timer(timer) => format!("for timer `{}`", tables.timers.name(timer)),
            WaitOn::Poll => "to be polled".into(),
        }
    }

    /// What a task did that ends a wait for `on`, such as `sent on it`, if any task can end that wait.
    pub fn woke(on: WaitOn) -> Option<&'static str> {
        match on {
            WaitOn::Channel { sends: false, .. } => Some("sent on it"),
            WaitOn::Channel { sends: true, .. } => Some("received from it"),
            WaitOn::Condition(_) => Some("notified it"),
            WaitOn::Group(_) => Some("called `done`"),
            WaitOn::Semaphore(_) => Some("released permits"),
            _ => None,
        }
    }

    /// `the RequestVote reply from peer 1`.
    pub(crate) fn reply(self, facts: &Facts<'_>, rpc: RpcId) -> String {
        let rpc = facts.rpcs().get(rpc);
        let method = rpc.method.unwrap_or("RPC");
        match rpc.callee {
            Some(callee) => format!("the {method} reply from {}", self.peer(callee)),
            None => format!("the {method} reply"),
        }
    }
}
