//! Adversarial tests of the bug detectors, on traces written to mislead them.
//!
//! A false positive counts as much as a missed bug. If a detector lacks the data for its check, it must report a
//! coverage gap, and never a clean result.

mod causes;
mod correct_programs;
mod cut_short;
mod etcd;
mod examples;
mod gaps;
mod general_advice;
mod hangs;
mod limits;
mod locks;
mod losses;
mod nonsense;
mod nothing_to_check;
mod pairs;
mod raft;
mod raft_variants;
mod reading;
mod replies;
mod reviewed;
mod shuffled;
mod sockets;
mod stopping;
mod terms;
