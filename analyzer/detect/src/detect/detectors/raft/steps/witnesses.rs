//! Describes one step of a Raft peer for a finding of the `invalid-step` detector. It lists the request, the peer's
//! state at the time, each change of state and the reply as the finding's witness events.

use peerscope_format::vocabulary::{Kind, LogAppend};
use peerscope_trace::model::{Event, EventId};

use super::context::Context;
use crate::describe::raft::change_text;
use crate::describe::verbs::{snapshot_action, verb};
use crate::facts::raft::rounds::Request;
use crate::facts::raft::rounds::message::{Arguments, Results};
use crate::facts::raft::steps::{RaftRole, Step};
use crate::finding::Finding;

/// How far before a change its task's last reply is looked for.
const MAX_DISTANCE: usize = 16;

/// Adds the events of `step` as witnesses.
pub(super) fn add(cx: &Context<'_, '_>, step: &Step<'_>, finding: &mut Finding) {
    let (trace, peer) = (cx.facts.trace(), cx.name(step.peer));
    if let Some(input) = &step.input {
        let call = call(input.request, &input.arguments);
        match input.sent {
            Some(sent) => {
                finding.witness(sent.event, format!("{} sends {call} to {peer}", cx.name(sent.peer)));
                finding.witness(input.event, format!("{peer} handles it{}", state(cx, step)));
            }
            None => finding.witness(input.event, format!("{peer} handles {call}{}", state(cx, step))),
        }
    } else if let Some(arguments) = &step.request {
        finding.witness(step.begin, format!("{peer} sends {}", call(Request::Vote, arguments)));
    } else if let Some(reply) = last_reply(trace.event(step.begin)).filter(|_| step.writes.term.is_some()) {
        let term = Results::default().with(reply).term.map(|term| format!(" with term={term}")).unwrap_or_default();
        finding.witness(reply.id(), format!("{peer} receives a reply{term}"));
    }
    let writes = &step.writes;
    for event in [writes.term, writes.role, writes.vote].into_iter().flatten() {
        finding.witness(event, change_text(trace, event));
    }
    for event in [writes.snapshot, writes.truncate, writes.append, writes.commit].into_iter().flatten() {
        if let Some(change) = change(trace.event(event)) {
            finding.witness(event, format!("{peer} {change}"));
        }
    }
    if let Some((event, results)) = step.reply {
        let flag = if step.handles(Request::Vote).is_some() { "voteGranted" } else { "success" };
        let values =
            [results.term.map(|term| format!(" term={term}")), results.accepted.map(|it| format!(" {flag}={it}"))];
        finding.witness(event, format!("{peer} replies{}", values.into_iter().flatten().collect::<Vec<_>>().join(",")));
    }
}

fn last_reply(event: Event<'_>) -> Option<Event<'_>> {
    let trace = event.trace();
    let earlier = trace.line_events(event.line()?).before(event.id()).iter().rev().take(MAX_DISTANCE);
    earlier.map(|at: EventId| trace.event(at)).find(|event| event.kind() == Some(Kind::RpcReturn))
}

/// `AppendEntries(term=2, prevLogIndex=4, ...)`.
fn call(request: Request, arguments: &Arguments<'_>) -> String {
    let (method, last, last_term) = match request {
        Request::Vote => ("RequestVote", "lastLogIndex", "lastLogTerm"),
        Request::Snapshot => ("InstallSnapshot", "lastIncludedIndex", "lastIncludedTerm"),
        Request::Append => ("AppendEntries", "lastIndex", "lastTerm"),
        Request::Heartbeat => ("Heartbeat", "lastIndex", "lastTerm"),
    };
    let values = [
        ("term", arguments.term.map(|term| term.0)),
        ("prevLogIndex", arguments.prev),
        ("prevLogTerm", arguments.prev_term.map(|term| term.0)),
        ("entries", arguments.count),
        ("leaderCommit", arguments.leader_commit),
        (last, arguments.last),
        (last_term, arguments.last_term.map(|term| term.0)),
    ];
    let values: Vec<_> = values.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?))).collect();
    format!("{method}({})", values.join(", "))
}

/// `: follower, currentTerm=2, ...`, without the parts that are not recorded.
fn state(cx: &Context<'_, '_>, step: &Step<'_>) -> String {
    let state = &step.before;
    let role = state.role.filter(|_| cx.records_leaders(step.peer)).map(|role| match role {
        RaftRole::Follower => "follower".to_owned(),
        RaftRole::Candidate => "candidate".to_owned(),
        RaftRole::Leader => "leader".to_owned(),
    });
    let end = cx.log_before(step).and_then(|log| cx.log_end(state, &log));
    let parts = [
        role,
        state.term.map(|term| format!("currentTerm={term}")),
        (state.commit > 0).then(|| format!("commitIndex={}", state.commit)),
        end.map(
            |(term, index)| if index == 0 { "empty log".into() } else { format!("last entry {index} of term {term}") },
        ),
    ];
    let parts: Vec<_> = parts.into_iter().flatten().collect();
    if parts.is_empty() { String::new() } else { format!(" ({})", parts.join(", ")) }
}

fn change(event: Event<'_>) -> Option<String> {
    let index = |name| event.field::<u64>(name);
    Some(match event.kind()? {
        Kind::Commit => format!("sets commitIndex={}", index("index")?),
        Kind::LogTruncate => format!("removes its entries from index {}", index("from")?),
        Kind::Snapshot => snapshot_action(event, index("last_index")?),
        _ => match (index("first")?, event.typed::<LogAppend<'_>>()?.entries?.len() as u64) {
            (first, 1) => format!("{} entry {first}", verb(event)),
            (first, count) => {
                format!("{} entries {first} to {}", verb(event), first.checked_add(count.checked_sub(1)?)?)
            }
        },
    })
}
