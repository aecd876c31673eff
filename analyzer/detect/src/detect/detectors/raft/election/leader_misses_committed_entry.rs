//! The `leader-misses-committed-entry` detector: reports a Raft leader whose log lacks an entry that was committed in
//! an earlier term. This violates Leader Completeness.
//!
//! Only the highest index committed in earlier terms is checked. By Raft's Log Matching property, a log with that entry
//! also has all earlier ones. It does not matter whether the leader could have known of the commit.

use peerscope_format::vocabulary::Kind;

use crate::describe;
use crate::describe::Words;
use crate::describe::raft::{committing, name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::inferred_roles;
use crate::detect::detectors::raft::protocol::{self, Unsure};
use crate::facts::raft::histories::{Commitment, committed_log};
use crate::facts::raft::rounds::Request;
use crate::facts::raft::rounds::message::Arguments;
use crate::facts::raft::steps::last_input;
use crate::facts::{Claim, Entry, Facts, Slot};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "leader-misses-committed-entry",
    summary: "a leader lacks an entry that was committed in an earlier term",
    explain: Explain {
        what_it_is: "\
An entry is committed, and the leader of a later term lacks it or has a different entry at that index. This violates \
Leader Completeness (section 5.4): a majority stores each committed entry, and voters reject candidates whose logs \
are less up-to-date.",
        why_it_matters: "\
Followers delete entries that conflict with the leader's log. A command that was acknowledged to a client is about to \
be lost, even on peers that have applied it.",
        example: "  term 1: peer 0 commits entry 7, which it and peer 1 have
  term 2: peer 2, whose log ends at index 4, is elected with the vote of peer 1",
        how_to_fix: "\
Check how the leader was elected and how the entry was committed. Common causes are a vote for a stale log (section \
5.4.1), votes counted from another term, an entry acknowledged before it was persisted, and an entry of an earlier \
term committed by counting replicas (section 5.4.2). The voting can also be right, and a restart have lost a log \
whose file or directory was not synced.",
        trace: include_str!("examples/leader_misses_committed_entry.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Logs, Need::Advances],
    judges_by: &[Kind::Role, Kind::Commit, Kind::LogAppend, Kind::LogTruncate, Kind::Snapshot],
    thresholds: &[],
    idle: |facts| {
        if facts.logs().is_empty() {
            return Some("no peer appends an entry");
        }
        facts.steps().is_empty().then_some("no peer commits an entry").or_else(|| protocol::no_leaders(facts))
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let gaps = protocol::log_gaps(facts, &[Kind::Role, Kind::Commit]);
    if facts.logs().is_empty() || facts.steps().is_empty() {
        return Outcome::new(Vec::new(), gaps);
    }
    let commitments = facts.commitments();
    let claims = facts.roles().claims().iter().filter(|claim| !facts.trace().event(claim.event).restored());
    let mut unsure = Unsure::default();
    let findings = claims
        .filter_map(|claim| evaluate(facts, claim, commitments.before(claim.peer, claim.term)?, &mut unsure))
        .collect();
    let mut outcome = Outcome::new(findings, gaps);
    outcome.gaps.extend(unsure.gaps(facts));
    outcome
}

fn evaluate(facts: &Facts<'_>, claim: &Claim, committed: &Commitment, unsure: &mut Unsure) -> Option<Finding> {
    let Some(log) = facts.logs().at(claim.peer, claim.event) else {
        unsure.unknown.push(claim.peer);
        return None;
    };
    let index = committed.at.index;
    let of_committer = committed_log(facts, committed.peer, committed.at);
    let entry = of_committer.and_then(|log| log.slot(index).entry());
    let instead = match (log.slot(index), entry) {
        (Slot::Absent, _) => None,
        (Slot::Entry(has), Some(entry)) if has.differs(&entry) => Some(has),
        (Slot::Entry(_), Some(_)) => return None,
        (Slot::Unknown, _) if log.is_compacted(facts, index) => return None,
        (Slot::Unknown, _) => {
            unsure.unknown.push(claim.peer);
            return None;
        }
        (Slot::Entry(_), None) => {
            unsure.unknown.push(committed.peer);
            return None;
        }
    };
    if entry.is_some_and(|entry| !facts.logs().is_settled(facts, &entry, committed.at.event)) {
        unsure.unordered.push(committed.peer);
        return None;
    }
    // A follower that fails to adopt its leader's term commits in a later term than the one that it records.
    let request = last_input(facts, committed.at.event).map(|input| Arguments::default().with(input));
    let requested = request.filter(|it| it.request() == Some(Request::Append)).and_then(|it| it.term);
    if requested.max(entry.and_then(|entry| entry.term)) >= Some(claim.term) {
        return None;
    }
    // If the leader never has the entry at any time, the order of events does not matter.
    let never = entry.is_some_and(|entry| facts.logs().copies(&entry).all(|copy| copy.peer != claim.peer));
    if !never && !log.is_ordered(facts, claim.event) {
        unsure.unordered.push(claim.peer);
        return None;
    }
    Some(report(facts, claim, committed, entry, instead))
}

fn report(
    facts: &Facts<'_>,
    claim: &Claim,
    committed: &Commitment,
    entry: Option<Entry>,
    instead: Option<Entry>,
) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let (leader, committer) = (words.peer(claim.peer), words.peer(committed.peer));
    let what = entry.as_ref().map_or_else(|| format!("entry {}", committed.at.index), name);
    let before = describe::in_term(trace.event(committed.at.event).term());
    let has = instead.as_ref().map_or_else(String::new, |instead| format!(": it has {}", name(instead)));
    let title = format!("{leader} leads term {} without {what}, which {committer} committed{before}{has}", claim.term);
    let mut finding = Finding::new(Class::Happened, Nature::Violation, claim.event, title, "");
    finding.indexes = vec![committed.at.index];
    for entry in entry.iter().chain(&instead) {
        finding.witness(entry.event, writing(words, entry));
    }
    finding.witness(committed.at.event, committing(facts, committed.peer, committed.at));
    finding.witness(claim.event, describe::raft::change_text(trace, claim.event));
    finding.order_witnesses();
    finding.peers = vec![claim.peer, committed.peer];
    finding.term = Some(claim.term);
    let scope = trace.peers().scope(claim.peer);
    finding.affects = vec![Object::History(scope)];
    finding.affected_by =
        vec![(Object::History(scope), claim.event), (Object::Election(scope, claim.term), claim.event)];
    finding.affected_by.push((Object::History(scope), committed.at.event));
    inferred_roles::weaken(facts, finding)
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 0 commits its second entry in term 1. Peer 1, whose log is `entries`, then leads `term`.
    fn leads(entries: &str, term: u32, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1,"digest":"a"}},{{"term":1,"digest":"b"}}],"src":"raft.rs:90"}}
            {{"ts":2,"peer":1,"term":0,"kind":"role","role":"follower"}}
            {{"ts":3,"peer":0,"term":1,"kind":"commit","index":2,"src":"raft.rs:95"}}
            {{"ts":4,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{entries}],"src":"raft.rs:91"}}
            {{"ts":5,"peer":1,"term":{term},"kind":"role","role":"leader","src":"raft.rs:65"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_leader_whose_log_ends_before_the_committed_entry() {
        leads(
            r#"{"term":1,"digest":"a"}"#,
            2,
            "error leader-misses-committed-entry: peer 1 leads term 2 without entry 2 of term 1, which peer 0 committed in term 1
               raft.rs:90 peer 0 appends entry 2 of term 1
               raft.rs:95 peer 0 commits up to index 2 in term 1
               raft.rs:65 peer 1 becomes leader in term 2",
        );
    }

    #[test]
    fn a_follower_that_keeps_an_old_term_does_not_date_the_commit() {
        let trace = crate::testing::trace_from_jsonl(
            r#"{"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":2,"peer":0,"term":2,"kind":"role","role":"leader"}
            {"ts":3,"peer":0,"term":2,"kind":"log.append","first":2,"entries":[{"term":2}]}
            {"ts":4,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":2}]}
            {"ts":5,"peer":1,"term":1,"kind":"commit","index":2}"#,
        );
        let found = crate::test_support::fixture::detect_all(&trace, &[]).findings;
        assert!(found.iter().all(|it| it.detector != super::DETECTOR.name));
    }

    #[test]
    fn a_leader_that_has_another_entry_there() {
        leads(
            r#"{"term":1,"digest":"a"},{"term":2,"digest":"c"}"#,
            3,
            "error leader-misses-committed-entry: peer 1 leads term 3 without entry 2 of term 1, which peer 0 committed in term 1: it has entry 2 of term 2
               raft.rs:90 peer 0 appends entry 2 of term 1
               raft.rs:95 peer 0 commits up to index 2 in term 1
               raft.rs:91 peer 1 appends entry 2 of term 2
               raft.rs:65 peer 1 becomes leader in term 3",
        );
    }

    #[test]
    fn a_leader_with_the_entry_or_of_an_earlier_term_is_fine() {
        leads(
            r#"{"term":1,"digest":"a"},{"term":1,"digest":"b"},{"term":1}"#,
            2,
            "clean leader-misses-committed-entry",
        );
        leads(r#"{"term":1,"digest":"a"},{"digest":"b"}"#, 2, "clean leader-misses-committed-entry");
        leads(r#"{"term":1,"digest":"a"}"#, 1, "clean leader-misses-committed-entry");
    }

    #[test]
    fn a_snapshot_has_all_that_it_covers() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":2,"peer":1,"term":0,"kind":"role","role":"follower"}
            {"ts":3,"peer":0,"term":1,"kind":"commit","index":2}
            {"ts":4,"peer":1,"term":1,"kind":"snapshot","how":"installed","last_index":5,"last_term":1}
            {"ts":4,"peer":1,"term":1,"kind":"log.append","first":6,"entries":[{"term":1}]}
            {"ts":5,"peer":1,"term":2,"kind":"role","role":"leader"}

            clean leader-misses-committed-entry
            "#,
        );
    }

    #[test]
    fn a_restart_that_reads_its_snapshot_back_has_its_log_as_well() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":2,"peer":0,"term":1,"kind":"commit","index":2}
            {"ts":3,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":4,"peer":1,"term":1,"kind":"persist","durable_term":1,"last_index":2}
            {"ts":5,"peer":1,"inc":1,"term":1,"kind":"peer.start","how":"restarted"}
            {"ts":6,"peer":1,"inc":1,"term":1,"kind":"snapshot","how":"installed","last_index":1,"last_term":1,"restored":true}
            {"ts":7,"peer":1,"inc":1,"term":2,"kind":"role","role":"leader"}

            clean leader-misses-committed-entry
            "#,
        );
    }

    #[test]
    fn a_log_from_before_the_trace_may_have_it() {
        check(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":3,"peer":0,"term":1,"kind":"commit","index":2}
            {"ts":5,"peer":1,"term":2,"kind":"role","role":"leader"}

            gap leader-misses-committed-entry: the trace is truncated; later events are unknown
            gap leader-misses-committed-entry: peer 1 never records `log.append` (1)
            "#,
        );
    }
}
