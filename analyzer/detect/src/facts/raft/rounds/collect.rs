//! Pairs each Raft request with its reply, to build the round trips in which the liveness checks measure progress.
//!
//! It makes one pass over the RPCs and one over the one-way messages. A one-way reply does not name its request, so it
//! is paired with the latest request of the same type between the same peers.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Kind, MsgRecv, MsgSend};
use peerscope_trace::model::{EventId, MessageId, PeerId, Trace};
use rustc_hash::FxHashMap;

use super::message::{Arguments, Results, assumed_term, mentions};
use super::{Index, Link, Reply, Request, Round, Rounds, Sender};
use crate::facts::Facts;
use crate::facts::sync::sockets::is_over_connection;

struct Collector<'t> {
    trace: &'t Trace,
    rounds: Rounds,
    /// By peer and incarnation: its `peer.stop`.
    stops: FxHashMap<(PeerId, u64), EventId>,
    /// The first `peer.stop` or `test.end`.
    first_end: Option<EventId>,
    /// By peer, term and whether it is a candidate: the position of the sender.
    senders: FxHashMap<(PeerId, Term, bool), usize>,
    /// For the same key plus a receiver: the positions of the sender and of its link.
    links: FxHashMap<(PeerId, Term, bool, PeerId), (usize, usize)>,
}

/// The reply to a request.
#[derive(Clone, Copy)]
pub(crate) struct Response {
    pub(crate) replied: EventId,
    pub(crate) returned: EventId,
    /// The index that a one-way reply acknowledges.
    index: Option<u64>,
    /// Whether the reply may belong to an earlier request.
    is_ambiguous: bool,
}

/// A request as the transport shows it.
#[derive(Clone, Copy)]
pub(crate) struct Exchange {
    pub(crate) to: PeerId,
    pub(crate) sent: EventId,
    pub(crate) received: Option<EventId>,
    /// The reply that reached the sender.
    pub(crate) response: Option<Response>,
    /// The first reply, even if it was lost.
    pub(crate) replied: Option<EventId>,
}

impl Exchange {
    /// Treats a lost reply as if it had arrived at once.
    pub(crate) fn with_lost_reply(self) -> Exchange {
        let lost =
            self.replied.map(|replied| Response { replied, returned: replied, index: None, is_ambiguous: false });
        Exchange { response: self.response.or(lost), ..self }
    }
}

pub(super) fn collect(facts: &Facts<'_>) -> Rounds {
    let trace = facts.trace();
    let (rounds, stops, first_end, senders, links) = Default::default();
    let mut collector = Collector { trace, rounds, stops, first_end, senders, links };
    for event in trace.events_of(&[Kind::PeerStop, Kind::TestEnd]) {
        collector.first_end.get_or_insert(event.id());
        if event.kind() == Some(Kind::TestEnd) {
            collector.rounds.test_ends.insert(event.test(), event.id());
        } else if let Some(peer) = event.peer() {
            collector.stops.entry((peer, event.incarnation())).or_insert(event.id());
        }
    }
    exchanges(facts).for_each(|exchange| collector.add(exchange));
    let mut rounds = collector.rounds;
    // If every call is still in its handler, as in a deadlock, no reply is missing.
    let all_pending = trace.count_of(&[Kind::RpcReply]) == 0 && !facts.wait_graph().cycles().is_empty();
    // `call!` records the return of each call that has one.
    let is_by_content = trace.may_have_field(Kind::RpcSend, "digest");
    let records_replies = all_pending
        || is_by_content
        || trace.count_of(&[Kind::RpcReturn]) > 0
        || trace.may_have_field(Kind::MsgRecv, "msg");
    for (senders, incomplete) in
        [(&mut rounds.leaders, &mut rounds.incomplete_appends), (&mut rounds.candidates, &mut rounds.incomplete_votes)]
    {
        senders.sort_by_key(|sender| (sender.term, sender.first));
        for sender in senders {
            sender.links.sort_by_key(|link| link.to);
            sender.links.iter_mut().for_each(|link| link.rounds.sort_by_key(|round| round.returned));
            incomplete.extend((!records_replies).then_some(sender.peer));
        }
        incomplete.sort();
        incomplete.dedup();
    }
    rounds
}

