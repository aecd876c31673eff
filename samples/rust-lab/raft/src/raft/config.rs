//! The tester of Raft: it starts, crashes and disconnects peers, and compares what they apply.
//!
//! Its failure messages follow the course's, because Peerscope reads them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use futures::channel::mpsc::unbounded;
use futures::{future, StreamExt};

use crate::proto::raftpb::*;
use crate::raft;
use crate::raft::persister::*;

pub const SNAPSHOT_INTERVAL: u64 = 4;

/// A command of the tests.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Entry {
    pub x: u64,
}
labcodec::message!(Entry: x);

#[derive(Default)]
pub struct Storage {
    commands: BTreeMap<u64, Entry>,
    /// The last index that each peer has applied.
    applied: BTreeMap<usize, u64>,
}

pub struct Config {
    pub net: labrpc::Network,
    n: usize,
    pub rafts: Arc<Mutex<Box<[Option<raft::Node>]>>>,
    pub connected: Box<[bool]>,
    saved: Box<[Arc<SimplePersister>]>,
    /// The names of the clients, by sender and receiver. Each start of a peer gets new ones.
    endnames: Vec<Vec<String>>,
    starts: usize,
    pub storage: Arc<Mutex<Storage>>,
}

/// Calls `check` every 20 ms until it returns a value.
fn poll<T>(attempts: usize, mut check: impl FnMut() -> Option<T>) -> Option<T> {
    (0..attempts).find_map(|_| {
        thread::sleep(Duration::from_millis(20));
        check()
    })
}

impl Config {
    pub fn new(n: usize) -> Config {
        Config::new_with(n, false, false)
    }

    pub fn new_with(n: usize, unreliable: bool, snapshot: bool) -> Config {
        let mut cfg = Config {
            net: labrpc::Network::new(),
            n,
            rafts: Arc::new(Mutex::new(vec![None; n].into())),
            connected: vec![false; n].into(),
            saved: (0..n).map(|_| Arc::default()).collect(),
            endnames: vec![Vec::new(); n],
            starts: 0,
            storage: Arc::default(),
        };
        cfg.net.set_reliable(!unreliable);
        for i in 0..n {
            cfg.start1_ext(i, snapshot);
        }
        for i in 0..n {
            cfg.connect(i);
        }
        cfg
    }

    /// Restarts a peer, and leaves it disconnected.
    pub fn start1(&mut self, i: usize) {
        self.start1_ext(i, false);
    }

    /// As `start1`, with a service that takes snapshots.
    pub fn start1_snapshot(&mut self, i: usize) {
        self.start1_ext(i, true);
    }

    fn start1_ext(&mut self, i: usize, snapshot: bool) {
        self.crash1(i);
        self.starts += 1;
        self.endnames[i] = (0..self.n).map(|j| format!("end-{}-{j}", self.starts)).collect();
        let mut clients = Vec::new();
        for (j, name) in self.endnames[i].iter().enumerate() {
            clients.push(RaftClient::new(self.net.create_client(name.clone())));
            self.net.connect(name, &j.to_string());
        }
        let (tx, apply_ch) = unbounded();
        let node = raft::Node::new(raft::Raft::new(clients, i, Box::new(self.saved[i].clone()), tx));
        self.rafts.lock().unwrap()[i] = Some(node.clone());

        let (storage, peer) = (self.storage.clone(), node.clone());
        let mut last = 0;
        let apply = apply_ch.for_each(move |message: raft::ApplyMsg| {
            // A failed assertion poisons the lock, which ends the test.
            let mut storage = storage.lock().unwrap();
            match message {
                raft::ApplyMsg::Command { data, index } => {
                    assert!(index == last + 1, "server {} apply out of order {}", i, index);
                    let entry: Entry = labcodec::decode(&data).unwrap();
                    let first = storage.commands.entry(index).or_insert(entry.clone()).clone();
                    assert!(entry == first, "commit index={} server={} {:?} != {:?}", index, i, entry, first);
                    last = index;
                    if snapshot && index.is_multiple_of(SNAPSHOT_INTERVAL) {
                        peer.snapshot(index, &data);
                    }
                }
                raft::ApplyMsg::Snapshot { data, term, index } => {
                    if peer.cond_install_snapshot(term, index, &data) {
                        last = index;
                    }
                }
            }
            storage.applied.insert(i, last);
            future::ready(())
        });
        self.net.spawn_poller(apply);

        let mut builder = labrpc::ServerBuilder::new(i.to_string());
        add_raft_service(node, &mut builder).unwrap();
        self.net.add_server(builder.build());
    }

    pub fn crash1(&mut self, i: usize) {
        self.disconnect(i);
        self.net.delete_server(&i.to_string());
        self.saved[i] = self.saved[i].detach();
        let node = self.rafts.lock().unwrap()[i].take();
        if let Some(node) = node {
            node.kill();
        }
    }

    pub fn connect(&mut self, i: usize) {
        self.connected[i] = true;
        self.update_links(i);
    }

    pub fn disconnect(&mut self, i: usize) {
        self.connected[i] = false;
        self.update_links(i);
    }

    fn update_links(&self, i: usize) {
        for (from, to) in (0..self.n).flat_map(|j| [(i, j), (j, i)]) {
            if let Some(name) = self.endnames[from].get(to) {
                self.net.enable(name, self.connected[from] && self.connected[to]);
            }
        }
    }

    pub fn node(&self, i: usize) -> raft::Node {
        self.rafts.lock().unwrap()[i].clone().expect("the peer has crashed")
    }

    /// Waits for a connected leader, and returns the one with the highest term.
    pub fn check_one_leader(&self) -> usize {
        let newest = || {
            let mut leaders = BTreeMap::new();
            for i in (0..self.n).filter(|i| self.connected[*i]) {
                let state = self.node(i).get_state();
                if state.is_leader {
                    assert_eq!(leaders.insert(state.term, i), None, "term {} has two leaders", state.term);
                }
            }
            leaders.into_values().next_back()
        };
        poll(250, newest).expect("expected one leader, got none")
    }

    /// How many peers have applied an index, and its command.
    pub fn n_committed(&self, index: u64) -> (usize, Option<Entry>) {
        let storage = self.storage.lock().unwrap();
        (storage.applied.values().filter(|last| **last >= index).count(), storage.commands.get(&index).cloned())
    }

    /// Submits a command until `servers` peers have applied it.
    pub fn one(&self, cmd: Entry, servers: usize) {
        for _ in 0..4 {
            let Ok((index, _)) = self.node(self.check_one_leader()).start(&cmd) else { continue };
            let agreed = poll(50, || match self.n_committed(index) {
                (count, entry) if count >= servers => entry,
                _ => None,
            });
            if agreed.as_ref() == Some(&cmd) {
                return;
            }
        }
        panic!("one({:?}) failed to reach agreement", cmd);
    }
}

impl Drop for Config {
    fn drop(&mut self) {
        if let Ok(nodes) = self.rafts.lock() {
            nodes.iter().flatten().for_each(raft::Node::kill);
        }
    }
}
