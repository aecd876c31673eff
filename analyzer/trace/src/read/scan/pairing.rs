//! Pairs the sends and receives that share no id, by their content.
//!
//! The candidates for a receive are the earlier sends with the same sender, receiver, method and content (see [`ends`]).
//! A call that has returned a reply shows which handler it had (see [`calls`]). Any other receive gets the oldest free
//! send within a [`window`] of time, so that a lost message does not shift all later pairs.
//!
//! A pair is *exact* if the trace shows that it can be no other (see [`senders`]). Any other is a guess, and is marked
//! wherever it is shown. A guess still orders its ends if they have ids and digests, and share a clock. The send then
//! really came first, and no peer can tell it from the true one. So the result is a run that the program can have had.

mod calls;
mod ends;
mod senders;

use std::collections::VecDeque;

use peerscope_format::value::Id;
use rustc_hash::FxHashMap;

use self::ends::{End, Ends};
use self::senders::Senders;
use crate::model::{Pair, Pairs, Trace};
use crate::read::Problem;

/// How many times longer than a slow message a repeated one may take.
const WINDOW_FACTOR: u64 = 3;

/// Finds the pairs of `trace`.
pub(super) fn pairs(trace: &Trace, problems: &[Problem]) -> Pairs {
    let ends = Ends::new(trace);
    if ends.groups().next().is_none() {
        return Pairs::default();
    }
    let mut pairing = Pairing { senders: Senders::new(trace, problems), window: window(&ends), pairs: Vec::new() };
    ends.groups().for_each(|group| pairing.pair(group));

    let mut pairs = Pairs { all: pairing.pairs, unordered: Vec::new() };
    pairs.all.sort_unstable_by_key(|pair| pair.receive);
    let receives = ends.groups().flatten().filter(|end| end.has_id && !end.is_send).map(|end| end.event);
    let is_unordered = |receive: &_| pairs.received_at(*receive).is_none_or(|pair| !pair.is_edge);
    let mut unordered = Vec::from_iter(receives.filter(is_unordered));
    unordered.sort_unstable();
    Pairs { unordered, ..pairs }
}

struct Pairing<'t> {
    senders: Senders<'t>,
    window: u64,
    pairs: Vec<Pair>,
}

impl Pairing<'_> {
    /// Pairs the ends of `group`, which have the same receiver and content.
    fn pair(&mut self, group: &[End<'_>]) {
        let mut is_taken = vec![false; group.len()];
        // The calls that are known not to have had any other handler.
        let mut is_settled = vec![false; group.len()];
        for found in calls::answered(group) {
            let call = &group[found.call];
            let handler = &group[found.handler];
            is_taken[found.call] = true;
            is_taken[found.handler] = true;
            is_settled[found.call] = !found.has_rivals;
            let is_whole = self.senders.shows_all_handlers(call.event, handler.event);
            let request = self.add(call, handler, found.has_rivals, is_whole);
            self.add_answer(request, call, handler);
        }

        let mut queues = queues(group, |place| !is_settled[place]);
        for (own_place, receive) in group.iter().enumerate().filter(|(_, end)| !end.is_send) {
            if is_taken[own_place] {
                continue;
            }
            let Some(queue) = queues.get_mut(&receive.from) else { continue };
            let is_earlier = |place: &usize| group[*place].event < receive.event;
            let is_free = |place: &usize| !is_taken[*place] && group[*place].is_open_at(receive.event);
            // The latest earlier send stays, however old it is, since no other competes with it.
            while let Some(oldest) = queue.open.front()
                && queue.open.get(1).is_some_and(is_earlier)
                && (!is_free(oldest) || receive.ts.saturating_sub(group[*oldest].ts) > self.window)
            {
                queue.open.pop_front();
            }
            let Some(place) = queue.open.front().copied().filter(is_earlier) else { continue };
            // If the content was sent only once, a further receive is the network's duplicate of it.
            let is_unique = queue.sends == 1 && receive.has_digest;
            // A receive with an id would otherwise look as if nobody had sent it.
            let needs_send = is_unique || receive.has_id;
            if !is_free(&place) && !needs_send {
                continue;
            }
            let send = &group[place];
            let is_duplicate = is_taken[place];
            if !is_duplicate && send.contradicts(receive) {
                continue;
            }
            is_taken[place] = true;
            let is_whole = self.senders.shows_all_sends(send.event, receive.event);
            let request = self.add(send, receive, !is_unique, is_whole);
            if !is_duplicate {
                self.add_answer(request, send, receive);
            }
        }
    }

    /// `is_whole` says whether any rival would be in the trace.
    fn add(&mut self, send: &End<'_>, receive: &End<'_>, has_rivals: bool, is_whole: bool) -> Pair {
        // Without a sender's name, the message may have come from a program that is not recorded.
        let is_exact = !has_rivals && is_whole && receive.from.is_some();
        let is_joined = send.has_id && receive.has_id;
        let is_edge = is_joined && self.senders.share_a_clock(send.event, receive.event);
        let pair = Pair { send: send.event, receive: receive.event, is_exact, has_rivals, is_joined, is_edge };
        self.pairs.push(pair);
        pair
    }

    /// Pairs the reply of `handler` with the return of `call`, if it can have caused that.
    fn add_answer(&mut self, request: Pair, call: &End<'_>, handler: &End<'_>) {
        if let (Some(reply), Some(returned)) = (handler.answer, call.answer)
            && reply.event < returned.event
        {
            self.pairs.push(Pair { send: reply.event, receive: returned.event, ..request });
        }
    }
}

/// The sends that a receive can choose from.
#[derive(Default)]
struct Queue {
    /// The places in their group of those that have not been passed over, oldest first.
    open: VecDeque<usize>,
    /// How many there are in the whole trace.
    sends: usize,
}

/// The sends of `group` whose place is wanted, by sender. `None` has those of all senders, for the receives that name none.
fn queues<'t>(group: &[End<'t>], is_wanted: impl Fn(usize) -> bool) -> FxHashMap<Option<Id<'t>>, Queue> {
    let mut queues: FxHashMap<_, Queue> = FxHashMap::default();
    for (place, send) in group.iter().enumerate().filter(|(place, end)| end.is_send && is_wanted(*place)) {
        for sender in [send.from, None] {
            let queue = queues.entry(sender).or_default();
            queue.open.push_back(place);
            queue.sends += 1;
        }
    }
    queues
}

/// How long a send stays a candidate once an equal one follows it, in ns.
///
/// The messages with unique content show how slow the network is. If there are none, the time since the latest equal
/// send is used, which is the least that a received message can have taken.
fn window(ends: &Ends<'_>) -> u64 {
    let mut unique = Vec::new();
    let mut repeated = Vec::new();
    for group in ends.groups() {
        let queues = queues(group, |_| true);
        let mut latest = FxHashMap::default();
        for end in group {
            if end.is_send {
                latest.extend([(end.from, end.ts), (None, end.ts)]);
            } else if let Some(sent) = latest.remove(&end.from) {
                let latencies = if queues[&end.from].sends == 1 { &mut unique } else { &mut repeated };
                latencies.push(end.ts.saturating_sub(sent));
            }
        }
    }
    let mut latencies = if unique.is_empty() { repeated } else { unique };
    let Some(last) = latencies.len().checked_sub(1) else { return 0 };
    // The slowest tenth is left out. One message that waited for a restart would otherwise stretch the window over many
    // heartbeats, and after a loss each of those would get the send before its own.
    let (_, slow, _) = latencies.select_nth_unstable(last * 9 / 10);
    slow.saturating_mul(WINDOW_FACTOR)
}
