//! Sample: a Raft peer cannot handle heartbeats, because its lock is held during an RPC (MIT 6.824 lecture 5, 74:30).
//!
//! Peer 1 is the leader. Peer 0 reconnects and starts an election over a slow network. The buggy peer holds its lock
//! until the votes arrive, so the handler of each message from the leader blocks on that lock. The peer is reachable
//! but does not respond. The fixed peer requests votes without the lock, and replies to the leader at once.

use crate::lab::cluster::Cluster;
use crate::lab::config::Config;
use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use peerscope::{Current, phase};

/// The commands that the leader replicates to peer 0 meanwhile.
const COMMANDS: [&str; 4] = ["x=1", "x=2", "x=3", "x=4"];

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    let mut cluster = Cluster::new(3, Config::manual(mistake), seed);
    let verdict = story(&mut cluster);
    cluster.shut_down();
    verdict
}

fn story(cluster: &mut Cluster) -> Result<(), String> {
    let network = cluster.network().clone();
    phase!(Current, "peer 1 becomes the leader while peer 0 is disconnected");
    cluster.disconnect(0);
    cluster.fire_timer(1);
    cluster.settle(1);
    cluster.wait_for_leader(&[1, 2])?;

    phase!(Current, "peer 0 rejoins and requests votes over a slow network");
    cluster.connect(0);
    let requests = network.hold(|message| message.caller == 0 && message.leg == Leg::Request);
    cluster.fire_timer(0);
    network.wait_until(Stage::Held, |message| message.caller == 0)?;

    phase!(Current, "the leader sends entries to peer 0");
    for command in COMMANDS {
        cluster.start(1, command);
    }
    let is_answered = network.happens(Stage::Answered, to_peer_0);
    requests.open();
    for peer in cluster.all() {
        cluster.settle(peer);
    }
    if is_answered { Ok(()) } else { Err("peer 0 replies to none of the leader's messages".into()) }
}

fn to_peer_0(message: &Message) -> bool {
    (message.method, message.caller, message.callee) == (Method::AppendEntries, 1, 0)
}
