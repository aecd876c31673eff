//! Code shared by the vote-counting samples (MIT 6.824 lecture 5, from 23:26). Ten threads each request a vote, and
//! another thread waits until the election is decided.

use peerscope::sync::{Condvar, Mutex, Shared};
use peerscope::thread;
use std::sync::{Arc, Barrier};

const VOTERS: u32 = 10;
const MAJORITY: u32 = 5;

/// The votes so far. As in the lecture's Go code, the lock is next to the variables that it protects.
pub(super) struct Votes {
    pub(super) lock: Mutex<()>,
    /// Notified at each vote.
    pub(super) changed: Condvar,
    count: Shared<u32>,
    finished: Shared<u32>,
    /// Holds back the replies until the program lets them arrive. Like a real network, it is not recorded.
    network: Barrier,
}

impl Votes {
    /// Starts a thread per vote. The replies are held back until [`Votes::arrive`]. `takes_lock` sets whether each
    /// thread holds the lock while it counts its reply, as it should.
    pub(super) fn ask(takes_lock: bool) -> (Arc<Votes>, Vec<thread::JoinHandle<()>>) {
        let votes = Arc::new(Votes {
            lock: Mutex::named("votes", ()),
            changed: Condvar::named("changed"),
            count: Shared::named("count", 0),
            finished: Shared::named("finished", 0),
            network: Barrier::new(VOTERS as usize + 1),
        });
        let ask = |voter: u32| {
            let votes = Arc::clone(&votes);
            let thread = thread::Builder::new().name(format!("voter {voter}"));
            thread.spawn(move || votes.enter_answer(voter, takes_lock)).unwrap()
        };
        let voters = (0..VOTERS).map(ask).collect();
        (votes, voters)
    }

    /// Lets the replies arrive.
    pub(super) fn arrive(&self) {
        self.network.wait();
    }

    fn enter_answer(&self, voter: u32, takes_lock: bool) {
        self.network.wait();
        let is_granted = !voter.is_multiple_of(3);
        let _held = takes_lock.then(|| self.lock.lock().unwrap());
        if is_granted {
            self.count.update(|count| count + 1);
        }
        self.finished.update(|finished| finished + 1);
        self.changed.notify_all();
    }

    /// Whether there is a majority, or all voters have replied. The caller holds the lock.
    pub(super) fn are_decided(&self) -> bool {
        self.count.get() >= MAJORITY || self.finished.get() == VOTERS
    }
}

/// Waits for the voters, and returns whether the vote was won.
pub(super) fn result(votes: &Votes, voters: Vec<thread::JoinHandle<()>>) -> Result<(), String> {
    for voter in voters {
        voter.join().unwrap();
    }
    let _held = votes.lock.lock().unwrap();
    if votes.count.get() >= MAJORITY { Ok(()) } else { Err("the vote was lost".into()) }
}
