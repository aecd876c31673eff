//! The rules of the `invalid-step` detector for how a Raft peer changes its term, vote and role. They follow the rules
//! for all servers, candidates and leaders in Figure 2 of the Raft paper.

use peerscope_format::vocabulary::{Kind, LogAppend, Persist};
use peerscope_trace::model::EventId;

use super::context::Context;
use super::rules::{Deviation, Harm};
use crate::course;
use crate::describe::Words;
use crate::describe::raft::{change_text, name, persisting, writing};
use crate::facts::raft::rounds::Request;
use crate::facts::raft::steps::{RaftRole, Section, Step, last_of_section};
use crate::facts::{Entry, Voted};
use crate::finding::Object;

fn with_change(cx: &Context<'_, '_>, deviation: Deviation, change: Option<EventId>) -> Deviation {
    change.into_iter().fold(deviation, |deviation, event| deviation.with(event, change_text(cx.facts.trace(), event)))
}

pub(super) fn stale_request_accepted(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.input.as_ref()?;
    let (term, own) = (input.arguments.term?, step.before.term?);
    // `term-regression` reports a peer that adopts the stale term.
    if term >= own || step.after.term < Some(own) || input.arrival_term <= Some(term) && step.writes.first.is_none() {
        return None;
    }
    let (scope, peer) = (cx.scope(step.peer), cx.name(step.peer));
    if input.request == Request::Vote {
        let candidate = input.sent?.peer;
        let harm = if cx.leads(candidate, term) { Harm::Unsafe } else { Harm::Possible };
        let title = format!("{peer}, in term {own}, grants its vote to a candidate of term {term}");
        let affects = [Object::Ballot(step.peer, own), Object::Ballot(step.peer, term), Object::Term(candidate, term)];
        let event = step.writes.vote.unwrap_or(step.end());
        return (step.accepted() == Some(true)).then(|| Deviation::new(harm, event, title, affects));
    }
    // `confirmed-entry-lost` reports the loss of entries from the current leader.
    if step.writes.log().is_some() && cx.log_before(step)?.end()?.1 == own && cx.log_after(step)?.end()?.1 != own {
        return None;
    }
    let (harm, event) = match step.writes.log().or(step.writes.commit) {
        Some(write) => (Harm::Unsafe, write),
        None if step.accepted() == Some(true) => (Harm::Possible, input.event),
        None => return None,
    };
    let verb = if step.accepted() == Some(true) { "accepts" } else { "acts on" };
    let title = format!("{peer}, in term {own}, {verb} a request from the leader of term {term}");
    Some(Deviation::new(harm, event, title, [Object::History(scope), Object::Progress(step.peer)]))
}

pub(super) fn higher_term_not_adopted(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    entry_of_higher_term(cx, step)
        .or_else(|| vote_of_higher_term(cx, step))
        .or_else(|| request_of_higher_term(cx, step))
}

/// A peer stores an entry from the leader of a higher term. That shows the bug even if the request is not recorded.
fn entry_of_higher_term(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let (facts, first, own) = (cx.facts, step.writes.log()?, step.after.term?);
    let entry = cx.log_after(step)?.reaches().filter(|entry| entry.event >= first)?;
    let term = entry.term.filter(|term| *term > own && facts.coverage().peer(step.peer).writes(Kind::TermChange))?;
    let is_elected = |peer: &_| facts.roles().claim(*peer, term).is_some_and(|claim| claim < first);
    let leader = facts.cluster_of(step.peer).iter().copied().find(is_elected).filter(|leader| *leader != step.peer)?;
    // The peer may adopt the term later in the step, or in a task that the step starts.
    let changes = facts.changes().between(step.peer, entry.event, EventId(u32::MAX)).iter();
    let stays = match changes.copied().find(|change| cx.term_at(*change) > Some(own)) {
        Some(change) => {
            let trace = facts.trace();
            let earlier = trace
                .event(change)
                .line()
                .into_iter()
                .flat_map(|line| trace.line_events(line).before(change).iter().rev());
            let mut since = earlier.take_while(|at| *at > step.end());
            let is_input = |at| matches!(trace.event(at).kind(), Some(Kind::RpcRecv | Kind::MsgRecv | Kind::RpcReturn));
            cx.term_at(change) < Some(term) || since.any(is_input)
        }
        None => {
            let is_closed = || matches!(last_of_section(facts, entry.event, &[]), Section::Closed(_));
            facts.coverage().is_whole() || cx.is_rewritten(first) && is_closed()
        }
    };
    let (peer, scope) = (cx.name(step.peer), cx.scope(step.peer));
    let title = format!("{peer} stays in term {own} although it stores {} from {}", name(&entry), cx.name(leader));
    // The handler lacks a statement; the code that stores the entry is right.
    let handler = step.input.map(|input| input.event).filter(|event| facts.trace().event(*event).src().is_some());
    let affects = [Object::History(scope), Object::Term(step.peer, own), Object::Progress(step.peer)];
    let deviation = stays.then(|| Deviation::new(Harm::Proven, handler.unwrap_or(first), title, affects))?;
    Some(with_change(cx, deviation.at([entry.index]), facts.roles().claim(leader, term)))
}

