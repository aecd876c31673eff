//! Generates the text that describes messages: the tooltip of one arrow on the timeline, and the summary of a whole
//! RPC.

use peerscope_detect::facts::{Facts, Rpc, Transfer};
use peerscope_report::words::answers::{answered_at, stale_terms};
use peerscope_trace::model::{EventId, MessageId, PeerId, RpcId, Trace};

use super::names::{self, author, count, name};
use super::{duration, rough_duration};
use crate::data::scene::{Fate, Leg, Message};
use crate::time::axis::Times;

/// The maximum number of receipts, of replies and of uses that are listed for one RPC.
const MAX_COPIES: usize = 4;

/// Returns the lines of an arrow's tooltip.
pub fn leg_tooltip(facts: &Facts<'_>, times: Times<'_>, leg: Leg) -> Vec<String> {
    if let Some(transfer) = transfer_of(facts, leg) {
        return transfer_tooltip(facts.trace(), times, transfer);
    }
    let pair = leg.to.and_then(|to| facts.trace().pairs().received_at(to));
    if pair.is_some() && matches!(leg.message, Message::OneWay(_)) {
        return pair_tooltip(facts.trace(), times, leg);
    }
    let id = match leg.message {
        Message::Rpc(id) => id,
        Message::OneWay(id) => return one_way_tooltip(facts.trace(), times, leg, id),
    };
    let trace = facts.trace();
    let rpc = facts.rpcs().get(id);
    let (from, to) = if leg.is_reply { (rpc.callee, rpc.caller) } else { (rpc.caller, rpc.callee) };
    let way = if leg.is_reply { "reply" } else { "request" };
    let mut lines = vec![format!("{} · {} → {} ({way})", names::method(facts, id), who(trace, from), who(trace, to))];
    lines.push(format!("sent by {}", author(trace, leg.from)));
    lines.push(arrival(trace, times, leg));
    lines.push(leg_fate(trace, &rpc, leg));
    lines.extend(rpc.outcome.map(|outcome| format!("outcome at the caller: {}", name(outcome))));
    lines.push(format!("rpc {}", name(&trace.tables().rpcs.id(id).to_string())));
    lines
}

/// Returns the text to write beside an arrow: what went wrong, the answer to a request for a vote, or else the name of a
/// request.
pub(crate) fn leg_caption(facts: &Facts<'_>, leg: Leg) -> Option<String> {
    let what = match leg.message {
        _ if leg.is_reply => "reply",
        Message::Rpc(_) => "request",
        Message::OneWay(_) => "message",
    };
    let fate = match leg.fate {
        Fate::Arrived | Fate::Unknown => None,
        Fate::Dropped => Some(format!("{what} lost")),
        Fate::DroppedEitherWay => Some("request or reply lost".to_owned()),
        Fate::Unanswered if leg.to.is_some() => Some("no reply".to_owned()),
        Fate::Unanswered | Fate::NotTaken => Some(format!("{what} not received")),
        Fate::StaleTerm => Some("stale reply".to_owned()),
        Fate::Late => Some("reply too late".to_owned()),
    };
    let vote =
        facts.trace().event(leg.from).field("granted").map(|granted| if granted { "granted" } else { "refused" });
    match (vote, fate) {
        (Some(vote), Some(fate)) => Some(format!("{vote}; {fate}")),
        (Some(vote), None) => Some(vote.to_owned()),
        (None, None) if !leg.is_reply => leg_name(facts, leg),
        (None, fate) => fate,
    }
}

/// The method of a message, or the line that has sent it to a channel.
fn leg_name(facts: &Facts<'_>, leg: Leg) -> Option<String> {
    if let Some(transfer) = transfer_of(facts, leg) {
        return Some(names::transfer(facts.trace(), transfer));
    }
    match leg.message {
        Message::Rpc(id) => facts.rpcs().get(id).method.map(name),
        Message::OneWay(_) => {
            let method = facts.trace().event(leg.from).field("method").map(name)?;
            Some(if leg.is_guess() { format!("{method}?") } else { method })
        }
    }
}

fn transfer_of(facts: &Facts<'_>, leg: Leg) -> Option<Transfer> {
    facts.transfers().received_at(leg.to?)
}

