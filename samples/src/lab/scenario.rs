//! Lets `peerscope search` run its scenarios on the lab's Raft. `LAB_BUG` selects a mistake by its name.

use std::sync::Arc;
use std::time::Duration;

use peerscope::scenario::{self, Cluster, Fault, Service};
use peerscope::{Current, Peer, fault};

use super::applied::StateMachine;
use super::config::Config;
use super::message::{Leg, Message};
use super::mistake::Mistake;
use super::network::Network;
use super::persister::Persister;
use super::raft::Raft;
use super::weather::Weather;

const MISTAKES: [Mistake; 4] =
    [Mistake::LogNotCompared, Mistake::CommitToEndOfLog, Mistake::OnlyNewestApplied, Mistake::VoteNotPersisted];

struct Lab {
    config: Config,
    network: Arc<Network>,
    weather: Weather,
    peers: Vec<Option<Arc<Raft>>>,
    starts: u64,
    links: Links,
}

/// What decides the fate of a message.
#[derive(Clone)]
struct Links {
    disks: Vec<Arc<Persister>>,
    services: Vec<Option<Service>>,
    /// The peers that no request reaches.
    deaf: Vec<usize>,
}

impl Links {
    fn delay(&self, message: &Message) -> Option<Duration> {
        let (caller, callee) = (self.services[message.caller].as_ref()?, self.services[message.callee].as_ref()?);
        let disk = || format!("{:?}", self.disks[message.callee].load()).into_bytes();
        let (leg, is_lost) = match message.leg {
            Leg::Request => (scenario::Leg::Request, self.deaf.contains(&message.callee)),
            Leg::Reply => (scenario::Leg::Reply, callee.crashes_before_reply(disk)),
        };
        (!is_lost).then(|| caller.delays(message.callee, message.method.name(), leg).sum())
    }
}

impl Lab {
    fn update_links(&self) {
        let links = self.links.clone();
        self.network.set_interference(Box::new(move |message| links.delay(message)));
    }
}

/// This Raft decides by itself when to take a snapshot.
impl StateMachine for Service {
    fn apply(&mut self, index: u64, command: &str) {
        Service::apply(self, index, command.parse().ok());
    }

    fn snapshot(&self) -> String {
        Service::snapshot(self)
    }

    fn restore(&mut self, last_index: u64, state: &str) {
        Service::restore(self, Some(last_index), state.as_bytes());
    }
}

impl Cluster for Lab {
    fn start(&mut self, peer: usize, service: Service) {
        self.starts += 1;
        let client = self.network.client(peer);
        let disk = self.links.disks[peer].clone();
        self.links.services[peer] = Some(service.clone());
        let raft = Raft::make(client, self.peers.len(), self.config.clone(), self.starts, disk, Box::new(service));
        self.network.serve(peer, raft.clone());
        self.peers[peer] = Some(raft);
    }

    fn crash(&mut self, peer: usize) {
        let Some(raft) = self.peers[peer].take() else { return };
        let traced = Peer::running(peer);
        raft.kill();
        self.network.remove(peer);
        raft.join();
        traced.inspect(|traced| traced.stop("crashed"));
    }

    fn partition(&mut self, minority: &[usize]) {
        let all = Vec::from_iter(0..self.peers.len());
        fault!(Current, "connect", &all[..]);
        if !minority.is_empty() {
            fault!(Current, "partition", minority);
        }
        self.network.set_parts(|peer| usize::from(minority.contains(&peer)));
        self.links.deaf.clear();
        self.update_links();
    }

    fn leader_term(&self, peer: usize) -> Option<u64> {
        let (term, is_leader) = self.peers[peer].as_ref()?.get_state();
        is_leader.then_some(term)
    }

    fn submit(&mut self, peer: usize, command: u64) -> Option<u64> {
        self.peers[peer].as_ref()?.start(&command.to_string()).map(|(index, _term)| index)
    }

    fn set_fault(&mut self, fault: Fault, is_active: bool) -> bool {
        match fault {
            Fault::Loss => self.weather.lost_percent = if is_active { Weather::STORMY.lost_percent } else { 0 },
            Fault::LateReplies(percent) => self.weather.late_percent = if is_active { percent } else { 0 },
            Fault::OneWay(peer) => {
                self.links.deaf.extend(is_active.then_some(peer));
                self.update_links();
                fault!(Current, "partition", [peer]);
                return true;
            }
            Fault::CrashBeforeReply => return true,
            Fault::Delays => {}
            _ => return false,
        }
        let all = Vec::from_iter(0..self.peers.len());
        fault!(Current, if is_active { "delay" } else { "heal" }, &all[..]);
        self.network.set_weather(self.weather.clone());
        true
    }
}

#[test]
fn peerscope_scenario() {
    let find = |name: String| MISTAKES.into_iter().find(|it| format!("{it:?}") == name).expect("one of `MISTAKES`");
    let config = Config::automatic(std::env::var("LAB_BUG").map_or(Mistake::None, find));
    scenario::run(|size| Lab {
        network: Network::new(size, 1, config.rpc_timeout),
        weather: Weather { late_delay: Weather::STORMY.late_delay, ..Weather::FAIR },
        config,
        links: Links {
            disks: (0..size).map(|_| Arc::default()).collect(),
            services: vec![None; size],
            deaf: Vec::new(),
        },
        peers: vec![None; size],
        starts: 0,
    });
}
