//! Finds the steady streams of messages, such as heartbeats, which the timeline draws as bands.
//!
//! A stream is recognized by its timing, so the program may call its messages anything. It has the messages of one name
//! that a peer sends to another in one term, and ends at a gap that is much longer than the usual one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{Dense, Event, EventId, PeerId};
use peerscope_trace::value::Term;
use peerscope_trace::vocabulary::{Body, Kind};

use super::cadence::{self, MIN_MESSAGES};
use super::{Group, Leg, Message, Route, fate, routes};
use crate::time::axis::Times;
use crate::time::timescale::Span;

/// A peer has room for this many streams at a time. The messages of shorter ones stay arrows.
const MAX_SLOTS: usize = 3;

/// Messages of one name from one peer to another, without a long gap.
#[derive(Debug)]
pub(crate) struct Stream {
    pub(crate) from: PeerId,
    pub(crate) to: PeerId,
    pub(crate) method: Option<String>,
    /// The sender's term; 0 if it is unknown.
    pub(crate) term: u64,
    /// The position of each on the axis. They are in order, and at least [`MIN_MESSAGES`].
    pub(crate) sends: Vec<i64>,
    /// From the first send to the last, on the axis.
    pub(crate) span: Span,
    /// The same in clock time.
    pub(crate) time: Span,
    /// The longest usual gap, in clock time.
    pub(crate) period: i64,
    /// Whether the messages are requests of RPCs.
    pub(crate) is_calls: bool,
    /// How many of them are AppendEntries requests without entries.
    pub(crate) heartbeats: usize,
    /// How many calls got no reply, or how many other messages have no receipt.
    pub(crate) failed: usize,
    /// How many one-way messages in the other direction the stream also stands for.
    pub(crate) returned: usize,
}

impl Stream {
    pub(crate) fn is_failing(&self) -> bool {
        self.failed == self.sends.len()
    }

    /// Whether the next message was due before `time`.
    pub(crate) fn has_stopped_by(&self, time: i64) -> bool {
        self.time.end.saturating_add(cadence::reach(self.period)) < time
    }
}

/// All streams of a scene.
#[derive(Debug, Default)]
pub(crate) struct Streams {
    /// For each receiver its slots. The streams of a slot are in order, and do not overlap.
    slots: BTreeMap<PeerId, Vec<Vec<Stream>>>,
    /// The length of the main period on the axis, or `None` if there are no streams.
    pub(crate) spacing: Option<i64>,
    /// For each route, a copy without the legs that streams stand for, if it has any.
    pub(super) rest: Vec<Option<Route>>,
}

impl Streams {
    /// `times` are those of the axis, and `clock` those of labels.
    pub(super) fn new(
        facts: &Facts<'_>,
        routes: &[Route],
        groups: &[Group],
        times: Times<'_>,
        clock: Times<'_>,
    ) -> Self {
        let with_rows = BTreeSet::from_iter(groups.iter().filter_map(|group| group.peer));
        let mut all_series = series(facts, routes, clock);
        all_series.retain(|key, _| key.from != key.to && with_rows.contains(&key.to));
        let mut drafts = Vec::from_iter(all_series.iter().flat_map(|(key, beats)| drafts(key, beats, times)));
        let periods = drafts.iter().map(|draft| (draft.stream.period, draft.stream.time.length()));
        // At the zoom at which the main streams become bands, a short one would be a sliver, and a slow one is legible.
        let limit = cadence::weighted_median(periods.collect()).map_or(0, cadence::reach);
        drafts.retain(|Draft { stream, .. }| stream.period <= limit && stream.time.length() >= limit);
        let slots = into_slots(with_answers(drafts));
        let placed = || slots.values().flatten().flatten();
        let spacings = placed().map(|draft| (spacing(&draft.stream), draft.stream.time.length()));
        let spacing = cadence::weighted_median(spacings.collect());
        let rest = rest(facts, routes, placed(), times);
        let finish = |slot: Vec<Draft<'_>>| Vec::from_iter(slot.into_iter().map(|draft| draft.stream));
        let slots = slots.into_iter().map(|(peer, slots)| (peer, slots.into_iter().map(finish).collect()));
        Streams { slots: slots.collect(), spacing, rest }
    }

    /// The slots of the streams that `peer` receives.
    pub(crate) fn to(&self, peer: Option<PeerId>) -> &[Vec<Stream>] {
        peer.and_then(|peer| self.slots.get(&peer)).map_or(&[], Vec::as_slice)
    }
}

/// What the messages of a series have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Key<'t> {
    from: PeerId,
    to: PeerId,
    is_call: bool,
    is_reply: bool,
    method: Option<&'t str>,
}