/// The tooltip of a value in a channel.
fn transfer_tooltip(trace: &Trace, times: Times<'_>, transfer: Transfer) -> Vec<String> {
    let Transfer { channel, send, receive, sender, receiver } = transfer;
    let way = format!("{} → {}", names::peer(trace, sender), names::peer(trace, receiver));
    // A send is recorded when it has returned, which can be after the receive.
    let took = times.at(receive).saturating_sub(times.at(send));
    let when = if took > 0 { format!("after {}", duration(took)) } else { "at once".into() };
    vec![
        format!("{} · {way} (channel)", names::channel(trace, channel)),
        format!("sent by {}", author(trace, send)),
        format!("received {when} by {}", author(trace, receive)),
    ]
}

/// Describes the off-screen end of a message, the event `there`: "→ peer 2, 12 ms later".
pub fn leg_exit(facts: &Facts<'_>, times: Times<'_>, leg: Leg, there: EventId) -> String {
    let trace = facts.trace();
    let (sign, here) = if leg.to == Some(there) { ("→", leg.from) } else { ("←", leg.to.unwrap_or(leg.from)) };
    let far = times.at(there).saturating_sub(times.at(here));
    let when = if far < 0 { "earlier" } else { "later" };
    let who = trace.event(there).peer().map_or_else(|| author(trace, there), |peer| names::peer(trace, peer));
    format!("{sign} {who}, {} {when}", rough_duration(far.saturating_abs()))
}

/// Describes the end of a message, `there`, that is on a hidden lane: "→ peer 2". If the message `stays` within one
/// peer, the task is named too.
pub fn leg_cut(trace: &Trace, there: EventId, is_sender: bool, stays: bool) -> String {
    let who = match trace.event(there).peer() {
        Some(peer) if !stays => names::peer(trace, peer),
        _ => author(trace, there),
    };
    format!("{} {who}", if is_sender { "←" } else { "→" })
}

/// The tooltip of a message that has no id, and is paired by its content.
fn pair_tooltip(trace: &Trace, times: Times<'_>, leg: Leg) -> Vec<String> {
    let method = trace.event(leg.from).field("method").map_or_else(|| "message".into(), name);
    let (how, doubt) = if leg.is_guess() {
        ("a guess: another send may have had the same content", "probably ")
    } else {
        ("paired by its unique content", "")
    };
    vec![
        format!("{method} (no id)"),
        how.into(),
        format!("{doubt}sent by {}", author(trace, leg.from)),
        format!("{doubt}{}", arrival(trace, times, leg)),
    ]
}

/// The tooltip of a one-way message.
fn one_way_tooltip(trace: &Trace, times: Times<'_>, leg: Leg, id: MessageId) -> Vec<String> {
    let sender = trace.event(leg.from);
    let method =
        sender.record().fields().find(|(name, ..)| *name == "method").map(|(.., value)| name(&value.to_string()));
    let fate = match leg.fate {
        Fate::Dropped | Fate::DroppedEitherWay => "lost in transit",
        Fate::Unanswered => "never received in the trace",
        Fate::Arrived | Fate::Unknown | Fate::NotTaken | Fate::StaleTerm | Fate::Late => "arrived",
    };
    vec![
        format!("{} (one way)", method.unwrap_or_else(|| "message".into())),
        format!("sent by {}", author(trace, leg.from)),
        arrival(trace, times, leg),
        fate.into(),
        format!("message {}", name(&trace.tables().messages.id(id).to_string())),
    ]
}

/// Describes when a message arrived and which task received it.
fn arrival(trace: &Trace, times: Times<'_>, leg: Leg) -> String {
    let Some(to) = leg.to else { return "its arrival is not in the trace".into() };
    let took = times.at(to).saturating_sub(times.at(leg.from));
    // The clock skew between two machines can exceed a message's latency.
    let took = if took < 0 { "before it was sent (clock skew)".into() } else { format!("after {}", duration(took)) };
    format!("arrived {took}, received by {}", author(trace, to))
}

fn who(trace: &Trace, peer: Option<PeerId>) -> String {
    peer.map_or_else(|| "?".into(), |peer| names::peer(trace, peer))
}

