//! Lists the places to which a deciding hold could move.
//!
//! A hold has the same effect anywhere between the start of a wait and the operation that is waited for. Chance decides
//! at which of those lines a search finds it. The last one is the operation that is late, and depends less on the seed.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, TaskId, Trace};

use crate::fairness;

/// One visit of a task to a line at which it can pause.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Arrival {
    /// The line, and whether the task is async.
    pub place: (String, bool),
    pub nth: u64,
}

/// Returns the arrivals that a census has recorded in `trace`, each with its event.
pub(super) fn arrivals(trace: &Trace) -> impl Iterator<Item = (Arrival, Event<'_>)> {
    let notes = trace.events_with_field(&[Kind::Log], "nth").filter(|event| event.topic() == Some("arrival"));
    notes.filter_map(|event| {
        let place = (event.src()?.to_owned(), event.field("async") == Some(true));
        Some((Arrival { place, nth: event.field("nth")? }, event))
    })
}

/// What the only hold of a failing run has held up.
pub struct Window {
    /// The arrivals that have happened in spite of it.
    on_time: BTreeSet<Arrival>,
    failure_ns: u64,
}

impl Window {
    /// `failing` must have all its arrivals.
    pub fn of(failing: &Trace) -> Option<Window> {
        let hold = failing.events_with_field(&[Kind::Fault], "rule").next()?;
        let end = match hold.field::<u64>("for") {
            Some(_) => fairness::end_of(hold),
            None => failing.next_in_line(hold.id()).map_or(u64::MAX, |next| failing.event(next).ts()),
        };
        let own =
            arrivals(failing).take_while(|(_, it)| it.id() < hold.id()).filter(|(_, it)| it.task() == hold.task());
        let own = own.last().map(|(_, event)| event.id());
        let is_own = |event: Event<'_>| Some(event.id()) == own;
        let early = arrivals(failing).filter(|(_, event)| event.ts() < end && !is_own(*event));
        let failure = failing.events_of(&[Kind::Log]).find(fairness::is_failure);
        Some(Window { on_time: early.map(|it| it.0).collect(), failure_ns: failure.map_or(u64::MAX, Event::ts) })
    }

    /// Returns those arrivals in the order of a run without the hold, each with its task.
    pub fn held(&self, passing: &Trace) -> Vec<Held> {
        let is_held = |(it, event): &(Arrival, Event<'_>)| event.ts() <= self.failure_ns && !self.on_time.contains(it);
        arrivals(passing).filter(is_held).map(|(arrival, event)| Held { arrival, task: event.task() }).collect()
    }
}

pub struct Held {
    pub arrival: Arrival,
    pub task: Option<TaskId>,
}

/// Returns the positions of the first and the last arrival at each line, from the latest.
pub fn samples(all: &[Held]) -> impl Iterator<Item = usize> + use<> {
    let mut ends = BTreeMap::new();
    for (index, held) in all.iter().enumerate() {
        ends.entry(&held.arrival.place).or_insert([index; 2])[1] = index;
    }
    BTreeSet::from_iter(ends.into_values().flatten()).into_iter().rev()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace_of;

    fn arrival(task: u32, line: u32, nth: u32) -> String {
        format!(r#""kind":"log","task":{task},"topic":"arrival","nth":{nth},"src":"a.go:{line}""#)
    }

    #[test]
    fn a_pause_can_move_to_what_it_holds_up_before_the_failure() {
        // Events are 10 ns apart, so this pause ends after the next one.
        let pause = r#""kind":"fault","task":2,"what":"pause","point":"lock","for":15,"rule":0,"src":"a.go:2""#;
        let (other, failure) = (r#""kind":"log","task":1"#, r#""kind":"log","task":1,"topic":"panic""#);
        let failing =
            trace_of(&[&arrival(2, 1, 1), &arrival(2, 2, 1), pause, &arrival(1, 9, 1), other, other, failure]);
        let passing = [(2, 1, 1), (2, 2, 1), (1, 9, 1), (2, 3, 1), (2, 3, 2), (2, 3, 3), (3, 4, 1), (1, 10, 1)];
        let passing = passing.map(|(task, line, nth)| arrival(task, line, nth));
        let held = Window::of(&failing).unwrap().held(&trace_of(&passing.each_ref().map(String::as_str)));
        let places = Vec::from_iter(samples(&held).map(|index| &held[index].arrival).map(|it| (&*it.place.0, it.nth)));
        assert_eq!(places, [("a.go:4", 1), ("a.go:3", 3), ("a.go:3", 1), ("a.go:2", 1)]);
    }
}
