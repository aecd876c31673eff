//! Describes a failed request in one sentence, and its path in steps.

use peerscope_format::value::{MapRef, ValueRef};
use peerscope_trace::model::{EventId, PeerId};
use peerscope_trace::text::duration;

use super::answers::{Answer, Reach};
use super::attempt::{Attempt, contents, shorten};
use super::operations::Operation;
use super::{Conflict, FailedRequest, Trouble};
use crate::describe::Words;
use crate::diagnose::failure::Failure;
use crate::diagnose::hang::elapsed;
use crate::facts::Facts;
use crate::facts::service::Step;
use crate::finding::Witness;

/// How many groups of answers are shown besides the one that is followed.
const MAX_OTHER_ANSWERS: usize = 2;

pub(super) fn summary(
    failure: &Failure<'_, '_>,
    request: &FailedRequest,
    operation: &Operation<'_>,
    answers: &[Answer],
) -> String {
    let (facts, name) = (failure.facts, &operation.name);
    let until = |end| duration::format(elapsed(operation.call, end));
    let furthest = answers.first().map(|it| match it.last.method(facts) {
        method if method.contains(&operation.kind) => format!(": {}", answer(facts, it)),
        method => format!(": to its {method}, {}", answer(facts, it)),
    });
    let furthest = furthest.unwrap_or_default();
    match request.trouble {
        Trouble::Repeated => format!("{name} is called again and again for {}{furthest}", until(failure.event)),
        Trouble::Slow => {
            let time = until(operation.end.unwrap_or(failure.event));
            format!("{name}, the last call, takes {time}: {}", request.delay.first().map_or("", |it| &it.text))
        }
        Trouble::Result => {
            let missing = request.conflict.as_ref().filter(|conflict| conflict.is_missing);
            let missing = missing.map(|it| format!(", without the value of {}, which had succeeded", it.name));
            let last = if request.end == Some(failure.event.id()) { "" } else { ", the last call," };
            format!("{name}{last} {}{}", result(facts, operation), missing.unwrap_or_default())
        }
        _ => format!("{name} has not returned after {}{furthest}", until(failure.event)),
    }
}

fn result(facts: &Facts<'_>, operation: &Operation<'_>) -> String {
    let reply = operation.last_answered().and_then(Attempt::answer).map(|it| contents(facts.trace().event(it)));
    match (operation.end.and_then(|end| end.field::<&str>("result")), reply) {
        (Some(result), _) => format!("returns \"{}\"", shorten(result)),
        (None, Some(reply)) if !reply.is_empty() => format!("returns after the reply {reply}"),
        (None, None) if !operation.attempts.is_empty() => "returns without a reply".into(),
        _ => "returns".into(),
    }
}

/// Such as `peers 0 and 2 of cluster 101`.
fn servers(facts: &Facts<'_>, peers: &[PeerId]) -> String {
    let (trace, Some(first)) = (facts.trace(), peers.first()) else { return "the server".into() };
    let names = Words(trace).peers(peers);
    let names_group = !Words(trace).group_of(*first).is_empty();
    match trace.peers().scope(*first).cluster {
        Some(id) if trace.clusters().len() > 1 && !names_group => {
            format!("{names} of cluster {}", trace.clusters().name(id))
        }
        _ => names,
    }
}

/// Such as `peer 1, the leader, answers Err=ErrWrongGroup (149 times in 30 s)`.
pub(super) fn answer(facts: &Facts<'_>, answer: &Answer) -> String {
    let (trace, last) = (facts.trace(), &answer.last);
    let (mut who, is_one) = (servers(facts, &answer.peers), answer.peers.len() < 2);
    if is_one && last.recv.is_some_and(|recv| facts.roles().leading_at(trace.event(recv)).is_some()) {
        who += ", the leader,";
    }
    let what = match &answer.reply {
        Some(reply) => format!("{who} {} {reply}", if is_one { "answers" } else { "answer" }),
        None if answer.reach == Reach::Network => format!("no reply comes from {who}"),
        None => format!("the handler on {who} does not reply"),
    };
    if answer.count == 1 {
        return what.trim_end().to_owned();
    }
    let time = duration::format(elapsed(trace.event(answer.first), trace.event(last.returned.unwrap_or(last.send))));
    format!("{} ({} times in {time})", what.trim_end(), answer.count)
}

