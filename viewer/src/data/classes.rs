//! Sorts the events of a trace into the few classes that the toggles of the filter distinguish, so that a click on a
//! toggle decodes no event.

use std::collections::HashMap;

use peerscope_report::plumbing::Plumbing;
use peerscope_report::prints::DefaultLines;
use peerscope_report::words::field;
use peerscope_trace::model::{Dense, EventId, PeerId, TestId, Trace};
use peerscope_trace::vocabulary::Kind;

/// What the events of one class share.
pub(crate) struct Class {
    pub(crate) test: Option<TestId>,
    pub(crate) peer: Option<PeerId>,
    pub(crate) topic: String,
    /// Whether `--log` prints them: the user's own lines, and new roles, restarts and faults.
    pub(crate) is_line: bool,
    /// Whether they are the user's own lines or roles. The other lines alone make no log.
    pub(crate) makes_log: bool,
    /// Whether they belong to the simulator or the tester.
    pub(crate) is_plumbing: bool,
}

pub(crate) struct Classes {
    pub(crate) all: Vec<Class>,
    of_event: Vec<u32>,
}

impl Classes {
    pub(crate) fn new(trace: &Trace) -> Classes {
        let plumbing = Plumbing::of(trace);
        let mut lines = DefaultLines::new(plumbing);
        let mut all = Vec::new();
        let mut numbers = HashMap::new();
        let of_event = Vec::from_iter(trace.events().map(|event| {
            let is_line = lines.has(event);
            let makes_log = is_line && (event.kind() == Some(Kind::Role) || plumbing.is_own_line(event));
            let key = (event.test(), event.peer(), field::topic(event), is_line, makes_log, plumbing.hides(event));
            *numbers.entry(key).or_insert_with(|| {
                let (test, peer, topic, .., is_plumbing) = key;
                all.push(Class { test, peer, topic: topic.to_owned(), is_line, makes_log, is_plumbing });
                all.len() as u32 - 1
            })
        }));
        Classes { all, of_event }
    }

    /// Returns an index into [`Classes::all`].
    pub(crate) fn of(&self, event: EventId) -> usize {
        self.of_event[event.index()] as usize
    }
}
