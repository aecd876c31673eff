//! One peer of the simulated Raft cluster that is used to test the Raft bug detectors.
//!
//! The peer handles one request, reply or timer at a time, and records each state change in the trace. This file has
//! its state, crashes and restarts, timers and log updates. The submodules have its RPC handlers and its behavior as
//! leader.

mod answer;
mod lead;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Arguments, Display};

use super::Fault;
use super::log::{Config, Content, Entry, Log, Request, Snapshot, Store};
use super::scene::{Ask, Call, Happening, Scene};
use super::truth::Cause;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Follower,
    Candidate,
    Leader,
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Durable {
    pub(super) term: u64,
    pub(super) vote: Option<usize>,
    pub(super) log: Log,
}

/// The RPC timeout in microseconds. It is longer than the election timeout.
const PATIENCE: u64 = 500_000;

#[derive(Debug)]
pub(super) struct Peer {
    pub(super) id: usize,
    pub(super) life: u64,
    pub(super) is_up: bool,
    pub(super) role: Role,
    /// Its state in memory, the state on its disk, and the state on its disk before the last write.
    pub(super) state: Durable,
    disk: Durable,
    older: Durable,
    pub(super) commit: u64,
    applied: u64,
    /// Whether it has applied anything since it started.
    has_applied: bool,
    store: Store,
    /// As a candidate: the peers that have voted for it.
    votes: BTreeSet<usize>,
    /// As a leader: `nextIndex` and `matchIndex` for each follower.
    next: BTreeMap<usize, u64>,
    matched: BTreeMap<usize, u64>,
    /// Requests that it has put into its log, and will answer.
    waiting: BTreeSet<(usize, u64)>,
    /// Calls that have not returned.
    open: BTreeSet<u64>,
    /// How often its timer was set.
    setting: u64,
}

/// `[0,1,2]`.
pub(super) fn list(ids: impl IntoIterator<Item = impl Display>) -> String {
    let ids: Vec<_> = ids.into_iter().map(|id| id.to_string()).collect();
    format!("[{}]", ids.join(","))
}

