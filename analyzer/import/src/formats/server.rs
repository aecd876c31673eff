//! Importers that turn the logs of production Raft libraries (etcd/raft, HashiCorp Raft and TiKV's raft-rs) into trace
//! events, such as role changes and votes.

pub(crate) mod etcd;
pub(crate) mod etcd_trace;
pub(crate) mod hashicorp;
mod line;
mod peers;
#[cfg(test)]
mod tests;
pub(crate) mod tikv;
