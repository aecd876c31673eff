//! Collects the sends and receives that share no id, and groups those with the same receiver, method and content.
//!
//! The content of a message is its field `digest`. Without one, it is the Raft fields that both ends record.

use std::hash::{DefaultHasher, Hash, Hasher};

use peerscope_format::shape::{ResolvedShape, Slot};
use peerscope_format::value::{Id, ValueRef};
use peerscope_format::vocabulary::Kind;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::model::{ClusterId, Event, EventId, Grouped, TestId, Trace};

/// The extra field with a hash of the whole message.
pub(super) const DIGEST: &str = "digest";

/// The fields that are not content.
const ENVELOPE: [&str; 7] = ["rpc", "msg", "method", "to", "from", "outcome", "why"];

/// A send or a receive.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct End<'t> {
    pub(super) event: EventId,
    pub(super) ts: u64,
    pub(super) is_send: bool,
    /// The sender, which need not be in the trace. Only a receive may lack it.
    pub(super) from: Option<Id<'t>>,
    pub(super) has_digest: bool,
    /// Whether it has an id, which the other end does not know.
    pub(super) has_id: bool,
    /// For an end of a request with an id: the handler's reply, or the return of the call with a reply.
    pub(super) answer: Option<Answer<'t>>,
    /// For a request, the return of its call.
    returned: Option<EventId>,
}

/// An end of a reply.
#[derive(Clone, Copy, Debug)]
pub(super) struct Answer<'t> {
    pub(super) event: EventId,
    pub(super) digest: Option<Id<'t>>,
    /// Its fields `msg_term`, and `granted` or `success`, if it has the first.
    verdict: Option<(u64, Option<bool>)>,
}

impl End<'_> {
    /// Whether this call has returned something else than `handler` has replied. Their digests do not show that, because
    /// the two ends may record the reply in different types.
    pub(super) fn contradicts(&self, handler: &End<'_>) -> bool {
        let verdict = |end: &End<'_>| end.answer?.verdict;
        verdict(self).zip(verdict(handler)).is_some_and(|(returned, replied)| returned != replied)
    }

    /// Whether this send is still a candidate at `now`. A request is none after its call has returned, whatever the outcome.
    pub(super) fn is_open_at(&self, now: EventId) -> bool {
        self.returned.is_none_or(|returned| now < returned)
    }
}

/// All ends that share no id with another.
pub(super) struct Ends<'t>(Grouped<End<'t>>);

impl<'t> Ends<'t> {
    pub(super) fn new(trace: &'t Trace) -> Self {
        let may_be_end = Vec::from_iter(trace.shapes().map(may_be_end));
        let events = || trace.events_of_shapes(|shape| may_be_end[shape]);
        let shared = shared_ids(events());
        let addressed = || events().filter_map(|event| Some((event, Address::of(event, &shared)?)));
        let mut recorded = FxHashSet::default();
        for (event, address) in addressed() {
            recorded.extend(fields(event).map(|(name, _)| (address.leg, address.method, address.is_send, name)));
        }
        let mut groups = FxHashMap::default();
        let mut ends: Vec<(usize, End<'t>)> = Vec::new();
        let mut calls = FxHashMap::default();
        let mut requests = FxHashMap::default();
        for (event, Address { leg, is_send, id, method, from, to }) in addressed() {
            if let Some(id) = id {
                requests.extend((leg == Leg::Request).then_some((id, ends.len())));
            } else if leg == Leg::Request && is_send {
                calls.insert((event.line(), method, Some(to)), ends.len());
            } else if leg == Leg::Answer && !is_send {
                if let Some(request) = calls.remove(&(event.line(), method, from)) {
                    ends[request].1.returned = Some(event.id());
                }
                // A call can fail without receiving any reply.
                if !is_ok(event) {
                    continue;
                }
            }
            let content = Content::of(event, |name| recorded.contains(&(leg, method, !is_send, name)));
            let key = Key { leg, test: event.test(), cluster: event.cluster(), to, method, content };
            let next = groups.len();
            let has_digest = matches!(content, Content::Digest(_));
            let has_id = id.is_some();
            let end = End { event: event.id(), ts: event.ts(), is_send, from, has_digest, has_id, ..End::default() };
            ends.push((*groups.entry(key).or_insert(next), end));
        }
        if !requests.is_empty() {
            add_answers(trace, &requests, &mut ends);
        }
        Ends(Grouped::new(groups.len(), || ends.iter().copied()))
    }

    /// The groups of ends that may belong together, each in the order of the trace.
    pub(super) fn groups(&self) -> impl Iterator<Item = &[End<'t>]> {
        (0..self.0.len()).map(|group| self.0.of(group))
    }
}

/// Whether events of this shape may need pairing. Most traces have no such shape, and so cost nothing.
fn may_be_end(shape: &ResolvedShape) -> bool {
    let has = |name: &str| shape.shape.fields.iter().any(|field| *field.name == *name);
    shape.kind.and_then(Leg::of).is_some_and(|(leg, _)| has(DIGEST) || !has(leg.id_field()))
}

/// The ids that both a send and a receive have.
fn shared_ids<'t>(events: impl Iterator<Item = Event<'t>>) -> FxHashSet<(Leg, Id<'t>)> {
    let mut sent = FxHashSet::default();
    let mut received = FxHashSet::default();
    for event in events {
        if let Some((leg, is_send)) = event.kind().and_then(Leg::of)
            && let Some(id) = event.field(leg.id_field())
        {
            let ids = if is_send { &mut sent } else { &mut received };
            ids.insert((leg, id));
        }
    }
    sent.retain(|id| received.contains(id));
    sent
}