fn entries(entries: &[Entry]) -> String {
    list(entries.iter().map(|entry| format!(r#"{{"term":{},"digest":"{}"}}"#, entry.term, entry.digest())))
}

impl Peer {
    /// Creates a peer that has never run. `config` has the initial members, or is empty for a peer that joins later.
    pub(super) fn new(id: usize, config: Config) -> Self {
        let state = Durable {
            log: Log { snapshot: Snapshot { config, ..Snapshot::default() }, entries: Vec::new() },
            ..Durable::default()
        };
        Peer {
            id,
            life: 0,
            is_up: false,
            role: Role::Follower,
            disk: state.clone(),
            older: state.clone(),
            state,
            commit: 0,
            applied: 0,
            has_applied: false,
            store: Store::default(),
            votes: BTreeSet::new(),
            next: BTreeMap::new(),
            matched: BTreeMap::new(),
            waiting: BTreeSet::new(),
            open: BTreeSet::new(),
            setting: 0,
        }
    }

    pub(super) fn emit(&self, scene: &mut Scene, rest: Arguments<'_>) {
        let whose = format_args!(r#""peer":{},"inc":{},"term":{},"#, self.id, self.life, self.state.term);
        scene.emit(whose, rest);
    }

    /// Starts it, or starts it again with what is on its disk.
    pub(super) fn start(&mut self, scene: &mut Scene, members: &BTreeSet<usize>) {
        (self.is_up, self.has_applied) = (true, false);
        let is_new = self.life == 0;
        let how = if is_new { "fresh" } else { "restarted" };
        let known = if members.is_empty() { String::new() } else { format!(r#","members":{}"#, list(members)) };
        let whose = format!(r#""peer":{},"inc":{},"#, self.id, self.life);
        scene.emit(format_args!("{whose}"), format_args!(r#""peer.start","how":"{how}"{known}"#));
        let read = if scene.has(Fault::PersistedStateLost) { &self.older } else { &self.disk };
        // Compare only what a `persist` event shows: the term, the vote and the last index.
        let has_vote = read.term > self.disk.term || self.disk.vote.is_none_or(|vote| read.vote == Some(vote));
        let has_all = read.term >= self.disk.term && has_vote && read.log.last() >= self.disk.log.last();
        scene.truth.reads_back(has_all);
        self.state = read.clone();
        self.disk = read.clone();
        let Snapshot { index, store, term, .. } = self.state.log.snapshot.clone();
        (self.commit, self.applied, self.store, self.role) = (index, index, store, Role::Follower);
        if !is_new {
            self.emit(scene, format_args!(r#""term","restored":true"#));
            if let Some(vote) = self.state.vote {
                self.emit(scene, format_args!(r#""vote","for":{vote},"restored":true"#));
            }
            if index > 0 {
                let how = r#""how":"installed","restored":true"#;
                self.emit(scene, format_args!(r#""snapshot","last_index":{index},"last_term":{term},{how}"#));
            }
            let log = entries(&self.state.log.entries);
            self.emit(scene, format_args!(r#""log.append","first":{},"entries":{log},"restored":true"#, index + 1));
            self.emit_config(scene, r#","restored":true"#);
        }
        self.emit(scene, format_args!(r#""role","role":"follower""#));
        scene.truth.writes(self.id, &self.state.log, 1);
        self.reset_timer(scene, "started", Cause::Reason);
    }

    pub(super) fn crash(&mut self, scene: &mut Scene) {
        self.emit(scene, format_args!(r#""peer.stop","how":"crashed""#));
        if scene.style.outlives_kill {
            self.state.term += 1;
            let (id, term, last) = (self.id, self.state.term, self.state.log.last());
            self.become_role(scene, Role::Candidate);
            self.emit(scene, format_args!(r#""vote","for":{id}"#));
            self.emit(scene, format_args!(r#""persist","durable_term":{term},"vote":{id},"last_index":{last}"#));
        }
        self.is_up = false;
        self.life += 1;
        self.waiting.clear();
        self.open.clear();
    }

    /// Writes what has changed to the disk.
    fn save(&mut self, scene: &mut Scene) {
        if self.disk == self.state {
            return;
        }
        self.older = std::mem::replace(&mut self.disk, self.state.clone());
        let vote = self.state.vote.map_or_else(String::new, |vote| format!(r#","vote":{vote}"#));
        let (term, last) = (self.state.term, self.state.log.last());
        self.emit(scene, format_args!(r#""persist","durable_term":{term}{vote},"last_index":{last}"#));
    }

    fn emit_config(&self, scene: &mut Scene, rest: &str) {
        let config = self.state.log.config();
        let joint = config.joint.as_ref().map_or_else(String::new, |joint| format!(r#","joint":[{}]"#, list(joint)));
        self.emit(scene, format_args!(r#""config","voters":{}{joint}{rest}"#, list(&config.voters)));
    }

    /// Sets the election timer or, for a leader, the heartbeat timer. A peer that is not a voter starts no elections.
    fn reset_timer(&mut self, scene: &mut Scene, why: &str, cause: Cause) {
        self.setting += 1;
        let timer = Happening::Timer { peer: self.id, life: self.life, setting: self.setting };
        if self.role == Role::Leader {
            scene.later.push((50_000, timer));
        } else if self.state.log.config().members().contains(&self.id) {
            scene.truth.resets_timer(self.id, cause);
            let after = 150_000 + scene.random.below(150_000);
            scene.later.push((after, timer));
            let (id, after) = (self.id, after * 1_000);
            self.emit(
                scene,
                format_args!(r#""timer.set","timer":{id},"name":"election","after":{after},"why":"{why}""#),
            );
        }
    }

    pub(super) fn timer(&mut self, scene: &mut Scene, setting: u64) {
        if setting != self.setting {
            return;
        }
        if self.role == Role::Leader {
            self.replicate(scene);
            self.reset_timer(scene, "", Cause::Reason);
            if scene.style.writes_in_parallel {
                self.save(scene);
                self.count_copies(scene);
            }
        } else {
            self.emit(scene, format_args!(r#""timer.fire","timer":{},"name":"election""#, self.id));
            self.stand(scene);
        }
    }

    fn become_role(&mut self, scene: &mut Scene, role: Role) {
        let name = format!("{role:?}").to_lowercase();
        self.role = role;
        self.emit(scene, format_args!(r#""role","role":"{name}""#));
    }

    /// Adopts another term.
    fn move_to(&mut self, scene: &mut Scene, term: u64) {
        scene.truth.moves(self.state.term, term);
        (self.state.term, self.state.vote) = (term, None);
        self.emit(scene, format_args!(r#""term""#));
        self.step_down(scene);
    }

    fn step_down(&mut self, scene: &mut Scene) {
        let led = self.role == Role::Leader;
        if self.role != Role::Follower {
            self.become_role(scene, Role::Follower);
            self.waiting.clear();
        }
        // A leader had no election timer running.
        if led {
            self.reset_timer(scene, "leads no longer", Cause::Reason);
        }
    }

    /// Writes entries at `first`, replacing the existing entries from there on.
    fn write(&mut self, scene: &mut Scene, first: u64, new: &[Entry]) {
        let before = self.state.log.config().clone();
        let gone: Vec<_> = (first..=self.state.log.last()).filter_map(|at| self.state.log.entry(at).cloned()).collect();
        if !gone.is_empty() {
            self.remove(scene, first);
        }
        if !new.is_empty() {
            self.state.log.entries.extend_from_slice(new);
            self.emit(scene, format_args!(r#""log.append","first":{first},"entries":{}"#, entries(new)));
        }
        if *self.state.log.config() != before {
            self.emit_config(scene, "");
        }
        if self.role != Role::Leader {
            scene.truth.replaces(&gone, first, &self.state.log, self.state.term);
        }
        scene.truth.writes(self.id, &self.state.log, first);
    }

    fn remove(&mut self, scene: &mut Scene, from: u64) {
        scene.truth.removes(&self.state.log, from, self.commit, self.role == Role::Leader);
        self.state.log.truncate(from);
        self.emit(scene, format_args!(r#""log.truncate","from":{from}"#));
    }

    fn commit(&mut self, scene: &mut Scene, index: u64) {
        let leads = (self.role == Role::Leader).then(|| (self.state.term, self.state.log.config()));
        scene.truth.commits((self.commit, index), &self.state.log, leads);
        self.commit = index;
        self.emit(scene, format_args!(r#""commit","index":{index}"#));
        if scene.has(Fault::ApplyGap) && self.commit > self.applied + 1 {
            self.apply(scene, self.commit);
        }
        while self.applied < self.commit {
            self.apply(scene, self.applied + 1);
        }
        if self.applied - self.state.log.snapshot.index > scene.compact_after {
            self.compact(scene);
        }
    }

    fn apply(&mut self, scene: &mut Scene, index: u64) {
        let Some(entry) = self.state.log.entry(index).cloned() else { return };
        let before = Some(self.applied).filter(|_| self.life == 0 || self.has_applied);
        self.has_applied = true;
        scene.truth.applies(before, index, &entry);
        let mut request = String::new();
        let is_new = self.store.apply(&entry);
        if let (Content::Request(wanted), true) = (&entry.content, is_new) {
            request = format!(r#","client":{},"op":{}"#, wanted.client, wanted.number);
        }
        let (term, digest) = (entry.term, entry.digest());
        self.emit(scene, format_args!(r#""apply","index":{index},"entry_term":{term},"digest":"{digest}"{request}"#));
        self.applied = index;
        if let Content::Request(request) = entry.content
            && self.waiting.remove(&(request.client, request.number))
        {
            self.answer(scene, request);
        }
    }

    fn answer(&self, scene: &mut Scene, request: Request) {
        let answer = self.store.answer(&request).map(str::to_owned);
        scene.later.push((1_000, Happening::Served { request, by: self.id, answer }));
    }

    /// Replaces all applied entries with a snapshot.
    fn compact(&mut self, scene: &mut Scene) {
        let log = &mut self.state.log;
        let term = log.term(self.applied).unwrap_or(0);
        let mut known = log.clone();
        known.truncate(self.applied + 1);
        let config = known.config().clone();
        log.compact(Snapshot { index: self.applied, term, config, store: self.store.clone() });
        let index = self.applied;
        self.emit(scene, format_args!(r#""snapshot","last_index":{index},"last_term":{term},"how":"taken""#));
        scene.truth.writes(self.id, &self.state.log, index + 1);
    }

    /// Sends a request to another peer.
    fn call(&mut self, scene: &mut Scene, to: usize, ask: Ask) {
        scene.calls += 1;
        let call = Call { id: scene.calls, from: self.id, life: self.life, to, term: self.state.term, ask };
        self.emit(scene, format_args!(r#""rpc.send","to":{to},{}"#, content(&call)));
        self.open.insert(call.id);
        scene.later.push((PATIENCE, Happening::TimedOut(call.clone())));
        scene.send(self.id, to, Happening::Asked(call));
    }
}

/// The fields of a request, as JSON.
pub(super) fn content(call: &Call) -> String {
    let rest = match &call.ask {
        Ask::Vote { end: (term, index) } => format!(r#""last_index":{index},"last_term":{term}"#),
        Ask::Append { previous: (term, index), entries, commit } => {
            let count = entries.len();
            format!(r#""prev_index":{index},"prev_term":{term},"count":{count},"leader_commit":{commit}"#)
        }
        Ask::Install(snapshot) => format!(r#""last_index":{},"last_term":{}"#, snapshot.index, snapshot.term),
    };
    format!(r#""rpc":{},"method":"{}","msg_term":{},{rest}"#, call.id, call.ask.method(), call.term)
}
