//! Finds, for each Raft peer, the first term from which the trace records everything that the peer did.
//!
//! Some checks rest on what a peer did *not* do: it never voted, or an entry never reached its log. That is sound only
//! where the trace is complete, and a peer may have run before recording began. Terms never decrease, so once a peer is
//! seen in one term, all its actions in later terms are in the trace.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, EventId, PeerId, SourceId, Trace};
use rustc_hash::FxHashSet;

use crate::facts::Coverage;

/// For each peer, the first term from which the trace is complete.
#[derive(Debug, Default)]
pub struct Accounts {
    /// By peer.
    since: Vec<Since>,
    /// By peer: the file that contains all its events, if there is one.
    files: Vec<Option<SourceId>>,
    /// By peer: its last event, if its state is declared. That recorder buffers nothing, so no earlier event is missing.
    last_declared: Vec<Option<EventId>>,
    /// Those events, in order.
    ends: Vec<EventId>,
    cut_off: bool,
}

/// What is known about a peer's state at the start of the trace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Since {
    /// The first term that the peer recorded.
    first: Option<Term>,
    /// Whether `first` is final, because the peer has no more state to restore from disk.
    settled: bool,
    start: Start,
}

/// How the peer's first incarnation in the trace began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Start {
    /// No start was recorded.
    #[default]
    Unseen,
    /// As a new peer.
    Fresh,
    /// With the state of an earlier incarnation.
    Later,
}

impl Accounts {
    /// Finds each peer's first recorded term.
    pub(crate) fn new(trace: &Trace, coverage: &Coverage) -> Self {
        let mut since = vec![Since::default(); trace.peers().len()];
        // Count the peers whose first term is still unknown, to stop early. Most record it at once.
        let speaking: FxHashSet<PeerId> =
            trace.base_scopes().iter().filter(|scope| scope.term.is_some()).filter_map(|scope| scope.peer).collect();
        let mut open = speaking.len();
        for event in trace.events() {
            if open == 0 {
                break;
            }
            if let Some(since) = event.peer().map(|peer| &mut since[peer.index()])
                && !since.settled
            {
                since.take_in(event);
                open -= usize::from(since.settled);
            }
        }
        let is_lossy = coverage.lost_for_all || coverage.has_holes;
        for (index, since) in since.iter_mut().enumerate() {
            if is_lossy || coverage.peer(PeerId::from_index(index)).lost {
                *since = Since::default();
            }
        }
        // A rewritten program buffers nothing, so a process that the tester killed has recorded all that it did.
        let may_buffer = coverage.killed.iter().any(|source| !trace.source(*source).is_rewritten());
        let cut_off = coverage.ends_early || coverage.cut_off && may_buffer;
        let last_declared = last_of_declared(trace);
        let mut ends = Vec::from_iter(last_declared.iter().flatten().copied());
        ends.sort_unstable();
        Accounts { since, files: files(trace), last_declared, ends, cut_off }
    }

    /// The first term from which the trace records everything that the peer did, if there is one.
    pub fn since(&self, peer: PeerId) -> Option<Term> {
        let Since { first, start, .. } = self.since[peer.index()];
        match first? {
            // A new peer starts in term 0, whether or not it records that.
            Term(0 | 1) if start == Start::Fresh => Some(Term(1)),
            Term(first) => first.checked_add(1).map(Term),
        }
    }

    /// Whether the peer has a declared state, so that it records every change of what the program declares.
    pub(crate) fn is_declared(&self, peer: PeerId) -> bool {
        self.last_declared[peer.index()].is_some()
    }

    /// The number of such peers whose events have ended by `event`. [`Accounts::may_lack_end`] changes only with that
    /// number, and with the file of the event.
    pub(crate) fn ended_by(&self, event: EventId) -> usize {
        self.ends.partition_point(|end| *end <= event)
    }

