//! The `futures` feature and the adapter for labrpc.

#[allow(dead_code, unused_imports)]
#[path = "../common/mod.rs"]
mod common;
mod lab;
#[allow(dead_code, unreachable_pub, unused_imports, reason = "it stands for a library")]
mod labrpc;
mod tasks;