/// A peer stores its vote for a higher term under its old one. The votes of both terms are then miscounted.
fn vote_of_higher_term(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Vote).filter(|_| step.accepted() == Some(true) && step.is_complete)?;
    let (vote, candidate) = (step.writes.vote.unwrap_or(step.end()), input.sent?.peer);
    let (term, own) = (input.arguments.term?, step.after.term?);
    let ballots = cx.facts.ballots();
    let is_second =
        || step.writes.vote.is_some() && ballots.of(step.peer, own).iter().any(|it| it.candidate != candidate);
    // After a pre-vote, a peer would have a vote in that term.
    let has_voted = |peer: &_| ballots.of(*peer, term).iter().any(|it| it.candidate == candidate && *peer != candidate);
    let is_counted = || cx.leads(candidate, term) && !cx.facts.cluster_of(step.peer).iter().any(has_voted);
    let is_stored = ballots.of(step.peer, own).iter().any(|it| it.candidate == candidate);
    if term <= own || !cx.is_rewritten(vote) || !is_stored || !is_second() && !is_counted() {
        return None;
    }
    let title = format!("{} grants its vote for term {term}, but stays in term {own}", cx.name(step.peer));
    let affects = [
        Object::Ballot(step.peer, own),
        Object::Ballot(step.peer, term),
        Object::Term(step.peer, own),
        Object::Term(candidate, term),
    ];
    Some(Deviation::new(Harm::Proven, vote, title, affects))
}

fn request_of_higher_term(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.input.as_ref().filter(|_| step.reply.is_some() && step.is_isolated && step.is_complete)?;
    let (term, own, sent) = (input.arguments.term?, step.after.term?, input.sent.as_ref()?);
    // A pre-vote carries a term that its sender has not reached.
    if term <= own || sent.state.term < Some(term) || !cx.facts.coverage().peer(step.peer).writes(Kind::TermChange) {
        return None;
    }
    let harm = match input.request {
        // A peer may ignore candidates while it hears from a leader (section 6).
        Request::Vote if cx.stays_leaderless(step.peer, term) && step.accepted() == Some(false) => Harm::Stall,
        Request::Vote if step.accepted() != Some(true) => return None,
        _ if step.accepted() == Some(false) && cx.keeps_term(step.peer, step.end()) => Harm::Stall,
        _ => Harm::Possible,
    };
    let title = format!("{} stays in term {own} after a request of term {term}", cx.name(step.peer));
    let election = Object::Election(cx.scope(step.peer), term);
    let affects =
        [election, Object::Term(step.peer, own), Object::Ballot(step.peer, term), Object::Progress(step.peer)];
    Some(Deviation::new(harm, step.end(), title, affects))
}

pub(super) fn role_kept_in_higher_term(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let change = step.writes.term.filter(|_| step.is_complete && step.writes.role.is_none())?;
    let (old, term) = (step.before.term?, step.after.term?);
    let role = match step.after.role? {
        // `leader-without-majority` reports a leader that goes on to act in the new term.
        RaftRole::Leader if !cx.leads(step.peer, term) => "leader",
        // Outside a handler, this is the candidate's next election.
        RaftRole::Candidate if step.input.is_some() => "candidate",
        _ => return None,
    };
    if term <= old || step.before.role != step.after.role {
        return None;
    }
    let harm = match role {
        "leader" if cx.keeps_term(step.peer, step.end()) => Harm::Unsafe,
        _ if role == "leader" || cx.leads(step.peer, term) => Harm::Possible,
        _ => Harm::None,
    };
    let title = format!("{} moves from term {old} to term {term} and remains {role}", cx.name(step.peer));
    let affects = [Object::Term(step.peer, term), Object::Election(cx.scope(step.peer), term)];
    Some(with_change(cx, Deviation::new(harm, change, title, affects), step.before.role_event))
}

pub(super) fn wrong_reply_term(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let (input, (reply, results)) = (step.input.as_ref()?, step.reply?);
    let (term, replied, own, sender) = (input.arguments.term?, results.term?, input.arrival_term?, input.sent?.peer);
    let peer = cx.name(step.peer);
    if replied <= term && term < own && cx.keeps_term(sender, reply) {
        let title = format!(
            "{peer}, in term {own}, replies with term={replied}, so {} never learns that term {term} is over",
            cx.name(sender)
        );
        let affects =
            [Object::Term(sender, term), Object::Election(cx.scope(sender), term), Object::Progress(step.peer)];
        return Some(Deviation::new(Harm::Stall, reply, title, affects));
    }
    let own = step.after.term.filter(|own| step.is_isolated && step.is_complete && replied > term.max(*own))?;
    let title = format!("{peer}, in term {own}, replies with term={replied}");
    Some(Deviation::new(Harm::Possible, reply, title, [Object::Election(cx.scope(sender), term)]))
}

