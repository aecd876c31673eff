//! Describes one trace event as a short English phrase, such as "votes for peer 1 in term 2".
//!
//! The viewer, filters, stories and the comparison of two runs all use this phrase. It has no subject, and is escaped.

use peerscope_detect::describe::in_term;
use peerscope_detect::describe::verbs::{snapshot_action, verb};
use peerscope_detect::facts::Facts;
use peerscope_format::print;
use peerscope_format::value::{Id, Ids, ValueRef};
use peerscope_format::vocabulary::Body;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId};

use super::names::{self, MAX_TEXT, enumerate, lock_of, name, named_peer, named_task, safe};
use super::objects::object_text;
use super::operations::operation_text;
use crate::report::duration;
use crate::report::escape::without_colors;
use crate::report::log::describe;
use crate::report::template;

/// What happened, in one line without its subject: "votes for peer 1 in term 2".
pub fn event_text(facts: &Facts<'_>, event: EventId) -> String {
    let event = facts.trace().event(event);
    let body = event.body();
    let text = raft_text(event, &body)
        .or_else(|| message_text(facts, event, &body))
        .or_else(|| task_text(event, &body))
        .or_else(|| lock_text(facts, event, &body))
        .or_else(|| object_text(event))
        .or_else(|| operation_text(event))
        .or_else(|| test_text(event));
    // Other kinds are described as in `peerscope log`.
    let text = text.unwrap_or_else(|| describe(event));
    // The verb of these says so.
    let is_said = matches!(event.kind(), Some(Kind::TermChange | Kind::Vote | Kind::LogAppend | Kind::Snapshot));
    let restored = match event.restored() {
        true if event.field("kept_by") == Some("ring") => " (kept by the ring)",
        true if !is_said => " (restored from disk)",
        _ => "",
    };
    safe(&text, MAX_TEXT) + restored
}

/// Appends the fields that the program has named itself to the `text` of `event`, unless that shows them already.
pub fn with_own_fields(text: String, event: Event<'_>) -> String {
    let is_imported = event.trace().source(event.source()).is_imported();
    let msg = match event.body() {
        _ if event.kind().is_none() => return text,
        Body::Fault(_) => return text,
        // Its text has the program's fields already, and the others are the importer's.
        Body::Log(_) if is_imported => return text,
        Body::Log(line) => line.msg.unwrap_or_default(),
        _ => "",
    };
    // A line is shown beside its term.
    let own_term = event.term().map(|term| format!("{}={term}", print::TERM_FIELD));

    let mut fields = Vec::new();
    for (name, value) in super::field::all(event, false) {
        let field = without_colors(format!("{name}={value}"));
        let is_shown = template::shows(msg, name) || text.contains(&field) || own_term.as_ref() == Some(&field);
        if !is_shown {
            fields.push(field);
        }
    }
    if fields.is_empty() { text } else { format!("{text} ({})", safe(&fields.join(" "), MAX_TEXT)) }
}

fn raft_text(event: Event<'_>, body: &Body<'_>) -> Option<String> {
    let verb = verb(event);
    Some(match *body {
        Body::Role(body) => format!("{verb} {}{}", name(body.role?), in_term(event.term())),
        Body::TermChange(_) => format!("{verb} term {}", event.term()?),
        Body::Vote(body) if body.candidate.is_none() && !event.restored() => {
            format!("clears its vote{}", in_term(event.term()))
        }
        Body::Vote(body) => format!("{verb} for {}{}", named_peer(event, body.candidate), in_term(event.term())),
        Body::LogAppend(body) => match (body.first, body.entries.map(|entries| entries.len() as u64)) {
            (_, Some(0)) => format!("{verb} no entries"),
            (Some(first), Some(1) | None) => format!("{verb} entry {first}"),
            (Some(first), Some(count)) => format!("{verb} entries {first} to {}", first.0.saturating_add(count - 1)),
            (None, _) => format!("{verb} entries"),
        },
        Body::LogTruncate(body) => format!("truncates its log from index {}", body.from?),
        Body::Commit(body) => format!("{verb} up to {}", body.index?),
        Body::Apply(body) => format!("{verb} entry {}", body.index?),
        Body::Progress(body) => {
            let part =
                |what: &str, index: Option<_>| index.map_or_else(String::new, |index| format!(", {what} {index}"));
            let (next, matched) = (part("nextIndex", body.next), part("matchIndex", body.matched));
            format!("updates the progress of {}{next}{matched}", named_peer(event, body.of))
        }
        Body::Persist(body) => {
            let vote = |id| if matches!(id, Id::Negative(_)) { "none".into() } else { named_peer(event, Some(id)) };
            let mut values = Vec::new();
            values.extend(body.durable_term.map(|term| format!("term {term}")));
            values.extend(body.vote.map(|id| format!("votedFor {}", vote(id))));
            values.extend(body.last_index.map(|index| format!("log up to index {index}")));
            if values.is_empty() { "persists its state".into() } else { format!("persists {}", values.join(", ")) }
        }
        Body::Snapshot(body) => snapshot_action(event, body.last_index?),
        Body::Invariant(body) => {
            let name = body.name.map_or_else(|| "an invariant".into(), |text| format!("invariant {}", name(text)));
            format!("{name} {}", if body.holds == Some(false) { "is violated" } else { "holds" })
        }
        Body::PeerStart(_) => format!("starts{}", how(event.how_started())),
        Body::PeerStop(body) => format!("stops{}", how(body.how)),
        _ => return None,
    })
}