/// One message of a series.
struct Beat {
    send: EventId,
    /// In clock time.
    at: i64,
    term: u64,
    /// The indexes of its route and its leg. A message without an id has no leg unless it was received.
    leg: Option<(u32, u32)>,
    is_heartbeat: bool,
    has_failed: bool,
}

impl Beat {
    fn new(send: Event<'_>, clock: Times<'_>, leg: Option<(u32, u32)>, has_failed: bool) -> Beat {
        let is_heartbeat = match send.body() {
            Body::RpcSend(body) => body.prev_index.is_some() && body.count == Some(0),
            Body::MsgSend(body) => body.prev_index.is_some() && body.count == Some(0),
            _ => false,
        };
        let term = send.term().map_or(0, |Term(term)| term);
        Beat { send: send.id(), at: clock.at(send.id()), term, leg, is_heartbeat, has_failed }
    }
}

/// A stream, with the messages that it stands for.
struct Draft<'a> {
    stream: Stream,
    is_reply: bool,
    beats: &'a [Beat],
    answers: Vec<&'a [Beat]>,
}

/// Sorts the messages into series, each in order. The reply of an RPC is in none, because it goes with its request.
fn series<'t>(facts: &'t Facts<'_>, routes: &[Route], clock: Times<'_>) -> BTreeMap<Key<'t>, Vec<Beat>> {
    let trace = facts.trace();
    let mut series: BTreeMap<Key<'t>, Vec<Beat>> = BTreeMap::new();
    for (number, route) in (0..).zip(routes) {
        let (Some(from), Some(to)) = (route.from, route.to) else { continue };
        for (index, leg) in (0..).zip(route.legs.iter()) {
            let send = trace.event(leg.from);
            let (method, got_no_reply) = match leg.message {
                Message::Rpc(_) if leg.is_reply => continue,
                Message::Rpc(id) => {
                    let rpc = facts.rpcs().get(id);
                    (rpc.method, rpc.return_.is_some() && rpc.outcome.is_some() && fate::answered_at(&rpc).is_none())
                }
                Message::OneWay(_) => (send.field("method"), false),
            };
            let is_call = matches!(leg.message, Message::Rpc(_));
            let beat = Beat::new(send, clock, Some((number, index)), leg.fate.is_wrong() || got_no_reply);
            series.entry(Key { from, to, is_call, is_reply: leg.is_reply, method }).or_default().push(beat);
        }
    }
    for send in trace.events_of(&[Kind::MsgSend]) {
        let Body::MsgSend(body) = send.body() else { continue };
        let receiver = body.to.and_then(|id| trace.peer_of(send, id));
        if let (None, Some(from), Some(to)) = (body.msg, send.peer(), receiver) {
            let key = Key { from, to, is_call: false, is_reply: false, method: body.method };
            series.entry(key).or_default().push(Beat::new(send, clock, None, true));
        }
    }
    for beats in series.values_mut() {
        // A send counts once, and as received if any copy of it was.
        beats.sort_by_key(|beat| (beat.send, beat.has_failed));
        beats.dedup_by_key(|beat| beat.send);
    }
    series
}

/// Cuts a series into streams.
fn drafts<'a>(key: &Key<'_>, beats: &'a [Beat], times: Times<'_>) -> Vec<Draft<'a>> {
    // The time between two terms says nothing about the pace.
    let gap = |one: &Beat, next: &Beat| (one.term == next.term).then(|| next.at.saturating_sub(one.at).max(0));
    let gaps = Vec::from_iter(beats.windows(2).filter_map(|pair| gap(&pair[0], &pair[1])));
    let Some(period) = cadence::period(&gaps) else { return Vec::new() };
    let continues = |one: &Beat, next: &Beat| gap(one, next).is_some_and(|gap| gap <= cadence::reach(period));
    let parts =
        beats.chunk_by(continues).flat_map(|stretch| cadence::split_at_failures(stretch, |beat| beat.has_failed));
    let draft = |beats: &'a [Beat]| {
        let first = &beats[0];
        let last = &beats[beats.len() - 1];
        let stream = Stream {
            from: key.from,
            to: key.to,
            method: key.method.map(str::to_owned),
            term: first.term,
            sends: beats.iter().map(|beat| times.at(beat.send)).collect(),
            span: Span::new(times.at(first.send), times.at(last.send)),
            time: Span::new(first.at, last.at),
            period,
            is_calls: key.is_call,
            heartbeats: beats.iter().filter(|beat| beat.is_heartbeat).count(),
            failed: beats.iter().filter(|beat| beat.has_failed).count(),
            returned: 0,
        };
        Draft { stream, is_reply: key.is_reply, beats, answers: Vec::new() }
    };
    parts.filter(|part| part.len() >= MIN_MESSAGES).map(draft).collect()
}

