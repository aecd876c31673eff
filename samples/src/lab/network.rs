//! A simulated RPC network for the Raft lab, modeled on MIT 6.824's `labrpc`. It can lose, delay and reorder messages,
//! and be partitioned. Each request is handled on a new thread. A test can hold chosen messages back at a "gate".
//!
//! The caller's own thread carries a call. It waits out the request's delay and gates, starts the handler's thread,
//! waits for the result, and then waits out the reply's delay and gates. The whole life of a call can therefore be read
//! from top to bottom in [`Client::call`] and `Network::carry`.
//!
//! Each step is recorded in the trace under the peer that takes it: send, receive, reply and return.
//!
//! One lock and one condition variable guard all state, and every change wakes all waiters. Handlers run unlocked.

use super::message::{Leg, Loss, Message, Stage};
use super::random::Random;
use super::record::{self, Line};
use super::rpc::{AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, Reply, Request};
use super::rpc::{RequestVoteArgs, RequestVoteReply};
use super::weather::Weather;
use std::collections::HashMap;
use std::panic::Location;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use peerscope::{Current, Peer, fault, rpc_recv};

/// How long a scenario waits for something that must happen. It is reached only when something is broken.
const PATIENCE: Duration = Duration::from_secs(20);

/// The peers count as hung after this many waits of this length without any activity. Counting waits, and not only
/// time, gives every runnable thread as many chances to run as this one, however busy the machine is.
const QUIET_TURNS: u32 = 40;
const QUIET_TURN: Duration = Duration::from_millis(10);

/// A peer's RPC handlers. The network calls each on a new thread.
pub trait Service: Send + Sync {
    /// Another peer asks for this one's vote.
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply;
    /// A leader sends entries or a heartbeat.
    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply;
    /// A leader sends a snapshot.
    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply;
}

/// Returns how much longer a message travels than the weather says, or `None` if it is lost.
pub(super) type Interference = Box<dyn Fn(&Message) -> Option<Duration> + Send>;

/// The network between the peers.
pub struct Network {
    state: Mutex<State>,
    changed: Condvar,
    rpc_timeout: Option<Duration>,
}

struct State {
    random: Random,
    weather: Weather,
    interference: Interference,
    endpoints: Vec<Endpoint>,
    gates: Vec<ClosedGate>,
    /// The reply to each call whose caller is still waiting, or `None` if it has not arrived.
    answers: HashMap<u64, Option<Reply>>,
    /// Everything that has happened so far, for scenarios that wait for it.
    history: Vec<(Stage, Message)>,
}

#[derive(Default)]
struct Endpoint {
    /// The number of the peer's starts. A message for an earlier incarnation is never delivered.
    incarnation: u64,
    service: Option<Arc<dyn Service>>,
    /// The peer in the trace.
    traced: Option<Peer>,
    disconnected: bool,
    part: usize,
    handlers: Vec<thread::JoinHandle<()>>,
}

struct ClosedGate {
    id: u64,
    rule: Box<dyn Fn(&Message) -> bool + Send>,
}

/// One peer's access to the network. It becomes useless when the peer crashes.
pub struct Client {
    network: Arc<Network>,
    peer: usize,
    incarnation: u64,
}

impl Client {
    /// Returns the peer that this client belongs to.
    pub fn peer(&self) -> usize {
        self.peer
    }

    /// Calls another peer and waits for its reply. After `None`, the request may or may not have arrived.
    ///
    /// The trace attributes the call to the caller's source line.
    #[track_caller]
    pub fn call(&self, callee: usize, request: Request) -> Option<Reply> {
        let (network, line) = (&self.network, Location::caller());
        let deadline = network.rpc_timeout.map(|timeout| Instant::now() + timeout);
        let mut message = network.send(self, callee, &request, line);
        let outcome = network.carry(&mut message, request, deadline);
        if let Err(loss) = outcome {
            network.lose(message, loss, deadline);
        }
        network.finish(message, outcome, line)
    }
}

/// Holds the messages that match its rule, until it is opened or dropped.
pub struct Gate {
    network: Arc<Network>,
    id: u64,
}

