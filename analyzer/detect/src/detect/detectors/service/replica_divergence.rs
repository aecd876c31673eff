//! The `replica-divergence` detector: reports two replicas of a Raft-based service that write different state when they
//! apply the same log entry.
//!
//! A typical cause is iterating over a Go map, whose order is random. Only failed tests are checked.

use peerscope_format::vocabulary::Kind;

use super::shared::{self, peer, shown};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::facts::Facts;
use crate::facts::service::{Difference, Divergence, Step};
use crate::finding::{Finding, Object, Outcome};

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "replica-divergence",
    summary: "in a failed test, two replicas write different state for the same log entry",
    explain: Explain {
        what_it_is: "\
Two replicas apply the same command at the same index, but write different values to a field, or only one of them \
executes it. Fields that are also written outside the apply path are not compared, nor are tests that pass.",
        why_it_matters: "\
Raft only makes the logs equal. If applying is not deterministic, results depend on which replica leads, and change \
when the leader does.",
        example: "\
The controller assigns shards in the order of a map, which Go randomizes:
  for gid := range config.Groups { ... }",
        how_to_fix: "\
Make the result of an entry depend only on the command and the replicated state. Sort the keys of a map before using \
their order, copy maps that commands and configurations share, and do not consult the clock or the peer's role.",
        trace: include_str!("examples/replica_divergence.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::Log],
    thresholds: &[],
    idle: shared::no_steps,
    run,
};

/// How many loops over maps are shown.
const MAX_LOOPS: usize = 6;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let service = facts.service();
    let entries = |divergence: &Divergence<'_>| divergence.applied.map(|position| &service.replicas.applied[position]);
    let (explained, own): (Vec<_>, Vec<_>) = (service.divergences.iter())
        .partition(|divergence| entries(divergence).iter().any(|entry| service.omission_before(entry).is_some()));
    let cases = own.into_iter().map(|divergence| (divergence.write.event, divergence));
    let outcome = shared::first_of_each_test(facts, cases, |divergence| report(facts, divergence));
    Outcome { reported_elsewhere: !explained.is_empty(), ..outcome }
}

fn report(facts: &Facts<'_>, divergence: &Divergence<'_>) -> Finding {
    let (trace, write) = (facts.trace(), &divergence.write);
    let entries = divergence.applied.map(|position| &facts.service().replicas.applied[position]);
    let ([one, other], index) = (entries.map(|entry| peer(trace, entry.event)), entries[0].index);
    let mut finding = match &divergence.difference {
        Difference::Skipped => {
            let title = format!("{one} writes `{}` for entry {index}, but {other} skips that write", write.field);
            let mut finding = shared::error(write.event, title, "");
            finding.witness(entries[1].event, format!("{other} applies entry {index} without that write"));
            shared::witness_path(trace, &mut finding, entries[1], None);
            finding
        }
        Difference::Value { other: rival, part, values } => {
            let field =
                part.map_or_else(|| format!("`{}`", write.field), |part| format!("`{part}` in `{}`", write.field));
            let [first, second] = values.map(shown);
            let title = format!("{field} diverges at entry {index}: {one} writes {first}, and {other} writes {second}");
            let mut finding = shared::error(write.event.max(rival.event), title, "");
            shared::witness_write(trace, &mut finding, index, rival);
            shared::witness_path(trace, &mut finding, entries[0], Some(write.event));
            finding
        }
    };
    finding.indexes = vec![index];
    shared::witness_write(trace, &mut finding, index, write);
    for range in entries[0].ranges.iter().rev().filter(|range| **range < write.event).take(MAX_LOOPS) {
        let map = Step::of(trace.event(*range)).and_then(|step| step.get::<&str>("map")).unwrap_or_default();
        finding.witness(*range, format!("{one} iterates over the map `{map}`, in random order"));
        finding.fix = "sort the keys of a map before the result depends on their order, and break ties by key".into();
    }
    for entry in entries {
        shared::witness_restore(facts, &mut finding, entry);
        finding.peers.push(entry.replica.0);
        finding.affected_by.push((Object::Progress(entry.replica.0), entry.event));
    }
    finding.affected_by.push((Object::History(trace.peers().scope(entries[0].replica.0)), finding.key_event));
    let mut requests = facts.service().requests.iter();
    let key = requests.find(|request| request.applied.contains(&divergence.applied[0])).and_then(|request| request.key);
    shared::spoil(facts, &mut finding, key);
    finding
}

#[cfg(test)]
mod tests {
    use crate::detect::detectors::service::tests::{PASSES, variant};

    #[test]
    fn replicas_may_differ_in_local_fields_and_in_passing_tests() {
        variant("replica-divergence", &[], &[(r#""Shards""#, r#""LeaderTerm""#)], "clean replica-divergence");
        variant("replica-divergence", &[], &[PASSES], "clean replica-divergence");
    }
}