fn how(text: Option<&str>) -> String {
    text.map_or_else(String::new, |text| format!(" ({})", name(text)))
}

fn message_text(facts: &Facts<'_>, event: Event<'_>, body: &Body<'_>) -> Option<String> {
    let method = |own: Option<&str>| match own {
        Some(own) => name(own),
        None => names::rpc_of(event).map_or_else(|| "a message".into(), |rpc| names::method(facts, rpc)),
    };
    // An event may omit fields that other events of its RPC have.
    let rpc = || names::rpc_of(event).map(|rpc| facts.rpcs().get(rpc));
    let peer = |known: Option<PeerId>, own: Option<Id<'_>>| match (own, known) {
        (None, Some(known)) => names::peer(event.trace(), known),
        _ => named_peer(event, own),
    };
    let caller = |own| peer(rpc().and_then(|rpc| rpc.caller), own);
    let callee = |own| peer(rpc().and_then(|rpc| rpc.callee), own);
    let with_term = |term: Option<_>| term.map_or_else(String::new, |term| format!(", term {term}"));
    Some(match *body {
        Body::RpcSend(body) => {
            format!("sends a request to {}: {}{}", callee(body.to), method(body.method), with_term(body.msg_term))
        }
        Body::RpcRecv(body) => {
            format!("receives {} from {}{}", method(body.method), caller(body.from), with_term(body.msg_term))
        }
        Body::RpcReply(body) => {
            let verdict = verdict(body.outcome, body.granted, body.success, body.msg_term);
            format!("replies to {} from {}{verdict}", method(body.method), caller(body.to))
        }
        Body::RpcReturn(body) => {
            let verdict = verdict(body.outcome.or(Some("ok")), body.granted, body.success, body.msg_term);
            format!("{} to {} returns{verdict}", method(body.method), callee(body.from))
        }
        Body::MsgSend(body) => {
            format!("sends {} to {}{}", method(body.method), named_peer(event, body.to), with_term(body.msg_term))
        }
        Body::MsgRecv(body) => {
            format!(
                "receives {} from {}{}",
                method(body.method),
                named_peer(event, body.from),
                with_term(body.msg_term)
            )
        }
        Body::MsgDrop(body) => {
            format!("{} to {} is lost{}", method(body.method), named_peer(event, body.to), how(body.why))
        }
        Body::ReplyUsed(body) => {
            let to = names::rpc_of(event).and_then(|rpc| facts.rpcs().get(rpc).callee);
            let of = to.map_or_else(String::new, |peer| format!(" of {}", names::peer(event.trace(), peer)));
            let purpose = body.purpose.map_or_else(String::new, |text| format!(": {}", name(text)));
            format!("acts on the reply{of}{purpose}")
        }
        _ => return None,
    })
}

fn verdict<T: std::fmt::Display>(
    outcome: Option<&str>,
    granted: Option<bool>,
    success: Option<bool>,
    term: Option<T>,
) -> String {
    let mut parts: Vec<String> = outcome.map(name).into_iter().collect();
    parts.extend(granted.map(|yes| if yes { "granted".to_owned() } else { "not granted".into() }));
    parts.extend(success.map(|yes| if yes { "success".to_owned() } else { "rejected".into() }));
    parts.extend(term.map(|term| format!("term {term}")));
    if parts.is_empty() { String::new() } else { format!(": {}", parts.join(", ")) }
}

