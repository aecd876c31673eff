//! The `wrong-operation-executed` detector: reports a Raft-based service that submits or executes a client request as a
//! different operation, such as a Put as an Append.

use peerscope_format::value::ValueRef;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;
use rustc_hash::{FxHashMap, FxHashSet};

use super::shared::{self, capitalized, name};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::facts::Facts;
use crate::facts::service::{Applied, Request, Submission, Write};
use crate::finding::{Finding, Outcome};

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "wrong-operation-executed",
    summary: "a service executes a request as another operation, such as a Put as an Append",
    explain: Explain {
        what_it_is: "\
A handler submits a command that names another operation than the client called, or the apply loop extends a value \
for a put, or replaces one for an append.",
        why_it_matters: "\
All replicas agree on the wrong result, so nothing looks wrong in Raft. The test fails later, at a read or in code \
that receives arguments of the wrong operation.",
        example: "\
The Leave handler was copied from Join:
  func (sc *ShardCtrler) Leave(...) { sc.rf.Start(Op{Type: Join, GIDs: args.GIDs}) }",
        how_to_fix: "\
Follow the operation's name from the clerk's arguments through the handler's command to the branch that applies it. \
Check that each step copies it, that its field is exported, and that all steps spell it alike.",
        trace: include_str!("examples/wrong_operation_executed.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::OpCall, Kind::OpReturn, Kind::RpcRecv],
    thresholds: &[],
    idle: shared::no_requests,
    run,
};

const SERVICES: [&[&str]; 2] = [&["get", "put", "append"], &["join", "leave", "move", "query"]];

enum Evidence<'a, 't> {
    /// The command has this field, which names the other operation.
    Command(&'a Submission<'t>, &'t str),
    /// The write, and the previous one of the key.
    Write(&'a Applied<'t>, &'a Write<'t>, (u64, &'a Write<'t>)),
    /// A get, and the write whose value it still contains.
    Read(&'a Request<'t>, &'a Request<'t>),
}

struct Case<'a, 't> {
    request: &'a Request<'t>,
    other: &'static str,
    evidence: Evidence<'a, 't>,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let (trace, service) = (facts.trace(), facts.service());
    let failed = service.requests.iter().filter(|request| service.fails(trace, request.call));
    let mut cases: Vec<_> = failed.filter_map(misnamed).collect();
    let misnamed: FxHashSet<_> = cases.iter().map(|case| case.request.call).collect();
    cases.extend(misexecuted(facts).into_iter().filter(|case| !misnamed.contains(&case.request.call)));
    if cases.is_empty() {
        cases.extend(shared::failed_keys(facts).iter().filter_map(|history| misread(facts, history)));
    }
    shared::first_of_each_test(facts, cases.into_iter().map(|case| (case.key_event(), case)), |case| {
        report(facts, &case)
    })
}

/// A command in which some field names another operation and none names the request's.
fn misnamed<'a, 't>(request: &'a Request<'t>) -> Option<Case<'a, 't>> {
    let operations = SERVICES.iter().find(|operations| operations.contains(&request.op))?;
    let submission = request.submissions.first()?;
    let names: Vec<_> = (submission.command?.iter())
        .filter_map(|(field, value)| if let ValueRef::Text(text) = value { Some((field, text)) } else { None })
        .filter(|(_, text)| Some(*text) != request.key && Some(*text) != request.value)
        .map(|(field, text)| (field, text.to_lowercase()))
        .collect();
    let mentions = |text: &str| operations.iter().filter(|op| text.contains(**op)).copied().collect::<Vec<_>>();
    // A name such as `PutAppend` decides nothing.
    let named: Vec<_> =
        names.iter().map(|(field, text)| (*field, mentions(text))).filter(|it| it.1.len() == 1).collect();
    let (field, other) = named.first().filter(|_| named.iter().all(|(_, ops)| ops[0] != request.op))?;
    Some(Case { request, other: other[0], evidence: Evidence::Command(submission, field) })
}

/// Puts that extend the previous value, and appends that replace it in a failed test where none extends it.
fn misexecuted<'a, 't>(facts: &'a Facts<'t>) -> Vec<Case<'a, 't>> {
    let (trace, service) = (facts.trace(), facts.service());
    let mut writes: Vec<_> = (service.requests.iter())
        .flat_map(|request| request.applied.iter().map(move |position| (request, &service.replicas.applied[*position])))
        .filter_map(|(request, applied)| Some((request, applied, request.execution(applied)?)))
        .filter(|(.., write)| write.how == "set" && write.key.is_some())
        .collect();
    writes.sort_by_key(|(.., write)| write.event);
    let (mut latest, mut extending, mut seen) = (FxHashMap::default(), FxHashSet::default(), FxHashSet::default());
    let mut cases = Vec::new();
    for (request, applied, write) in writes {
        let value = request.value.unwrap_or_default();
        let length = write.length_ending_with(value).unwrap_or_default();
        if request.op == "append" && length > value.len() {
            extending.insert(trace.event(request.call).test());
        }
        let place = (applied.replica, write.field, request.key);
        let Some((before, index, previous)) = latest.insert(place, (length, applied.index, write)) else { continue };
        let other = match request.op {
            "put" if length == before + value.len() => "append",
            "append" if length == value.len() && service.fails(trace, request.call) => "put",
            _ => continue,
        };
        let is_restored = || service.replicas.restore_before(applied).is_some_and(|it| it.event > previous.event);
        if before > 0 && !is_restored() && seen.insert(request.call) {
            cases.push(Case { request, other, evidence: Evidence::Write(applied, write, (index, previous)) });
        }
    }
    cases.retain(|case| case.other == "append" || !extending.contains(&trace.event(case.request.call).test()));
    cases
}

/// For a put whose write is not recorded: a get that directly follows it and returns the previous value plus its own.
fn misread<'a, 't>(facts: &Facts<'t>, history: &[&'a Request<'t>]) -> Option<Case<'a, 't>> {
    let mut writes: Vec<&Request<'_>> = Vec::new();
    for request in history {
        if request.value.is_some() {
            writes.push(request);
        } else if let (Some(result), [.., previous, put]) = (request.result, &writes[..])
            && put.op == "put"
            && put.returned.is_some_and(|returned| returned < request.call)
            && let Some((old, new)) =
                previous.value.zip(put.value).filter(|(old, new)| !old.is_empty() && !new.is_empty())
            && result.strip_suffix(new).is_some_and(|start| start.ends_with(old))
            && history
                .iter()
                .filter_map(|other| other.value)
                .filter(|it| it.ends_with(new) || new.ends_with(it))
                .count()
                == 1
            && put.executions(&facts.service().replicas).is_empty()
        {
            return Some(Case { request: put, other: "append", evidence: Evidence::Read(request, previous) });
        }
    }
    None
}

impl Case<'_, '_> {
    fn key_event(&self) -> EventId {
        match self.evidence {
            Evidence::Command(submission, _) => submission.event,
            Evidence::Write(_, write, _) => write.event,
            Evidence::Read(..) => self.request.last_reply().map_or(self.request.call, |delivery| delivery.recv),
        }
    }
}

fn report(facts: &Facts<'_>, case: &Case<'_, '_>) -> Finding {
    let (trace, request) = (facts.trace(), case.request);
    let (own, other) = (capitalized(request.op), capitalized(case.other));
    let effect = if case.other == "append" { "extends" } else { "replaces" };
    let title = format!("{} is executed as {other}: it {effect} the previous value", name(request));
    let mut finding = shared::error(case.key_event(), title, "");
    shared::witness_call(&mut finding, request);
    match case.evidence {
        Evidence::Command(submission, field) => {
            finding.title = format!("{} is submitted to Raft as {other}", name(request));
            finding.fix =
                format!("set the command's `{field}` to {own} for this request, in the clerk and in the handler")
                    .into();
            shared::witness_submission(trace, &mut finding, submission);
            if let Some(applied) = request.applied.first().map(|position| &facts.service().replicas.applied[*position])
            {
                let text = format!("{} applies entry {}", shared::peer(trace, applied.event), applied.index);
                finding.witness(applied.event, text);
            }
        }
        Evidence::Write(applied, write, (index, previous)) => {
            request.submission(applied).inspect(|it| shared::witness_submission(trace, &mut finding, it));
            shared::witness_write(trace, &mut finding, index, previous);
            shared::witness_path(trace, &mut finding, applied, Some(write.event));
            shared::witness_write(trace, &mut finding, applied.index, write);
        }
        Evidence::Read(read, previous) => {
            shared::witness_call(&mut finding, previous);
            finding
                .witness(case.key_event(), format!("{} receives the request", shared::peer(trace, case.key_event())));
            shared::witness_read(&mut finding, read);
        }
    }
    shared::spoil(facts, &mut finding, request.key);
    finding
}

#[cfg(test)]
mod tests {
    use crate::detect::detectors::service::tests::variant;

    #[test]
    fn an_rpc_for_another_key_is_not_part_of_the_call() {
        let replaced = [(r#""to":0"#, r#""to":0,"Key":"latest""#)];
        variant("wrong-operation-executed", &[], &replaced, "clean wrong-operation-executed");
    }

    #[test]
    fn an_rpc_for_the_same_or_a_shortened_key_is_part_of_the_call() {
        let (_, verdict) = super::DETECTOR.explain.trace.split_once("\n\n").unwrap();
        for fields in [r#""to":0,"Key":"k""#, r#""to":0,"Key":"70:…k""#] {
            variant("wrong-operation-executed", &[], &[(r#""to":0"#, fields)], verdict);
        }
    }

    #[test]
    fn a_name_of_two_operations_decides_nothing() {
        let replaced = [(r#""Kind":"Put""#, r#""Kind":"PutAppend""#)];
        variant("wrong-operation-executed", &[], &replaced, "clean wrong-operation-executed");
    }
}
