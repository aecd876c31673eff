//! Translates the `--at` option (a finding, an event or a time) into the commands that go there. If the trace has no
//! such position, it returns an error message that lists what exists.

use peerscope_report::report::Report;
use peerscope_trace::model::EventId;

use crate::args::At;
use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::data::words;
use crate::time::timescale::Span;

/// How many events before and after the requested one are shown with it.
const AROUND: u32 = 100;

/// The commands that navigate to `at` in a newly opened run.
pub(super) fn commands(loaded: &Loaded, at: &At) -> Result<Vec<Command>, String> {
    match at {
        At::Finding(id) => Ok(vec![finding(loaded, id)?]),
        At::Event(event) => {
            let len = loaded.run.trace().len();
            if *event as usize >= len {
                return Err(format!("there is no event {event}; the trace has {len}, numbered from 0"));
            }
            let event = EventId(*event);
            let lane = loaded.scene.lane_of(loaded.run.trace(), event);
            let select = lane.map_or(Command::Select(event), |lane| Command::SelectOnLane { event, lane });
            Ok(vec![Command::Show(around(loaded, event)), select])
        }
        At::Time(at) => {
            let end = loaded.scene.time.end;
            if *at > end {
                let words = |ns: i64| words::moment(ns, 1_000.0);
                return Err(format!("time {} is out of range; the trace ends at {}", words(*at), words(end)));
            }
            let trace = loaded.run.trace();
            let place = loaded.scene.place(trace, *at);
            let next = loaded.scene.times(trace).first_since(place);
            Ok(vec![Command::Show(around(loaded, next)), Command::Mark(place)])
        }
    }
}

/// The time range of the events around `event`, which would be invisible in the full view of a long trace.
fn around(loaded: &Loaded, event: EventId) -> Span {
    let trace = loaded.run.trace();
    let Some(last) = (trace.len() as u32).checked_sub(1) else { return loaded.scene.span };
    let times = loaded.scene.times(trace);
    let at = |event: u32| times.at(EventId(event.min(last)));
    // With clock skew, an earlier event can have a later timestamp.
    let (before, after) = (at(event.0.saturating_sub(AROUND)), at(event.0.saturating_add(AROUND)));
    Span::new(before.min(after), before.max(after)).framed()
}

/// The command that selects the finding `id`, or an error message that lists the existing ids.
fn finding(loaded: &Loaded, id: &str) -> Result<Command, String> {
    loaded.report.as_ref().unwrap_or(&Report::default()).position_of(id).map(Command::SelectFinding)
}
