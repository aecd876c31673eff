//! Runs nodes on threads, connects them with channels, and records their messages.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

use peerscope::{Current, Peer, rpc};

/// The id of a message, its sender and its content.
type Envelope<M> = (rpc::Id, u32, M);

/// One node's end of the network.
pub struct Node<M> {
    pub id: u32,
    inbox: Receiver<Envelope<M>>,
    links: BTreeMap<u32, Sender<Envelope<M>>>,
}

impl<M: Copy + Debug> Node<M> {
    /// Sends a message. It is lost if the receiver has finished.
    #[track_caller]
    pub fn send(&self, to: u32, message: M) {
        let id = rpc::send(Current, to, &format!("{message:?}"));
        let _ = self.links[&to].send((id, self.id, message));
    }

    #[track_caller]
    pub fn broadcast(&self, message: M) {
        for &to in self.links.keys() {
            self.send(to, message);
        }
    }

    /// Returns the next message with its sender, or `None` once all senders have finished.
    #[track_caller]
    pub fn receive(&self) -> Option<(u32, M)> {
        let (id, from, message) = self.inbox.recv().ok()?;
        rpc::arrived(Current, id, from, &format!("{message:?}"));
        Some((from, message))
    }
}

/// Connects each client to each server, and runs all of them to their end. The clients have the first ids.
pub fn run<M: Send>(clients: u32, client: fn(&Node<M>), servers: u32, server: fn(&Node<M>)) {
    let (senders, inboxes): (Vec<_>, Vec<_>) = (0..clients + servers).map(|_| channel()).unzip();
    thread::scope(move |scope| {
        for (id, inbox) in (0..).zip(inboxes) {
            let (role, others) = if id < clients { (client, clients..clients + servers) } else { (server, 0..clients) };
            let links = others.map(|to| (to, senders[to as usize].clone())).collect();
            let peer = Peer::new(id);
            scope.spawn(move || {
                let _scope = peer.enter();
                role(&Node { id, inbox, links });
            });
        }
    });
}
