//! The oracle of the simulated Raft test cluster. It sees the state of all peers, and notes which rules of the protocol
//! were really broken, whatever the trace shows.
//!
//! Each rule has the name of the bug detector that checks it, so tests can compare the two directly.

use std::collections::{BTreeMap, BTreeSet};

use super::log::{Config, Entry, Log};

/// An entry as far as logs are compared: its term and content.
type Written = (u64, String);

fn written(entry: &Entry) -> Written {
    (entry.term, entry.digest())
}

/// Whether the log has a different entry at `index`, or ends before it.
fn lacks(log: &Log, index: u64, committed: &Written) -> bool {
    index > log.snapshot.index && log.entry(index).map(written).as_ref() != Some(committed)
}

/// The reason why a peer resets its election timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// A reason that the protocol allows.
    Reason,
    /// It learned of a new term from a candidate that it rejected.
    News,
    Nothing,
}

/// What really happened.
#[derive(Debug, Default)]
pub(crate) struct Truth {
    pub(crate) broken: BTreeSet<&'static str>,
    /// Whether a peer voted for a stale log in a term that had no leader yet.
    pub(crate) has_stale_vote_in_time: bool,
    /// By term and voter: the candidates that it voted for.
    votes: BTreeMap<(u64, usize), BTreeSet<usize>>,
    /// By term: the leader, and its log when it was elected.
    leaders: BTreeMap<u64, (usize, Log)>,
    /// What leaders have committed, by index; and in which term.
    committed: BTreeMap<u64, (Written, u64)>,
    applied: BTreeMap<u64, Written>,
    /// The logs of all peers, running or not.
    logs: BTreeMap<usize, Log>,
    /// By peer: the last term in which it accepted a leader's request, and the highest index that a request of that
    /// term verified.
    compared: BTreeMap<usize, (u64, u64)>,
    /// By peer: how many times in a row it has reset its election timer for a rejected candidate of a new term.
    refusals: BTreeMap<usize, u32>,
    /// Every entry ever written, by index and term: its content, and the term of the previous entry.
    written: BTreeMap<(u64, u64), (String, Option<u64>)>,
}

impl Truth {
    fn note(&mut self, rule: &'static str, is_broken: bool) {
        if is_broken {
            self.broken.insert(rule);
        }
    }

    pub(super) fn moves(&mut self, from: u64, to: u64) {
        self.note("term-regression", to < from);
    }

    /// A peer votes; `is_behind`: the candidate's log lacks something that the voter has.
    pub(super) fn votes(&mut self, voter: usize, term: u64, candidate: usize, is_behind: bool) {
        let all = self.votes.entry((term, voter)).or_default();
        all.insert(candidate);
        let is_second = all.len() > 1;
        self.note("double-vote", is_second);
        self.note("vote-for-stale-log", is_behind);
        self.has_stale_vote_in_time |= is_behind && !self.leaders.contains_key(&term);
    }

    pub(super) fn leads(&mut self, peer: usize, term: u64, log: &Log) {
        let other = self.leaders.entry(term).or_insert_with(|| (peer, log.clone())).0;
        self.note("two-leaders-in-term", other != peer);
        let votes = &self.votes;
        let has_vote = |voter: usize| votes.get(&(term, voter)).is_some_and(|given| given.contains(&peer));
        self.note("leader-without-majority", !log.config().agree(0, has_vote));
        let lacks = |(index, (entry, _)): (&u64, &(Written, u64))| lacks(log, *index, entry);
        self.note("leader-misses-committed-entry", self.committed.iter().any(lacks));
    }

    /// A peer whose commit index is `commit` removes the entries of its log starting at `from`.
    pub(super) fn removes(&mut self, log: &Log, from: u64, commit: u64, is_leader: bool) {
        self.note("committed-entry-lost", from <= commit.min(log.last()));
        self.note("leader-rewrote-own-log", is_leader && from <= log.last());
    }

    /// A follower in `term` has replaced or removed the entries `gone`, which started at `from`.
    pub(super) fn replaces(&mut self, gone: &[Entry], from: u64, log: &Log, term: u64) {
        let is_lost = |(index, entry): (u64, &Entry)| entry.term == term && log.entry(index) != Some(entry);
        self.note("confirmed-entry-lost", (from..).zip(gone).any(is_lost));
    }

    /// A follower accepts a request, whose previous entry `fits` its log or does not.
    pub(super) fn accepts(&mut self, fits: bool) {
        self.note("conflicting-entry-kept", !fits);
    }

    /// A peer's log has changed, starting at `from`.
    pub(super) fn writes(&mut self, peer: usize, log: &Log, from: u64) {
        for index in from.max(log.snapshot.index + 1)..=log.last() {
            let Some(entry) = log.entry(index) else { continue };
            let new = (entry.digest(), log.term(index - 1));
            // Entries of one term at one index are the same, and so are all before them.
            let known = self.written.entry((index, entry.term)).or_insert_with(|| new.clone());
            let is_other = *known != new;
            self.note("log-divergence", is_other);
        }
        self.logs.insert(peer, log.clone());
    }