impl Gate {
    /// Releases all held messages.
    pub fn open(self) {
        drop(self);
    }
}

impl Drop for Gate {
    fn drop(&mut self) {
        let mut state = self.network.state.lock().unwrap();
        state.gates.retain(|gate| gate.id != self.id);
        self.network.changed.notify_all();
    }
}

impl Network {
    /// Creates a network for this number of peers, none of which has started.
    pub fn new(peers: usize, seed: u64, rpc_timeout: Option<Duration>) -> Arc<Network> {
        let state = State {
            random: Random::new(seed),
            weather: Weather::FAIR,
            interference: Box::new(|_| Some(Duration::ZERO)),
            endpoints: (0..peers).map(|_| Endpoint::default()).collect(),
            gates: Vec::new(),
            answers: HashMap::new(),
            history: Vec::new(),
        };
        Arc::new(Network { state: Mutex::new(state), changed: Condvar::new(), rpc_timeout })
    }

    /// Begins a new incarnation of a peer, which can call others from now on.
    pub fn client(self: &Arc<Self>, peer: usize) -> Client {
        let mut state = self.state.lock().unwrap();
        state.endpoints[peer].incarnation += 1;
        Client { network: Arc::clone(self), peer, incarnation: state.endpoints[peer].incarnation }
    }

    /// Lets a peer be called by others.
    pub fn serve(&self, peer: usize, service: Arc<dyn Service>) {
        let mut state = self.state.lock().unwrap();
        state.endpoints[peer].service = Some(service);
        state.endpoints[peer].traced = Peer::running(peer);
    }

    /// Ends a peer's incarnation, and waits for its handlers. Messages in flight from or to it are lost.
    pub fn remove(&self, peer: usize) {
        let mut state = self.state.lock().unwrap();
        let endpoint = &mut state.endpoints[peer];
        endpoint.incarnation += 1;
        endpoint.service = None;
        let handlers = std::mem::take(&mut endpoint.handlers);
        self.changed.notify_all();
        drop(state);
        for handler in handlers {
            handler.join().unwrap();
        }
    }

    /// Sets the loss rate and the delays for messages that are sent from now on.
    pub fn set_weather(&self, weather: Weather) {
        self.state.lock().unwrap().weather = weather;
    }

    #[cfg(test)]
    pub(super) fn set_interference(&self, interference: Interference) {
        self.state.lock().unwrap().interference = interference;
    }

    /// Connects or disconnects a peer.
    pub fn set_connected(&self, peer: usize, connected: bool) {
        self.state.lock().unwrap().endpoints[peer].disconnected = !connected;
    }

    /// Assigns each peer to a partition. Messages arrive only within a partition.
    pub fn set_parts(&self, part_of: impl Fn(usize) -> usize) {
        let mut state = self.state.lock().unwrap();
        for (peer, endpoint) in state.endpoints.iter_mut().enumerate() {
            endpoint.part = part_of(peer);
        }
    }

    /// Closes a gate: messages that match the rule wait until it is opened.
    pub fn hold(self: &Arc<Self>, rule: impl Fn(&Message) -> bool + Send + 'static) -> Gate {
        let mut state = self.state.lock().unwrap();
        let id = next_id();
        let rule = Box::new(rule);
        state.gates.push(ClosedGate { id, rule });
        Gate { network: Arc::clone(self), id }
    }

    /// Closes a gate for a single message: the first that matches the rule.
    pub fn hold_first(self: &Arc<Self>, rule: impl Fn(&Message) -> bool + Send + 'static) -> Gate {
        let first = Mutex::new(None);
        self.hold(move |message| rule(message) && *first.lock().unwrap().get_or_insert(message.rpc) == message.rpc)
    }

    /// Blocks until a matching message has reached this stage. Returns at once if one already has.
    pub fn wait_until(&self, stage: Stage, rule: impl Fn(&Message) -> bool) -> Result<(), String> {
        let deadline = Instant::now() + PATIENCE;
        let mut state = self.state.lock().unwrap();
        while !state.has_seen(stage, &rule) {
            if Instant::now() > deadline {
                return Err(format!("expected a message to be {stage:?}, but none was"));
            }
            state = self.wait(state, Some(deadline));
        }
        Ok(())
    }

