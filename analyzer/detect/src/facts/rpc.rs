//! Matches the events at both ends of an RPC or message: exactly if they carry an id, and by a heuristic otherwise.

pub(crate) mod guesses;
pub(crate) mod rpcs;
pub(crate) mod transfers;
