//! A client that tries the servers in turn. It has one request in flight at most.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use futures::executor::block_on;

use crate::proto::kvraftpb::*;

pub struct Clerk {
    pub name: String,
    pub servers: Vec<KvClient>,
    leader: AtomicUsize,
    next_seq: AtomicU64,
}

impl Clerk {
    pub fn new(name: String, servers: Vec<KvClient>) -> Clerk {
        Clerk { name, servers, leader: AtomicUsize::new(0), next_seq: AtomicU64::new(1) }
    }

    pub fn get(&self, key: String) -> String {
        let args = GetRequest { key, client_id: self.name.clone(), seq: self.next_seq.fetch_add(1, SeqCst) };
        loop {
            match block_on(self.server().get(&args)) {
                Ok(reply) if !reply.wrong_leader => return reply.value,
                _ => self.switch_server(),
            }
        }
    }

    pub fn put(&self, key: String, value: String) {
        self.put_append(Op::Put, key, value)
    }

    pub fn append(&self, key: String, value: String) {
        self.put_append(Op::Append, key, value)
    }

    fn put_append(&self, op: Op, key: String, value: String) {
        let seq = self.next_seq.fetch_add(1, SeqCst);
        let args = PutAppendRequest { key, value, op: op as i32, client_id: self.name.clone(), seq };
        loop {
            match block_on(self.server().put_append(&args)) {
                Ok(reply) if !reply.wrong_leader => return,
                _ => self.switch_server(),
            }
        }
    }

    fn server(&self) -> &KvClient {
        &self.servers[self.leader.load(SeqCst) % self.servers.len()]
    }

    fn switch_server(&self) {
        self.leader.fetch_add(1, SeqCst);
        thread::sleep(Duration::from_millis(50));
    }
}
