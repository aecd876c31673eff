//! The `snapshot-too-large` detector: explains why a Raft-based service failed a test's check on the size of its
//! snapshot or log.
//!
//! It reports the field of the snapshot that keeps growing, or a replica that never takes a snapshot.

use std::cell::LazyCell;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, TestId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::shared::{self, peer};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::facts::Facts;
use crate::facts::service::{Applied, Step};
use crate::finding::{Finding, Outcome};

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "snapshot-too-large",
    summary: "a test's size check fails: a field of the snapshot grows, or a replica takes none",
    explain: Explain {
        what_it_is: "\
A test fails because a snapshot is too large, and one encoded map or slice has at least doubled since the first \
snapshot and has more elements than any other. Or a log is not trimmed, and a replica never took a snapshot.",
        why_it_matters: "\
State that grows with the number of requests defeats log compaction: snapshots get larger and slower without bound.",
        example: "\
The duplicate table has one element per request instead of one per client:
  kv.seen[op.RequestID] = true",
        how_to_fix: "\
On every replica, take a snapshot after applying an entry if Raft's state has reached maxraftstate. Keep only the \
latest sequence number of each client, do not store the results of reads, and delete a shard once its \
new owner has it.",
        trace: include_str!("examples/snapshot_too_large.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::Log, Kind::TestEnd],
    thresholds: &[],
    idle: shared::no_steps,
    run,
};

/// What the replicas of one test have done.
#[derive(Default)]
struct OfTest<'f, 't> {
    snapshots: Vec<&'f Step<'t>>,
    applied: Vec<&'f Applied<'t>>,
    /// The first snapshot that Raft itself has recorded.
    first_compaction: Option<EventId>,
}

fn by_test<'f, 't>(facts: &'f Facts<'t>) -> FxHashMap<Option<TestId>, OfTest<'f, 't>> {
    let (trace, replicas) = (facts.trace(), &facts.service().replicas);
    let mut tests = FxHashMap::<_, OfTest<'_, '_>>::default();
    for step in &replicas.snapshots {
        tests.entry(step.event.test()).or_default().snapshots.push(step);
    }
    for applied in &replicas.applied {
        tests.entry(trace.event(applied.event).test()).or_default().applied.push(applied);
    }
    for event in trace.events_of(&[Kind::Snapshot]) {
        tests.entry(event.test()).or_default().first_compaction.get_or_insert(event.id());
    }
    tests
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let tests = LazyCell::new(|| by_test(facts));
    let findings = facts.failures().iter().filter_map(|failure| {
        let test = tests.get(&facts.trace().event(failure.event).test())?;
        let message = failure.message.to_lowercase();
        let is_large = message.contains("snapshot") && (message.contains("too large") || message.contains("too big"));
        let finding = match message.contains("not trimmed") {
            true => never_taken(facts, test, failure.event),
            false => is_large.then(|| report(facts, test, failure.event))?,
        };
        Some((failure.event, finding?))
    });
    shared::first_of_each_test(facts, findings, |finding| finding)
}

/// The replica that has applied the most entries without taking a snapshot.
fn never_taken(facts: &Facts<'_>, test: &OfTest<'_, '_>, failure: EventId) -> Option<Finding> {
    let trace = facts.trace();
    let snapshots = Vec::from_iter(test.snapshots.iter().filter(|it| it.name == "snapshot" && it.event.id() < failure));
    let compacted: FxHashSet<_> = snapshots.iter().filter_map(|step| step.event.peer()).collect();
    // The tester of 2020 has no Snapshot method, so only Raft's own events show a compaction.
    let has_compacted = test.first_compaction.is_some_and(|event| event < failure);
    if snapshots.is_empty() && (has_compacted || !facts.coverage().writes(Kind::Apply)) {
        return None;
    }
    let others = test.applied.iter().filter(|it| it.event < failure && !compacted.contains(&it.replica.0));
    let last = others.max_by_key(|applied| applied.index)?;
    let name = peer(trace, last.event);
    let title = format!("{name} applies the entries up to index {} and never takes a snapshot", last.index);
    let mut finding = shared::error(last.event, title, "");
    finding.indexes = vec![last.index];
    finding.witness(last.event, format!("{name} applies entry {}", last.index));
    if let Some(other) = snapshots.last().map(|step| step.event.id()) {
        finding.witness(other, format!("{} takes a snapshot", peer(trace, other)));
    }
    Some(finding)
}

fn report(facts: &Facts<'_>, test: &OfTest<'_, '_>, failure: EventId) -> Option<Finding> {
    let trace = facts.trace();
    let encodes = || test.snapshots.iter().copied().filter(|step| step.name == "encode" && step.event.id() < failure);
    let last = encodes().next_back()?;
    let first = encodes().find(|step| step.event.cluster() == last.event.cluster())?;
    let (name, size) = shared::sizes(last).into_iter().max_by_key(|(_, size)| *size)?;
    let (_, initial) =
        shared::sizes(first).into_iter().find(|(other, initial)| *other == name && size / 2 >= (*initial).max(1))?;
    let title = format!("the snapshot is too large: `{name}` grows from {initial} to {size} elements");
    let mut finding = shared::error(last.event.id(), title, "");
    for (step, size) in [(first, initial), (last, size)] {
        let (event, bytes) = (step.event.id(), step.get::<u64>("bytes").unwrap_or_default());
        finding
            .witness(event, format!("{} encodes {bytes} bytes, with {size} elements in `{name}`", peer(trace, event)));
    }
    let leaf = |name: &str| name.rsplit('.').next().unwrap_or_default().to_lowercase();
    let earlier = test.applied.iter().rev().filter(|applied| applied.event < last.event.id());
    let mut writes = earlier.flat_map(|applied| applied.writes.iter().map(move |write| (applied.index, write)));
    if let Some((index, write)) = writes.find(|(_, write)| write.how != "delete" && leaf(write.field) == leaf(name)) {
        shared::witness_write(trace, &mut finding, index, write);
    }
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::detect::detectors::service::tests::variant;

    #[test]
    fn a_replica_that_takes_no_snapshot() {
        let taken = r#""peer":1,"task":3,"kind":"log","service":"snapshot","msg":"snapshot","args":{"index":80,"#;
        let replaced = [
            ("snapshot too large", "logs were not trimmed"),
            (
                r#"4000,"peer":0,"task":2,"kind":"log","service":"encode","msg":"encode","args":{"#,
                &*format!("4000,{taken}"),
            ),
        ];
        let verdict = "error snapshot-too-large: peer 0 applies the entries up to index 90 and never takes a snapshot
            server.go:70 peer 0 applies entry 90
            server.go:90 peer 1 takes a snapshot";
        variant("snapshot-too-large", &[], &replaced, verdict);
    }

    #[test]
    fn a_snapshot_that_does_not_grow_is_not_blamed() {
        variant("snapshot-too-large", &[], &[(r#""kv.seen":90"#, r#""kv.seen":11"#)], "clean snapshot-too-large");
    }
}
