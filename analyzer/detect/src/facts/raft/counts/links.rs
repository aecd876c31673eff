//! Counts the requests that leaders sent to each reachable peer, and the rejections that they got.

use std::collections::BTreeMap;

use peerscope_trace::model::PeerId;
use rustc_hash::FxHashSet;

use super::period::Period;
use super::traffic::{Call, Traffic, tally};
use crate::counts::{Answer, Found, Link, Rejection};
use crate::facts::raft::rounds::Request;
use crate::facts::{Facts, Slot};

pub(super) fn count(facts: &Facts<'_>, period: &Period<'_>, traffic: &Traffic<'_>, members: &[PeerId]) -> Vec<Link> {
    let is_reachable = |(_, peer): &(usize, PeerId)| period.status(*peer).is_reachable();
    let reachable = Vec::from_iter(members.iter().copied().enumerate().filter(is_reachable));
    let mut by_link: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for call in traffic.calls.iter().filter(|call| period.contains(call.sent)) {
        if !matches!(call.request, None | Some(Request::Vote)) {
            by_link.entry((call.from, call.to)).or_default().push(call);
        }
    }
    let mut links = Vec::new();
    for &(from, sender) in &reachable {
        let state = period.states.get(sender);
        let is_leader = state.role.is_some_and(|role| role.eq_ignore_ascii_case("leader"));
        // It matters most that a leader has sent nothing.
        let shows_silence = is_leader && traffic.records(facts, sender, Request::Append);
        for &(to, receiver) in reachable.iter().filter(|(to, _)| *to != from) {
            let calls = by_link.remove(&(sender, receiver)).unwrap_or_default();
            if calls.is_empty() && !shows_silence {
                continue;
            }
            let progress = facts.timeline().progress(sender, state.term, receiver, period.until).unwrap_or_default();
            let (next_index, match_index) = (progress.next, progress.matched);
            links.push(Link { from, to, next_index, match_index, ..requests(facts, &calls) });
        }
    }
    links
}

fn requests(facts: &Facts<'_>, calls: &[&Call<'_>]) -> Link {
    let of_type = |request| Vec::from_iter(calls.iter().copied().filter(|call| call.request == Some(request)));
    let count = |calls: &[&Call<'_>]| tally(calls, |_, _| Answer::Rejected);
    let appends = of_type(Request::Append);
    let records_sizes = appends.iter().all(|call| call.arguments.count.is_some());
    let with_entries = appends.iter().filter(|call| call.arguments.count > Some(0)).map(|call| call.sent);
    let last_rejected = appends.iter().rfind(|call| matches!(call.reply, Some((_, Answer::Rejected))));
    Link {
        appends: count(&appends),
        with_entries: records_sizes.then(|| FxHashSet::from_iter(with_entries).len()),
        snapshots: count(&of_type(Request::Snapshot)),
        heartbeats: count(&of_type(Request::Heartbeat)),
        last_rejection: last_rejected.and_then(|call| rejection(facts, call)),
        ..Link::default()
    }
}

fn rejection(facts: &Facts<'_>, call: &Call<'_>) -> Option<Rejection> {
    let prev_index = call.arguments.prev?;
    // The handler may truncate its log before it replies.
    let log = call.received.and_then(|received| facts.logs().at(call.to, received));
    let found = log.and_then(|log| match log.slot(prev_index) {
        // No log has an entry at index 0, and every log matches there.
        _ if prev_index == 0 => None,
        _ if log.is_compacted(facts, prev_index) => Some(Found::Snapshot),
        Slot::Entry(entry) => entry.term.map(|term| Found::Term(term.0)),
        Slot::Absent => Some(Found::NoEntry),
        Slot::Unknown => None,
    });
    Some(Rejection { event: call.reply?.0, prev_index, prev_term: call.arguments.prev_term.map(|term| term.0), found })
}
