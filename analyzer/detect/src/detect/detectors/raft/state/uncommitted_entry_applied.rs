//! The `uncommitted-entry-applied` detector: reports a Raft peer that applies an entry, or includes it in a snapshot,
//! before it knows that the entry is committed.
//!
//! The bound is the highest commit index that the peer has recorded since it last started. Two habits of correct
//! programs are allowed for. Some advance the commit index as they apply, and record both in one step. Some record it
//! only as leader, or only as follower.

use std::cell::RefCell;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, LineId, PeerId};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::describe::raft::{committing, reaching};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::indexes;
use crate::detect::gaps;
use crate::facts::raft::steps::{HANDING_ON, last_of_step};
use crate::facts::{Advance, Advanced, Facts, Mark};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "uncommitted-entry-applied",
    summary: "a peer applies an entry, or takes a snapshot of it, before it is committed",
    explain: Explain {
        what_it_is: "\
A peer applies an entry above its commitIndex, or includes it in a snapshot. lastApplied must never exceed \
commitIndex (Figure 2, All Servers), and a snapshot covers only applied entries (section 7).",
        why_it_matters: "\
Another leader may still overwrite an uncommitted entry, but neither applying a command nor compacting the log can be \
undone.",
        example: "\
peer 0 leads, appends entry 2, and applies it at once, to respond to the client sooner
  before the entry is replicated, peer 1 is elected and overwrites it",
        how_to_fix: "\
Apply entries only while commitIndex > lastApplied (Figure 2, All Servers). Take snapshots up to lastApplied, not up \
to the end of the log (section 7).",
        trace: include_str!("examples/uncommitted_entry_applied.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Advances],
    judges_by: &[Kind::Commit, Kind::Apply, Kind::Snapshot],
    thresholds: &[],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::Commit]) {
            return Some("no peer commits an entry");
        }
        (!gaps::written(facts, &[Kind::Apply, Kind::Snapshot])).then_some("no peer applies an entry")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let commits = Commits::new(facts);
    indexes::check(facts, &[Kind::Commit, Kind::Apply], report, |advance| {
        let applies = matches!(advance.step, Advanced::Apply | Advanced::Compact);
        let committed = advance.committed.filter(|committed| applies && committed.index < advance.to.index)?;
        let is_early = commits.are_recorded(facts, advance) && !commits.come_in_step(facts, advance);
        is_early.then(|| (committed, commits.are_ordered(facts, advance, committed)))
    })
}

/// The commit indexes that peers record.
#[derive(Default)]
struct Commits {
    /// The peers that record commits as leader (`true`), or in another role (`false`).
    recorded: FxHashSet<(PeerId, bool)>,
    /// Each peer's commits, in trace order.
    marks: FxHashMap<PeerId, Vec<Mark>>,
    /// For each task: how far its last unfinished step has been scanned.
    unfinished: RefCell<FxHashMap<Option<LineId>, EventId>>,
}

impl Commits {
    fn new(facts: &Facts<'_>) -> Self {
        let mut commits = Commits::default();
        for advance in facts.steps().of(Advanced::Commit) {
            commits.recorded.insert((advance.peer, leads(facts, advance.to.event)));
            commits.marks.entry(advance.peer).or_default().push(advance.to);
        }
        commits
    }

    fn are_recorded(&self, facts: &Facts<'_>, advance: &Advance) -> bool {
        self.recorded.contains(&(advance.peer, leads(facts, advance.to.event)))
    }

    /// The first commit after `advance` that covers it, if it is near enough to be in the same step or concurrent.
    fn next(&self, advance: &Advance) -> Option<Mark> {
        const NEAR: usize = 1 << 12;
        let marks = self.marks.get(&advance.peer)?;
        let later = &marks[marks.partition_point(|mark| mark.event < advance.to.event)..];
        later.iter().take(NEAR).find(|mark| mark.index >= advance.to.index).copied()
    }

    /// Whether the peer records the entry's commit later in the same step, or might have if the trace had not ended.
    fn come_in_step(&self, facts: &Facts<'_>, advance: &Advance) -> bool {
        let (line, mut unfinished) = (facts.trace().event(advance.to.event).line(), self.unfinished.borrow_mut());
        if unfinished.get(&line) > Some(&advance.to.event) {
            return true;
        }
        let (last, is_over) = last_of_step(facts, advance.to.event, &[Kind::Commit], &HANDING_ON);
        unfinished.extend((!is_over).then_some((line, last)));
        !is_over || self.next(advance).is_some_and(|next| next.event <= last)
    }

