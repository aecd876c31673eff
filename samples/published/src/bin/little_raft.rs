//! An example of tracing the third-party crate `little_raft`. Three replicas run in threads and agree on a sum.
//!
//! The instrumentation is in the two traits that the crate's user implements, the cluster and the state machine. Each
//! message reveals its sender's term, and whether the sender requests or grants a vote.
//!
//! The crate keeps terms and votes only in memory, so a crashed replica that restarts under its old id can vote twice
//! in one term. `--fault` causes this. Replica 0 wins term 1 with the vote of replica 1. Then replica 1 crashes, and
//! replica 0 is partitioned away. Replica 2 starts late and also holds an election for term 1. It can win only if
//! replica 1 has been restarted.
//!
//! `--late-votes` shows a bug in the crate itself (0.2.0) that needs only a slow network. A candidate counts votes from
//! an earlier term, and becomes the leader of a term in which no other replica voted for it.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use crossbeam_channel::{Receiver, Select, Sender, unbounded};
use little_raft::cluster::Cluster;
use little_raft::message::Message;
use little_raft::replica::Replica;
use little_raft::state_machine::{Snapshot, StateMachine, StateMachineTransition, TransitionState};
use peerscope::thread;
use peerscope::{Current, Observed, Peer, event, fault, rpc};

const REPLICAS: usize = 3;

/// A replicated command: a number to add. The crate also appends no-op entries of its own.
#[derive(Clone, Debug)]
struct Add(i64);

impl StateMachineTransition for Add {
    type TransitionID = i64;
    fn get_id(&self) -> i64 {
        self.0
    }
}

/// A message in flight.
struct Letter {
    id: rpc::Id,
    from: usize,
    text: Message<Add, ()>,
}

/// A notification from a replica, which the supervisor waits for.
#[derive(Debug, PartialEq)]
enum News {
    /// This replica has started the election of this term.
    Calls(usize, usize),
    /// This replica has granted or refused its vote.
    Answers(usize),
    /// This replica has become the leader.
    Leads(usize),
    /// This replica's sum has changed to this value.
    Sum(usize, i64),
}

/// The channels to each running replica: one for messages, and one that signals their arrival.
#[derive(Default)]
struct Network {
    doors: [Option<(Sender<Letter>, Sender<()>)>; REPLICAS],
    cut_off: Option<usize>,
    /// The delayed votes. While this is `Some`, votes are held here, and vote requests of later terms are lost.
    held: Option<Vec<(usize, Letter)>>,
}

impl Network {
    fn carry(&mut self, to: usize, letter: Letter) {
        match (&mut self.held, &letter.text) {
            (Some(held), Message::VoteResponse { .. }) => held.push((to, letter)),
            (Some(_), Message::VoteRequest { term: 2.., .. }) => {
                rpc::lost(Current, letter.id, letter.from, to, "weather")
            }
            _ => self.deliver(to, letter),
        }
    }

    fn deliver(&self, to: usize, letter: Letter) {
        let is_cut = self.cut_off.is_some_and(|alone| alone == to || alone == letter.from);
        match &self.doors[to] {
            Some((mail, bell)) if !is_cut => {
                mail.send(letter).expect("a running replica receives");
                bell.send(()).expect("a running replica receives");
            }
            _ => rpc::lost(Current, letter.id, letter.from, to, if is_cut { "partition" } else { "down" }),
        }
    }

    /// Delivers the delayed votes.
    fn release(&mut self) {
        let held = self.held.as_mut().map(std::mem::take).unwrap_or_default();
        held.into_iter().for_each(|(to, letter)| self.deliver(to, letter));
    }
}

/// A replica's end of the network.
struct Node {
    peer: Observed,
    me: usize,
    network: Arc<Mutex<Network>>,
    mail: Receiver<Letter>,
    news: Sender<News>,
    is_halted: bool,
}

impl Node {
    fn tell(&self, news: News) {
        self.news.send(news).expect("the supervisor listens");
    }
}

impl Cluster<Add, ()> for Node {
    fn send_message(&mut self, to: usize, text: Message<Add, ()>) {
        trace(&mut self.peer, self.me, to, &text);
        let id = rpc::send(&self.peer, to, traced(&text).0);
        match text {
            Message::VoteRequest { term, .. } => self.tell(News::Calls(self.me, term)),
            Message::VoteResponse { .. } => self.tell(News::Answers(self.me)),
            _ => {}
        }
        locked(&self.network).carry(to, Letter { id, from: self.me, text });
    }

