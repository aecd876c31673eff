//! Reads the Raft requests between the peers of a cluster, with their replies.
//!
//! Unlike the round trips of the liveness checks, these include the requests that got no reply or carry an old term.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, PeerId};
use rustc_hash::FxHashSet;

use crate::counts::{Answer, Requests};
use crate::facts::Facts;
use crate::facts::raft::exchanges::is_prevote;
use crate::facts::raft::rounds::message::{Arguments, Results, assumed_term};
use crate::facts::raft::rounds::{Exchange, Request, exchanges};

/// A request. One that got several replies is listed for each.
pub(super) struct Call<'t> {
    pub(super) from: PeerId,
    pub(super) to: PeerId,
    /// `None` for a pre-vote.
    pub(super) request: Option<Request>,
    pub(super) term: Option<Term>,
    pub(super) arguments: Arguments<'t>,
    pub(super) sent: EventId,
    pub(super) received: Option<EventId>,
    /// The reply, if it reached the sender. The reasons for a refused vote are not told apart yet.
    pub(super) reply: Option<(EventId, Answer)>,
}

pub(super) struct Traffic<'t> {
    /// In the order in which they were sent.
    pub(super) calls: Vec<Call<'t>>,
}

impl<'t> Traffic<'t> {
    pub(super) fn until(facts: &Facts<'t>, members: &[PeerId], until: EventId) -> Self {
        let own = exchanges(facts).filter(|it| it.sent <= until && members.contains(&it.to));
        let mut calls = Vec::from_iter(own.filter_map(|exchange| call(facts, exchange, until)));
        calls.retain(|call| call.from != call.to && members.contains(&call.from));
        calls.sort_by_key(|call| call.sent);
        Traffic { calls }
    }

    /// Whether the trace would show a request of this type from `peer`. All peers run the same code, so one request of
    /// any of them shows that the type is recorded and recognized.
    pub(super) fn records(&self, facts: &Facts<'_>, peer: PeerId, request: Request) -> bool {
        let kinds = [Kind::RpcSend, Kind::RpcRecv, Kind::MsgSend, Kind::MsgRecv];
        let records_messages = kinds.into_iter().any(|kind| facts.coverage().peer(peer).writes(kind));
        records_messages && self.calls.iter().any(|call| call.request == Some(request))
    }
}

pub(super) fn call<'t>(facts: &Facts<'t>, exchange: Exchange, until: EventId) -> Option<Call<'t>> {
    let trace = facts.trace();
    let Exchange { to, sent, received, response, .. } = exchange;
    let ends = [Some(sent), received].into_iter().flatten();
    let arguments = ends.fold(Arguments::default(), |known, end| known.with(trace.event(end)));
    let request = arguments.request();
    if request.is_none() && !is_prevote(arguments.method) {
        return None;
    }
    let term = arguments.term.or_else(|| assumed_term(trace.event(sent)));
    let reply = response.filter(|it| it.returned <= until).map(|response| {
        let replied = trace.event(response.replied);
        let results = Results::default().with(replied).with(trace.event(response.returned));
        // If only the sender records the reply, the event has the sender's term.
        let is_of_receiver = replied.peer() == Some(to);
        let own_term = if is_of_receiver { replied.term() } else { None };
        let answer = match results.accepted {
            Some(true) => Answer::Accepted,
            _ if term.is_some() && results.term.max(own_term) > term => Answer::HigherTerm,
            Some(false) => Answer::Rejected,
            None => Answer::Answered,
        };
        (response.replied, answer)
    });
    Some(Call { from: trace.event(sent).peer()?, to, request, term, arguments, sent, received, reply })
}

/// Counts `calls` by their answers. `explain` may find the reason for a rejection, which has the given reply.
pub(super) fn tally(calls: &[&Call<'_>], explain: impl Fn(&Call<'_>, EventId) -> Answer) -> Requests {
    let sends = FxHashSet::from_iter(calls.iter().map(|call| (call.sent, call.to)));
    let mut requests = Requests { sent: sends.len(), ..Requests::default() };
    for call in calls {
        let answer = match call.reply {
            Some((reply, Answer::Rejected)) => explain(call, reply),
            Some((_, answer)) => answer,
            None => continue,
        };
        *requests.replies.entry(answer).or_default() += 1;
    }
    requests
}
