//! Lists what each voter did in one election, and which of the votes reached the candidate in time.

mod text;

use std::iter::successors;

use peerscope_detect::counts::Answer as Verdict;
use peerscope_detect::facts::{Ballot, VoteRequest, vote_requests};
use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId};

use super::{Answers, Delivery, Fate};
use crate::words::names;

/// How many events of a task may lie between a change of its role and the change of its term.
const MAX_BETWEEN: usize = 8;
/// A program that records nothing else increments its term again only after a timeout, which is longer than this.
const SAME_STEP_NS: u64 = 500_000;

/// The attempt of one candidate to lead one term.
#[derive(Clone, Debug)]
pub struct Election {
    /// The candidate.
    pub candidate: PeerId,
    /// The term.
    pub term: Term,
    /// How it ended.
    pub outcome: Outcome,
    /// The other voters, by their ids.
    pub voters: Vec<Voter>,
    /// The number of voters with the candidate, if they are one known set.
    size: Option<usize>,
}

/// How an election ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The candidate became leader at this event.
    Won(EventId),
    /// It did not become leader.
    NotWon,
    /// Its roles are not recorded.
    Unknown,
}

/// The part of one peer in an election.
#[derive(Clone, Debug)]
pub struct Voter {
    /// The peer.
    pub peer: PeerId,
    /// The request that got furthest, if the candidate sent it any.
    pub request: Option<VoteRequest>,
    /// How far that request got.
    pub delivery: Delivery,
    /// Whether the reply arrived when the election was over.
    pub is_late: bool,
    /// Its vote in that term for any candidate: when it replied, or else its last.
    ballot: Option<Ballot>,
}

impl Voter {
    /// Returns its part in a few words, such as "granted; reply lost".
    pub fn label(&self) -> String {
        match (self.verdict(), self.delivery.fate) {
            (None, _) => self.delivery.label().into(),
            (Some(verdict), Fate::Answered) if self.is_late => format!("{}; too late", word(verdict)),
            (Some(verdict), Fate::Answered) => word(verdict).into(),
            (Some(verdict), _) => format!("{}; {}", word(verdict), self.delivery.label()),
        }
    }

    fn verdict(&self) -> Option<Verdict> {
        Some(self.request?.reply?.1)
    }

    /// Whether its vote reached the candidate in time.
    fn counts(&self) -> bool {
        self.verdict() == Some(Verdict::Accepted) && self.delivery.fate == Fate::Answered && !self.is_late
    }

    /// Whether the trace leaves open if its vote counts.
    fn may_count(&self) -> bool {
        match self.verdict() {
            Some(Verdict::Accepted) | None => self.delivery.fate == Fate::Unknown,
            Some(verdict) => verdict == Verdict::Answered,
        }
    }
}

fn word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Accepted => "granted",
        Verdict::Answered => "answered",
        _ => "refused",
    }
}

/// Returns the term for which a peer becomes a candidate at `role`. It may increment its term just afterwards.
pub(crate) fn candidacy_term(role: Event<'_>) -> Option<Term> {
    let trace = role.trace();
    let later = successors(trace.next_in_line(role.id()), |id| trace.next_in_line(*id)).map(|id| trace.event(id));
    let is_same_step = |event: &Event<'_>| {
        let kinds = [Kind::TermChange, Kind::Vote, Kind::Log, Kind::TimerSet, Kind::TimerStop];
        event.peer() == role.peer() && event.kind().is_some_and(|kind| kinds.contains(&kind))
    };
    let step = Vec::from_iter(later.take(MAX_BETWEEN).take_while(is_same_step));
    // A vote in the role's own term shows that the term was incremented before.
    let decisive = step.iter().find(|event| matches!(event.kind(), Some(Kind::TermChange | Kind::Vote)));
    let raised = decisive
        .filter(|event| event.kind() == Some(Kind::TermChange) && event.ts().saturating_sub(role.ts()) < SAME_STEP_NS);
    raised.and_then(|event| event.term()).or(role.term())
}

impl Answers<'_, '_> {
    /// Returns the election that `event` belongs to: a change of role or term, a vote, or a request for one.
    pub fn election_at(&self, event: EventId) -> Option<Election> {
        let (candidate, term) = self.candidacy(self.facts.trace().event(event))?;
        Some(self.election(candidate, term, event))
    }

    fn candidacy(&self, event: Event<'_>) -> Option<(PeerId, Term)> {
        let id = event.id();
        let ballots = self.facts.ballots();
        match event.kind()? {
            Kind::Vote => {
                let ballot = ballots.by_term().flatten().find(|ballot| ballot.event == id)?;
                self.has_stood(ballot.candidate, ballot.term).then_some((ballot.candidate, ballot.term))
            }
            Kind::Role | Kind::TermChange => {
                let peer = event.peer()?;
                let role = self.facts.roles().stated_at(peer, event.incarnation(), id).filter(|role| role.begin == id);
                match role.map(|role| (&*role.role, role.term)) {
                    Some(("candidate", term)) => Some((peer, candidacy_term(event).or(term)?)),
                    Some(("leader", term)) => Some((peer, term?)),
                    _ if self.has_stood(peer, event.term()?) => Some((peer, event.term()?)),
                    _ => {
                        let mut votes = ballots.of(peer, event.term()?).iter().map(|it| (it.candidate, it.term));
                        votes.find(|(candidate, term)| self.has_stood(*candidate, *term))
                    }
                }
            }
            kind if matches!(kind.topic(), "rpc" | "msg") => {
                let send = match names::rpc_of(event) {
                    Some(rpc) => self.facts.rpcs().get(rpc).send?,
                    None => self.message_at(id)?.send?,
                };
                let has_it = |it: &&VoteRequest| it.sent == send || it.reply.is_some_and(|(reply, _)| reply == send);
                self.votes().iter().find(has_it).map(|request| (request.candidate, request.term))
            }
            _ => None,
        }
    }