    fn receive_messages(&mut self) -> Vec<Message<Add, ()>> {
        let letters: Vec<Letter> = self.mail.try_iter().collect();
        letters.iter().for_each(|letter| rpc::arrived(&self.peer, letter.id, letter.from, traced(&letter.text).0));
        letters.into_iter().map(|letter| letter.text).collect()
    }

    fn halt(&self) -> bool {
        self.is_halted
    }

    fn register_leader(&mut self, leader: Option<usize>) {
        let leads = leader == Some(self.me);
        self.peer.role(if leads { "leader" } else { "follower" });
        if leads {
            self.tell(News::Leads(self.me));
        }
    }
}

/// Records what a message reveals about its sender's state.
fn trace(peer: &mut Observed, me: usize, to: usize, text: &Message<Add, ()>) {
    peer.term(traced(text).1);
    match text {
        Message::VoteRequest { .. } => {
            peer.role("candidate");
            peer.vote(me);
        }
        Message::VoteResponse { vote_granted: true, .. } => peer.vote(to),
        _ => {}
    }
}

/// Returns a message's name and its sender's term.
fn traced(text: &Message<Add, ()>) -> (&'static str, usize) {
    match text {
        Message::AppendEntryRequest { term, .. } => ("AppendEntry", *term),
        Message::AppendEntryResponse { term, .. } => ("AppendEntry answer", *term),
        Message::VoteRequest { term, .. } => ("Vote", *term),
        Message::VoteResponse { term, .. } => ("Vote answer", *term),
        Message::InstallSnapshotRequest { term, .. } => ("InstallSnapshot", *term),
        Message::InstallSnapshotResponse { term, .. } => ("InstallSnapshot answer", *term),
    }
}

/// A replica's state machine, which applies the committed entries.
struct Machine {
    peer: Peer,
    me: usize,
    news: Sender<News>,
    /// The commands that clients have submitted.
    wanted: Vec<Add>,
    applied: u64,
    sum: i64,
}

impl StateMachine<Add, ()> for Machine {
    fn apply_transition(&mut self, entry: Add) {
        self.applied += 1;
        event!(self.peer, Apply, index = self.applied, digest = entry.0);
        self.sum += entry.0;
        self.news.send(News::Sum(self.me, self.sum)).expect("the supervisor listens");
    }

    fn get_pending_transitions(&mut self) -> Vec<Add> {
        std::mem::take(&mut self.wanted)
    }

    fn register_transition_state(&mut self, _: i64, _: TransitionState) {}

    fn get_snapshot(&mut self) -> Option<Snapshot<()>> {
        None
    }

    fn create_snapshot(&mut self, last_included_index: usize, last_included_term: usize) -> Snapshot<()> {
        Snapshot { last_included_index, last_included_term, data: () }
    }

    fn set_snapshot(&mut self, _: Snapshot<()>) {}
}

/// How a replica starts. One that finds no messages starts an election at once.
#[derive(Clone, Copy, PartialEq)]
enum Start {
    Calls,
    /// Starts an election, and starts another if it does not win soon.
    CallsOften,
    AwaitsMail,
}

/// A running replica.
struct Running {
    peer: Peer,
    node: Arc<Mutex<Node>>,
    machine: Arc<Mutex<Machine>>,
    mail_bell: Sender<()>,
    client_bell: Sender<()>,
    thread: thread::JoinHandle<()>,
}

