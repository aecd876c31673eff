//! Two-phase commit and Paxos, each with one bug that the feature `fixed` removes.
//!
//! The tests only run the protocols. The rules in `peerscope.toml` check them: `peerscope search -- cargo test`.

mod network;
pub mod paxos;
pub mod two_phase_commit;
