//! The `reply-contradicts-execution` detector: reports a client result that disagrees with what a Raft-based service
//! did with the request.
//!
//! The client may see success for a write that no replica executed, the result of another log entry, or a failure for a
//! write that took effect.

use peerscope_format::value::ValueRef;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use super::shared::{self, name, peer};
use crate::describe::constants::named_fields;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::facts::Facts;
use crate::facts::service::{Applied, Request, Submission, Write};
use crate::finding::{Finding, Object, Outcome};

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "reply-contradicts-execution",
    summary: "a request succeeds without being executed, or fails although it took effect",
    explain: Explain {
        what_it_is: "\
A clerk returns success for a write that no replica executed, returns the result of another entry, or returns a \
definite failure for a write that took effect.",
        why_it_matters: "\
Clients act on the result. An acknowledged write is missing from later reads, or a write that was reported as rejected \
appears in them.",
        example: "\
A handler waits for an index, not for its command:
  peer 0 submits Put(k, x) as entry 7 and loses leadership
  the new leader commits another command at index 7; peer 0 applies it and replies OK",
        how_to_fix: "\
Reply only when the applied entry is the submitted one: compare its term or request id. Give each clerk its own id \
and each call a new sequence number, or the call is dropped as a duplicate. Send every operation, also one with an \
empty key or value. Retry until a server replies with success, and report a rejected retry as ErrMaybe.",
        trace: include_str!("examples/reply_contradicts_execution.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::Log, Kind::OpCall, Kind::OpReturn, Kind::RpcRecv],
    thresholds: &[],
    idle: shared::no_steps,
    run,
};

const REPORT_MAYBE: &str = "a retry is rejected if an earlier attempt succeeded, so return ErrMaybe unless the \
    rejection answers the first attempt; an attempt that got ErrWrongLeader may still commit";

enum Case<'a, 't> {
    /// It was reported as failed, and this write executed it.
    TookEffect(&'a Applied<'t>, &'a Write<'t>),
    /// The replying server applied this entry in place of the request's.
    OtherEntry(&'a Submission<'t>, &'a Applied<'t>),
    /// Its entry was applied without its write.
    Skipped(&'a Applied<'t>),
    /// No entry of it was applied.
    NotApplied,
    /// The clerk returned without a successful reply, after this last attempt.
    Unanswered(Option<EventId>),
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let (trace, service) = (facts.trace(), facts.service());
    let replicas = &service.replicas;
    // A missing write means something only if the writes of other requests are recognized.
    let mut executed: FxHashMap<_, usize> = FxHashMap::default();
    for request in service.requests.iter().filter(|request| service.fails(trace, request.call)) {
        if !request.executions(replicas).is_empty() {
            *executed.entry(trace.event(request.call).test()).or_default() += 1;
        }
    }
    let mut by_key: FxHashMap<_, Vec<&Write<'_>>> = FxHashMap::default();
    let is_compared = replicas.applied.first().is_some_and(|applied| applied.is_compared(trace));
    for write in
        replicas.applied.iter().filter(|_| !executed.is_empty() || is_compared).flat_map(|applied| &applied.writes)
    {
        if let Some(ValueRef::Text(key)) = write.key {
            by_key.entry(key).or_default().push(write);
        }
    }
    // A service that batches commands, or submits them from another task, executes a request in another's entry.
    let is_written = |request: &Request<'_>| {
        let writes = request.key.and_then(|key| by_key.get(key)).map_or(&[][..], Vec::as_slice);
        let later = &writes[writes.partition_point(|write| write.event < request.call)..];
        later.iter().take_while(|write| Some(write.event) < request.returned).any(|write| request.is_stored_by(write))
    };
    // A comparison cannot show the write of an empty value, or of one that the key may already have.
    let must_change = |request: &Request<'_>| {
        let Some((key, value)) = request.key.zip(request.value) else { return false };
        let mut earlier = by_key.get(key).into_iter().flatten().take_while(|write| write.event < request.call);
        let is_repeated = request.op == "put" && earlier.any(|it| it.length_ending_with(value) == Some(value.len()));
        !value.is_empty() && !is_repeated
    };
    let has_deliveries = service.requests.iter().any(|request| !request.deliveries.is_empty());
    // The sharded lab keeps its configuration in a server without Raft.
    let replicated: FxHashSet<_> = replicas.applied.iter().map(|it| trace.peers().scope(it.replica.0)).collect();
    let cases = service.requests.iter().filter_map(|request| {
        let returned = request.returned?;
        if request.outcome == Some("fail") {
            let (applied, write) = request.executions(replicas).into_iter().find(|(_, write)| write.key.is_some())?;
            return Some((returned, (request, Case::TookEffect(applied, write))));
        }
        // The controller's clerk returns no status.
        let is_change = matches!(request.op, "join" | "leave" | "move");
        // A scenario checks no values, so it passes although a write is lost.
        let has_harm = service.fails(trace, returned)
            || is_compared && request.executions(replicas).is_empty() && is_missed_by_read(facts, request);
        if request.outcome != Some("ok") && !is_change || !has_harm || facts.coverage().damaged {
            return None;
        }
        if let Some(last) = failed_attempts(trace, request, returned).filter(|_| has_deliveries) {
            return Some((returned, (request, Case::Unanswered(last))));
        }
        if is_change {
            return None;
        }
        let server = request.last_reply().and_then(|delivery| trace.event(delivery.recv).peer());
        let is_recognized =
            request.key.is_some_and(|key| by_key.contains_key(key) || key.len() <= 64 && !by_key.is_empty())
                && executed.contains_key(&trace.event(returned).test());
        let is_lost = request.value.is_some()
            && server.is_none_or(|server| replicated.contains(&trace.peers().scope(server)))
            && request.executions(replicas).is_empty()
            && if is_compared { must_change(request) } else { is_recognized }
            && !is_written(request);
        let case = match (other_entry(facts, request), request.applied.first()) {
            (Some(case), None) => case,
            (_, Some(position)) if is_lost => Case::Skipped(&replicas.applied[*position]),
            _ if is_lost => Case::NotApplied,
            _ => return None,
        };
        if let Case::Skipped(applied) = case {
            service.omission_before(applied).is_none().then_some(())?;
        }
        Some((returned, (request, case)))
    });
    shared::first_of_each_test(facts, cases, |(request, case)| report(facts, request, &case))
}