impl Running {
    fn start(me: usize, start: Start, network: &Arc<Mutex<Network>>, news: &Sender<News>) -> Running {
        let peer = Peer::builder(me).members(0..REPLICAS).start();
        let (letters, mail) = unbounded();
        let (mail_bell, hears_mail) = unbounded();
        let (client_bell, hears_client) = unbounded();
        locked(network).doors[me] = Some((letters, mail_bell.clone()));
        let node = Node {
            peer: Observed::follower(peer.clone(), 0),
            me,
            network: network.clone(),
            mail,
            news: news.clone(),
            is_halted: false,
        };
        let machine = Machine { peer: peer.clone(), me, news: news.clone(), wanted: Vec::new(), applied: 0, sum: 0 };
        let (node, machine) = (Arc::new(Mutex::new(node)), Arc::new(Mutex::new(machine)));
        let others = (0..REPLICAS).filter(|other| *other != me).collect();
        let heartbeat = Duration::from_millis(5);
        let patience = Duration::from_millis(if start == Start::CallsOften { 20 } else { 60_000 });
        let mut replica = {
            let (node, machine) = (node.clone(), machine.clone());
            Replica::new(me, others, node, machine, 0, Add(0), heartbeat, (patience, patience))
        };
        let _in = peer.enter();
        let thread = thread::spawn(move || {
            if start == Start::AwaitsMail {
                let mut mail = Select::new();
                mail.recv(&hears_mail);
                mail.ready();
            }
            replica.start(hears_mail, hears_client);
        });
        Running { peer, node, machine, mail_bell, client_bell, thread }
    }

    /// Submits a client's command to add `number`.
    fn add(&self, number: i64) {
        locked(&self.machine).wanted.push(Add(number));
        self.client_bell.send(()).expect("it runs");
    }

    fn end(self, how: &str) {
        locked(&self.node).is_halted = true;
        self.mail_bell.send(()).expect("it runs");
        self.thread.join().expect("it does not panic");
        self.peer.stop(how);
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("nobody panics")
}

fn main() {
    let mistake = peerscope_published::begin_with("little_raft", &["fault", "late-votes"]);
    let network = Arc::new(Mutex::new(Network::default()));
    let (news, hears) = unbounded();
    let start = |me, start| Running::start(me, start, &network, &news);
    let running = match mistake {
        Some("late-votes") => count_late_votes(&network, &hears, &start),
        _ => go_on_without_one(&network, &hears, &start, mistake.is_some()),
    };
    *locked(&network) = Network::default();
    running.into_iter().for_each(|replica| replica.end("returned"));
}

fn wait_for(hears: &Receiver<News>, wanted: &[News]) {
    let mut missing: Vec<_> = wanted.iter().collect();
    while !missing.is_empty() {
        let came = hears.recv().expect("somebody runs");
        missing.retain(|wanted| **wanted != came);
    }
}

/// One replica crashes, and another starts. With the bug, the crashed one is restarted too.
fn go_on_without_one(
    network: &Mutex<Network>,
    hears: &Receiver<News>,
    start: &impl Fn(usize, Start) -> Running,
    has_fault: bool,
) -> Vec<Running> {
    let one = start(1, Start::AwaitsMail);
    let zero = start(0, Start::Calls);
    wait_for(hears, &[News::Leads(0)]);
    zero.add(5);
    wait_for(hears, &[News::Sum(1, 5)]);

    fault!(Current, "crash", [1]);
    locked(network).doors[1] = None;
    one.end("crashed");
    fault!(Current, "partition", [0]);
    locked(network).cut_off = Some(0);
    // The mistake.
    let one = has_fault.then(|| start(1, Start::AwaitsMail));
    let two = start(2, Start::Calls);
    wait_for(hears, &[News::Calls(2, 1)]);

    if has_fault {
        wait_for(hears, &[News::Leads(2)]);
        two.add(7);
        wait_for(hears, &[News::Sum(1, 7)]);
        println!("replica 0 has the sum 5, and replica 1 has 7");
    } else {
        fault!(Current, "heal", [0]);
        locked(network).cut_off = None;
        zero.add(7);
        wait_for(hears, &[News::Sum(2, 12)]);
        println!("replicas 0 and 2 have the sum 12");
    }
    [zero, two].into_iter().chain(one).collect()
}

/// Delays the votes of term 1 until their candidate has started the next election.
fn count_late_votes(
    network: &Mutex<Network>,
    hears: &Receiver<News>,
    start: &impl Fn(usize, Start) -> Running,
) -> Vec<Running> {
    locked(network).held = Some(Vec::new());
    let voters = [1, 2].map(|me| start(me, Start::AwaitsMail));
    let zero = start(0, Start::CallsOften);
    wait_for(hears, &[News::Answers(1), News::Answers(2), News::Calls(0, 2)]);

    locked(network).release();
    wait_for(hears, &[News::Leads(0)]);
    println!("replica 0 leads by the votes of term 1");
    voters.into_iter().chain([zero]).collect()
}
