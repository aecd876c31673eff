//! The `request-executed-twice` detector: reports a Raft-based service that executes one client request at two log
//! indexes.
//!
//! A retried request may rightly appear in the log twice. The evidence is that both entries changed the service's
//! state, or that a later read contains an appended value twice.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

use super::shared::{self, name, peer};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::facts::Facts;
use crate::facts::service::{Applied, Request, Write};
use crate::finding::{Finding, Outcome};

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "request-executed-twice",
    summary: "a service executes a retried client request twice",
    explain: Explain {
        what_it_is: "\
One call of a clerk changes the service's state twice. A retried request may appear in the log several times, which is \
normal; the service must execute only the first of those entries.",
        why_it_matters: "\
An append adds its value twice, and a repeated put overwrites a later one. Clients observe results that no order of \
their calls produces.",
        example: "\
The handler checks for duplicates, but the apply loop does not:
  Append(k, x) becomes entry 16, and the clerk times out before it commits
  the retry passes the handler's check and becomes entry 17; both are executed",
        how_to_fix: "\
Give each call a client id and a sequence number that its retries keep. When applying an entry, skip it if that number \
was already executed, and otherwise record it (section 8). Include that table in snapshots and shard transfers.",
        trace: include_str!("examples/request_executed_twice.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::OpCall, Kind::OpReturn, Kind::RpcRecv],
    thresholds: &[],
    idle: shared::no_requests,
    run,
};

const FIX: &str = "when applying an entry, skip it if its client's sequence number was already executed, and otherwise \
    record that number; a check in the handler alone misses a retry that arrives before the first entry is applied \
    (section 8)";

/// How many of a key's last reads are searched for a repeated value.
const MAX_READS: usize = 4;

struct Case<'a, 't> {
    request: &'a Request<'t>,
    executions: Vec<(&'a Applied<'t>, &'a Write<'t>)>,
    /// A get whose result contains the appended value twice.
    read: Option<&'a Request<'t>>,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let (trace, service) = (facts.trace(), facts.service());
    let replicas = &service.replicas;
    let cluster = |applied: &Applied<'_>| trace.peers().scope(applied.replica.0);
    let mut cases = Vec::new();
    let keys = shared::failed_keys(facts);
    for history in &keys {
        for request in history.iter().filter(|request| request.value.is_some() && request.deliveries.len() > 1) {
            let executions = request.executions(replicas);
            let read = if executions.len() == 1 { None } else { repeating_read(history, request) };
            let is_harmful = match (request.op, &executions[..]) {
                ("append", [first, second, ..]) => read.is_some() || cluster(first.0) == cluster(second.0),
                (_, [first, second, ..]) => overwrites_another(facts, history, first.0, second.0),
                _ => read.is_some(),
            };
            cases.extend(is_harmful.then_some(Case { request, executions, read }));
        }
    }
    for request in service.requests.iter().filter(|request| request.submissions.len() > 1) {
        let executions = match (request.op, service.fails(trace, request.call)) {
            ("append", false) => request.executions(replicas),
            ("join" | "leave" | "move", true) => new_configurations(facts, request),
            _ => continue,
        };
        if matches!(executions[..], [first, second, ..] if cluster(first.0) == cluster(second.0)) {
            cases.push(Case { request, executions, read: None });
        }
    }
    let all = cases.len();
    cases.retain(|case| case.executions.get(1).is_none_or(|second| service.omission_before(second.0).is_none()));
    let reported_elsewhere = cases.len() < all;
    let cases = cases.into_iter().map(|case| (case.key_event(), case));
    Outcome { reported_elsewhere, ..shared::first_of_each_test(facts, cases, |case| report(facts, &case)) }
}

/// A read that contains the value of an append twice, although clients wrote it once.
fn repeating_read<'a, 't>(history: &[&'a Request<'t>], append: &Request<'t>) -> Option<&'a Request<'t>> {
    let value = append.value.filter(|value| append.op == "append" && !value.is_empty())?;
    let reads = history.iter().rev().filter(|read| read.result.is_some() && read.returned > Some(append.call));
    let read =
        reads.take(MAX_READS).filter(|read| read.result.is_some_and(|it| it.matches(value).nth(1).is_some())).last()?;
    // Tests reuse values after a put has cleared the key, which it cannot have done if it reached no server.
    let is_put = |put: &Request<'_>| put.op == "put" && !put.deliveries.is_empty();
    let put = history.iter().rfind(|put| is_put(put) && put.returned.is_some_and(|end| end < append.call));
    let current = history.iter().filter(|write| put.zip(write.returned).is_none_or(|(put, end)| end > put.call));
    let written = current.filter_map(|write| write.value).filter(|other| other.contains(value));
    (written.map(|other| other.matches(value).count()).sum::<usize>() == 1).then_some(read)
}

/// Whether another request wrote the key between two entries.
fn overwrites_another(facts: &Facts<'_>, history: &[&Request<'_>], first: &Applied<'_>, second: &Applied<'_>) -> bool {
    let overlapping =
        history.iter().filter(|it| it.call < second.event && it.returned.is_none_or(|end| end > first.event));
    let mut executions =
        overlapping.flat_map(|request| request.applied.iter().map(move |position| (request, position)));
    executions.any(|(request, position)| {
        let applied = &facts.service().replicas.applied[*position];
        let is_between =
            applied.replica == second.replica && first.index < applied.index && applied.index < second.index;
        is_between && request.execution(applied).is_some()
    })
}