/// Returns each RPC and each one-way request, with its reply.
pub(crate) fn exchanges(facts: &Facts<'_>) -> impl Iterator<Item = Exchange> {
    let calls = facts.rpcs().all().filter(|rpc| !rpc.ambiguous).filter_map(|rpc| {
        let answered = if rpc.outcome == Some("ok") { rpc.return_ } else { None };
        let response = answered.map(|returned| {
            // The replies to a duplicated request may differ, and only the caller knows which one arrived.
            let replied = if let [only] = rpc.replies { *only } else { returned };
            Response { replied, returned, index: None, is_ambiguous: false }
        });
        let (received, replied) = (rpc.recvs.first().copied(), rpc.replies.first().copied());
        Some(Exchange { to: rpc.callee?, sent: rpc.send?, received, response, replied })
    });
    calls.chain(one_way(facts.trace()))
}

/// Pairs each one-way reply with the latest request of its type that its sender received from its addressee.
fn one_way(trace: &Trace) -> Vec<Exchange> {
    enum Message {
        Request(usize, PeerId, Request),
        Reply(usize, Response),
        /// Only its arrival shows the addressee.
        Unaddressed(EventId),
    }
    let mut exchanges: Vec<Exchange> = Vec::new();
    let mut in_flight: FxHashMap<MessageId, Message> = FxHashMap::default();
    // By sender, receiver and type: the latest request, and how many arrived since the last reply.
    let mut pending: FxHashMap<(PeerId, PeerId, Request), (usize, u32)> = FxHashMap::default();
    let message = |id| trace.tables().messages.get((), id);
    for event in trace.events_of(&[Kind::MsgSend, Kind::MsgRecv]) {
        let (Some(peer), id) = (event.peer(), event.id()) else { continue };
        if let Some(body) = event.typed::<MsgSend<'_>>() {
            let Some(to) = body.to.and_then(|to| trace.peer_of(event, to)) else {
                let is_request = body.prev_index.or(body.last_index).is_some();
                if is_request && let Some(request) = body.msg.and_then(message) {
                    in_flight.insert(request, Message::Unaddressed(id));
                }
                continue;
            };
            let has = |word| mentions(body.method, word);
            let request = match () {
                () if body.granted.is_some() || has("vote") => Request::Vote,
                () if has("heartbeat") && body.prev_index.is_none() && body.success.is_none() => Request::Heartbeat,
                () => Request::Append,
            };
            let is_raft = || request != Request::Append || has("app") || has("snap");
            let is_reply = body.granted.or(body.success).is_some()
                || ["resp", "reply", "result", "ack"].into_iter().any(has) && is_raft();
            let sent = if is_reply {
                let Some((exchange, count)) = pending.get_mut(&(to, peer, request)) else { continue };
                let (index, is_ambiguous) = (body.index.map(|index| index.0), std::mem::take(count) != 1);
                exchanges[*exchange].replied.get_or_insert(id);
                Message::Reply(*exchange, Response { replied: id, returned: id, index, is_ambiguous })
            } else {
                exchanges.push(Exchange { to, sent: id, received: None, response: None, replied: None });
                if body.prev_index.is_none() && !is_raft() {
                    continue;
                }
                Message::Request(exchanges.len() - 1, peer, request)
            };
            in_flight.extend(body.msg.and_then(message).map(|id| (id, sent)));
        } else {
            match event.typed::<MsgRecv<'_>>().and_then(|body| in_flight.remove(&message(body.msg?)?)) {
                Some(Message::Request(exchange, from, request)) => {
                    exchanges[exchange].received = Some(id);
                    let pending = pending.entry((from, peer, request)).or_default();
                    *pending = (exchange, pending.1 + 1);
                }
                Some(Message::Reply(exchange, response)) => {
                    let response = Some(Response { returned: id, ..response });
                    match exchanges[exchange].response {
                        None => exchanges[exchange].response = response,
                        Some(_) => exchanges.push(Exchange { response, ..exchanges[exchange] }),
                    }
                }
                Some(Message::Unaddressed(sent)) => {
                    exchanges.push(Exchange { to: peer, sent, received: Some(id), response: None, replied: None });
                }
                None => {}
            }
        }
    }
    exchanges
}