    /// Like [`Network::wait_until`], but returns `false` once the network has been silent for so long that the peers
    /// appear to be hung.
    pub fn happens(&self, stage: Stage, rule: impl Fn(&Message) -> bool) -> bool {
        let mut state = self.state.lock().unwrap();
        let mut known = state.history.len();
        let mut quiet_turns = 0;
        while !state.has_seen(stage, &rule) {
            state = self.wait(state, Some(Instant::now() + QUIET_TURN));
            if state.history.len() != known {
                known = state.history.len();
                quiet_turns = 0;
            } else if quiet_turns < QUIET_TURNS {
                quiet_turns += 1;
            } else {
                return false;
            }
        }
        true
    }

    /// Registers and records a new request.
    fn send(&self, client: &Client, callee: usize, request: &Request, line: Line) -> Message {
        let mut state = self.state.lock().unwrap();
        let message = Message {
            rpc: next_id(),
            caller: client.peer,
            callee,
            leg: Leg::Request,
            method: request.method(),
            term: request.term(),
            caller_incarnation: client.incarnation,
            callee_incarnation: state.endpoints[callee].incarnation,
        };
        record::request(message, request, line);
        state.answers.insert(message.rpc, None);
        self.note(&mut state, Stage::Sent, message);
        message
    }

    /// Delivers the request to its handler, and the reply to the caller.
    fn carry(
        self: &Arc<Self>,
        message: &mut Message,
        request: Request,
        deadline: Option<Instant>,
    ) -> Result<Reply, Loss> {
        self.travel(*message, deadline)?;
        self.deliver(*message, request)?;
        let reply = self.wait_for_answer(*message, deadline)?;
        message.leg = Leg::Reply;
        self.travel(*message, deadline)?;
        Ok(reply)
    }

    /// Waits until the message reaches its destination. The network may lose it, delay it or hold it at a gate.
    fn travel(&self, message: Message, deadline: Option<Instant>) -> Result<(), Loss> {
        let mut state = self.state.lock().unwrap();
        let weather = state.weather.clone();
        let delay = weather.draw_delay(message.leg, &mut state.random);
        let delay = delay.ok_or(Loss::Dropped)? + (state.interference)(&message).ok_or(Loss::Dropped)?;
        let arrival = Instant::now() + delay;
        if !delay.is_zero() {
            self.note(&mut state, Stage::Delayed, message);
        }
        let mut was_held = false;
        loop {
            state.check(message, deadline)?;
            let is_held = state.gates.iter().any(|gate| (gate.rule)(&message));
            if is_held && !was_held {
                self.note(&mut state, Stage::Held, message);
                was_held = true;
            }
            if !is_held && Instant::now() >= arrival {
                return state.check_reachable(message);
            }
            let arrival = (!is_held).then_some(arrival);
            state = self.wait(state, arrival.into_iter().chain(deadline).min());
        }
    }

    /// Starts the handler on a new thread. The thread belongs to the network, and is not a child of the caller.
    fn deliver(self: &Arc<Self>, message: Message, request: Request) -> Result<(), Loss> {
        let mut state = self.state.lock().unwrap();
        let endpoint = &mut state.endpoints[message.callee];
        let service = endpoint.service.clone().ok_or(Loss::Unreachable)?;
        let callee = endpoint.traced.clone();
        let network = Arc::clone(self);
        let handler = thread::Builder::new()
            .name(format!("handler {} {:?}", message.callee, message.method))
            .spawn(move || {
                // Attribute the thread's events to the callee.
                let _in = callee.map(|callee| callee.enter());
                network.run_handler(message, &*service, request);
            })
            .unwrap();
        endpoint.handlers.retain(|handler| !handler.is_finished());
        endpoint.handlers.push(handler);
        Ok(())
    }

