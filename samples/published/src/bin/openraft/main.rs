//! An example of tracing the third-party crate `openraft`. Five nodes, at most three connected, replicate a word list.
//!
//! The storage, the network and the async runtime, which the crate's user supplies, are instrumented. The crate's own
//! `tracing` events are recorded too, under the node whose span they are in.
//!
//! The crate requires its user to ensure that a connection reaches the right node. With `--fault`, the address list is
//! stale and node 2 answers at the address of node 3. Node 2 then counts twice, so two nodes elect a leader and commit
//! a word. When the other three return, they form a majority that has never seen that word.

mod store;
mod tracked;

use std::collections::BTreeMap;
use std::error::Error;
use std::future::Future;
use std::io::{self, Cursor};
use std::sync::{Arc, Mutex};

use openraft::error::{InstallSnapshotError, RPCError, RaftError, RemoteError, Unreachable};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest,
    VoteResponse,
};
use openraft::{BasicNode, Config, Raft};
use peerscope::{Peer, PeerscopeLayer, rpc, tokio};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::store::{Log, Words};
use crate::tracked::Tracked;

openraft::declare_raft_types!(
    /// A command is a word, and its result is the number of words so far.
    pub Types: D = String, R = String, AsyncRuntime = Tracked
);

/// The node at each address.
type Hosts = Arc<Mutex<BTreeMap<String, (Peer, Raft<Types>)>>>;

/// A node's access to the other nodes.
#[derive(Clone)]
struct Network {
    peer: Peer,
    me: u64,
    hosts: Hosts,
}

/// A node's connection to one other node.
struct Connection {
    network: Network,
    to: u64,
    address: String,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Connection;

    async fn new_client(&mut self, to: u64, node: &BasicNode) -> Connection {
        Connection { network: self.clone(), to, address: node.addr.clone() }
    }
}

impl Connection {
    /// Runs `act` on the node at this connection's address, and records it as an RPC.
    async fn ask<T, E, F>(&self, name: &'static str, act: impl FnOnce(Raft<Types>) -> F) -> Answer<T, E>
    where
        T: Send + 'static,
        E: Error + Send + 'static,
        F: Future<Output = Result<T, E>> + Send + 'static,
    {
        let call = rpc::call(&self.network.peer, self.to, name);
        let host = self.network.hosts.lock().expect("nobody panics").get(&self.address).cloned();
        let Some((peer, raft)) = host else {
            call.dropped();
            return Err(Unreachable::new(&io::Error::from(io::ErrorKind::ConnectionRefused)).into());
        };
        let (id, from, answer) = (call.id(), self.network.me, act(raft));
        let handled = peer.clone().instrument(async move {
            let handling = rpc::handle(peer, id, from, name);
            let answer = answer.await;
            handling.reply();
            answer
        });
        let answer = tokio::spawn(handled).await.expect("it does not panic");
        call.returned();
        answer.map_err(|error| RPCError::RemoteError(RemoteError::new(self.to, error)))
    }
}

type Answer<T, E = RaftError<u64>> = Result<T, RPCError<u64, BasicNode, E>>;

impl RaftNetwork<Types> for Connection {
    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Answer<VoteResponse<u64>> {
        self.ask("Vote", |raft| async move { raft.vote(request).await }).await
    }

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Answer<AppendEntriesResponse<u64>> {
        self.ask("AppendEntries", |raft| async move { raft.append_entries(request).await }).await
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Answer<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        self.ask("InstallSnapshot", |raft| async move { raft.install_snapshot(request).await }).await
    }
}

/// The handles to one node.
struct Node {
    host: (Peer, Raft<Types>),
    raft: Raft<Types>,
    address: &'static str,
    words: Words,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let is_out_of_date = peerscope_published::begin("openraft");
    let layer = PeerscopeLayer::builder().peer_field("id").build();
    tracing_subscriber::registry().with(layer).init();

    // In openraft, a term can have several leaders. The one with the higher id supersedes the others.
    peerscope::meta("leader-id", "term,peer");

    let mut addresses = [(1, "a"), (2, "b"), (3, "c"), (4, "d"), (5, "e")];
    let hosts = Hosts::default();
    let mut nodes = Vec::new();
    for (me, address) in addresses {
        let peer = Peer::builder(me).members(1..=5).start();
        let words = Words::new(peer.clone());
        let network = Network { peer: peer.clone(), me, hosts: hosts.clone() };
        // The program triggers elections itself.
        let config = Arc::new(Config { enable_tick: false, ..Config::default() });
        let raft = Raft::new(me, config, network, Log::new(me, peer.clone()), words.clone());
        let raft = peer.instrument(raft).await?;
        nodes.push(Node { host: (peer, raft.clone()), raft, address, words });
    }
    let up = |which: &[Node]| {
        let up = which.iter().map(|node| (node.address.to_owned(), node.host.clone()));
        *hosts.lock().expect("nobody panics") = up.collect();
    };
    let members = |addresses: [(u64, &str); 5]| BTreeMap::from(addresses.map(|(id, at)| (id, BasicNode::new(at))));

    up(&nodes[..3]);
    let right = members(addresses);
    if is_out_of_date {
        // The mistake.
        addresses[2].1 = "b";
    }
    let leader = &nodes[0].raft;
    leader.initialize(members(addresses)).await?;
    leader.wait(None).current_leader(1, "it asked first").await?;
    leader.client_write("hello".to_owned()).await?;

    up(&nodes[2..]);
    let late = &nodes[3].raft;
    late.initialize(right).await?;
    let last = &nodes[4].raft;
    last.wait(None).metrics(|now| now.vote.leader_id.node_id == 4, "it had voted for nobody").await?;
    if is_out_of_date {
        late.wait(None).current_leader(4, "nodes 3 and 5 know of no other").await?;
        late.client_write("bye".to_owned()).await?;
    }
    for node in &nodes {
        node.raft.shutdown().await?;
        println!("{}: {:?}", node.address, node.words.all());
    }
    Ok(())
}
