//! What each peer has logged so far: its term, which lasts until a later line changes it, and its role and vote.

use rustc_hash::FxHashMap;

use crate::event::Event;
use crate::value::Pairs;

#[derive(Default)]
pub(crate) struct Memory {
    /// The current test, and whether it has ended. The next one has new peers with the same ids.
    period: (Option<String>, bool),
    /// The places in `peers`, by the encoded id and scope.
    places: FxHashMap<Vec<u8>, usize>,
    peers: Vec<Peer>,
    key: Vec<u8>,
}

#[derive(Default)]
struct Peer {
    term: Option<u64>,
    role: Option<Pairs<'static>>,
    vote: Option<Pairs<'static>>,
}

impl Memory {
    /// Forgets all peers if the following lines belong to another test than those before.
    pub(super) fn enter(&mut self, test: Option<&str>, has_ended: bool) {
        if (self.period.0.as_deref(), self.period.1) == (test, has_ended) {
            return;
        }
        // The lines before a lab's first banner belong to its test.
        if self.period.0.is_some() {
            self.places.clear();
            self.peers.clear();
        }
        self.period = (test.map(str::to_owned), has_ended);
    }

    fn peer(&mut self, event: &Event<'_>) -> Option<&mut Peer> {
        self.key.clear();
        event.get("peer")?.encode(&mut self.key);
        for scope in [event.get("cluster"), event.get("inc"), event.get("test")] {
            match scope {
                Some(scope) => scope.encode(&mut self.key),
                None => self.key.push(0),
            }
        }
        let place = self.places.get(&self.key).copied().unwrap_or(self.peers.len());
        if place == self.peers.len() {
            self.places.insert(self.key.clone(), place);
            self.peers.push(Peer::default());
        }
        self.peers.get_mut(place)
    }

    /// Whether a role or a vote differs from the peer's last. Some loggers repeat them on every line.
    pub(super) fn is_change(&mut self, event: &Event<'_>) -> bool {
        let Some(peer) = self.peer(event) else { return true };
        let last = if event.is("role") { &mut peer.role } else { &mut peer.vote };
        last.replace(event.to_pairs()) != *last
    }

    /// Notes the term of `event`, or gives a log line that has none its peer's last.
    pub(crate) fn carry_term(&mut self, event: &mut Event<'_>) {
        let Some(peer) = self.peer(event) else { return };
        if event.is("peer.start") {
            *peer = Peer::default();
        }
        match event.get("term").or_else(|| event.get("guessed_term")) {
            Some(term) => peer.term = term.as_u64(),
            None if event.is("log") => event.set_default("guessed_term", peer.term),
            None => {}
        }
    }
}
