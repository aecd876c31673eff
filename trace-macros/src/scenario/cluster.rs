//! The interface through which a scenario controls a Raft.

use super::service::Service;

/// The peers of a Raft, with their disks and their network. Peers are numbered from 0, and log entries from 1.
pub trait Cluster {
    /// Starts `peer` from its disk. It must pass each committed entry and each snapshot to `service`.
    fn start(&mut self, peer: usize, service: Service);

    /// Stops a running peer. It must not send anything or change its disk afterwards.
    fn crash(&mut self, peer: usize);

    /// Separates `minority` from the other peers, in place of any earlier partition. If it is empty, all are connected.
    /// This is also called after each start.
    fn partition(&mut self, minority: &[usize]);

    /// Returns the term of a running peer, if that believes that it leads.
    fn leader_term(&self, peer: usize) -> Option<u64>;

    /// Offers a command to a running peer, without waiting for it. Returns its index if the peer accepts it.
    fn submit(&mut self, peer: usize, command: u64) -> Option<u64>;

    /// Begins or ends a fault. Returns false if the cluster cannot have that fault.
    fn set_fault(&mut self, _fault: Fault, _is_active: bool) -> bool {
        false
    }

    /// Returns how many requests the peers have sent. If you implement this, 2,000 requests without progress shorten
    /// the wait for agreement from 30 s to 10 s.
    fn sent_requests(&self) -> u64 {
        0
    }
}

/// A fault that a [`Cluster`] may support.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// Some requests and replies are lost.
    Loss,
    /// About this percentage of requests is up to two seconds late.
    LateRequests(u64),
    /// The same for replies.
    LateReplies(u64),
    /// No request reaches this peer, but its own get through. The next partition ends this.
    OneWay(usize),
    /// Each message waits for its [`Service::delays`]. This also provides late requests and replies.
    Delays,
    /// Each handler calls [`Service::crashes_before_reply`].
    CrashBeforeReply,
}
