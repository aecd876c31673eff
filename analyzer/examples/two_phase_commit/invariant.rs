//! An example of a user-defined invariant, which is checked on the trace of a two-phase commit.

use std::collections::HashMap;

use peerscope_analyzer::model::Trace;
use peerscope_analyzer::report::custom::{Invariant, Violation};

/// No peer commits a transaction that a participant voted against.
pub(crate) fn commit_despite_no_vote(trace: &Trace) -> Invariant {
    let events = |kind, flag, value| {
        let events = trace.events().filter(move |event| event.kind_name() == kind && event.field(flag) == Some(value));
        events.filter_map(|event| Some((event.field::<u64>("txn")?, event.id())))
    };
    let no_votes: HashMap<_, _> = events("2pc.vote", "yes", false).collect();
    let mut invariant = Invariant::new("commit-despite-no-vote");
    invariant.fix = "commit only after every participant has voted yes".into();
    for (txn, commit) in events("2pc.decide", "commit", true) {
        if let Some(&vote) = no_votes.get(&txn) {
            let violation = Violation::new(format!("transaction {txn} commits although a participant voted no"));
            invariant.violations.push(violation.witness(vote, "votes no").witness(commit, "commits"));
        }
    }
    invariant
}