fn task_text(event: Event<'_>, body: &Body<'_>) -> Option<String> {
    Some(match *body {
        Body::TaskSpawn(body) => format!("spawns {}", named_task(event, body.child)),
        Body::TaskBegin(_) => "begins".into(),
        Body::TaskEnd(body) => format!("ends{}", body.how.map_or_else(String::new, |how| format!(": {how}"))),
        Body::TaskJoin(body) => format!("waits to join {}", named_task(event, body.child)),
        Body::TaskJoined(body) => format!("joins {}", named_task(event, body.child)),
        Body::Sleep(body) => format!("sleeps{}", after(body.duration)),
        Body::SleepEnd(_) => "wakes".into(),
        Body::TimerSet(body) => {
            format!("sets timer {}{}{}", timer(body.name, body.timer), after(body.after), how(body.why))
        }
        Body::TimerStop(body) => format!("stops timer {}{}", timer(body.name, body.timer), how(body.why)),
        Body::TimerFire(body) => format!("timer {} fires{}", timer(body.name, body.timer), how(body.why)),
        _ => return None,
    })
}

fn timer(text: Option<&str>, id: Option<Id<'_>>) -> String {
    text.map(name).or_else(|| id.map(|id| name(&id.to_string()))).unwrap_or_default()
}

fn after(ns: Option<u64>) -> String {
    ns.map_or_else(String::new, |ns| format!(" {}", duration::format(ns)))
}

fn lock_text(facts: &Facts<'_>, event: Event<'_>, body: &Body<'_>) -> Option<String> {
    let lock = || lock_of(event).map_or_else(|| "a lock".into(), |lock| names::lock(facts, lock));
    let mode = |mode: Option<&str>| match mode {
        None | Some("exclusive") => String::new(),
        Some("shared") => " for reading".into(),
        Some(other) => format!(" ({})", name(other)),
    };
    Some(match *body {
        Body::LockNew(_) => format!("creates {}", lock()),
        Body::LockWait(body) => format!("waits for {}{}", lock(), mode(body.mode)),
        Body::LockAcquire(body) => match body.outcome {
            None | Some("ok") => format!("acquires {}{}", lock(), mode(body.mode)),
            Some("poisoned") => format!("acquires {}{} (poisoned)", lock(), mode(body.mode)),
            Some(other) => format!("fails to acquire {}{}: {}", lock(), mode(body.mode), name(other)),
        },
        Body::LockRelease(body) => format!("releases {}{}", lock(), mode(body.mode)),
        Body::LockUpgrade(_) => format!("upgrades {}", lock()),
        Body::LockDowngrade(_) => format!("downgrades {}", lock()),
        _ => return None,
    })
}

fn test_text(event: Event<'_>) -> Option<String> {
    Some(match event.body() {
        Body::TestBegin(body) => format!("test {} begins", name(body.name?)),
        Body::TestEnd(body) => {
            let verdict = body.verdict.map_or_else(String::new, |verdict| format!(": {}", name(verdict)));
            let why = body.why.map_or_else(String::new, |why| format!(", {why}"));
            format!("the test ends{verdict}{why}")
        }
        Body::TestPhase(body) => format!("phase: {}", body.name?),
        Body::Fault(body) => fault(body.what, body.peers, body.detail),
        Body::ProcessEnd(body) => format!("the program ends{}", how(body.how)),
        Body::Lost(body) => {
            let events = body.events.map_or_else(|| "events".into(), |lost| names::count(lost as usize, "event"));
            format!("{events} lost here{}", how(body.why))
        }
        _ => return None,
    })
}

/// Describes an injected fault, such as `partition of peers 0 and 1: DETAIL`.
pub fn fault(what: Option<&str>, peers: Option<Ids<'_>>, detail: Option<ValueRef<'_>>) -> String {
    let peers: Vec<String> =
        peers.iter().flat_map(|peers| peers.iter()).take(64).map(|id| name(&id.to_string())).collect();
    let whom = match &peers[..] {
        [] => String::new(),
        [one] => format!(" of peer {one}"),
        several => format!(" of peers {}", enumerate(several, 8)),
    };
    let detail = match detail {
        None | Some(ValueRef::Null) => String::new(),
        Some(detail) => format!(": {detail}"),
    };
    format!("{}{whom}{detail}", what.map_or_else(|| "fault".into(), name))
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn a_line_repeats_its_field_term_only_if_its_peer_is_in_another() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log","msg":"votes","args":{"term":1,"for":2}}
            {"ts":2,"peer":0,"term":1,"kind":"log","msg":"hears","args":{"term":2}}
            "#,
        );
        let texts = Vec::from_iter(trace.events().map(|event| with_own_fields(describe(event), event)));
        assert_eq!(texts, ["votes (for=2)", "hears (term=2)"]);
    }
}
