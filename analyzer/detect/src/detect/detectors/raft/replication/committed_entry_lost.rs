//! The `committed-entry-lost` detector: reports a Raft peer that removes or overwrites a committed entry, and two peers
//! that commit different entries at one index.
//!
//! A log may be truncated and rewritten within one step, so it is examined only when the peer moves on to something
//! else. A restart that restores fewer entries than were committed is not reported, because other peers may still have
//! them.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::PeerId;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::describe::raft::{committing, name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::origins::fix_in_snapshot;
use crate::detect::detectors::raft::protocol::{self, Unsure};
use crate::facts::raft::histories::{Commitment, Commitments, Run, committed_log, first_lost, runs};
use crate::facts::{Entry, Facts, Log, Mark, Slot};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "committed-entry-lost",
    summary: "a committed entry is removed or replaced, or two peers commit different ones",
    explain: Explain {
        what_it_is: "\
A peer removes or overwrites an entry at or below its commitIndex, or two peers commit different entries at the same \
index. Only uncommitted entries may be replaced (section 5.3, Figure 3).",
        why_it_matters: "\
A command that was acknowledged to a client is lost. Peers that applied it diverge permanently from those that did \
not.",
        example: "\
A delayed AppendEntries:
  peer 1 has entries 1 to 9, and knows that 8 are committed
  the delayed request carries entries 4 and 5, which peer 1 has; its handler truncates the log after index 5",
        how_to_fix: "\
Truncate the log only from the first conflicting entry (Figure 2, AppendEntries, step 3), and never at or below \
commitIndex. If two peers committed different entries, check the elections in between for a vote for a stale log or \
a leader without a majority. Other causes are an entry that was committed before a majority stored it, and a log \
that a restart has lost.",
        trace: include_str!("examples/committed_entry_lost.txt"),
    },
    needs: &[Need::Order, Need::Logs, Need::Advances],
    judges_by: &[Kind::Commit, Kind::LogAppend, Kind::LogTruncate],
    thresholds: &[],
    idle: |facts| {
        if facts.logs().is_empty() {
            return Some("no peer appends an entry");
        }
        facts.steps().is_empty().then_some("no peer commits an entry")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let gaps = protocol::log_gaps(facts, &[Kind::Commit]);
    if facts.logs().is_empty() || facts.steps().is_empty() {
        return Outcome::new(Vec::new(), gaps);
    }
    let commitments = facts.commitments();
    let committed = |peer, event| commitments.of_peer(peer, event);
    let rewrites = facts.logs().rewrites().iter().copied();
    let of_committed = rewrites
        .filter(|rewrite| committed(rewrite.peer, rewrite.event).is_some_and(|mark| rewrite.from <= mark.index));
    let runs = runs(facts, of_committed);
    let mut unsure = Unsure::default();
    let mut findings: Vec<_> =
        runs.iter().filter_map(|run| removed(facts, run, committed(run.peer, run.first)?, &mut unsure)).collect();
    findings.extend(contradictions(facts, commitments, &mut unsure));
    let mut outcome = Outcome::new(findings, gaps);
    outcome.gaps.extend(unsure.gaps(facts));
    outcome
}

/// Reports an entry that the peer removed or overwrote although it knew the entry was committed.
fn removed(facts: &Facts<'_>, run: &Run, committed: Mark, unsure: &mut Unsure) -> Option<Finding> {
    let (before, after) = (facts.logs().before(run.peer, run.first)?, facts.logs().at(run.peer, run.last)?);
    let (had, has) = first_lost(&before, &after, run.from, committed.index)?;
    // The commit may be about the entry that replaces this one, or about one that a crash lost before it was saved.
    let meant = committed_log(facts, run.peer, committed).map_or(Slot::Unknown, |log| log.slot(had.index));
    let life = |event| facts.trace().event(event).incarnation();
    if meant.entry().map_or(life(committed.event) < life(run.first), |meant| meant.differs(&had)) {
        return None;
    }
    if !facts.precedes(committed.event, run.first) {
        unsure.unordered.push(run.peer);
        return None;
    }
    let trace = facts.trace();
    let words = Words(trace);
    let peer = words.peer(run.peer);
    let (title, lost) = match &has {
        Some(has) => (
            format!("{peer} overwrites {}, which it had committed, with {}", name(&had), name(has)),
            (has.event, format!("{peer} overwrites it with {}", name(has))),
        ),
        None => (
            format!("{peer} removes {}, which it had committed, from its log", name(&had)),
            (run.first, format!("{peer} removes {}", name(&had))),
        ),
    };
    let fix = fix_in_snapshot(facts, run).unwrap_or_default();
    let mut finding = Finding::new(Class::Happened, Nature::Violation, run.first, title, fix);
    finding.indexes = vec![had.index];
    finding.witness(had.event, writing(words, &had));
    finding.witness(committed.event, committing(facts, run.peer, committed));
    finding.witness(lost.0, lost.1);
    finish(facts, &mut finding, vec![run.peer]);
    Some(finding)
}