pub(super) fn vote_not_remembered(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Vote).filter(|_| step.accepted() == Some(true))?;
    let (term, candidate, ballots) = (input.arguments.term?, input.sent?.peer, cx.facts.ballots());
    let has_voted = |voter| ballots.of(voter, term).iter().any(|ballot| ballot.candidate == candidate);
    if step.after.term != Some(term) || has_voted(step.peer) || !has_voted(candidate) {
        return None;
    }
    // A program may record only some of its votes.
    let (trace, reply) = (cx.facts.trace(), step.end());
    let mut handler =
        trace.line_events(trace.event(reply).line()?).before(reply).iter().rev().take_while(|at| *at > step.begin);
    let persist = handler.find(|at| trace.event(*at).kind() == Some(Kind::Persist));
    if !cx.is_rewritten(reply) && Voted::of(trace.event(persist?)) != Voted::Nobody {
        return None;
    }
    let harm = if cx.leads(candidate, term) { Harm::Unsafe } else { Harm::Possible };
    let title = format!(
        "{} grants its vote to {} in term {term}, but does not keep it in votedFor",
        cx.name(step.peer),
        cx.name(candidate)
    );
    Some(Deviation::new(harm, reply, title, [Object::Ballot(step.peer, term), Object::Term(candidate, term)]))
}

pub(super) fn own_vote_given_away(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Vote).filter(|_| step.accepted() == Some(true))?;
    let (term, candidate) = (input.arguments.term?, input.sent?.peer);
    let campaigned = step.before.campaigned.filter(|event| cx.term_at(*event) == Some(term))?;
    // `double-vote` reports a peer that did vote for itself.
    let has_voted = cx.facts.ballots().of(step.peer, term).iter().any(|ballot| ballot.candidate == step.peer);
    if has_voted || candidate == step.peer || step.after.role? == RaftRole::Follower || step.writes.vote.is_none() {
        return None;
    }
    let harm = if cx.leads(step.peer, term) { Harm::Unsafe } else { Harm::None };
    let title = format!(
        "{} campaigns in term {term} without voting for itself, and grants its vote to {}",
        cx.name(step.peer),
        cx.name(candidate)
    );
    let affects = [Object::Term(step.peer, term), Object::Ballot(step.peer, term)];
    Some(with_change(cx, Deviation::new(harm, campaigned, title, affects), Some(campaigned)))
}

pub(super) fn campaign_before_persist(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let (term, trace) = (step.request?.term?, cx.facts.trace());
    let campaigned = step.before.campaigned.filter(|event| cx.term_at(*event) == Some(term))?;
    if step.before.term != Some(term) || !cx.facts.coverage().peer(step.peer).writes(Kind::Persist) {
        return None;
    }
    let persist = step.before.persist.map(|event| trace.event(event));
    if let Some(persist) = persist
        && persist.typed::<Persist<'_>>()?.durable_term.or(persist.term())? >= term
        && Voted::of(persist) != Voted::Nobody
    {
        return None;
    }
    let life = trace.event(step.begin).incarnation();
    let second_vote = cx.facts.ballots().of(step.peer, term).iter().find(|ballot| {
        !ballot.restored && ballot.candidate != step.peer && trace.event(ballot.event).incarnation() > life
    });
    // A leader that forgets its term goes on to follow the one that it has deposed.
    let mut later =
        cx.facts.changes().between(step.peer, step.begin, EventId(u32::MAX)).iter().map(|it| trace.event(*it));
    let restart = cx.leads(step.peer, term).then(|| later.find(|it| it.incarnation() > life)).flatten();
    let relapse = restart.filter(|it| it.restored() && it.term().is_some_and(|own| own < term));
    let proof = second_vote.map(|ballot| ballot.event).or(relapse.map(|event| event.id()));
    let (harm, peer) = (if proof.is_some() { Harm::Proven } else { Harm::None }, cx.name(step.peer));
    let title = format!("{peer} requests votes for term {term} before it has persisted its own vote");
    let mut deviation =
        Deviation::new(harm, step.begin, title, [Object::Ballot(step.peer, term), Object::Term(step.peer, term)]);
    if let Some(persist) = persist {
        deviation = deviation.with(persist.id(), format!("{peer} {}", persisting(trace, persist.id())));
    }
    Some(with_change(cx, with_change(cx, deviation, proof), Some(campaigned)))
}