/// Adds the replies and returns to the ends of their requests. `requests` has the place in `ends` of each id.
fn add_answers<'t>(trace: &'t Trace, requests: &FxHashMap<Id<'t>, usize>, ends: &mut [(usize, End<'t>)]) {
    for event in trace.events_of(&[Kind::RpcReply, Kind::RpcReturn]) {
        let Some(place) = event.field("rpc").and_then(|id: Id<'t>| requests.get(&id)) else { continue };
        let (_, end) = &mut ends[*place];
        if end.is_send {
            end.returned = Some(event.id());
        }
        // A handler that seems to fail may have left early with its reply.
        if is_ok(event) || !end.is_send {
            let is_accepted = event.field("granted").or(event.field("success"));
            let verdict = event.field("msg_term").map(|term| (term, is_accepted));
            end.answer = Some(Answer { event: event.id(), digest: event.field(DIGEST), verdict });
        }
    }
}

fn is_ok(answer: Event<'_>) -> bool {
    matches!(answer.field("outcome"), None | Some("ok"))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Leg {
    Request,
    Answer,
    Message,
}

impl Leg {
    /// The leg of which an event of this kind is an end, and whether that is the send.
    fn of(kind: Kind) -> Option<(Leg, bool)> {
        match kind {
            Kind::RpcSend => Some((Leg::Request, true)),
            Kind::RpcRecv => Some((Leg::Request, false)),
            Kind::RpcReply => Some((Leg::Answer, true)),
            Kind::RpcReturn => Some((Leg::Answer, false)),
            Kind::MsgSend => Some((Leg::Message, true)),
            Kind::MsgRecv => Some((Leg::Message, false)),
            _ => None,
        }
    }

    fn id_field(self) -> &'static str {
        if self == Leg::Message { "msg" } else { "rpc" }
    }
}

/// What both ends of a message have in common, apart from the sender.
#[derive(PartialEq, Eq, Hash)]
struct Key<'t> {
    leg: Leg,
    test: Option<TestId>,
    cluster: Option<ClusterId>,
    to: Id<'t>,
    method: Option<&'t str>,
    content: Content<'t>,
}

/// Where the message of an event goes.
struct Address<'t> {
    leg: Leg,
    is_send: bool,
    /// The id of this end.
    id: Option<Id<'t>>,
    method: Option<&'t str>,
    from: Option<Id<'t>>,
    to: Id<'t>,
}

impl<'t> Address<'t> {
    /// Returns `None` if the id of the message pairs it, or if too little is recorded to pair it.
    fn of(event: Event<'t>, shared_ids: &FxHashSet<(Leg, Id<'t>)>) -> Option<Self> {
        let (leg, is_send) = Leg::of(event.kind()?)?;
        let id = event.field(leg.id_field());
        // A reply has the id of its request, and is paired with that.
        if id.is_some_and(|id| leg == Leg::Answer || shared_ids.contains(&(leg, id))) {
            return None;
        }
        let own = event.peer().map(|peer| event.trace().peers().id(peer));
        let from = if is_send { Some(own.or(event.field("from"))?) } else { event.field("from") };
        let to = if is_send { event.field("to") } else { own.or(event.field("to")) };
        Some(Address { leg, is_send, id, method: event.field("method"), from, to: to? })
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Content<'t> {
    Digest(Id<'t>),
    /// A hash of some fields. Different messages can agree in all of them.
    Fields(u64),
}

impl<'t> Content<'t> {
    /// `is_shared` says whether the other end of such messages records a field.
    fn of(event: Event<'t>, is_shared: impl Fn(&'t str) -> bool) -> Self {
        if let Some(digest) = event.field(DIGEST)
            && is_shared(DIGEST)
        {
            return Content::Digest(digest);
        }
        let hashes = fields(event).filter(|(name, _)| is_shared(name)).map(|(name, value)| {
            let mut hasher = DefaultHasher::new();
            (name, value.to_string()).hash(&mut hasher);
            hasher.finish()
        });
        // The two ends may write their fields in different orders.
        Content::Fields(hashes.fold(0, u64::wrapping_add))
    }
}

/// The fields that describe the content of a message.
fn fields<'t>(event: Event<'t>) -> impl Iterator<Item = (&'t str, ValueRef<'t>)> {
    event.record().fields().filter_map(|(name, slot, value)| {
        let is_content = name == DIGEST || matches!(slot, Slot::Own(_)) && !ENVELOPE.contains(&name);
        (is_content && !matches!(value, ValueRef::Null)).then_some((name, value))
    })
}
