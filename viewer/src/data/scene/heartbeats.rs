//! Filters routine Raft heartbeats out of the timeline's message arrows. The filtered messages get their own
//! level-of-detail index, so that counts and rates match what is drawn.
//!
//! A heartbeat is routine if it was accepted, or if an outage of either peer explains its loss. A heartbeat to an
//! unreachable peer carries all entries that the peer lacks, so it need not be empty. One that a finding cites is never
//! routine.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_detect::facts::{Facts, is_plain_heartbeat};
use peerscope_detect::finding::Severity;
use peerscope_trace::model::{EventId, PeerId, Trace};
use peerscope_trace::vocabulary::Body;

use super::{Fate, Leg, Message, Outages, Route, fate, routes};
use crate::time::axis::Times;

/// Returns a filtered copy of each route that has routine heartbeats.
pub(super) fn filter(
    facts: &Facts<'_>,
    times: Times<'_>,
    routes: &[Route],
    outages: &BTreeMap<PeerId, Outages>,
) -> Vec<Option<Route>> {
    let trace = facts.trace();
    let is_plain = |events: &mut dyn Iterator<Item = EventId>| is_plain_heartbeat(events.map(|id| trace.event(id)));
    let is_append = |send: EventId| match trace.event(send).body() {
        Body::RpcSend(body) => body.prev_index.is_some(),
        Body::MsgSend(body) => body.prev_index.is_some(),
        _ => false,
    };
    let mut routine_rpcs = vec![false; trace.tables().rpcs.len()];
    for rpc in facts.rpcs().all().filter(|rpc| rpc.recvs.len() <= 1) {
        let steps = rpc.send.iter().chain(rpc.recvs).chain(rpc.replies).chain(&rpc.return_);
        let is_lost = rpc.recvs.is_empty() && fate::of_request(&rpc, None).is_wrong();
        routine_rpcs[rpc.id.0 as usize] = is_lost && rpc.send.is_some_and(is_append) || is_plain(&mut steps.copied());
    }
    let is_expected = |route: &Route, leg: &Leg| {
        let mut ends = route.from.iter().chain(&route.to).filter_map(|peer| outages.get(peer));
        leg.fate == Fate::Arrived
            || leg.is_guess()
            || leg.to.is_none() && ends.any(|outages| outages.contains(leg.from))
    };
    // A request and its reply are hidden together or not at all.
    for route in routes {
        for leg in route.legs.iter().filter(|leg| !is_expected(route, leg)) {
            if let Message::Rpc(rpc) = leg.message {
                routine_rpcs[rpc.0 as usize] = false;
            }
        }
    }
    let filtered = |route: &Route| {
        let is_routine = |leg: &Leg| match leg.message {
            Message::Rpc(rpc) => routine_rpcs[rpc.0 as usize],
            Message::OneWay(_) if !is_expected(route, leg) => false,
            Message::OneWay(_) => {
                leg.to.is_none() && is_append(leg.from) || is_plain(&mut [leg.from].into_iter().chain(leg.to))
            }
        };
        let legs: Vec<Leg> = route.legs.iter().filter(|leg| !is_routine(leg)).collect();
        (legs.len() < route.legs.len()).then(|| routes::route((route.from, route.to), legs, times))
    };
    routes.iter().map(filtered).collect()
}

/// Puts the messages that `witnesses` belong to back into the filtered routes.
pub(super) fn restore(
    trace: &Trace,
    times: Times<'_>,
    routes: &[Route],
    filtered: &mut [Option<Route>],
    witnesses: &[(EventId, Severity)],
) {
    let cited: BTreeSet<Message> =
        witnesses.iter().filter_map(|(event, _)| routes::message_of(trace.event(*event))).collect();
    if cited.is_empty() {
        return;
    }
    for (route, filtered) in routes.iter().zip(filtered) {
        let Some(filtered) = filtered else { continue };
        let is_hidden = |leg: &Leg| filtered.legs.within(filtered.legs.sent_by(leg.from)).all(|shown| shown != *leg);
        let mut legs: Vec<Leg> =
            route.legs.iter().filter(|leg| cited.contains(&leg.message) && is_hidden(leg)).collect();
        if !legs.is_empty() {
            legs.extend(filtered.legs.iter());
            *filtered = routes::route((route.from, route.to), legs, times);
        }
    }
}
