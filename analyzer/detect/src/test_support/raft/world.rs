//! The main loop of the simulated Raft cluster that tests use. It delivers scheduled events in order of simulated time,
//! runs the clients, and injects crashes, partitions and membership changes.

use std::collections::{BTreeMap, BTreeSet};

use super::log::{Config, Request, What};
use super::peer::{Peer, Role, list};
use super::scene::{Happening, Scene};
use super::truth::Truth;
use super::{Fault, Run, Style};

/// The number of peers, including those that are not members.
const PEERS: usize = 6;
const KEYS: u64 = 2;
/// The simulated time at which a run ends, in microseconds.
const END: u64 = 3_000_000;

/// A client. It sends one request at a time, and retries until it gets a response.
struct Client {
    request: Request,
    /// The peer that it sends to.
    server: usize,
    /// The number of attempts so far.
    attempt: u64,
}

pub(super) struct World {
    scene: Scene,
    peers: Vec<Peer>,
    /// The first members.
    members: BTreeSet<usize>,
    clients: Vec<Client>,
    /// The scheduled events, by time and sequence number.
    coming: BTreeMap<(u64, u64), Happening>,
    count: u64,
    served: usize,
}

impl World {
    pub(super) fn new(seed: u64, fault: Option<Fault>, style: Style) -> Self {
        let mut scene = Scene::new(seed, fault, style);
        let members: BTreeSet<usize> = (0..[3, 3, 5, 4, 1][scene.random.below(5) as usize]).collect();
        let config = |peer: usize| if members.contains(&peer) { members.clone() } else { BTreeSet::new() };
        let peers = (0..PEERS).map(|peer| Peer::new(peer, Config { voters: config(peer), joint: None })).collect();
        for _ in 0..scene.random.below(6) {
            let (peer, at) = (scene.random.below(PEERS as u64) as usize, scene.random.below(END));
            scene.later.push((at, Happening::Crash { peer }));
        }
        for _ in 0..scene.random.below(4) {
            let (peer, at) = (scene.random.below(PEERS as u64) as usize, scene.random.below(END));
            scene.later.push((at, Happening::Isolate { peer: Some(peer) }));
        }
        for _ in 0..scene.random.below(3) {
            let at = scene.random.below(END);
            scene.later.push((at, Happening::Change));
        }
        World { scene, peers, members, clients: Vec::new(), coming: BTreeMap::new(), count: 0, served: 0 }
    }

