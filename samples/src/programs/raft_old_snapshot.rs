//! Sample: a delayed snapshot rolls a Raft peer back (Raft paper, section 7).
//!
//! Peer 2 was disconnected, and the leader has compacted the entries that it lacks. The leader sends a snapshot, which
//! is delayed, and then another, with which peer 2 catches up. Two commands later, the first snapshot arrives. The
//! buggy peer 2 installs it, and so forgets commands that it has acknowledged. The fixed peer first checks whether the
//! snapshot is newer than its own state.

use crate::lab::config::Config;
use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use crate::lab::story::{command, elect, heartbeat, is, tell_with};
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    let config = Config { most_applied: 1, ..Config::manual(mistake) };
    tell_with(3, config, seed, |cluster| {
        let network = cluster.network().clone();
        phase!(Current, "a snapshot replaces two commands while peer 2 is disconnected");
        elect(cluster, 0, 1)?;
        cluster.disconnect(2);
        command(cluster, 0, "x=1");
        command(cluster, 0, "x=2");

        phase!(Current, "peer 2 reconnects; its snapshot is delayed");
        cluster.connect(2);
        let late = network.hold_first(snapshot_for_2);
        cluster.fire_timer(0);
        network.wait_until(Stage::Held, snapshot_for_2)?;

        phase!(Current, "peer 2 gets another snapshot, and two more commands");
        cluster.fire_timer(0);
        cluster.wait_until_applied(2, 2, "x=2")?;
        cluster.start(0, "x=3");
        cluster.wait_until_applied(0, 3, "x=3")?;
        cluster.start(0, "x=4");
        cluster.wait_until_applied(0, 4, "x=4")?;
        cluster.fire_timer(0);
        cluster.wait_until_applied(2, 4, "x=4")?;

        phase!(Current, "the first snapshot arrives at peer 2");
        late.open();
        cluster.settle(0);
        heartbeat(cluster, 0);
        cluster.applied().check()
    })
}

fn snapshot_for_2(message: &Message) -> bool {
    is(message, Method::InstallSnapshot, 0, 1) && message.callee == 2 && message.leg == Leg::Request
}