/// Whether a later get of its key lacks the value of `write`, although no put can have replaced that.
fn is_missed_by_read(facts: &Facts<'_>, write: &Request<'_>) -> bool {
    let Some((value, returned)) = write.value.zip(write.returned) else { return false };
    let test = |request: &Request<'_>| facts.trace().event(request.call).test();
    let others = || {
        let all = facts.service().requests.iter();
        all.filter(|it| it.key == write.key && it.call != write.call && test(it) == test(write))
    };
    let rivals = others().filter(|it| it.op == "put" && it.returned.is_none_or(|end| end > write.call));
    let first_put = rivals.map(|put| put.call).min();
    let is_before_put = |read: &Request<'_>| first_put.is_none_or(|put| read.returned.is_some_and(|end| end < put));
    let mut reads = others().filter(|it| it.call > returned && is_before_put(it));
    reads.any(|read| read.result.is_some_and(|result| !result.contains(value)))
}

/// The clerk's last RPC, if any, provided that none succeeded and that it did not pass the work to another task.
fn failed_attempts(trace: &Trace, request: &Request<'_>, returned: EventId) -> Option<Option<EventId>> {
    let events = trace.task_events(trace.event(request.call).task()?).after(request.call);
    let mut last = None;
    for event in events.iter().take_while(|event| *event < returned).map(|event| trace.event(event)) {
        let is_refusal = event.field("WrongLeader") == Some(true)
            || event
                .field::<&str>("Err")
                .is_some_and(|err| ["Leader", "Group", "Time"].iter().any(|it| err.contains(it)));
        match event.kind()? {
            Kind::RpcReturn if is_refusal || event.field("outcome") != Some("ok") => last = Some(event.id()),
            Kind::Log | Kind::LockWait | Kind::LockAcquire | Kind::LockRelease | Kind::Sleep | Kind::RpcSend => {}
            _ => return None,
        }
    }
    Some(last)
}

fn other_entry<'a, 't>(facts: &'a Facts<'t>, request: &'a Request<'t>) -> Option<Case<'a, 't>> {
    let delivery = request.last_reply()?;
    let submission = request.submissions.iter().find(|submission| submission.delivery.recv == delivery.recv)?;
    let applied = facts.service().replicas.at(submission.replica, submission.index)?;
    (applied.digest != submission.digest && Some(applied.event) < delivery.reply)
        .then_some(Case::OtherEntry(submission, applied))
}

