//! A Raft lab in the style of MIT 6.824, used by the samples. [`raft`] and its submodules, [`service`] and [`store`]
//! are what a student would write. The other modules are what the course would provide, such as the network and tester.

pub mod applied;
pub mod cluster;
pub mod config;
pub mod log;
pub mod message;
pub mod mistake;
pub mod network;
pub mod persister;
pub mod plain;
pub mod raft;
pub mod random;
mod record;
pub mod rpc;
#[cfg(test)]
mod scenario;
pub mod service;
pub mod store;
pub mod story;
pub mod tester;
pub mod weather;
