//! Bookmarks: events or times that the user has marked on the timeline, each with a note.
//!
//! A bookmark on an event stores the event's time and a description of it. After the trace is reloaded, these are used
//! to find the event again, or to detect that it is gone.

pub mod file;
#[cfg(test)]
mod tests;

use peerscope_trace::model::{Dense, EventId, Trace};

use crate::data::scene::Scene;
use crate::data::words::names;
use crate::time::axis::Times;
use crate::time::clock::Clock;

/// The maximum number of bookmarks.
pub const MOST: usize = 1_000;
/// The maximum length of a note or an event description, in characters.
pub const MAX_NOTE: usize = 400;
/// How many events on each side of a bookmark's time are searched for its event. A file's timestamps can shift when it
/// is read together with other files.
const NEAR: usize = 512;

/// An event or a time that the user has marked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bookmark {
    /// The time on the program's clock, in ns.
    pub at: i64,
    /// A description of the bookmarked event, if there is one: "peer 2, task 21: vote for=0".
    pub what: Option<String>,
    /// The user's note, escaped for display, on one line.
    pub note: String,
    /// The matching event in the open run, if there is one.
    pub event: Option<EventId>,
}

impl Bookmark {
    /// Creates a bookmark on `event`, which must be in `trace`.
    pub fn on(trace: &Trace, event: EventId) -> Bookmark {
        let (at, what) = (Times::new(trace, 0).at(event), Some(what(trace, event)));
        Bookmark { at, what, note: String::new(), event: Some(event) }
    }

    /// Creates a bookmark at the axis position `at`.
    pub fn at(trace: &Trace, scene: &Scene, at: i64) -> Bookmark {
        let on_axis = (scene.times(trace), Times::new(trace, 0));
        let at = if scene.clock() == Clock::Real { scene.moment(trace, at) } else { moved(trace, on_axis, at) };
        Bookmark { at, ..Bookmark::default() }
    }

    /// The bookmark's position on the scene's axis.
    pub fn on_axis(&self, trace: &Trace, scene: &Scene) -> i64 {
        match self.event.filter(|event| event.index() < trace.len()) {
            Some(event) => scene.times(trace).at(event),
            None if scene.clock() == Clock::Real => scene.place(trace, self.at),
            None => moved(trace, (Times::new(trace, 0), scene.times(trace)), self.at),
        }
    }

    /// Sets `event` to the event of `trace` that matches the description and is nearest in time.
    pub fn find(&mut self, trace: &Trace) {
        self.event = self.what.as_ref().and_then(|wanted| {
            let times = Times::new(trace, 0);
            let first = times.first_since(self.at).index();
            let is_it = |event: &EventId| what(trace, *event) == *wanted;
            let is_then = |event: &EventId| times.at(*event) == self.at;
            // Usually the event's timestamp is unchanged.
            let then = (first..trace.len()).map(EventId::from_index).take_while(is_then).find(is_it);
            then.or_else(|| {
                let near = first.saturating_sub(NEAR)..trace.len().min(first.saturating_add(NEAR));
                let same = near.map(EventId::from_index).filter(is_it);
                same.min_by_key(|event| (times.at(*event).abs_diff(self.at), *event))
            })
        });
    }

    /// Whether both have the same time, event description and note.
    pub fn is_stored_as(&self, other: &Bookmark) -> bool {
        (self.at, &self.what, &self.note) == (other.at, &other.what, &other.note)
    }

    /// Whether it is on an event that the open run does not have.
    pub fn is_lost(&self) -> bool {
        self.what.is_some() && self.event.is_none()
    }
}

/// Converts `at` from one clock to another, using the first event at or after it.
fn moved(trace: &Trace, (from, to): (Times<'_>, Times<'_>), at: i64) -> i64 {
    let Some(latest) = trace.len().checked_sub(1) else { return at };
    to.at(EventId::from_index(from.first_since(at).index().min(latest)))
}

/// Describes an event, to distinguish it from others with the same timestamp. It uses the peer and task ids that the
/// program recorded, not their indexes in the trace.
fn what(trace: &Trace, event: EventId) -> String {
    let event = trace.event(event);
    let peer = event.peer().map(|peer| format!("peer {}", trace.peers().id(peer)));
    let task = event.task().map(|task| format!("task {}", trace.tasks().id(task)));
    let who: Vec<String> = peer.into_iter().chain(task).collect();
    let who = if who.is_empty() { String::new() } else { format!("{}: ", who.join(", ")) };
    let fields = event.record().fields().map(|(name, _, value)| format!(" {name}={value}"));
    let mut description = format!("{who}{}", event.kind_name());
    for field in fields {
        if description.len() > 4 * MAX_NOTE {
            break;
        }
        description.push_str(&field);
    }
    names::safe(&description, MAX_NOTE)
}
