//! Follows the peers, links and calls of a lab's network. The hooks in `labrpc`, `madsim` and the tester call it.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::sync::{LazyLock, Mutex, MutexGuard};
use std::time::Duration;

pub use crate::message::fields;
use crate::notes::{is_simulated, lock, note};
use crate::pace::{self, Retries};
use crate::protocol::Kind;
use crate::scenario::{Leg, Service};
use crate::sites;
use crate::tasks::{self, Context, Entered, Task};

/// Turns the bytes of a reply into its [`fields`].
pub type Decode = fn(&[u8]) -> Option<String>;
pub type Delays = Box<dyn Iterator<Item = Duration> + Send>;

#[derive(Default)]
struct Peer {
    position: usize,
    /// In a scenario.
    service: Option<Service>,
    saves: u64,
}

#[derive(Default)]
struct Client {
    owner: usize,
    server: String,
    is_enabled: bool,
    retries: Retries,
}

#[derive(Default)]
struct Network {
    starts: usize,
    /// The running peers by their numbers, and those numbers by server.
    peers: BTreeMap<usize, Peer>,
    servers: BTreeMap<String, usize>,
    clients: BTreeMap<String, Client>,
    /// The peer of each server of `labrpc`, by the address of its name.
    owners: BTreeMap<usize, usize>,
    /// The position of each server among its members, if those were named.
    positions: BTreeMap<SocketAddr, usize>,
    calls: usize,
    /// The requests that have not arrived, by the address of their method's name.
    travelling: BTreeMap<usize, (Request, Decode)>,
}

fn network() -> MutexGuard<'static, Network> {
    static NETWORK: LazyLock<Mutex<Network>> = LazyLock::new(Mutex::default);
    lock(&NETWORK)
}

/// Starts a peer, and enters it. `members` may be empty.
pub fn start(line: &str, server: &str, position: usize, members: &[String]) -> Option<Entered> {
    if !is_simulated() {
        return None;
    }
    crash(server);
    let mut network = network();
    network.starts += 1;
    let peer = network.starts;
    network.peers.insert(peer, Peer { position, ..Peer::default() });
    network.servers.insert(server.into(), peer);
    network.positions.extend(members.iter().filter_map(|member| member.parse::<SocketAddr>().ok()).zip(0..));
    let texts = Vec::from_iter([line, server].into_iter().chain(members.iter().map(String::as_str)));
    note(Kind::Start, &[position as i64], &texts);
    Some(tasks::enter(peer))
}

/// The position of the peer that an integer or an address stands for, or else `usize::MAX`.
pub fn position(id: &dyn Any) -> usize {
    fn number<T: Any + Copy + TryInto<usize>>(id: &dyn Any) -> Option<usize> {
        (*id.downcast_ref::<T>()?).try_into().ok()
    }
    let number =
        [number::<usize>, number::<u64>, number::<u32>, number::<i64>, number::<i32>].iter().find_map(|it| it(id));
    number.or_else(|| network().positions.get(id.downcast_ref()?).copied()).unwrap_or(usize::MAX)
}

pub fn crash(server: &str) {
    let mut network = network();
    if let Some(peer) = network.servers.remove(server) {
        network.peers.remove(&peer);
        note(Kind::Stop, &[peer as i64], &[]);
    }
}

pub fn add_server(name: &str) {
    network().owners.insert(name.as_ptr().addr(), tasks::current().peer);
}

/// Returns a task of the peer that has added this server. A late request can reach one that has been replaced.
pub fn handler_of(name: &str) -> Task {
    Task::of(network().owners.get(&name.as_ptr().addr()).copied().unwrap_or(0))
}

pub fn connect(client: &str, server: &str) {
    let owner = tasks::current().peer;
    let new = Client { owner, server: server.into(), ..Client::default() };
    new.note_link();
    network().clients.insert(client.into(), new);
}

pub fn enable(client: &str, is_enabled: bool) {
    if let Some(client) = network().clients.get_mut(client).filter(|client| client.is_enabled != is_enabled) {
        client.is_enabled = is_enabled;
        client.note_link();
    }
}

impl Client {
    fn note_link(&self) {
        if let (1.., Ok(to)) = (self.owner, self.server.parse()) {
            note(Kind::Link, &[self.owner as i64, to, self.is_enabled.into()], &[]);
        }
    }
}

pub fn fault(what: &str, begins: bool, servers: &[&str]) {
    note(Kind::Fault, &[begins.into()], &[&[what], servers].concat());
}

