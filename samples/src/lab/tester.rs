//! The tester of the Raft lab. It takes one cluster through phases of crashes, partitions and message loss.
//!
//! No phase has a fixed duration. Each continues as soon as the condition that it waits for holds.

use super::cluster::Cluster;
use super::config::Config;
use super::mistake::Mistake;
use super::random::Random;
use super::service::{Client, Servers};
use peerscope::thread;

/// Enough commands that the oldest of them end up in a snapshot.
const MORE_THAN_A_LOG_KEEPS: usize = 6;

/// The number of clients, of writes per client, and of times that the leader is replaced meanwhile.
const CLIENTS: usize = 3;
const WRITES: usize = 4;
const DISTURBANCES: usize = 3;

/// A cluster under test.
pub struct Tester {
    cluster: Cluster,
    random: Random,
    phase: String,
    commands: usize,
}

impl Tester {
    /// Starts a cluster whose peers have this bug.
    pub fn new(peers: usize, mistake: Mistake, seed: u64) -> Tester {
        Tester {
            cluster: Cluster::new(peers, Config::automatic(mistake), seed),
            random: Random::new(!seed),
            phase: String::new(),
            commands: 0,
        }
    }

    /// Runs all phases, and stops the cluster. An error names the phase that failed, and the reason.
    pub fn run(mut self) -> Result<(), String> {
        let result = self.run_phases();
        let phase = &self.phase;
        let fault = self.cluster.last_fault().unwrap_or("nothing");
        let result = result.map_err(|reason| format!("in phase {phase:?}, after {fault}: {reason}"));
        self.cluster.shut_down();
        result
    }

    fn run_phases(&mut self) -> Result<(), String> {
        self.elect_and_agree()?;
        self.lose_the_leader()?;
        self.crash_a_follower()?;
        self.crash_everybody()?;
        self.miss_a_snapshot()?;
        self.suffer_an_unreliable_network()?;
        self.split_and_heal()?;
        self.serve_clients()
    }

    /// Everything from here on belongs to the phase of this name.
    fn phase(&mut self, name: String) {
        peerscope::phase!(peerscope::Current, "{name}");
        self.phase = name;
    }

    fn elect_and_agree(&mut self) -> Result<(), String> {
        let all = self.cluster.all();
        self.phase("initial election".into());
        self.cluster.wait_for_leader(&all)?;
        self.phase("agreement".into());
        self.agree_on(3, &all)
    }

    fn lose_the_leader(&mut self) -> Result<(), String> {
        let all = self.cluster.all();
        let old_leader = self.cluster.wait_for_leader(&all)?;
        let others = self.cluster.all_but(&[old_leader]);

        self.phase(format!("disconnect leader {old_leader}"));
        self.cluster.disconnect(old_leader);
        let doomed = format!("uncommitted, from {old_leader}");
        let was_accepted = self.cluster.start(old_leader, &doomed).is_some();
        self.cluster.wait_for_leader(&others)?;
        self.agree_on(1, &others)?;

        self.phase(format!("old leader {old_leader} rejoins"));
        self.cluster.connect(old_leader);
        self.agree_on(1, &all)?;
        if was_accepted && self.cluster.applied().contains(&doomed) {
            return Err(format!("a command that only the isolated leader {old_leader} had was applied"));
        }
        Ok(())
    }

    fn crash_a_follower(&mut self) -> Result<(), String> {
        let all = self.cluster.all();
        let leader = self.cluster.wait_for_leader(&all)?;
        let followers = self.cluster.all_but(&[leader]);
        let follower = followers[self.random.below(followers.len())];

        self.phase(format!("crash follower {follower}"));
        self.cluster.crash(follower);
        self.agree_on(2, &self.cluster.all_but(&[follower]))?;

        self.phase(format!("restart follower {follower}"));
        self.cluster.restart(follower);
        self.agree_on(1, &all)
    }

    /// Crashes and restarts all peers. [`Applied`](super::applied::Applied) checks that committed commands survive,
    /// because the new incarnations apply them all again.
    fn crash_everybody(&mut self) -> Result<(), String> {
        let all = self.cluster.all();
        self.phase("crash and restart all peers".into());
        self.crash_all();
        self.agree_on(1, &all)
    }

    fn crash_all(&mut self) {
        for peer in self.cluster.all() {
            self.cluster.crash(peer);
        }
        for peer in self.cluster.all() {
            self.cluster.restart(peer);
        }
    }

