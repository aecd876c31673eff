//! Finds the names of the lock, channel or other primitive that an event refers to by its id.

use peerscope_format::value::Id;
use peerscope_trace::model::{ChannelId, ConditionId, Event, GroupId, Labeled, LockId, SemaphoreId};

/// The names of a lock, a channel or another primitive.
pub(crate) struct Primitive<'t> {
    pub(crate) label: Option<&'t str>,
    /// The name that the program has recorded, unless that is only its id.
    pub(crate) recorded: Option<&'t str>,
}

/// The names of the primitive that `event` is about.
pub(crate) fn primitive_of(event: Event<'_>) -> Option<Primitive<'_>> {
    fn of<'t, I: Labeled>(event: Event<'t>, field: &str) -> Option<Primitive<'t>> {
        let table = I::table(event.trace());
        let id = event.field(field)?;
        let object = table.get(event.source(), id)?;
        let recorded = match table.label(object) {
            Id::Text(name) if id != Id::Text(name) => Some(name),
            _ => None,
        };
        Some(Primitive { label: event.trace().label_of(object), recorded })
    }
    // The first field of each such kind is the id of its object.
    match event.kind()?.fields().first()?.name {
        "lock" => of::<LockId>(event, "lock"),
        "chan" => of::<ChannelId>(event, "chan"),
        "cond" => of::<ConditionId>(event, "cond"),
        "sem" => of::<SemaphoreId>(event, "sem"),
        "group" => of::<GroupId>(event, "group"),
        _ => None,
    }
}
