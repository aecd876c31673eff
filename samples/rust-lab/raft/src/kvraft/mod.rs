//! A key/value service on top of Raft.

pub mod client;
#[cfg(test)]
pub mod config;
pub mod server;
#[cfg(test)]
mod tests;
