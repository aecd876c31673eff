//! Quorums: whether there can have been one, by who did something and of whom it is unknown.
//!
//! A majority is missing only if even those of whom the trace does not show all would not have made it one.

use peerscope_format::value::Term;
use rustc_hash::FxHashMap;

use crate::facts::Facts;
use crate::model::{Event, PeerId, SourceId};

/// A set of voters that had no majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Minority {
    /// How many did it, or may have.
    pub(crate) most: usize,
    /// Of how many voters.
    pub(crate) of: usize,
    /// Whether some of them merely may have.
    pub(crate) is_guess: bool,
}

/// Whether there was a majority of each set of voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quorum {
    /// There was one.
    Seen,
    /// There may have been one: not all voters show what they did.
    Possible,
    /// There was none.
    Missing(Minority),
}

/// From which term on the trace shows all that matters of a peer; `None` = never.
type Since = fn(&Facts<'_>, PeerId) -> Option<Term>;

/// Looks for quorums among those who did one sort of thing.
pub(crate) struct Quorums<'f, 't> {
    facts: &'f Facts<'t>,
    since: Since,
    /// By configuration and file: for each set of voters, the first terms that the trace shows whole, in order.
    known: FxHashMap<(u32, SourceId), Vec<Vec<Option<Term>>>>,
}

impl<'f, 't> Quorums<'f, 't> {
    pub(crate) fn new(facts: &'f Facts<'t>, since: Since) -> Self {
        Quorums { facts, since, known: FxHashMap::default() }
    }

    /// Whether there was a quorum of `config` before `event`; `did` are those who are known to have done it, each once,
    /// and `term` is that in which it can have been done first.
    pub(crate) fn evaluate(&mut self, config: u32, term: Term, event: Event<'_>, did: &[PeerId]) -> Quorum {
        let (facts, since) = (self.facts, self.since);
        let shown = |peer| since(facts, peer).filter(|_| !facts.accounts().may_lack_end(peer, event));
        let sets = facts.configs().get(config).sets();
        let known = self.known.entry((config, event.source())).or_insert_with(|| {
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
