//! Sample: tasks capture the variable of the loop that spawns them (MIT 6.824 lecture 5, 03:41).
//!
//! Peer 0 requests votes, with one task per peer. In the lecture's Go, the tasks share the loop variable `i`, so by the
//! time they read it they all ask the last peer. Rust would capture a copy, so `Shared` stands in for the variable. The
//! tasks always run late, because the loop holds the peer's lock and each task acquires it first, as in a Raft. The
//! fixed variant gives each task its own value.

use std::sync::{Arc, mpsc};

use peerscope::sync::{Mutex, Shared};
use peerscope::{Peer, reply_used, role, rpc, term, thread, vote};

const PEERS: u64 = 4;

/// A request in flight, and the channel for its reply. The network is not recorded.
type Request = (rpc::Id, mpsc::Sender<()>);

/// Requests the votes. `captures` enables the bug.
pub fn run(captures: bool) -> Result<(), String> {
    let candidate = Peer::builder(0).members(0..PEERS).start();
    term!(candidate, 1);
    role!(candidate, "candidate");
    let (network, voters): (Vec<_>, Vec<_>) = (1..PEERS).map(voter).unzip();

    let (votes, i) = (Arc::new(Mutex::named("votes", Vec::new())), Arc::new(Shared::named("i", 0)));
    let mut tasks = Vec::new();
    {
        let _in = candidate.enter();
        let _held = votes.lock().expect("nobody panics");
        for peer in 1..PEERS {
            i.set(peer);
            let (candidate, network, votes, i) = (candidate.clone(), network.clone(), votes.clone(), i.clone());
            tasks.push(thread::spawn(move || {
                let held = votes.lock().expect("nobody panics");
                let to = if captures { i.get() } else { peer }; // the mistake: all tasks share one `i`
                drop(held);
                ask(&candidate, to, &network[to as usize - 1]);
                votes.lock().expect("nobody panics").push(to);
            }));
        }
    }
    drop(network);
    for task in tasks.into_iter().chain(voters) {
        task.join().map_err(|_| "a task panicked".to_owned())?;
    }
    let mut votes = votes.lock().expect("nobody panics");
    votes.sort_unstable();
    let each: Vec<u64> = (1..PEERS).collect();
    if *votes == each { Ok(()) } else { Err(format!("the votes are those of {votes:?}")) }
}

/// Starts a peer that grants every vote request, until its channel closes.
fn voter(id: u64) -> (mpsc::Sender<Request>, thread::JoinHandle<()>) {
    let (network, requests) = mpsc::channel::<Request>();
    let voter = thread::spawn(move || {
        let peer = Peer::builder(id).members(0..PEERS).start();
        let _in = peer.enter();
        term!(peer, 1);
        role!(peer, "follower");
        for (request, answer) in requests {
            peerscope::rpc_recv!(peer, request, "RequestVote", 0);
            vote!(peer, 0);
            peerscope::rpc_reply!(peer, request, granted = true);
            answer.send(()).expect("the candidate waits");
        }
    });
    (network, voter)
}

fn ask(candidate: &Peer, to: u64, network: &mpsc::Sender<Request>) {
    let call = rpc::call(candidate, to, "RequestVote");
    let (answer, answered) = mpsc::channel();
    network.send((call.id(), answer)).expect("the voter lives");
    answered.recv().expect("the voter answers");
    call.returned();
    reply_used!(candidate, "count the vote");
}
