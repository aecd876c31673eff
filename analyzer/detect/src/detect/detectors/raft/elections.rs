//! Reconstructs the election that made a Raft peer claim leadership: its candidacy, the votes cast for it and the
//! replies that it counted.
//!
//! The election detectors use this to choose the events that a finding shows, and to link the finding to its causes.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, PeerId, RpcId};
use rustc_hash::FxHashMap;

use crate::detect::chains::section;
use crate::facts::raft::changes::Changes;
use crate::facts::raft::exchanges::reply_content;
use crate::facts::raft::steps::{following, handled_rpc};
use crate::facts::{Claim, Facts, Role};
use crate::finding::Object;

/// A claim to lead a term, with the election that led to it.
pub(crate) struct Election {
    pub(crate) claim: Claim,
    /// The `role: candidate` event and its term.
    pub(crate) candidacy: Option<(EventId, Option<Term>)>,
    /// The `role: leader` event of an earlier term, and that term, if the peer merely kept acting as leader.
    pub(crate) led: Option<(EventId, Option<Term>)>,
    /// The votes that it got: voter and event.
    pub(crate) votes: Vec<(PeerId, EventId)>,
    /// The replies that it acted on: the event of each use, and its RPC.
    pub(crate) counted: Vec<(EventId, RpcId)>,
}

impl Election {
    /// The possible causes of the claim, for linking findings. They are its critical section, the counted replies, a
    /// return of the claimant or a voter to this term, and a voter's forgotten vote.
    pub(crate) fn stands_on(&self, facts: &Facts<'_>) -> Vec<(Object, EventId)> {
        let Claim { peer, term, event } = self.claim;
        let scope = facts.trace().peers().scope(peer);
        let mut objects = vec![(Object::Term(peer, term), event), (Object::Election(scope, term), event)];
        objects.extend(section(facts, event).map(|section| (section, event)));
        objects.extend(self.counted.iter().map(|(_, rpc)| (Object::Rpc(*rpc), event)));
        let of_voter = |(voter, vote): &(PeerId, EventId)| {
            [(Object::Term(*voter, term), *vote), (Object::Ballot(*voter, term), *vote)]
        };
        objects.extend(self.votes.iter().flat_map(of_voter));
        objects
    }
}

/// How many roles of a killed incarnation, which may still be running, are skipped.
const MAX_STALE_ROLES: usize = 64;

/// A voter and the event of its vote.
type Given = (PeerId, EventId);

/// An index of roles, votes and used replies by peer. It is built once and serves all terms.
pub(crate) struct Past<'f, 't> {
    pub(crate) facts: &'f Facts<'t>,
    pub(crate) changes: &'f Changes,
    /// Each peer's roles, in the order in which they began.
    roles: FxHashMap<PeerId, Vec<&'f Role>>,
    /// The same roles by name, which avoids scanning a peer's whole history for a role that it never had.
    named: FxHashMap<(PeerId, &'f str), Vec<&'f Role>>,
    /// For each candidate and term: the votes cast.
    votes: FxHashMap<(PeerId, Option<Term>), Vec<Given>>,
    /// The used replies, by peer and by the term in which it used them.
    used: FxHashMap<(PeerId, Term), Vec<(EventId, RpcId)>>,
}

impl<'f, 't> Past<'f, 't> {
    pub(crate) fn new(facts: &'f Facts<'t>) -> Self {
        let trace = facts.trace();
        let changes = facts.changes();
        let mut roles: FxHashMap<_, Vec<_>> = FxHashMap::default();
        let mut named: FxHashMap<_, Vec<_>> = FxHashMap::default();
        for role in facts.roles().all() {
            roles.entry(role.peer).or_default().push(role);
            named.entry((role.peer, &*role.role)).or_default().push(role);
        }
        let mut votes: FxHashMap<_, Vec<_>> = FxHashMap::default();
        for event in changes.all().map(|event| trace.event(event)) {
            if let (Body::Vote(body), Some(voter), false) = (event.body(), event.peer(), event.restored())
                && let Some(candidate) = body.candidate.and_then(|id| trace.peer_of(event, id))
            {
                votes.entry((candidate, event.term())).or_default().push((voter, event.id()));
            }
        }
        let mut used: FxHashMap<_, Vec<_>> = FxHashMap::default();
        for rpc in facts.rpcs().delivered().filter(|rpc| !rpc.ambiguous) {
            for event in rpc.used.iter().map(|used| trace.event(*used)) {
                if let (Some(peer), Some(term)) = (event.peer(), event.term()) {
                    used.entry((peer, term)).or_default().push((event.id(), rpc.id));
                }
            }
        }
        Past { facts, changes, roles, named, votes, used }
    }