/// The entries of a controller's request that each added a configuration.
fn new_configurations<'a, 't>(facts: &'a Facts<'t>, request: &Request<'t>) -> Vec<(&'a Applied<'t>, &'a Write<'t>)> {
    let entries = request.applied.iter().map(|position| &facts.service().replicas.applied[*position]);
    let is_new = |write: &&Write<'_>| write.how == "push" && write.field.to_lowercase().ends_with("configs");
    let mut found: Vec<_> = entries.filter_map(|entry| Some((entry, entry.writes.iter().find(is_new)?))).collect();
    found.sort_by_key(|(entry, _)| entry.index);
    found.dedup_by_key(|(entry, _)| entry.index);
    found
}

impl Case<'_, '_> {
    fn key_event(&self) -> EventId {
        let delivered = self.request.last_reply().map_or(self.request.call, |delivery| delivery.recv);
        self.executions.get(1).map_or(delivered, |(_, write)| write.event)
    }
}

fn report(facts: &Facts<'_>, case: &Case<'_, '_>) -> Finding {
    let (trace, replicas, request) = (facts.trace(), &facts.service().replicas, case.request);
    let mut entries: Vec<_> = case.executions.iter().map(|(applied, _)| *applied).collect();
    if entries.is_empty() {
        entries.extend(request.applied.iter().map(|position| &replicas.applied[*position]));
        entries.sort_by_key(|applied| applied.index);
        entries.dedup_by_key(|applied| applied.index);
    }
    // Without two recorded executions, the read may be what repeats the value.
    let is_recorded = case.executions.len() > 1;
    let title = if is_recorded {
        format!("{} is executed twice", name(request))
    } else {
        format!("a read returns the value of {} twice", name(request))
    };
    let mut finding = shared::error(case.key_event(), title, "");
    if let [first, second, ..] = entries[..] {
        let link = if is_recorded { ", as" } else { "; the request is in" };
        finding.title += &format!("{link} entries {} and {}", first.index, second.index);
        finding.indexes = vec![first.index, second.index];
        if trace.event(first.event).cluster() != trace.event(second.event).cluster() {
            finding.title += " of two groups";
            finding.fix = "transfer the duplicate table with the shard, and keep the higher sequence number of each \
                client when merging it"
                .into();
        } else if first.digest != second.digest {
            finding.title += ", whose commands differ";
            finding.fix = format!("give every retry of a call the same client id and sequence number; {FIX}").into();
        } else {
            finding.fix = FIX.into();
        }
        for applied in [first, second] {
            request.submission(applied).inspect(|it| shared::witness_submission(trace, &mut finding, it));
            let text = format!("{} applies entry {}", peer(trace, applied.event), applied.index);
            finding.witness(applied.event, text);
        }
        shared::witness_path(trace, &mut finding, second, Some(case.key_event()));
        witness_table(facts, &mut finding, request, first, second);
    } else if let Some(delivery) = request.last_reply() {
        let text =
            format!("{} receives the request, in attempt {}", peer(trace, delivery.recv), request.deliveries.len());
        finding.witness(delivery.recv, text);
    }
    shared::witness_call(&mut finding, request);
    for (applied, write) in case.executions.iter().take(2) {
        finding.witnesses.retain(|witness| witness.event != applied.event || applied.index != entries[0].index);
        shared::witness_write(trace, &mut finding, applied.index, write);
    }
    case.read.inspect(|read| shared::witness_read(&mut finding, read));
    shared::spoil(facts, &mut finding, request.key);
    finding
}