    /// A follower in `term` accepts a request that verifies its log up to `end`, and moves its commit index from `from`
    /// to `to`.
    pub(super) fn compares(&mut self, peer: usize, term: u64, end: u64, (from, to): (u64, u64), log: &Log) {
        let known = self.compared.get(&peer).copied().unwrap_or_default().max((term, end));
        self.compared.insert(peer, known);
        self.note("commit-beyond-log", to > from.max(known.1) && log.end().0 < term);
    }

    /// A peer sets its commit index.
    pub(super) fn commits(&mut self, (from, to): (u64, u64), log: &Log, leads: Option<(u64, &Config)>) {
        self.note("commit-regression", to < from);
        self.note("commit-beyond-log", to > log.last());
        if let Some((term, config)) = leads {
            let own = log.entry(to).map(written);
            let is_own = |entry: Option<Written>| entry.is_none() || own.is_none() || entry == own;
            let has = |peer: usize| {
                self.logs.get(&peer).is_some_and(|other| match other.entry(to).map(written) {
                    // What is in a snapshot was committed.
                    None => {
                        other.snapshot.index >= to && is_own(self.committed.get(&to).map(|(entry, _)| entry.clone()))
                    }
                    entry => is_own(entry),
                })
            };
            let is_enough = config.agree(0, has);
            self.note("commit-without-quorum", !is_enough);
            self.note("commit-of-older-term-by-counting", log.term(to).is_some_and(|entry| entry < term));
            for index in from + 1..=to {
                if let Some(entry) = log.entry(index).map(written) {
                    let known = self.committed.entry(index).or_insert_with(|| (entry.clone(), term));
                    let is_other = known.0 != entry;
                    self.note("committed-entry-lost", is_other);
                    let is_missing = self.leaders.range(term + 1..).any(|(_, (_, log))| lacks(log, index, &entry));
                    self.note("leader-misses-committed-entry", is_missing);
                }
            }
        } else {
            let strange = |index: u64| {
                log.entry(index)
                    .is_some_and(|entry| self.committed.get(&index).is_none_or(|(known, _)| *known != written(entry)))
            };
            let is_other = |index: u64| self.committed.contains_key(&index) && strange(index);
            let (is_strange, has_lost) = ((from + 1..=to).any(strange), (from + 1..=to).any(is_other));
            self.note("commit-without-quorum", is_strange);
            self.note("committed-entry-lost", has_lost);
        }
    }

    /// A peer applies an entry. `before` is the last index that it applied. It is `None` right after a restart, when
    /// the earlier applies may be on its disk.
    pub(super) fn applies(&mut self, before: Option<u64>, index: u64, entry: &Entry) {
        self.note("apply-gap", before.is_some_and(|before| index > before + 1));
        self.note("apply-repeated", before.is_some_and(|before| index <= before));
        let is_other = *self.applied.entry(index).or_insert_with(|| written(entry)) != written(entry);
        self.note("apply-divergence", is_other);
    }

    /// A peer acts on an answer.
    pub(super) fn uses(&mut self, is_stale: bool) {
        self.note("stale-reply-acted-on", is_stale);
    }

    /// A leader sets a follower's `matchIndex` to `up_to`, while its requests have verified the log up to `shown`.
    pub(super) fn believes(&mut self, up_to: u64, shown: u64) {
        self.note("stale-index-from-reply", up_to > shown);
    }

    /// A peer resets its election timer.
    pub(super) fn resets_timer(&mut self, peer: usize, cause: Cause) {
        let refusals = self.refusals.entry(peer).or_default();
        *refusals = if cause == Cause::News { *refusals + 1 } else { 0 };
        // One new term may justify a reset. Several in a row, without a leader, do not.
        let is_broken = cause == Cause::Nothing || *refusals >= 3;
        self.note("timer-reset-without-cause", is_broken);
    }

    pub(super) fn promises(&mut self, is_durable: bool) {
        self.note("answer-before-persist", !is_durable);
    }

    pub(super) fn reads_back(&mut self, is_all: bool) {
        self.note("persisted-state-lost", !is_all);
    }

    pub(super) fn installs(&mut self, index: u64, commit: u64) {
        self.note("snapshot-regression", index < commit);
    }

    /// A leader of `term` serves a read from its local state, in which the entries up to `applied` are applied.
    pub(super) fn serves(&mut self, term: u64, applied: u64) {
        let is_behind = self.committed.last_key_value().is_some_and(|(index, _)| *index > applied);
        self.note("not-linearizable", is_behind);
        let is_deposed = self.committed.values().any(|(_, by)| *by > term);
        self.note("deposed-leader-serves", is_deposed);
    }
}