    pub(super) fn run(mut self) -> Run {
        for peer in self.members.clone() {
            self.peers[peer].start(&mut self.scene, &self.members);
        }
        for client in 0..1 + self.scene.random.below(3) as usize {
            let request = self.wish(client, 0);
            self.clients.push(Client { request, server: 0, attempt: 0 });
            self.start_next_request(client);
        }
        loop {
            for (after, what) in std::mem::take(&mut self.scene.later) {
                self.count += 1;
                self.coming.insert((self.scene.now + after, self.count), what);
            }
            let Some(((now, _), what)) = self.coming.pop_first().filter(|((now, _), _)| *now < END) else { break };
            self.scene.now = now;
            self.happen(what);
        }
        self.scene.emit(format_args!(""), format_args!(r#""process.end","how":"exit 0""#));
        let Truth { broken, has_stale_vote_in_time, .. } = self.scene.truth;
        Run { jsonl: self.scene.jsonl, broken, has_stale_vote_in_time, served: self.served }
    }

    fn happen(&mut self, what: Happening) {
        let scene = &mut self.scene;
        match what {
            Happening::Asked(call) if self.peers[call.to].is_up => self.peers[call.to].asked(scene, call),
            Happening::Answered(call, reply) if self.peers[call.from].is_up => {
                self.peers[call.from].answered(scene, &call, Some(&reply));
            }
            Happening::TimedOut(call) if self.peers[call.from].is_up => {
                self.peers[call.from].answered(scene, &call, None);
            }
            Happening::Timer { peer, life, setting } if self.peers[peer].is_up && self.peers[peer].life == life => {
                self.peers[peer].timer(scene, setting);
            }
            Happening::Wanted { request, to } if self.peers[to].is_up => self.peers[to].wanted(scene, request),
            Happening::Served { request, by, answer } => self.serve(&request, by, answer.as_deref()),
            Happening::Impatient { client, number, attempt } => {
                let of = &mut self.clients[client];
                if of.request.number == number && of.attempt == attempt {
                    of.server = scene.random.below(PEERS as u64) as usize;
                    self.ask(client);
                }
            }
            Happening::Wish { client } => self.start_next_request(client),
            Happening::Crash { peer } if self.peers[peer].is_up => {
                scene.emit(format_args!(""), format_args!(r#""fault","what":"crash","peers":[{peer}]"#));
                self.peers[peer].crash(scene);
                let after = 50_000 + scene.random.below(600_000);
                scene.later.push((after, Happening::Restart { peer }));
            }
            Happening::Restart { peer } => {
                scene.emit(format_args!(""), format_args!(r#""fault","what":"restart","peers":[{peer}]"#));
                let members = if self.members.contains(&peer) { self.members.clone() } else { BTreeSet::new() };
                self.peers[peer].start(scene, &members);
            }
            Happening::Isolate { peer } => {
                // Prefer the leader, because an isolated leader is the hard case.
                let leader = self.peers.iter().position(|peer| peer.is_up && peer.role == Role::Leader);
                let peer = peer.map(|peer| leader.filter(|_| scene.random.chance(70)).unwrap_or(peer));
                let (what, peers) = if peer.is_some() { ("partition", list(peer)) } else { ("heal", list(0..PEERS)) };
                scene.emit(format_args!(""), format_args!(r#""fault","what":"{what}","peers":{peers}"#));
                scene.isolated = peer;
                if peer.is_some() {
                    let after = 200_000 + scene.random.below(700_000);
                    scene.later.push((after, Happening::Isolate { peer: None }));
                }
            }
            Happening::Change => self.change(),
            // The peer is down, or the timer is from an earlier incarnation.
            _ => {}
        }
    }

    /// Asks a leader to change the membership. Does nothing if there is no leader.
    fn change(&mut self) {
        let count = 1 + self.scene.random.below(4) as usize;
        let first = self.scene.random.below(PEERS as u64) as usize;
        let joint: BTreeSet<usize> = (first..first + count).map(|peer| peer % PEERS).collect();
        let Some(leader) = self.peers.iter().position(|peer| peer.is_up && peer.role == Role::Leader) else { return };
        if self.peers[leader].change(&mut self.scene, joint.clone()) {
            for peer in joint {
                let is_new = !self.peers[peer].is_up && self.peers[peer].life == 0;
                if is_new {
                    self.peers[peer].start(&mut self.scene, &BTreeSet::new());
                }
            }
        }
    }

    /// Generates a client's next request.
    fn wish(&mut self, client: usize, number: u64) -> Request {
        let random = &mut self.scene.random;
        let text = format!("{client}.{number} ");
        let what = match random.below(5) {
            0 => What::Put(text),
            1 | 2 => What::Append(text),
            _ => What::Get,
        };
        Request { client, number: number + 1, key: random.below(KEYS) as usize, what }
    }

    /// The client begins with its next request.
    fn start_next_request(&mut self, client: usize) {
        let Request { key, what, .. } = &self.clients[client].request;
        let (op, args) = match what {
            What::Get => ("get", String::new()),
            What::Put(text) => ("put", format!(r#","args":"{text}""#)),
            What::Append(text) => ("append", format!(r#","args":"{text}""#)),
        };
        let call = format!(r#""op.call","client":{client},"model":"kv","op":"{op}","key":"{key}"{args}"#);
        self.scene.emit(format_args!(""), format_args!("{call}"));
        self.ask(client);
    }

    fn ask(&mut self, client: usize) {
        let of = &mut self.clients[client];
        of.attempt += 1;
        let (request, to, attempt) = (of.request.clone(), of.server, of.attempt);
        let number = request.number;
        self.scene.later.push((1_000 + self.scene.random.below(3_000), Happening::Wanted { request, to }));
        self.scene.later.push((120_000, Happening::Impatient { client, number, attempt }));
    }

    /// An answer reaches a client.
    fn serve(&mut self, request: &Request, by: usize, answer: Option<&str>) {
        let client = request.client;
        let of = &mut self.clients[client];
        if of.request.number != request.number {
            return;
        }
        let Some(answer) = answer else {
            // Retry after a short delay, since there may be no leader yet.
            if of.server == by {
                let (number, attempt) = (request.number, of.attempt);
                self.scene.later.push((10_000, Happening::Impatient { client, number, attempt }));
            }
            return;
        };
        let result = if request.what == What::Get { format!(r#","result":"{answer}""#) } else { String::new() };
        let returned = format!(r#""op.return","client":{client},"outcome":"ok","server":{by}{result}"#);
        self.scene.emit(format_args!(""), format_args!("{returned}"));
        self.served += 1;
        self.clients[client].request = self.wish(client, request.number);
        self.scene.later.push((self.scene.random.below(60_000), Happening::Wish { client }));
    }
}
