//! Sample: two Raft candidates deadlock by holding their locks during RPCs (MIT 6.824 lecture 5, 46:24).
//!
//! The timers of peers 0 and 1 fire together while peer 2 is disconnected. Each takes its own lock and requests the
//! other's vote. Each handler needs its peer's lock, which is held by a thread that waits for the other handler, so all
//! four threads hang. The fixed peers send requests without the lock. Both are refused, and once peer 2 is back, the
//! next election has a winner.

use crate::lab::cluster::Cluster;
use crate::lab::config::Config;
use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug. After an error "hung: ...", the deadlocked threads are still
/// blocked.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    let mut cluster = Cluster::new(3, Config::manual(mistake), seed);
    let network = cluster.network().clone();
    cluster.disconnect(2);

    phase!(Current, "peers 0 and 1 request each other's votes");
    // Hold both requests until both are sent. With the bug, each peer then holds its lock before any handler runs.
    let requests = network.hold(is_request_between_0_and_1);
    cluster.fire_timer(0);
    cluster.fire_timer(1);
    for caller in [0, 1] {
        network.wait_until(Stage::Held, from(caller))?;
    }
    requests.open();
    for caller in [0, 1] {
        network.wait_until(Stage::Delivered, from(caller))?;
    }
    for caller in [0, 1] {
        if !network.happens(Stage::Answered, from(caller)) {
            let callee = 1 - caller;
            return Err(format!("hung: peer {callee} never replies to RequestVote from peer {caller}"));
        }
    }

    cluster.settle(0);
    cluster.settle(1);
    phase!(Current, "peer 2 reconnects");
    cluster.connect(2);
    cluster.fire_timer(0);
    cluster.settle(0);
    let verdict = cluster.wait_for_leader(&[0, 1, 2]).map(|_| ());
    cluster.shut_down();
    verdict
}

fn is_request_between_0_and_1(message: &Message) -> bool {
    message.method == Method::RequestVote && message.leg == Leg::Request && message.caller + message.callee == 1
}

fn from(caller: usize) -> impl Fn(&Message) -> bool {
    move |message| message.method == Method::RequestVote && (message.caller, message.callee) == (caller, 1 - caller)
}
