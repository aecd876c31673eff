//! The `commit-beyond-log` detector: reports a Raft follower that commits an index beyond the end of its log, or beyond
//! the entries that the leader's request has verified.
//!
//! Some programs record the commit before the entries that arrived with it, so the log is examined at the end of the
//! step. Leaders are not checked, because a leader may hold entries in memory that it has not yet written.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::PeerId;

use super::compared::{Uncompared, uncompared};
use crate::describe::Words;
use crate::describe::raft::{committing, name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::protocol::{self, Unsure};
use crate::facts::raft::steps::{HANDING_ON, last_of_step};
use crate::facts::{Advance, Advanced, Entry, Facts, Slot};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "commit-beyond-log",
    summary: "a follower advances commitIndex past its log or the entries that a request verified",
    explain: Explain {
        what_it_is: "\
A follower sets commitIndex to an index where it has no entry, or an entry that has not been matched against the \
current leader's log. It may commit only up to min(leaderCommit, index of last new entry) (Figure 2, AppendEntries, \
step 5).",
        why_it_matters: "\
The entry at that index counts as committed even if the leader will replace it. Applying up to commitIndex executes \
the wrong command or reads past the end of the log.",
        example: "\
peer 0 is leader with commitIndex = 5; peer 2 has 3 entries
  a heartbeat carries leaderCommit = 5, and peer 2 sets commitIndex = 5",
        how_to_fix: "\
Set commitIndex = min(leaderCommit, prevLogIndex + entries.len()), and never decrease it (Figure 2, AppendEntries, \
step 5). On a leader, check the values of matchIndex.",
        trace: include_str!("examples/commit_beyond_log.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Logs, Need::Advances, Need::Rpcs],
    judges_by: &[Kind::Commit, Kind::LogAppend, Kind::LogTruncate, Kind::Snapshot],
    thresholds: &[],
    idle: |facts| {
        if facts.logs().is_empty() {
            return Some("no peer appends an entry");
        }
        (!facts.coverage().writes(Kind::Commit)).then_some("no peer commits an entry")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut outcome = Outcome::new(Vec::new(), protocol::log_gaps(facts, &[Kind::Commit]));
    let mut unsure = Unsure::default();
    // For each peer: its first violation, its last entry at that time, and the number of violations.
    let mut found: BTreeMap<PeerId, (Advance, Option<Entry>, usize)> = BTreeMap::new();
    for advance in facts.steps().of(Advanced::Commit) {
        let (peer, event) = (advance.peer, advance.to.event);
        let lacks = |at| facts.logs().at(peer, at).filter(|log| log.slot(advance.to.index) == Slot::Absent);
        if lacks(event).is_none() || facts.roles().leading_at(facts.trace().event(event)).is_some() {
            continue;
        }
        let changes = [Kind::Commit, Kind::LogAppend, Kind::LogTruncate, Kind::Snapshot];
        let (last, is_over) = last_of_step(facts, event, &changes, &HANDING_ON);
        let Some(log) = lacks(last).filter(|_| is_over) else { continue };
        if log.is_ordered(facts, last) {
            found.entry(peer).and_modify(|(.., count)| *count += 1).or_insert((advance, log.reaches(), 1));
        } else {
            unsure.unordered.push(peer);
        }
    }
    outcome.findings =
        found.values().map(|(advance, last, count)| report(facts, advance, last.as_ref(), *count)).collect();
    let mut found: BTreeMap<(PeerId, bool), (Uncompared, usize)> = BTreeMap::new();
    for uncompared in uncompared(facts) {
        let peer = uncompared.commit.peer;
        if uncompared.is_ordered {
            found.entry((peer, matches_leader(facts, &uncompared))).or_insert((uncompared, 0)).1 += 1;
        } else {
            unsure.unordered.push(peer);
        }
    }
    outcome.findings.extend(found.values().map(|(uncompared, count)| report_uncompared(facts, uncompared, *count)));
    outcome.gaps.extend(unsure.gaps(facts));
    outcome
}

fn report(facts: &Facts<'_>, advance: &Advance, last: Option<&Entry>, count: usize) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let (peer, index) = (words.peer(advance.peer), advance.to.index);
    let end = last.map_or_else(|| "is empty".into(), |last| format!("ends with entry {}", last.index));
    let title = format!("{peer} commits up to index {index}, but its log {end}");
    let mut finding = Finding::new(Class::Happened, Nature::Violation, advance.to.event, title, "");
    finding.indexes = vec![index];
    if let Some(last) = last {
        finding.indexes.push(last.index);
        finding.witness(last.event, writing(words, last));
    }
    finish(facts, finding, advance, count)
}

fn report_uncompared(facts: &Facts<'_>, uncompared: &Uncompared, count: usize) -> Finding {
    let Uncompared { commit, entry, request, .. } = uncompared;
    let words = Words(facts.trace());
    let peer = words.peer(commit.peer);
    let compared = match request.index {
        0 => "no entry".to_owned(),
        last => format!("entries up to {last}"),
    };
    let title = format!("{peer} commits {}, but the leader's request verifies {compared}", name(entry));
    let fix = "limit commitIndex by prevLogIndex + entries.len() of the request (Figure 2, AppendEntries, step 5)";
    let mut finding = Finding::new(Class::Happened, Nature::Violation, commit.to.event, title, fix);
    finding.indexes = vec![entry.index];
    finding.witness(entry.event, writing(words, entry));
    finding.witness(request.event, format!("{peer} receives a request that verifies {compared}"));
    let mut finding = finish(facts, finding, commit, count);
    if matches_leader(facts, uncompared) {
        finding.downgrade();
    }
    finding
}

/// Whether the leader has the same entry, so that skipping the comparison did no harm.
fn matches_leader(facts: &Facts<'_>, Uncompared { commit, entry, .. }: &Uncompared) -> bool {
    let Some(term) = facts.trace().event(commit.to.event).term() else { return false };
    facts.logs().copies(entry).any(|copy| {
        let log = facts.roles().claim(copy.peer, term).and_then(|claim| facts.logs().at(copy.peer, claim));
        log.is_some_and(|log| log.slot(entry.index) == Slot::Entry(copy))
    })
}

fn finish(facts: &Facts<'_>, mut finding: Finding, advance: &Advance, count: usize) -> Finding {
    let trace = facts.trace();
    finding.witness(advance.to.event, committing(facts, advance.peer, advance.to));
    finding.order_witnesses();
    finding.count = count;
    finding.peers = vec![advance.peer];
    finding.term = trace.event(advance.to.event).term();
    let scope = trace.peers().scope(advance.peer);
    finding.affects = vec![Object::History(scope), Object::Progress(advance.peer)];
    finding.affected_by = vec![(Object::History(scope), advance.to.event)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 2 starts empty, appends one entry, commits index 2, and then runs `then`.
    fn commits(then: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":2,"term":0,"kind":"peer.start","how":"fresh"}}
            {{"ts":2,"peer":2,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}}],"src":"raft.rs:90"}}
            {{"ts":3,"peer":2,"term":1,"kind":"commit","index":2,"src":"raft.rs:95"}}
            {then}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_follower_takes_the_leaders_commit_index_as_it_is() {
        let error = "error commit-beyond-log: peer 2 commits up to index 2, but its log ends with entry 1
               raft.rs:90 peer 2 appends entry 1 of term 1
               raft.rs:95 peer 2 commits up to index 2 in term 1";
        commits("", error);
        commits(
            r#"
            {"ts":4,"peer":2,"term":1,"kind":"msg.recv","msg":1,"from":0}
            {"ts":5,"peer":2,"term":1,"kind":"log.append","first":2,"entries":[{"term":1}]}"#,
            error,
        );
    }

    #[test]
    fn entries_may_be_recorded_after_the_commit_that_came_with_them() {
        commits(
            r#"{"ts":4,"peer":2,"term":1,"kind":"log.append","first":2,"entries":[{"term":1}]}"#,
            "clean commit-beyond-log",
        );
    }

    /// Peer 2 has entry 1, and entry 2 from a deposed leader. The leader of term 2 sends a request with the fields in
    /// `compares`, and peer 2 commits both entries.
    fn commits_both(before: &str, compares: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":2,"term":0,"kind":"peer.start","how":"fresh"}}
            {{"ts":2,"peer":2,"task":3,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}},{{"term":1}}],"src":"raft.rs:90"}}
            {before}
            {{"ts":11,"peer":2,"task":3,"term":2,"kind":"rpc.recv","rpc":2,"from":0,"method":"AppendEntries",{compares},"src":"raft.rs:94"}}
            {{"ts":12,"peer":2,"task":3,"term":2,"kind":"commit","index":2,"src":"raft.rs:95"}}
            {{"ts":13,"peer":2,"task":3,"term":2,"kind":"rpc.reply","rpc":2,"success":true}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_follower_commits_what_the_leader_has_not_compared() {
        commits_both(
            "",
            r#""prev_index":0,"count":1"#,
            "error commit-beyond-log: peer 2 commits entry 2 of term 1, but the leader's request verifies entries up to 1
               raft.rs:90 peer 2 appends entry 2 of term 1
               raft.rs:94 peer 2 receives a request that verifies entries up to 1
               raft.rs:95 peer 2 commits up to index 2 in term 2",
        );
    }

    #[test]
    fn entries_verified_by_an_earlier_request_may_be_committed() {
        commits_both("", r#""prev_index":2,"count":0"#, "clean commit-beyond-log");
        let before = r#"
            {"ts":3,"peer":2,"task":3,"term":2,"kind":"rpc.recv","rpc":1,"from":0,"method":"AppendEntries","prev_index":2,"count":0}
            {"ts":4,"peer":2,"task":3,"term":2,"kind":"rpc.reply","rpc":1,"success":true}"#;
        commits_both(before, r#""prev_index":0,"count":1"#, "clean commit-beyond-log");
        let own = r#"{"ts":3,"peer":2,"task":3,"term":2,"kind":"log.append","first":3,"entries":[{"term":2}]}"#;
        commits_both(own, r#""prev_index":0,"count":1"#, "clean commit-beyond-log");
        // A heartbeat that names no entries relies on what earlier requests have verified.
        commits_both("", r#""leader_commit":2"#, "clean commit-beyond-log");
    }

    #[test]
    fn a_log_with_an_unknown_end_may_reach_the_commit_index() {
        check(
            r#"
            {"ts":2,"peer":2,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":3,"peer":2,"term":1,"kind":"commit","index":2}

            gap commit-beyond-log: the trace is truncated; later events are unknown
            "#,
        );
    }
}
