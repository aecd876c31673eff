//! A test cluster of Raft peers on a simulated network. Tests use it to inject faults and to wait for agreement.

use super::applied::Applied;
use super::config::Config;
use super::network::Network;
use super::persister::Persister;
use super::raft::Raft;
use super::service::{Server, Servers};
use super::store::Store;
use super::weather::Weather;
use peerscope::{Current, Peer};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The timeout for a condition. A working peer needs less than a hundredth of it, so that the verdict does not depend
/// on the machine's speed.
const PATIENCE: Duration = Duration::from_secs(20);

/// The interval at which a condition is polled.
const POLL: Duration = Duration::from_millis(2);

/// The peers, their disks and their network.
pub struct Cluster {
    config: Config,
    seed: u64,
    network: Arc<Network>,
    persisters: Vec<Arc<Persister>>,
    /// The running incarnation of each peer; `None` while the peer is down.
    peers: Vec<Option<Arc<Raft>>>,
    connected: Vec<bool>,
    applied: Applied,
    servers: Servers,
    /// The observed leader of each term.
    leaders: BTreeMap<u64, usize>,
    starts: u64,
    last_fault: Option<String>,
}

impl Cluster {
    /// Starts a cluster of `size` peers.
    pub fn new(size: usize, config: Config, seed: u64) -> Cluster {
        let mut cluster = Cluster {
            network: Network::new(size, seed, config.rpc_timeout),
            config,
            seed,
            persisters: (0..size).map(|_| Arc::default()).collect(),
            peers: vec![None; size],
            connected: vec![true; size],
            applied: Applied::new(size),
            servers: Servers::new(size),
            leaders: BTreeMap::new(),
            starts: 0,
            last_fault: None,
        };
        for peer in cluster.all() {
            cluster.boot(peer);
        }
        cluster
    }

    /// The numbers of all peers.
    pub fn all(&self) -> Vec<usize> {
        (0..self.peers.len()).collect()
    }

    /// The numbers of all peers except those in `some`.
    pub fn all_but(&self, some: &[usize]) -> Vec<usize> {
        let mut peers = self.all();
        peers.retain(|peer| !some.contains(peer));
        peers
    }

    /// Returns the network, so that a scenario can hold messages at gates.
    pub fn network(&self) -> &Arc<Network> {
        &self.network
    }

    /// What the peers have applied.
    pub fn applied(&self) -> &Applied {
        &self.applied
    }

    /// The key/value servers of the running peers. Clients can reach them even during a partition.
    pub fn servers(&self) -> &Servers {
        &self.servers
    }

    /// The last fault that was injected, for error messages.
    pub fn last_fault(&self) -> Option<&str> {
        self.last_fault.as_deref()
    }

    /// Stops a peer at once. Its disk remains.
    pub fn crash(&mut self, peer: usize) {
        self.fault("crash", &[peer]);
        self.stop(peer, "crashed");
    }

    /// Restarts a peer from the state on its disk.
    pub fn restart(&mut self, peer: usize) {
        self.fault("restart", &[peer]);
        self.boot(peer);
    }

    /// Disconnects a peer from the network.
    pub fn disconnect(&mut self, peer: usize) {
        self.fault("disconnect", &[peer]);
        self.connected[peer] = false;
        self.network.set_connected(peer, false);
    }

    /// Reconnects a peer to the network.
    pub fn connect(&mut self, peer: usize) {
        self.fault("connect", &[peer]);
        self.connected[peer] = true;
        self.network.set_connected(peer, true);
    }

    /// Partitions these peers from the others. They can still reach each other.
    pub fn partition(&mut self, some: &[usize]) {
        self.fault("partition", some);
        self.network.set_parts(|peer| usize::from(some.contains(&peer)));
    }

    /// Ends the partition.
    pub fn heal(&mut self) {
        self.fault("heal", &self.all());
        self.network.set_parts(|_| 0);
    }

    /// Makes the network lose, delay and reorder messages; the losses are recorded one by one.
    pub fn make_unreliable(&mut self) {
        self.fault("delay", &self.all());
        self.network.set_weather(Weather::STORMY);
    }

    /// Ends what [`Cluster::make_unreliable`] began.
    pub fn make_reliable(&mut self) {
        self.fault("heal", &self.all());
        self.network.set_weather(Weather::FAIR);
    }

    /// Delays each message by the same fixed time.
    pub fn make_slow(&mut self) {
        self.fault("delay", &self.all());
        self.network.set_weather(Weather::SLOW);
    }

    /// Fires a peer's timer, whether or not it is due: a leader sends heartbeats, and any other peer starts an
    /// election. Does not wait for the outcome.
    pub fn fire_timer(&self, peer: usize) {
        self.peer(peer).fire_timer();
    }

    /// Returns when a peer's timer will fire, unless it is reset.
    pub fn timer_of(&self, peer: usize) -> Instant {
        self.peer(peer).timer()
    }

    /// With manual timers, waits until all of a peer's threads have ended, so that it has processed all replies.
    pub fn settle(&self, peer: usize) {
        self.peer(peer).join();
    }