/// Shows how the first execution was recorded, and what last changed that table before the second.
fn witness_table(
    facts: &Facts<'_>,
    finding: &mut Finding,
    request: &Request<'_>,
    first: &Applied<'_>,
    second: &Applied<'_>,
) {
    let (trace, replicas) = (facts.trace(), &facts.service().replicas);
    let is_table =
        |write: &&Write<'_>| write.key.is_some() && !request.is_stored_by(write) && replicas.is_replicated(write);
    // Not every write is in the trace, so a missing one proves nothing.
    let Some(record) = first.writes.iter().find(is_table) else { return };
    shared::witness_write(trace, finding, first.index, record);
    if replicas.restore_before(second).is_some_and(|restore| restore.event > first.event) {
        shared::witness_restore(facts, finding, second);
    }
    let is_between = |applied: &&Applied<'_>| {
        applied.replica == second.replica && first.event < applied.event && applied.event < second.event
    };
    let between = replicas.applied.iter().filter(is_between);
    let mut writes = between.flat_map(|applied| applied.writes.iter().map(move |write| (applied.index, write)));
    // A write of the store or the table from another line is a shard's arrival or a clean-up.
    let line = |write: &Write<'_>| trace.event(write.event).src();
    let is_foreign = |write: &Write<'_>| {
        let mut own = first.writes.iter().chain(&second.writes);
        own.all(|own| line(own) != line(write))
            && write.key.is_some_and(|key| {
                let is_same_client =
                    write.field == record.field && record.key.is_some_and(|it| it.to_value() == key.to_value());
                is_same_client || request.key.is_some_and(|key| write.has_key(key))
            })
    };
    if let Some((index, write)) = writes.rfind(|(_, write)| is_foreign(write)) {
        shared::witness_write(trace, finding, index, write);
    }
}

#[cfg(test)]
mod tests {
    use crate::detect::detectors::service::tests::variant;
    use crate::testing::verdict::check;

    #[test]
    fn a_duplicate_in_the_log_is_normal() {
        variant("request-executed-twice", &[r#""value":"xx""#], &[], "clean request-executed-twice");
    }

    #[test]
    fn a_repeated_put_that_overwrites_nothing_is_harmless() {
        let replaced = [(r#""op":"append""#, r#""op":"put""#), (r#""xx""#, r#""x""#)];
        variant("request-executed-twice", &[], &replaced, "clean request-executed-twice");
    }

    #[test]
    fn a_value_left_by_a_lost_put_was_not_executed_twice() {
        let history = |put_arrives: bool| {
            let (mut lines, mut rpc) = (Vec::new(), 0);
            for (op, field, deliveries) in [
                ("append", r#""args":"x""#, 1),
                ("put", r#""args":"""#, usize::from(put_arrives)),
                ("append", r#""args":"x""#, 2),
                ("get", r#""result":"xx""#, 1),
            ] {
                lines.push(format!(
                    r#""task":1,"kind":"op.call","client":1,"model":"kv","op":"{op}","key":"k",{field}"#
                ));
                for _ in 0..deliveries {
                    rpc += 1;
                    let call = format!(r#""rpc":{rpc},"method":"Op""#);
                    lines.push(format!(r#""task":1,"kind":"rpc.send",{call},"to":0"#));
                    lines.push(format!(r#""peer":0,"task":2,"kind":"rpc.recv",{call}"#));
                    lines.push(format!(r#""peer":0,"task":2,"kind":"rpc.reply",{call}"#));
                    lines.push(format!(r#""task":1,"kind":"rpc.return",{call},"outcome":"ok""#));
                }
                lines.push(format!(r#""task":1,"kind":"op.return","client":1,"outcome":"ok",{field}"#));
            }
            lines.push(r#""task":1,"kind":"test.end","verdict":"fail","why":"wrong value""#.into());
            lines.push(r#""kind":"process.end","how":"exit 1""#.into());
            Vec::from_iter(lines.iter().enumerate().map(|(ts, line)| format!(r#"{{"ts":{ts},{line}}}"#))).join("\n")
        };
        check(&format!("{}\n\nclean request-executed-twice", history(false)));
        let verdict = r#"error request-executed-twice: a read returns the value of Append("k", "x") twice
        op.call a client calls Append("k", "x")
        rpc.recv peer 0 receives the request, in attempt 2
        op.return Get("k") returns "xx"
        no fix"#;
        check(&format!("{}\n\n{verdict}", history(true)));
    }
}
