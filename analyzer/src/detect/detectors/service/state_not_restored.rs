//! A replica continues after a snapshot without some of its replicated state.

use peerscope_format::vocabulary::Kind;

use super::shared::{self, peer};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::finding::{Finding, Outcome};
use crate::facts::Facts;
use crate::facts::service::{Omission, Step};
use crate::text::enumerate;

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "state-not-restored",
    summary: "a field of a service is left out of its snapshot, or the snapshot is not restored",
    explain: Explain {
        what_it_is: "\
Applying entries wrote a field, a snapshot replaced those entries, and a replica continued from that snapshot without \
restoring the field. This is an error in a test that fails, and a warning otherwise.",
        why_it_matters: "\
The entries are gone, so the replica never rebuilds the field. It loses data, executes retried requests again, or \
returns to an old configuration.",
        example: "\
The snapshot contains the store, but not the duplicate table:
  e.Encode(kv.data)      // kv.lastSeq is missing",
        how_to_fix: "\
Encode every field that applying an entry changes, with exported names, and decode them in the same order. Restore the \
snapshot at start, after initializing the fields, and whenever Raft delivers one.",
        trace: include_str!("examples/state_not_restored.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::Log],
    thresholds: &[],
    idle: shared::no_steps,
    run,
};

/// How many missing fields are named.
const MAX_FIELDS: usize = 3;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let cases = facts.service().omissions.iter().map(|omission| (omission.event, omission));
    shared::first_of_each_test(facts, cases, |omission| report(facts, omission))
}

fn report(facts: &Facts<'_>, omission: &Omission<'_>) -> Finding {
    let (trace, service) = (facts.trace(), facts.service());
    let (peer, index) = (peer(trace, omission.event), omission.index);
    let missing = &omission.missing[..omission.missing.len().min(MAX_FIELDS)];
    let fields = enumerate(&missing.iter().map(|(_, write)| format!("`{}`", write.field)).collect::<Vec<_>>());
    let step = Step::of(trace.event(omission.event));
    let text = |name| step.and_then(|step| step.get::<&str>(name));
    let (title, action, fix) = match (step.map(|step| step.name), text("error")) {
        (Some("boot"), _) => (
            format!("{peer} restarts without restoring its snapshot, so it lacks {fields} of entries 1 to {index}"),
            "starts the service and decodes no snapshot".into(),
            "at start, restore the state from persister.ReadSnapshot() before applying entries".into(),
        ),
        (Some("install"), _) => (
            format!("{peer} continues after entry {index} without restoring the snapshot, so it lacks {fields}"),
            "receives the snapshot and does not decode it".into(),
            "restore the state from each snapshot that is ahead of the last applied entry".into(),
        ),
        (_, Some(error)) => (
            format!("{peer} cannot decode its snapshot at index {index}, so it lacks {fields}"),
            format!("fails to decode `{}`: {error}", text("target").unwrap_or_default()),
            "decode the same types in the same order as they are encoded, and check the errors of Encode".into(),
        ),
        _ if omission.reset.is_some() => (
            format!("{peer} empties {fields} after restoring the snapshot at index {index}"),
            "decodes the snapshot".into(),
            "initialize the fields before restoring the snapshot".into(),
        ),
        _ => (
            format!(
                "{peer} restores the snapshot at index {index} without {fields}, which the entries before it wrote"
            ),
            format!("decodes the snapshot and does not set {fields}"),
            format!(
                "encode {fields} in the snapshot and assign it when restoring; gob skips unexported fields of a struct"
            ),
        ),
    };
    let fix: String = fix;
    let mut finding = shared::error(omission.reset.unwrap_or(omission.event), title, fix);
    missing.iter().for_each(|(index, write)| shared::witness_write(trace, &mut finding, *index, write));
    shared::witness_snapshot(facts, &mut finding, omission.event);
    finding.witness(omission.event, [peer.clone(), action].join(" "));
    omission.reset.inspect(|reset| {
        finding.witness(*reset, format!("{peer} replaces `{}` with an empty value", missing[0].1.field))
    });
    if let Some(next) = service.replicas.at(omission.replica, index.saturating_add(1)) {
        finding.witness(next.event, format!("{peer} continues with entry {}", next.index));
    }
    shared::spoil(facts, &mut finding, None);
    if !service.fails(trace, omission.event) {
        finding.downgrade();
    }
    finding
}

#[cfg(test)]
mod tests {
    use crate::detect::detectors::service::tests::variant;

    #[test]
    fn restored_fields_and_results_by_index_are_not_missing() {
        let both = (r#""fields":"KVServer.data""#, r#""fields":"KVServer.data KVServer.lastSeq""#);
        variant("state-not-restored", &[], &[both], "clean state-not-restored");
        variant("state-not-restored", &[], &[(r#""key":100"#, r#""key":5"#)], "clean state-not-restored");
    }
}
