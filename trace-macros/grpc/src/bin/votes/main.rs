//! An example of recording gRPC calls: a Raft candidate requests votes from two voters. An optional argument injects
//! one of three bugs.
//!
//! ```sh
//! PEERSCOPE_TRACE=votes.pscope cargo run --manifest-path trace-macros/grpc/Cargo.toml -- lock && peerscope check votes.pscope
//! ```
//!
//! - `lock`: the candidate holds its state lock while it waits for the replies.
//! - `late`: a voter takes longer than the candidate's deadline.
//! - `left`: the candidate drops a call, because it already has enough replies.

mod service;

use std::sync::Arc;
use std::time::Duration;

use peerscope::tokio::sync::{Mutex, oneshot};
use peerscope::tokio::{self, select, task::JoinSet};
use peerscope::{Peer, reply_used, role, term, vote};
use peerscope_grpc::{Calls, Handles};
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Channel, Endpoint, Server};
use tonic::{Code, Request, Status};

use service::{VoteReply, VoteRequest, Votes, VotesClient, VotesServer};

/// The mutable state of a peer.
#[derive(Debug, Default)]
struct State {
    term: u64,
    voted_for: Option<u64>,
}

struct Voter {
    me: Peer,
    state: Mutex<State>,
    /// Whether this voter never replies.
    is_stuck: bool,
}

impl Votes for Voter {
    async fn request_vote(&self, request: VoteRequest) -> Result<VoteReply, Status> {
        if self.is_stuck {
            std::future::pending::<()>().await;
        }
        let mut state = self.state.lock().await;
        if request.term > state.term {
            *state = State { term: request.term, voted_for: None };
            term!(self.me, state.term);
        }
        let granted = *state.voted_for.get_or_insert(request.candidate) == request.candidate;
        if granted {
            vote!(self.me, request.candidate);
        }
        Ok(VoteReply { term: state.term, granted })
    }
}

/// Starts peer `id`, and returns its endpoint. It serves until `end` completes.
fn serve(id: u64, is_stuck: bool, end: oneshot::Receiver<()>) -> Endpoint {
    let listener = TcpIncoming::bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
    let address = listener.local_addr().expect("it has an address");
    let me = Peer::builder(id).members(0..3_u64).start();
    role!(me, "follower");
    let voter = Voter { me: me.clone(), state: Mutex::default(), is_stuck };
    let server = Server::builder().add_service(Handles::new(&me, VotesServer::new(voter)));
    tokio::spawn(me.instrument(async move {
        server.serve_with_incoming_shutdown(listener, async { drop(end.await) }).await.expect("it serves");
    }));
    Endpoint::from_shared(format!("http://{address}")).expect("an address")
}

type Client = VotesClient<Calls<Channel>>;

async fn ask(mut voter: Client, term: u64, deadline: Duration) -> Result<bool, Status> {
    let mut request = Request::new(VoteRequest { term, candidate: 0 });
    request.set_timeout(deadline);
    Ok(voter.request_vote(request).await?.into_inner().granted)
}

/// Requests a vote from each voter. Returns the number of votes, including the candidate's own.
async fn campaign(me: &Peer, state: &Mutex<State>, voters: [Client; 2], mistake: &str) -> usize {
    let mut guard = state.lock().await;
    guard.term += 1;
    guard.voted_for = Some(0);
    let term = guard.term;
    term!(me, term);
    role!(me, "candidate");
    vote!(me, 0);
    // The bug: the lock is held across the RPCs.
    let kept = (mistake == "lock").then_some(guard);
    let patience = Duration::from_secs(60);
    // Only the voter that never replies gets a short deadline, so the result does not depend on the machine's speed.
    let deadline = if mistake == "late" { Duration::from_millis(50) } else { patience };
    let [first, second] = voters;
    let mut votes = 1;
    if mistake == "left" {
        // The second voter never replies, and the first reply is enough.
        select! {
            granted = ask(first, term, patience) => votes += usize::from(granted.expect("it answers")),
            _ = ask(second, term, patience) => unreachable!("it is stuck"),
        }
    } else {
        for (voter, deadline) in [(first, patience), (second, deadline)] {
            match ask(voter, term, deadline).await {
                Ok(granted) => {
                    reply_used!(me, "count the vote");
                    votes += usize::from(granted);
                }
                Err(status) => assert!(matches!(status.code(), Code::Cancelled | Code::DeadlineExceeded), "{status}"),
            }
        }
    }
    drop(kept);
    votes
}

/// Runs the election with the bug called `mistake`, if any.
fn elect(mistake: &str) -> usize {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    runtime.block_on(async {
        let is_stuck = mistake == "late" || mistake == "left";
        let (ends, ended): (Vec<_>, Vec<_>) = (0..2).map(|_| oneshot::channel()).unzip();
        let addresses: Vec<Endpoint> = (1..).zip(ended).map(|(id, end)| serve(id, id == 2 && is_stuck, end)).collect();
        let me = Peer::builder(0).members(0..3_u64).start();
        let voters = [1_u64, 2].map(|id| {
            let channel = addresses[id as usize - 1].connect_lazy();
            VotesClient::new(Calls::new(&me, id, channel))
        });
        let state = Arc::new(Mutex::named("state", State::default()));
        let mut tasks = JoinSet::new();
        let candidate = me.clone();
        let mistake = mistake.to_owned();
        tasks.spawn(me.instrument(async move { campaign(&candidate, &state, voters, &mistake).await }));
        let votes = tasks.join_next().await.expect("there is one").expect("it ends well");
        drop(ends);
        votes
    })
}

fn main() {
    let mistake = std::env::args().nth(1).unwrap_or_default();
    println!("{} votes of 3", elect(&mistake));
}