    /// Keeps a follower away until the entries that it lacks exist only in snapshots.
    fn miss_a_snapshot(&mut self) -> Result<(), String> {
        let all = self.cluster.all();
        let leader = self.cluster.wait_for_leader(&all)?;
        let followers = self.cluster.all_but(&[leader]);
        let follower = followers[self.random.below(followers.len())];

        self.phase(format!("follower {follower} misses a snapshot"));
        self.cluster.disconnect(follower);
        self.agree_on(MORE_THAN_A_LOG_KEEPS, &self.cluster.all_but(&[follower]))?;
        self.cluster.connect(follower);
        self.agree_on(1, &all)?;

        self.phase("crash and restart all peers, with snapshots".into());
        self.crash_all();
        self.agree_on(1, &all)
    }

    fn suffer_an_unreliable_network(&mut self) -> Result<(), String> {
        let all = self.cluster.all();
        self.phase("unreliable network".into());
        self.cluster.make_unreliable();
        self.agree_on(3, &all)?;

        let leader = self.cluster.wait_for_leader(&all)?;
        let others = self.cluster.all_but(&[leader]);
        self.phase(format!("unreliable network, disconnect leader {leader}"));
        self.cluster.disconnect(leader);
        self.agree_on(1, &others)?;
        self.cluster.connect(leader);
        self.agree_on(1, &all)?;
        self.cluster.make_reliable();
        Ok(())
    }

    /// Partitions the leader into a minority, where its commands cannot commit, and then heals the network.
    fn split_and_heal(&mut self) -> Result<(), String> {
        let all = self.cluster.all();
        let old_leader = self.cluster.wait_for_leader(&all)?;
        let mut minority = vec![old_leader];
        let followers = self.cluster.all_but(&minority);
        let first = self.random.below(followers.len());
        let companions = followers.iter().cycle().skip(first);
        minority.extend(companions.take((all.len() - 1) / 2 - 1));
        let majority = self.cluster.all_but(&minority);

        self.phase(format!("partition {minority:?} from {majority:?}"));
        self.cluster.partition(&minority);
        let doomed = format!("minority write by {old_leader}");
        self.cluster.start(old_leader, &doomed);
        self.cluster.wait_for_leader(&majority)?;
        self.agree_on(2, &majority)?;

        self.phase("heal the partition".into());
        self.cluster.heal();
        self.agree_on(1, &all)?;
        match self.cluster.applied().contains(&doomed) {
            true => Err(format!("a command of the minority {minority:?} was applied")),
            false => self.cluster.applied().check(),
        }
    }

    /// Runs clients while messages are lost and leaders change. Each client checks that its writes appear exactly once.
    /// The analyzer checks the whole history for linearizability.
    fn serve_clients(&mut self) -> Result<(), String> {
        self.phase("clients of an unreliable cluster".into());
        self.cluster.make_unreliable();
        let spawn = |number| {
            let servers = self.cluster.servers().clone();
            let client = thread::Builder::new().name(format!("client {number}"));
            client.spawn(move || write_and_read(&servers, number)).unwrap()
        };
        let clients: Vec<_> = (1..=CLIENTS).map(spawn).collect();
        let disturbed = (0..DISTURBANCES).try_for_each(|_| self.replace_the_leader());
        let worked: Vec<_> = clients.into_iter().map(|client| client.join().unwrap()).collect();
        self.cluster.make_reliable();
        disturbed.and(worked.into_iter().collect())
    }

    /// Crashes or disconnects the leader, and brings it back once there is a new one.
    fn replace_the_leader(&mut self) -> Result<(), String> {
        let leader = self.cluster.wait_for_leader(&self.cluster.all())?;
        let others = self.cluster.all_but(&[leader]);
        if self.random.chance(50) {
            self.cluster.crash(leader);
            let new_leader = self.cluster.wait_for_leader(&others);
            self.cluster.restart(leader);
            return new_leader.map(|_| ());
        }
        self.cluster.disconnect(leader);
        let new_leader = self.cluster.wait_for_leader(&others);
        self.cluster.connect(leader);
        new_leader.map(|_| ())
    }

    fn agree_on(&mut self, commands: usize, among: &[usize]) -> Result<(), String> {
        for _ in 0..commands {
            self.commands += 1;
            let command = format!("set x={}", self.commands);
            self.cluster.agree(&command, among)?;
        }
        Ok(())
    }
}

/// Runs one client. All clients append to the same key, and read it.
fn write_and_read(servers: &Servers, number: usize) -> Result<(), String> {
    let mut client = Client::new();
    for write in 1..=WRITES {
        let word = format!("[{number}.{write}]");
        client.call(servers, &format!("text+={word}"))?;
        let text = client.call(servers, "text")?;
        if text.matches(&word).count() != 1 {
            return Err(format!("client {number} wrote {word} once, but read {text}"));
        }
    }
    Ok(())
}