    fn votes(&self) -> &[VoteRequest] {
        self.votes.get_or_init(|| vote_requests(self.facts))
    }

    fn has_stood(&self, peer: PeerId, term: Term) -> bool {
        let is_own = |ballot: &Ballot| ballot.candidate == peer && !ballot.is_unchanged;
        self.facts.ballots().of(peer, term).iter().any(is_own)
            || self.votes().iter().any(|request| (request.candidate, request.term) == (peer, term))
    }

    /// `near` is an event of the election, at which the candidate's configuration is looked up if it sent no request.
    fn election(&self, candidate: PeerId, term: Term, near: EventId) -> Election {
        let facts = self.facts;
        let trace = self.facts.trace();
        // A killed incarnation may run on, and stand in a term in which its successor stands too.
        let incarnation = |event: EventId| trace.event(event).incarnation();
        let life = Some(near).filter(|near| trace.event(*near).peer() == Some(candidate)).map(incarnation);
        let is_own = |peer: PeerId, of: Term, event: EventId| {
            (peer, of) == (candidate, term) && life.is_none_or(|life| life == incarnation(event))
        };
        let requests = Vec::from_iter(self.votes().iter().filter(|it| is_own(it.candidate, it.term, it.sent)));
        let claim = facts.roles().claims().iter().find(|claim| is_own(claim.peer, claim.term, claim.event));
        let shows_roles = facts.coverage().peer(candidate).writes(Kind::Role) && !facts.coverage().peer(candidate).lost;
        let outcome = match claim {
            Some(claim) => Outcome::Won(claim.event),
            None if shows_roles => Outcome::NotWon,
            None => Outcome::Unknown,
        };

        let begin = requests.first().map_or(near, |first| first.sent);
        let config = facts.configs().at(candidate, begin).or_else(|| facts.configs().only(trace, candidate));
        let sets = config.map_or(&[][..], |config| facts.configs().get(config).sets());
        let mut peers = sets.concat();
        peers.extend(requests.iter().map(|request| request.voter));
        peers.extend(facts.ballots().cast_for(candidate, term).map(|ballot| ballot.voter));
        peers.retain(|peer| *peer != candidate);
        peers.sort_by_key(|peer| (trace.peers().id(*peer), *peer));
        peers.dedup();

        let voter = |peer: &PeerId| {
            let ballot = self.ballot(*peer, term, None);
            let unasked =
                Voter { peer: *peer, request: None, delivery: Delivery::of(Fate::Unknown), is_late: false, ballot };
            let asked = requests.iter().filter(|request| request.voter == *peer).map(|request| Voter {
                request: Some(**request),
                delivery: self.delivery_of_vote(request),
                is_late: request.returned.is_some_and(|returned| self.is_over(request, outcome, returned)),
                ballot: self.ballot(*peer, term, request.reply.map(|(reply, _)| reply)),
                ..unasked
            });
            let progress = |it: &Voter| (it.counts(), it.verdict() == Some(Verdict::Accepted), it.verdict().is_some());
            asked.max_by_key(progress).unwrap_or(unasked)
        };
        let size = match sets {
            [only] if only.contains(&candidate) && only.len() == peers.len() + 1 => Some(only.len()),
            _ => None,
        };
        Election { candidate, term, outcome, voters: peers.iter().map(voter).collect(), size }
    }

    /// Returns the last vote of `voter` in `term`. With a `reply`, it is one that the replying incarnation had by then.
    fn ballot(&self, voter: PeerId, term: Term, reply: Option<EventId>) -> Option<Ballot> {
        let incarnation = |event: EventId| self.facts.trace().event(event).incarnation();
        let is_known = |it: &&Ballot| reply.is_none_or(|at| it.event < at && incarnation(it.event) == incarnation(at));
        let ballots = self.facts.ballots().of(voter, term).iter().filter(|it| !it.is_unchanged).filter(is_known);
        ballots.max_by_key(|it| (incarnation(it.event), it.event)).copied()
    }

    fn delivery_of_vote(&self, request: &VoteRequest) -> Delivery {
        if let Some(rpc) = names::rpc_of(self.facts.trace().event(request.sent)) {
            return self.delivery(rpc);
        }
        let (last, if_lost) = match (request.reply, request.returned) {
            (_, Some(_)) => return Delivery::of(Fate::Answered),
            (Some((reply, _)), None) => (reply, Fate::ReplyLost),
            (None, None) => (request.sent, Fate::RequestLost),
        };
        match self.message_at(last).map(|message| self.delivery_of(message)) {
            Some(Delivery { fate: Fate::Lost, causes }) => Delivery { fate: if_lost, causes },
            _ => Delivery::of(Fate::Unknown),
        }
    }

    /// Whether the candidate had won, or given up, when a reply `returned`.
    fn is_over(&self, request: &VoteRequest, outcome: Outcome, returned: EventId) -> bool {
        if let Outcome::Won(won) = outcome {
            return won < returned;
        }
        let event = self.facts.trace().event(returned);
        let role = self.facts.roles().stated_at(request.candidate, event.incarnation(), returned);
        let has_stepped_down = role.is_some_and(|role| role.begin > request.sent && &*role.role == "follower");
        has_stepped_down || event.term() > Some(request.term)
    }
}