fn report(facts: &Facts<'_>, request: &Request<'_>, case: &Case<'_, '_>) -> Finding {
    let (trace, name) = (facts.trace(), name(request));
    let (delivery, returned) = (request.last_reply(), request.returned.unwrap_or(request.call));
    let replied = delivery.and_then(|delivery| delivery.reply);
    let mut finding = match *case {
        Case::TookEffect(applied, write) => {
            let title = format!("{name} is reported as failed, but it took effect as entry {}", applied.index);
            let is_retried = request.deliveries.len() > 1;
            let fix = if is_retried { REPORT_MAYBE } else { "" };
            let mut finding = shared::error(returned, title, fix);
            finding.indexes = vec![applied.index];
            request.submission(applied).inspect(|submission| {
                shared::witness_submission(trace, &mut finding, submission);
                witness_reply(trace, &mut finding, submission.delivery.reply);
            });
            shared::witness_write(trace, &mut finding, applied.index, write);
            finding
        }
        Case::OtherEntry(submission, applied) => {
            let (peer, index) = (peer(trace, applied.event), applied.index);
            let title =
                format!("{peer} replies to {name} with the result of another command that took its index {index}");
            let fix = "before replying, check that the applied entry has the term or the request id that was \
                submitted; otherwise make the clerk retry";
            let mut finding = shared::error(replied.unwrap_or(returned), title, fix);
            finding.indexes = vec![index];
            shared::witness_submission(trace, &mut finding, submission);
            finding.witness(applied.event, format!("{peer} applies another command at index {index}"));
            finding
        }
        Case::Skipped(applied) => {
            let title = format!("{name} is acknowledged, but its entry {} is applied without its write", applied.index);
            let mut finding = shared::error(applied.event, title, "");
            finding.indexes = vec![applied.index];
            request.submission(applied).inspect(|it| shared::witness_submission(trace, &mut finding, it));
            let text =
                format!("{} applies entry {} and does not store the value", peer(trace, applied.event), applied.index);
            finding.witness(applied.event, text);
            shared::witness_path(trace, &mut finding, applied, None);
            witness_previous(facts, &mut finding, request, applied);
            finding
        }
        Case::Unanswered(Some(last)) => {
            let title = format!("the clerk returns from {name} although no attempt succeeded");
            let mut finding = shared::error(returned, title, "");
            let is_lost = trace.event(last).field("outcome") != Some("ok");
            finding
                .witness(last, if is_lost { "its last attempt gets no reply" } else { "its last attempt is refused" });
            finding
        }
        Case::Unanswered(None) => {
            let title = format!("the clerk returns from {name} without sending a request");
            shared::error(returned, title, "")
        }
        Case::NotApplied => {
            let title = format!("{name} returns successfully, but no replica executes it");
            let mut finding = shared::error(replied.unwrap_or(returned), title, "");
            request.submissions.last().inspect(|it| shared::witness_submission(trace, &mut finding, it));
            finding
        }
    };
    shared::witness_call(&mut finding, request);
    witness_reply(trace, &mut finding, replied);
    finding.witness(
        returned,
        format!("the clerk returns {}", if request.outcome == Some("fail") { "an error" } else { "success" }),
    );
    shared::spoil(facts, &mut finding, request.key);
    if let Some(peer) = replied.and_then(|reply| trace.event(reply).peer()) {
        finding.affected_by.push((Object::History(trace.peers().scope(peer)), finding.key_event));
    }
    finding
}

fn witness_reply(trace: &Trace, finding: &mut Finding, reply: Option<EventId>) {
    let Some(reply) = reply else { return };
    let status = named_fields(trace.event(reply)).find(|(name, ..)| name.starts_with("Err"));
    let status = status.map(|(_, _, value, name)| if name == value.to_string() { shared::shown(value) } else { name });
    let status = status.map(|status| format!(" {status}"));
    finding.witness(reply, format!("{} replies{}", peer(trace, reply), status.unwrap_or_default()));
}

