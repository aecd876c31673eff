//! Sample: a Raft leader updates `matchIndex` wrongly from a delayed reply (Raft paper, section 5.3).
//!
//! Peers 1 and 2 store entry 1. While their replies are in flight, the leader appends entry 2. The buggy leader then
//! sets `matchIndex` to its own log's length and commits entry 2, which no other peer has, so it is lost with the
//! leader. The fixed leader uses the last index that it sent in the request.
//!
//! In the second scenario, a later reply overtakes an earlier one. A leader that trusts the last reply to arrive lowers
//! `matchIndex`: peer 1 has both entries, but would be sent the second one again.

use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use crate::lab::story::{command, elect, is, tell};
use peerscope::{Current, phase};

/// Runs the scenario in which replies to requests from before entry 2 arrive late. The three peers have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        let network = cluster.network().clone();
        elect(cluster, 0, 1)?;

        phase!(Current, "peers 1 and 2 store entry 1; their replies are delayed");
        let answers = network.hold(|message| of_leader_0(message, Leg::Reply));
        cluster.start(0, "x=1");
        for follower in [1, 2] {
            network.wait_until(Stage::Held, |message| message.callee == follower)?;
        }

        phase!(Current, "the replies arrive before peer 0 has sent entry 2");
        let _requests = network.hold(|message| of_leader_0(message, Leg::Request));
        cluster.start(0, "x=2");
        answers.open();
        cluster.wait_until_applied(0, 1, "x=1")?;

        phase!(Current, "leader 0 crashes, and peer 1 leads");
        cluster.crash(0);
        elect(cluster, 1, 2)?;
        command(cluster, 1, "x=3");
        cluster.applied().check()
    })
}

/// Runs the scenario in which a later reply overtakes an earlier one.
pub fn run_with_overtaken_answer(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        let network = cluster.network().clone();
        elect(cluster, 0, 1)?;

        phase!(Current, "peer 1 stores entry 1; its reply is delayed");
        let answer = network.hold_first(|message| of_leader_0(message, Leg::Reply) && message.callee == 1);
        cluster.start(0, "x=1");
        network.wait_until(Stage::Held, |message| message.callee == 1)?;

        phase!(Current, "peer 1 stores entry 2 and replies immediately");
        cluster.disconnect(2);
        cluster.start(0, "x=2");
        cluster.wait_until_applied(0, 2, "x=2")?;

        phase!(Current, "the reply for entry 1 arrives");
        answer.open();
        cluster.settle(0);
        cluster.applied().check()
    })
}

fn of_leader_0(message: &Message, leg: Leg) -> bool {
    is(message, Method::AppendEntries, 0, 1) && message.leg == leg
}