fn finish(facts: &Facts<'_>, finding: &mut Finding, peers: Vec<PeerId>) {
    let trace = facts.trace();
    finding.order_witnesses();
    finding.term = trace.event(finding.key_event).term();
    let scope = trace.peers().scope(peers[0]);
    finding.peers = peers;
    finding.affects = vec![Object::History(scope)];
    finding.affected_by = vec![(Object::History(scope), finding.key_event)];
}

/// Finds pairs of peers that committed different entries. Each commit is compared with the highest one so far in its
/// cluster, at the lower of the two indexes. By Log Matching, logs that agree there also agree before it.
fn contradictions(facts: &Facts<'_>, commitments: &Commitments, unsure: &mut Unsure) -> Vec<Finding> {
    // For each cluster: the highest commit so far, with the peer's log at that moment.
    let mut farthest: FxHashMap<u32, (Commitment, Option<Log<'_>>)> = FxHashMap::default();
    let mut found: BTreeMap<(PeerId, PeerId), (Finding, usize)> = BTreeMap::new();
    for commitment in &commitments.all {
        let log = committed_log(facts, commitment.peer, commitment.at);
        let index = commitment.at.index;
        if log.is_none_or(|log| log.slot(index) == Slot::Unknown && !log.is_compacted(facts, index)) {
            unsure.unknown.push(commitment.peer);
        }
        let Some((first, log_of_first)) = farthest.get_mut(&commitments.cluster(commitment.peer)) else {
            farthest.insert(commitments.cluster(commitment.peer), (*commitment, log));
            continue;
        };
        let index = first.at.index.min(commitment.at.index);
        let entry = |log: &Option<Log<'_>>| log.as_ref()?.slot(index).entry();
        if let Some((one, other)) = entry(log_of_first).zip(entry(&log))
            && one.differs(&other)
        {
            let known = [(&one, &*first), (&other, commitment)];
            if let Some((entry, _)) =
                known.into_iter().find(|(entry, of)| !facts.logs().is_settled(facts, entry, of.at.event))
            {
                unsure.unordered.push(entry.peer);
                continue;
            }
            let pair = (first.peer.min(commitment.peer), first.peer.max(commitment.peer));
            found
                .entry(pair)
                .and_modify(|(_, count)| *count += 1)
                .or_insert_with(|| (contradiction(facts, [first, commitment], [&one, &other]), 1));
        } else if first.at.index < commitment.at.index {
            (*first, *log_of_first) = (*commitment, log);
        }
    }
    found.into_values().map(|(finding, count)| Finding { count, ..finding }).collect()
}

fn contradiction(facts: &Facts<'_>, [first, second]: [&Commitment; 2], [one, other]: [&Entry; 2]) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let title = if first.peer == second.peer {
        format!("{} commits {} after committing a different entry at that index", words.peer(first.peer), name(other))
    } else {
        let contents = if one.term == other.term { " with a different command" } else { "" };
        let committed = format!("{} commits {}{contents}", words.peer(second.peer), name(other));
        format!("{committed}, where {} committed {}", words.peer(first.peer), name(one))
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, second.at.event, title, "");
    finding.indexes = vec![other.index];
    for entry in [one, other] {
        finding.witness(entry.event, writing(words, entry));
    }
    for commitment in [first, second] {
        finding.witness(commitment.at.event, committing(facts, commitment.peer, commitment.at));
    }
    finish(facts, &mut finding, vec![first.peer, second.peer]);
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 1 has four entries and has committed three. It then runs `does`, and replies.
    fn follower(does: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}},{{"term":1}},{{"term":1}},{{"term":1}}],"src":"raft.rs:90"}}
            {{"ts":2,"peer":1,"term":1,"kind":"commit","index":3,"src":"raft.rs:95"}}
            {does}
            {{"ts":80,"peer":1,"term":2,"kind":"rpc.reply","rpc":1}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_delayed_request_truncates_committed_entries() {
        follower(
            r#"
            {"ts":3,"peer":1,"term":2,"kind":"log.truncate","from":2,"src":"raft.rs:71"}
            {"ts":4,"peer":1,"term":2,"kind":"log.append","first":2,"entries":[{"term":1}],"src":"raft.rs:72"}"#,
            "error committed-entry-lost: peer 1 removes entry 3 of term 1, which it had committed, from its log
               raft.rs:90 peer 1 appends entry 3 of term 1
               raft.rs:95 peer 1 commits up to index 3 in term 1
               raft.rs:71 peer 1 removes entry 3 of term 1",
        );
    }

    #[test]
    fn a_committed_entry_is_overwritten() {
        follower(
            r#"{"ts":4,"peer":1,"term":2,"kind":"log.append","first":3,"entries":[{"term":2}],"src":"raft.rs:72"}"#,
            "error committed-entry-lost: peer 1 overwrites entry 3 of term 1, which it had committed, with entry 3 of term 2
               raft.rs:90 peer 1 appends entry 3 of term 1
               raft.rs:95 peer 1 commits up to index 3 in term 1
               raft.rs:72 peer 1 overwrites it with entry 3 of term 2",
        );
    }

    #[test]
    fn uncommitted_entries_may_be_removed_and_committed_ones_rewritten() {
        follower(r#"{"ts":3,"peer":1,"term":2,"kind":"log.truncate","from":4}"#, "clean committed-entry-lost");
        follower(
            r#"
            {"ts":3,"peer":1,"term":2,"kind":"log.truncate","from":2}
            {"ts":4,"peer":1,"term":2,"kind":"log.append","first":2,"entries":[{"term":1}]}
            {"ts":5,"peer":1,"term":2,"kind":"log.append","first":3,"entries":[{"term":1},{"term":2}]}"#,
            "clean committed-entry-lost",
        );
    }

    #[test]
    fn a_restart_may_bring_back_less() {
        follower(
            r#"
            {"ts":3,"peer":1,"inc":1,"term":1,"kind":"peer.start","how":"restarted"}
            {"ts":4,"peer":1,"inc":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}],"restored":true}
            {"ts":5,"peer":1,"inc":1,"term":2,"kind":"log.append","first":2,"entries":[{"term":1},{"term":1}]}"#,
            "clean committed-entry-lost",
        );
    }

    #[test]
    fn two_peers_commit_different_entries() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}],"src":"raft.rs:90"}
            {"ts":2,"peer":0,"term":1,"kind":"commit","index":2,"src":"raft.rs:95"}
            {"ts":3,"peer":1,"term":2,"kind":"log.append","first":1,"entries":[{"term":1},{"term":2},{"term":2}],"src":"raft.rs:90"}
            {"ts":4,"peer":1,"term":2,"kind":"commit","index":1,"src":"raft.rs:95"}
            {"ts":5,"peer":1,"term":2,"kind":"commit","index":3,"src":"raft.rs:95"}

            error committed-entry-lost: peer 1 commits entry 2 of term 2, where peer 0 committed entry 2 of term 1
              raft.rs:90 peer 0 appends entry 2 of term 1
              raft.rs:95 peer 0 commits up to index 2 in term 1
              raft.rs:90 peer 1 appends entry 2 of term 2
              raft.rs:95 peer 1 commits up to index 3 in term 2
            "#,
        );
    }

    #[test]
    fn two_peers_that_record_no_term_commit_different_entries() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":2,"peer":0,"kind":"commit","index":1}
            {"ts":3,"peer":1,"term":2,"kind":"log.append","first":1,"entries":[{"term":2}]}
            {"ts":4,"peer":1,"kind":"commit","index":1}

            error committed-entry-lost: peer 1 commits entry 1 of term 2, where peer 0 committed entry 1 of term 1
              log.append peer 0 appends entry 1 of term 1
              commit peer 0 commits up to index 1
              log.append peer 1 appends entry 1 of term 2
              commit peer 1 commits up to index 1
            "#,
        );
    }

    #[test]
    fn a_log_truncated_at_the_end_of_the_trace_may_be_rewritten() {
        check(
            r#"
            {"ts":1,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":2,"peer":1,"term":1,"kind":"commit","index":2}
            {"ts":3,"peer":1,"term":1,"kind":"log.truncate","from":1}

            gap committed-entry-lost: the trace is truncated; later events are unknown
            "#,
        );
    }
}
