//! Tracked variables count their writes: so a read says which write it has seen.

use peerscope_format::value::Value;
use peerscope_format::vocabulary::{Body, Kind};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::facts::Facts;
use crate::model::{Event, EventId, VariableId};

/// A variable as one write has left it, by that write's number; 0 = as it was made.
pub(crate) type Version = (VariableId, u64);

/// Which variable an event accesses, and the version that it has seen or made.
pub(crate) fn accessed(event: Event<'_>) -> Option<Version> {
    let (id, version) = match event.body() {
        Body::VarRead(body) => (body.var, body.version),
        Body::VarWrite(body) => (body.var, body.version),
        _ => return None,
    };
    Some((event.trace().tables().variables.get(event.source(), id?)?, version?))
}

/// What was read or written, in comparable form; `None` if it was not said.
pub(crate) fn value(event: Event<'_>) -> Option<Value> {
    match event.body() {
        Body::VarRead(body) => body.value.map(|value| value.to_value()),
        Body::VarWrite(body) => body.value.map(|value| value.to_value()),
        _ => None,
    }
}

/// The writes that made these versions.
pub(crate) fn writes(facts: &Facts<'_>, wanted: impl Iterator<Item = Version>) -> FxHashMap<Version, EventId> {
    let wanted: FxHashSet<Version> = wanted.collect();
    if wanted.is_empty() {
        return FxHashMap::default();
    }
    let writes = facts.trace().events_of(&[Kind::VarWrite]);
    writes.filter_map(|write| Some((accessed(write).filter(|what| wanted.contains(what))?, write.id()))).collect()
}
