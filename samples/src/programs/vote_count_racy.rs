//! Sample: a data race from counting votes without a lock (MIT 6.824 lecture 5, 23:26).
//!
//! Ten threads each request a vote and add the reply to two shared counters, without synchronization. In the fixed
//! variant, they hold a lock while they do so. The candidate simply waits for all replies. The lecture goes on to show
//! how to wait only for a majority.

use super::votes::{Votes, result};

/// Counts the votes.
pub fn run(mistake: bool) -> Result<(), String> {
    let takes_lock = !mistake; // the mistake: the voters count their replies without the lock
    let (votes, voters) = Votes::ask(takes_lock);
    votes.arrive();
    result(&votes, voters)
}
