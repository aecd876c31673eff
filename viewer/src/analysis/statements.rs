//! Queries over a detailed replay, a rerun of a failed test that records each executed statement and its values.
//!
//! They find the values to show beside the lines of a function in the source pane, and map between statements and trace
//! events.

use std::collections::BTreeMap;
use std::iter::successors;

use peerscope_replay::values::{Replay, Step};
use peerscope_report::report::provenance::StepId;
use peerscope_trace::model::{Dense, EventId, SourceId, Trace};
use peerscope_trace::value::Id;
use peerscope_trace::vocabulary::Kind;

use crate::input::source::{SourceFile, split};

/// How many statements are searched backwards for the lines above the current one, including those of callees.
const LOOK_BACK: usize = 2_000;
/// How many statements may lie between the one that an event names and the one that recorded it.
const MAX_DELAY: usize = 100;

/// The statement that an event names. A change of the Raft state is recorded some statements after it was made.
pub(crate) fn statement_of(replay: &Replay, trace: &Trace, event: EventId) -> Option<StepId> {
    let recording = replay.step_of(trace, event)?;
    let event = trace.event(event);
    // A deferred unlock names its `defer`, which ran before everything that the user wants to see.
    let Some(src) = event.src().filter(|_| event.kind() != Some(Kind::LockRelease)) else { return Some(recording) };
    let mut earlier = successors(Some(recording), |id| replay.previous(*id)).take(MAX_DELAY);
    Some(earlier.find(|id| replay.step(*id).src == src).unwrap_or(recording))
}

/// The statements that led to `current` within its function, by line, including `current`. `file` is the file of
/// `current`.
pub(crate) fn leading_to(replay: &Replay, current: StepId, file: &SourceFile) -> BTreeMap<usize, (StepId, Step)> {
    let src = replay.step(current).src;
    let Some((name, line)) = split(&src) else { return BTreeMap::new() };
    let function = file.function_around(line);
    let earlier = successors(Some(current), |id| replay.previous(*id)).take(LOOK_BACK).filter_map(|id| {
        let step = replay.step(id);
        let (_, line) = split(&step.src).filter(|(other, line)| *other == name && function.contains(line))?;
        Some((line, (id, step)))
    });
    descending(earlier)
}

/// Keeps each item whose line is above all lines before it. Read backwards in time, any other line belongs to an
/// earlier iteration or call, and its values would suggest that a branch was taken this time.
fn descending<T>(latest_first: impl Iterator<Item = (usize, T)>) -> BTreeMap<usize, T> {
    let mut kept = BTreeMap::new();
    for (line, item) in latest_first {
        if kept.first_key_value().is_none_or(|(top, _)| line < *top) {
            kept.insert(line, item);
        }
    }
    kept
}

/// The last event that the statement's task recorded before its next statement, or else its first event.
pub(crate) fn event_of(replay: &Replay, trace: &Trace, id: StepId) -> Option<EventId> {
    let step = replay.step(id);
    let mut files = (0..trace.sources().len()).map(SourceId::from_index);
    let events = trace.task_events(files.find_map(|file| trace.tasks().get(file, Id::Number(step.task)))?);
    // Simulated times can be equal, and a caller's step precedes those of its callees, so neither order is enough
    // alone.
    let end = replay.next(id).map_or(u64::MAX, |next| replay.step(next).ts);
    let is_reached = |event: EventId| {
        trace.event(event).own_ts() <= end && replay.step_of(trace, event).is_none_or(|other| other <= id)
    };
    let (mut low, mut high) = (0, events.len());
    while low < high {
        let middle = low + (high - low) / 2;
        if is_reached(events.get(middle)?) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    events.get(low.saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_iterations_and_calls_are_left_out() {
        // Two calls. The second runs its loop (lines 3 to 7) twice, and takes the branch at line 5 only the first time.
        let lines = [1, 2, 3, 9, 1, 3, 4, 5, 7, 3, 4, 7];
        let kept = descending(lines.into_iter().enumerate().rev().map(|(step, line)| (line, step)));
        assert_eq!(Vec::from_iter(kept), [(1, 4), (3, 9), (4, 10), (7, 11)]);
    }
}
