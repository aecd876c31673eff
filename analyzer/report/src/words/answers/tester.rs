//! Describes what a test did: the state in which a fault leaves the network, and the steps of a lab's tester.

use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId};

use super::{Answer, Answers, Part};
use crate::plumbing::is_injection;
use crate::words::event_text;
use crate::words::names::{self, MAX_TEXT, safe};

/// The most peers that the title of a fault names.
const MAX_NAMED: usize = 7;

impl Answers<'_, '_> {
    /// Returns the answer about the fault or the tester's step that `event` is.
    pub(super) fn about_test(&self, event: Event<'_>) -> Option<Answer> {
        match event.kind()? {
            // An injection holds up one task, and leaves the network as it is.
            Kind::Fault if !is_injection(event) => Some(self.about_fault(whole_change(event))),
            Kind::SpanEnter | Kind::SpanExit if event.topic() == Some("tester") => self.about_step(event),
            _ => None,
        }
    }

    fn about_step(&self, event: Event<'_>) -> Option<Answer> {
        let is_same = |other: &Event<'_>| {
            other.topic() == event.topic()
                && other.source() == event.source()
                && other.field::<Id<'_>>("span") == event.field("span")
        };
        let find = |kind: Kind| self.facts.trace().events_of(&[kind]).find(is_same);
        let begin = find(Kind::SpanEnter)?;
        let end = find(Kind::SpanExit);
        let call = names::name(begin.field("call")?);
        let mut answer = Answer::new(match end {
            Some(end) => {
                let result = end.field::<i64>("result").map(|result| format!(" {result}")).unwrap_or_default();
                format!("The test's `{call}` returned{result} after {}", self.elapsed(begin.id(), end.id()))
            }
            None => format!("The test's `{call}` did not return"),
        });
        let called = Part::timed(format!("called{}", self.place(begin.id())), begin.id());
        answer.add("steps", [called].into_iter().chain(end.map(|end| Part::timed("returned", end.id()))));
        Some(answer)
    }

    fn about_fault(&self, fault: Event<'_>) -> Answer {
        let facts = self.facts;
        let trace = self.facts.trace();
        let is_in_test = |peer: &_| fault.test().is_none() || trace.peers().scope(*peer).test == fault.test();
        let peers = trace.peers().ids().filter(is_in_test);
        let mut outages = Vec::from_iter(peers.filter_map(|peer| self.network().outage_at(peer, fault.id())));
        outages.sort_by_key(|outage| trace.peers().id(outage.peer));
        let is_next = |it: &Event<'_>| it.id() > fault.id() && it.test() == fault.test() && !is_injection(*it);
        let next = trace.events_of(&[Kind::Fault]).find(is_next).map(|next| whole_change(next).id());

        let names = Vec::from_iter(outages.iter().map(|outage| names::peer(trace, outage.peer)));
        let who = match names.len() {
            0 => "No peer is".into(),
            1 => format!("{} is", names[0]),
            _ => format!("{} are", names::enumerate(&names, MAX_NAMED)),
        };
        let length = next.map(|next| format!(", for {} until the next fault", self.elapsed(fault.id(), next)));
        let mut answer = Answer::new(format!("{who} cut off or down{}", length.unwrap_or_default()));
        for (outage, name) in outages.iter().zip(names) {
            let mut parts = vec![Part::timed(outage.kind.name(), outage.begin)];
            parts.extend(outage.end.map(|end| Part::new(format!("for {}", self.elapsed(outage.begin, end)), end)));
            answer.add(name, parts);
        }
        let words = |event: EventId| Part::timed(safe(&event_text(facts, event), MAX_TEXT), event);
        answer.add("this fault", [words(fault.id())]);
        next.into_iter().for_each(|next| answer.add("next fault", [words(next)]));
        let mut claims = facts.roles().claims().iter();
        if let Some(claim) = claims.find(|claim| claim.event > fault.id() && is_in_test(&claim.peer)) {
            let who = names::peer(trace, claim.peer);
            let later = self.elapsed(fault.id(), claim.event);
            answer.add(
                "next elected",
                [Part::new(format!("{who} in term {}, {later} later", claim.term.0), claim.event)],
            );
        }
        answer
    }
}

/// Returns the partition that `fault` is the first half of, or else `fault`. A new partition is recorded as a `connect`
/// of its larger side, and then a `partition` of the smaller one.
fn whole_change(fault: Event<'_>) -> Event<'_> {
    let trace = fault.trace();
    let is = |event: Event<'_>, what: &str| event.kind() == Some(Kind::Fault) && event.field("what") == Some(what);
    match trace.next_in_line(fault.id()).map(|next| trace.event(next)) {
        Some(next) if is(fault, "connect") && is(next, "partition") && has_both_sides(next) => next,
        _ => fault,
    }
}

/// Only a tester that sets the whole network at once records both sides, as the `detail`.
fn has_both_sides(partition: Event<'_>) -> bool {
    partition.record().field("detail").is_some()
}
