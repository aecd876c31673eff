//! Chooses the lanes of a story. They are peers and clients for a protocol bug, and tasks for a concurrency bug.

use std::collections::BTreeMap;

use peerscope_detect::facts::Facts;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{ClientId, Event, PeerId, TaskId, Trace};

use super::Step;
use crate::plumbing::is_injection;
use crate::words::names;

/// With more lanes than this, the words would have no room. Only a peer gets a lane regardless.
pub(super) const MAX_LANES: usize = 7;

/// Whose events a lane has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    Peer(PeerId),
    Task(TaskId),
    Client(ClientId),
    /// The test harness, and whatever exceeds [`MAX_LANES`].
    Other,
}

impl Owner {
    pub(crate) fn name(self, trace: &Trace) -> String {
        match self {
            Owner::Peer(peer) => names::peer(trace, peer),
            // A name that the program has given, such as `task 3`, may need no number either.
            Owner::Task(task) if names::own_name(trace, task).is_none_or(|own| own.starts_with("task ")) => {
                names::short_task(trace, task)
            }
            Owner::Task(task) => names::task(trace, task),
            Owner::Client(client) => names::thing("client", &trace.tables().clients, client),
            Owner::Other => "other".into(),
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Lanes {
    pub(crate) all: Vec<Owner>,
    /// Whether the tasks of a peer share its lane.
    pub(crate) by_peer: bool,
    /// The client for which a task sends requests.
    clients: BTreeMap<TaskId, ClientId>,
    /// The task whose lane also has the events of its peer that belong to no task.
    hosts: BTreeMap<PeerId, TaskId>,
}

impl Lanes {
    pub(super) fn has_peers(&self) -> bool {
        self.by_peer && self.all.iter().any(|owner| matches!(owner, Owner::Peer(_)))
    }

    pub(super) fn new(by_peer: bool, witnesses: &[Event<'_>]) -> Lanes {
        let clients = witnesses.iter().filter_map(|event| event.task().zip(names::client_of(*event))).collect();
        Lanes { by_peer, clients, ..Lanes::default() }
    }

    pub(crate) fn owner(&self, event: Event<'_>) -> Owner {
        if let Some(client) = names::client_of(event) {
            return Owner::Client(client);
        }
        let peer = only_victim(event).or(event.peer()).or_else(|| peer_of_neighbor(event));
        match (peer, event.task()) {
            (Some(peer), task) if self.by_peer || task.is_none() => {
                self.hosts.get(&peer).map_or(Owner::Peer(peer), |task| Owner::Task(*task))
            }
            (_, Some(task)) => {
                let client = self.clients.get(&task).copied().or_else(|| client_that_spawned(event));
                client.map_or(Owner::Task(task), Owner::Client)
            }
            _ => Owner::Other,
        }
    }

    pub(super) fn owner_of(&self, trace: &Trace, step: &Step) -> Owner {
        match step.actor {
            Some(task) => {
                let latest = trace.task_events(task).before(step.event).iter().next_back();
                // A task that has recorded nothing yet already belongs to its peer.
                let nearest = latest.or_else(|| trace.task_events(task).iter().next());
                nearest.map_or(Owner::Task(task), |event| self.owner(trace.event(event)))
            }
            None => self.owner(trace.event(step.event)),
        }
    }

    pub(super) fn add(&mut self, owner: Owner) {
        let has_room = self.all.len() < MAX_LANES || matches!(owner, Owner::Peer(_));
        let owner = if has_room || self.all.contains(&owner) { owner } else { Owner::Other };
        if !self.all.contains(&owner) {
            self.all.push(owner);
        }
    }

    /// Removes the lane of each peer that also has the lane of a task.
    pub(super) fn merge_peers_with_tasks(&mut self, trace: &Trace, steps: &[Step]) {
        for event in steps.iter().filter(|step| step.actor.is_none()).map(|step| trace.event(step.event)) {
            if let (Some(peer), Owner::Task(task)) = (event.peer(), self.owner(event))
                && self.column(event).is_some()
                && let Some(lane) = self.position(Owner::Peer(peer))
            {
                self.all.remove(lane);
                self.hosts.insert(peer, task);
            }
        }
    }

    /// Puts clients first, then peers by their IDs, and then tasks.
    pub(super) fn sort(&mut self, trace: &Trace) {
        let peers = trace.peers();
        self.all.sort_by_key(|owner| match owner {
            Owner::Client(_) => (0, None),
            Owner::Peer(peer) => (1, Some((peers.scope(*peer), peers.id(*peer)))),
            Owner::Task(_) => (2, None),
            Owner::Other => (3, None),
        });
    }

    pub(crate) fn position(&self, owner: Owner) -> Option<usize> {
        self.all.iter().position(|other| *other == owner)
    }

    pub(crate) fn column(&self, event: Event<'_>) -> Option<usize> {
        self.position(self.owner(event))
    }

    /// Returns the name of each lane, and what distinguishes it from others with that name.
    pub(super) fn headings(&self, facts: &Facts<'_>, steps: &[Step]) -> Vec<(String, String)> {
        let trace = facts.trace();
        let heading = |(lane, owner): (usize, &Owner)| match *owner {
            Owner::Peer(peer) => (owner.name(trace), self.scope_of(trace, peer)),
            Owner::Task(task) => {
                // A pool thread serves other peers at other times.
                let own = steps.iter().find(|step| step.lane == lane && step.actor.is_none());
                let peer = own.and_then(|step| trace.event(step.event).peer()).or_else(|| facts.peer_of_task(task));
                let peer = peer.map(|peer| names::peer(trace, peer));
                let start = names::spawned_at(trace, task).map(|src| names::name(names::file_name(src)));
                (task_name(trace, task), peer.or(start).unwrap_or_default())
            }
            _ => (owner.name(trace), String::new()),
        };
        self.all.iter().enumerate().map(heading).collect()
    }

    /// Returns the test or the cluster of `peer`, if there are several.
    fn scope_of(&self, trace: &Trace, peer: PeerId) -> String {
        let scope = trace.peers().scope(peer);
        let is_in_other_test =
            |it: &Owner| matches!(it, Owner::Peer(it) if trace.peers().scope(*it).test != scope.test);
        match (scope.test, scope.cluster) {
            (Some(test), _) if self.all.iter().any(is_in_other_test) => names::name(&trace.tests().name(test)),
            _ if trace.clusters().len() <= 1 => String::new(),
            (_, Some(cluster)) => format!("cluster {}", names::name(&trace.clusters().name(cluster))),
            (_, None) => "no cluster".into(),
        }
    }
}

/// Returns "the test", "task 3" or "ticker (3)". Go's recorder adds a line to each name, which is left out. Beside
/// other tests or subtests, a test is called by its name.
pub(super) fn task_name(trace: &Trace, task: TaskId) -> String {
    if let Some(begin) = trace.events_of(&[Kind::TestBegin]).find(|begin| begin.task() == Some(task)) {
        let Some(test) = begin.test().map(|test| trace.tests().name(test)) else { return "the test".into() };
        let prefix = format!("{test}/");
        let has_subtests = trace.tasks().ids().any(|other| trace.tasks().name(other).starts_with(&prefix));
        return if has_subtests || trace.tests().len() > 1 { names::name(&test) } else { "the test".into() };
    }
    match names::short_task(trace, task).split_once('@') {
        Some((function, _)) => format!("{function} ({})", names::name(&trace.tasks().id(task).to_string())),
        None => Owner::Task(task).name(trace),
    }
}

/// A client with a timeout sends its request from a new task. Returns that client for an event of the task.
fn client_that_spawned(event: Event<'_>) -> Option<ClientId> {
    let trace = event.trace();
    let spawn = trace.lifetime(event.task().filter(|_| event.peer().is_none())?).spawn?;
    let call = trace.event(trace.previous_in_line(spawn)?);
    names::client_of(call).filter(|_| call.kind() == Some(Kind::OpCall))
}

/// The Rust simulator does not know for which peer a task works, but the task's steps beside its events do.
fn peer_of_neighbor(event: Event<'_>) -> Option<PeerId> {
    let trace = event.trace();
    let source = trace.source(event.source());
    let is_inferred_lock = event.kind() == Some(Kind::LockAcquire) && source.header.meta("simulated").is_some();
    if source.is_go() || !(is_injection(event) || is_inferred_lock) {
        return None;
    }
    let steps = [trace.previous_step(event.id()), trace.next_step(event.id())].into_iter().flatten();
    // A test starts its peers without being one.
    steps.map(|id| trace.event(id)).filter(|step| step.kind() != Some(Kind::PeerStart)).find_map(Event::peer)
}

/// Returns the peer that a fault affects, if it affects exactly one.
fn only_victim(event: Event<'_>) -> Option<PeerId> {
    let Body::Fault(fault) = event.body() else { return None };
    match Vec::from_iter(fault.peers?.iter().take(2))[..] {
        [only] => event.trace().peer_of(event, only),
        _ => None,
    }
}
