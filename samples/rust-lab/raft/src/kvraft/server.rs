//! A server that puts every request, also a read, into Raft's log.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use futures::channel::mpsc::{unbounded, UnboundedReceiver};
use futures::channel::oneshot;
use futures::executor::block_on_stream;
use futures::future::{select, Either};
use futures_timer::Delay;

use crate::proto::kvraftpb::*;
use crate::proto::raftpb::RaftClient;
use crate::raft::persister::Persister;
use crate::raft::{self, ApplyMsg};

#[derive(Debug, Default, PartialEq)]
struct Command {
    op: i32,
    key: String,
    value: String,
    client_id: String,
    seq: u64,
}
labcodec::message!(Command: op, key, value, client_id, seq);

#[derive(Debug, Default)]
struct Store {
    data: BTreeMap<String, String>,
    last_seq: BTreeMap<String, u64>,
}
labcodec::message!(Store: data, last_seq);

pub struct KvServer {
    pub rf: raft::Node,
    maxraftstate: Option<usize>,
    apply_ch: Option<UnboundedReceiver<ApplyMsg>>,
    store: Store,
    /// Each handler gets the command that was applied at its index, and the result.
    waiters: BTreeMap<u64, oneshot::Sender<(Command, String)>>,
}

impl KvServer {
    pub fn new(
        servers: Vec<RaftClient>,
        me: usize,
        persister: Box<dyn Persister>,
        maxraftstate: Option<usize>,
    ) -> KvServer {
        let (tx, apply_ch) = unbounded();
        let rf = raft::Node::new(raft::Raft::new(servers, me, persister, tx));
        // Raft delivers the saved snapshot first.
        KvServer { rf, maxraftstate, apply_ch: Some(apply_ch), store: Store::default(), waiters: BTreeMap::new() }
    }

    fn apply(&mut self, message: ApplyMsg) {
        match message {
            ApplyMsg::Command { data, index } => {
                let command = labcodec::decode(&data).unwrap();
                let value = self.execute(&command);
                if let Some(waiter) = self.waiters.remove(&index) {
                    let _ = waiter.send((command, value));
                }
                if self.maxraftstate.is_some_and(|limit| self.rf.state_size() >= limit) {
                    let mut snapshot = Vec::new();
                    labcodec::encode(&self.store, &mut snapshot).unwrap();
                    self.rf.snapshot(index, &snapshot);
                }
            }
            ApplyMsg::Snapshot { data, term, index } => {
                if self.rf.cond_install_snapshot(term, index, &data) {
                    self.store = labcodec::decode(&data).unwrap();
                    self.waiters.retain(|awaited, _| *awaited > index);
                }
            }
        }
    }

    fn execute(&mut self, command: &Command) -> String {
        if command.op == Op::Get as i32 {
            return self.store.data.get(&command.key).cloned().unwrap_or_default();
        }
        if self.store.last_seq.get(&command.client_id) < Some(&command.seq) {
            if command.op == Op::Put as i32 {
                self.store.data.insert(command.key.clone(), command.value.clone());
            } else {
                self.store.data.entry(command.key.clone()).or_default().push_str(&command.value);
            }
            self.store.last_seq.insert(command.client_id.clone(), command.seq);
        }
        String::new()
    }
}

#[derive(Clone)]
pub struct Node {
    server: Arc<Mutex<KvServer>>,
    rf: raft::Node,
}

impl Node {
    pub fn new(mut kv: KvServer) -> Node {
        let apply_ch = kv.apply_ch.take().unwrap();
        let node = Node { rf: kv.rf.clone(), server: Arc::new(Mutex::new(kv)) };
        // The server owns the channel's sender, so a strong reference would keep the thread alive forever.
        let server = Arc::downgrade(&node.server);
        thread::spawn(move || {
            for message in block_on_stream(apply_ch) {
                let Some(server) = server.upgrade() else { return };
                server.lock().unwrap().apply(message);
            }
        });
        node
    }

    pub fn kill(&self) {
        self.rf.kill();
    }

    pub fn term(&self) -> u64 {
        self.rf.term()
    }

    pub fn is_leader(&self) -> bool {
        self.rf.is_leader()
    }

    pub fn get_state(&self) -> raft::State {
        self.rf.get_state()
    }

    /// Returns the command's result, or `None` if the client should try another server.
    async fn submit(&self, command: Command) -> Option<String> {
        let (waiter, result) = oneshot::channel();
        {
            let mut server = self.server.lock().unwrap();
            let (index, _) = server.rf.start(&command).ok()?;
            server.waiters.insert(index, waiter);
        }
        match select(result, Delay::new(Duration::from_millis(500))).await {
            Either::Left((Ok((applied, value)), _)) if applied == command => Some(value),
            _ => None,
        }
    }
}

#[async_trait::async_trait]
impl KvService for Node {
    async fn get(&self, arg: GetRequest) -> labrpc::Result<GetReply> {
        let GetRequest { key, client_id, seq } = arg;
        let result = self.submit(Command { op: Op::Get as i32, key, value: String::new(), client_id, seq }).await;
        Ok(GetReply { wrong_leader: result.is_none(), value: result.unwrap_or_default() })
    }

    async fn put_append(&self, arg: PutAppendRequest) -> labrpc::Result<PutAppendReply> {
        let PutAppendRequest { key, value, op, client_id, seq } = arg;
        let result = self.submit(Command { op, key, value, client_id, seq }).await;
        Ok(PutAppendReply { wrong_leader: result.is_none() })
    }
}