    /// The last role of this name that the peer stated before the claim, and its term. A restart ends a role.
    fn last(&self, claim: &Claim, wanted: &str) -> Option<(EventId, Option<Term>)> {
        let roles = self.named.get(&(claim.peer, wanted))?;
        let known = roles.partition_point(|role| role.begin < claim.event);
        let trace = self.facts.trace();
        let incarnation = trace.event(claim.event).incarnation();
        let is_current =
            |role: &Role| role.incarnation >= incarnation || !trace.event(role.begin).head().says_incarnation;
        let stated = roles[..known].iter().rev().take(MAX_STALE_ROLES).find(|role| is_current(role))?;
        Some((stated.begin, stated.term))
    }

    /// The replies that may have been counted as votes. Their requests were sent as a candidate, and they were used in
    /// the claim's term, between the candidacy and the claim.
    fn counted(&self, claim: &Claim, candidacy: Option<EventId>) -> Vec<(EventId, RpcId)> {
        let (facts, order) = (self.facts, self.facts.order());
        let used = self.used.get(&(claim.peer, claim.term)).map_or(&[][..], |used| used);
        let counts = |(used, rpc): &&(EventId, RpcId)| {
            let in_time =
                !order.before(claim.event, *used) && candidacy.is_none_or(|began| !order.before(*used, began));
            in_time && self.asked_as_candidate(claim.peer, facts.rpcs().get(*rpc).send)
        };
        let mut counted: Vec<_> = used.iter().filter(counts).copied().collect();
        counted.sort();
        counted
    }

    fn asked_as_candidate(&self, peer: PeerId, send: Option<EventId>) -> bool {
        let (Some(send), Some(roles)) = (send, self.roles.get(&peer)) else { return true };
        let known = roles.partition_point(|role| role.begin <= send);
        known.checked_sub(1).is_none_or(|last| !matches!(&*roles[last].role, "leader" | "follower" | "learner"))
    }
}

impl Past<'_, '_> {
    /// Reconstructs the election that led to the claim.
    pub(crate) fn election(&self, claim: &Claim) -> Election {
        let past = self;
        let trace = past.facts.trace();
        let candidacy = past.last(claim, "candidate");
        let led = if trace.event(claim.event).kind() == Some(Kind::Role) { None } else { past.last(claim, "leader") };
        let term = candidacy.map_or(Some(claim.term), |(_, term)| term);
        let votes = past.votes.get(&(claim.peer, term)).map_or(&[][..], |votes| votes);
        let in_time = |(_, vote): &&(PeerId, EventId)| !past.facts.order().before(claim.event, *vote);
        let mut votes: Vec<_> = votes.iter().filter(in_time).copied().collect();
        votes.sort_by_key(|(_, event)| *event);
        let counted = past.counted(claim, candidacy.map(|(began, _)| began));
        Election { claim: *claim, candidacy, led, votes, counted }
    }
}

/// Whether the reply refuses the vote. It is then not a vote, even if the candidate counted it.
pub(crate) fn is_refusal(facts: &Facts<'_>, rpc: RpcId) -> bool {
    let rpc = facts.rpcs().get(rpc);
    let mut answers = rpc.return_.iter().chain(rpc.replies);
    answers.any(|answer| match facts.trace().event(*answer).body() {
        Body::RpcReturn(body) => body.granted == Some(false),
        Body::RpcReply(body) => body.granted == Some(false),
        _ => false,
    })
}

/// Whether a `vote` event only remembers the elected leader, as in `votedFor = args.LeaderId` on a heartbeat.
pub(crate) fn remembers_leader(facts: &Facts<'_>, vote: EventId, candidate: PeerId, term: Term) -> bool {
    let trace = facts.trace();
    let handler = following(facts, vote).filter(|event| event.peer() == trace.event(vote).peer());
    let mut handler =
        handler.take_while(|event| !matches!(event.kind(), Some(Kind::RpcRecv | Kind::MsgRecv | Kind::Vote)));
    let (granted, success) = handler.find_map(reply_content).unwrap_or_default();
    let was_elected = match facts.roles().claim(candidate, term) {
        Some(claim) => {
            facts.precedes(claim, vote) || claim < vote && trace.event(claim).source() == trace.event(vote).source()
        }
        None => success.is_some(),
    };
    // A candidate that wrongly sends entries before it is elected asks for no vote either.
    let has_entries = |request: &EventId| trace.event(*request).field::<u64>("count").is_some();
    let handled = handled_rpc(facts, vote).map(|rpc| facts.rpcs().get(rpc));
    let of_candidate = handled.filter(|rpc| rpc.caller == Some(candidate));
    let handles_entries = of_candidate.is_some_and(|rpc| rpc.send.iter().chain(rpc.recvs).any(has_entries));
    (was_elected || handles_entries) && granted != Some(true)
}
