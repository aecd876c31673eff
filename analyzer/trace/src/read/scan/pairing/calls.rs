//! Finds the handler of each call that has returned a reply.
//!
//! Such a handler began after the send, replied before the return, and its reply has the same content. That tells equal
//! requests apart, such as heartbeats.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::value::Id;
use rustc_hash::FxHashMap;

use super::ends::End;
use crate::model::EventId;

/// A call and its handler, as places in their group.
pub(super) struct Answered {
    pub(super) call: usize,
    pub(super) handler: usize,
    /// Whether another handler fits the call as well.
    pub(super) has_rivals: bool,
}

/// The handlers that have given one reply to one sender so far, by the event at which they began.
#[derive(Default)]
struct Handlers {
    all: BTreeSet<EventId>,
    free: BTreeMap<EventId, usize>,
}

/// Pairs the answered calls of `group`, which have the same receiver and request.
///
/// The call that returns first chooses first, and takes the handler that began first. That leaves the most choice to the
/// later calls, so each finds a handler if the trace has one for each.
pub(super) fn answered(group: &[End<'_>]) -> Vec<Answered> {
    let mut answers = Vec::from_iter(group.iter().enumerate().filter_map(|(place, end)| Some((end.answer?, place))));
    answers.sort_unstable_by_key(|(answer, _)| answer.event);

    let mut replied: FxHashMap<(Option<Id<'_>>, Option<Id<'_>>), Handlers> = FxHashMap::default();
    let mut pairs = Vec::new();
    for (answer, place) in answers {
        let end = &group[place];
        if !end.is_send {
            let handlers = replied.entry((end.from, answer.digest)).or_default();
            handlers.all.insert(end.event);
            handlers.free.insert(end.event, place);
            continue;
        }
        // A handler may not know its caller.
        let pair = [end.from, None].into_iter().find_map(|from| {
            let handlers = replied.get_mut(&(from, answer.digest))?;
            let (&began, &handler) = handlers.free.range(end.event..).next()?;
            handlers.free.remove(&began);
            let has_rivals = handlers.all.range(end.event..).nth(1).is_some();
            Some(Answered { call: place, handler, has_rivals })
        });
        pairs.extend(pair);
    }
    pairs
}
