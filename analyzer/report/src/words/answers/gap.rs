//! Describes a period in which a cluster has no leader: which peers were out of reach, and which stood for election.

use std::ops::Range;

use peerscope_detect::facts::cluster::ClusterState;
use peerscope_detect::facts::{Ballot, Outage, OutageKind};
use peerscope_trace::model::{Dense, EventId, PeerId};

use super::{Answer, Answers, Part};
use crate::report::duration;
use crate::words::event_text;
use crate::words::names::{self, MAX_TEXT, safe};

/// The most peers, and the most elected leaders, that one answer lists.
const MAX_LINES: usize = 25;

impl Answers<'_, '_> {
    /// Returns the answer about the period without a leader from `begin` to `end`, or else to the end of the trace.
    pub fn about_gap(&self, begin: EventId, end: Option<EventId>) -> Option<Answer> {
        let trace = self.facts.trace();
        let cluster = ClusterState::at(self.facts, begin, &[], 0)?;
        let period = begin..end.unwrap_or(EventId::from_index(trace.len() - 1));
        let length = self.elapsed(period.start, period.end);
        let mut answer = Answer::new(format!("For {length}, no known leader could reach a majority"));
        let words = |event: EventId| {
            let text = safe(&event_text(self.facts, event), MAX_TEXT);
            let who = trace.event(event).peer().map(|peer| names::peer(trace, peer) + " ");
            Part::timed(who.unwrap_or_default() + &text, event)
        };
        answer.add("began", [words(begin)]);
        answer.add("ended", [end.map_or_else(|| Part::faint("not before the trace ends"), words)]);
        for row in cluster.rows.iter().take(MAX_LINES) {
            let mut parts = self.outages_in(row.peer, &period);
            if row.role.as_deref() == Some("candidate") {
                parts.push(Part::new("was a candidate when it began", None));
            }
            parts.extend(self.candidacies_in(row.peer, &period));
            if parts.is_empty() {
                parts.push(Part::faint("no outage or candidacy recorded"));
            }
            answer.add(names::peer(trace, row.peer), parts);
        }
        let claims = self.facts.roles().claims().iter().filter(|claim| period.contains(&claim.event));
        for claim in claims.filter(|claim| trace.peers().scope(claim.peer) == cluster.scope).take(MAX_LINES) {
            let text = format!("{} in term {}", names::peer(trace, claim.peer), claim.term.0);
            answer.add("elected meanwhile", [Part::timed(text, claim.event)]);
        }
        Some(answer)
    }

    /// A part for each kind of outage that `peer` has in `period`, with its total length.
    fn outages_in(&self, peer: PeerId, period: &Range<EventId>) -> Vec<Part> {
        let overlap = |it: &Outage| it.begin.max(period.start)..it.end.unwrap_or(period.end).min(period.end);
        let of_kind = |kind: OutageKind| {
            let outages = self.network().outages_of(peer).iter().filter(|outage| outage.kind == kind);
            let spans = Vec::from_iter(outages.map(overlap).filter(|span| !span.is_empty()));
            let ns = spans.iter().map(|span| self.time(span.end).saturating_sub(self.time(span.start))).sum();
            Some(Part::new(format!("{} for {}", kind.name(), duration::format(ns)), spans.first()?.start))
        };
        [OutageKind::Down, OutageKind::Disconnected, OutageKind::Partitioned].into_iter().filter_map(of_kind).collect()
    }

    fn candidacies_in(&self, peer: PeerId, period: &Range<EventId>) -> Option<Part> {
        let is_candidacy = |it: &&Ballot| it.candidate == peer && !it.restored && !it.is_unchanged;
        let terms = self.facts.ballots().by_term().filter(|votes| votes[0].voter == peer);
        let votes = terms.filter_map(|votes| votes.iter().find(is_candidacy)).map(|vote| vote.event);
        let votes = Vec::from_iter(votes.filter(|vote| period.contains(vote)));
        Some(Part::new(format!("started {}", names::count(votes.len(), "election")), *votes.first()?))
    }
}
