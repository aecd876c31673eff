//! The table of rules that the `invalid-step` detector applies to each step of a Raft peer, in the order of Figure 2 of
//! the Raft paper.
//!
//! A step that breaks several rules is reported for the most harmful one, or for the first on a tie. Rules that need
//! more than one step, or that have a detector of their own, are not in this table.

use peerscope_trace::model::EventId;

use super::context::Context;
use super::{appends, requests, roles, votes};
use crate::facts::raft::steps::Step;
use crate::finding::{Object, Witness};

/// What a deviation did to this run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    /// The logs, the committed entries or two votes now conflict, or a log is ahead of its peer's term. Always an error.
    Proven,
    /// A peer now relies on something false. An error if the test fails.
    Unsafe,
    /// The cluster does not recover from it. An error if it recurs and the test fails.
    Stall,
    /// It may have contributed to a failure. A warning if the test fails.
    Possible,
    /// It had no effect. A warning unless the test passes.
    None,
}

/// How one step breaks a rule.
pub(super) struct Deviation {
    pub(super) harm: Harm,
    /// The event at which the step goes wrong.
    pub(super) event: EventId,
    pub(super) title: String,
    pub(super) affects: Vec<Object>,
    /// Witnesses besides the step's own events.
    pub(super) witnesses: Vec<Witness>,
    /// The log indexes that it concerns.
    pub(super) indexes: Vec<u64>,
    /// The index for which the peer has used a wrong term.
    pub(super) misread: Option<u64>,
    /// Empty unless the step shows more than the broken rule.
    pub(super) fix: &'static str,
}

impl Deviation {
    pub(super) fn new(harm: Harm, event: EventId, title: String, affects: impl Into<Vec<Object>>) -> Self {
        Deviation {
            harm,
            event,
            title,
            affects: affects.into(),
            witnesses: Vec::new(),
            indexes: Vec::new(),
            misread: None,
            fix: "",
        }
    }

    /// Adds log indexes that it concerns.
    pub(super) fn at(mut self, indexes: impl IntoIterator<Item = u64>) -> Self {
        self.indexes.extend(indexes);
        self
    }

    pub(super) fn misreading(self, index: u64) -> Self {
        Deviation { misread: Some(index), ..self.at([index]) }
    }

    /// Adds `fix` if the trace shows its premise.
    pub(super) fn advising(self, is_shown: bool, fix: &'static str) -> Self {
        if is_shown { Deviation { fix, ..self } } else { self }
    }

    pub(super) fn with(mut self, event: EventId, text: String) -> Self {
        self.witnesses.push(Witness::new(event, text));
        self
    }
}

pub(super) struct Rule {
    pub(super) check: fn(&Context<'_, '_>, &Step<'_>) -> Option<Deviation>,
    /// Whether it can report [`Harm::Proven`]. The other rules are skipped in tests that pass.
    pub(super) can_prove: bool,
    /// Whether its deviation rests on a peer's role.
    pub(super) needs_role: bool,
}

impl Rule {
    const fn of_role(self) -> Rule {
        Rule { needs_role: true, ..self }
    }
}

const fn rule(check: fn(&Context<'_, '_>, &Step<'_>) -> Option<Deviation>) -> Rule {
    Rule { check, can_prove: false, needs_role: false }
}

const fn safety(check: fn(&Context<'_, '_>, &Step<'_>) -> Option<Deviation>) -> Rule {
    Rule { check, can_prove: true, needs_role: false }
}

pub(super) const RULES: &[Rule] = &[
    // A request must be right before its handler can be blamed.
    safety(requests::sent_without_leading).of_role(),
    rule(requests::sent_without_campaigning).of_role(),
    rule(requests::next_index_kept).of_role(),
    rule(requests::next_index_beyond_log),
    rule(requests::wrong_previous_entry),
    safety(requests::entries_of_other_index),
    rule(requests::entries_not_in_log),
    safety(requests::entries_overwritten),
    rule(requests::wrong_leader_commit),
    rule(requests::wrong_last_entry),
    rule(requests::wrong_snapshot),
    // All servers.
    rule(roles::stale_request_accepted),
    safety(roles::higher_term_not_adopted),
    rule(roles::role_kept_in_higher_term).of_role(),
    rule(roles::wrong_reply_term),
    rule(requests::reply_changed),
    // AppendEntries.
    safety(appends::commit_before_check),
    rule(appends::mismatch_accepted),
    rule(appends::match_rejected),
    rule(appends::matching_entries_removed),
    safety(appends::entries_not_stored),
    safety(appends::entries_misplaced),
    rule(appends::commit_beyond_leader),
    // InstallSnapshot.
    rule(appends::snapshot_misplaced),
    // RequestVote.
    rule(roles::vote_not_remembered),
    rule(votes::vote_without_candidate),
    // Candidates.
    rule(roles::own_vote_given_away).of_role(),
    safety(roles::campaign_before_persist),
    rule(roles::candidate_ignores_leader).of_role(),
    // Leaders.
    safety(roles::entry_without_leading).of_role(),
    rule(roles::leader_campaigns).of_role(),
    rule(roles::leader_steps_down).of_role(),
];
