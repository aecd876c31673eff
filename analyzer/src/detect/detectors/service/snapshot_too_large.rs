//! A test rejects the size of a snapshot in which one field keeps growing.

use peerscope_format::vocabulary::Kind;

use super::shared::{self, peer};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::finding::{Finding, Outcome};
use crate::facts::Facts;
use crate::facts::service::Step;
use crate::model::EventId;

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "snapshot-too-large",
    summary: "a test's size check fails because a field of the snapshot keeps growing",
    explain: Explain {
        what_it_is: "\
A test fails because a snapshot is too large, and one encoded map or slice has at least doubled since the first \
snapshot and has more elements than any other.",
        why_it_matters: "\
State that grows with the number of requests defeats log compaction: snapshots get larger and slower without bound.",
        example: "\
The duplicate table has one element per request instead of one per client:
  kv.seen[op.RequestID] = true",
        how_to_fix: "\
Keep only the latest sequence number of each client, do not store the results of reads, and delete a shard once its \
new owner has it.",
        trace: include_str!("examples/snapshot_too_large.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::Log, Kind::TestEnd],
    thresholds: &[],
    idle: shared::no_steps,
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let failures = facts.failures().iter().filter(|failure| {
        let message = failure.message.to_lowercase();
        message.contains("snapshot") && (message.contains("too large") || message.contains("too big"))
    });
    let findings = failures.filter_map(|failure| Some((failure.event, report(facts, failure.event)?)));
    shared::first_of_each_test(facts, findings, |finding| finding)
}

fn report(facts: &Facts<'_>, failure: EventId) -> Option<Finding> {
    let (trace, replicas) = (facts.trace(), &facts.service().replicas);
    let in_test = |step: &&Step<'_>| step.event.test() == trace.event(failure).test() && step.event.id() < failure;
    let encodes = || replicas.snapshots.iter().filter(|step| step.name == "encode").filter(in_test);
    let last = encodes().next_back()?;
    let first = encodes().find(|step| step.event.cluster() == last.event.cluster())?;
    let (name, size) = shared::sizes(last).into_iter().max_by_key(|(_, size)| *size)?;
    let (_, initial) =
        shared::sizes(first).into_iter().find(|(other, initial)| *other == name && size / 2 >= (*initial).max(1))?;
    let title = format!("the snapshot is too large: `{name}` grows from {initial} to {size} elements");
    let fix = format!(
        "bound `{name}`: keep one element per client instead of per request, and delete what is no longer needed"
    );
    let mut finding = shared::error(last.event.id(), title, fix);
    for (step, size) in [(first, initial), (last, size)] {
        let (event, bytes) = (step.event.id(), step.get::<u64>("bytes").unwrap_or_default());
        finding
            .witness(event, format!("{} encodes {bytes} bytes, with {size} elements in `{name}`", peer(trace, event)));
    }
    let leaf = |name: &str| name.rsplit('.').next().unwrap_or_default().to_lowercase();
    let earlier = replicas.applied.iter().rev().filter(|applied| applied.event < last.event.id());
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
    fn a_snapshot_that_does_not_grow_is_not_blamed() {
        variant("snapshot-too-large", &[], &[(r#""kv.seen":90"#, r#""kv.seen":11"#)], "clean snapshot-too-large");
    }
}