    /// Whether some of the peer's events before `event` may be missing because its file is truncated.
    pub fn may_lack_end(&self, peer: PeerId, event: Event<'_>) -> bool {
        let goes_on = self.last_declared[peer.index()] > Some(event.id());
        self.cut_off && !goes_on && self.files[peer.index()] != Some(event.source())
    }
}

impl Since {
    fn take_in(&mut self, event: Event<'_>) {
        if event.kind() == Some(Kind::PeerStart) {
            let how = if event.how_started() == Some("fresh") { Start::Fresh } else { Start::Later };
            if self.start == Start::Unseen && self.first.is_none() {
                self.start = how;
                // A peer that resumes from its disk has not read its term yet.
                self.first = event.term().filter(|_| how == Start::Fresh);
            }
            return;
        }
        let Some(term) = event.term() else { return };
        if event.restored() {
            self.first = self.first.max(Some(term));
            return;
        }
        // A restarted peer may be in term 0 until it has read its persisted term.
        if self.start == Start::Later && term == Term(0) {
            return;
        }
        self.first = self.first.or(Some(term));
        self.settled = term > Term(0);
    }
}

/// By peer: its last event in a file with a declared state.
fn last_of_declared(trace: &Trace) -> Vec<Option<EventId>> {
    let mut last = vec![None; trace.peers().len()];
    for (scope, seen) in trace.seen().filter(|(scope, _)| trace.source(scope.source).has_declared_state()) {
        if let Some(peer) = scope.peer {
            last[peer.index()] = last[peer.index()].max(Some(seen.last));
        }
    }
    last
}

/// By peer: the file that has all its events, if one has.
fn files(trace: &Trace) -> Vec<Option<SourceId>> {
    let mut files: Vec<Result<Option<SourceId>, ()>> = vec![Ok(None); trace.peers().len()];
    for scope in trace.base_scopes() {
        if let Some(file) = scope.peer.map(|peer| &mut files[peer.index()]) {
            *file = match *file {
                Ok(None) => Ok(Some(scope.source)),
                Ok(Some(one)) if one == scope.source => Ok(Some(one)),
                _ => Err(()),
            };
        }
    }
    files.into_iter().map(|file| file.ok().flatten()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Facts;
    use crate::testing::trace_from_jsonl;

    /// The first term from which the trace is complete for peer 0.
    fn since(jsonl: &str) -> Option<u64> {
        let trace = trace_from_jsonl(jsonl);
        Facts::new(&trace, &[]).accounts().since(PeerId(0)).map(|term| term.0)
    }

    #[test]
    fn a_peer_seen_in_a_term_has_all_later_terms_in_the_trace() {
        let start = |how: &str| format!("{{\"ts\":1,\"peer\":0,\"kind\":\"peer.start\",\"how\":\"{how}\"}}\n");
        let role =
            |term: u32| format!("{{\"ts\":2,\"peer\":0,\"term\":{term},\"kind\":\"role\",\"role\":\"follower\"}}\n");
        assert_eq!(since(&role(0)), Some(1));
        assert_eq!(since(&role(4)), Some(5), "it may have voted in term 4 before");
        assert_eq!(since(&(start("fresh") + &role(1))), Some(1));
        assert_eq!(since(&(start("restarted") + &role(1))), Some(2));
        assert_eq!(since(&(start("restarted") + &role(0) + &role(7))), Some(8), "it had not read its term yet");
        let read = r#"{"ts":1,"peer":0,"term":3,"kind":"term","restored":true}"#;
        assert_eq!(since(&format!("{}{read}\n{}", start("fresh"), role(9))), Some(4));
        assert_eq!(since(&start("fresh")), None);
        let new = start("fresh").replace("\"peer\":0", "\"peer\":0,\"term\":0");
        assert_eq!(since(&(new + &role(7))), Some(1), "it joined others that were in term 7");
        assert_eq!(since(&format!("{}{{\"ts\":3,\"peer\":0,\"kind\":\"lost\",\"events\":1}}", role(0))), None);
    }
}
