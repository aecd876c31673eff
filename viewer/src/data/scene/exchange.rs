//! Finds the messages that belong to a selected event, which the timeline draws as arrows at every zoom level.

use std::collections::BTreeMap;

use peerscope_detect::facts::Facts;
use peerscope_report::words::answers::{Answers, Election};
use peerscope_trace::model::EventId;
use peerscope_trace::vocabulary::Kind;

use super::Leg;
use crate::data::words;

/// The messages of a call or of an election.
#[derive(Debug, Default)]
pub struct Exchange {
    /// The events that sent or received them.
    pub events: Vec<EventId>,
    /// In an election, what each voter did, by the send of its last message.
    votes: BTreeMap<EventId, String>,
}

impl Exchange {
    /// The messages of the election that `event` is a role or a vote of, or those of its call, or else its own.
    pub fn of(facts: &Facts<'_>, event: EventId) -> Exchange {
        let is_of_role = matches!(facts.trace().event(event).kind(), Some(Kind::Role | Kind::TermChange | Kind::Vote));
        if is_of_role && let Some(election) = Answers::new(facts, false).election_at(event) {
            return Exchange::of_election(&election);
        }
        let steps = words::rpc_of_event(facts, event).into_iter().flat_map(|rpc| words::rpc_steps(facts, rpc));
        Exchange { events: steps.map(|(_, step)| step).chain([event]).collect(), votes: BTreeMap::new() }
    }

    fn of_election(election: &Election) -> Exchange {
        let mut exchange = Exchange::default();
        for (voter, request) in election.voters.iter().filter_map(|voter| Some((voter, voter.request?))) {
            let reply = request.reply.map(|(reply, _)| reply);
            exchange.events.extend([request.sent].into_iter().chain(reply));
            exchange.votes.insert(reply.unwrap_or(request.sent), voter.label());
        }
        exchange
    }

    /// Whether they are the requests and replies of an election.
    pub fn is_election(&self) -> bool {
        !self.votes.is_empty()
    }

    /// The text beside the arrow of `leg`. An election has one for each voter.
    pub(crate) fn caption(&self, facts: &Facts<'_>, leg: Leg) -> Option<String> {
        match self.is_election() && self.events.contains(&leg.from) {
            true => self.votes.get(&leg.from).cloned(),
            false => words::leg_caption(facts, leg),
        }
    }
}
