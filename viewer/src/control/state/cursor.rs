//! The cursor: the one point of the run at which the timeline, the log and the cluster's state are.

use peerscope_detect::facts::cluster::ClusterState;
use peerscope_detect::finding::TEST_FAILED;
use peerscope_report::report::FindingNote;
use peerscope_trace::model::{Dense, EventId, Trace};
use peerscope_trace::vocabulary::Kind;

use super::picking::phases_of;
use super::{Loaded, State};
use crate::control::command::Command;

/// How many events of parallel tests are skipped to find one of the picked test.
const LOOK_BACK: usize = 10_000;
/// Peers that stop this shortly before a test ends were stopped by its teardown, in ns and in events.
const TEARDOWN: u64 = 100_000_000;
const TEARDOWN_EVENTS: usize = 300;

impl State {
    /// The last event at the marked time, else the selected event, else the last witness of the finding or of
    /// the deadlock that it led to, else the trace's last event.
    pub fn cursor(&self, loaded: &Loaded) -> Option<EventId> {
        let trace = loaded.run.trace();
        let last = EventId(trace.len().checked_sub(1).filter(|_| !loaded.is_outline())? as u32);
        let times = loaded.scene.times(trace);
        let exact = self.exact_cursor.filter(|(at, _)| self.moment == Some(*at)).map(|(_, event)| event);
        let before = |at: i64| EventId(times.first_since(at.saturating_add(1)).0.saturating_sub(1));
        let marked = exact.or_else(|| self.moment.map(before));
        let witness = || cursor_of(self.deadlock(loaded).or(self.finding_note(loaded))?, trace);
        Some(marked.or(self.event).or_else(witness).map_or(last, |event| event.min(last)))
    }

    /// The place of the cursor on the axis, in ns. `None` until the user has placed it or something is selected.
    pub fn cursor_place(&self, loaded: &Loaded) -> Option<i64> {
        let event = || self.event.or_else(|| self.cursor(loaded)).filter(|_| self.has_cursor());
        self.moment.or_else(|| Some(loaded.scene.times(loaded.run.trace()).at(event()?)))
    }

    pub(super) fn move_cursor(&mut self, place: i64, event: Option<EventId>) {
        self.moment = Some(place);
        self.exact_cursor = event.map(|event| (place, event));
        self.touched = true;
    }

    /// Moves the cursor. If it leaves the picked test for another, the rows become that test's.
    pub(super) fn drag_cursor(&mut self, place: i64, loaded: &Loaded) {
        self.move_cursor(place, None);
        self.keep_to_test_at(loaded, place);
        self.update_rows(loaded);
    }

    pub(super) fn put_cursor_on(&mut self, event: EventId, loaded: &Loaded) {
        let trace = loaded.run.trace();
        if event.index() >= trace.len() {
            return;
        }
        let place = loaded.scene.times(trace).at(event);
        self.move_cursor(place, Some(event));
        if !self.view.contains(place) {
            self.navigate(&Command::GoTo(place), loaded);
            self.went(loaded);
        }
    }

    /// Selects a log entry. The cursor stays, so that the cluster's state does not change under the pointer.
    pub(super) fn select_entry(&mut self, written: EventId, index: u64, loaded: &Loaded) {
        let trace = loaded.run.trace();
        let Some(cursor) = self.cluster_cursor(loaded).filter(|_| written.index() < trace.len()) else { return };
        self.move_cursor(self.moment.unwrap_or_else(|| loaded.scene.times(trace).at(cursor)), Some(cursor));
        (self.event, self.lane) = (Some(written), loaded.scene.lane_of(trace, written));
        self.entry = Some((written, index));
    }

    /// The index of the selected log entry.
    pub(crate) fn selected_index(&self) -> Option<u64> {
        self.entry.filter(|(written, _)| self.event == Some(*written)).map(|(_, index)| index)
    }

    /// The deadlock between several tasks that the selected finding is, or has led to.
    pub(super) fn deadlock<'l>(&self, loaded: &'l Loaded) -> Option<&'l FindingNote> {
        loaded.deadlock_of(self.finding?)
    }

    /// The cluster at the cursor. The finding's entries are in focus from its first witness to its last.
    pub fn cluster_state(&self, loaded: &Loaded) -> Option<ClusterState> {
        let cursor = self.cluster_cursor(loaded)?;
        let spans_cursor = |finding: &&FindingNote| {
            finding.witnesses.iter().any(|witness| witness.event <= cursor.0) && Some(cursor) <= finding.state_event()
        };
        let focus = self.finding_note(loaded).filter(spans_cursor).map(FindingNote::log_indexes).unwrap_or_default();
        loaded.run.facts(|facts| ClusterState::at(facts, cursor, &focus, 0))
    }

    /// The cursor; if nothing is selected, the last event in view of the picked test.
    fn cluster_cursor(&self, loaded: &Loaded) -> Option<EventId> {
        let cursor = self.cursor(loaded)?;
        let after = loaded.scene.times(loaded.run.trace()).first_since(self.view.end.saturating_add(1));
        if self.has_cursor() {
            return Some(cursor);
        }
        let last = cursor.min(EventId(after.0.saturating_sub(1)));
        let Some(test) = self.arranged.test else { return Some(last) };
        let is_picked = |event: &EventId| loaded.run.trace().event(*event).test() == Some(test);
        let from = phases_of(loaded, test)
            .and_then(|phases| phases.block(phases.len() - 1).end)
            .map_or(last, |end| end.min(last));
        (0..=from.0).rev().take(LOOK_BACK).map(EventId).find(is_picked)
    }

    fn has_cursor(&self) -> bool {
        self.moment.is_some() || self.event.is_some() || self.finding.is_some()
    }

    pub(crate) fn finding_note<'l>(&self, loaded: &'l Loaded) -> Option<&'l FindingNote> {
        loaded.report.as_ref()?.findings.get(self.finding?)
    }
}

/// The event at which a finding is shown: its last witness, or for a failed test the last event before its teardown.
fn cursor_of(finding: &FindingNote, trace: &Trace) -> Option<EventId> {
    let last = finding.state_event()?;
    if finding.detector != TEST_FAILED || last.index() >= trace.len() {
        return Some(last);
    }
    Some(before_teardown(trace, last))
}

/// The last event before the peers are stopped for `last`, the end of a test. It is `last` itself if none is.
pub(super) fn before_teardown(trace: &Trace, last: EventId) -> EventId {
    let end = trace.event(last);
    let earlier = (0..last.0).rev().take(TEARDOWN_EVENTS).map(|event| trace.event(EventId(event)));
    let recent = earlier.take_while(|event| event.ts().saturating_add(TEARDOWN) >= end.ts());
    let stops = recent.filter(|event| event.kind() == Some(Kind::PeerStop) && event.test() == end.test());
    stops.map(|stop| EventId(stop.id().0.saturating_sub(1))).min().unwrap_or(last)
}