/// Returns the name of each client of a running peer, with the positions of its two ends.
pub fn links() -> Vec<(String, usize, usize)> {
    let network = network();
    let link = |(name, client): (&String, &Client)| {
        Some((name.clone(), network.peers.get(&client.owner)?.position, client.server.parse().ok()?))
    };
    network.clients.iter().filter_map(link).collect()
}

/// Gives a running peer the service of a scenario, and enters it.
pub fn serve(position: usize, service: &Service) -> Option<Entered> {
    let mut network = network();
    let (number, peer) = network.peers.iter_mut().find(|(_, peer)| peer.position == position)?;
    peer.service = Some(service.clone());
    Some(tasks::enter(*number))
}

pub(crate) fn count_save() {
    if let Some(peer) = network().peers.get_mut(&tasks::current().peer) {
        peer.saves += 1;
    }
}

/// The part of a call that travels.
#[derive(Clone)]
pub struct Request {
    number: i64,
    method: &'static str,
    caller: usize,
    server: String,
    latency: Option<Duration>,
}

/// The caller's end. Dropping it notes a cancellation.
pub struct Call {
    pub request: Request,
    outcome: &'static str,
}

impl Call {
    /// Notes a request to `server`.
    pub fn send(server: &str, method: &'static str, reply_type: &str, content: &str) -> Call {
        let (mut network, Context { peer: caller, request, .. }) = (network(), tasks::current());
        // A wrong argument comes from the line that has built the request.
        let built = request.filter(|[name, _]| caller != 0 && content.starts_with(name));
        let site = built.map_or_else(sites::blamed, |[_, line]| line.into());
        network.calls += 1;
        let number = network.calls as i64;
        note(Kind::Send, &[number], &[&site, server, method, reply_type, content]);
        if network.peers.contains_key(&caller) {
            pace::count(&site);
        }
        Call { request: Request { number, method, caller, server: server.into(), latency: None }, outcome: "cancelled" }
    }

    /// Notes a request through a client of `labrpc`. Also returns a copy of the method's name, by whose address
    /// [`Request::arrive`] recognizes the request.
    pub fn through(
        client: &str,
        method: &'static str,
        request: &dyn Debug,
        (reply_type, decode): (&str, Decode),
    ) -> Option<(Call, &'static str)> {
        if network().starts == 0 {
            return None;
        }
        let content = fields(request);
        let (owner, server, latency) =
            network().clients.get_mut(client).map(|it| (it.owner, it.server.clone(), it.retries.latency(&content)))?;
        let _entered = tasks::enter(owner);
        let mut call = Call::send(&server, method, reply_type, &content);
        call.request.latency = latency;
        let name = &*String::from(method).leak();
        network().travelling.insert(name.as_ptr().addr(), (call.request.clone(), decode));
        Some((call, name))
    }

    pub fn end(mut self, outcome: &'static str) {
        self.outcome = outcome;
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        note(Kind::Return, &[self.request.number], &[self.outcome]);
    }
}

impl Request {
    pub fn arrive(name: &str) -> Option<(Request, Decode)> {
        network().travelling.remove(&name.as_ptr().addr())
    }

    /// The times for which one of its messages must wait, one after the other.
    pub fn delays(&self, leg: Leg) -> Delays {
        let service = network().peers.get(&self.caller).and_then(|peer| peer.service.clone());
        let planned = service.zip(self.server.parse().ok()).map(|(service, to)| service.delays(to, self.method, leg));
        let latency = if leg == Leg::Request { self.latency } else { None };
        Box::new(latency.into_iter().chain(planned.into_iter().flatten()))
    }

    /// Returns a task of the peer that runs on its server now.
    pub fn handler(&self) -> Task {
        Task::of(network().servers.get(&self.server).copied().unwrap_or(0))
    }

    pub fn receive(&self) {
        note(Kind::Receive, &[self.number], &[]);
    }

    /// Notes the fields of the reply. Returns false if the peer crashes before it can send that.
    pub fn reply(&self, content: Option<String>) -> bool {
        let planned = network().peers.get(&tasks::current().peer).and_then(|it| Some((it.service.clone()?, it.saves)));
        let crashes =
            planned.is_some_and(|(service, saves)| service.crashes_before_reply(|| saves.to_le_bytes().into()));
        note(Kind::Reply, &[self.number, content.is_some().into()], content.as_deref().as_slice());
        !crashes
    }
}

/// Cuts or restores the links of one server, or the link between two.
pub fn cut(begins: bool, servers: &[SocketAddr]) {
    let names = Vec::from_iter(servers.iter().map(ToString::to_string));
    let what = if servers.len() == 1 { "disconnect" } else { "partition" };
    fault(what, begins, &Vec::from_iter(names.iter().map(String::as_str)));
}
