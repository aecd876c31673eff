//! Integration tests of the `futures` feature: the tracked executor, channels and timers, and the adapter for `labrpc`,
//! the simulated network of the talent-plan Raft labs.

#[allow(dead_code, unused_imports)]
#[path = "../common/mod.rs"]
mod common;
mod lab;
#[allow(dead_code, unreachable_pub, unused_imports, reason = "it stands for a library")]
mod labrpc;
#[cfg(feature = "scenario")]
mod lanes;
mod tasks;
mod writes;
