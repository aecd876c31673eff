//! The tester of the key/value service.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use crate::kvraft::{client, server};
use crate::proto::kvraftpb::*;
use crate::proto::raftpb::*;
use crate::raft::persister::*;

struct Servers {
    kvservers: Vec<Option<server::Node>>,
    saved: Vec<Arc<SimplePersister>>,
    /// The names of Raft's clients, by sender and receiver. A server that is down has none.
    endnames: Vec<Vec<String>>,
}

pub struct Config {
    pub net: labrpc::Network,
    pub n: usize,
    servers: Mutex<Servers>,
    maxraftstate: Option<usize>,
    names: AtomicUsize,
}

impl Config {
    pub fn new(n: usize, unreliable: bool, maxraftstate: Option<usize>) -> Config {
        let saved = (0..n).map(|_| Arc::default()).collect();
        let servers = Mutex::new(Servers { kvservers: vec![None; n], saved, endnames: vec![Vec::new(); n] });
        let cfg = Config { net: labrpc::Network::new(), n, servers, maxraftstate, names: AtomicUsize::new(0) };
        cfg.net.set_reliable(!unreliable);
        for i in 0..n {
            cfg.start_server(i);
        }
        cfg.connect_all();
        cfg
    }

    fn new_name(&self, kind: &str) -> String {
        format!("{kind}-{}", self.names.fetch_add(1, Ordering::Relaxed))
    }

    pub fn all(&self) -> Vec<usize> {
        (0..self.n).collect()
    }

    pub fn connect_all(&self) {
        self.partition(&self.all(), &[]);
    }

    pub fn partition(&self, p1: &[usize], p2: &[usize]) {
        for (from, names) in self.servers.lock().unwrap().endnames.iter().enumerate() {
            for (to, name) in names.iter().enumerate() {
                self.net.enable(name, [p1, p2].iter().any(|side| side.contains(&from) && side.contains(&to)));
            }
        }
    }

    /// Returns a client that can reach the servers in `to`.
    pub fn make_client(&self, to: &[usize]) -> client::Clerk {
        let mut ends = Vec::new();
        for j in 0..self.n {
            let name = self.new_name("end");
            ends.push(KvClient::new(self.net.create_client(name.clone())));
            self.net.connect(&name, &j.to_string());
            self.net.enable(&name, to.contains(&j));
        }
        client::Clerk::new(self.new_name("clerk"), ends)
    }

    pub fn shutdown_server(&self, i: usize) {
        let mut servers = self.servers.lock().unwrap();
        for name in servers.endnames[i].drain(..) {
            self.net.enable(&name, false);
        }
        self.net.delete_server(&i.to_string());
        servers.saved[i] = servers.saved[i].detach();
        if let Some(node) = servers.kvservers[i].take() {
            node.kill();
        }
    }

    /// Starts a server that is down. It cannot send until `connect_all` or `partition` is called.
    pub fn start_server(&self, i: usize) {
        let mut servers = self.servers.lock().unwrap();
        let mut ends = Vec::new();
        for j in 0..self.n {
            let name = self.new_name("end");
            ends.push(RaftClient::new(self.net.create_client(name.clone())));
            self.net.connect(&name, &j.to_string());
            servers.endnames[i].push(name);
        }
        let kv = server::KvServer::new(ends, i, Box::new(servers.saved[i].clone()), self.maxraftstate);
        let mut builder = labrpc::ServerBuilder::new(i.to_string());
        add_raft_service(kv.rf.clone(), &mut builder).unwrap();
        let node = server::Node::new(kv);
        add_kv_service(node.clone(), &mut builder).unwrap();
        servers.kvservers[i] = Some(node);
        self.net.add_server(builder.build());
    }

    /// The size of the largest snapshot.
    pub fn snapshot_size(&self) -> usize {
        self.servers.lock().unwrap().saved.iter().map(|saved| saved.snapshot().len()).max().unwrap()
    }
}

impl Drop for Config {
    fn drop(&mut self) {
        if let Ok(servers) = self.servers.get_mut() {
            servers.kvservers.iter().flatten().for_each(server::Node::kill);
        }
    }
}
