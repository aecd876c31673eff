//! The configuration of the Raft lab. All its timeouts are here, so that runs are quick and no constant is hidden.

use super::mistake::Mistake;
use std::ops::Range;
use std::time::Duration;

/// What triggers elections and heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timers {
    /// Each peer's ticker thread triggers them, by the real clock.
    Automatic,
    /// The scenario triggers them. There is no ticker, so a leader sends heartbeats on its own only after an election
    /// or a command.
    Manual,
}

/// How a peer and its network are set up.
#[derive(Clone, Debug)]
pub struct Config {
    /// What fires the election timers.
    pub timers: Timers,
    /// How often a ticker checks whether its timer is due.
    pub tick: Duration,
    /// The interval between a leader's heartbeats.
    pub heartbeat: Duration,
    /// A follower that hears nothing for a random time within this range starts an election.
    pub election: Range<Duration>,
    /// The maximum number of entries that a leader sends in one message.
    pub most_entries: usize,
    /// The number of applied entries in the log beyond which a snapshot replaces them.
    pub most_applied: u64,
    /// The timeout of an RPC. With `None`, the caller waits for as long as a reply is possible.
    pub rpc_timeout: Option<Duration>,
    /// How long a server lets its client wait for a command to be committed.
    pub answer_within: Duration,
    /// The bug that all peers have.
    pub mistake: Mistake,
}

impl Config {
    /// Peers whose timers run on the real clock. The election timeout is several heartbeats long, so that one delayed
    /// thread on a busy machine does not depose the leader.
    pub fn automatic(mistake: Mistake) -> Config {
        Config {
            timers: Timers::Automatic,
            tick: Duration::from_millis(10),
            heartbeat: Duration::from_millis(20),
            election: Duration::from_millis(60)..Duration::from_millis(150),
            most_entries: 100,
            most_applied: 4,
            rpc_timeout: Some(Duration::from_millis(100)),
            answer_within: Duration::from_millis(150),
            mistake,
        }
    }

    /// Peers that act only when the scenario fires their timers, with no RPC timeouts and no snapshots. The outcome
    /// depends only on which messages the scenario holds back, and not on the machine's load.
    pub fn manual(mistake: Mistake) -> Config {
        Config { timers: Timers::Manual, rpc_timeout: None, most_applied: u64::MAX, ..Config::automatic(mistake) }
    }
}
