//! Single-decree Paxos. The bug: a proposer adopts the proposal in the last promise, not the one with the highest ballot.

use std::thread;
use std::time::Duration;

use peerscope::{Current, event};

use self::Message::{Accept, Accepted, Prepare, Promise, Reject};
use crate::network::{self, Node};

const ACCEPTORS: u32 = 3;
const MAJORITY: u32 = ACCEPTORS / 2 + 1;

type Ballot = u32;
type Value = &'static str;

#[derive(Clone, Copy, Debug)]
enum Message {
    Prepare(Ballot),
    /// Has the proposal that the acceptor has accepted last.
    Promise(Option<(Ballot, Value)>),
    Accept(Ballot, Value),
    Accepted,
    Reject,
}

/// Runs two proposers, each of which tries one ballot.
pub fn run() {
    network::run(2, proposer, ACCEPTORS, acceptor);
}

fn proposer(node: &Node<Message>) {
    let ballot = node.id + 1;
    // This makes a duel of the proposers unlikely.
    thread::sleep(Duration::from_millis(10) * node.id);
    node.broadcast(Prepare(ballot));
    let (mut quorum, mut adopted) = (Vec::new(), None);
    for _ in 0..MAJORITY {
        let Some((from, Promise(accepted))) = node.receive() else { return };
        quorum.push(from);
        adopted = if cfg!(feature = "fixed") { adopted.max(accepted) } else { accepted };
    }

    let value = adopted.map_or(["tea", "coffee"][node.id as usize], |(_, value)| value);
    for to in quorum {
        node.send(to, Accept(ballot, value));
    }
    let mut accepts = 0;
    while accepts < MAJORITY {
        match node.receive() {
            Some((_, Accepted)) => accepts += 1,
            Some((_, Promise(_))) => {}
            _ => return,
        }
    }
    event!(Current, "paxos.chosen", ballot = ballot, value = value);
}

fn acceptor(node: &Node<Message>) {
    let (mut promised, mut accepted) = (0, None);
    while let Some((from, message)) = node.receive() {
        match message {
            Prepare(ballot) if ballot > promised => {
                promised = ballot;
                event!(Current, "paxos.promise", ballot = ballot);
                node.send(from, Promise(accepted));
            }
            Accept(ballot, value) if ballot >= promised => {
                (promised, accepted) = (ballot, Some((ballot, value)));
                event!(Current, "paxos.accept", ballot = ballot, value = value);
                node.send(from, Accepted);
            }
            _ => node.send(from, Reject),
        }
    }
}

#[test]
fn two_proposers() {
    run();
}