    fn run_handler(&self, message: Message, service: &dyn Service, request: Request) {
        rpc_recv!(Current, message.rpc, message.method.name(), message.caller, msg_term = message.term);
        self.note(&mut self.state.lock().unwrap(), Stage::Delivered, message);
        let reply = match request {
            Request::RequestVote(args) => Reply::RequestVote(service.request_vote(args)),
            Request::AppendEntries(args) => Reply::AppendEntries(service.append_entries(args)),
            Request::InstallSnapshot(args) => Reply::InstallSnapshot(service.install_snapshot(args)),
        };
        record::reply(message, &reply);
        let mut state = self.state.lock().unwrap();
        // Discard the reply if the caller has already given up.
        if let Some(answer) = state.answers.get_mut(&message.rpc) {
            *answer = Some(reply);
        }
        self.note(&mut state, Stage::Answered, message);
    }

    fn wait_for_answer(&self, message: Message, deadline: Option<Instant>) -> Result<Reply, Loss> {
        let mut state = self.state.lock().unwrap();
        loop {
            state.check(message, deadline)?;
            if let Some(reply) = state.answers.get_mut(&message.rpc).and_then(Option::take) {
                return Ok(reply);
            }
            state = self.wait(state, deadline);
        }
    }

    /// Loses the message. The caller cannot know that, so it waits until its deadline.
    fn lose(&self, message: Message, loss: Loss, deadline: Option<Instant>) {
        if loss == Loss::TimedOut {
            return;
        }
        let mut state = self.state.lock().unwrap();
        if loss == Loss::Dropped {
            fault!(Current, "drop", [message.caller, message.callee], message.rpc);
        }
        self.note(&mut state, Stage::Lost, message);
        while let Some(deadline) = deadline
            && Instant::now() < deadline
            && !state.caller_has_crashed(message)
        {
            state = self.wait(state, Some(deadline));
        }
    }

    /// Ends the call, and returns its reply to the caller.
    fn finish(&self, message: Message, outcome: Result<Reply, Loss>, line: Line) -> Option<Reply> {
        let mut state = self.state.lock().unwrap();
        state.answers.remove(&message.rpc);
        record::outcome(message, &outcome, line);
        self.note(&mut state, Stage::Returned, message);
        outcome.ok()
    }

    fn note(&self, state: &mut State, stage: Stage, message: Message) {
        state.history.push((stage, message));
        self.changed.notify_all();
    }

    /// Waits for the next change, but no longer than until the given time.
    fn wait<'a>(&self, state: MutexGuard<'a, State>, until: Option<Instant>) -> MutexGuard<'a, State> {
        let Some(until) = until else {
            return self.changed.wait(state).unwrap();
        };
        let time_left = until.saturating_duration_since(Instant::now());
        self.changed.wait_timeout(state, time_left).unwrap().0
    }
}

impl State {
    /// Returns an error if the call can no longer succeed.
    fn check(&self, message: Message, deadline: Option<Instant>) -> Result<(), Loss> {
        let callee = &self.endpoints[message.callee];
        if self.caller_has_crashed(message) || callee.incarnation != message.callee_incarnation {
            return Err(Loss::Crashed);
        }
        match deadline {
            Some(deadline) if Instant::now() >= deadline => Err(Loss::TimedOut),
            _ => Ok(()),
        }
    }

    fn caller_has_crashed(&self, message: Message) -> bool {
        self.endpoints[message.caller].incarnation != message.caller_incarnation
    }

    fn check_reachable(&self, message: Message) -> Result<(), Loss> {
        let caller = &self.endpoints[message.caller];
        let callee = &self.endpoints[message.callee];
        if caller.disconnected || callee.disconnected || caller.part != callee.part {
            return Err(Loss::Unreachable);
        }
        Ok(())
    }

    fn has_seen(&self, stage: Stage, rule: impl Fn(&Message) -> bool) -> bool {
        let mut history = self.history.iter();
        history.any(|(seen, message)| *seen == stage && rule(message))
    }
}

/// Allocates an id for a call or gate. Ids are unique in the process, because several networks may share a trace.
fn next_id() -> u64 {
    static LAST: AtomicU64 = AtomicU64::new(0);
    LAST.fetch_add(1, Ordering::Relaxed) + 1
}
