//! Tests for the simulator that record events with the `peerscope` crate and also use untracked locks and threads.

use std::sync::Mutex;
use std::thread::{scope, sleep};
use std::time::Duration;

use peerscope::{Peer, dprintf, role, term, vote};

/// The check and the vote are separate critical sections, so a peer can vote twice.
fn request_vote(voter: &Peer, voted_for: &Mutex<Option<u32>>, candidate: u32) {
    if voted_for.lock().unwrap().is_none() {
        let mut voted_for = voted_for.lock().unwrap();
        *voted_for = Some(candidate);
        vote!(voter, candidate); // one_vote
    }
}

#[test]
fn one_vote() {
    let (voter, voted_for) = (Peer::builder(0).members(0..3).start(), Mutex::new(None));
    term!(voter, 1_u64);
    role!(voter, "follower");
    sleep(Duration::from_secs(60));
    scope(|scope| {
        scope.spawn(|| request_vote(&voter, &voted_for, 1));
        scope.spawn(|| request_vote(&voter, &voted_for, 2));
    });
    assert!(voted_for.into_inner().unwrap().is_some());
}

#[test]
fn choices() {
    let (order, is_verbose) = (peerscope::sync::Mutex::new(Vec::new()), std::env::var_os("FLAKY_VERBOSE").is_some());
    let work = |id| {
        for round in 0..500 {
            if is_verbose {
                dprintf!("round {round}");
            }
            order.lock().unwrap().push(id);
        }
    };
    peerscope::thread::scope(|scope| (0..4).for_each(|id| drop(scope.spawn(move || work(id)))));
    let mut order = order.into_inner().unwrap();
    assert_eq!(order.len(), 2000);
    order.dedup();
    println!("choices: {order:?}");
}

#[test]
fn tracked_and_untracked_lock() {
    let (tracked, untracked) = (peerscope::sync::Mutex::new(()), Mutex::new(()));
    scope(|scope| {
        scope.spawn(|| {
            let _first = tracked.lock();
            sleep(Duration::from_secs(1));
            assert!(untracked.lock().is_ok());
        });
        let _first = untracked.lock();
        sleep(Duration::from_secs(1));
        assert!(tracked.lock().is_ok());
    });
}

/// During a delay, the paused clock would skip to the timeout.
#[cfg(feature = "libraries")]
#[tokio::test(start_paused = true)]
async fn paused_clock() {
    let task = peerscope::tokio::spawn(async {});
    assert!(tokio::time::timeout(Duration::from_secs(60), task).await.is_ok());
}
