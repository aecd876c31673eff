//! The table of rules that the `invalid-step` detector applies to each step of a Raft peer, in the order of Figure 2 of
//! the Raft paper.
//!
//! A step that breaks several rules is reported for the most harmful one, or for the first on a tie. Rules that need
//! more than one step, or that have a detector of their own, are not in this table.

use super::context::Context;
use super::{appends, requests, roles, votes};
use crate::detect::finding::{Object, Witness};
use crate::facts::raft::steps::Step;
use crate::model::EventId;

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
    /// The index for which the peer has used a wrong term.
    pub(super) misread: Option<u64>,
}

impl Deviation {
    pub(super) fn new(harm: Harm, event: EventId, title: String, affects: impl Into<Vec<Object>>) -> Self {
        Deviation { harm, event, title, affects: affects.into(), witnesses: Vec::new(), misread: None }
    }

    pub(super) fn misreading(self, index: u64) -> Self {
        Deviation { misread: Some(index), ..self }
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
    /// What the step should have done.
    pub(super) fix: &'static str,
}

const fn rule(check: fn(&Context<'_, '_>, &Step<'_>) -> Option<Deviation>, fix: &'static str) -> Rule {
    Rule { check, can_prove: false, fix }
}

const fn safety(check: fn(&Context<'_, '_>, &Step<'_>) -> Option<Deviation>, fix: &'static str) -> Rule {
    Rule { check, can_prove: true, fix }
}

pub(super) const KEEP_NEXT_INDEX: &str = "keep nextIndex between matchIndex + 1 and the last log index + 1; compute it \
    from the request that the reply belongs to (Figure 2, Leaders)";

pub(super) const RULES: &[Rule] = &[
    // A request must be right before its handler can be blamed.
    safety(
        requests::sent_without_leading,
        "check the role and read currentTerm in the critical section that builds the request; send only as leader of that \
         term (Figure 2, Leaders)",
    ),
    rule(
        requests::sent_without_campaigning,
        "build the request in the critical section that increments currentTerm (Figure 2, Candidates)",
    ),
    rule(
        requests::next_index_kept,
        "after each election, set nextIndex to the last log index + 1 and matchIndex to 0 for every follower (Figure 2, State)",
    ),
    rule(requests::next_index_beyond_log, KEEP_NEXT_INDEX),
    rule(
        requests::wrong_previous_entry,
        "send prevLogIndex = nextIndex - 1, the term of that entry, and the entries after it; at the snapshot's last index, \
         use the snapshot's term, which must survive a restart (Figure 2, AppendEntries; section 7)",
    ),
    rule(
        requests::entries_not_in_log,
        "send a copy of the log from prevLogIndex + 1 to its end, and nothing else; in Go, append to a slice of length 0, \
         because make([]T, n) already has n zero entries (Figure 2, Leaders)",
    ),
    safety(
        requests::entries_overwritten,
        "copy the entries, and read currentTerm, in one critical section; in Go, a slice of the log changes when the log \
         is overwritten before the request is encoded (Figure 2, Leaders)",
    ),
    rule(requests::wrong_leader_commit, "send commitIndex as leaderCommit (Figure 2, AppendEntries)"),
    rule(
        requests::wrong_last_entry,
        "send the index and term of the last log entry, or of the snapshot if the log is empty (Figure 2, RequestVote; \
         section 7)",
    ),
    rule(
        requests::wrong_snapshot,
        "send the index and term of the last entry that the snapshot covers (Figure 13, Arguments)",
    ),
    // All servers.
    rule(
        roles::stale_request_accepted,
        "if term < currentTerm, reply false at once and change nothing (Figures 2 and 13, step 1 of each handler)",
    ),
    safety(
        roles::higher_term_not_adopted,
        "if a request has term > currentTerm, set currentTerm = term and convert to follower before any other check \
         (Figure 2, All Servers)",
    ),
    rule(
        roles::role_kept_in_higher_term,
        "convert to follower in the critical section that adopts a higher term, even if the request is then refused \
         (Figure 2, All Servers)",
    ),
    rule(roles::wrong_reply_term, "set term = currentTerm in every reply, on every path (Figure 2, Results)"),
    rule(
        requests::reply_changed,
        "use a new reply value for each call: decoding does not overwrite a field with false or 0",
    ),
    // AppendEntries.
    safety(
        appends::commit_before_check,
        "advance commitIndex only after the log has matched prevLogIndex and prevLogTerm, and the new entries are stored \
         (Figure 2, AppendEntries, steps 2 and 5)",
    ),
    rule(
        appends::mismatch_accepted,
        "reply false unless the log has an entry at prevLogIndex with prevLogTerm, also for a heartbeat (Figure 2, \
         AppendEntries, step 2)",
    ),
    rule(
        appends::match_rejected,
        "reply false only for a stale term or a mismatch at prevLogIndex; entries after that index are no reason to reject \
         (Figure 2, AppendEntries, steps 1 to 4)",
    ),
    rule(
        appends::matching_entries_removed,
        "delete entries only from the first one that conflicts with a new entry: requests can arrive out of order \
         (Figure 2, AppendEntries, step 3)",
    ),
    safety(
        appends::entries_not_stored,
        "reply true only once entry i of the request is at prevLogIndex + 1 + i; skip those that the snapshot covers, and \
         store the rest (Figure 2, AppendEntries, steps 3 and 4)",
    ),
    safety(
        appends::entries_misplaced,
        "store entry i of the request at prevLogIndex + 1 + i, unless the log or the snapshot has it; the leader must \
         send a copy of its entries from prevLogIndex + 1 (Figure 2, AppendEntries, steps 3 and 4)",
    ),
    rule(
        appends::commit_beyond_leader,
        "set commitIndex = min(leaderCommit, index of last new entry) (Figure 2, AppendEntries, step 5)",
    ),
    // InstallSnapshot.
    rule(
        appends::snapshot_misplaced,
        "set the snapshot's index to lastIncludedIndex, and keep later entries only if the log has that entry with \
         lastIncludedTerm; otherwise discard the whole log (Figure 13, steps 5 to 7)",
    ),
    // RequestVote.
    rule(roles::vote_not_remembered, "set votedFor = candidateId when granting a vote (Figure 2, RequestVote, step 2)"),
    rule(
        votes::vote_without_candidate,
        "on adopting a term, set votedFor to a value that names no peer, such as -1; 0 is the id of a peer (Figure 2, State)",
    ),
    // Candidates.
    rule(
        roles::own_vote_given_away,
        "set votedFor to the peer itself when it starts an election (Figure 2, Candidates)",
    ),
    safety(
        roles::campaign_before_persist,
        "persist currentTerm and votedFor before sending RequestVote (Figure 2, State)",
    ),
    rule(
        roles::candidate_ignores_leader,
        "on AppendEntries with term >= currentTerm, convert to follower (Figure 2, Candidates)",
    ),
    // Leaders.
    safety(
        roles::entry_without_leading,
        "check the role, read currentTerm and append the entry in one critical section (Figure 2, Leaders)",
    ),
    rule(
        roles::leader_campaigns,
        "ignore the election timeout while leading; check the role in the critical section that starts the election \
         (Figure 2, Followers and Candidates)",
    ),
    rule(
        roles::leader_steps_down,
        "a leader converts to follower only for a term greater than currentTerm (Figure 2, All Servers)",
    ),
];