impl Collector<'_> {
    /// Whether the event's peer and test were still running.
    fn is_live(&self, id: EventId) -> bool {
        self.first_end.is_none_or(|end| id < end) || {
            let event = self.trace.event(id);
            let stop = event.peer().and_then(|peer| self.stops.get(&(peer, event.incarnation())));
            stop.into_iter().chain(self.rounds.test_ends.get(&event.test())).all(|end| id < *end)
        }
    }

    fn incomplete(&mut self, peer: PeerId, request: Request) {
        let Rounds { incomplete_votes, incomplete_appends, .. } = &mut self.rounds;
        let peers = if request == Request::Vote { incomplete_votes } else { incomplete_appends };
        if peers.last() != Some(&peer) {
            peers.push(peer);
        }
    }

    fn link(&mut self, peer: PeerId, term: Term, is_vote: bool, to: PeerId, sent: EventId) -> &mut Link {
        let senders = if is_vote { &mut self.rounds.candidates } else { &mut self.rounds.leaders };
        let (sender, link) = *self.links.entry((peer, term, is_vote, to)).or_insert_with(|| {
            let sender = *self.senders.entry((peer, term, is_vote)).or_insert_with(|| {
                senders.push(Sender { peer, term, first: sent, links: Vec::new() });
                senders.len() - 1
            });
            senders[sender].links.push(Link { to, rounds: Vec::new(), unanswered: None, unanswered_data: None });
            (sender, senders[sender].links.len() - 1)
        });
        senders[sender].first = senders[sender].first.min(sent);
        &mut senders[sender].links[link]
    }

    fn add(&mut self, Exchange { to, sent, received, response, .. }: Exchange) {
        let trace = self.trace;
        let scope = trace.event(sent).head();
        let mut arguments = Arguments::default().with(trace.event(sent));
        if let Some(received) = received.filter(|_| arguments.count.or(arguments.last).is_none()) {
            arguments = arguments.with(trace.event(received));
        }
        let Some(peer) = scope.peer.filter(|peer| *peer != to && self.is_live(sent)) else { return };
        let Some(request) = arguments.request() else {
            let is_transfer = ["timeout", "transfer"].iter().any(|word| mentions(arguments.method, word));
            return self.rounds.transfers.extend(is_transfer.then_some(sent));
        };
        let Some(term) = arguments.term.or_else(|| assumed_term(trace.event(sent))) else {
            // A call such as `POST /vote` may only carry a message that is recorded with its fields.
            let is_transport = is_over_connection(trace.event(sent)) && trace.may_have_field(Kind::MsgRecv, "msg_term");
            if !is_transport {
                self.incomplete(peer, request);
            }
            return;
        };
        // A request for another term than the sender's is a leftover retry or a pre-vote.
        if scope.term.is_some_and(|current| current != term) {
            return;
        }
        let is_vote = request == Request::Vote;
        let Some(response) = response.filter(|it| self.is_live(it.replied) && self.is_live(it.returned)) else {
            let link = self.link(peer, term, is_vote, to, sent);
            link.unanswered = link.unanswered.max(Some(sent));
            if request != Request::Heartbeat && arguments.count != Some(0) {
                link.unanswered_data = link.unanswered_data.max(Some(sent));
            }
            return;
        };
        let Response { replied, returned, index, is_ambiguous } = response;
        let results = Results::default().with(trace.event(replied)).with(trace.event(returned));
        let reply = match results.accepted {
            Some(true) => Reply::Accepted,
            _ if results.term.max(trace.event(replied).term()) > Some(term) => Reply::HigherTerm,
            Some(false) => Reply::Rejected,
            // The reply to InstallSnapshot has only a term (Figure 13).
            None if matches!(request, Request::Snapshot | Request::Heartbeat) => Reply::Accepted,
            None => Reply::Unknown,
        };
        let (mut prev, mut last) = (arguments.prev, arguments.last);
        if request == Request::Append {
            last = prev.zip(arguments.count).and_then(|(prev, count)| prev.checked_add(count));
        }
        let flag = if is_vote { "granted" } else { "success" };
        let lacks_result =
            reply == Reply::Unknown && (replied != returned || !trace.may_have_field(Kind::RpcReply, flag));
        if lacks_result || last.is_none() && matches!(request, Request::Append | Request::Snapshot) {
            self.incomplete(peer, request);
        }
        if reply == Reply::Accepted && !is_vote && is_ambiguous {
            (prev, last) = (None, index.min(last));
        }
        let [prev, last, leader_commit] = [prev, last, arguments.leader_commit].map(Index::new);
        let round = Round { to, request, reply, sent, replied, returned, prev, last, leader_commit };
        self.link(peer, term, is_vote, to, sent).rounds.push(round);
    }
}
