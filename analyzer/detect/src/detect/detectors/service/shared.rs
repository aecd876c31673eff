//! Shared code for the detectors of services built on Raft, such as a key-value store.
//!
//! It describes requests, writes and snapshots in findings, links a finding to the client responses that it may have
//! corrupted, and reports what could not be checked.

use peerscope_format::value::{MapRef, ValueRef};
use peerscope_trace::model::{EventId, Trace};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::gaps;
use crate::facts::Facts;
use crate::facts::service::{self, Applied, Request, Step, Submission, Write};
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};

/// How many later responses a finding is linked to.
const MAX_SPOILED: usize = 256;

/// How many functions are shown for one entry.
const MAX_CALLS: usize = 4;

pub(super) fn no_steps(facts: &Facts<'_>) -> Option<&'static str> {
    (!service::has_steps(facts.trace())).then_some("no service above Raft is recorded")
}

pub(super) fn no_requests(facts: &Facts<'_>) -> Option<&'static str> {
    no_steps(facts).filter(|_| !service::has_requests(facts.trace()))
}

pub(super) fn error(key_event: EventId, title: String, fix: impl Into<String>) -> Finding {
    Finding::new(Class::Happened, Nature::Violation, key_event, title, fix)
}

/// Reports the first of each test's cases, with their number. A case is an event and what `report` needs.
pub(super) fn first_of_each_test<T>(
    facts: &Facts<'_>,
    cases: impl Iterator<Item = (EventId, T)>,
    report: impl Fn(T) -> Finding,
) -> Outcome {
    let trace = facts.trace();
    let (mut cases, mut findings): (Vec<_>, Vec<Finding>) = (cases.collect(), Vec::new());
    cases.sort_by_key(|(event, _)| *event);
    let mut positions = FxHashMap::default();
    for (event, case) in cases {
        let position = *positions.entry(trace.event(event).test()).or_insert(findings.len());
        if let Some(finding) = findings.get_mut(position) {
            finding.count += 1;
            continue;
        }
        let mut finding = report(case);
        finding.order_witnesses();
        finding.peers.extend(trace.event(finding.key_event).peer());
        findings.push(finding);
    }
    let mut outcome = Outcome::new(findings, gaps::missing_parts(facts));
    let applied = &facts.service().replicas.applied;
    let has_writes = applied.iter().any(|applied| !applied.writes.is_empty() || applied.is_compared(trace));
    let mut requests = facts.service().requests.iter();
    if service::has_steps(trace) && !has_writes && requests.any(|it| it.value.is_some() && it.outcome == Some("ok")) {
        let gap = Gap::everywhere("the service's writes are not recorded");
        outcome.gaps.push(gap.advise("execute each command in the goroutine that reads its ApplyMsg"));
    }
    outcome
}

/// Links a finding to the responses that clients received after its key event, for one key or for all.
pub(super) fn spoil(facts: &Facts<'_>, finding: &mut Finding, key: Option<&str>) {
    let (trace, key_event) = (facts.trace(), finding.key_event);
    let requests = facts.service().requests.iter().filter(|request| key.is_none() || request.key == key);
    let later = requests.filter_map(|request| request.returned).filter(|returned| *returned >= key_event);
    let in_test = later.filter(|returned| trace.event(*returned).test() == trace.event(key_event).test());
    finding.affects.extend(in_test.take(MAX_SPOILED).map(Object::Answer));
}

/// Quotes a string, and shortens a long one to its end.
pub(super) fn quoted(text: &str) -> String {
    match text.char_indices().nth_back(39) {
        Some((start, _)) if start > 0 => format!("{:?}", format!("...{}", &text[start..])),
        _ => format!("{text:?}"),
    }
}

pub(super) fn shown(value: ValueRef<'_>) -> String {
    match value {
        ValueRef::Text(text) => match text.split_once(":…") {
            Some((length, end)) => format!("{} ({length} bytes)", quoted(end)),
            None => quoted(text),
        },
        other => other.to_string(),
    }
}

pub(super) fn capitalized(op: &str) -> String {
    op.chars().take(1).flat_map(char::to_uppercase).chain(op.chars().skip(1)).collect()
}

/// `Append("0", "x")`.
pub(super) fn name(request: &Request<'_>) -> String {
    let args: Vec<_> = [request.key, request.value].into_iter().flatten().map(quoted).collect();
    let op = capitalized(request.op);
    if args.is_empty() { op } else { format!("{op}({})", args.join(", ")) }
}

pub(super) fn peer(trace: &Trace, event: EventId) -> String {
    trace.event(event).peer().map_or_else(|| "a server".into(), |peer| Words(trace).peer(peer))
}

/// ``sets `KVServer.db["0"]` to "x"``.
pub(super) fn writing(write: &Write<'_>) -> String {
    let target = write.key.map_or_else(|| write.field.into(), |key| format!("{}[{}]", write.field, shown(key)));
    match (write.how, write.value.filter(|value| !matches!(value, ValueRef::Null))) {
        ("delete", _) => format!("deletes `{target}`"),
        ("push", Some(value)) => format!("appends {} to `{target}`", shown(value)),
        (_, Some(value)) => format!("sets `{target}` to {}", shown(value)),
        (_, None) => format!("writes `{target}`"),
    }
}

pub(super) fn witness_write(trace: &Trace, finding: &mut Finding, index: u64, write: &Write<'_>) {
    finding.witness(write.event, format!("{} applies entry {index} and {}", peer(trace, write.event), writing(write)));
}

pub(super) fn witness_call(finding: &mut Finding, request: &Request<'_>) {
    finding.witness(request.call, format!("a client calls {}", name(request)));
}

pub(super) fn witness_submission(trace: &Trace, finding: &mut Finding, submission: &Submission<'_>) {
    let (peer, index) = (peer(trace, submission.event), submission.index);
    let command = submission.command.map_or_else(|| "it".into(), |command| ValueRef::Map(command).to_string());
    finding.witness(submission.delivery.recv, format!("{peer} receives the request"));
    finding.witness(submission.event, format!("{peer} submits {command} as entry {index}"));
}

/// Shows the functions that a replica called for an entry, up to the event `until`.
pub(super) fn witness_path(trace: &Trace, finding: &mut Finding, applied: &Applied<'_>, until: Option<EventId>) {
    for call in applied.calls.iter().filter(|call| until.is_none_or(|until| **call < until)).take(MAX_CALLS) {
        let function = Step::of(trace.event(*call)).and_then(|step| step.get::<&str>("function")).unwrap_or_default();
        finding.witness(*call, format!("{} calls `{function}` for entry {}", peer(trace, *call), applied.index));
    }
}

/// Shows the snapshot that the state of an entry's replica came from, if any.
pub(super) fn witness_restore(facts: &Facts<'_>, finding: &mut Finding, applied: &Applied<'_>) {
    if let Some(restore) = facts.service().replicas.restore_before(applied) {
        witness_snapshot(facts, finding, restore.event);
        finding.witness(restore.event, format!("{} restores a snapshot", peer(facts.trace(), restore.event)));
    }
}

/// Shows the cluster's latest snapshot before `event`.
pub(super) fn witness_snapshot(facts: &Facts<'_>, finding: &mut Finding, event: EventId) {
    let (trace, replicas) = (facts.trace(), &facts.service().replicas);
    let Some(encode) = replicas.latest("encode", trace.event(event)) else { return };
    if let Some(step) = replicas.latest("snapshot", encode.event) {
        let (event, index) = (step.event.id(), step.get::<u64>("index").unwrap_or_default());
        finding.witness(event, format!("{} takes a snapshot at index {index}", peer(trace, event)));
    }
    let names: Vec<_> = sizes(&encode).iter().map(|(name, _)| format!("`{name}`")).collect();
    let mut text =
        format!("the snapshot contains {}", if names.is_empty() { "the state".into() } else { names.join(", ") });
    if let Some(error) = encode.get::<&str>("error") {
        text = format!("encoding the snapshot fails: {error}");
    }
    finding.witness(encode.event.id(), text);
}

/// The expressions that an `encode` step names, each with its number of elements.
pub(super) fn sizes<'t>(encode: &Step<'t>) -> Vec<(&'t str, u64)> {
    let sizes = encode.get::<MapRef<'_>>("sizes").into_iter().flat_map(|sizes| sizes.iter());
    sizes.filter_map(|(name, size)| if let ValueRef::U64(size) = size { Some((name, size)) } else { None }).collect()
}

/// The puts and appends of each key of the tests that failed, and the gets.
pub(super) fn failed_keys<'a, 't>(facts: &'a Facts<'t>) -> Vec<Vec<&'a Request<'t>>> {
    let (trace, service) = (facts.trace(), facts.service());
    let mut keys: FxHashMap<_, Vec<_>> = FxHashMap::default();
    for request in service.requests.iter().filter(|it| it.key.is_some() && service.fails(trace, it.call)) {
        keys.entry((trace.event(request.call).test(), request.key)).or_default().push(request);
    }
    keys.into_values().collect()
}

pub(super) fn witness_read(finding: &mut Finding, read: &Request<'_>) {
    if let Some((returned, result)) = read.returned.zip(read.result) {
        finding.witness(returned, format!("{} returns {}", name(read), quoted(result)));
    }
}
