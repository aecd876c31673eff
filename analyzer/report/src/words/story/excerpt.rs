//! The stories that the user asks for: what led to an event, and what happened in a range of the trace.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use peerscope_detect::facts::PeerStates;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId};

use super::select::Selection;
use super::{StepKind, Stories, Story, links};
use crate::plumbing::is_synchronization;

/// The number of events on a page. The sends of their messages are added to them.
const PAGE: usize = 60;
/// How many events before the subject are searched for its past.
const MAX_PAST: u32 = 1_000_000;

/// What an excerpt is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// This event and its causal past. The pages lead backwards in time.
    Past(EventId),
    /// These events.
    Range(Range<EventId>),
}

/// The request for one page of an excerpt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// What to draw.
    pub subject: Subject,
    /// The number of the page, from 0.
    pub page: usize,
    /// Whether to draw locks, tasks and the like even if there are other events.
    pub has_internals: bool,
}

/// One page of a sequence diagram.
#[derive(Clone, Debug)]
pub struct Excerpt {
    /// `None` if the page has no events.
    pub story: Option<Arc<Story>>,
    /// Whether another page follows.
    pub has_more: bool,
    /// How many events were searched, if the search stopped before the start of the trace.
    pub limit: Option<usize>,
}

impl<'t> Stories<'_, 't> {
    /// Answers `question` with the events that a filter `accepts`.
    pub fn excerpt(&self, question: &Question, accepts: &dyn Fn(EventId) -> bool) -> Excerpt {
        let skipped = question.page * PAGE;
        let collect = |has_internals: bool| {
            let accepted = self.candidates(&question.subject).filter(|event| accepts(event.id()));
            Vec::from_iter(accepted.filter(|it| has_internals || !self.is_internal(*it)).take(skipped + PAGE + 1))
        };
        let mut all = collect(question.has_internals);
        if all.is_empty() {
            all = collect(true);
        }
        let has_more = all.len() > skipped + PAGE;
        let mut events = Vec::from_iter(all.into_iter().skip(skipped).take(PAGE));
        let (mut target, mut limit) = (None, None);
        if let Subject::Past(event) = question.subject {
            target = (question.page == 0).then_some(event);
            limit = (!has_more && event.0 > MAX_PAST).then_some(MAX_PAST as usize);
        }
        events.extend(target.map(|event| self.facts.trace().event(event)));
        events.extend(self.sends_of(&events));
        Excerpt { story: self.of_events(&events, target, &[]).map(Arc::new), has_more, limit }
    }

    /// Draws exactly these `events`, unless there are none, and highlights `target`. Each of `peers` gets a lane.
    pub fn of_events(&self, events: &[Event<'t>], target: Option<EventId>, peers: &[PeerId]) -> Option<Story> {
        if events.is_empty() {
            return None;
        }
        let kind = |event: Event<'_>| match event {
            _ if Some(event.id()) == target => StepKind::Deciding,
            _ if self.plumbing.is_own_line(event) => StepKind::Log,
            _ => StepKind::Context,
        };
        let mut selection = Selection::of_events(self, events, kind);
        for peer in peers {
            selection.add_lane(*peer);
        }
        // Diagrams that are given their lanes stand side by side, and must keep the same ones.
        if peers.is_empty() {
            selection.add_unreachable_peers();
        }
        Some(self.arrange(selection, self.facts.trace().is_simulated()))
    }

    fn candidates(&self, subject: &Subject) -> Box<dyn Iterator<Item = Event<'t>> + '_> {
        let trace = self.facts.trace();
        match subject {
            Subject::Past(event) => Box::new(self.past(*event).skip(1)),
            Subject::Range(range) => Box::new((range.start.0..range.end.0).map(|id| trace.event(EventId(id)))),
        }
    }

    /// Returns `last` and what happened before it, in order, or `None` if that is too much to search.
    pub fn whole_past(&self, last: EventId) -> Option<Vec<EventId>> {
        if last.0 > MAX_PAST {
            return None;
        }
        let mut past = Vec::from_iter(self.past(last).map(|event| event.id()));
        past.sort_unstable();
        Some(past)
    }

    /// Yields `last` and what happened before it, latest first.
    ///
    /// A peer counts as one process, as in Lamport's diagrams. The order of tasks would include too much, because a
    /// simulator runs all peers in one task, and a tester's locks connect them all.
    fn past(&self, last: EventId) -> impl Iterator<Item = Event<'t>> {
        let trace = self.facts.trace();
        let (mut peers, mut tasks, mut sources) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::from([last]));
        let earlier = (last.0.saturating_sub(MAX_PAST)..=last.0).rev().map(|id| trace.event(EventId(id)));
        let past = earlier.filter(move |event| {
            let is_on_peer = event.peer().is_some_and(|peer| peers.contains(&peer));
            let is_on_task = event.task().is_some_and(|task| tasks.contains(&task));
            if !(sources.remove(&event.id()) || is_on_peer || is_on_task) {
                let affected = event.typed().map(|fault| PeerStates::affected(*event, fault));
                return affected.iter().flatten().any(|peer| peers.contains(peer));
            }
            match event.peer() {
                Some(peer) => _ = peers.insert(peer),
                None => tasks.extend(event.task()),
            }
            let is_within_peer = event.peer().is_some() && event.kind() == Some(Kind::LockAcquire);
            if !is_within_peer && !self.plumbing.hides(*event) {
                sources.extend(links::sources(self.facts, *event));
            }
            peers.extend(self.late_send(*event).and_then(Event::peer));
            true
        });
        past.flat_map(|event| std::iter::once(event).chain(self.late_send(event)))
    }

    /// The send of what `event` receives from a channel, if it was recorded later. A scan backwards has passed it.
    fn late_send(&self, event: Event<'_>) -> Option<Event<'t>> {
        let transfer = self.facts.transfers().received_at(event.id())?;
        (transfer.send > transfer.receive).then(|| self.facts.trace().event(transfer.send))
    }

    /// Returns the other ends of the arrows that arrive at `events`, unless they would need the lane of another peer.
    fn sends_of(&self, events: &[Event<'t>]) -> Vec<Event<'t>> {
        let peers = BTreeSet::from_iter(events.iter().map(|event| event.peer()));
        let arrivals = events.iter().filter(|it| links::is_receive(self.facts, **it));
        let sends = arrivals.flat_map(|event| links::sources(self.facts, *event));
        sends.map(|id| self.facts.trace().event(id)).filter(|send| peers.contains(&send.peer())).collect()
    }

    /// Whether `event` would bury the messages and log lines.
    pub fn is_internal(&self, event: Event<'_>) -> bool {
        match event.kind() {
            Some(Kind::Log) => !self.plumbing.is_own_line(event),
            Some(Kind::TimerSet | Kind::TimerStop | Kind::SpanEnter | Kind::SpanExit | Kind::ProcessEnd) => true,
            Some(Kind::ChanSent | Kind::ChanReceived) if self.facts.transfers().at(event.id()).is_some() => {
                self.plumbing.hides(event)
            }
            _ => self.plumbing.hides(event) || is_synchronization(event) && !event.trace().peers().is_empty(),
        }
    }
}