pub(super) fn health(facts: &Facts<'_>, attempt: &Attempt) -> Option<String> {
    let (trace, entry) = (facts.trace(), attempt.entry.as_ref()?);
    let after = |event| duration::format(elapsed(trace.event(entry.append), trace.event(event)));
    let (committed, sent) = (format!("Raft committed this request as entry {}", entry.index), entry.delivery?);
    // Raft's own event is where it begins to send. Only a step of the service shows that the entry has arrived.
    let is_taken = |event: &EventId| Step::of(trace.event(*event)).is_some();
    let records_takes = facts.service().replicas.applied.first().is_some_and(|first| is_taken(&first.event));
    Some(match entry.applies.iter().copied().find(is_taken) {
        Some(take) => format!("{committed}, and delivered it after {}", after(take)),
        None if records_takes => format!("{committed} within {}, but no service has received it", after(sent)),
        None => format!("{committed} within {}", after(sent)),
    })
}

pub(super) fn steps(
    facts: &Facts<'_>,
    request: &FailedRequest,
    operation: &Operation<'_>,
    answers: &[Answer],
    meanwhile: Option<&Answer>,
) -> Vec<Witness> {
    let mut steps = request.delay.clone();
    if operation.is_declared {
        steps.push(Witness::new(operation.call.id(), format!("a client calls {}", operation.name)));
        let end = request.end.map(|end| Witness::new(end, format!("{} {}", operation.kind, result(facts, operation))));
        steps.extend(end);
    }
    if let Some(Answer { last, .. }) = meanwhile {
        let (who, fields) = (server(facts, last.send), contents(facts.trace().event(last.send)));
        steps.push(Witness::new(last.send, format!("meanwhile {who} keeps sending {}({fields})", last.method(facts))));
    }
    let relevant = answers.iter().filter(|answer| match request.trouble {
        // An attempt that left no entry has no bearing on a result.
        Trouble::Result => answer.reach == Reach::Log,
        Trouble::Repeated => answer.count > 1,
        _ => true,
    });
    for answer in relevant.take(1 + MAX_OTHER_ANSWERS).chain(meanwhile) {
        let last = &answer.last;
        let event = last.answer().or(last.handling(facts).last().map(|event| event.id()));
        steps.push(Witness::new(event.or(last.returned).unwrap_or(last.send), self::answer(facts, answer)));
    }
    steps.extend(request.followed.iter().flat_map(|attempt| round_trip(facts, attempt, "the client")));
    steps.extend(request.conflict.iter().flat_map(|conflict| earlier_write(facts, conflict)));
    steps.sort_by_key(|step| step.event);
    steps.dedup_by_key(|step| step.event);
    steps
}

fn server(facts: &Facts<'_>, event: EventId) -> String {
    servers(facts, facts.trace().event(event).peer().as_slice())
}

/// The steps of `attempt` until its reply. An empty `caller` stands for a peer.
pub(super) fn round_trip(facts: &Facts<'_>, attempt: &Attempt, caller: &str) -> Vec<Witness> {
    let (trace, method) = (facts.trace(), attempt.method(facts));
    let step = |event, what: &str| Witness::new(event, format!("{} {what}", server(facts, event)).trim_end());
    let sends = format!("sends {method}({})", contents(trace.event(attempt.send)));
    let mut steps = match caller {
        "" => vec![step(attempt.send, &sends)],
        _ => vec![Witness::new(attempt.send, format!("{caller} {sends}"))],
    };
    steps.extend(attempt.recv.map(|recv| step(recv, &format!("receives {method}"))));
    if let Some(entry) = &attempt.entry {
        let command = Step::of(trace.event(entry.submit)).and_then(|step| step.get::<MapRef<'_>>("command"));
        let command = command.map_or("it".into(), |it| ValueRef::Map(it).to_string());
        steps.push(step(entry.submit, &format!("submits {command} as entry {}", entry.index)));
        steps.extend(attempt.own_apply(facts).map(|apply| step(apply, &format!("applies entry {}", entry.index))));
    }
    steps.extend(attempt.reply.map(|reply| step(reply, &format!("answers {}", contents(trace.event(reply))))));
    steps
}

fn earlier_write(facts: &Facts<'_>, conflict: &Conflict) -> Vec<Witness> {
    let step = |event, what: &str| Witness::new(event, format!("{} {what}", server(facts, event)));
    let mut steps = vec![Witness::new(conflict.call, format!("a client calls {}, which succeeds", conflict.name))];
    steps.extend(match (conflict.store, conflict.apply) {
        (Some(store), _) => Some(step(store, &format!("stores the value of {}", conflict.name))),
        (None, Some(apply)) if conflict.control.is_some() => {
            Some(step(apply, &format!("takes the entry of {}, and does not store its value", conflict.name)))
        }
        _ => conflict.handler.map(|(_, reply)| step(reply, &format!("acknowledges {}", conflict.name))),
    });
    steps
}
