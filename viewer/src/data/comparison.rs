//! A failing and a passing run, as two sequence diagrams that start shortly before the runs part.

mod differences;
mod failure;
mod parting;
mod steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use peerscope_detect::facts::Facts;
use peerscope_report::words::story::{Stories, Story};
use peerscope_trace::model::{Event, EventId, Trace};

pub(crate) use self::parting::Parting;
use super::words::names;

/// The number of events of each run on a page.
const PAGE: usize = 60;
/// How many common events come before the parting on its page.
const CONTEXT: usize = 3;

/// Which events the diagrams show.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq, Eq)]
pub struct Position {
    /// The index of the difference at which the runs part.
    pub(crate) difference: usize,
    /// The runs part on page 0. The pages before it are negative.
    pub(crate) page: isize,
    /// Whether locks, tasks and the like are drawn.
    pub(crate) has_internals: bool,
}

/// One page of both diagrams.
pub(crate) struct Page {
    /// Of the failing and of the passing run. A run has none if it ends before the page.
    pub(crate) stories: [Option<Story>; 2],
    pub(crate) has_earlier: bool,
    pub(crate) has_later: bool,
}

impl Page {
    pub(crate) fn new(failing: &Facts<'_>, passing: &Facts<'_>, parting: &Parting, position: Position) -> Page {
        let failing = Side::new(failing, parting.at[0], position);
        let passing = Side::new(passing, parting.at[1], position);
        // The same lanes on both sides make the diagrams comparable at a glance.
        let peers = BTreeSet::from_iter(failing.peer_names().chain(passing.peer_names()));
        Page {
            stories: [failing.story(&peers), passing.story(&peers)],
            has_earlier: failing.has_earlier || passing.has_earlier,
            has_later: failing.has_later || passing.has_later,
        }
    }
}

/// One run's part of a page.
struct Side<'a, 't> {
    trace: &'t Trace,
    stories: Stories<'a, 't>,
    events: Vec<Event<'t>>,
    target: Option<EventId>,
    has_earlier: bool,
    has_later: bool,
}

impl<'a, 't> Side<'a, 't> {
    fn new(facts: &'a Facts<'t>, point: parting::Point, position: Position) -> Side<'a, 't> {
        let trace = facts.trace();
        let stories = Stories::new(facts);
        let target = point.differs.then_some(point.event);
        let is_drawn =
            |event: &Event<'_>| Some(event.id()) == target || position.has_internals || !stories.is_internal(*event);
        let event = |index: u32| trace.event(EventId(index));
        let mut before = (0..point.event.0).rev().map(event).filter(is_drawn).peekable();
        let mut context = Vec::from_iter(before.by_ref().take(CONTEXT));
        context.reverse();
        let has_earlier = before.peek().is_some();
        let after = (point.event.0..trace.len() as u32).map(event).filter(is_drawn);
        let (events, has_earlier, has_later) = match usize::try_from(position.page) {
            Ok(page) => {
                let (events, has_later) = nth_page(context.into_iter().chain(after), page);
                (events, has_earlier || page > 0, has_later)
            }
            Err(_) => {
                let (events, has_earlier) = nth_page(before, position.page.unsigned_abs() - 1);
                (events, has_earlier, true)
            }
        };
        Side { trace, stories, events, target, has_earlier, has_later }
    }

    fn peer_names(&self) -> impl Iterator<Item = String> {
        self.events.iter().filter_map(|event| event.peer()).map(|peer| names::peer(self.trace, peer))
    }

    fn story(&self, peer_names: &BTreeSet<String>) -> Option<Story> {
        let all = self.trace.peers();
        // Other tests and clusters have peers of the same names.
        let scope = self.events.iter().find_map(|event| event.peer()).map(|peer| all.scope(peer));
        let in_scope = all.ids().filter(|peer| Some(all.scope(*peer)) == scope);
        let peers = Vec::from_iter(in_scope.filter(|peer| peer_names.contains(&names::peer(self.trace, *peer))));
        self.stories.of_events(&self.events, self.target, &peers)
    }
}

/// Returns a page of `events`, and whether another follows.
fn nth_page<'t>(events: impl Iterator<Item = Event<'t>>, page: usize) -> (Vec<Event<'t>>, bool) {
    let mut rest = events.skip(page * PAGE);
    let events = Vec::from_iter(rest.by_ref().take(PAGE));
    (events, rest.next().is_some())
}
