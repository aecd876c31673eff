//! Sample: a whole Raft lab, with five peers on real timers and a tester (MIT 6.824 lecture 5, 72:42 to 80:53).
//!
//! The peers elect a leader and agree on commands. The tester then disconnects and reconnects the leader, crashes a
//! follower, makes another miss a snapshot, and crashes all peers. It loses and reorders messages, isolates the leader
//! with a minority, and runs clients while leaders change. Throughout, a term must have at most one leader, no two
//! peers may apply different commands at one index, and no client may get a wrong result. Each phase has a name, so a
//! failure shows what the tester was doing.

use crate::lab::mistake::Mistake;
use crate::lab::tester::Tester;

/// Runs all phases. With [`Mistake::Relock`] or [`Mistake::LockAcrossRpc`] it may hang forever, as it did in the
/// lecture. The scenarios for those bugs always return.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    Tester::new(5, mistake, seed).run()
}
