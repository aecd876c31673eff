//! Compares a cluster that does not recover with the same cluster before its first fault.

use std::cmp::Reverse;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::diagnose::hang::LONG_NS;
use crate::facts::{Facts, Wait, WaitOn};
use crate::finding::Finding;

const MOST_MESSAGES: usize = 4;
const MOST_WAITS: usize = 3;
const FEWEST_REPEATS: usize = 3;
const LONGEST_MESSAGE: usize = 160;

/// Shows what the nodes keep logging, and where they stay blocked, unless they did so while they were healthy.
/// Also shows a datagram that is lost for good.
pub(super) fn show(
    facts: &Facts<'_>,
    (healthy, quiet): (EventId, Event<'_>),
    failure: Event<'_>,
    finding: &mut Finding,
) {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    // What ends in the first half of the wait is part of a normal recovery.
    let middle = quiet.ts().midpoint(failure.ts());
    let is_of_node = |it: &Event<'_>| it.test() == failure.test() && it.peer().is_some() && it.src().is_some();
    let logs = || trace.events_of(&[Kind::Log]).filter(is_of_node).filter(|it| !it.is_of_search());
    let usual = FxHashSet::from_iter(logs().take_while(|it| it.id() < healthy).map(Event::src));
    let mut repeated = FxHashMap::<_, (usize, Event<'_>)>::default();
    for log in logs().filter(|it| it.ts() > middle && it.id() < failure.id() && !usual.contains(&it.src())) {
        repeated.entry(log.src()).or_insert((0, log)).0 += 1;
    }
    let mut repeated = Vec::from_iter(repeated.into_values().filter(|(count, _)| *count >= FEWEST_REPEATS));
    repeated.sort_by_key(|(count, first)| (Reverse(*count), first.id()));
    for (count, first) in repeated.into_iter().take(MOST_MESSAGES) {
        let message = String::from_iter(first.field("msg").unwrap_or("").chars().take(LONGEST_MESSAGE));
        let name = words.actor(first.id());
        finding.witness(first.id(), format!("{name} logs {message:?}; this line logs {count} times from here on"));
    }

    if let Some((send, to)) = lost_datagram(trace, failure) {
        let name = words.actor(send.id());
        finding
            .witness(send.id(), format!("{name} sends a datagram that peer {to} never receives, and never repeats it"));
    }

    let line = |wait: &Wait| trace.event(wait.begin).src();
    let mut lines = FxHashSet::default();
    let mut stuck = Vec::new();
    for wait in facts.waits().all().iter().filter(|wait| !matches!(wait.on, WaitOn::Sleep { .. })) {
        if wait.covers(healthy) {
            lines.insert(line(&wait));
        } else if wait.covers(failure.id()) {
            let begin = trace.event(wait.begin);
            let is_stuck = is_of_node(&begin) && begin.ts() < middle && !facts.stops().killed(begin, failure.id());
            stuck.extend(is_stuck.then_some(wait));
        }
    }
    for wait in stuck.iter().filter(|wait| lines.insert(line(wait))).take(MOST_WAITS) {
        finding.witness(wait.begin, format!("{}, from here until the failure", words.waiting(facts, wait)));
    }
}

/// Returns the first datagram that is neither received nor sent again before `failure`, and its receiver.
fn lost_datagram<'t>(trace: &'t Trace, failure: Event<'_>) -> Option<(Event<'t>, String)> {
    let datagrams = |kind| {
        let in_test = trace.events_of(&[kind]).filter(|it| it.test() == failure.test() && it.id() < failure.id());
        Vec::from_iter(in_test.filter(|it| it.field("method") == Some("UDP")))
    };
    let text = |event: &Event<'_>, name| event.record().field(name).map(|value| value.to_string());
    let received = FxHashSet::from_iter(datagrams(Kind::MsgRecv).iter().map(|it| text(it, "msg")));
    // Contents are not recorded, so any later datagram of the same size on that link may be a repeat.
    let mut last_alike = FxHashMap::default();
    for send in datagrams(Kind::MsgSend) {
        last_alike.insert((send.peer(), text(&send, "to"), text(&send, "bytes")), send);
    }
    let is_lost = |send: &Event<'_>| {
        let may_be_in_flight = failure.ts().saturating_sub(send.ts()) < LONG_NS;
        send.peer().is_some() && !may_be_in_flight && !received.contains(&text(send, "msg"))
    };
    let first = last_alike.into_values().filter(is_lost).min_by_key(|send| send.id())?;
    Some((first, text(&first, "to")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_datagram_is_lost_only_if_none_like_it_follows() {
        let lost = |later: &str| {
            let trace = crate::testing::trace_from_jsonl(&format!(
                r#"{{"ts":1,"peer":0,"kind":"msg.send","msg":1,"method":"UDP","to":1,"bytes":9}}
                {{"ts":2,"peer":0,"kind":"msg.send","msg":2,"method":"UDP","to":1,{later}}}
                {{"ts":3,"peer":1,"kind":"msg.recv","msg":2,"method":"UDP","from":0}}
                {{"ts":30000000000,"kind":"test.end","verdict":"fail"}}"#
            ));
            lost_datagram(&trace, trace.event(EventId(3))).map(|(send, to)| (send.id(), to))
        };
        assert_eq!(lost(r#""bytes":5"#), Some((EventId(0), "1".into())));
        assert_eq!(lost(r#""bytes":9"#), None);
    }
}
