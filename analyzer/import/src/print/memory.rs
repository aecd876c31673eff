//! What each peer has logged so far: its term, which lasts until a later line changes it, and its role and vote.

use std::collections::HashMap;

use super::Fields;

#[derive(Default)]
pub(crate) struct Memory {
    /// The current test, and whether it has ended. The next one has new peers with the same ids.
    period: (Option<String>, bool),
    peers: HashMap<String, Peer>,
}

#[derive(Default)]
struct Peer {
    term: Option<u64>,
    role: Option<Fields>,
    vote: Option<Fields>,
}

impl Memory {
    /// Forgets all peers if the following lines belong to another test than those before.
    pub(super) fn enter(&mut self, test: Option<&str>, has_ended: bool) {
        if (self.period.0.as_deref(), self.period.1) == (test, has_ended) {
            return;
        }
        // The lines before a lab's first banner belong to its test.
        if self.period.0.is_some() {
            self.peers.clear();
        }
        self.period = (test.map(str::to_owned), has_ended);
    }

    fn peer(&mut self, event: &Fields) -> Option<&mut Peer> {
        let id = event.get("peer")?;
        let scope = ["cluster", "inc", "test"].map(|name| event.get(name));
        Some(self.peers.entry(format!("{id} {scope:?}")).or_default())
    }

    /// Whether a role or a vote differs from the peer's last. Some loggers repeat them on every line.
    pub(super) fn is_change(&mut self, event: &Fields) -> bool {
        let Some(peer) = self.peer(event) else { return true };
        let last = if event["kind"] == "role" { &mut peer.role } else { &mut peer.vote };
        last.replace(event.clone()).as_ref() != Some(event)
    }

    /// Notes the term of `event`, or gives a log line that has none its peer's last.
    pub(crate) fn carry_term(&mut self, event: &mut Fields) {
        let Some(peer) = self.peer(event) else { return };
        if event["kind"] == "peer.start" {
            *peer = Peer::default();
        }
        match ["term", "guessed_term"].iter().find_map(|&name| event.get(name)) {
            Some(term) => peer.term = term.as_u64(),
            None if event["kind"] == "log" => super::set_default(event, "guessed_term", peer.term),
            None => {}
        }
    }
}
