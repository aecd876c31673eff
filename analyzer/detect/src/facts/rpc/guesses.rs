//! Pairs the sends and receives of messages that were recorded without an id, by their content.
//!
//! The candidates for a receive are the earlier sends with the same sender, receiver, method and content (see [`ends`]).
//! It gets the oldest free one within a [`window`] of time, so that a lost message does not shift all later pairs.
//!
//! A pair is *exact* if the trace shows that its content was sent only once (see [`senders`]). Any other is a guess,
//! and is marked wherever it is shown. No pair adds a happens-before edge, and no detector sees one: a send that the
//! program does not record leaves no sign, and one false edge is enough for a false finding.

mod ends;
mod senders;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use peerscope_format::value::Id;
use peerscope_trace::model::{EventId, Trace};
use rustc_hash::FxHashMap;

use self::ends::{End, Ends};
use self::senders::Senders;
use crate::facts::Facts;

/// How many times longer than a slow message a repeated one may take.
const WINDOW_FACTOR: u64 = 3;

/// The receives of a trace that have no id, and for which a send was found.
#[derive(Debug, Default)]
pub struct Guesses {
    /// In the order of the receives.
    pairs: Vec<Pair>,
    /// The number of receives without an id that match several sends.
    pub ambiguous: usize,
}

/// A receive without an id, and the earlier send that was found for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pair {
    /// The `msg.send`, `rpc.send` or `rpc.reply`.
    pub send: EventId,
    /// The `msg.recv`, `rpc.recv` or `rpc.return`.
    pub receive: EventId,
    /// Whether the trace shows that no other send had this content. Otherwise the pair is a guess.
    pub is_exact: bool,
}

impl Guesses {
    /// Matches the messages without ids in `trace`.
    pub fn new(trace: &Trace) -> Self {
        Guesses::of(&Facts::new(trace, &[]))
    }

    pub(crate) fn of(facts: &Facts<'_>) -> Self {
        let mut guesses = Guesses::default();
        let ends = Ends::new(facts.trace());
        if ends.groups().next().is_none() {
            return guesses;
        }
        let senders = Senders::new(facts);
        let window = window(&ends);
        for group in ends.groups() {
            guesses.pair(group, window, &senders);
        }
        guesses.pairs.sort_unstable_by_key(|pair| pair.receive);
        guesses
    }

    /// Pairs the ends of `group`, which have the same receiver and content.
    fn pair(&mut self, group: &[End<'_>], window: u64, senders: &Senders<'_>) {
        let mut queues = queues(group);
        let mut is_taken = vec![false; group.len()];
        for receive in group.iter().filter(|end| !end.is_send) {
            let Some(queue) = queues.get_mut(&receive.from) else { continue };
            let is_earlier = |place: &usize| group[*place].event < receive.event;
            let is_free = |place: &usize| !is_taken[*place] && group[*place].is_open_at(receive.event);
            // The latest earlier send stays, however old it is, since no other competes with it.
            while let Some(oldest) = queue.open.front()
                && queue.open.get(1).is_some_and(is_earlier)
                && (!is_free(oldest) || receive.ts.saturating_sub(group[*oldest].ts) > window)
            {
                queue.open.pop_front();
            }
            let Some(place) = queue.open.front().copied().filter(is_earlier) else { continue };
            // If the content was sent only once, a further receive is the network's duplicate of it.
            let is_unique = queue.sends == 1 && receive.has_digest;
            if !is_free(&place) && !is_unique {
                continue;
            }
            self.ambiguous += usize::from(queue.open.get(1).is_some_and(|next| is_earlier(next) && is_free(next)));
            is_taken[place] = true;
            let send = group[place].event;
            // Without a sender's name, the message may have come from a program that is not recorded.
            let is_exact = is_unique && receive.from.is_some() && senders.shows_all_sends(send, receive.event);
            self.pairs.push(Pair { send, receive: receive.event, is_exact });
        }
    }

    /// All pairs, in the order of their receives.
    pub fn pairs(&self) -> &[Pair] {
        &self.pairs
    }

    /// The pair that ends at `receive`.
    pub fn received_at(&self, receive: EventId) -> Option<Pair> {
        let place = self.pairs.binary_search_by_key(&receive, |pair| pair.receive).ok()?;
        Some(self.pairs[place])
    }

    /// The send that this receive probably belongs to.
    pub fn send_of(&self, receive: EventId) -> Option<EventId> {
        self.received_at(receive).map(|pair| pair.send)
    }

    /// The number of matched receives.
    pub fn len(&self) -> usize {
        self.pairs.len()
    }

    /// Whether no receive was matched.
    pub fn is_empty(&self) -> bool {
        self.pairs.is_empty()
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

/// The sends of `group` by sender. `None` has those of all senders, for the receives that name none.
fn queues<'t>(group: &[End<'t>]) -> FxHashMap<Option<Id<'t>>, Queue> {
    let mut queues: FxHashMap<_, Queue> = FxHashMap::default();
    for (place, send) in group.iter().enumerate().filter(|(_, end)| end.is_send) {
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
        let queues = queues(group);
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
