//! The `apply-repeated` detector: reports a Raft peer that applies a log entry twice, or after a later entry, without a
//! restart in between.

use std::cell::LazyCell;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::PeerId;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::describe::raft::reaching;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::{indexes, origins};
use crate::detect::gaps;
use crate::facts::{Advance, Advanced, Facts, Mark};
use crate::finding::{Class, Finding, Nature, Object, Outcome};
use crate::kinds::{Fix, FixKind};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "apply-repeated",
    summary: "a peer applies an entry again, or after a later one",
    explain: Explain {
        what_it_is: "\
Within one incarnation, a peer applies an entry that its state machine already contains, directly or through a \
snapshot. Replaying the log into a fresh state machine after a restart is correct.",
        why_it_matters: "\
A command that is not idempotent, such as an append, takes effect twice. The peer diverges from those that applied it \
once.",
        example: "\
Two threads apply, each with a copy of last_applied:
  thread A copies last_applied = 4, releases the lock, and applies entry 5
  thread B copies last_applied = 4 as well, and applies entry 5",
        how_to_fix: "\
Apply from one task, and increment lastApplied under the lock before delivering the entry (Figure 2, All Servers). \
When installing a snapshot, set lastApplied = lastIncludedIndex, and never decrease it.",
        trace: include_str!("examples/apply_repeated.txt"),
    },
    needs: &[Need::Order, Need::Advances],
    judges_by: &[Kind::Apply, Kind::Snapshot, Kind::PeerStart],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::Apply])).then_some("no peer applies an entry"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let first_applies = LazyCell::new(|| {
        let mut first = FxHashMap::default();
        facts
            .steps()
            .of(Advanced::Apply)
            .for_each(|apply| _ = first.entry(entry(facts, &apply)).or_insert(apply.to.event));
        first
    });
    let is_again = |advance: &Advance| first_applies[&entry(facts, advance)] < advance.to.event;
    let report = |facts: &Facts<'_>, advance: &Advance, from| report_repeat(facts, advance, from, is_again(advance));
    indexes::check(facts, &[Kind::Apply], report, |advance| {
        let from = advance.from.filter(|from| advance.step == Advanced::Apply && advance.to.index <= from.index)?;
        // Some programs number entries from 0, so the initial index of a `peer.start` is not a previous apply.
        let is_first = facts.trace().event(from.event).kind() == Some(Kind::PeerStart);
        (!is_first).then(|| (from, indexes::is_delivered_before(facts, from, advance.to)))
    })
}

/// The peer, incarnation and index of an apply.
fn entry(facts: &Facts<'_>, apply: &Advance) -> (PeerId, u64, u64) {
    (apply.peer, facts.trace().event(apply.to.event).incarnation(), apply.to.index)
}

fn report_repeat(facts: &Facts<'_>, advance: &Advance, from: Mark, is_again: bool) -> Finding {
    let trace = facts.trace();
    let (peer, index) = (Words(trace).peer(advance.peer), advance.to.index);
    let is_snapshot = trace.event(from.event).kind() == Some(Kind::Snapshot);
    let is_restart = is_snapshot && trace.event(from.event).restored();
    let before = reaching(Words(trace), advance.peer, from);
    let title = if is_snapshot {
        format!("{peer} applies entry {index}, which its snapshot already covers")
    } else {
        let after = if from.index == index { String::new() } else { format!(" after entry {}", from.index) };
        let again = if is_again { " again" } else { "" };
        format!("{peer} applies entry {index}{again}{after}")
    };
    let fix = if is_restart {
        origins::RESTORE_LAST_APPLIED.into()
    } else if is_snapshot || trace.event(from.event).restored() && !is_again {
        Fix::of(FixKind::DeliverInOrder)
    } else if !is_again && trace.event(from.event).task() != trace.event(advance.to.event).task() {
        "deliver all entries from one task: two tasks that send to the service can overtake each other".into()
    } else {
        Fix::default()
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, advance.to.event, title, fix);
    finding.indexes = vec![index, from.index];
    finding.witness(from.event, before);
    finding.witness(advance.to.event, format!("{peer} applies entry {index}"));
    finding.affected_by = vec![(Object::Progress(advance.peer), advance.to.event)];
    origins::blame_rewind(facts, &mut finding, advance.to.event, index.saturating_sub(1));
    if is_restart
        && finding.key_event == advance.to.event
        && let Some((write, applied)) = origins::restored_applied(facts, advance.to.event)
        && applied < index
    {
        origins::blame(facts, &mut finding, write, origins::RESTORE_LAST_APPLIED);
    }
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    #[test]
    fn two_goroutines_deliver_in_the_order_of_the_trace() {
        let trace = crate::testing::trace_from_jsonl(
            r#"{"peerscope":1,"meta":{"language":"go"}}
            {"ts":1,"peer":0,"task":1,"term":1,"kind":"apply","index":2}
            {"ts":2,"peer":0,"task":2,"term":1,"kind":"apply","index":1}"#,
        );
        assert_eq!(super::run(&super::Facts::new(&trace, &[]), &super::Thresholds::default()).findings.len(), 1);
    }

    /// Peer 0 applies entries 1 and 2, runs `between`, and applies entry `index`.
    fn then(between: &str, index: u32, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":1,"kind":"apply","index":1,"src":"raft.rs:9"}}
            {{"ts":2,"peer":0,"term":1,"kind":"apply","index":2,"src":"raft.rs:9"}}
            {between}
            {{"ts":9,"peer":0,"term":1,"kind":"apply","index":{index},"src":"raft.rs:9"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn an_entry_is_applied_twice() {
        then(
            "",
            2,
            "error apply-repeated: peer 0 applies entry 2 again
               raft.rs:9 peer 0 applies entry 2
               raft.rs:9 peer 0 applies entry 2",
        );
        then(
            r#"{"ts":3,"peer":0,"term":1,"kind":"snapshot","how":"installed","last_index":7,"src":"raft.rs:8"}"#,
            5,
            "error apply-repeated: peer 0 applies entry 5, which its snapshot already covers
               raft.rs:8 peer 0 installs a snapshot up to entry 7
               raft.rs:9 peer 0 applies entry 5",
        );
    }

    #[test]
    fn an_entry_that_comes_too_late() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"apply","index":1}
            {"ts":2,"peer":0,"term":1,"kind":"apply","index":3}
            {"ts":3,"peer":0,"term":1,"kind":"apply","index":2}

            error apply-repeated: peer 0 applies entry 2 after entry 3
              apply peer 0 applies entry 3
              apply peer 0 applies entry 2
            "#,
        );
    }

    #[test]
    fn a_new_state_machine_applies_all_again() {
        then(r#"{"ts":3,"peer":0,"kind":"peer.start","how":"restarted"}"#, 1, "clean apply-repeated");
        then(r#"{"ts":3,"kind":"fault","what":"restart","peers":[0]}"#, 1, "clean apply-repeated");
        then("", 3, "clean apply-repeated");
        then(r#"{"ts":3,"peer":0,"inc":1,"term":1,"kind":"apply","index":1}"#, 1, "clean apply-repeated");
    }

    #[test]
    fn tasks_without_an_order_prove_nothing() {
        check(
            r#"
            {"ts":1,"peer":0,"task":1,"term":1,"kind":"apply","index":2}
            {"ts":2,"peer":0,"task":2,"term":1,"kind":"apply","index":1}

            gap apply-repeated: the trace is truncated; later events are unknown
            gap apply-repeated: peer 0 updates its indexes in tasks that are not causally ordered (0)
            "#,
        );
    }
}
