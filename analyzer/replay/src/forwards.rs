//! Follows a value forwards: where a run stored, copied, overwrote and lost it, and which peers have it at the end.
//!
//! [`follow`] returns a [`History`] of typed facts, which [`output`] prints. With a [`Recording`] of a Go run, `statements`
//! executes the recorded steps again on a model of the program's memory. For any other run, `events` reads the trace.

mod concatenations;
mod encodings;
mod entries;
mod events;
mod fingerprints;
mod flows;
mod memory;
mod objects;
mod observations;
pub mod output;
mod sought;
mod statements;
#[cfg(test)]
mod tests;
mod texts;
mod types;
mod walks;

use std::path::Path;

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{Event, EventId, PeerId, TestId};
use rustc_hash::FxHashSet;
use serde::Serialize;

pub use self::sought::Sought;

use self::texts::Texts;
use crate::executions::Who;
use crate::values::Replay;

/// The recorded statements of a run, with the full text of their strings.
pub struct Recording {
    replay: Replay,
    texts: Texts,
}

impl Recording {
    /// Reads the recording in `directory`. The error names the file that is missing or damaged.
    pub fn open(directory: &Path) -> Result<Recording, String> {
        Ok(Recording { replay: Replay::open(directory)?, texts: Texts::read(directory) })
    }
}

/// What happened to the value in a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// A local variable has it, before any other place.
    Appeared,
    /// It is written to a field, an element, an entry of a map or a global variable.
    Stored,
    /// A string that has it is replaced by another one that has it.
    Changed,
    /// It is read from a place, and the recording does not show how it got there.
    Found,
    /// A place that had it is assigned something else, such as a shorter slice.
    Overwritten,
    /// An entry of a map that had it is deleted.
    Deleted,
    /// It is passed to `Encode` or `Marshal`.
    Encoded,
    /// It comes out of `Decode` or `Unmarshal`.
    Decoded,
    /// It is sent in a request, a reply or a message.
    Sent,
    /// It arrives in one of those, or on a channel.
    Received,
    /// A message that had it is dropped, or a request that had it gets no reply.
    Unanswered,
    /// A client starts an operation with it.
    Requested,
    /// That operation ends.
    Completed,
    /// An operation returns it to a client.
    Returned,
    /// A client starts to write another value to its key.
    Superseded,
    /// A read of its key, which began after the write had succeeded, returns without it.
    Missed,
    /// A service submits it to its Raft.
    Submitted,
    /// A peer appends a log entry that has it.
    Appended,
    /// A peer persists its log up to that entry or beyond.
    Persisted,
    /// A peer applies that entry.
    Applied,
    /// The entry is removed from a peer's log, or another one takes its index.
    Truncated,
    /// A snapshot replaces the entry.
    Compacted,
    /// A peer that has had it stops, and does not merely end with the test.
    Stopped,
    /// Such a peer starts again.
    Restarted,
    /// A crash of such a peer affects a write to its disk.
    DiskFault,
    /// A restarted peer reads the entry back.
    Restored,
    /// The log that a restarted peer reads back lacks the entry.
    NotRestored,
    /// A log message or another event mentions it.
    Mentioned,
}

/// One thing that happened to the value.
#[derive(Clone, Debug)]
pub struct Step {
    /// The time in the trace, in nanoseconds.
    pub ts: u64,
    /// The peer, term and task.
    pub who: Who,
    /// How many events the trace had before it.
    pub events: u32,
    /// The event that shows it. A step that only the statements show has none.
    pub event: Option<EventId>,
    /// Its `file:line`.
    pub src: Option<String>,
    /// What happened.
    pub action: Action,
    /// Where the value is, or was: `kv.data["a"]`, or `entry 4`.
    pub place: Option<String>,
    /// What that place has afterwards, if it is known.
    pub text: Option<String>,
    /// The message, operation or event in question.
    pub detail: Option<String>,
}

impl Step {
    fn of(event: Event<'_>, action: Action) -> Step {
        Step {
            ts: event.ts(),
            who: Who::of(event),
            events: event.id().0,
            event: Some(event.id()),
            src: event.src().map(str::to_owned),
            action,
            place: None,
            text: None,
            detail: None,
        }
    }
}

/// A place that has the value at the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holding {
    /// The peer that it belongs to. It is `None` for a client, the test, and memory that peers share.
    pub peer: Option<PeerId>,
    /// As in [`Step::place`].
    pub place: String,
    /// What the place has.
    pub text: Option<String>,
}

