//! Helpers for scripted Raft scenarios ("stories") that show one bug each. The peers act only when the script says so.

use super::cluster::Cluster;
use super::config::Config;
use super::message::Message;
use super::mistake::Mistake;
use super::rpc::Method;

/// Runs `story` on a cluster whose peers all have this bug, and then stops the cluster. Returns the result of
/// `story`.
pub fn tell(
    peers: usize,
    mistake: Mistake,
    seed: u64,
    story: impl FnOnce(&mut Cluster) -> Result<(), String>,
) -> Result<(), String> {
    tell_with(peers, Config::manual(mistake), seed, story)
}

/// As [`tell`], with a custom configuration of the peers.
pub fn tell_with(
    peers: usize,
    config: Config,
    seed: u64,
    story: impl FnOnce(&mut Cluster) -> Result<(), String>,
) -> Result<(), String> {
    let mut cluster = Cluster::new(peers, config, seed);
    let verdict = story(&mut cluster);
    cluster.shut_down();
    verdict
}

/// Makes a peer start an election, and waits for the replies. Returns whether it won.
pub fn stand(cluster: &Cluster, peer: usize) -> bool {
    cluster.fire_timer(peer);
    cluster.settle(peer);
    cluster.state_of(peer).1
}

/// Makes a peer start an election, and returns an error unless it wins this term.
pub fn elect(cluster: &Cluster, peer: usize, term: u64) -> Result<(), String> {
    stand(cluster, peer);
    expect_leader(cluster, peer, term)
}

/// Returns an error unless the peer is the leader of this term.
pub fn expect_leader(cluster: &Cluster, peer: usize, term: u64) -> Result<(), String> {
    match cluster.state_of(peer) == (term, true) {
        true => Ok(()),
        false => Err(format!("peer {peer} is not the leader of term {term}")),
    }
}

/// Submits a command to the leader, and waits until all reachable followers have replied.
pub fn command(cluster: &Cluster, leader: usize, command: &str) {
    cluster.start(leader, command);
    cluster.settle(leader);
}

/// Makes a leader send its missing entries and commit index, and waits until all reachable followers have replied.
pub fn heartbeat(cluster: &Cluster, leader: usize) {
    cluster.fire_timer(leader);
    cluster.settle(leader);
}

/// Whether a message belongs to a call of this name, by this peer, in this term.
pub fn is(message: &Message, method: Method, caller: usize, term: u64) -> bool {
    (message.method, message.caller, message.term) == (method, caller, term)
}
