//! Decides whether a majority of a Raft cluster's voters did something, such as vote for a candidate or store an entry.
//!
//! The trace may be incomplete for some voters. They are assumed to have taken part, so a quorum is reported as missing
//! only if it would be missing even with them.

use peerscope_format::value::Term;
use peerscope_trace::model::{Event, PeerId, SourceId};
use rustc_hash::FxHashMap;

use crate::facts::Facts;

/// A set of voters that had no majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Minority {
    /// The number of voters that took part or may have.
    pub(crate) most: usize,
    /// The size of the set.
    pub(crate) of: usize,
    /// Whether `most` is only an upper bound, because the trace is incomplete for some voters.
    pub(crate) is_guess: bool,
}

/// Whether there was a majority of each set of voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quorum {
    /// There was one.
    Seen,
    /// There may have been one, because the trace is incomplete for some voters.
    Possible,
    /// There was none.
    Missing(Minority),
}

/// Returns the first term from which the trace has all relevant events of a peer, if there is one.
type Since = fn(&Facts<'_>, PeerId) -> Option<Term>;

/// A configuration, the file of an event, and the number of peers whose events have ended by then.
type Standpoint = (u32, SourceId, usize);

/// Checks for quorums of one kind of action.
pub(crate) struct Quorums<'f, 't> {
    facts: &'f Facts<'t>,
    since: Since,
    /// For each set of voters, the sorted terms from which their records are complete.
    known: FxHashMap<Standpoint, Vec<Vec<Option<Term>>>>,
}

impl<'f, 't> Quorums<'f, 't> {
    pub(crate) fn new(facts: &'f Facts<'t>, since: Since) -> Self {
        Quorums { facts, since, known: FxHashMap::default() }
    }

    /// Whether a quorum of `config` acted before `event`. `did` lists, without duplicates, the peers that are known to
    /// have acted. `term` is the earliest term in which they could have.
    pub(crate) fn evaluate(&mut self, config: u32, term: Term, event: Event<'_>, did: &[PeerId]) -> Quorum {
        let (facts, since) = (self.facts, self.since);
        let shown = |peer| since(facts, peer).filter(|_| !facts.accounts().may_lack_end(peer, event));
        let sets = facts.configs().get(config).sets();
        let key = (config, event.source(), facts.accounts().ended_by(event.id()));
        let known = self.known.entry(key).or_insert_with(|| {
            let of_set = |set: &Vec<PeerId>| {
                let mut known: Vec<_> = set.iter().map(|peer| shown(*peer)).collect();
                known.sort();
                known
            };
            sets.iter().map(of_set).collect()
        });
        let mut quorum = Quorum::Seen;
        for (set, known) in sets.iter().zip(known) {
            let did: Vec<_> = did.iter().filter(|peer| set.binary_search(peer).is_ok()).collect();
            if did.len() > set.len() / 2 {
                continue;
            }
            let never = known.partition_point(Option::is_none);
            let shown_by_now = known.partition_point(|since| *since <= Some(term)) - never;
            let unknown = set.len() - shown_by_now;
            let is_known = |peer: &&&PeerId| shown(***peer).is_some_and(|since| since <= term);
            let most = unknown + did.iter().filter(is_known).count();
            if most <= set.len() / 2 {
                return Quorum::Missing(Minority { most, of: set.len(), is_guess: unknown > 0 });
            }
            quorum = Quorum::Possible;
        }
        quorum
    }
}

impl std::fmt::Display for Minority {
    /// `1 of 3 voters`, `at most 2 of 5 voters`.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Minority { most, of, is_guess } = self;
        write!(out, "{}{most} of {of} voters", if *is_guess { "at most " } else { "" })
    }
}