/// Shows the latest request that the replica did execute, whose lines record and check sequence numbers.
fn witness_previous(facts: &Facts<'_>, finding: &mut Finding, request: &Request<'_>, skipped: &Applied<'_>) {
    let (trace, service) = (facts.trace(), facts.service());
    let earlier = service.requests.iter().rev().filter(|other| other.call < request.call);
    let mut entries =
        earlier.flat_map(|other| other.applied.iter().map(move |at| (other, &service.replicas.applied[*at])));
    let Some((other, applied)) =
        entries.find(|(other, it)| it.replica == skipped.replica && other.execution(it).is_some())
    else {
        return;
    };
    other.submission(applied).inspect(|it| shared::witness_submission(trace, finding, it));
    for write in
        applied.writes.iter().filter(|write| write.key.is_some() && service.replicas.is_replicated(write)).take(2)
    {
        shared::witness_write(trace, finding, applied.index, write);
    }
}

#[cfg(test)]
mod tests {
    use crate::detect::detectors::service::tests::{PASSES, variant};

    #[test]
    fn a_write_that_is_never_sent() {
        let unsent = r#"{"ts":9100,"task":1,"kind":"op.call","client":1,"model":"kv","op":"put","key":"k","args":"","src":"client.go:21"}
            {"ts":9200,"task":1,"kind":"op.return","client":1,"outcome":"ok","src":"client.go:22"}
            {"ts":10000"#;
        let replaced =
            [(r#""digest":"other""#, r#""digest":"dPut""#), (r#""key":"j","value":"y""#, r#""key":"k","value":"x""#)];
        let verdict = r#"error reply-contradicts-execution: the clerk returns from Put("k", "") without sending a request
            client.go:21 a client calls Put("k", "")
            client.go:22 the clerk returns success"#;
        variant("reply-contradicts-execution", &[], &[replaced[0], replaced[1], (r#"{"ts":10000"#, unsent)], verdict);
    }

    #[test]
    fn a_compared_store_needs_no_other_write_but_shows_only_changes() {
        let (name, removed) = ("reply-contradicts-execution", [r#""service":"write""#]);
        let compared = (r#""digest":"other""#, r#""digest":"dPut","compared":true"#);
        let verdict = r#"error reply-contradicts-execution: Put("k", "x") is acknowledged, but its entry 7 is applied without its write
            client.go:20 a client calls Put("k", "x")
            server.go:40 peer 0 receives the request
            server.go:45 peer 0 submits {Kind: "Put"} as entry 7
            server.go:70 peer 0 applies entry 7 and does not store the value
            server.go:40 peer 0 replies
            client.go:20 the clerk returns success"#;
        variant(name, &removed, &[compared], verdict);
        let clean = "clean reply-contradicts-execution";
        variant(name, &removed, &[compared, (r#""args":"x""#, r#""args":"""#)], clean);
        variant(name, &removed, &[compared, PASSES], clean);
        let read = r#"{"ts":9100,"task":1,"kind":"op.call","client":1,"model":"kv","op":"get","key":"k"}
            {"ts":9200,"task":1,"kind":"op.return","client":1,"outcome":"ok","result":""}
            {"ts":10000"#;
        variant(name, &removed, &[compared, PASSES, (r#"{"ts":10000"#, read)], verdict);
        let same_value = r#"{"ts":1,"peer":0,"task":2,"kind":"log","service":"take","args":{"index":6,"digest":"a","compared":true}}
            {"ts":2,"peer":0,"task":2,"kind":"log","service":"write","args":{"field":"KVServer.data","key":"k","value":"x"}}
            {"ts":1000,"#;
        variant(name, &removed, &[compared, (r#"{"ts":1000,"#, same_value)], clean);
    }

    #[test]
    fn a_clerk_that_gives_up() {
        let verdict = r#"error reply-contradicts-execution: the clerk returns from Put("k", "x") although no attempt succeeded
            client.go:20 a client calls Put("k", "x")
            client.go:30 its last attempt gets no reply
            client.go:20 the clerk returns success"#;
        let dropped = (r#""outcome":"ok","src":"client.go:30""#, r#""outcome":"dropped","src":"client.go:30""#);
        variant("reply-contradicts-execution", &[], &[dropped], verdict);
    }

    #[test]
    fn a_reply_for_the_submitted_entry_is_clean() {
        let replaced =
            [(r#""digest":"other""#, r#""digest":"dPut""#), (r#""key":"j","value":"y""#, r#""key":"k","value":"x""#)];
        variant("reply-contradicts-execution", &[], &replaced, "clean reply-contradicts-execution");
    }
}
