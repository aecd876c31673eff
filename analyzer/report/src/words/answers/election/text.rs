//! Puts an election into words.

use peerscope_detect::counts::Answer as Verdict;
use peerscope_detect::facts::{Ballot, Blocker, Outlook, WaitOn};
use peerscope_format::value::Term;
use peerscope_trace::model::EventId;

use super::{Election, Outcome, Voter};
use crate::report::counts::refusal;
use crate::report::stuck;
use crate::words::answers::{Answer, Answers, Part, Tone};
use crate::words::names;

impl Answers<'_, '_> {
    pub(in crate::words::answers) fn about_election(&self, election: &Election) -> Answer {
        let trace = self.facts.trace();
        let mut answer = Answer::new(format!("Election of term {}: {}", election.term.0, self.result(election)));
        for voter in &election.voters {
            answer.add(names::peer(trace, voter.peer), [self.part_of(election, voter)]);
        }
        let cluster = trace.peers().scope(election.candidate);
        let claims = self.facts.roles().claims().iter().filter(|claim| claim.term == election.term);
        for claim in claims.filter(|it| trace.peers().scope(it.peer) == cluster && !trace.event(it.event).restored()) {
            if claim.peer != election.candidate {
                answer.title += &format!("; {} won", names::peer(trace, claim.peer));
            }
            let end = self.facts.roles().leading_at(trace.event(claim.event)).and_then(|role| role.end);
            let end = end.map(|end| Part::new(format!("had that role for {}", self.elapsed(claim.event, end)), end));
            answer.add(
                names::peer(trace, claim.peer),
                [Part::timed("became leader", claim.event)].into_iter().chain(end),
            );
        }
        answer
    }

    fn result(&self, election: &Election) -> String {
        let who = names::peer(self.facts.trace(), election.candidate);
        // A candidate votes for itself, whether or not it records that.
        let votes = 1 + election.voters.iter().filter(|voter| voter.counts()).count();
        let is_count_open = election.voters.iter().any(Voter::may_count);
        let size = if is_count_open { None } else { election.size };
        match (election.outcome, size) {
            (Outcome::Won(_), Some(size)) => format!("{who} won with {votes} of {size} votes"),
            (Outcome::Won(_), None) => format!("{who} won"),
            (Outcome::NotWon, Some(size)) if votes > size / 2 => {
                format!("{who} got {votes} of {size} votes, but did not become leader")
            }
            (_, Some(size)) => format!("{who} got {votes} of {size} votes, and needed {}", size / 2 + 1),
            (Outcome::NotWon, None) => format!("{who} did not become leader"),
            (Outcome::Unknown, None) => format!("whether {who} won is not recorded"),
        }
    }

    fn part_of(&self, election: &Election, voter: &Voter) -> Part {
        let trace = self.facts.trace();
        let Some(request) = voter.request else {
            let Some(ballot) = voter.ballot else { return Part::faint("no request recorded") };
            return Part::new(format!("voted for {}; no request recorded", self.choice(&ballot)), ballot.event);
        };
        let Some((reply, verdict)) = request.reply else {
            let undelivered = || Part::new(voter.delivery.describe(trace), request.sent).with(voter.delivery.tone());
            return self.blocked_handler(request.sent).unwrap_or_else(undelivered);
        };
        let decision = self.decision(voter, reply, verdict);
        let Some(returned) = request.returned else {
            let tone = if verdict == Verdict::Accepted { voter.delivery.tone() } else { Tone::Plain };
            return Part::new(format!("{decision}; {}", voter.delivery.describe(trace)), reply).with(tone);
        };
        let after = self.elapsed(request.sent, returned);
        match (verdict, election.outcome) {
            (Verdict::Accepted, _) if !voter.is_late => {
                Part::new(format!("granted after {after}"), returned).with(Tone::Success)
            }
            (Verdict::Accepted, Outcome::Won(_)) => {
                Part::new(format!("granted after {after}, when it had won"), returned)
            }
            (Verdict::Accepted, _) => {
                Part::new(format!("granted, but the reply took {after}, and the election was over"), returned)
                    .with(Tone::Failure)
            }
            _ => Part::new(decision, reply),
        }
    }

    fn choice(&self, ballot: &Ballot) -> String {
        if ballot.candidate == ballot.voter {
            "itself".into()
        } else {
            names::peer(self.facts.trace(), ballot.candidate)
        }
    }

    /// Says what the handler of the request at `sent` waits for, if the trace ends while it holds up the call.
    fn blocked_handler(&self, sent: EventId) -> Option<Part> {
        let facts = self.facts;
        let graph = self.facts.wait_graph();
        let rpc = facts.rpcs().get(names::rpc_of(facts.trace().event(sent))?);
        if rpc.return_.is_some() || rpc.ambiguous {
            return None;
        }
        let recv = rpc.recvs.first()?;
        let caller = graph.of(facts.trace().event(sent).task()?)?;
        let waits_for_reply = caller.wait.on == WaitOn::Rpc(rpc.id);
        let task = match caller.via {
            Some(Blocker::Handler { task: Some(task), .. }) if waits_for_reply => task,
            _ => return Some(Part::new("received, and not answered when the trace ends", *recv)),
        };
        let handler = graph.of(task)?;
        let hop = names::safe(&stuck::hop(facts, graph, handler), names::MAX_TEXT);
        let is_deadlock = facts.outlook(graph, task) == Outlook::Hung && graph.is_task_in_cycle(task);
        let (cycle, tone) = if is_deadlock { (", in a deadlock cycle", Tone::Failure) } else { ("", Tone::Plain) };
        Some(Part::new(format!("received, but its handler still waits {hop}{cycle}"), handler.wait.begin).with(tone))
    }

    /// Returns "granted", or a refusal with its reason and the voter's state behind that.
    fn decision(&self, voter: &Voter, reply: EventId, verdict: Verdict) -> String {
        let trace = self.facts.trace();
        let Some(reason) = refusal(verdict) else {
            return if verdict == Verdict::Accepted { "granted" } else { "answered (result not recorded)" }.into();
        };
        let event = trace.event(reply);
        let detail = match verdict {
            Verdict::HigherTerm => {
                let is_of_voter = event.peer() == Some(voter.peer);
                let own = if is_of_voter { event.term() } else { None };
                event.field::<Term>("msg_term").max(own).map(|term| format!(" ({})", term.0))
            }
            Verdict::NewerLog => {
                let end = self.facts.logs().at(voter.peer, reply).and_then(|log| log.end());
                end.map(|(index, term)| format!(" (ends with entry {index} of term {})", term.0))
            }
            Verdict::AlreadyVoted => {
                let is_for_another = |it: &Ballot| Some(it.candidate) != voter.request.map(|it| it.candidate);
                voter.ballot.filter(is_for_another).map(|ballot| format!(" for {}", self.choice(&ballot)))
            }
            _ => None,
        };
        format!("refused: {reason}{}", detail.unwrap_or_default())
    }
}
