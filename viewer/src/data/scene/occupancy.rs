//! Checks whether a timeline lane has anything to show in a time range, so that empty lanes can be left out. It
//! examines only a bounded sample, so the cost does not grow with the number of events.

use std::ops::ControlFlow;

use peerscope_trace::model::{EventId, TestId, Trace};
use peerscope_trace::vocabulary::Kind;

use super::Scene;
use crate::data::fold::Grain;
use crate::data::lane::{Block, Look, Subject, Track};
use crate::time::timescale::Span;

/// How many blocks of a track, events of a task or lanes of a site are examined.
const SAMPLE: usize = 32;

impl Scene {
    /// Whether `lane` shows more in `view` than idle tasks and the work of tests other than `test`.
    pub fn is_occupied(&self, trace: &Trace, lane: usize, view: Span, test: Option<TestId>) -> bool {
        let what = &self.lanes[lane];
        let members = self.members(lane);
        if (1..=SAMPLE).contains(&members.len()) {
            return members.into_iter().any(|member| self.is_occupied(trace, member, view, test));
        }
        // A lane without tracks is a placeholder while the trace loads.
        if matches!(what.subject, Subject::Role(_) | Subject::Leaders) || what.tracks.is_empty() {
            return true;
        }
        let times = self.times(trace);
        let is_in_test = |event: EventId| test.zip(trace.event(event).test()).is_none_or(|(one, other)| one == other);
        // Messages and wakeups have no blocks, so the task's events decide.
        let is_active = |life: Block| {
            let Some(task) = trace.event(life.begin).task() else { return false };
            let events = trace.task_events(task);
            let events = events.before(times.first_since(view.end)).iter().rev().take(SAMPLE);
            events.take_while(|event| times.at(*event) >= view.begin).any(|event| {
                let is_bound = matches!(trace.event(event).kind(), Some(Kind::TaskBegin | Kind::TaskEnd));
                let counts = !is_bound || trace.lifetime(task).spawn.is_some();
                counts && is_in_test(event) && self.lane_of(trace, event) == Some(lane)
            })
        };
        let has_content = |track: &Track| {
            let mut examined = 0;
            let walk = track.fold().try_pieces(
                view,
                Grain::new(1),
                |index| track.times(times, index),
                |piece| {
                    let block = track.block(piece.longest as usize);
                    let counts = if block.look == Look::Alive { is_active(block) } else { is_in_test(block.begin) };
                    examined += 1;
                    if counts || examined > SAMPLE { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
                },
            );
            walk.is_break()
        };
        what.tracks.iter().rev().any(has_content)
    }
}
