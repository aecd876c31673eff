//! A read from the memory of a leader that was (section 8 of the paper).
//!
//! Peer 0 leads, and a client writes x. Peer 0 is cut off from the others, but not from the clients; peer 1 leads, and x is
//! written again. Now a client asks peer 0 for x. The buggy one takes itself for the leader and answers from its memory: what
//! was true before. The repaired one reads as it writes, through the log. It cannot commit anything, so that the client has no
//! answer, and asks peer 1.

use crate::lab::mistake::Mistake;
use crate::lab::service::Client;
use crate::lab::story::{elect, tell};
use peerscope::{Current, phase};

/// Runs the story with three peers that make this mistake.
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
