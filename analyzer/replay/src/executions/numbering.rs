//! Finds a moment of a replay in the trace of the run.
//!
//! Their events have other numbers: a replay may lack the tests before its own, and may have other log lines.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};

use super::files::Moment;

/// The events that two traces of one test have in common.
pub struct Numbering {
    in_replay: Vec<EventId>,
    in_run: Vec<EventId>,
}

impl Numbering {
    /// `is_own` says by its ID whether a test is the one in question.
    pub fn new(replay: &Trace, run: &Trace, is_own: &dyn Fn(&str) -> bool) -> Numbering {
        let common = |trace: &Trace| {
            let tests = Vec::from_iter(trace.tests().ids().filter(|id| is_own(&trace.tests().id(*id).to_string())));
            let is_common = |event: &Event<'_>| {
                let is_of_test = event.test().is_some_and(|test| tests.contains(&test));
                // Only the first test to use a global object introduces it.
                let is_introduction = event.kind_name().ends_with(".new");
                is_of_test && !is_introduction && event.kind() != Some(Kind::Log) && !event.is_search_note()
            };
            trace.events().filter(is_common).map(Event::id).collect()
        };
        Numbering { in_replay: common(replay), in_run: common(run) }
    }

    /// The last of those events before `moment`, by its number in the run.
    pub fn event_before(&self, moment: Moment) -> Option<EventId> {
        let earlier = self.in_replay.partition_point(|event| event.0 < moment.events);
        self.in_run.get(earlier.checked_sub(1)?).copied()
    }
}
