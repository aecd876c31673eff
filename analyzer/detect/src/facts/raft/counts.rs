//! Computes the [`Counts`] of a Raft cluster at an event.
//!
//! `period` finds where they begin and end, `traffic` reads the requests, and `elections` and `links` count them.
//! `votes` explains each refused vote, also for the answers about one election.

mod elections;
mod links;
mod period;
mod traffic;
mod votes;

use peerscope_trace::model::{EventId, PeerId};

use self::elections::Polls;
use self::period::Period;
use self::traffic::Traffic;
pub use self::votes::{VoteRequest, vote_requests};
use crate::counts::{Counts, Elections, Peer};
use crate::facts::Facts;

/// Returns the counts of the cluster of `member` before `now`, unless none of its peers has recorded a role.
///
/// It takes time linear in the trace.
pub fn before(facts: &Facts<'_>, member: PeerId, now: EventId) -> Option<Counts> {
    let trace = facts.trace();
    let scope = trace.peers().scope(member);
    let timeline = facts.timeline();
    let members = &timeline.groups().find(|group| timeline.scope(group) == scope)?.peers;
    let period = Period::before(facts, members, now)?;
    if members.iter().all(|peer| period.states.get(*peer).role.is_none()) {
        return None;
    }
    let traffic = Traffic::until(facts, members, period.until);
    let polls = Polls::new(facts, &period, &traffic);
    let mut sources = trace.base_scopes().iter().filter(|it| it.peer.is_some_and(|peer| members.contains(&peer)));
    let has_losses = sources.any(|it| facts.losses().are_in(it.source));
    // Requests that share an id cannot be paired with their replies, and are not counted.
    let has_shared_ids = facts.rpcs().all().any(|rpc| rpc.ambiguous && rpc.send.is_some_and(|it| period.contains(it)));
    Some(Counts {
        cluster: scope.cluster.map(|cluster| trace.clusters().name(cluster).into_owned()),
        since: period.since,
        until: period.until,
        period_ns: period::elapsed(trace, period.since, period.until),
        is_complete: !has_losses && !has_shared_ids,
        peers: members.iter().map(|member| peer(facts, &period, *member, polls.of(*member))).collect(),
        links: links::count(facts, &period, &traffic, members),
    })
}

fn peer(facts: &Facts<'_>, period: &Period<'_>, peer: PeerId, elections: Option<Elections>) -> Peer {
    let peers = facts.trace().peers();
    let state = period.states.get(peer);
    let end = facts.logs().at(peer, period.until).and_then(|log| log.end());
    let last_entry = end.filter(|(index, _)| *index > 0 && Some(*index) == state.log_end);
    Peer {
        peer,
        id: peers.id(peer).to_string(),
        name: peers.name(peer).into_owned(),
        status: period.status(peer),
        role: state.role.map(|role| super::roles::canonical_role(role).to_owned()),
        term: state.term,
        log_end: state.log_end,
        last_term: last_entry.map(|(_, term)| term.0),
        snapshot: state.snapshot.map(|(index, _)| index),
        commit: state.commit,
        applied: state.applied,
        elections,
    }
}
