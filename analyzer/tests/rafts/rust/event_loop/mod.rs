//! A Raft without a lock: one thread owns the state, and `Node` sends it events.

#[cfg(test)]
pub mod config;
pub mod errors;
mod log;
mod peer;
pub mod persister;
#[cfg(test)]
mod tests;

use std::sync::mpsc;
use std::thread;

use futures::channel::mpsc::UnboundedSender;
use futures::channel::oneshot;
use futures::executor::block_on;

use self::errors::{Error, Result};
use self::peer::Event;
pub use self::peer::Raft;
use crate::proto::raftpb::*;

pub enum ApplyMsg {
    Command { data: Vec<u8>, index: u64 },
    Snapshot { data: Vec<u8>, term: u64, index: u64 },
}

#[derive(Clone, Debug, Default)]
pub struct State {
    pub term: u64,
    pub is_leader: bool,
}

impl State {
    pub fn term(&self) -> u64 {
        self.term
    }

    pub fn is_leader(&self) -> bool {
        self.is_leader
    }
}

#[derive(Clone)]
pub struct Node {
    events: UnboundedSender<Event>,
}

impl Node {
    pub fn new(raft: Raft) -> Node {
        let events = raft.sender();
        thread::spawn(move || block_on(raft.run()));
        Node { events }
    }

    /// After `kill`, this drops the event and the sender for its reply.
    fn post(&self, event: Event) {
        let _ = self.events.unbounded_send(event);
    }

    pub fn start<M: labcodec::Message>(&self, command: &M) -> Result<(u64, u64)> {
        let mut data = Vec::new();
        labcodec::encode(command, &mut data).map_err(Error::Encode)?;
        let (tx, rx) = mpsc::channel();
        self.post(Event::Start(data, tx));
        rx.recv().unwrap_or(Err(Error::NotLeader))
    }

    pub fn term(&self) -> u64 {
        self.get_state().term
    }

    pub fn is_leader(&self) -> bool {
        self.get_state().is_leader
    }

    pub fn get_state(&self) -> State {
        let (tx, rx) = mpsc::channel();
        self.post(Event::GetState(tx));
        rx.recv().unwrap_or_default()
    }

    pub fn state_size(&self) -> usize {
        let (tx, rx) = mpsc::channel();
        self.post(Event::StateSize(tx));
        rx.recv().unwrap_or_default()
    }

    pub fn kill(&self) {
        self.post(Event::Kill);
    }

    /// The loop has installed the snapshot, and delivers it in order.
    pub fn cond_install_snapshot(&self, _last_included_term: u64, _last_included_index: u64, _snapshot: &[u8]) -> bool {
        true
    }

    pub fn snapshot(&self, index: u64, snapshot: &[u8]) {
        self.post(Event::Snapshot(index, snapshot.to_vec()));
    }
}

#[async_trait::async_trait]
impl RaftService for Node {
    async fn request_vote(&self, args: RequestVoteArgs) -> labrpc::Result<RequestVoteReply> {
        let (tx, rx) = oneshot::channel();
        self.post(Event::RequestVote(args, tx));
        rx.await.map_err(|_| labrpc::Error::Stopped)
    }

    async fn append_entries(&self, args: AppendEntriesArgs) -> labrpc::Result<AppendEntriesReply> {
        let (tx, rx) = oneshot::channel();
        self.post(Event::AppendEntries(args, tx));
        rx.await.map_err(|_| labrpc::Error::Stopped)
    }

    async fn install_snapshot(&self, args: InstallSnapshotArgs) -> labrpc::Result<InstallSnapshotReply> {
        let (tx, rx) = oneshot::channel();
        self.post(Event::InstallSnapshot(args, tx));
        rx.await.map_err(|_| labrpc::Error::Stopped)
    }
}
