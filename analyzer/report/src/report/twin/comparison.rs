//! Finds where a failing run and its passing twin part, and lines up their events.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};

use super::Cause;

/// The events of a failing run and of its passing twin, in trace order. Equal indexes belong side by side.
///
/// Of the simulator's notes, only those about the deciding choice are listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The events of the failing run.
    pub failing: Vec<EventId>,
    /// The events of the passing run.
    pub passing: Vec<EventId>,
    /// How many events at the start of both lists match. The runs part at this index.
    pub common: usize,
}

impl Comparison {
    /// The runs part at the first event that differs in task, kind, source line or verdict, or at the deciding injection
    /// if that comes first. Times are ignored.
    pub fn new(failing: &Trace, passing: &Trace, cause: &Cause) -> Comparison {
        let matching = steps(failing).zip(steps(passing)).take_while(|(one, other)| key(*one) == key(*other)).count();
        let kind = cause.kind.label().replace(' ', "-");
        let [ours, theirs] = [failing, passing].map(|trace| choices(trace, &kind, matching));
        let deciding = ours.symmetric_difference(&theirs).min_by_key(|it| (it.src != cause.src.as_deref(), **it));
        let common = deciding.map_or(matching, |choice| choice.after);
        let is_listed = |event: &Event<'_>| match note(*event) {
            None | Some("overtake") => true,
            Some("choice") => deciding.is_some_and(|it| event.src() == it.src && event.field("nth") >= it.nth),
            Some(_) => false,
        };
        let [failing, passing] = [failing, passing].map(|trace| {
            let mut events: Vec<_> = steps(trace).take(common).map(Event::id).collect();
            let rest = trace.events().skip(events.last().map_or(0, |last| last.0 as usize + 1)).filter(is_listed);
            events.extend(rest.skip_while(|event| note(*event) == Some("overtake")).map(Event::id));
            events
        });
        Comparison { failing, passing, common }
    }

    /// The length of the longer list.
    pub fn rows(&self) -> usize {
        self.failing.len().max(self.passing.len())
    }

    /// One sentence on where the runs part.
    pub fn summary(&self) -> String {
        match self.common {
            common if common == self.rows() => "The runs differ in no recorded event.".into(),
            0 => "The runs part at their first event.".into(),
            common => format!("The runs part after {}.", peerscope_trace::text::count(common, "common event")),
        }
    }
}

/// The topic of `event`, if it is a note of the simulator rather than a step of the program.
fn note(event: Event<'_>) -> Option<&str> {
    event.topic().filter(|_| event.is_search_note())
}

fn steps(trace: &Trace) -> impl Iterator<Item = Event<'_>> {
    trace.events().filter(|event| note(*event).is_none())
}

/// What must be equal in two matching events. A rule's number is left out, because it depends on the rest of the plan.
fn key(event: Event<'_>) -> impl PartialEq {
    let task = event.task().map(|task| event.trace().tasks().id(task));
    let detail: (Option<&str>, Option<u64>) = match event.kind() {
        Some(Kind::Fault) => (event.field("what"), event.field("for")),
        Some(Kind::TestEnd) => (event.field("verdict"), None),
        _ => (None, None),
    };
    (task, event.kind_name(), event.src(), detail)
}

/// A choice that a rule of the plan has made.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Choice<'t> {
    /// The number of steps before it.
    after: usize,
    nth: Option<u64>,
    src: Option<&'t str>,
    salt: Option<u64>,
}

/// The choices of one `kind` that follow at most `most` steps.
fn choices<'t>(trace: &'t Trace, kind: &str, most: usize) -> BTreeSet<Choice<'t>> {
    let (mut found, mut after) = (BTreeSet::new(), 0);
    for event in trace.events() {
        match note(event) {
            None if after == most => break,
            None => after += 1,
            Some("choice") if event.field("choice") == Some(kind) => {
                found.insert(Choice { after, nth: event.field("nth"), src: event.src(), salt: event.field("salt") });
            }
            Some(_) => {}
        }
    }
    found
}
