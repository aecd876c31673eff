//! Stories that a hostile reader of the vocabulary wrote, with the verdicts that they deserve: a false alarm is a bug as bad
//! as a miss, and what cannot be judged is a gap and never clean.

mod allowed;
mod causes;
mod correct_programs;
mod cut_short;
mod diagnosis;
mod etcd;
mod examples;
mod gaps;
pub(super) mod hangs;
mod limits;
mod locks;
mod losses;
mod nonsense;
mod raft;
mod raft_variants;
mod replies;
mod reviewed;
mod shuffled;
mod sockets;
mod stopping;
mod terms;