pub(super) fn candidate_ignores_leader(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input =
        step.handles(Request::Append).filter(|_| step.is_isolated && step.is_complete && step.reply.is_some())?;
    let (term, leader) = (input.arguments.term?, input.sent?.peer);
    if step.after.role? != RaftRole::Candidate || step.after.term? != term || !cx.leads(leader, term) {
        return None;
    }
    // A candidate that accepts entries and resets its timer behaves as a follower.
    let harm = match step.accepted()? {
        _ if cx.leads(step.peer, term) => Harm::Unsafe,
        false if cx.matches(step, input)? => Harm::Possible,
        _ => return None,
    };
    let title = format!(
        "{} remains a candidate after a request from {}, leader of term {term}",
        cx.name(step.peer),
        cx.name(leader)
    );
    let affects =
        [Object::Term(step.peer, term), Object::Election(cx.scope(leader), term), Object::Progress(step.peer)];
    Some(with_change(cx, Deviation::new(harm, step.end(), title, affects), step.after.role_event))
}

pub(super) fn entry_without_leading(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let append = step.writes.append.filter(|_| step.input.is_none() && step.writes.snapshot.is_none())?;
    let (trace, logs) = (cx.facts.trace(), cx.facts.logs());
    let body: LogAppend<'_> = trace.event(append).typed()?;
    let (first, own) = (body.first?.0, cx.term_at(append)?);
    let term = body.entries?.iter().next()?.term.filter(|term| term.0 > 0)?;
    let is_leader = step.after.role == Some(RaftRole::Leader)
        || step.before.role == Some(RaftRole::Leader) && step.writes.first_role > Some(append);
    // A new leader may record its first entry before its role.
    if term == own && (is_leader || cx.leads(step.peer, term)) {
        return None;
    }
    // Another task may store the entries of a request.
    let (offered_term, offered) = step.after.offered;
    let records_requests = [Kind::RpcRecv, Kind::MsgRecv].into_iter().any(|kind| cx.facts.coverage().writes(kind));
    if offered_term > own
        || offered_term >= term && offered >= first
        || !records_requests
        || !cx.records_leaders(step.peer)
    {
        return None;
    }
    let entry = logs.at(step.peer, append)?.slot(first).entry()?;
    let is_copy =
        logs.copies(&entry).any(|copy| copy.event < append || copy.peer != step.peer && cx.leads(copy.peer, term));
    let mut cluster = cx.facts.cluster_of(step.peer).iter();
    if is_copy
        || cluster
            .any(|peer| cx.leads(*peer, term) && logs.written_since(cx.facts, *peer).is_none_or(|since| since > term))
    {
        return None;
    }
    let peer = cx.name(step.peer);
    let title = match step.after.role.and(Some(is_leader))? {
        true => format!("{peer}, leader of term {own}, creates {}", name(&entry)),
        false => format!("{peer} creates {} although it is not the leader", name(&entry)),
    };
    let rival = logs.copies(&Entry { digest: None, ..entry }).find(|other| other.differs(&entry));
    let harm = if rival.is_some() { Harm::Proven } else { Harm::Possible };
    let mut deviation = Deviation::new(harm, append, title, [Object::History(cx.scope(step.peer))]).at([entry.index]);
    if let Some(rival) = rival {
        deviation = deviation.with(rival.event, format!("{}, with another command", writing(Words(trace), &rival)));
    }
    Some(with_change(cx, deviation, step.after.role_event))
}

pub(super) fn leader_campaigns(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let change = step.writes.first_role.filter(|_| step.before.role == Some(RaftRole::Leader))?;
    // A scenario allows any number of elections.
    if step.after.campaigned != Some(change) || course::is_in_scenario(cx.facts.trace().event(change)) {
        return None;
    }
    let (old, term, scope) = (cx.term_at(step.before.elected?)?, step.after.term?, cx.scope(step.peer));
    let title = format!("{}, leader of term {old}, starts an election in term {term}", cx.name(step.peer));
    let deviation =
        Deviation::new(Harm::Possible, change, title, [old, term].map(|term| Object::Election(scope, term)));
    Some(with_change(cx, deviation, step.before.elected))
}

pub(super) fn leader_steps_down(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let change = step.writes.role.filter(|_| step.before.role == Some(RaftRole::Leader))?;
    let input = step.input.as_ref().filter(|_| step.after.role == Some(RaftRole::Follower))?;
    let (term, own) = (input.arguments.term?, cx.term_at(step.before.elected?)?);
    // Another leader of the same term is for `two-leaders-in-term`.
    if term > own || term == own && input.request != Request::Vote || step.after.term != Some(own) {
        return None;
    }
    let title = format!("{}, leader of term {own}, steps down for a request of term {term}", cx.name(step.peer));
    Some(Deviation::new(Harm::Possible, change, title, [Object::Election(cx.scope(step.peer), own)]))
}