/// Something that a [`History`] lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gap {
    /// The run has no recorded statements, so only its events were read.
    OnlyEvents,
    /// The ring has lost the statements before this time.
    StartLost(u64),
    /// No statement was recorded after this time, although the run continued.
    EndLost(u64),
    /// The statements of this file's package were not recorded.
    LeftOut(String),
    /// Only the ends of this many long strings were recorded.
    ShortenedStrings(usize),
    /// This many values were decoded from bytes that could not be followed, such as those of a socket or a file.
    UnknownBytes(usize),
    /// The analysis reached its limit of work at this time.
    TooMuchWork(u64),
    /// A data structure was nested too deeply to be searched in full.
    TooDeep,
    /// This many further log entries have the value, and were not followed.
    TooManyEntries(usize),
    /// The run has log entries, but no event shows which of them has the value.
    UnknownEntry,
}

/// What a run shows of one value.
#[derive(Debug, Default)]
pub struct History {
    /// In the order of time.
    pub steps: Vec<Step>,
    /// How often a local variable or a parameter got the value. Those are no steps.
    pub local_copies: usize,
    /// The time that `copies` and `stopped` are about.
    pub end: u64,
    /// The places that are known to have the value.
    pub copies: Vec<Holding>,
    /// The peers that are not running, each with the time when it stopped. Their copies are those of that time.
    pub stopped: Vec<(PeerId, u64)>,
    /// What the history lacks.
    pub gaps: Vec<Gap>,
}

impl History {
    /// The time at which the recorded statements begin, if the value may have been stored before it.
    pub fn unrecorded_start(&self) -> Option<u64> {
        let start = self.gaps.iter().find_map(|gap| match gap {
            Gap::StartLost(start) => Some(*start),
            _ => None,
        })?;
        self.steps.first().is_none_or(|first| first.ts <= start).then_some(start)
    }
}

/// What to follow, and how far.
#[derive(Clone, Copy)]
pub struct Question<'a> {
    /// The value.
    pub sought: &'a Sought,
    /// The last time that counts, in nanoseconds.
    pub until: u64,
    /// The tests that count. If it is empty, all do.
    pub tests: &'a [TestId],
}

impl Question<'_> {
    fn covers(&self, who: &Who) -> bool {
        self.tests.is_empty() || who.is_in(self.tests)
    }
}

/// Follows a value from the start of the run.
pub fn follow(facts: &Facts<'_>, recording: Option<&Recording>, question: Question<'_>) -> History {
    let mut history = match recording {
        Some(recording) => {
            let of_statements = statements::follow(facts, recording, question);
            let of_events = events::follow(facts, question, &of_statements.steps);
            merged(of_statements, of_events, question.until)
        }
        None => {
            let mut of_events = events::follow(facts, question, &[]);
            of_events.gaps.insert(0, Gap::OnlyEvents);
            of_events
        }
    };
    events::add_crashes(facts, &mut history, question.until);
    history.steps.sort_by_key(|step| (step.ts, step.events, step.event));
    history
}

/// Adds the steps of the events to those of the statements, except where both would show the same.
fn merged(mut history: History, mut of_events: History, until: u64) -> History {
    let starts_too_late = history.gaps.iter().any(|gap| matches!(gap, Gap::StartLost(first) if *first > until));
    if starts_too_late {
        of_events.gaps.splice(..0, history.gaps);
        return of_events;
    }
    let shown_events = FxHashSet::from_iter(history.steps.iter().filter_map(|step| step.event));
    let shown_lines = FxHashSet::from_iter(history.steps.iter().map(|step| (step.who.peer, step.src.as_deref())));
    let is_line_shown = |step: &Step| shown_lines.contains(&(step.who.peer, step.src.as_deref()));
    // The statements lose sight of an entry in a socket, in a file, and in a package that was left out.
    let is_arrival = |step: &&Step| matches!(step.action, Action::Appended | Action::Restored);
    let needs_entries = of_events.steps.iter().filter(is_arrival).any(|step| !is_line_shown(step));
    let is_unrecorded = |step: &Step| {
        history.gaps.iter().any(|gap| match gap {
            Gap::StartLost(first) => step.ts < *first,
            Gap::EndLost(last) | Gap::TooMuchWork(last) => step.ts > *last,
            _ => false,
        })
    };
    let is_new = |step: &Step| match step.action {
        Action::Requested | Action::Completed | Action::Returned | Action::Superseded | Action::Missed => true,
        Action::Sent | Action::Received | Action::Unanswered => step.event.is_none_or(|it| !shown_events.contains(&it)),
        _ if is_unrecorded(step) => true,
        _ => needs_entries && step.place.as_deref().is_some_and(entries::is_entry) && !is_line_shown(step),
    };
    let added = Vec::from_iter(of_events.steps.into_iter().filter(is_new));
    history.steps.extend(added);
    if needs_entries {
        history.copies.extend(of_events.copies.into_iter().filter(|copy| entries::is_entry(&copy.place)));
        history.gaps.extend(of_events.gaps);
    }
    history
}
