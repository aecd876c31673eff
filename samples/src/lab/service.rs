//! A key/value service on top of the Raft lab: one server per Raft peer, and clients that search for the leader.

use super::config::{Config, Timers};
use super::mistake::Mistake;
use super::raft::Raft;
use super::store::{Request, Store};
use peerscope::{Current, event};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// How long a client retries before it gives up. A working service needs less than a hundredth of it.
const PATIENCE: Duration = Duration::from_secs(20);

/// How long a client pauses before it retries, if it found no leader.
const PAUSE: Duration = Duration::from_millis(5);

/// The key/value server that handles client requests at one peer.
pub struct Server {
    raft: Arc<Raft>,
    store: Arc<Store>,
    config: Config,
}

impl Server {
    /// Creates the server for the peer `raft`, whose state machine is `store`.
    pub fn new(raft: Arc<Raft>, store: Arc<Store>, config: Config) -> Server {
        Server { raft, store, config }
    }

    /// Executes a request. `None` means that this peer is not the leader, or that the request may be executed later.
    pub fn serve(&self, request: &Request) -> Option<String> {
        // the mistake: a new leader may have changed the value, so reads must go through the log too.
        if self.config.mistake == Mistake::ReadFromMemory && !request.command.contains('=') {
            let (_, is_leader) = self.raft.get_state();
            return is_leader.then(|| self.store.look(&request.command));
        }
        self.raft.start(&request.to_string())?;
        match self.config.timers {
            Timers::Automatic => self.store.wait_for(request, self.config.answer_within),
            Timers::Manual => {
                // With manual timers, the request makes no more progress once the peer's threads have ended.
                self.raft.join();
                self.store.wait_for(request, Duration::ZERO)
            }
        }
    }
}

/// The running servers, which clients can reach.
#[derive(Clone)]
pub struct Servers {
    running: Arc<Mutex<Vec<Option<Arc<Server>>>>>,
}

impl Servers {
    /// Creates the table for `size` peers, with no server running.
    pub fn new(size: usize) -> Servers {
        Servers { running: Arc::new(Mutex::new((0..size).map(|_| None).collect())) }
    }

    /// Sets or removes the server of a peer.
    pub fn set(&self, peer: usize, server: Option<Server>) {
        self.running.lock().unwrap()[peer] = server.map(Arc::new);
    }

    /// Sends a request to the server of one peer.
    pub fn ask(&self, peer: usize, request: &Request) -> Option<String> {
        let server = self.running.lock().unwrap()[peer].clone()?;
        server.serve(request)
    }

    fn count(&self) -> usize {
        self.running.lock().unwrap().len()
    }
}

/// A client of the service. Each call is recorded as one operation with its result, however many retries it took.
pub struct Client {
    id: u64,
    requests: u64,
    /// The server that replied last.
    leader: usize,
}

impl Client {
    /// Creates a client with a new id.
    pub fn new() -> Client {
        static LAST: AtomicU64 = AtomicU64::new(0);
        Client { id: LAST.fetch_add(1, Ordering::Relaxed) + 1, requests: 0, leader: 0 }
    }

    /// Executes a command, trying each server until one replies. For a read, the result is the value.
    pub fn call(&mut self, servers: &Servers, command: &str) -> Result<String, String> {
        let request = self.begin(command);
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            for _ in 0..servers.count() {
                if let Some(answer) = servers.ask(self.leader, &request) {
                    self.end(&request, self.leader, &answer);
                    return Ok(answer);
                }
                self.leader = (self.leader + 1) % servers.count();
            }
            std::thread::sleep(PAUSE);
        }
        event!(Current, OpReturn, client = self.id, outcome = "unknown");
        Err(format!("client {} got no response to {command:?}", self.id))
    }

    /// Records the start of an operation, and returns its request. The client may send that several times.
    pub fn begin(&mut self, command: &str) -> Request {
        self.requests += 1;
        let client = self.id;
        if let Some((key, more)) = command.split_once("+=") {
            event!(Current, OpCall, client = client, model = "kv", op = "append", key = key, args = more);
        } else if let Some((key, value)) = command.split_once('=') {
            event!(Current, OpCall, client = client, model = "kv", op = "put", key = key, args = value);
        } else {
            event!(Current, OpCall, client = client, model = "kv", op = "get", key = command);
        }
        Request { client, number: self.requests, command: command.to_owned() }
    }

    /// Records the end of an operation, with its response.
    pub fn end(&self, request: &Request, server: usize, answer: &str) {
        let result = (!request.command.contains('=')).then_some(answer);
        event!(Current, OpReturn, client = self.id, outcome = "ok", result = result, server = server);
    }
}

impl Default for Client {
    fn default() -> Self {
        Client::new()
    }
}