/// Describes the outcome of one request or reply.
fn leg_fate(trace: &Trace, rpc: &Rpc<'_>, leg: Leg) -> String {
    match leg.fate {
        Fate::Arrived if leg.to.is_none() => "its receipt was not recorded, but its reply was".into(),
        Fate::Arrived => "arrived in time".into(),
        Fate::Unknown => "several calls share this id: requests and replies cannot be matched".into(),
        Fate::NotTaken if answered_at(rpc).is_some() => "not received: the caller already had a reply".into(),
        Fate::NotTaken => "sent in time, but not received".into(),
        Fate::StaleTerm => {
            let now = leg.to.and_then(|to| trace.event(to).term());
            let moved = now.map_or_else(|| "moved on".into(), |term| format!("moved on to term {term}"));
            format!("arrived after its caller had {moved}: a stale reply")
        }
        Fate::Late => "not received: the caller had given up".into(),
        Fate::Dropped => "lost in transit".into(),
        Fate::DroppedEitherWay => "the request or its reply was lost in transit".into(),
        Fate::Unanswered if leg.to.is_none() && !leg.is_reply => "never received in the trace".into(),
        Fate::Unanswered if leg.is_reply => "never received in the trace".into(),
        Fate::Unanswered if rpc.recvs.is_empty() => "no reply".into(),
        Fate::Unanswered => "received, but the trace has no reply".into(),
    }
}

/// Describes the outcome of a whole RPC.
pub fn rpc_fate(facts: &Facts<'_>, id: RpcId) -> String {
    let (trace, rpc) = (facts.trace(), facts.rpcs().get(id));
    if rpc.ambiguous {
        return "sent more than once with the same id: replies cannot be matched to requests".into();
    }
    let acted_on = !rpc.used.is_empty();
    match (rpc.return_, rpc.outcome) {
        _ if let Some((request_term, now)) = stale_terms(trace, &rpc) => {
            let used = if acted_on { ", and was acted on" } else { "" };
            format!("sent in term {request_term}, but the caller was in term {now} when the reply arrived: stale{used}")
        }
        (Some(_), Some("error")) => "returned an error".into(),
        (Some(_), Some("ok") | None) if acted_on => "reply received in time, and acted on".into(),
        (Some(_), Some("ok") | None) => "reply received in time".into(),
        (Some(return_), Some(outcome)) => {
            let after = match rpc.replies.first() {
                Some(reply) if *reply > return_ => "; the handler replied too late",
                Some(_) => "; the handler had replied, but the reply was not received",
                None => "",
            };
            format!("the caller got no reply ({}){after}", name(outcome))
        }
        (None, _) if !rpc.replies.is_empty() => "the handler replied, but the caller never received the reply".into(),
        (None, _) if !rpc.recvs.is_empty() => "received, but the trace has no reply".into(),
        (None, _) => "never received in the trace".into(),
    }
}

/// Describes how the RPC was handled, and its id.
pub(super) fn handling_lines(facts: &Facts<'_>, times: Times<'_>, id: RpcId) -> Vec<String> {
    let (trace, rpc) = (facts.trace(), facts.rpcs().get(id));
    let mut lines = Vec::new();
    if let (Some(recv), Some(reply)) = (rpc.recvs.first(), rpc.replies.first()) {
        lines.push(format!("handled in {}", duration(times.at(*reply).saturating_sub(times.at(*recv)))));
    }
    if rpc.recvs.len() > 1 {
        lines.push(format!("received {}: the network duplicated it", count(rpc.recvs.len(), "time")));
    }
    lines.push(format!("rpc {}", name(&trace.tables().rpcs.id(id).to_string())));
    lines
}

/// The RPC that an event is about.
pub fn rpc_of_event(facts: &Facts<'_>, event: EventId) -> Option<RpcId> {
    names::rpc_of(facts.trace().event(event))
}

/// The events of an RPC in trace order, each with the name of its step.
pub fn rpc_steps(facts: &Facts<'_>, id: RpcId) -> Vec<(&'static str, EventId)> {
    let rpc = facts.rpcs().get(id);
    let few = |what: &'static str, events: &[EventId]| {
        events.iter().take(MAX_COPIES).map(|event| (what, *event)).collect::<Vec<_>>()
    };
    let mut steps: Vec<_> = rpc.send.map(|send| ("request", send)).into_iter().collect();
    steps.extend(few("handler", rpc.recvs));
    steps.extend(few("reply", rpc.replies));
    steps.extend(rpc.return_.map(|return_| ("return", return_)));
    steps.extend(few("acted on", rpc.used));
    steps.sort_by_key(|(_, event)| *event);
    steps
}
