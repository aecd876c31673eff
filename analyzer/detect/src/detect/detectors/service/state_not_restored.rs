//! The `state-not-restored` detector: reports a replica of a Raft-based service that continues from a snapshot without
//! part of its replicated state.
//!
//! The evidence is a field that was written while applying the entries which the snapshot replaces, but was not
//! restored.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::text::enumerate;

use super::shared::{self, peer};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::facts::Facts;
use crate::facts::service::{Omission, Step};
use crate::finding::{Finding, Outcome};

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
Encode every field that applying an entry changes, and decode the same types in the same order. In Go, gob skips \
the unexported fields of a struct. Restore the \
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
    // Only the first field is known to have been emptied.
    let most = if omission.reset.is_some() { 1 } else { MAX_FIELDS };
    let missing = &omission.missing[..omission.missing.len().min(most)];
    let fields = enumerate(&missing.iter().map(|(_, write)| format!("`{}`", write.field)).collect::<Vec<_>>());
    let step = Step::of(trace.event(omission.event));
    let text = |name| step.and_then(|step| step.get::<&str>(name));
    let (title, action, fix) = match (step.map(|step| step.name), text("error")) {
        _ if omission.early.is_some() => (
            format!(
                "the snapshot at index {index} is taken before entry {} writes {fields}, so {peer} restores it without that write",
                missing[0].0
            ),
            "restores the snapshot".into(),
            "execute an entry before taking a snapshot at its index, and pass the index of the last executed entry"
                .into(),
        ),
        (Some("boot"), _) => (
            format!("{peer} restarts without restoring its snapshot, so it lacks {fields} of entries 1 to {index}"),
            "starts the service and decodes no snapshot".into(),
            String::new(),
        ),
        (Some("install"), _) => (
            format!("{peer} continues after entry {index} without restoring the snapshot, so it lacks {fields}"),
            "receives the snapshot and does not decode it".into(),
            String::new(),
        ),
        (_, Some(error)) => (
            format!("{peer} cannot decode its snapshot at index {index}, so it lacks {fields}"),
            format!("fails to decode `{}`: {error}", text("target").unwrap_or_default()),
            String::new(),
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
            format!("encode {fields} in the snapshot and assign it when restoring"),
        ),
    };
    let fix: String = fix;
    let mut finding = shared::error(omission.reset.or(omission.early).unwrap_or(omission.event), title, fix);
    finding.indexes = vec![index];
    missing.iter().for_each(|(index, write)| shared::witness_write(trace, &mut finding, *index, write));
    match omission.early {
        Some(early) => {
            finding.witness(early, format!("{} takes a snapshot at index {index}", shared::peer(trace, early)))
        }
        None => shared::witness_snapshot(facts, &mut finding, omission.event),
    }
    if step.is_some_and(|step| step.name == "boot") {
        let boot = trace.event(omission.event);
        let starts = trace.events_of(&[Kind::PeerStart]).take_while(|start| start.id() < boot.id());
        let start = starts.filter(|start| start.peer() == boot.peer()).last();
        start.inspect(|start| finding.witness(start.id(), format!("{peer} restarts")));
    }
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
    fn a_snapshot_before_the_write_of_its_entry() {
        let both = (r#""fields":"KVServer.data""#, r#""fields":"KVServer.data KVServer.lastSeq""#);
        let early = r#"{"ts":2500,"peer":0,"task":2,"kind":"log","service":"snapshot","msg":"snapshot","args":{"index":5},"src":"server.go:81"}
            {"ts":3000"#;
        let verdict =
            "error state-not-restored: the snapshot at index 5 is taken before entry 5 writes `KVServer.lastSeq`, \
            so peer 1 restores it without that write
            server.go:81 peer 0 takes a snapshot at index 5
            server.go:82 peer 0 applies entry 5 and sets `KVServer.lastSeq[100]` to 1
            server.go:100 peer 1 restores the snapshot";
        variant("state-not-restored", &[], &[both, (r#"{"ts":3000"#, early)], verdict);
    }

    #[test]
    fn restored_fields_and_results_by_index_are_not_missing() {
        let both = (r#""fields":"KVServer.data""#, r#""fields":"KVServer.data KVServer.lastSeq""#);
        variant("state-not-restored", &[], &[both], "clean state-not-restored");
        variant("state-not-restored", &[], &[(r#""key":100"#, r#""key":5"#)], "clean state-not-restored");
    }
}
