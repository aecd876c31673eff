//! Analyses of a traced program's shared state: which write each read saw, whether an update may be based on a stale
//! read, and what a failed invariant check proves.

pub(crate) mod invariants;
pub(crate) mod updates;
pub(crate) mod versions;
