//! The part of the `answer-before-persist` detector for a node whose syncs are recorded, but not what they save.
//!
//! Any sync of the node counts as persisting. The only sure violation is then a handler that changes the vote or the
//! log, and replies with no sync at all since its request.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::describe::raft::{change_text, name, writing};
use crate::facts::Facts;
use crate::facts::raft::rounds::Request;
use crate::facts::raft::steps::{Step, following, replay};
use crate::finding::{Class, Finding, Nature};

const SYNCED: &str = "synced_file";

/// The events at which a node completes a sync.
pub(super) fn syncs<'f, 't>(facts: &'f Facts<'t>) -> impl Iterator<Item = Event<'t>> + 'f {
    facts.trace().events_with_field(&[Kind::Log], SYNCED).filter(|event| event.topic() == Some("state"))
}

/// Reports the first such reply of each peer to each kind of request.
pub(super) fn findings(facts: &Facts<'_>) -> Vec<Finding> {
    let mut by_peer: FxHashMap<Option<PeerId>, Vec<EventId>> = FxHashMap::default();
    for sync in syncs(facts) {
        by_peer.entry(sync.peer()).or_default().push(sync.id());
    }
    let mut findings = Vec::new();
    let mut reported = FxHashSet::default();
    replay(facts, |step| {
        let own = by_peer.get(&Some(step.peer)).map_or(&[][..], Vec::as_slice);
        let next_sync = own.get(own.partition_point(|sync| *sync < step.begin));
        let is_unsynced_at = |event: EventId| next_sync.is_none_or(|sync| *sync > event);
        if step.accepted() == Some(true)
            && is_unsynced_at(step.end())
            && let Some((request, finding)) = promise(facts, step)
            && departure(facts, step.end()).is_some_and(is_unsynced_at)
            && reported.insert((step.peer, request))
        {
            findings.push(finding);
        }
    });
    findings
}

/// Returns the event at which a reply leaves its node, unless another task sends it.
///
/// A one-way reply is recorded when its handler returns. The caller may still wait for a sync before it sends that.
fn departure(facts: &Facts<'_>, reply: EventId) -> Option<EventId> {
    const EXCHANGES: [Kind; 4] = [Kind::MsgSend, Kind::RpcReply, Kind::MsgRecv, Kind::RpcRecv];
    if facts.trace().event(reply).kind() == Some(Kind::RpcReply) {
        return Some(reply);
    }
    let next = following(facts, reply).find(|event| event.kind().is_some_and(|kind| EXCHANGES.contains(&kind)))?;
    let writes_socket = next.kind() == Some(Kind::MsgSend) && next.field::<u64>("bytes").is_some();
    (writes_socket || next.kind() == Some(Kind::RpcReply)).then_some(next.id())
}

/// Describes the new state that the step's reply makes known.
fn promise(facts: &Facts<'_>, step: &Step<'_>) -> Option<(Request, Finding)> {
    let trace = facts.trace();
    let reply = step.end();
    let input = step.input?;
    let (change, what, acknowledgement, index) = match input.request {
        Request::Vote => {
            let vote = step.writes.vote?;
            (vote, change_text(trace, vote), "grants its vote".to_owned(), None)
        }
        Request::Append => {
            let append = step.writes.append?;
            let entry = facts.logs().at(step.peer, append)?.reaches()?;
            // A follower may store entries at once, and acknowledge only the older ones that it has synced.
            let confirmed = trace.event(reply).field::<u64>("index");
            if confirmed.is_some_and(|index| index < entry.index) {
                return None;
            }
            (append, writing(Words(trace), &entry), format!("acknowledges {}", name(&entry)), Some(entry.index))
        }
        _ => return None,
    };
    let who = Words(trace).peer(step.peer);
    let title = format!("{who} {acknowledgement}, but has synced no file since the request arrived");
    let mut finding = Finding::new(Class::Happened, Nature::Violation, change, title, "");
    finding.indexes.extend(index);
    finding.witness(input.event, format!("{who} receives {}", input.arguments.method.unwrap_or("the request")));
    finding.witness(change, what);
    finding.witness(reply, format!("{who} {acknowledgement}"));
    finding.peers = vec![step.peer];
    finding.term = trace.event(reply).term();
    Some((input.request, finding))
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END, detect_all};
    use crate::testing::trace_and_problems;

    const SYNC: &str = r#""kind":"log","msg":"syncs a file","topic":"state","synced_file":"votes""#;
    const REQUEST: &str = r#""kind":"msg.recv","msg":1,"method":"RequestVote","from":0,"msg_term":1"#;
    const VOTE: &str = r#""kind":"vote","for":0"#;
    const REPLY: &str = r#""kind":"msg.send","msg":2,"method":"RequestVoteReply","to":0,"granted":true"#;
    const BYTES: &str = r#""kind":"msg.send","msg":3,"method":"TCP","to":0,"bytes":9"#;

    fn titles(events: &[&str]) -> Vec<String> {
        let line = |(ts, event)| format!(r#"{{"ts":{ts},"peer":1,"term":1,"task":1,{event}}}"#);
        let lines = Vec::from_iter(events.iter().enumerate().map(line)).join("\n");
        let (trace, problems) = trace_and_problems(&[&format!("{lines}\n{END}")]);
        let findings = detect_all(&trace, &problems).findings.into_iter();
        findings.filter(|it| it.detector == "answer-before-persist").map(|it| it.finding.title).collect()
    }

    #[test]
    fn a_reply_needs_some_sync_between_its_request_and_its_bytes() {
        let unsynced = ["peer 1 grants its vote, but has synced no file since the request arrived"];
        assert_eq!(titles(&[SYNC, REQUEST, VOTE, REPLY, BYTES]), unsynced);
        assert_eq!(titles(&[REQUEST, VOTE, REPLY, BYTES, SYNC]), unsynced);
        for right in [[VOTE, SYNC, REPLY, BYTES], [SYNC, VOTE, REPLY, BYTES], [VOTE, REPLY, SYNC, BYTES]] {
            assert_eq!(titles(&[&[REQUEST], &right[..]].concat()), [""; 0]);
        }
        // Another task sends the reply, at an unknown time.
        assert_eq!(titles(&[SYNC, REQUEST, VOTE, REPLY]), [""; 0]);
    }
}
