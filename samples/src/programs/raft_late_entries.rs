//! Sample: a delayed AppendEntries truncates a follower's log (Raft paper, Figure 2: AppendEntries, step 3).
//!
//! The leader sends entry 1 to peer 1, and that message is delayed. A second message, with entries 1 and 2, arrives at
//! once, and both are committed. Then the first message arrives. The buggy peer 1 truncates its log after entry 1, so a
//! leader without entry 2 can be elected. The fixed peer already has entry 1, finds no conflict, and leaves its log
//! unchanged.

use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use crate::lab::story::{command, elect, is, stand, tell};
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        let network = cluster.network().clone();
        elect(cluster, 0, 1)?;

        phase!(Current, "entry 1 is delayed on its way to peer 1");
        let late = network.hold_first(entries_for_1);
        cluster.start(0, "x=1");
        network.wait_until(Stage::Held, entries_for_1)?;
        cluster.wait_until_applied(0, 1, "x=1")?;

        phase!(Current, "peers 0 and 1 commit entry 2 while peer 2 is disconnected");
        cluster.disconnect(2);
        cluster.start(0, "x=2");
        cluster.wait_until_applied(0, 2, "x=2")?;

        phase!(Current, "the late message arrives at peer 1");
        late.open();
        cluster.settle(0);

        phase!(Current, "peer 0 is disconnected; peer 2 starts an election");
        cluster.disconnect(0);
        cluster.connect(2);
        if !stand(cluster, 2) {
            stand(cluster, 1);
        }
        let leader = cluster.wait_for_leader(&[1, 2])?;
        command(cluster, leader, "x=3");
        cluster.applied().check()
    })
}

fn entries_for_1(message: &Message) -> bool {
    is(message, Method::AppendEntries, 0, 1) && message.callee == 1 && message.leg == Leg::Request
}
