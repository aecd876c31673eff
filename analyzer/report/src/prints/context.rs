//! The events that are shown between a program's own lines: new roles, restarts and changes of the network.

use std::collections::BTreeMap;

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::Event;

use crate::plumbing::Plumbing;
use crate::report::log::line::{PRINTED_TOPIC, is_violation, label_of};

/// The faults that change who can talk to whom. Single lost or delayed messages would flood the log.
const LINK_FAULTS: [&str; 4] = ["disconnect", "connect", "partition", "heal"];

/// The last role of each peer that has been seen, with its term. The parts of a run number their peers separately, and
/// the process of a restarted peer does not know of the one before. So this goes by names.
#[derive(Debug, Default)]
pub(super) struct Peers(BTreeMap<PeerKey, Option<(String, Option<Term>)>>);

/// The id of a test, which differs between its repetitions, and the name of a peer.
type PeerKey = (Option<String>, String);

/// What an event means after those before it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum News {
    Restart,
    /// Many programs become followers again at each heartbeat.
    SameRole,
    Other,
}

impl Peers {
    pub(super) fn note(&mut self, event: Event<'_>) -> News {
        let (Some(Kind::PeerStart | Kind::Role), Some(peer)) = (event.kind(), event.peer()) else { return News::Other };
        let name = (test_of(event), label_of(event.trace(), peer));
        if let Body::Role(body) = event.body() {
            let role = Some((body.role.unwrap_or_default().to_owned(), event.term()));
            return if self.0.insert(name, role.clone()) == Some(role) { News::SameRole } else { News::Other };
        }
        let was_seen = self.0.insert(name, None).is_some();
        News::of_start(event, was_seen)
    }
}

impl News {
    /// `was_seen` is whether the peer that starts has run before.
    pub(super) fn of_start(start: Event<'_>, was_seen: bool) -> News {
        match start.field::<&str>("how") {
            Some("restarted") => News::Restart,
            Some("attached") => News::Other,
            _ if was_seen => News::Restart,
            _ => News::Other,
        }
    }
}

/// Tells the lines that are shown without a filter from the other events.
#[derive(Debug)]
pub struct DefaultLines {
    plumbing: Plumbing,
    peers: Peers,
}

impl DefaultLines {
    /// Starts before the first event.
    pub fn new(plumbing: Plumbing) -> DefaultLines {
        DefaultLines { plumbing, peers: Peers::default() }
    }

    /// Whether `event` is such a line. Call it for each event, in order.
    pub fn has(&mut self, event: Event<'_>) -> bool {
        let news = self.peers.note(event);
        self.plumbing.is_own_line(event) || is_context(event, news)
    }
}

pub(super) fn test_of(event: Event<'_>) -> Option<String> {
    event.test().map(|test| event.trace().tests().id(test).to_string())
}

/// Whether `event` is shown between the program's own lines by default.
pub(super) fn is_context(event: Event<'_>, news: News) -> bool {
    match event.body() {
        Body::Role(_) => news != News::SameRole,
        Body::PeerStop(_) | Body::TestEnd(_) => true,
        Body::PeerStart(_) => news == News::Restart,
        Body::Fault(fault) => fault.what.is_some_and(|what| LINK_FAULTS.contains(&what)),
        // A lab's tester prints the title and the result of each test.
        Body::Log(_) if event.topic() == Some(PRINTED_TOPIC) => is_go(event),
        Body::Log(_) => event.topic() == Some(PANIC_TOPIC),
        Body::Invariant(_) => is_violation(event),
        _ => false,
    }
}

pub(super) fn is_go(event: Event<'_>) -> bool {
    event.trace().source(event.source()).is_go()
}
