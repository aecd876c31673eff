//! The `snapshot-regression` detector: reports a snapshot that moves a Raft peer backwards.
//!
//! The peer either installs a snapshot older than what it has committed or applied, or compacts its log to an index
//! below its previous snapshot.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

use crate::describe::Words;
use crate::describe::raft::{committing, reaching};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::{indexes, origins};
use crate::detect::gaps;
use crate::facts::{Advance, Advanced, Facts, Mark};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "snapshot-regression",
    summary: "a peer installs a snapshot that is older than its commitIndex or lastApplied",
    explain: Explain {
        what_it_is: "\
A peer installs a snapshot whose lastIncludedIndex is below what it has committed or applied, or compacts its log to \
an index below its previous snapshot. A snapshot must only move a peer forward.",
        why_it_matters: "\
The state machine rolls back commands whose effects clients may have seen. The entries needed to replay them may \
already be compacted.",
        example: "  a leader sends peer 2 a snapshot up to entry 50; the network delays it
  peer 2 gets the entries from elsewhere, and applies up to 60
  the snapshot arrives, and peer 2 installs it",
        how_to_fix: "\
While holding the lock, ignore a snapshot unless lastIncludedIndex > commitIndex (implied by Figure 13, step 6). If \
the state machine is replaced later, check again at that point. After a restart, commitIndex must begin at the \
snapshot's last index.",
        trace: include_str!("examples/snapshot_regression.txt"),
    },
    needs: &[Need::Order, Need::Advances],
    judges_by: &[Kind::Snapshot, Kind::Commit, Kind::Apply, Kind::PeerStart],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::Snapshot])).then_some("no peer has a snapshot"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    indexes::check(facts, &[Kind::Snapshot], report, |advance| {
        let is_snapshot = matches!(advance.step, Advanced::Install | Advanced::Compact);
        let from = advance.from.filter(|from| is_snapshot && advance.to.index < from.index)?;
        // An entry is often applied outside the lock. Only its commit is then known to precede the snapshot.
        let committed = advance.committed.filter(|it| advance.step == Advanced::Install && advance.to.index < it.index);
        let ordered = [from].into_iter().chain(committed).find(|it| facts.precedes(it.event, advance.to.event));
        Some((ordered.unwrap_or(from), ordered.is_some()))
    })
}

fn report(facts: &Facts<'_>, advance: &Advance, from: Mark) -> Finding {
    let trace = facts.trace();
    let peer = Words(trace).peer(advance.peer);
    let recorded = |event: EventId, index: u64| match trace.event(event).kind() {
        Some(Kind::Commit) => committing(facts, advance.peer, Mark { index, event }),
        _ => reaching(Words(trace), advance.peer, Mark { index, event }),
    };
    let had = if advance.step == Advanced::Compact { "its last snapshot reached" } else { "it had already reached" };
    let title = format!("{}, although {had} entry {}", recorded(advance.to.event, advance.to.index), from.index);
    let mut finding = Finding::new(Class::Happened, Nature::Violation, advance.to.event, title, "");
    finding.indexes = vec![advance.to.index, from.index];
    finding.witness(from.event, recorded(from.event, from.index));
    finding.witness(advance.to.event, recorded(advance.to.event, advance.to.index));
    // The log may be replaced on one line, and the index moved back on another.
    let next = trace.next_in_line(advance.to.event).map(|event| trace.event(event));
    if let Some(commit) =
        next.filter(|it| it.kind() == Some(Kind::Commit) && it.field("index") == Some(advance.to.index))
    {
        finding.witness(commit.id(), format!("{peer} sets commitIndex to {}", advance.to.index));
    }
    finding.affects = vec![Object::Progress(advance.peer)];
    // An applier only forwards the snapshot that another task has queued.
    if next.is_some_and(|it| it.kind() == Some(Kind::Commit) && it.restored()) {
        let mut moved = finding.clone();
        origins::blame_rewind(facts, &mut moved, advance.to.event, advance.to.index);
        if trace.event(moved.key_event).task() != trace.event(advance.to.event).task() {
            return moved;
        }
    }
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    #[test]
    fn a_commit_shows_the_order_if_the_apply_is_concurrent() {
        let trace = crate::testing::trace_from_jsonl(
            r#"{"ts":1,"peer":0,"task":1,"term":1,"kind":"commit","index":4}
            {"ts":2,"peer":0,"task":2,"term":1,"kind":"apply","index":4}
            {"ts":3,"peer":0,"task":1,"term":1,"kind":"snapshot","last_index":2,"how":"installed"}"#,
        );
        assert_eq!(super::run(&super::Facts::new(&trace, &[]), &super::Thresholds::default()).findings.len(), 1);
    }

    /// Peer 2 applies entry 60, and then records a snapshot up to `last_index`.
    fn snapshot(how: &str, last_index: u32, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":2,"term":2,"kind":"apply","index":60,"src":"raft.rs:99"}}
            {{"ts":2,"peer":2,"term":2,"kind":"snapshot","how":"taken","last_index":55,"last_term":1,"src":"raft.rs:110"}}
            {{"ts":3,"peer":2,"term":2,"kind":"snapshot","how":"{how}","last_index":{last_index},"last_term":1,"src":"raft.rs:120"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_snapshot_from_the_past() {
        snapshot(
            "installed",
            50,
            "error snapshot-regression: peer 2 installs a snapshot up to entry 50, although it had already reached entry 60
               raft.rs:99 peer 2 applies entry 60
               raft.rs:120 peer 2 installs a snapshot up to entry 50",
        );
        snapshot(
            "taken",
            50,
            "error snapshot-regression: peer 2 takes a snapshot up to entry 50, although its last snapshot reached entry 55
               raft.rs:110 peer 2 takes a snapshot up to entry 55
               raft.rs:120 peer 2 takes a snapshot up to entry 50",
        );
    }

    #[test]
    fn the_line_that_moves_the_commit_index_back_is_shown() {
        check_ended(
            r#"
            {"ts":1,"peer":2,"term":2,"kind":"commit","index":60,"src":"raft.rs:99"}
            {"ts":3,"peer":2,"term":2,"kind":"snapshot","how":"installed","last_index":50,"last_term":1,"src":"raft.rs:120"}
            {"ts":4,"peer":2,"term":2,"kind":"commit","index":50,"src":"raft.rs:128"}

            error snapshot-regression: peer 2 installs a snapshot up to entry 50, although it had already reached entry 60
              raft.rs:99 peer 2 commits up to index 60 in term 2
              raft.rs:120 peer 2 installs a snapshot up to entry 50
              raft.rs:128 peer 2 sets commitIndex to 50
            "#,
        );
    }

    #[test]
    fn a_snapshot_takes_a_peer_forward_and_its_own_may_lag_behind() {
        snapshot("installed", 61, "clean snapshot-regression");
        snapshot("installed", 60, "clean snapshot-regression");
        snapshot("taken", 58, "clean snapshot-regression");
    }

    #[test]
    fn a_truncated_trace_is_a_gap() {
        check(
            r#"
            {"ts":3,"peer":2,"term":2,"kind":"snapshot","how":"installed","last_index":7}

            gap snapshot-regression: the trace is truncated; later events are unknown
            "#,
        );
    }
}