    /// Gives a command to a peer, as [`Raft::start`] does.
    pub fn start(&self, peer: usize, command: &str) -> Option<(u64, u64)> {
        self.peers[peer].as_ref()?.start(command)
    }

    /// The term of a running peer, and whether it believes that it is the leader.
    pub fn state_of(&self, peer: usize) -> (u64, bool) {
        self.peer(peer).get_state()
    }

    /// Returns the leader of the latest term that any peer in `among` knows, if there is one. Returns an error if some
    /// term has had two leaders.
    pub fn check_leaders(&mut self, among: &[usize]) -> Result<Option<usize>, String> {
        let mut latest_term = 0;
        let mut latest_leader = None;
        for &peer in among {
            let Some(raft) = &self.peers[peer] else {
                continue;
            };
            let (term, is_leader) = raft.get_state();
            if is_leader {
                let first = *self.leaders.entry(term).or_insert(peer);
                if first != peer {
                    return Err(format!("term {term} has two leaders: {first} and {peer}"));
                }
            }
            if term > latest_term {
                latest_term = term;
                latest_leader = None;
            }
            if is_leader && term == latest_term {
                latest_leader = Some(peer);
            }
        }
        Ok(latest_leader)
    }

    /// Waits until the peers in `among` have a leader.
    pub fn wait_for_leader(&mut self, among: &[usize]) -> Result<usize, String> {
        let what = format!("peers {among:?} elect a leader");
        self.eventually(&what, |cluster| cluster.check_leaders(among))
    }

    /// Waits until all peers in `among` have applied a command, and returns its index. It submits the command to each
    /// new leader among them, so the command can be in the log more than once.
    pub fn agree(&mut self, command: &str, among: &[usize]) -> Result<u64, String> {
        let what = format!("peers {among:?} agree on {command:?}");
        let mut accepted: Option<(usize, u64, u64)> = None;
        self.eventually(&what, |cluster| {
            cluster.applied.check()?;
            let Some((leader, index, term)) = accepted else {
                let leader = cluster.check_leaders(among)?;
                accepted = leader.and_then(|leader| {
                    let (index, term) = cluster.start(leader, command)?;
                    Some((leader, index, term))
                });
                return Ok(None);
            };
            let mut peers = among.iter();
            if peers.all(|peer| cluster.applied.has(*peer, index, command)) {
                return Ok(Some(index));
            }
            // The command may be lost with its leader. Even if it is not, a new leader commits it only together with a
            // command of its own term.
            if cluster.state_of(leader) != (term, true) {
                accepted = None;
            }
            Ok(None)
        })
    }

    /// Waits until a peer has applied a command at an index.
    pub fn wait_until_applied(&mut self, peer: usize, index: u64, command: &str) -> Result<(), String> {
        let what = format!("peer {peer} applies {command:?} at index {index}");
        self.eventually(&what, |cluster| Ok(cluster.applied.has(peer, index, command).then_some(())))
    }

    /// Stops all peers, and waits until all of their threads have ended.
    pub fn shut_down(mut self) {
        for peer in self.all() {
            self.stop(peer, "killed");
        }
    }

    /// Polls `look` until it returns a value. `what` completes the error message "timed out waiting until ...".
    fn eventually<T>(
        &mut self,
        what: &str,
        mut look: impl FnMut(&mut Cluster) -> Result<Option<T>, String>,
    ) -> Result<T, String> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            if let Some(answer) = look(self)? {
                return Ok(answer);
            }
            if Instant::now() > deadline {
                return Err(format!("timed out waiting until {what}"));
            }
            std::thread::sleep(POLL);
        }
    }

    /// Records a fault. Every change to the peers or their network calls this.
    fn fault(&mut self, what: &str, peers: &[usize]) {
        self.last_fault = Some(format!("{what} {peers:?}"));
        peerscope::fault!(Current, what, peers);
    }

    fn boot(&mut self, peer: usize) {
        // Give each start its own seed, so that no two peers or incarnations have the same election timeouts.
        self.starts += 1;
        let store = Arc::new(Store::new(self.config.mistake));
        let raft = Raft::make(
            self.network.client(peer),
            self.peers.len(),
            self.config.clone(),
            self.seed.wrapping_mul(1_000_003).wrapping_add(self.starts),
            Arc::clone(&self.persisters[peer]),
            self.applied.state_machine(peer, Arc::clone(&store)),
        );
        self.network.serve(peer, raft.clone());
        self.servers.set(peer, Some(Server::new(raft.clone(), store, self.config.clone())));
        self.peers[peer] = Some(raft);
    }

    fn stop(&mut self, peer: usize, how: &str) {
        if let Some(raft) = self.peers[peer].take() {
            self.servers.set(peer, None);
            let traced = Peer::running(peer);
            raft.kill();
            self.network.remove(peer);
            raft.join();
            if let Some(traced) = traced {
                traced.stop(how);
            }
        }
    }

    fn peer(&self, peer: usize) -> &Arc<Raft> {
        self.peers[peer].as_ref().expect("the scenario has crashed this peer")
    }
}
