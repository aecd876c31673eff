//! Records the Raft state of a peer whose code cannot be instrumented, such as a node that a third-party library runs.
//!
//! The caller repeatedly reports the term, role, vote and commit index that it observes. [`Observed`] remembers the
//! last values and records an event only for a change.

use std::panic::Location;

use super::peer::{Called, InScope, Peer, PeerId, ScopeRef, TermArg};
#[cfg(feature = "record")]
use super::section::Section;
use crate::{commit, role, term, vote};

/// Records a peer that another library runs, from repeated observations of its state, such as its messages or metrics.
/// Only changes become events.
///
/// ```
/// let mut node = peerscope::Observed::follower(peerscope::Peer::new(0), 0);
/// # struct Status { term: u64, leads: bool, commit: u64 }
/// # let statuses = [Status { term: 1, leads: false, commit: 0 }, Status { term: 1, leads: true, commit: 0 }];
/// for status in statuses {
///     node.term(status.term);
///     node.role(if status.leads { "leader" } else { "follower" });
///     node.commit(status.commit);
/// }
/// peerscope::dprintf!(&node, "it is a peer like others");
/// ```
#[derive(Debug)]
pub struct Observed {
    peer: Peer,
    term: Option<u64>,
    /// The role that was recorded in the current term.
    role: Option<String>,
    /// The vote that was recorded in the current term.
    vote: Option<PeerId>,
    /// The last commit index that was recorded.
    commit: u64,
}

impl Observed {
    /// Starts observing a peer whose state is unknown. After a restart, create a new [`Peer`] and a new `Observed`.
    pub fn new(peer: Peer) -> Self {
        Observed { peer, term: None, role: None, vote: None, commit: 0 }
    }

    /// Starts observing a peer that has just started as a follower in this term.
    #[track_caller]
    pub fn follower(peer: Peer, term: impl TermArg) -> Self {
        let mut started = Observed::new(peer);
        started.term(term);
        started.role("follower");
        started
    }

    /// Returns the observed peer.
    pub fn peer(&self) -> &Peer {
        &self.peer
    }

    /// Observes the peer's current term.
    #[track_caller]
    pub fn term(&mut self, term: impl TermArg) {
        self.term_at(term, Location::caller());
    }

    /// Sets a term and vote that are already recorded.
    pub(crate) fn assume(&mut self, term: u64, vote: Option<PeerId>) {
        (self.term, self.role, self.vote) = (Some(term), None, vote);
    }

    pub(crate) fn term_at(&mut self, term: impl TermArg, caller: &'static Location<'static>) {
        if self.term != Some(term.number()) {
            (self.term, self.role, self.vote) = (Some(term.number()), None, None);
            term!(Called::new(&self.peer, caller), term);
        }
    }

    /// As [`Observed::term_at`], for a term that has changed at some time in `section`, if that is known.
    #[cfg(feature = "record")]
    pub(crate) fn term_in(&mut self, section: Option<Section>, term: u64, caller: &'static Location<'static>) {
        let Some(section) = section else { return self.term_at(term, caller) };
        if self.term != Some(term) {
            (self.term, self.role, self.vote) = (Some(term), None, None);
            section.record_term(&Called::new(&self.peer, caller), term);
        }
    }

    /// Observes the peer's role in its current term: `follower`, `candidate`, `leader`, `precandidate` or `learner`.
    #[track_caller]
    pub fn role(&mut self, role: &str) {
        self.role_at(role, Location::caller());
    }

    pub(crate) fn role_at(&mut self, role: &str, caller: &'static Location<'static>) {
        if self.role.as_deref() != Some(role) {
            self.role = Some(role.to_owned());
            role!(Called::new(&self.peer, caller), role);
        }
    }

    /// Observes the peer's vote in its current term.
    #[track_caller]
    pub fn vote(&mut self, candidate: impl Into<PeerId>) {
        self.vote_at(candidate.into(), Location::caller());
    }

    pub(crate) fn vote_at(&mut self, candidate: PeerId, caller: &'static Location<'static>) {
        if self.vote.as_ref() != Some(&candidate) {
            vote!(Called::new(&self.peer, caller), candidate.as_id());
            self.vote = Some(candidate);
        }
    }

    /// Records a vote that has kept its value from an earlier term.
    pub(crate) fn unchanged_vote_at(&mut self, candidate: PeerId, caller: &'static Location<'static>) {
        vote!(Called::new(&self.peer, caller), candidate.as_id(); unchanged = true);
        self.vote = Some(candidate);
    }

    /// Records that the peer no longer has the vote that it cast in its current term, if it cast one.
    pub(crate) fn clear_vote_at(&mut self, caller: &'static Location<'static>) {
        if self.vote.take().is_some() {
            crate::__event!((Called::new(&self.peer, caller)) Vote "info" INFO "for" (None::<u64>));
        }
    }

    /// Observes the peer's commit index, which is 0 if nothing is committed.
    #[track_caller]
    pub fn commit(&mut self, index: u64) {
        if self.commit != index {
            self.commit = index;
            commit!(Called::new(&self.peer, Location::caller()), index);
        }
    }
}

impl InScope for Observed {
    fn __peer(&self) -> Option<Peer> {
        Some(self.peer().clone())
    }
    #[inline]
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        self.peer.with_scope(run)
    }
}
