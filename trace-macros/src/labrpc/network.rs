//! Records the test events of a talent-plan Raft lab, by observing the tester's calls to its simulated network,
//! `labrpc`.
//!
//! From those calls, it derives the starts and crashes of peers, and faults such as partitions. The network's lifetime
//! gives the test's start and verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::Location;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, ThreadId};

use super::calls::End;
use crate::recording::context::peer::{Called, InScope, Peer, PeerId, ScopeRef};
use crate::recording::context::scope::{self, Entered, Scope};
use crate::recording::context::test_scope::panic_message;
use crate::{event, fault};

/// Records one network, whose lifetime is that of a test.
#[derive(Debug)]
pub struct Recorder {
    scope: Option<Arc<Scope>>,
    thread: ThreadId,
    created_at: &'static Location<'static>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    running: BTreeMap<String, Peer>,
    /// Each client, and the server that owns it.
    ends: BTreeMap<String, (Arc<End>, Option<String>)>,
    /// The servers that each server can call. The testers link a server to itself exactly while it is connected.
    links: BTreeMap<String, BTreeSet<String>>,
    /// The sides of the recorded partition, largest last.
    sides: Vec<Vec<String>>,
    /// The faults in force that only `heal` ends.
    faults: BTreeSet<&'static str>,
}

impl State {
    fn is_connected(&self, server: &str) -> bool {
        self.links.get(server).is_some_and(|to| to.contains(server))
    }

    fn connected<'a>(&self, servers: impl IntoIterator<Item = &'a String>) -> Vec<String> {
        servers.into_iter().filter(|server| self.is_connected(server)).cloned().collect()
    }

    /// The groups of fully linked servers; `None` while the tester is midway through a change.
    fn groups(&self) -> Option<Vec<Vec<String>>> {
        let servers = self.connected(self.links.keys());
        let mut groups: Vec<_> = servers.iter().map(|server| self.connected(&self.links[server])).collect();
        groups.sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
        groups.dedup();
        (groups.iter().map(Vec::len).sum::<usize>() == servers.len()).then_some(groups)
    }
}

impl Recorder {
    /// Records the start of the current test.
    #[track_caller]
    pub fn begin() -> Arc<Self> {
        let (scope, thread, created_at) = (scope::current(), thread::current().id(), Location::caller());
        let recorder = Recorder { scope, thread, created_at, state: Mutex::default() };
        if let Some(name) = recorder.test() {
            event!(Called::new(&recorder, created_at), TestBegin, name = name);
        }
        Arc::new(recorder)
    }

    /// Starts the next incarnation of `server`, and enters it.
    #[track_caller]
    pub fn start_peer(&self, server: &str) -> Entered {
        self.crash(server);
        let test = self.scope.clone().map(scope::enter);
        let peer = Peer::new(server);
        drop(test);
        if peer.incarnation() > 0 {
            self.fault("restart", &[server.into()]);
            // The clients of a restarted server start disabled, so it is disconnected at first.
            self.fault("disconnect", &[server.into()]);
        }
        self.state().running.insert(server.into(), peer.clone());
        peer.enter()
    }

    /// Records a crash if `server` is running.
    #[track_caller]
    pub fn crash(&self, server: &str) {
        let mut state = self.state();
        let Some(peer) = state.running.remove(server) else { return };
        state.ends.retain(|_, (_, owner)| owner.as_deref() != Some(server));
        state.links.remove(server);
        self.fault("crash", &[server.into()]);
        peer.stop("crashed");
    }

    /// Registers a client of the entered peer, or of a clerk if there is none.
    pub fn create_end(&self, client: &str) -> Arc<End> {
        let (end, owner) = (End::new(), Peer::entered().map(|peer| peer.id().to_string()));
        self.state().ends.insert(client.into(), (end.clone(), owner));
        end
    }

    /// Sets the server that `client` calls.
    pub fn connect(&self, client: &str, server: &str) {
        if let Some((end, _)) = self.state().ends.get(client) {
            end.server.get_or_init(|| server.into());
        }
    }

    /// Records the disconnection or partition that this change of one link completes.
    #[track_caller]
    pub fn enable(&self, client: &str, enabled: bool) {
        let mut state = self.state();
        let Some((end, Some(from))) = state.ends.get(client).cloned() else { return };
        let Some(to) = end.server.get() else { return };
        let links = state.links.entry(from.clone()).or_default();
        let changed = if enabled { links.insert(to.clone()) } else { links.remove(to) };
        if !changed {
            return;
        }
        if from == *to {
            return self.fault(if enabled { "connect" } else { "disconnect" }, &[from]);
        }
        let Some(groups) = state.groups().filter(|groups| *groups != state.sides) else { return };
        let Some((largest, others)) = groups.split_last() else { return };
        if state.faults.contains("partition") {
            self.fault("connect", largest);
        }
        if others.is_empty() {
            self.end_fault(&mut state, "partition");
        }
        for side in others {
            state.faults.insert("partition");
            self.fault("partition", side);
        }
        state.sides = groups;
    }

    /// Starts or ends a fault of the whole network.
    #[track_caller]
    pub fn set_fault(&self, what: &'static str, active: bool) {
        let mut state = self.state();
        if !active {
            self.end_fault(&mut state, what);
        } else if state.faults.insert(what) {
            self.fault(what, &[]);
        }
    }

    #[track_caller]
    fn end_fault(&self, state: &mut State, what: &str) {
        if state.faults.remove(what) && state.faults.is_empty() {
            self.fault("heal", &state.connected(state.links.keys()));
        }
    }

    #[track_caller]
    fn fault(&self, what: &str, servers: &[String]) {
        let peers: Vec<PeerId> = servers.iter().map(|server| server.as_str().into()).collect();
        let ids: Vec<_> = peers.iter().map(PeerId::as_id).collect();
        fault!(Called::new(self, Location::caller()), what, ids);
    }

    fn test(&self) -> Option<&str> {
        self.scope.as_ref()?.test.as_deref()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl InScope for Recorder {
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        scope::with_or_nowhere(self.scope.as_ref(), |scope| run(ScopeRef::of(scope)))
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        let Some(name) = self.test() else { return };
        let why = thread::panicking().then(panic_message);
        // Another thread may outlive a test that failed.
        let verdict =
            if why.is_some() { Some("fail") } else { (thread::current().id() == self.thread).then_some("pass") };
        event!(Called::new(&*self, self.created_at), TestEnd, name = name, verdict = verdict, why = why.as_deref());
    }
}