/// Merges each stream of one-way messages into one that began earlier in the other direction, and lasts as long. The
/// answers to heartbeats then need no band of their own.
fn with_answers(mut drafts: Vec<Draft<'_>>) -> Vec<Draft<'_>> {
    drafts.sort_by_key(|draft| draft.stream.sends[0]);
    let mut kept: Vec<Draft<'_>> = Vec::new();
    // For each sender and receiver, the indexes in `kept` of the streams that can have answers.
    let mut asking: BTreeMap<(PeerId, PeerId), Vec<usize>> = BTreeMap::new();
    for draft in drafts {
        let stream = &draft.stream;
        let is_one_way_and_received = !stream.is_calls && !stream.is_failing();
        let opposite = asking.get(&(stream.to, stream.from)).into_iter().flatten();
        let asked = opposite.rev().take(MAX_SLOTS).find(|index| !kept[**index].stream.has_stopped_by(stream.time.end));
        match asked.copied() {
            Some(index) if is_one_way_and_received => {
                kept[index].stream.returned += stream.sends.len();
                kept[index].answers.push(draft.beats);
            }
            _ if draft.is_reply => {}
            _ => {
                if is_one_way_and_received {
                    asking.entry((stream.from, stream.to)).or_default().push(kept.len());
                }
                kept.push(draft);
            }
        }
    }
    kept
}

/// Gives each stream the first slot of its receiver that is free meanwhile. Long streams choose first.
fn into_slots(mut drafts: Vec<Draft<'_>>) -> BTreeMap<PeerId, Vec<Vec<Draft<'_>>>> {
    drafts.sort_by_key(|draft| (draft.stream.is_failing(), Reverse(draft.stream.span.length())));
    let mut peers: BTreeMap<PeerId, [BTreeMap<i64, Draft<'_>>; MAX_SLOTS]> = BTreeMap::new();
    for draft in drafts {
        let span = draft.stream.span;
        let is_free = |slot: &&mut BTreeMap<i64, Draft<'_>>| {
            slot.range(..=span.end).next_back().is_none_or(|(_, earlier)| earlier.stream.span.end < span.begin)
        };
        if let Some(slot) = peers.entry(draft.stream.to).or_default().iter_mut().find(is_free) {
            slot.insert(span.begin, draft);
        }
    }
    let mut slots = BTreeMap::new();
    for (peer, own) in peers {
        let used = own.into_iter().filter(|slot| !slot.is_empty());
        slots.insert(peer, used.map(|slot| slot.into_values().collect()).collect());
    }
    slots
}

/// The length of the stream's period on the axis, which may not be to scale.
fn spacing(stream: &Stream) -> i64 {
    (stream.period as f64 * stream.span.length() as f64 / stream.time.length() as f64) as i64
}

/// Copies the routes without the legs that the streams stand for. The first and the last message of a stream stay, and so
/// do the failures in a stream that otherwise works.
fn rest<'a>(
    facts: &Facts<'_>,
    routes: &[Route],
    drafts: impl Iterator<Item = &'a Draft<'a>>,
    times: Times<'_>,
) -> Vec<Option<Route>> {
    let mut is_hidden = Vec::from_iter(routes.iter().map(|route| vec![false; route.legs.len()]));
    let mut hides_reply = vec![false; facts.trace().tables().rpcs.len()];
    for draft in drafts {
        let ends = [draft.beats[0].send, draft.beats[draft.beats.len() - 1].send];
        let all = draft.beats.iter().chain(draft.answers.iter().copied().flatten());
        for beat in all.filter(|beat| beat.has_failed == draft.stream.is_failing()) {
            let Some((route, index)) = beat.leg else { continue };
            is_hidden[route as usize][index as usize] = !ends.contains(&beat.send);
            if let Some(Leg { message: Message::Rpc(id), .. }) = routes[route as usize].legs.get(index as usize) {
                hides_reply[id.index()] = true;
            }
        }
    }
    let without_hidden = |(route, is_hidden): (&Route, Vec<bool>)| {
        let is_hidden_reply =
            |leg: &Leg| leg.is_reply && matches!(leg.message, Message::Rpc(id) if hides_reply[id.index()]);
        let shown = route.legs.iter().zip(is_hidden).filter(|(leg, is_hidden)| !is_hidden && !is_hidden_reply(leg));
        let legs = Vec::from_iter(shown.map(|(leg, _)| leg));
        (legs.len() < route.legs.len()).then(|| routes::route((route.from, route.to), legs, times))
    };
    routes.iter().zip(is_hidden).map(without_hidden).collect()
}
