//! Sample: a Raft candidate counts votes from an earlier term (MIT 6.824 lecture 5, 53:41; a partial fix at 57:32).
//!
//! Peer 0 starts an election for term 1. Peers 1 and 2 grant their votes, but the replies are delayed. Meanwhile the
//! timer of peer 1 fires, and peers 0 and 2 elect it as the leader of term 2. Then the votes for term 1 arrive. Peer 0
//! counts a majority and becomes a second leader of term 2, which is now its current term. The fixed peer 0 sees that
//! it is no longer a candidate in term 1.
//!
//! Checking only the role is not enough. In the second scenario, peer 0 has started another election by the time the
//! old votes arrive, so it is a candidate again, but in a later term.

use crate::lab::cluster::Cluster;
use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use crate::lab::story::{expect_leader, is, tell};
use peerscope::{Current, phase};

/// Runs the lecture's scenario, with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        let network = cluster.network().clone();
        let late_votes = network.hold(votes_for_0_in_term_1);
        start_first_election(cluster)?;

        phase!(Current, "peer 1 is elected in term 2 while the votes for peer 0 are in flight");
        cluster.fire_timer(1);
        cluster.settle(1);
        expect_leader(cluster, 1, 2)?;

        phase!(Current, "the votes of term 1 arrive at peer 0");
        late_votes.open();
        cluster.settle(0);
        cluster.check_leaders(&[0, 1, 2]).map(|_| ())
    })
}

/// Runs the scenario in which peer 0 is a candidate again in term 2, but reaches no peer, while peer 1 wins that term.
pub fn run_with_second_election(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        let network = cluster.network().clone();
        let late_votes = network.hold(votes_for_0_in_term_1);
        let second_election =
            network.hold(|message| is(message, Method::RequestVote, 0, 2) && message.leg == Leg::Request);
        let news_for_0 = network.hold(|message| is(message, Method::AppendEntries, 1, 2) && message.callee == 0);
        start_first_election(cluster)?;

        phase!(Current, "peer 0 starts another election, which reaches no peer; peer 1 wins that term");
        cluster.fire_timer(0);
        for voter in [1, 2] {
            network
                .wait_until(Stage::Held, |message| is(message, Method::RequestVote, 0, 2) && message.callee == voter)?;
        }
        cluster.fire_timer(1);
        network.wait_until(Stage::Held, |message| is(message, Method::AppendEntries, 1, 2))?;
        expect_leader(cluster, 1, 2)?;

        phase!(Current, "the votes of term 1 arrive at peer 0");
        // Peer 0 processes the late votes before it learns that its term already has a leader.
        late_votes.open();
        second_election.open();
        cluster.settle(0);
        news_for_0.open();
        cluster.settle(1);
        cluster.check_leaders(&[0, 1, 2]).map(|_| ())
    })
}

/// Peers 1 and 2 grant their votes of term 1 to peer 0, but their replies are delayed.
fn start_first_election(cluster: &Cluster) -> Result<(), String> {
    phase!(Current, "peer 0 starts the election of term 1; its votes are delayed");
    cluster.fire_timer(0);
    for voter in [1, 2] {
        cluster
            .network()
            .wait_until(Stage::Held, |message| votes_for_0_in_term_1(message) && message.callee == voter)?;
    }
    Ok(())
}

fn votes_for_0_in_term_1(message: &Message) -> bool {
    is(message, Method::RequestVote, 0, 1) && message.leg == Leg::Reply
}
