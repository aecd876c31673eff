//! Sample: a deposed Raft leader serves a stale read from its memory (Raft paper, section 8).
//!
//! Peer 0 is the leader, and a client writes x. Peer 0 is then partitioned from the other peers, but not from clients.
//! Peer 1 becomes the leader, and x is written again. A client now asks peer 0 for x. The buggy peer still believes
//! that it leads, and returns the old value. The fixed peer sends reads through the log. It cannot commit, so the
//! client gets no reply and asks peer 1.

use crate::lab::mistake::Mistake;
use crate::lab::service::Client;
use crate::lab::story::{elect, tell};
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        let (mut writer, mut reader) = (Client::new(), Client::new());
        phase!(Current, "a client writes x, and peer 0 leads");
        elect(cluster, 0, 1)?;
        writer.call(cluster.servers(), "x=1")?;

        phase!(Current, "peer 0 is partitioned; x is written again, and peer 1 leads");
        cluster.partition(&[0]);
        elect(cluster, 1, 2)?;
        writer.call(cluster.servers(), "x=2")?;

        phase!(Current, "another client reads x, trying peer 0 first");
        match reader.call(cluster.servers(), "x")?.as_str() {
            "2" => Ok(()),
            old => Err(format!("x is 2, and a client reads {old}")),
        }
    })
}
