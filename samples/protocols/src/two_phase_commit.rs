//! Two-phase commit. The bug: the coordinator counts a late vote on one transaction for the next.

use peerscope::dprintf;

use self::Message::{Abort, Commit, No, Prepare, Yes};
use crate::network::{self, Node};

const PARTICIPANTS: u32 = 2;

/// Each message has the number of its transaction.
#[derive(Clone, Copy, Debug)]
enum Message {
    Prepare(u32),
    Yes(u32),
    No(u32),
    Commit(u32),
    Abort(u32),
}

/// Runs three transactions. Peer 2 refuses the first two.
pub fn run() {
    network::run(1, coordinator, PARTICIPANTS, participant);
}

fn coordinator(node: &Node<Message>) {
    for txn in 1..=3 {
        node.broadcast(Prepare(txn));
        let commit = all_vote_yes(node, txn);
        dprintf!(topic: decide, "txn {txn}: commit={commit}");
        node.broadcast(if commit { Commit(txn) } else { Abort(txn) });
    }
}

fn all_vote_yes(node: &Node<Message>, txn: u32) -> bool {
    let mut votes = 0;
    while votes < PARTICIPANTS {
        match node.receive() {
            Some((_, Yes(of) | No(of))) if of != txn && cfg!(feature = "fixed") => {}
            Some((_, Yes(_))) => votes += 1,
            _ => return false,
        }
    }
    true
}

fn participant(node: &Node<Message>) {
    let mut prepared = None;
    while let Some((from, message)) = node.receive() {
        match message {
            Prepare(txn @ (1 | 2)) if node.id == 2 => {
                dprintf!(topic: decide, "txn {txn}: commit={commit}", commit = false);
                node.send(from, No(txn));
            }
            Prepare(txn) => {
                prepared = Some(txn);
                dprintf!(topic: prepared, "txn {txn}: prepared");
                node.send(from, Yes(txn));
            }
            Commit(txn) | Abort(txn) if prepared == Some(txn) => {
                dprintf!(topic: decide, "txn {txn}: commit={commit}", commit = matches!(message, Commit(_)));
            }
            _ => {}
        }
    }
}

#[test]
fn three_transactions() {
    run();
}