    fn are_ordered(&self, facts: &Facts<'_>, advance: &Advance, committed: Mark) -> bool {
        facts.precedes(committed.event, advance.to.event)
            && self.next(advance).is_none_or(|next| facts.precedes(advance.to.event, next.event))
    }
}

fn leads(facts: &Facts<'_>, event: EventId) -> bool {
    facts.roles().leading_at(facts.trace().event(event)).is_some()
}

fn report(facts: &Facts<'_>, advance: &Advance, committed: Mark) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let peer = words.peer(advance.peer);
    let action = reaching(words, advance.peer, advance.to);
    let title = format!("{action} while commitIndex={}", committed.index);
    let mut finding = Finding::new(Class::Happened, Nature::Violation, advance.to.event, title, "");
    finding.indexes = vec![advance.to.index, committed.index];
    let before = match trace.event(committed.event).kind() {
        Some(Kind::Commit) => committing(facts, advance.peer, committed),
        Some(Kind::Snapshot) => reaching(words, advance.peer, committed),
        _ => format!("{peer} starts with commitIndex=0"),
    };
    finding.witness(committed.event, before);
    finding.witness(advance.to.event, action);
    finding.affects = vec![Object::History(trace.peers().scope(advance.peer)), Object::Progress(advance.peer)];
    finding.affected_by = vec![(Object::Progress(advance.peer), advance.to.event)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 0 commits and applies its first entry, and then runs `does`.
    fn then(does: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":1,"kind":"commit","index":1,"src":"raft.rs:95"}}
            {{"ts":2,"peer":0,"term":1,"kind":"apply","index":1}}
            {does}

            {verdict}
            "#
        ));
    }

    #[test]
    fn an_entry_is_applied_before_it_is_committed() {
        then(
            r#"{"ts":3,"peer":0,"term":1,"kind":"apply","index":2,"src":"raft.rs:9"}"#,
            "error uncommitted-entry-applied: peer 0 applies entry 2 while commitIndex=1
               raft.rs:95 peer 0 commits up to index 1 in term 1
               raft.rs:9 peer 0 applies entry 2",
        );
    }

    #[test]
    fn a_snapshot_includes_uncommitted_entries() {
        then(
            r#"{"ts":3,"peer":0,"term":1,"kind":"snapshot","how":"taken","last_index":2,"last_term":1,"src":"raft.rs:8"}"#,
            "error uncommitted-entry-applied: peer 0 takes a snapshot up to entry 2 while commitIndex=1
               raft.rs:95 peer 0 commits up to index 1 in term 1
               raft.rs:8 peer 0 takes a snapshot up to entry 2",
        );
    }

    #[test]
    fn recording_both_in_one_step_or_installing_a_snapshot_is_correct() {
        let clean = "clean uncommitted-entry-applied";
        then(
            r#"
            {"ts":3,"peer":0,"term":1,"kind":"apply","index":2}
            {"ts":4,"peer":0,"term":1,"kind":"commit","index":2}"#,
            clean,
        );
        then(
            r#"
            {"ts":3,"peer":0,"term":1,"kind":"snapshot","how":"installed","last_index":5,"last_term":1}
            {"ts":4,"peer":0,"term":1,"kind":"apply","index":5}"#,
            clean,
        );
        then(
            r#"
            {"ts":3,"peer":0,"inc":1,"term":1,"kind":"peer.start","how":"restarted"}
            {"ts":4,"peer":0,"inc":1,"term":1,"kind":"apply","index":2}"#,
            clean,
        );
    }

    #[test]
    fn a_follower_that_records_no_commits_is_not_checked_as_one() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":2,"peer":0,"term":1,"kind":"commit","index":1}
            {"ts":3,"peer":0,"term":2,"kind":"role","role":"follower"}
            {"ts":4,"peer":0,"term":2,"kind":"apply","index":2}

            clean uncommitted-entry-applied
            "#,
        );
    }

    #[test]
    fn where_the_trace_ends_the_commit_may_follow() {
        check(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"commit","index":1}
            {"ts":2,"peer":0,"term":1,"kind":"apply","index":2}

            gap uncommitted-entry-applied: the trace is truncated; later events are unknown
            "#,
        );
    }
}
