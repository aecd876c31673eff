//! Reconstructs the state and history of a Raft cluster from trace events: roles, votes, membership, logs, commits and
//! round trips. The Raft bug detectors query these results.

pub(crate) mod accounts;
pub(crate) mod advances;
pub(crate) mod ballots;
pub(crate) mod changes;
pub(crate) mod configs;
pub(crate) mod copies;
pub(crate) mod counts;
pub(crate) mod exchanges;
pub(crate) mod histories;
pub mod leaderless;
pub(crate) mod logs;
pub(crate) mod outages;
pub(crate) mod quorums;
pub(crate) mod refusals;
pub(crate) mod roles;
pub(crate) mod rounds;
pub(crate) mod states;
pub(crate) mod steps;
pub(crate) mod timeline;
pub(crate) mod timers;
