//! Counts each peer's elections, and the answers to its requests for votes.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::PeerId;

use super::period::Period;
use super::traffic::{Traffic, tally};
use super::votes::Reasons;
use crate::counts::Elections;
use crate::facts::Facts;
use crate::facts::raft::rounds::Request;

/// The elections of one cluster.
pub(super) struct Polls<'f, 't> {
    facts: &'f Facts<'t>,
    period: &'f Period<'t>,
    traffic: &'f Traffic<'t>,
    reasons: Reasons<'f, 't>,
}

impl<'f, 't> Polls<'f, 't> {
    pub(super) fn new(facts: &'f Facts<'t>, period: &'f Period<'t>, traffic: &'f Traffic<'t>) -> Self {
        Polls { facts, period, traffic, reasons: Reasons::new(facts, &traffic.calls) }
    }

    /// Returns `None` if the trace would not show an election of `peer`.
    pub(super) fn of(&self, peer: PeerId) -> Option<Elections> {
        let Polls { facts, period, traffic, .. } = *self;
        let sent = || traffic.calls.iter().filter(|call| call.from == peer && period.contains(call.sent));
        let mut requests = Vec::from_iter(sent().filter(|call| call.request == Some(Request::Vote)));
        let records_requests = traffic.records(facts, peer, Request::Vote);
        let terms = BTreeSet::from_iter(requests.iter().filter_map(|call| call.term));
        // A peer can become a candidate just before it increments its term, so its roles may name too many terms.
        let started = if terms.is_empty() { self.times_become(peer, "candidate") } else { terms.len() };
        let lacks_terms = started == 0 && !requests.is_empty();
        let is_recorded = (records_requests || started > 0) && !lacks_terms;
        // Without roles, it is unknown which elections it has won.
        let records_roles = facts.coverage().writes(Kind::Role) && !period.states.get(peer).is_unverified;
        if !is_recorded || !records_roles {
            return None;
        }
        requests.retain(|call| period.status(call.to).is_reachable());
        Some(Elections {
            started,
            won: facts.roles().claims().iter().filter(|it| it.peer == peer && period.contains(it.event)).count(),
            prevotes: sent().filter(|call| call.request.is_none()).count(),
            votes: records_requests.then(|| tally(&requests, |call, reply| self.reasons.of(call, reply))),
        })
    }

    fn times_become(&self, peer: PeerId, name: &str) -> usize {
        let roles = self.facts.roles().of_peer(peer);
        roles.filter(|role| &*role.role == name && self.period.contains(role.begin)).count()
    }
}
