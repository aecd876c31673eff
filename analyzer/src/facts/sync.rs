//! Facts about locks, waits and signaling.

pub(crate) mod conditions;
pub(crate) mod groups;
pub(crate) mod holds;
pub(crate) mod sockets;
pub(crate) mod wait_graph;
pub(crate) mod waits;
